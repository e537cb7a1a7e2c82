// `buildMapTask` builds the task that runs a map's calls on any cluster: the user's function, bundled with the
// settings that workers need. `callOutcomes` converts the report of such a task into one outcome per call. This
// file also defines `CallSender`, the interface for sending tasks, and `LocalSender`, which runs them in this
// process.

import { randomInt, randomUUID } from "node:crypto";
import {
  type CallJob,
  type CallLocation,
  type CallShare,
  type CallsReport,
  type ContextRules,
  callLimits,
  type FilePattern,
  fillPatterns,
  type Measured,
  readDeclared,
  returnResults,
  type SentCalls,
  type SubmittedScripts,
  setUpExecutor,
  writeResults,
} from "@acme/calls";
import { type CallList, taskIdAt } from "@acme/changes";
import type { AnyFunction, TaskOptions } from "@acme/futures";
import { getPythonInfo, wrapForTeam } from "@acme/futures";
import { ArgumentError, internalKey, mapKeyPrefix } from "@acme/protocol";
import {
  type CallLayout,
  fileNameOf,
  givenFolder,
  type RunPaths,
  type StorePlace,
} from "@acme/runs";
import { getLogPacks } from "@acme/runs/write";
import {
  applySetUp,
  decodeError,
  decodeValue,
  isPromise,
  type SavedValues,
  type StoredModules,
  withFirstArgument,
} from "@acme/serialize";
import { commandSpec } from "../command/command.js";
import { mapCoreLimits } from "../core/limits.js";
import type {
  CallBatch,
  CallEnd,
  MapEvent,
  MapRules,
  RemainingTasks,
  TaskId,
} from "../core/state.js";
import { builtinValuesFor } from "../dependencies/call-files.js";
import { getErrorCode, type MapFailure } from "../errors/map-errors.js";
import { hasPerCallSizes, requestAt } from "../inputs/call-requests.js";
import type { CallArgs } from "../inputs/call-source.js";
import { taskResources } from "../options/cluster-options.js";
import { type MapDefinition, storageRules } from "../options/compute-options.js";
import { programState, sentProgram } from "../options/program-state.js";
import type { SessionFiles } from "../session/session-files.js";
import { getStoredModules } from "../stored/stored-code.js";
import { functionOnDask, jobInProcess, storingJob } from "./python-route.js";
import { repeatCounts } from "./repeat-counts.js";
import { submittedScripts } from "./script-edits.js";

/** Executes the tasks into which the map core (the state machine in `core/step.ts`) batches calls. */
export interface CallSender {
  /** @param callArgsOf - returns the per-call arguments at a position */
  send(batches: readonly CallBatch[], callArgsOf: (index: number) => CallArgs): void;
  cancel(taskIds: readonly TaskId[]): void;
  /** Reports the remaining work. Absent if the sender has no scheduler. */
  reportRemaining?(remaining: RemainingTasks): void;
  /** Whether tasks were cancelled before they reported an outcome, so that their calls may still be running. */
  readonly hasAbandonedCalls: boolean;
  /** Cancels all unfinished tasks. */
  close(): void | Promise<void>;
}

/** Receives notifications from a `CallSender`. */
export interface SenderListener {
  /** Receives events for the core, such as the outcomes of tasks. */
  onEvent(event: MapEvent): void;
  /** Receives the output of a call, if it should be shown. */
  onLog(index: number, text: string): void;
  /** Receives each distinct warning about a call once. */
  onWarning(text: string, index: number): void;
  /**
   * Called if no more tasks can be sent, for example because the function cannot be serialized or the
   * client is closed.
   */
  onFatal(error: unknown): void;
  /** Called if there is no worker of the given language yet. `language` is null if there is no worker at all. */
  onMissing(language: "Python" | "JavaScript" | null): void;
}

