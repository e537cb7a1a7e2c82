// Lists and runs the cases of python/tests/beside_loop, which compare maps with loops in real kernels.
// Asserts only that they pass.
import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { execa } from "execa";
import { expect } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";

const cwd = join(repositoryRoot, "python/tests/beside_loop");

const namesIn = (folder: string): string[] =>
  readdirSync(join(cwd, folder))
    .filter((file) => file.endsWith(".py"))
    .map((file) => basename(file, ".py"));

export const loopCases = (): string[] => [
  ...namesIn("families").map((name) => `family_${name}`),
  ...namesIn("notebooks"),
];

export const expectLoopCase = (python: string, name: string): Promise<void> =>
  expectTest(python, `test_loop.BesideLoop.test_${name}`);

/** Changes each entry of the pickled state of a family's objects, and expects another fingerprint. */
export const expectStateCase = (python: string, name: string): Promise<void> =>
  expectTest(python, `test_state.State.test_${name}`);

/** The scripts that set up a library before their loop. */
export const scriptCases = (): string[] => namesIn("scripts");

export const expectScriptCase = (python: string, name: string): Promise<void> =>
  expectTest(python, `test_scripts.Scripts.test_${name}`);

async function expectTest(python: string, test: string): Promise<void> {
  const words = ["-m", "unittest", test];
  const { exitCode, stderr } = await execa(python, words, { cwd, reject: false });
  expect(exitCode, stderr).toBe(0);
}
