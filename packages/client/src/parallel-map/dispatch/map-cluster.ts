// The task that makes the calls of a map, which is the same on every cluster, and the sender that runs it in
// this very process instead.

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
  writeResults,
} from "@acme/calls";
import { internalKey, mapKeyPrefix } from "@acme/protocol";
import {
  type CallLayout,
  type CallList,
  fileNameOf,
  givenFolder,
  type RunPaths,
  type StorePlace,
  taskIdAt,
} from "@acme/runs";
import { logPacksOf } from "@acme/runs/write";
import {
  decodeError,
  decodeValue,
  isPromise,
  type Snapshot,
  type StoredModules,
} from "@acme/serialize";
import { commandSpec } from "../../command/command.js";
import type { AnyFunction } from "../../graph/task-batch.js";
import { onTeam } from "../../mpi/pack-for-team.js";
import { pythonFacts } from "../../python/python-function.js";
import type { TaskOptions } from "../../task-options.js";
import { mapCoreLimits } from "../core/limits.js";
import type {
  CallBatch,
  CallEnd,
  MapEvent,
  MapRules,
  RemainingTasks,
  TaskId,
} from "../core/state.js";
import { errorCodeOf, type MapFailure } from "../errors/map-errors.js";
import { differInSize, requestAt } from "../inputs/call-requests.js";
import type { OwnArgs } from "../inputs/call-source.js";
import { taskNeeds } from "../options/cluster-options.js";
import { type MapDefinition, storageRules } from "../options/compute-options.js";
import { callFacts } from "../rerun/call-files.js";
import { storedModulesOf } from "../rerun/stored-code.js";
import type { SessionFiles } from "../session/session-files.js";
import { functionOnDask, jobInProcess, storingJob } from "./python-route.js";
import { submittedScripts } from "./script-edits.js";

/** Has calls made that the core of a map orders. */
export interface CallSender {
  /** @param ownArgsOf - the own values of a call */
  send(batches: readonly CallBatch[], ownArgsOf: (index: number) => OwnArgs): void;
  cancel(taskIds: readonly TaskId[]): void;
  /** If there is a scheduler to tell. */
  tellRemaining?(remaining: RemainingTasks): void;
  /** Some tasks were given up before they told how they ended: their calls may go on. */
  readonly hasGivenUp: boolean;
  /** Gives up what has not ended. */
  close(): void | Promise<void>;
}

/** Whom a sender tells. */
export interface SenderListener {
  /** For the core: that calls were sent, and how tasks ended. */
  onEvent(event: MapEvent): void;
  /** What a call wrote, if that is to be shown. */
  onLog(index: number, text: string): void;
  /** Something that makes the result of a program doubtful. It has been printed. */
  onWarning(text: string): void;
  /** Nothing can be sent any more: the function itself cannot, or the client is closed. */
  onFatal(error: unknown): void;
  /** There is nobody to make calls as yet: no worker at all (null), or none of that language. */
  onMissing(language: "Python" | "JavaScript" | null): void;
}

/** What is sent for the calls of a map. */
export interface MapTask {
  /** Gets the calls of the task, then the shared values. */
  readonly task: (sent: SentCalls, ...shared: never[]) => Promise<CallsReport>;
  readonly shared: readonly unknown[];
  /** Knows what functions had captured when the run was asked for. */
  readonly snapshot: Snapshot | undefined;
  /** Of a JavaScript function: the texts of its modules as they were submitted. */
  readonly stored: StoredModules | undefined;
  /** Of a program, where its calls wait for an edit to be undone. */
  readonly scripts: SubmittedScripts | undefined;
  /** The calls are made by Dask's workers: the task stores what they give. */
  readonly python: PythonCallsOfMap | undefined;
  /** What the keys of this run begin with, and of no other. */
  readonly prefix: string;
  /** Ends the keys of tasks with several calls: the next coordinator puts other calls together. */
  readonly batchMark: string;
  /** The `taskId` of the call at a position of the inputs. */
  readonly idOf: (index: number) => number;
  readonly options: TaskOptions;
  /** Where calls differ in them: what a call is promised, and what its task asks for in place of `options`. */
  readonly limitsOf?: ((index: number) => SentCalls["limits"]) | undefined;
  readonly optionsOf?: ((index: number) => TaskOptions) | undefined;
}

/** What is called in Python, and with what. */
export interface PythonCallsOfMap {
  readonly fn: AnyFunction;
  readonly layout: CallLayout;
  readonly shared: readonly unknown[];
  /** The files that a call is declared to make. */
  readonly productsOf: (id: number, args: readonly unknown[]) => readonly FilePattern[] | undefined;
  /** What the keys of these calls begin with. */
  readonly prefix: string;
}

/** Where results are written. */
interface ResultPlace {
  readonly paths: RunPaths;
  readonly job: StorePlace;
  readonly calls: CallList;
  readonly session: number;
  readonly files: Pick<SessionFiles, "record" | "rules" | "sources">;
}

