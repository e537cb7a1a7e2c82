// The examples that need only a shell and the tools of any build server. Those in other languages
// run in the soak `languages`.
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";

test("runs a tool per subject, with its own files, log and environment", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "recon-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const program = fileURLToPath(new URL("./tool.js", import.meta.url)).replace("/src/", "/dist/");
  const { stdout } = await promisify(execFile)(process.execPath, [program], { cwd });
  for (const subject of ["sub-01", "sub-02", "sub-03"]) {
    expect(stdout).toContain(`${subject}: recon-tool -s ${subject} finished without error`);
    const surface = join(cwd, "subjects", subject, "surf", "lh.white");
    expect(readFileSync(surface, "utf8")).toBe(`surface of ${subject}\n`);
    expect(readFileSync(join(cwd, "logs", `${subject}.log`), "utf8")).toContain("with 2 threads");
  }
});

test("maps a function and a program over the rows of a table", async () => {
  const program = fileURLToPath(new URL("./table.js", import.meta.url)).replace("/src/", "/dist/");
  const { stdout } = await promisify(execFile)(process.execPath, [program]);
  expect(stdout).toContain("[ 'sub-01 old', 'sub-02 of unknown age', 'sub-03 young' ]");
  expect(stdout).toContain('"fit --subject=sub-02 --age=n/a"\n');
});
