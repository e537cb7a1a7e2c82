// Gives a user's function access to the context of its call. User code imports this module on workers, so it loads
// very little; the code that runs a call supplies the context. Start at `getTaskContext`. All types but
// `TaskContext` are internal: they connect the code that runs a call with its programs, Python processes and file
// observation.

import type { CallRecords, ObservedFiles } from "@acme/changes/records";
import { type Communicator, soloCommunicator } from "@acme/mpi/communicator";
import type { HeldArrays } from "@acme/python";
import type { CallUsage } from "@acme/runs";
import { callStorage, runningTask } from "@acme/runtime/task";
import { seed31Of, seedOf } from "@acme/runtime/values";
import type { OverwriteLogs } from "./observe/overwrites/overwrite-log.js";
import { seedSourceFromKey } from "./seeds.js";

/** Information about the running call; see {@link getTaskContext}. */
export interface TaskContext {
  /**
   * Number of the call, starting at 0. It equals the call's position among the inputs, unless an update of the
   * run has added, removed or reordered inputs: existing calls then keep their numbers.
   */
  readonly taskId: number;
  /** Random seed of this call, an integer below 2^32. Stable across retries and resumes; differs per call and run. */
  readonly seed: number;
  /** Aborts when the call is cancelled or exceeds its time limit. */
  readonly signal: AbortSignal;
  /** Number of the current attempt, starting at 1. */
  readonly attempt: number;
  /** The run folder; undefined if results are not stored in files. */
  readonly outputDir: string | undefined;
  /** MPI communicator of the processes that run this call; of size 1 without the `ranks` option. */
  readonly comm: Communicator;
  /** Writes a line to the log of the call, as `console.log` does within a map. */
  log(...values: readonly unknown[]): void;
}

/** The extended context for programs and Python processes. Members of an MPI team have none of these fields. */
export interface ProgramContext extends TaskContext {
  /** How many earlier calls of the map have equal arguments. Undefined if that is unknown. */
  readonly repeat?: number | undefined;
  /** As `seed`, but below 2^31. */
  readonly seed31?: number;
  /** The map's grace period, used for programs that do not set their own. */
  readonly gracePeriodMs?: number | undefined;
  /** Adds to the log of the call. */
  write?(data: string | Uint8Array): void;
  /** Sends a warning to the user who runs the map. */
  warn?(text: string): void;
  /** Time spent starting a reusable process, which is subtracted from the call's duration. */
  setUpMs?: number;
  /** Set if the call may have failed because of earlier calls of its process, and must be restarted in a new one. */
  needsNewProcess?: boolean;
  /** Set if that is because the process has repeated an import or a set-up of an earlier map. */
  cannotRepeat?: boolean;
  /** The call's duration as measured by Python, which may have run it ahead of the task. */
  pythonMs?: number;
  /** The categories of the Python warnings that the call showed. */
  warned?: readonly string[] | undefined;
  /** The remaining calls of the same task. */
  batch?: BatchSource | undefined;
  /** The resource usage of the call's programs and Python processes. */
  usage?: CallUsage | undefined;
  /** Undefined if the call's use of files is not observed. */
  files?: CallFiles | undefined;
  /** Present if the call continues from its checkpoints. */
  readonly start?: ContinuedCall | undefined;
  /**
   * Present if a Python process may keep the result's large arrays and write them to the file itself.
   *
   * @param done - called once the result is stored or dropped
   */
  holdArrays?: ((arrays: HeldArrays, done: () => void) => void) | undefined;
  /** Registers a program whose exit the call waits for after a timeout. */
  stopsWith?(programEnded: Promise<unknown>): void;
}

/** @internal The warning that a call gets before its job's time limit or preemption. */
export interface CallWarning {
  /** Notes that the call is warned. Nothing that it returns or throws afterwards is its outcome. */
  give(): void;
  /**
   * Set if a batch script has a `--signal` of its own, which is then the only warning. For `--signal=B:…` it is the
   * function that sends it. The script's call times that signal itself, except for a preemption.
   */
  scriptSignal: (() => void) | { readonly stepLeadMs: number } | undefined;
}

/** @internal The current start of a call that continues from its checkpoints. */
export interface ContinuedCall {
  readonly earlierStarts: number;
  readonly warning: CallWarning;
}

/** The time and the result bytes that a task has left. */
export interface BatchLimits {
  readonly ms: number;
  readonly answerBytes: number;
}

/** A batch that a Python process is running. */
export interface RunningBatch {
  /** Whether the current call has ended, so that it need not be waited for. */
  hasAnswer(): boolean;
  /** Returns the result of that call, or throws its error. */
  takeAnswer(context: ProgramContext, inputs: readonly unknown[]): unknown;
  stop(): Promise<void>;
}

/** Lets a Python process run the next calls of a task without a separate request for each. */
export interface BatchSource {
  readonly limits: BatchLimits;
  /** Up to `most` calls that directly follow the current one, and are ready to start. */
  following(
    most: number,
  ): readonly { readonly context: ProgramContext; readonly inputs: readonly unknown[] }[];
  /** Set while Python runs ahead of the task, which must then either read all remaining answers or stop it. */
  running: RunningBatch | undefined;
  /** True if the process died or was stopped, so that it may have started calls without answering them. */
  wasCutShort: boolean;
}

/**
 * Returns the id, seed and abort signal of the running call. Also works in tasks of `client.submit` and `client.map`.
 * Outside a task it returns the context of a first call, so functions can be tested directly.
 *
 * @example
 * ```ts
 * const simulate = (cells: number) => {
 *   const { taskId, seed, log } = getTaskContext();
 *   log(`network ${taskId} of ${cells} cells, seed ${seed}`);
 *   return grow(cells, seed);
 * };
 * await new ParallelMap(simulate, [100, 200, 400]).compute({ seed: 7 });
 * ```
 */
export function getTaskContext(): TaskContext {
  return programContext();
}

export function programContext(): ProgramContext {
  const current = callStorage<TaskContext>().getStore();
  if (current !== undefined) return current;
  const task = runningTask();
  const { runSeed, index } = seedSourceFromKey(task?.key ?? "");
  return {
    taskId: index,
    seed: seedOf(runSeed, index),
    seed31: seed31Of(runSeed, index),
    signal: task?.signal ?? new AbortController().signal,
    attempt: 1,
    outputDir: undefined,
    comm: soloCommunicator(),
    log: (...values) => console.log(...values),
  };
}

/** @internal Records what one call uses and writes. */
export interface CallFiles {
  /**
   * Called just before the user's function runs.
   *
   * @param python - the process that runs it, as given to `observe`
   * @throws errors of the file system
   */
  start(python?: object): void;
  /** @param process - the same object for all calls of one Python process */
  observe(process: object, files: ObservedFiles): void;
  /** Whether the call replaces an earlier result, whose output files it may overwrite. */
  readonly replaces: boolean;
  /** Whether programs are to run with the preloaded library. */
  readonly preloads: boolean;
  readonly overwriteLogs: OverwriteLogs;
  /** Call it before a program of the call is started. */
  beforeProgram(): void;
  /** @param logs - the files that the worker has written for the program */
  observeProgram(records: CallRecords, logs: readonly string[]): void;
  /**
   * Registers a process of the call, which has its records read while it runs, and is warned if the call
   * continues from its checkpoints.
   *
   * @returns the function to call at its end, while `read` still works
   */
  follow(pid: number | undefined, read: () => CallRecords): () => void;
}