/** Everything that a sender needs to submit the calls of a map. */
export interface MapTask {
  /** The function that runs on a worker. It receives the task's calls, followed by the shared arguments. */
  readonly task: (sent: SentCalls, ...shared: never[]) => Promise<CallsReport>;
  readonly shared: readonly unknown[];
  /** The values that functions had captured when the user started or resumed the map. */
  readonly saved: SavedValues | undefined;
  /** The source of a JavaScript function's modules at submission. */
  readonly stored: StoredModules | undefined;
  /** Prepares an executor for a JavaScript function, before it loads that function. */
  readonly setUp: (() => void) | undefined;
  /** The scripts of a command. If one is edited, calls wait for the edit to be undone. */
  readonly scripts: SubmittedScripts | undefined;
  /** Set if Dask's workers run the calls. `task` then only stores their results. */
  readonly python: PythonCallsOfMap | undefined;
  /** The prefix of the task keys, unique to this run. */
  readonly prefix: string;
  /**
   * A suffix for the keys of multi-call tasks. It differs between coordinators, since each batches the
   * calls differently.
   */
  readonly batchMark: string;
  /** Returns the number (`taskId`) of the call at a position. */
  readonly idOf: (index: number) => number;
  readonly options: TaskOptions;
  /**
   * Set if calls differ in their needs. `limitsOf` returns a call's limits, and `optionsOf` its overrides
   * of `options`.
   */
  readonly limitsOf?: ((index: number) => SentCalls["limits"]) | undefined;
  readonly optionsOf?: ((index: number) => TaskOptions) | undefined;
}

/** The Python function that Dask's workers call, and its arguments. */
export interface PythonCallsOfMap {
  readonly fn: AnyFunction;
  readonly layout: CallLayout;
  readonly shared: readonly unknown[];
  /** Returns the output files that a call has declared with `makes`. */
  readonly productsOf: (id: number, args: readonly unknown[]) => readonly FilePattern[] | undefined;
  /** The prefix of the keys of the Python tasks. */
  readonly prefix: string;
}

/** Where results are written. */
interface ResultLocation {
  readonly paths: RunPaths;
  readonly job: StorePlace;
  readonly calls: CallList;
  readonly session: number;
  readonly files: Pick<SessionFiles, "record" | "rules" | "sources">;
}

/**
 * Builds the task of a map. The user's function is bound into the task, so that workers load it only once.
 *
 * @param knownRepeats - the result of `repeatCounts`, if `fn` only stands for a Python function
 */
export async function buildMapTask(
  definition: MapDefinition,
  folder: ResultLocation | undefined,
  knownRepeats?: readonly number[],
): Promise<MapTask> {
  const { fn, inputs, options, isHere = false, cwd = process.cwd() } = definition;
  const { output = "files", ranks, timeLimitMs } = options;
  const { layout } = storageRules(options);
  const name = folder?.paths.name ?? fileNameOf(fn);
  const idOf = (index: number) => (folder === undefined ? index : taskIdAt(folder.calls, index));
  const context = buildContextRules(definition, folder, name);
  const isPython = getPythonInfo(fn) !== undefined;
  const isOnDask = isPython && typeof options.python !== "string";
  const stored =
    folder && !isPython ? getStoredModules(folder.paths, folder.files.record) : undefined;
  const callFields = isOnDask
    ? storingJob
    : { ...(await buildCallable(definition, folder, stored)), calls: inputs.layout };
  const { handBackMs, handBackShare } = mapCoreLimits;
  const limits = isHere ? { throws: true } : { timeLimitMs, handBackMs, handBackShare };
  const files = readDeclared(options);
  const isFunction = !isPython && commandSpec(fn) === undefined && ranks === undefined;
  const program = sentProgram(definition.program ?? programState(), isFunction ? cwd : undefined);
  const isObserved = folder !== undefined;
  const share = callResourcesFor(definition);
  const scripts = folder && submittedScripts(definition, folder.files);
  const isUnmeasured = isHere || isOnDask || ranks !== undefined;
  const prefix = keyPrefixOf(definition, name);
  const job: CallJob = {
    ...callFields,
    ...limits,
    heldUpTopic: prefix,
    context: { ...context, repeats: isPython ? await repeatCounts(inputs, idOf) : knownRepeats },
    ...(!isUnmeasured && { measures: isFunction ? "thread" : "process" }),
    ...(scripts && { scripts }),
    ...(definition.coordinator && { notesBegun: true }),
    checkpoints: continuesCalls(definition, isOnDask),
    ...(folder && { watch: folder.files.rules }),
    ...(files && !isOnDask && { declared: { ...files, folder: cwd } }),
    ...(!isHere && !isOnDask && !commandSpec(fn)?.script && { program }),
    ...(share && { share }),
  };
  const task =
    folder === undefined
      ? withFirstArgument(returnResults, { ...job, layout, returns: output !== "none" })
      : withFirstArgument(writeResults, { ...job, ...folder.job });
  // Workers use this name in warnings, errors and logs.
  Object.defineProperty(task, "name", { value: fn.name || "anonymous" });
  const { shared, saved } = inputs;
  const placement = taskOptions(definition, isFunction && sharesGpus(definition));
  const limitsOf = inputs.requests && ((index: number) => limitsOfCall(definition, index));
  const batchMark = definition.coordinator ? `s${folder?.session}` : "";
  const common = {
    task,
    saved,
    stored,
    setUp: isFunction ? withFirstArgument(setUpExecutor, { program, isObserved }) : undefined,
    scripts,
    prefix,
    batchMark,
    idOf,
    limitsOf,
    options: placement,
  };
  if (!isOnDask) return { ...common, shared, python: undefined };
  const daskFunction = functionOnDask(definition, context);
  const productsOf = (id: number, args: readonly unknown[]) =>
    files &&
    fillPatterns(files.makes, { inputs: args, facts: builtinValuesFor(context, id), folder: cwd });
  const python = { fn: daskFunction, layout: inputs.layout, shared, prefix, productsOf };
  // Use a separate prefix: the scheduler estimates durations by prefix, and storing and calling take
  // different times.
  return { ...common, prefix: internalKey(`store_${prefix}`), shared: [], python };
}

