// Runs files of python/tests/front with the package of this clone.
// Asserts only that they pass.
import { join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { isSoak } from "../soak-mode.js";

/** For a test that runs many modules. */
export const frontMs = isSoak ? 3_600_000 : 1_200_000;

/** The whole class in the soak, and otherwise only these of its tests. */
export const onlyInCi = (testClass: string, ...tests: string[]): string[] =>
  isSoak ? [testClass] : tests.map((test) => `${testClass}.${test}`);

/** The whole modules in the soak, and otherwise their classes `Quick`. */
export const quickInCi = (...modules: string[]): string[] =>
  modules.map((module) => (isSoak ? module : `${module}.Quick`));

/**
 * Name many modules at once: each start imports NumPy and pandas, and starts acme's helper and workers.
 *
 * @param modules - without their suffix
 */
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
