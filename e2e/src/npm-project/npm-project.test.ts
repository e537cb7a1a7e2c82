// With only the npm packages installed, a program can send closures, npm packages and TypeScript to
// workers. It exits when done, and its stdout holds only its own output. Installs the tarballs into
// an empty folder and runs programs there, on two versions of Node.
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { installNode } from "../functions/other-node.js";
import {
  installTarballs,
  isNetworkFailure,
  packAll,
  publishablePackages,
} from "../packaging/tarballs.js";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

const endsWithinMs = 2_000;
const otherMajor = 24;
const fromNpm = ["d3-array@3", "@types/d3-array@3", "tsx@4", "jest@30"];
const fixtures = fileURLToPath(new URL("./fixtures", import.meta.url));

let folder: string;
let installed: string;
let otherNode: string | undefined;
/** What went wrong; undefined when all is well. */
let installation: unknown;
let otherInstallation: unknown;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "acme-outside-"));
  installed = join(folder, "installed");
  installation = await install().catch((error) => error);
  otherInstallation = await installOther().catch((error) => error);
}, 300_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function install(): Promise<undefined> {
  const tarballs = await packAll(publishablePackages(), join(folder, "tarballs"));
  await installTarballs(installed, [...tarballs.values(), ...fromNpm]);
  cpSync(fixtures, installed, { recursive: true });
}

async function installOther(): Promise<undefined> {
  otherNode = await installNode(join(folder, "node"), otherMajor);
}

function requireSuccess(context: SkippableContext, failure: unknown): void {
  if (failure === undefined) return;
  if (!isNetworkFailure(failure)) throw failure;
  skipWithReason(context, "no package registry can be reached", failure);
}

const closure = ["2 true", "10.5 20.5", "20.5 30.5"];
const typed = ["2 true", "1414 3162", "1414 2000"];
const withTsx = ["--import", "tsx", "typed.ts"];

describe("on the node that runs the tests", () => {
  it.for([
    { what: "a closure with an npm import", command: ["closure.mjs"], expected: closure },
    { what: "a function from a .ts file, by tsx", command: withTsx, expected: typed },
  ])("maps $what", async ({ command, expected }, context) => {
    requireSuccess(context, installation);
    await expectProgram(process.execPath, command, expected);
  });
});

describe(`on node ${otherMajor}`, () => {
  it.for([
    { what: "a closure with an npm import", command: ["closure.mjs"], expected: closure },
    { what: "a function from a .ts file, by tsx", command: withTsx, expected: typed },
    { what: "a function from a .ts file, by itself", command: ["typed.ts"], expected: typed },
  ])("maps $what", async ({ command, expected }, context) => {
    requireSuccess(context, installation);
    requireSuccess(context, otherInstallation);
    await expectProgram(otherNode as string, command, expected);
  });
});

describe("in a package without a type field, as npm init creates it", () => {
  it.for([
    { program: "stripped.mts", by: "tsx", count: 8 },
    { program: "compiled.mts", by: "tsx", count: 10 },
    { program: "common.ts", by: "tsx", count: 8 },
    { program: "stripped.mts", by: `node ${otherMajor}`, count: 8 },
    { program: "compiled.mts", by: `tsx on node ${otherMajor}`, count: 10 },
  ])("workers load what $program imports, run by $by", async ({ program, by, count }, context) => {
    requireSuccess(context, installation);
    if (by !== "tsx") requireSuccess(context, otherInstallation);
    const node = by === "tsx" ? process.execPath : (otherNode as string);
    const words = [...(by.startsWith("tsx") ? ["--import", "tsx"] : []), program];
    const options = { cwd: join(installed, "plain"), timeout: 90_000 };
    expect((await execa(node, words, options)).stdout).toBe(`${count} the same`);
  });
});

it.for([
  { isOther: false, workers: "local" },
  { isOther: true, workers: "bare" },
])("$workers workers load modules with tsx if the program does", async (row, context) => {
  requireSuccess(context, installation);
  if (row.isOther) requireSuccess(context, otherInstallation);
  const node = row.isOther ? (otherNode as string) : process.execPath;
  const options = { cwd: join(installed, "mixed"), timeout: 90_000 };
  const { stdout } = await execa(node, ["--import", "tsx", "program.mts", row.workers], options);
  expect(stdout.split("\n")).toEqual(["7", "7", "7", "7"]);
});

it(`acme map on node ${otherMajor} explains how to load a module that imports a type`, async (context) => {
  requireSuccess(context, installation);
  requireSuccess(context, otherInstallation);
  const acme = join(installed, "node_modules/.bin/acme");
  const words = [acme, "map", "imports-type.mts#importsType", "--times", "1", "--output", "memory"];
  const run = execa({ cwd: join(installed, "mixed"), timeout: 90_000, reject: false });
  const { stderr } = await run(otherNode as string, words);
  const [, advised = ""] = /NODE_OPTIONS="(.+)"/.exec(stderr) ?? [];
  expect(advised, stderr).not.toBe("");
  const second = await run(otherNode as string, words, { env: { NODE_OPTIONS: advised } });
  expect(second.stdout, second.stderr).toBe("7");
});

it("the tests of a service run with jest", async (context) => {
  requireSuccess(context, installation);
  const jest = join(installed, "node_modules/jest/bin/jest.js");
  const args = ["--experimental-vm-modules", jest];
  const options = { cwd: join(installed, "jest"), timeout: 90_000, reject: false } as const;
  const { exitCode, stderr } = await execa(process.execPath, args, options);
  expect(exitCode, stderr).toBe(0);
  expect(stderr).toContain("1 passed, 1 total");
});

/** Runs a program whose last line is when its last call was answered. */
async function expectProgram(
  node: string,
  command: readonly string[],
  expected: readonly string[],
): Promise<void> {
  const cwd = mkdtempSync(join(installed, "run-"));
  const [program] = command.slice(-1) as [string];
  const args = [...command.slice(0, -1), join(installed, program)];
  const result = await execa(node, args, { cwd, timeout: 90_000, reject: false });
  const endedMs = Date.now();
  expect(result.exitCode, result.stderr).toBe(0);
  const lines = result.stdout.split("\n");
  const answeredMs = Number(lines.pop());
  expect(lines).toEqual(expected);
  console.info(`${command.join(" ")} ended ${endedMs - answeredMs} ms after its last answer`);
  expect(endedMs - answeredMs).toBeLessThan(endsWithinMs);
  // What tasks print is for whoever watches, and must not mix with the program's own lines.
  expect(result.stderr).toContain("printed by a task");
}