/** The task carries the function, so that workers load it once. */
export async function taskOfMap(
  definition: MapDefinition,
  folder: ResultPlace | undefined,
): Promise<MapTask> {
  const { fn, inputs, options, isHere = false, cwd = process.cwd() } = definition;
  const { output = "files", ranks, timeLimitMs } = options;
  const { layout } = storageRules(options);
  const name = folder?.paths.name ?? fileNameOf(fn);
  const context = contextOf(definition, folder, name);
  const isPython = pythonFacts(fn) !== undefined;
  const isOnDask = isPython && typeof options.python !== "string";
  const stored =
    folder && !isPython ? storedModulesOf(folder.paths, folder.files.record) : undefined;
  const called = isOnDask
    ? storingJob
    : { ...(await calledOf(definition, folder, stored)), calls: inputs.layout };
  const { handBackMs, handBackShare } = mapCoreLimits;
  const limits = isHere ? { throws: true } : { timeLimitMs, handBackMs, handBackShare };
  const files = readDeclared(options);
  // A command has its own folder. A function needs a process to change it, since threads share theirs.
  const isFunction = !isPython && commandSpec(fn) === undefined && ranks === undefined;
  const changesFolder = isFunction && cwd !== process.cwd() && options.executor !== "thread";
  const share = shareOf(definition);
  const scripts = folder && submittedScripts(definition, folder.files);
  const isElsewhere = isHere || isOnDask || ranks !== undefined;
  const job: CallJob = {
    ...called,
    ...limits,
    context,
    ...(!isElsewhere && { measures: isFunction ? "thread" : "process" }),
    ...(scripts && { scripts }),
    ...(definition.coordinator && { notesBegun: true }),
    ...(folder && { watch: folder.files.rules }),
    ...(files && !isOnDask && { declared: { ...files, folder: cwd } }),
    ...(changesFolder && { cwd }),
    ...(share && { share }),
  };
  const task =
    folder === undefined
      ? returnResults.bind(null, { ...job, layout, returns: output !== "none" })
      : writeResults.bind(null, { ...job, ...folder.job });
  // Warnings, errors and logs of workers name it.
  Object.defineProperty(task, "name", { value: fn.name || "anonymous" });
  const { shared, snapshot } = inputs;
  // Never by content: two runs of one map are two runs, and a random function differs each time.
  // All coordinators of a detached run use the same keys, so that workers go on with the calls that they run.
  const prefix = mapKeyPrefix(
    name,
    (definition.coordinator?.id ?? randomUUID()).replaceAll("-", ""),
  );
  const idOf = (index: number) => (folder === undefined ? index : taskIdAt(folder.calls, index));
  const placed = taskOptions(definition, changesFolder || (isFunction && sharesGpus(definition)));
  const limitsOf = inputs.requests && ((index: number) => limitsOfCall(definition, index));
  const batchMark = definition.coordinator ? `s${folder?.session}` : "";
  const common = {
    task,
    snapshot,
    stored,
    scripts,
    prefix,
    batchMark,
    idOf,
    limitsOf,
    options: placed,
  };
  if (!isOnDask) return { ...common, shared, python: undefined };
  const given = functionOnDask(definition, context);
  const productsOf = (id: number, args: readonly unknown[]) =>
    files &&
    fillPatterns(files.makes, { inputs: args, facts: callFacts(context, id), folder: cwd });
  const python = { fn: given, layout: inputs.layout, shared, prefix, productsOf };
  // The scheduler learns durations by name, and storing takes another time than calling.
  return { ...common, prefix: internalKey(`store_${prefix}`), shared: [], python };
}

function contextOf(
  { options, isHere }: MapDefinition,
  folder: ResultPlace | undefined,
  name: string,
): ContextRules {
  const { outputDir, seed, verbose, progress } = options;
  return {
    name,
    seed: folder?.job.origin.seed ?? seed ?? randomInt(callLimits.seeds),
    outputDir: folder?.paths.folder ?? (outputDir ? givenFolder(outputDir) : null),
    logs: folder?.paths.logs ?? null,
    logPacks: folder && logPacksOf(folder.job, folder.paths.logs),
    isShown: !isHere && verbose === true && progress !== false,
    gracePeriodMs: options.gracePeriodMs,
  };
}

/** What a task of our workers calls. By now the option `python` is the path of the interpreter. */
async function calledOf(
  definition: MapDefinition,
  folder: ResultPlace | undefined,
  stored: StoredModules | undefined,
): Promise<Pick<CallJob, "fn" | "prepare" | "python">> {
  const { fn, inputs, options, isHere } = definition;
  const onWorkers = isHere ? fn : await onTeam(fn, options.ranks, inputs.snapshot, stored);
  if (pythonFacts(fn) === undefined) return { fn: onWorkers };
  return jobInProcess(definition, options.python as string, folder?.files.sources);
}

