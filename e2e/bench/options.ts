// The command line of the benchmark: which workloads, on which systems, how often.
// Runs none of them.
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { Workload } from "./workload.js";
import { suites } from "./workloads/index.js";

const fullRepetitions = 5;
const newestNode = 26;

export const usage = `Usage: pnpm bench [suite or workload …] [options]

Runs the workloads on each system in turn, prints their tables, and renews them in e2e/results.
Without a name it runs the suites "headlines", "everyday", "pools", "storage", "notebook", "joblib" and "sbatch".
Each renews its part of docs/benchmarks.md, and its rows in the README if it has any.
The figures of such a suite are from one run, so a part of it only prints.

  --reps N           repetitions on each system; default ${fullRepetitions}
  --other-reps N     repetitions on systems other than acme; default as --reps
  --before CHECKOUT  also runs on another built checkout of acme, and gives the ratio
  --newest PYTHON    uses this Python, and renews the tables for Node ${newestNode} or later

With one of these it only prints:

  --quick            small sizes, one repetition, and no slow workloads unless they are named
  --systems A,B      only these systems, such as acme,before
  --insecure         connections are not encrypted

Suites and their workloads:

${Object.entries(suites)
  .map(([suite, workloads]) => `  ${suite}: ${workloads.map(({ name }) => name).join(" ")}`)
  .join("\n")}`;

export type Options = ReturnType<typeof parseOptions>;

/** @throws Error that says what is wrong with an argument */
export function parseOptions(args: readonly string[]) {
  const { values, positionals } = parseArgs({
    args: args.filter((each) => each !== "--"),
    allowPositionals: true,
    options: {
      help: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      insecure: { type: "boolean", default: false },
      reps: { type: "string" },
      "other-reps": { type: "string" },
      before: { type: "string" },
      systems: { type: "string" },
      newest: { type: "string" },
    },
  });
  const { help, quick, insecure, newest } = values;
  const before = values.before === undefined ? undefined : resolve(values.before);
  if (before !== undefined && !existsSync(join(before, "packages/acme/dist/bundle"))) {
    throw new Error(`--before needs a built checkout: run pnpm build in ${before}`);
  }
  if (newest !== undefined && Number.parseInt(process.versions.node, 10) < newestNode) {
    throw new Error(`--newest needs Node ${newestNode} or later, not ${process.version}`);
  }
  const names =
    positionals.length > 0
      ? positionals
      : ["headlines", "everyday", "pools", "storage", "notebook", "joblib", "sbatch"];
  const workloads = [...new Set(names.flatMap((name) => workloadsNamed(name, quick)))];
  const reps = countOf("--reps", values.reps) ?? (quick ? 1 : fullRepetitions);
  const otherReps = countOf("--other-reps", values["other-reps"]) ?? reps;
  const systems = values.systems?.split(",");
  const known: string[] = ["acme", ...workloads.flatMap(({ others }) => others)];
  if (before !== undefined) known.push("before");
  if (systems?.some((system) => !known.includes(system))) {
    throw new Error(`--systems takes some of ${[...new Set(known)]} here, not ${systems}`);
  }
  return { help, quick, insecure, newest, before, workloads, reps, otherReps, systems };
}

function workloadsNamed(name: string, quick: boolean): readonly Workload[] {
  const suite = Object.hasOwn(suites, name) ? suites[name]! : undefined;
  if (suite !== undefined) return suite.filter(({ slow }) => !quick || !slow);
  const all = [...new Set(Object.values(suites).flat())];
  const named = all.filter((workload) => workload.name === name);
  if (named.length === 0) throw new Error(`no suite or workload is called ${name}`);
  return named;
}

function countOf(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`${flag} is a whole number above 0, not ${text}`);
  return Number(text);
}