/**
 * Keys are not content hashes: each run must compute its own results, since the function may be random. All
 * coordinators of a detached run use the same keys, so that workers can continue their running calls.
 */
const keyPrefixOf = ({ coordinator }: MapDefinition, name: string): string =>
  mapKeyPrefix(name, (coordinator?.id ?? randomUUID()).replaceAll("-", ""));

/** @throws ArgumentError if the calls should continue from their checkpoints, but cannot */
function continuesCalls({ options, isHere }: MapDefinition, isOnDask: boolean): boolean {
  if (!options.checkpoints || isHere) return false;
  if (!isOnDask) return true;
  throw new ArgumentError(
    (spell) =>
      `${spell("checkpoints")} does not work on Dask's workers: give ${spell("python: true", "--python python3")}`,
  );
}

function buildContextRules(
  { options, isHere }: MapDefinition,
  folder: ResultLocation | undefined,
  name: string,
): ContextRules {
  const { outputDir, seed, verbose, progress } = options;
  return {
    name,
    seed: folder?.job.origin.seed ?? seed ?? randomInt(callLimits.seeds),
    outputDir: folder?.paths.folder ?? (outputDir ? givenFolder(outputDir) : null),
    logs: folder?.paths.logs ?? null,
    logPacks: folder && getLogPacks(folder.job, folder.paths.logs),
    isShown: !isHere && verbose === true && progress !== false && !options.lines?.request.output,
    gracePeriodMs: options.gracePeriodMs,
  };
}

/**
 * Returns the function that a task calls on acme workers. The `python` option has already been resolved to
 * a path.
 */
async function buildCallable(
  definition: MapDefinition,
  folder: ResultLocation | undefined,
  stored: StoredModules | undefined,
): Promise<Pick<CallJob, "fn" | "prepare" | "python">> {
  const { fn, inputs, options, isHere } = definition;
  if (isHere) await applySetUp(fn);
  const workerFunction = isHere ? fn : await wrapForTeam(fn, options.ranks, inputs.saved, stored);
  if (getPythonInfo(fn) === undefined) return { fn: workerFunction };
  return jobInProcess(definition, options.python as string, folder?.files.sources);
}

/** Extracts the task options from the map's options. Retries are left out, since the map handles them itself. */
function taskOptions({ options }: MapDefinition, needsProcess: boolean): TaskOptions {
  const { priority, workers, allowOtherWorkers, ranks, maxDurationMs } = options;
  const executor = options.executor ?? (needsProcess ? "process" : undefined);
  const placement = { priority, workers, allowOtherWorkers, ranks };
  return { ...placement, executor, maxDurationMs, ...taskResources(options) };
}

/**
 * Whether calls with different GPUs may share a worker. They then need processes, since native code in a
 * thread sees all GPUs.
 */
const sharesGpus = ({ inputs: { requests }, options }: MapDefinition): boolean =>
  callsNeedGpuShare(options) ||
  (hasPerCallSizes(requests) &&
    Boolean(requests?.gpusPerCall ?? taskResources(options).resources?.GPU));

const callsNeedGpuShare = ({ gpusPerCall = 0 }: MapDefinition["options"]): boolean =>
  gpusPerCall > 0 && gpusPerCall < 1;

/** Returns the threads and GPUs of each call, or undefined if calls keep the environment variables of their slot. */
export function callResourcesFor({ fn, options }: MapDefinition): CallShare | undefined {
  const { cpusPerCall: cpus } = options;
  const ranks = commandSpec(fn)?.ranks ?? options.ranks ?? 1;
  const gpus = taskResources(options).resources?.GPU;
  if (cpus === undefined && !gpus) return undefined;
  const threads = cpus && Math.max(1, Math.floor(cpus / ranks));
  return { threads, gpus, ...(callsNeedGpuShare(options) && { isExact: true }) };
}