/** Options of tasks among those of a map; it tries calls again by itself. */
function taskOptions({ options }: MapDefinition, needsProcess: boolean): TaskOptions {
  const { priority, workers, allowOtherWorkers, ranks, maxDurationMs } = options;
  const executor = options.executor ?? (needsProcess ? "process" : undefined);
  const placed = { priority, workers, allowOtherWorkers, ranks };
  return { ...placed, executor, maxDurationMs, ...taskNeeds(options) };
}

/** Calls with GPUs of their own may run on one worker. Native code in its threads would see them all. */
const sharesGpus = ({ inputs: { requests }, options }: MapDefinition): boolean =>
  differInSize(requests) && Boolean(requests?.gpusPerCall ?? taskNeeds(options).resources?.GPU);

/** Undefined: the calls keep the variables of their slot. */
export function shareOf({ fn, options }: MapDefinition): CallShare | undefined {
  const { cpusPerCall: cpus } = options;
  const ranks = commandSpec(fn)?.ranks ?? options.ranks ?? 1;
  const gpus = taskNeeds(options).resources?.GPU;
  if (cpus === undefined && !gpus) return undefined;
  return { threads: cpus && Math.max(1, Math.floor(cpus / ranks)), gpus };
}

function limitsOfCall(definition: MapDefinition, index: number): SentCalls["limits"] {
  const { requests } = definition.inputs;
  const options = { ...definition.options, ...requestAt(requests, index) };
  const timeLimitMs = definition.isHere ? undefined : options.timeLimitMs;
  if (!differInSize(requests)) return { timeLimitMs };
  const { threads, gpus = options.gpusPerCall } = shareOf({ ...definition, options }) ?? {};
  return { timeLimitMs, share: { threads, gpus, isExact: true } };
}

/** A call that is done, as it goes through the core. */
export interface DoneCall {
  /** The value, or what is on disk of it. */
  readonly value: unknown;
  readonly durationMs?: number;
  readonly where?: CallLocation;
  readonly usage?: Measured | undefined;
}

/** A call that failed: its error, and where it ran as far as is known. */
export type FailedCall = Omit<MapFailure, "index" | "args" | "attempts">;

/** How the calls of a task ended that came back. One whose value cannot be opened here has failed. */
export async function callEnds(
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
      // A class or a function in it may need a module that this process has not loaded yet.
      const value = decodeValue(frames);
      values[at] = isPromise(value) ? await value : value;
    } catch (error) {
      failures.set(at, { error: error as Error, logTail: "", ...where });
    }
  }
  return report.durationsMs.map((durationMs, at) => {
    const index = indexes[at] as number;
    const failure = failures.get(at);
    if (failure === undefined) {
      const payload: DoneCall = {
        value: values[at],
        durationMs,
        where,
        usage: report.usages?.[at],
      };
      return { index, ok: true, durationMs, payload };
    }
    const payload: FailedCall = { ...failure, durationMs };
    const fault = { code: errorCodeOf(failure.error), death: null, memory: null, payload };
    return { index, ok: false, durationMs, fault };
  });
}

/** For the core: one call at a time, each once, and read no sooner than it is made. */
export const localRules = {
  maxInFlight: 1,
  parallelism: 1,
  alone: true,
} satisfies Partial<MapRules>;

export class LocalSender implements CallSender {
  readonly hasGivenUp = false;
  readonly #task: MapTask;
  readonly #listener: SenderListener;
  readonly #wanted = new Set<TaskId>();

  constructor(task: MapTask, listener: SenderListener) {
    this.#task = task;
    this.#listener = listener;
  }

  send(batches: readonly CallBatch[], ownArgsOf: (index: number) => OwnArgs): void {
    this.#listener.onEvent({ type: "packed", bytesPerCall: 0 });
    for (const batch of batches) {
      this.#wanted.add(batch.taskId);
      const rows = batch.indexes.map(
        (index) => [this.#task.idOf(index), ...ownArgsOf(index)] as const,
      );
      this.#make(batch, rows).catch((error: unknown) => this.#listener.onFatal(error));
    }
  }

  async #make(
    { taskId, indexes, attempt }: CallBatch,
    rows: readonly (readonly [number, ...OwnArgs])[],
  ) {
    const { task, shared, limitsOf } = this.#task;
    const limits = limitsOf?.(indexes[0] as number);
    const report = await task({ attempt, rows, limits }, ...(shared as never[]));
    const ends = await callEnds(indexes, report);
    if (this.#wanted.delete(taskId)) this.#listener.onEvent({ type: "task-ended", taskId, ends });
  }

  /** What runs cannot be stopped from here, but nobody hears of it. */
  cancel(taskIds: readonly TaskId[]): void {
    for (const taskId of taskIds) this.#wanted.delete(taskId);
  }

  close(): void {
    this.#wanted.clear();
  }
}
