// What becomes of a run of a Python function from before floats were kept, when it is resumed and
// when it is updated.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { each, ParallelMap, python } from "@acme/client";
import { afterAll, expect, it } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { pythonFor } from "./site.js";

const folder = mkdtempSync(join(tmpdir(), "acme-earlier-floats-"));
const acme = new AcmeCommand(folder, {});
const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it("keeps the ints of an earlier run on resume, and corrects them on update", async (context) => {
  const executable = pythonFor(context);
  write(
    "kinds.py",
    "import os\ndef kind(x, y):\n    open('calls.txt', 'a').write(f'{x}\\n')\n" +
      "    assert x != 2 or os.path.exists('go')\n    return {'kind': type(x).__name__}\n",
  );
  // What earlier versions made of x=0.5,1.0,2.0.
  const earlier = new ParallelMap(python(join(folder, "kinds.py:kind")), {
    x: each([0.5, 1, 2]),
    y: each([1, 2, 3]),
  });
  const cwd = process.cwd();
  process.chdir(folder);
  try {
    await earlier.compute({
      outputDir: "kinds",
      python: executable,
      debug: true,
      onError: "continue",
    });
  } catch (error) {
    expect(String(error)).toContain("AssertionError");
  } finally {
    process.chdir(cwd);
  }
  write("go", "");
  write("calls.txt", "");
  const map = (x: string, ...more: string[]) =>
    acme.run(
      ...["map", "kinds.py#kind", "-i", `x=${x}`, "-i", "y=1:4", "-o", "kinds"],
      ...["--python", executable, "--local", "-w", "1", ...more],
    );
  const kinds = async () => (await acme.table("kinds")).map(({ kind }) => kind);

  const resumed = await map("0.5,1.0,2.0");
  expect([resumed.exitCode, resumed.stderr]).toEqual([0, expect.stringContaining("--update")]);
  expect(await kinds()).toEqual(["float", "int", "int"]);
  expect((await map("0.5,1.0,2.0", "--update")).exitCode).toBe(0);
  expect(await kinds()).toEqual(["float", "float", "float"]);
  expect(acme.lines("calls.txt").sort()).toEqual(["1.0", "2", "2.0"]);
  expect((await acme.run("results", "kinds", "--table")).stdout).toMatch(/^\d,1\.0,2,float,/m);
  // From now on a type is part of the inputs.
  expect((await acme.run("resume", "kinds")).exitCode).toBe(0);
  expect((await map("0.5,1,2")).stderr).toContain("2 earlier inputs added again");
});
