// Every name that earlier versions exported can still be imported, at run time and by the compiler.
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it, onTestFinished } from "vitest";
import { repositoryRoot } from "../code-rules/repository.js";
import { releasedExports } from "./fixtures/released-exports.js";

const packages = Object.entries(releasedExports);
const wordsOf = (text: string): string[] => text.trim().split(/\s+/);

it.each(packages)("%s still exports all released values", async (name, { values }) => {
  const exported: Record<string, unknown> = await import(name);
  expect(wordsOf(values).filter((value) => exported[value] === undefined)).toEqual([]);
});

it("compiles programs that import all types", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-exports-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  symlinkSync(join(repositoryRoot, "e2e/node_modules"), join(folder, "node_modules"));
  for (const [at, [name, { values, types }]] of packages.entries()) {
    const names = wordsOf(`${values} ${types}`).join(", ");
    writeFileSync(join(folder, `${at}.mts`), `export type { ${names} } from "${name}";`);
  }
  const compilerOptions = { module: "nodenext", noEmit: true, skipLibCheck: true, types: [] };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const tsc = join(repositoryRoot, "node_modules/typescript/bin/tsc");
  const { stdout, exitCode } = await execa(process.execPath, [tsc, "-p", folder], {
    reject: false,
  });
  expect([stdout, exitCode]).toEqual(["", 0]);
}, 60_000);

it("marks internal exports as deprecated", () => {
  const declarations = readFileSync(join(repositoryRoot, "packages/acme/dist/index.d.ts"), "utf8");
  for (const name of ["clientLimits", "askUser", "sparkLauncherPath", "readLauncher"]) {
    expect(declarations).toMatch(new RegExp(`@deprecated .*\\*/\\s*${name},`));
  }
  expect(declarations).not.toContain("export *");
});
