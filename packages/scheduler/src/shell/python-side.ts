// What the shell has Python's values done with, by somebody who knows pickle: this package does not.
// Only types; a scheduler without it serves our own peers alone and tells the others so.

import type { RpcPool, RpcReply } from "@acme/comm";
import type {
  PayloadHeader,
  PlacedShuffle,
  ProgressWish,
  Serialized,
  SpreadPlugin,
  UnfoldedGraph,
  UploadedFile,
  WorkerAddress,
} from "@acme/protocol";
import type { UpdateGraph } from "../core/events.js";
import type { PlanShuffle, PythonSettings, UnfoldFailure } from "../core/index.js";
import type { Uploads } from "./newcomers.js";

export interface PythonPickles {
  /** The pickle of a builtin exception with one argument. */
  exception(name: string, message: string): Uint8Array;
  /** The same as error replies hold it. */
  exceptionPayload(name: string, message: string): Serialized;
  /** Whether a function for the scheduler only asks what `performance_report` begins with. */
  asksMonitorCount(pickled: Uint8Array): boolean;
  /** The wish of one of dask's own progress bars; null: it is some other function. */
  progressWish(setup: Uint8Array): ProgressWish | null;
  /** The file of a plugin that only uploads one; null: it is some other plugin. */
  uploadedFile(plugin: Uint8Array): UploadedFile | null;
  /** What one brings to the workers that has no other purpose; null: it is some other plugin. */
  spreadPlugin(plugin: Uint8Array): SpreadPlugin | null;
}

/** What a scheduler hands on. */
export interface PythonSideParts {
  readonly pool: RpcPool;
  /** Files of clients, which graphs may need when they are unfolded. */
  readonly uploads: Uploads;
  /** Addresses of the workers that run Python. */
  readonly pythonWorkers: () => readonly string[];
  /** Of the scheduler, once it listens. */
  readonly about: () => { readonly id: string; readonly address: string };
}

/** Runs what Python programs send to the scheduler as functions, in a process beside it. */
export interface PythonFunctions {
  /** The reply to `run_function`, or to a request for which a function has brought a handler. */
  ask(message: object): Promise<RpcReply>;
  /** @param onHandler - hears of each request that functions have made answerable, again and again */
  follow(onHandler: (op: string) => void): void;
}

/** Who is asked: a worker, or null: the process beside the scheduler. */
type Unfolder = WorkerAddress | null;

export interface UnfoldOrder {
  readonly messages: readonly UpdateGraph[];
  readonly at: Unfolder;
  /** With their large buffers; else Python is told their sizes only. */
  readonly isWhole: boolean;
}

/** Asks those whom the core has chosen; every failure to answer rejects with an AcmeError. */
export interface PythonSide {
  readonly settings: PythonSettings;
  /**
   * What can be read from the message at once; null: it takes Python, for which long texts in the
   * message become buffers of it.
   */
  quick(message: UpdateGraph): UnfoldedGraph | null;
  /** Of as many graphs as Python has come to; none: it needs the large buffers of the first. */
  unfold(order: UnfoldOrder, signal: AbortSignal): Promise<(UnfoldedGraph | UnfoldFailure)[]>;
  layOut(
    plan: PlanShuffle,
    at: WorkerAddress,
    signal: AbortSignal,
  ): Promise<PlacedShuffle | { error: string }>;
  /** Release of dask of the process beside the scheduler, which is started if need be. */
  helperDask(): Promise<string>;
  readonly functions: PythonFunctions;
  /** For every Python worker, by name. */
  readonly workerPlugins: ReadonlyMap<string, Uint8Array>;
  /** An error of the scheduler's own, by the fields of its payload, as Python's pickle of one. */
  exception(fields: PayloadHeader): Uint8Array;
  close(): Promise<void>;
}

export type MakePythonSide = (parts: PythonSideParts) => PythonSide;
