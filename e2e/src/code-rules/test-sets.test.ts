// Every test runs under a documented command: `pnpm test`, `pnpm test:long` or `pnpm test:all`.
import { relative } from "node:path";
import { execa } from "execa";
import { expect, it } from "vitest";
import { listPaths, readSource, repositoryRoot } from "./repository.js";

it("every test file is in one project, and every project is run by a command", async () => {
  const list = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
  const env = { ACME_TEST_REPORT: "" };
  const { stdout } = await execa(process.execPath, list, { cwd: repositoryRoot, env });
  const listed: { file: string; projectName: string }[] = JSON.parse(stdout);
  const files = listed.map(({ file }) => relative(repositoryRoot, file));
  const tests = listPaths().filter((path) => /\.test\.tsx?$/.test(path));
  expect(files.sort()).toEqual(tests.sort());

  const sets: Record<string, object> = JSON.parse(readSource("scripts/test-sets.json").text);
  const run = [
    "systems",
    "soak",
    "speed",
    ...Object.values(sets).flatMap((set) => Object.values(set).flat()),
  ];
  expect([...new Set(listed.map(({ projectName }) => projectName))].sort()).toEqual(
    [...new Set(run)].sort(),
  );
});
