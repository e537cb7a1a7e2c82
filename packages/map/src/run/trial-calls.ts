// Runs trial calls of a map on this machine, to measure time and memory before the real run. `dryRun` makes one
// call in this process, and `estimateMap` makes a few in a local worker. Their results are discarded.
import { randomInt } from "node:crypto";
import { awaitResult, type CallJob, CurrentCall, programContext, UsageMeter } from "@acme/calls";
import { LocalCluster } from "@acme/cluster";
import type { AllOptions, AnyFunction } from "@acme/futures";
import { askUser, Client, hasTerminal } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { fileNameOf } from "@acme/runs";
import { jobInProcess, resolveInterpreter } from "../dispatch/python-route.js";
import { DryRunDeclinedError } from "../errors/map-errors.js";
import { callArguments, zipInputs } from "../inputs/inputs.js";
import type { CallResult, ComputeMapOptions, MapDefinition } from "../options/compute-options.js";
import { messageLimits } from "../report/limits.js";
import { MapRun } from "./map-run.js";

/** Time and memory of one trial call; returned by {@link ParallelMap.dryRun}. */
export interface DryRunReport {
  /** Position of the call among the inputs. */
  readonly index: number;
  /** Duration of the call in seconds. */
  readonly seconds: number;
  /** Memory growth of this process in bytes; for a program or Python function, the peak of its own processes. */
  readonly memoryBytes: number;
}

/**
 * Runs and measures one random call in this process.
 *
 * @throws the call's error; ArgumentError if there are no calls
 */
export async function dryRun(definition: TrialDefinition): Promise<DryRunReport> {
  const { fn, inputs } = definition;
  if (inputs.count === 0) throw new ArgumentError("there are no calls to try");
  const index = Number.isFinite(inputs.count) ? randomInt(inputs.count) : 0;
  const args = callArguments(inputs, index) as never[];
  const rules = { name: fileNameOf(fn), seed: 0, outputDir: null, logs: null, isShown: false };
  const call = new CurrentCall(rules, { index, attempt: 1, timeLimitMs: undefined });
  const python = await preparePythonJob(definition);
  await call.run(() => python?.prepare?.());
  const rssBefore = process.memoryUsage.rss();
  const startMs = performance.now();
  await call.run(() => awaitResult((python?.fn ?? fn)(...args)));
  const seconds = (performance.now() - startMs) / 1_000;
  const rssGrowth = Math.max(0, process.memoryUsage.rss() - rssBefore);
  return { index, seconds, memoryBytes: call.usage?.peakBytes ?? rssGrowth };
}

type TrialDefinition = Pick<MapDefinition, "fn" | "inputs" | "options" | "cwd" | "program">;

/** Prepares a Python function for a trial call. Returns undefined for other functions. */
async function preparePythonJob({
  fn,
  inputs,
  cwd,
  program,
  options: { python },
}: TrialDefinition) {
  const definition = {
    fn,
    inputs,
    cwd,
    program,
    options: { python, output: "none" },
    isHere: true,
  } as const;
  const executable = await resolveInterpreter(definition);
  return executable === undefined ? undefined : jobInProcess(definition, executable);
}

/** Formats a dry run, as in `one call, number 3, took 0.20 s and 12 MB on this machine`. */
export function dryRunText({ index, seconds, memoryBytes }: DryRunReport): string {
  const megabytes = memoryBytes / 1e6;
  const memory =
    megabytes > 1_000 ? `${(megabytes / 1_000).toFixed(2)} GB` : `${megabytes.toFixed(0)} MB`;
  return `one call, number ${index}, took ${seconds.toFixed(2)} s and ${memory} on this machine`;
}

/**
 * Asks whether to continue, if there is a terminal.
 *
 * @throws DryRunDeclinedError
 */
export async function confirmContinue(isInteractive: boolean): Promise<void> {
  if (!isInteractive || !hasTerminal()) return;
  const { answerMs: waitMs } = messageLimits;
  const question = { text: "acme: run all calls, [y]es or [n]o?", answers: ["y", "n"], waitMs };
  if ((await askUser(question)) === "n") throw new DryRunDeclinedError();
}

/** Options of {@link ParallelMap.estimate}. */
export interface EstimateOptions extends Pick<ComputeMapOptions, "python"> {
  /** Number of calls to sample; default 5. */
  readonly sample?: number | undefined;
  /** Seconds after which a sampled call is stopped; default 30. */
  readonly seconds?: number | undefined;
}

export const estimateOptionNames = Object.keys({
  sample: true,
  seconds: true,
  python: true,
} satisfies AllOptions<EstimateOptions>);

