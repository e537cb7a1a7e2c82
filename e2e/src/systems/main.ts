// The command of the tests on outside systems: main.js [name…] brings up each system of e2e/systems
// that is so called, or whose name begins so, or all, runs its tests there, and renews its section
// of e2e/results/systems.md.
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ExecaError, execa } from "execa";
import { circumstances, repository } from "../harness/circumstances.js";
import { type EnvironmentName, installShared } from "../harness/python-environments.js";
import { renewSection, summaryPath } from "../harness/summary.js";

/** What a file of e2e/systems says. */
interface OutsideSystem {
  /** Code name of the release of Debian that it comes from; without one, tests set it up here. */
  readonly debian?: string;
  /** What is installed there; the record names their versions. */
  readonly packages: readonly string[];
  /** The environment of Python that its tests make here; the record names those versions too. */
  readonly environment?: EnvironmentName;
  /** Files, from this folder. */
  readonly tests: readonly string[];
}

/** As much of vitest's report as a record takes from it. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly fullName: string;
      readonly status: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

const debian = `${repository}e2e/systems/debian`;
const tools = `${repository}.ci/tools`;
/** Below the repository, which a system shares with this machine. */
const reports = `${repository}e2e/dist/systems/`;

/** What `debian` says by its exit code: this machine cannot have the system. */
const cannotCode = 3;

const known = readdirSync(`${repository}e2e/systems`)
  .filter((file) => file.endsWith(".json"))
  .map((file) => file.slice(0, -".json".length));
const asked = process.argv.slice(2);
const unknown = asked.filter((name) => !known.some((one) => one.startsWith(name)));
if (unknown.length > 0) {
  process.stderr.write(`no system is called ${unknown}; there are ${known.join(", ")}\n`);
  process.exit(2);
}
const chosen = known.filter((one) => asked.length === 0 || asked.some((x) => one.startsWith(x)));
const summary: string[] = [];
for (const name of chosen) summary.push(...(await testSystem(name)));
process.stdout.write(`\n${summary.join("\n")}\n`);

/** Gives the lines to be said of it at the end. */
async function testSystem(name: string): Promise<string[]> {
  const system: OutsideSystem = JSON.parse(
    readFileSync(`${repository}e2e/systems/${name}.json`, "utf8"),
  );
  process.stdout.write(`${name}\n`);
  try {
    // Where it cannot, the tests that need them say so.
    if (system.debian === undefined) await execa(tools, { stderr: "inherit", reject: false });
    else {
      const args = ["make", system.debian, name, ...system.packages];
      await execa(debian, args, { stderr: ["pipe", "inherit"] });
    }
  } catch (error) {
    if (!(error instanceof ExecaError) || error.exitCode !== cannotCode) throw error;
    process.exitCode = 1;
    return [`${name}: CANNOT BE SET UP: ${error.stderr}`];
  }
  const startedAt = new Date();
  const report = await runTests(name, system);
  const { passed, failed } = outcome(report);
  if (failed.length > 0) process.exitCode = 1;
  const seconds = Math.round((Date.now() - startedAt.getTime()) / 1_000);
  const counts = `${passed.length} passed, ${failed.length} failed in ${seconds} s`;
  const text = [counts, ...failed.map(({ title, why }) => `- ${title}: ${why}`)].join("\n");
  renewSection(summaryPath("systems"), name, [text, circumstances(await versions(name, system))]);
  return [`${name}: ${text}`];
}

/** The program and its arguments that run a command where the system is. */
function within(
  name: string,
  release: string | undefined,
  command: readonly string[],
): [string, readonly string[]] {
  return release === undefined ? ["env", command] : [debian, ["run", release, name, ...command]];
}

async function runTests(name: string, { debian: release, tests }: OutsideSystem): Promise<Report> {
  const path = `${reports}${name}.json`;
  rmSync(path, { force: true });
  const files = tests.map((file) => join("e2e/src/systems", file));
  const command = ["node", "scripts/test.mjs", "--project", "systems", ...files];
  // Nothing is left out there: what a test needs is among the packages. A root has no network.
  const offline = release === undefined ? {} : { NODE_EXTRA_CA_CERTS: undefined };
  const env = { CI: "true", ACME_TEST_REPORT: path, ...offline };
  // With this process all that runs there ends; a kinder signal would not reach it.
  const way = { stdio: "inherit", reject: false, killSignal: "SIGKILL" } as const;
  const options = { cwd: repository, env, ...way };
  const { exitCode } = await execa(...within(name, release, command), options);
  try {
    return JSON.parse(readFileSync(path, "utf8"));
  } catch (cause) {
    throw new Error(`the tests of ${name} ended with code ${exitCode} and no report`, { cause });
  }
}

function outcome({ testResults }: Report) {
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  const failed = tests
    .filter(({ status }) => status !== "passed")
    .map((test) => ({
      title: test.fullName,
      why: test.failureMessages[0]?.split("\n")[0] ?? test.status,
    }));
  const broken = testResults
    .filter(({ assertionResults }) => assertionResults.length === 0)
    .map(({ name, message }) => ({ title: name.replace(repository, ""), why: message }));
  const passed = tests.filter(({ status }) => status === "passed").map((test) => test.fullName);
  return { passed, failed: [...failed, ...broken] };
}

/** Of those packages that are there: a machine without dpkg has its programs from elsewhere. */
async function versions(name: string, { debian: release, packages, environment }: OutsideSystem) {
  const ask = async (command: readonly string[], names: readonly string[]) => {
    if (names.length === 0) return [];
    const options = { reject: release !== undefined, lines: true } as const;
    const { stdout } = await execa(...within(name, release, [...command, ...names]), options);
    return stdout.map((line) => line.split(" "));
  };
  const query = ["dpkg-query", "--show", "--showformat=$" + "{Package} $" + "{Version}\\n"];
  const ofDebian = packages.filter((each) => !each.includes(":"));
  const ofPython = packages.flatMap((each) => /^pypi:([\w.-]+)/.exec(each)?.[1] ?? []);
  const program = `import sys; from importlib.metadata import version
for name in sys.argv[1:]: print(name, version(name))`;
  return {
    ...Object.fromEntries(await ask(query, ofDebian)),
    ...Object.fromEntries(await ask(["python3", "-c", program], ofPython)),
    ...(environment !== undefined && installShared(environment).versions),
  };
}
