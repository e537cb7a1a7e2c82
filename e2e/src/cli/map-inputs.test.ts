// Inputs of `acme map` reach the calls as they were typed, and the run folder records them. Each
// test runs locally in an empty folder.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { itInSoak } from "../soak-mode.js";

const program = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

function workplace(files: Record<string, string> = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "acme-inputs-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text, { mode: 0o755 });
  }
  const env = { PATH: `${join(cwd, "bin")}:${process.env.PATH}`, SLURM_CONF: "" };
  const acme = (...words: string[]) =>
    execa(process.execPath, [program, ...words], { cwd, env, reject: false, timeout: 90_000 });
  const values = async (...words: string[]) => {
    const { stdout, stderr } = await acme(
      "map",
      ...words,
      "--output",
      "memory",
      "--local",
      "-w",
      "1",
    );
    expect(stdout, stderr).not.toBe("");
    return stdout.split("\n").map((line) => JSON.parse(line));
  };
  return { cwd, acme, values };
}

itInSoak("makes one call per file name, whatever characters it contains", async () => {
  const names = ["a.csv", "rate=1.csv", "run 1,left.csv"];
  const { values } = workplace(
    Object.fromEntries([...names, "m/2", "m/1.0", "m/3"].map((n) => [n, ""])),
  );
  const expected = ["a.csv m/1.0", "rate=1.csv m/2", "run 1,left.csv m/3"];
  const echo = ["--command", "echo {0} {mask}"];
  expect(await values(...echo, "--files", ...names.toReversed(), "--files", "mask=m/*")).toEqual(
    expected,
  );
  expect(await values(...echo, "--input", names.join("\n"), "--files=mask=m/*")).toEqual(expected);
});

test("passes JSON numbers to a program exactly as written", async () => {
  const { values } = workplace({ "p.json": '[{"id": 12345678901234567891, "lr": 1.0, "x": NaN}]' });
  expect(await values("--command", "echo {id} {lr} {0}", "--input", "p.json")).toEqual([
    '12345678901234567891 1.0 {"id":12345678901234567891,"lr":1.0,"x":NaN}',
  ]);
});

test("--seed makes the seeds reproducible", async () => {
  const { values } = workplace();
  const seeds = () => values("--command", "echo {seed}", "--times", "2", "--seed", "7");
  const first = await seeds();
  expect(new Set(first).size).toBe(2);
  expect(await seeds()).toEqual(first);
});

test("values in memory are printed although a call failed", async () => {
  const { acme } = workplace({ "f.mjs": "export default (x) => (x === 2 ? x.no.field : 10 * x);" });
  const map = await acme("map", "./f.mjs", "-i", "1:4", "--output", "memory", "--local", "-w", "1");
  expect([map.exitCode, map.stdout]).toEqual([1, "10\nnull\n30"]);
});

test("refuses a map with too many calls, and suggests a flag", async () => {
  const { acme } = workplace({ "f.mjs": "export default () => 1;" });
  const { exitCode, stderr } = await acme("map", "./f.mjs", "--times", "1000000000000");
  expect(exitCode).toBe(2);
  expect(stderr).toMatch(/more than the 10000000 .* or give --output memory$/);
});

test("does not fall back to this machine while SLURM is down, except with --local", async () => {
  const sinfo =
    '#!/bin/sh\necho "Unable to contact slurm controller (connect failure)" >&2; exit 1\n';
  const { acme, values } = workplace({ "bin/sinfo": sinfo });
  const words = ["--command", "echo {0}", "--input", "a", "--partition", "short"];
  const refused = await acme("map", ...words, "--output", "memory");
  expect([refused.exitCode, refused.stdout]).toEqual([1, ""]);
  expect(refused.stderr).toMatch(/SLURM does not answer .* or give --local to compute/);
  expect(await values(...words)).toEqual(["a"]);
});

itInSoak("a resumed run keeps its limits and retries, unless they are overridden", async () => {
  const { cwd, acme } = workplace({ "call.sh": "echo $1 >> attempts; false" });
  const attempts = () => readFileSync(join(cwd, "attempts"), "utf8").trim().split("\n").length;
  const limits = ["--local", "-w", "1", "--retries", "1", "--time-limit", "60"];
  await acme("map", "--command", "sh call.sh {0}", "--input", "a", ...limits, "-o", "out");
  const { stderr } = await acme("resume", "out");
  expect(stderr).toContain("as before: --workers 1, --local, --retries 1, --time-limit 60");
  expect(attempts()).toBe(4);
  await acme("resume", "out", "--retries", "0");
  expect(attempts()).toBe(5);
});