function limitsOfCall(definition: MapDefinition, index: number): SentCalls["limits"] {
  const { requests } = definition.inputs;
  const options = { ...definition.options, ...requestAt(requests, index) };
  const timeLimitMs = definition.isHere ? undefined : options.timeLimitMs;
  if (!hasPerCallSizes(requests)) return { timeLimitMs };
  const { threads, gpus = options.gpusPerCall } =
    callResourcesFor({ ...definition, options }) ?? {};
  return { timeLimitMs, share: { threads, gpus, isExact: true } };
}

/** The payload that the core carries for a successful call. */
export interface DoneCall {
  /** The return value, or a description of the stored result. */
  readonly value: unknown;
  readonly durationMs?: number;
  readonly where?: CallLocation;
  readonly usage?: Measured | undefined;
  readonly warned?: MapFailure["warned"];
}

/** A call that failed: its error, and where it ran as far as is known. */
export type FailedCall = Omit<MapFailure, "index" | "args" | "attempts">;

/**
 * Converts a task's report into one `CallEnd` per call. A call fails if its result cannot be decoded in
 * this process.
 */
export async function callOutcomes(
  indexes: readonly number[],
  report: CallsReport,
): Promise<CallEnd[]> {
  const { where } = report;
  const failures = new Map<number, FailedCall>();
  for (const { at, error, logTail } of report.failures) {
    failures.set(at, { error: decodeError(error), logTail, ...where });
  }
  const values = [...report.values];
  for (const { at, frames } of report.encoded) {
    try {
      // Decoding is asynchronous if a class or function in the value needs a module that is not loaded yet.
      const value = decodeValue(frames);
      values[at] = isPromise(value) ? await value : value;
    } catch (error) {
      failures.set(at, { error: error as Error, logTail: "", ...where });
    }
  }
  const warningsByPosition = new Map(report.warned?.map(({ at, categories }) => [at, categories]));
  return report.durationsMs.map((durationMs, at) => {
    const index = indexes[at] as number;
    const failure = failures.get(at);
    const warned = warningsByPosition.get(at);
    if (failure === undefined) {
      const payload: DoneCall = {
        value: values[at],
        durationMs,
        where,
        usage: report.usages[at],
        warned,
      };
      return { index, ok: true, durationMs, payload };
    }
    const payload: FailedCall = { ...failure, durationMs, ...(warned && { warned }) };
    const fault = { code: getErrorCode(failure.error), death: null, memory: null, payload };
    return { index, ok: false, durationMs, fault };
  });
}

/** The core's rules for running in this process: one call at a time, with each input read just before its call. */
export const localRules = {
  maxInFlight: 1,
  parallelism: 1,
  neverBatch: true,
} satisfies Partial<MapRules>;

export class LocalSender implements CallSender {
  readonly hasAbandonedCalls = false;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #activeTaskIds = new Set<TaskId>();

  constructor(task: MapTask, listener: SenderListener) {
    this.#task = task;
    this.#listener = listener;
  }

  send(batches: readonly CallBatch[], callArgsOf: (index: number) => CallArgs): void {
    this.#listener.onEvent({ type: "packed", bytesPerCall: 0 });
    for (const batch of batches) {
      this.#activeTaskIds.add(batch.taskId);
      const rows = batch.indexes.map(
        (index) => [this.#task.idOf(index), ...callArgsOf(index)] as const,
      );
      this.#runTask(batch, rows).catch((error: unknown) => this.#listener.onFatal(error));
    }
  }

  async #runTask(
    { taskId, indexes, attempt }: CallBatch,
    rows: readonly (readonly [number, ...CallArgs])[],
  ) {
    const { task, shared, limitsOf } = this.#task;
    const limits = limitsOf?.(indexes[0] as number);
    const report = await task({ attempt, rows, limits }, ...(shared as never[]));
    const ends = await callOutcomes(indexes, report);
    if (this.#activeTaskIds.delete(taskId))
      this.#listener.onEvent({ type: "task-ended", taskId, ends });
  }

  /** Discards the results of these tasks. A running call cannot be stopped. */
  cancel(taskIds: readonly TaskId[]): void {
    for (const taskId of taskIds) this.#activeTaskIds.delete(taskId);
  }

  close(): void {
    this.#activeTaskIds.clear();
  }
}
