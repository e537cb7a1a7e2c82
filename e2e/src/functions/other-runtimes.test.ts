// Functions and values on other runtimes: Node 24, the newest Node and Bun. The table of functions runs
// with plain modules and with TypeScript whose types Node strips, and from this Node to the other and back.
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { readResults } from "@acme/acme";
import { afterAll, expect, type TestContext, test } from "vitest";
import { runNpm } from "../npm.js";
import { needNode } from "./other-node.js";

const runs = 5;
const run = promisify(execFile);
const repository = fileURLToPath(new URL("../../..", import.meta.url));
const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-node-")));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

interface Report {
  readonly success: boolean;
  readonly numPassedTests: number;
  readonly testResults: readonly {
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

const timeout = 480_000;
const fixture = (name: string) => fileURLToPath(new URL(`fixtures/${name}`, import.meta.url));

let installing: Promise<string> | undefined;
function newestNode(context: TestContext): Promise<string> {
  installing ??= needNode(context, join(folder, "latest"), "latest");
  return installing;
}

/** Runs unit tests with the given Node, expects them all to pass, and returns how many there are. */
async function countPassing(node: string, paths: readonly string[], otherNode?: string) {
  const file = join(mkdtempSync(join(folder, "report-")), "report.json");
  const vitest = join(repository, "node_modules/vitest/vitest.mjs");
  const reporting = ["--reporter=default", "--reporter=json", `--outputFile=${file}`];
  const program = [vitest, "run", "--project", "unit*", ...reporting, ...paths];
  const env = { ...process.env, ACME_TEST_NODE: otherNode, ACME_TEST_REPORT: "" };
  const ended = await run(node, program, { cwd: repository, env, timeout }).catch(
    (error: { stdout: string }) => error,
  );
  const report: Report = JSON.parse(readFileSync(file, "utf8"));
  const failed = report.testResults.flatMap(({ assertionResults }) =>
    assertionResults.filter(({ status }) => status !== "passed").map(({ fullName }) => fullName),
  );
  expect(failed, ended.stdout).toEqual([]);
  expect(report.success, ended.stdout).toBe(true);
  return report.numPassedTests;
}

test.for([24, "latest"] as const)(
  "all sample functions serialize and run with Node %s",
  { timeout },
  async (major, context) => {
    const node = await (major === 24
      ? needNode(context, join(folder, "24"), 24)
      : newestNode(context));
    const table = "packages/serialize/src/acceptance/table.test.ts";
    expect(await countPassing(process.execPath, [table], node)).toBeGreaterThan(100 * runs);
  },
);

test("the value serialization tests pass on the newest Node", { timeout }, async (context) => {
  const paths = ["values/", "calls/", "library-advice"].map(
    (one) => `packages/serialize/src/${one}`,
  );
  expect(await countPassing(await newestNode(context), paths)).toBeGreaterThan(30);
});

test("Temporal values reach calls, come back and appear in tables", {
  timeout,
}, async (context) => {
  const outputDir = join(folder, "days");
  const { stdout } = await run(await newestNode(context), [fixture("temporal.mjs"), outputDir]);
  expect(stdout).toBe("2024-02-28 2024-02-29\n");
  // This Node may have no Temporal.
  const [row] = await (await readResults(outputDir)).rows();
  expect(row).toMatchObject({ day: "2024-02-28", next: "2024-02-29" });
});

test("Bun refuses a closure with advice that works there", { timeout }, async () => {
  const prefix = join(folder, "bun");
  mkdirSync(prefix);
  await runNpm(["npm", "install", "--no-audit", "--no-fund", "--prefix", prefix, "bun"], {
    cwd: prefix,
  });
  const bun = join(prefix, "node_modules/.bin/bun");
  const { stdout } = await run(bun, [fixture("closure-or-import.mjs"), join(prefix, "out")]);
  const message = expect.stringContaining("importFunction(");
  expect(JSON.parse(stdout)).toEqual({ code: "NO_INSPECTOR", message, values: [8], files: 1 });
});
