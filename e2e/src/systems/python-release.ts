// Declares the tests of Python functions once more, for one release of Python. A file belongs in the
// list if it takes its interpreter from `testedPython` or `pythonFor`, and needs no Dask.
import { execFileSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { testedPython } from "../python/tested-python.js";

const files = [
  "own-workers",
  "own-script",
  "observed-files",
  "process-life",
  "named-inputs",
  "result-columns",
  "typed-values",
  "earlier-floats",
  "exact-values",
  "held-arrays",
  "tracebacks",
  "call-warnings",
  "module-edits",
];

export async function testFunctionsOn(release: string): Promise<void> {
  process.env.ACME_TEST_PYTHON = release;
  // Before any test, whose time limit is too short for a download.
  const python = testedPython();
  it(`the interpreter is Python ${release}`, () => {
    expect(execFileSync(python, ["--version"], { encoding: "utf8" })).toContain(` ${release}.`);
  });
  for (const file of files) {
    describe(file, async () => {
      await import(`../python/${file}.test.ts`);
    });
  }
}
