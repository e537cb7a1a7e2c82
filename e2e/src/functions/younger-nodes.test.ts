// The table of functions once more with a younger node: plain modules, and TypeScript whose types
// node strips by itself; also from this node to that one, and back. And a cluster of the newest, since
// sockets are used in ways that node changes. Both come from the package registry.
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, expect, test } from "vitest";
import { installNode } from "../outside/other-node.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

const runs = 5;
const run = promisify(execFile);
const repository = fileURLToPath(new URL("../../..", import.meta.url));
const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-node-")));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The test ends as skipped where it cannot be had. */
async function needNode(context: SkippableContext, major: number): Promise<string> {
  try {
    return await installNode(join(folder, `${major}`), major);
  } catch (error) {
    skipWithReason(context, `node ${major} cannot be had from the registry`, error);
    throw error;
  }
}

interface Report {
  readonly numTotalTests: number;
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

test("the table of functions with node 24", { timeout: 240_000 }, async (context) => {
  const node = await needNode(context, 24);
  const file = join(folder, "report.json");
  const table = "packages/serialize/src/acceptance/table.test.ts";
  const vitest = join(repository, "node_modules/vitest/vitest.mjs");
  const reporting = ["--reporter=default", "--reporter=json", `--outputFile=${file}`];
  const program = [vitest, "run", "--project", "unit*", ...reporting, table];
  const env = { ...process.env, ACME_TEST_NODE: node, ACME_TEST_REPORT: "" };
  const ended = await run(process.execPath, program, {
    cwd: repository,
    env,
    timeout: 120_000,
  }).catch((error: { stdout: string }) => error);
  console.log(ended.stdout.slice(ended.stdout.indexOf("row  ")));

  const report: Report = JSON.parse(readFileSync(file, "utf8"));
  const failed = report.testResults.flatMap(({ assertionResults }) =>
    assertionResults.filter(({ status }) => status !== "passed").map(({ fullName }) => fullName),
  );
  expect(failed).toEqual([]);
  expect(report.numPassedTests).toBe(report.numTotalTests);
  expect(report.numTotalTests).toBeGreaterThan(100 * runs);
});

test("large values in a cluster of node 26", { timeout: 240_000 }, async (context) => {
  const node = await needNode(context, 26);
  const program = fileURLToPath(new URL("fixtures/large-values.mjs", import.meta.url));
  const { stdout } = await run(node, [program], { timeout: 60_000 });
  expect(JSON.parse(stdout)).toEqual(Array(4).fill(5_000_000));
});
