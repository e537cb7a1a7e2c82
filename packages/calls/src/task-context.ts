// What a function may ask about the call that it was made by. Users' functions call this where they
// run, so that next to nothing is loaded here; who makes calls publishes the answer.

import { type Communicator, soloCommunicator } from "@acme/mpi/communicator";
import type { HeldArrays } from "@acme/python";
import type { CallUsage, PythonEnvironment } from "@acme/runs";
import { callStorage, runningTask } from "@acme/runtime/task";
import { placeOfKey, seed31Of, seedOf } from "./seeds.js";

/** Information about the running call; see {@link getTaskContext}. */
export interface TaskContext {
  /** Id of the call: the position of its inputs and its result, starting at 0. */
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

/** What programs are told besides; members of an MPI team have none of it. */
export interface ProgramContext extends TaskContext {
  /** As `seed`, but below 2^31. */
  readonly seed31?: number;
  /** The map's, for programs without one of their own. */
  readonly gracePeriodMs?: number | undefined;
  /** Adds to the log of the call. */
  write?(data: string | Uint8Array): void;
  /** Tells whoever runs the map. */
  warn?(text: string): void;
  /** Milliseconds of the call that went into starting a process for many calls, and do not count. */
  setUpMs?: number;
  /** The call ran out of memory in a process that had made other calls, and is to be started again. */
  needsNewProcess?: boolean;
  /** How long a Python process took for the call, which it may have made before the task got to it. */
  pythonMs?: number;
  /** The further calls of its task. */
  batch?: BatchSource | undefined;
  /** What the programs and Python processes of the call have used. */
  usage?: CallUsage | undefined;
  /** Undefined where nobody asks what the call does with files. */
  files?: CallFiles | undefined;
  /**
   * Present where a Python process may keep the large arrays of the result, to write them itself.
   *
   * @param done - is called once the result is stored or dropped
   */
  holdArrays?: ((arrays: HeldArrays, done: () => void) => void) | undefined;
  /** A call whose time is over waits for this. */
  stopsWith?(programEnded: Promise<unknown>): void;
}

/** How long a task may still run, and how many bytes it may still take in. */
export interface BatchLimits {
  readonly ms: number;
  readonly answerBytes: number;
}

/** Lets a Python process make the next calls of a task without waiting to be asked for each. */
export interface BatchSource {
  readonly limits: BatchLimits;
  /** Up to `most` calls that directly follow the current one, and are ready to start. */
  following(
    most: number,
  ): readonly { readonly context: ProgramContext; readonly inputs: readonly unknown[] }[];
  /** Set while the process is ahead of the task, which must either take all answers or call this. */
  stop: (() => Promise<void>) | undefined;
  /** The process has died or was stopped, and may have begun calls that it has not answered. */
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
  const { runSeed, index } = placeOfKey(task?.key ?? "");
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

/** @internal A Python process, which is known by the identity of this object. */
export interface ObservedProcess {
  /** No other process of any host has it. */
  readonly id: string;
}

/** @internal What a Python process has done since its last answer. All paths are absolute. */
export interface ObservedFiles {
  /** The answer is that of the import, and not of a call. */
  readonly isImport: boolean;
  /** Data files that it opened for reading. */
  readonly reads: readonly {
    readonly path: string;
    readonly stats: Readonly<Record<"size" | "mtimeMs" | "ino" | "ctimeMs" | "dev", number>>;
  }[];
  /** When the call or the import began and ended; only with `reads`. */
  readonly times?: { readonly startMs: number; readonly endMs: number };
  /** For each `lru_cache` that holds files: its hits, and the files that it has opened meanwhile. */
  readonly caches?: readonly {
    readonly id: number;
    readonly hits: number;
    readonly paths: readonly string[];
  }[];
  readonly writes: readonly string[];
  /** The user's modules that it has imported, without a hash for those that it got as texts. */
  readonly modules: readonly (readonly [path: string, sha256?: string | undefined])[];
  /** Only if it has imported further packages. */
  readonly environment?: PythonEnvironment | undefined;
  /** The call has certainly changed no file. */
  readonly wroteNothing: boolean;
}

/** @internal Records what one call does with files. */
export interface CallFiles {
  /** The user's function is about to be called. @throws errors of the file system */
  start(): void;
  observe(process: ObservedProcess, files: ObservedFiles): void;
}
