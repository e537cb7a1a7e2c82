// The one command of all benchmarks: `pnpm bench --help` says how it is used.
// Runs workloads, prints their tables, and renews the pages that have them.
import { circumstances, commitOf, repository } from "#e2e/harness/circumstances.js";
import {
  type EnvironmentName,
  installShared,
  type PythonEnvironment,
} from "#e2e/harness/python-environments.js";
import { renewSection, summaryPath } from "#e2e/harness/summary.js";
import { recordedSuiteOf, writeHeadlines } from "./headlines.js";
import { type Options, parseOptions, usage } from "./options.js";
import { Repetition, type SystemName } from "./repetition.js";
import { type Taken, takeTurns } from "./run-workload.js";
import { format, tableOf } from "./table.js";
import type { Workload } from "./workload.js";

/** Repetitions by system. */
function turnsOf(workload: Workload, options: Options): Map<SystemName, number> {
  const turns = new Map<SystemName, number>([["acme", options.reps]]);
  if (options.before !== undefined) turns.set("before", options.reps);
  for (const system of workload.others) turns.set(system, options.otherReps);
  if (workload.once) for (const system of turns.keys()) turns.set(system, 1);
  return new Map([...turns].filter(([system]) => options.systems?.includes(system) ?? true));
}

async function run(workload: Workload, options: Options): Promise<void> {
  const { quick, before, newest } = options;
  const encrypted = !options.insecure && !workload.insecure;
  const environments = new Map<EnvironmentName, PythonEnvironment>();
  const pythonOf = (name: EnvironmentName) => {
    if (!environments.has(name)) environments.set(name, installShared(name, newest));
    return environments.get(name)!.python;
  };
  const runOnce = async (system: SystemName): Promise<Taken> => {
    const checkout = system === "before" ? before! : repository;
    const { environment } = workload;
    const settings = { system, checkout, encrypted, quick, environment, pythonOf };
    await using repetition = new Repetition(settings);
    const sample = await workload.run(repetition);
    const foreignShare = workload.once ? 0 : repetition.foreignShare;
    const [name, value] = Object.entries(sample)[0]!;
    const others = `others used ${Math.round(foreignShare * 100)} % of the machine`;
    console.log(`  ${system.padEnd(10)} ${name}: ${format(value)}; ${others}`);
    return { sample, foreignShare };
  };

  const measures = `${workload.measures}${encrypted ? "" : "; without TLS"}.`;
  console.log(`\n${workload.name}: ${measures}`);
  const result = await takeTurns(turnsOf(workload, options), runOnce, { repeatsDisturbed: !quick });
  const table = tableOf(result);
  const failures = result.failures.map((failure) => `a repetition failed: ${failure}`);
  const notes = [...failures, ...result.notes].map((note) => `Note: ${note}.`);
  console.log([table, ...notes].join("\n"));
  if (failures.length > 0) process.exitCode = 1;

  // Figures of a whole run are not replaced by those of a partial one.
  if (quick || options.insecure || options.systems !== undefined || failures.length > 0) return;
  const suite = recordedSuiteOf(workload.name);
  if (newest === undefined && suite !== undefined && !runsAll(suite.workloads, options)) return;
  const versions = Object.assign({}, ...[...environments.values()].map((one) => one.versions));
  const origin = circumstances({ ...versions, ...(before && { before: commitOf(before) }) });
  const record = suite?.record ?? "bench";
  const page = summaryPath(newest === undefined ? record : "bench-newest");
  renewSection(page, workload.name, [measures, origin, table, ...notes]);
}

const runsAll = (names: readonly string[], { workloads }: Options): boolean =>
  names.every((name) => workloads.some((one) => one.name === name));

function optionsOrExit(): Options {
  try {
    return parseOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`${(error as Error).message}\nSee pnpm bench --help.`);
    return process.exit(2);
  }
}

// Node reads these whenever it starts, which can take longer than all else; Python does not.
delete process.env.NODE_EXTRA_CA_CERTS;
// Python keeps what it compiled, as it does for users, instead of compiling it at each start.
delete process.env.PYTHONDONTWRITEBYTECODE;
const options = optionsOrExit();
if (options.help) console.log(usage);
else {
  for (const workload of options.workloads) await run(workload, options);
  const suites = options.workloads.map(({ name }) => recordedSuiteOf(name));
  const hasPages = suites.some((suite) => suite && runsAll(suite.workloads, options));
  if (hasPages && !process.exitCode) writeHeadlines();
  console.log(`\nDone in ${Math.round(process.uptime())} s`);
}
