// The types of what a worker receives with a task of a map: `CallJob` has the settings that all calls share (it is
// not a batch job), and `SentCalls` the calls of this task. `ResultStore` is where the worker puts their results.

import type { ArrayHolder, CallLayout, ResultFiles, RunIdentity } from "@acme/runs/write";
import type { CallShare } from "../call-variables.js";
import type { DeclaredFiles } from "../command/declared-files.js";
import type { PythonReport } from "../python/python-result.js";
import type { SubmittedScripts } from "../watch/edited-scripts.js";
import type { WatchRules } from "../watch/session-watch.js";
import type { Callable } from "./call-once.js";
import type { CallRow } from "./call-queue.js";
import type { ContextRules } from "./current-call.js";
import type { SentProgram } from "./enter-program.js";

/** The settings that a worker needs for all calls of a run. */
export interface CallJob extends Callable {
  readonly calls: CallLayout;
  /** After this long, a task hands back its remaining calls without running them. Undefined means no limit. */
  readonly handBackMs?: number | undefined;
  /** The topic under which a task reports that a call holds up its batch. */
  readonly heldUpTopic?: string | undefined;
  /** A task also hands back its remaining calls once its results fill this fraction of its slot's memory. */
  readonly handBackShare?: number | undefined;
  /** The settings from which each call's task context is built. */
  readonly context?: ContextRules | undefined;
  /** If true, an error in a call is rethrown unchanged and fails the task. */
  readonly throws?: boolean | undefined;
  /** The declared input and output files of each call, and the base folder for relative paths. */
  readonly declared?: (DeclaredFiles & { readonly folder: string }) | undefined;
  /** What the calls get of the program. Not for calls in it, on Dask's workers, or of a batch script. */
  readonly program?: SentProgram | undefined;
  /** The CPUs and GPUs of each call, if the map specifies them. */
  readonly share?: CallShare | undefined;
  /** Set if `fn` returns a {@link PythonReport}, either from our own Python process or from a Dask worker. */
  readonly python?: "process" | "dask" | undefined;
  /**
   * Whether a call's usage is measured on this thread or on a child process. Undefined if the work runs
   * elsewhere.
   */
  readonly measures?: "thread" | "process" | undefined;
  /** How to observe the files that calls use. Undefined if they are not observed. */
  readonly watch?: WatchRules | undefined;
  /** Calls wait while one of these scripts is edited, and are repeated if an edit happened while they ran. */
  readonly scripts?: SubmittedScripts | undefined;
  /** The run that the results belong to. They are dropped if its folder now holds a different run. */
  readonly run?: RunIdentity | undefined;
  /** Whether to record each call's start, because the coordinator may be killed together with the call. */
  readonly notesBegun?: boolean | undefined;
  /** Whether calls continue from their own files in further jobs. Each task then has one call. */
  readonly checkpoints?: boolean | undefined;
}

/** The calls of one task. Each row has a call's number, followed by its unshared arguments. */
export interface SentCalls {
  /** Counted from 1. */
  readonly attempt: number;
  readonly rows: readonly CallRow[];
  /** Overrides the job's limits if the map's calls have individual limits. The task then has only one call. */
  readonly limits?: Pick<CallJob, "share" | "timeLimitMs"> | undefined;
}

/** Stores or converts results before the task reports them. */
export interface ResultStore {
  /** Returns the call's existing result, or undefined if the call has to run. */
  find?(index: number): unknown;
  /** @param holder - holds the data of the value's large arrays; only passed if `takesHeldArrays` is set */
  put(index: number, value: unknown, holder?: ArrayHolder): unknown;
  readonly takesHeldArrays?: boolean;
  /** Returns where the holder has to write the arrays of later calls, if their results look like this one. */
  layOut?: ResultFiles["layOut"];
  /** The total size of the values returned by `put`, for stores that return large values. */
  readonly bytes?: number;
  /** Whether buffered results should be flushed now, because of their amount or age. */
  readonly isDue?: boolean;
  /**
   * Publishes the buffered results, and returns the outcome for each in the order of `put`. They are published
   * only if `after` resolves.
   */
  flush?(after: Promise<void>): Promise<readonly PromiseSettledResult<unknown>[]>;
  /** Drops the buffered results. */
  discard?(): Promise<void>;
}
