// The installation scripts report why they fail, and start npm through a shell on Windows.
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { repositoryRoot } from "../code-rules/repository.js";

/** Runs a copy of package.mjs in a folder that is all there is on the PATH. */
function pack(folder: TestFolder, flags: readonly string[] = []) {
  cpSync(join(repositoryRoot, "scripts/package.mjs"), folder.file("scripts/package.mjs"));
  const env = { PATH: folder.file(""), comspec: folder.file("shell") };
  const options = { env, extendEnv: false, reject: false } as const;
  return execa(process.execPath, [...flags, folder.file("scripts/package.mjs")], options);
}

it("names the program that cannot be started", async () => {
  using folder = new TestFolder();
  const { exitCode, stderr } = await pack(folder);
  expect([exitCode, stderr]).toEqual([
    1,
    expect.stringMatching(/failed in .*: spawnSync npx ENOENT/),
  ]);
});

it("runs npx through the shell on Windows, with quoted arguments", async () => {
  using folder = new TestFolder();
  writeFileSync(folder.file("shell"), '#!/bin/sh\necho "$2"\nexit 3\n', { mode: 0o755 });
  const asWindows =
    'data:text/javascript,Object.defineProperty(process,"platform",{value:"win32"})';
  const { stdout, stderr } = await pack(folder, ["--import", asWindows]);
  expect(stdout).toBe('npx "-y" "pnpm@10" "install" "--frozen-lockfile"');
  expect(stderr).toContain(": exit code 3");
});
