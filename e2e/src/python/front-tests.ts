// Runs files of python/tests/front with the package of this clone.
// Asserts only that they pass.
import { join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";

/** @param modules - without their suffix */
export async function expectFrontTests(python: string, ...modules: string[]): Promise<void> {
  const folders = ["python/src", "python/tests/front"].map((one) => join(repositoryRoot, one));
  const env = { PYTHONPATH: folders.join(":") };
  const { exitCode, stderr } = await execa(python, ["-m", "unittest", ...modules], {
    env,
    reject: false,
  });
  expect(exitCode, stderr).toBe(0);
  expect(stderr).toMatch(/^Ran [1-9]\d* tests? in/m);
}