/** Estimated resource use of a map; returned by {@link ParallelMap.estimate}. */
export interface MapEstimate {
  /** Peak memory in bytes of a worker running one call, including child processes. */
  readonly memoryPerTask: number;
  /** Mean duration of a call in seconds; a lower bound if some were stopped. */
  readonly seconds: number;
  /** Estimated core hours for all calls. */
  readonly coreHours: number;
  /** Indexes of the sampled calls. */
  readonly sampled: readonly number[];
  /** Indexes of the sampled calls that were stopped for taking too long. */
  readonly cut: readonly number[];
}

type CallMeasurement = Omit<DryRunReport, "index">;

/**
 * Runs sample calls on a local worker to estimate time and memory.
 *
 * @throws ArgumentError for lazy inputs; the error of a sampled call
 */
export async function estimateMap(
  definition: TrialDefinition,
  { sample = 5, seconds = 30 }: EstimateOptions,
): Promise<MapEstimate> {
  const { fn, inputs } = definition;
  if (!Number.isSafeInteger(sample) || sample < 1 || !(seconds > 0)) {
    throw new ArgumentError(
      "estimate() takes a whole number of calls of at least 1, and seconds above 0",
    );
  }
  if (inputs.count === 0) throw new ArgumentError("there are no calls to estimate");
  const sampled = evenlySpacedIndexes(inputs.count, Math.min(sample, inputs.count));
  const rows = sampled.map((index) => callArguments(inputs, index));
  const job = (await preparePythonJob(definition)) ?? { fn };
  const cluster = await LocalCluster.start({
    nWorkers: 1,
    threadsPerWorker: 1,
    logLevel: "silent",
  });
  try {
    const client = await Client.connect(cluster);
    try {
      // Measure from outside the worker, since a call may block its thread while it waits for child
      // processes.
      const meter = new UsageMeter(await client.submit(() => process.pid, []).result()).start();
      const measurement = measureAll(client, job, rows, seconds);
      await measurement.catch(() => {});
      const { peakBytes = 0 } = meter.stop();
      return summarizeEstimate(inputs.count, sampled, await measurement, peakBytes);
    } finally {
      await client.close();
    }
  } finally {
    await cluster.close();
  }
}

async function measureAll(
  client: Client,
  { fn, prepare }: Pick<CallJob, "fn" | "prepare">,
  rows: readonly (readonly unknown[])[],
  seconds: number,
): Promise<CallMeasurement[]> {
  const measured = async (args: readonly unknown[]): Promise<CallMeasurement> => {
    await prepare?.();
    const startMs = performance.now();
    await (fn as (...args: readonly unknown[]) => unknown)(...args);
    const ofPrograms = programContext().usage?.peakBytes ?? 0;
    const memoryBytes = process.resourceUsage().maxRSS * 1_024 + ofPrograms;
    return { seconds: (performance.now() - startMs) / 1_000, memoryBytes };
  };
  const run = new MapRun<CallMeasurement, "memory">({
    fn: measured as AnyFunction,
    inputs: zipInputs(measured as AnyFunction, [rows]),
    options: {
      client,
      output: "memory",
      onError: "continue",
      timeLimitMs: seconds * 1_000,
      progress: false,
    },
  });
  const measures: CallMeasurement[] = [];
  for await (const call of run) measures[call.index] = toMeasurement(call, seconds);
  return measures;
}

function toMeasurement(
  call: CallResult<CallMeasurement, "memory">,
  seconds: number,
): CallMeasurement {
  if (call.status === "done") return call.value;
  if ((call.error as { code?: unknown }).code === "CALL_TIMEOUT")
    return { seconds, memoryBytes: 0 };
  throw call.error;
}

function summarizeEstimate(
  count: number,
  sampled: readonly number[],
  measures: readonly CallMeasurement[],
  peakBytes: number,
) {
  const seconds = measures.reduce((sum, each) => sum + each.seconds, 0) / measures.length;
  return {
    memoryPerTask: Math.max(peakBytes, ...measures.map(({ memoryBytes }) => memoryBytes)),
    seconds,
    coreHours: (count * seconds) / 3_600,
    sampled,
    // `toMeasurement` marks a call that timed out with a memory of 0.
    cut: sampled.filter((_, at) => measures[at]?.memoryBytes === 0),
  };
}

/** Picks evenly spaced positions from first to last, since inputs are often ordered by size. */
function evenlySpacedIndexes(count: number, sample: number): number[] {
  if (sample === 1) return [count - 1];
  return Array.from({ length: sample }, (_, at) => Math.round((at * (count - 1)) / (sample - 1)));
}
