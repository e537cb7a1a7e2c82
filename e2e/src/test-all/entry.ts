// An entry is the piece in which `pnpm test:all` runs, records and resumes. Each runs in processes of
// its own, so that a crash fails only that entry and an interruption can end all of it.
import { existsSync, readFileSync, rmSync } from "node:fs";
import { execa } from "execa";
import { repository } from "../harness/circumstances.js";

export interface Entry {
  /** Begins with `soak/`, `tests/` or `systems/`. */
  readonly name: string;
  /** Its test files, from the repository's root. What they import or name is found from there. */
  readonly files: readonly string[];
  run(signal: AbortSignal): Promise<Observed>;
}

export interface Observed {
  readonly failures: readonly string[];
  readonly passedTests?: number;
  readonly versions?: Readonly<Record<string, string>>;
}

interface Program {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
}

/** As much of vitest's report as a record takes from it. */
interface VitestReport {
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

const graceMs = 5_000;

function signalGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  try {
    if (leader !== undefined) process.kill(-leader, signal);
  } catch {
    // No process of the group is left.
  }
}

/** Runs a program that writes a JSON report, from which `read` takes the results. */
export async function runReporting<Report>(
  { command: [file = "", ...args], env, signal }: Program,
  path: string,
  read: (report: Report) => Observed,
): Promise<Observed> {
  signal.throwIfAborted();
  rmSync(path, { force: true });
  const child = execa(file, args, {
    cwd: repository,
    // A test that this machine cannot run then fails with its reason, which a skipped one does not report.
    env: { CI: "true", ...env },
    stdio: ["ignore", "inherit", "inherit"],
    reject: false,
    detached: true,
  });
  const stop = () => {
    // A soak then ends the process groups that it has started. Only SIGKILL reaches a root of Debian.
    signalGroup(child.pid, "SIGTERM");
    setTimeout(() => signalGroup(child.pid, "SIGKILL"), graceMs).unref();
  };
  signal.addEventListener("abort", stop);
  const ended = await child;
  signal.removeEventListener("abort", stop);
  signalGroup(child.pid, "SIGKILL");
  const ending = `ended with ${ended.signal ?? `code ${ended.exitCode}`}`;
  if (!existsSync(path)) return { failures: [`${ending} and no report`] };
  const observed = read(JSON.parse(readFileSync(path, "utf8")));
  const isUnexplained = ended.failed && observed.failures.length === 0;
  return isUnexplained ? { ...observed, failures: [`${ending}, though no test failed`] } : observed;
}

/** The command that runs test files, for `runVitest`. */
export const vitestCommand = (project: string, files: readonly string[]): string[] => [
  ...["node", "scripts/test.mjs", "--project", project],
  ...files,
];

export function runVitest(program: Program): Promise<Observed> {
  // Below the repository, which a root of Debian shares with this machine.
  const path = `${repository}e2e/results/vitest-${process.pid}.json`;
  const env = { ...program.env, ACME_TEST_REPORT: path };
  return runReporting({ ...program, env }, path, readVitestReport).finally(() =>
    rmSync(path, { force: true }),
  );
}

function readVitestReport({ testResults }: VitestReport): Observed {
  const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
  const failed = tests.filter(({ status }) => status !== "passed");
  // A file has a message if it could not be loaded, or if one of its hooks failed.
  const broken = testResults.filter(({ message }) => message !== "");
  return {
    passedTests: tests.length - failed.length,
    failures: [
      ...failed.map((test) => `${test.fullName}: ${test.failureMessages[0] ?? test.status}`),
      ...broken.map(({ name, message }) => `${name.replace(repository, "")}: ${message}`),
    ],
  };
}
