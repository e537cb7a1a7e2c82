// Checks that our custom Biome rules detect their violations, and that knip finds nothing unused.
// `pnpm lint` runs Biome on everything.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { repositoryRoot } from "./repository.js";

const run = (command: string, args: readonly string[], cwd = repositoryRoot) =>
  execa(command, args, { cwd, localDir: repositoryRoot, preferLocal: true, reject: false });

/** The lines on which Biome finds something in such a file, by the rules of this repository. */
async function linesWithFaults(path: string, text: string): Promise<number[]> {
  const folder = mkdtempSync(join(tmpdir(), "acme-linters-"));
  try {
    for (const part of [
      "biome.json",
      "e2e/src/code-rules/pure.grit",
      "e2e/src/code-rules/left-out.grit",
    ]) {
      cpSync(join(repositoryRoot, part), join(folder, part));
    }
    mkdirSync(join(folder, dirname(path)), { recursive: true });
    writeFileSync(join(folder, path), text);
    const { stdout } = await run(
      "biome",
      ["lint", "--vcs-enabled=false", "--reporter=github"],
      folder,
    );
    const lines = Array.from(stdout.matchAll(/,line=(\d+),/g), ([, line]) => Number(line));
    return [...new Set(lines)].sort((a, b) => a - b);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

it("Biome flags impure code in a core, and nothing else", async () => {
  const impure = `import type { Stats } from "node:fs";
export async function f(stats: Stats) {}
export const g = async () => 1;
export const h = { async m() {} };
export const at = Date.now();
export const { random } = Math;
setTimeout(f, 1);
export const i = () => import("./x.js");
`;
  const pure = `export const text = "await Date.now()", most = Math.max(1, 2);
export const sum = (process: number, o: { Date: number }) => process + o.Date;
`;
  const path = "packages/worker/src/core/not-there.ts";
  expect(await linesWithFaults(path, impure + pure)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
});

it("Biome flags skipped, focused and todo tests", async () => {
  const text = `it.skip("x", f);
describe.only("x", f);
test.skipIf(a)("x", f);
it("x", (context) => context.skip());
it.concurrent.todo("x");
reader.skip(4);
it.each([1])("x", f);
`;
  expect(await linesWithFaults("e2e/src/not-there.test.ts", text)).toEqual([1, 2, 3, 4, 5]);
});

it("knip finds no unused file, export or dependency", async () => {
  const { stdout, exitCode } = await run("e2e/node_modules/.bin/knip", ["--no-progress"]);
  expect(exitCode, stdout).toBe(0);
});
