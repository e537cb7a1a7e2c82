// Interfaces through which the scheduler handles pickles and calls Python. The implementations are
// injected. Without them, the scheduler serves acme peers, and rejects requests that need Python.
//
// `PythonSide` is the main one: it has Python turn Dask graphs into tasks ("materialize" them), on a worker or in a
// helper process next to the scheduler. `PythonFunctions` runs clients' functions, and `PythonPickles` needs no
// Python process at all.

import type { RpcPool, RpcReply } from "@acme/comm";
import type {
  MaterializedGraph,
  PayloadHeader,
  PlacedShuffle,
  ProgressRequest,
  Serialized,
  SpreadPlugin,
  UploadedFile,
  WorkerAddress,
} from "@acme/protocol";
import type { UpdateGraph } from "../core/events.js";
import type { MaterializeFailure, PlanShuffle, PythonSettings } from "../core/index.js";
import type { Uploads } from "./newcomers.js";

/** Reads and writes the few pickles that the scheduler itself must understand. */
export interface PythonPickles {
  /** The pickle of a builtin exception with one argument. */
  exception(name: string, message: string): Uint8Array;
  /** Like `exception`, but wrapped as the payload of an error reply. */
  exceptionPayload(name: string, message: string): Serialized;
  /** Recognizes the function that Dask runs on the scheduler to start a performance report. */
  asksMonitorCount(pickled: Uint8Array): boolean;
  /** Extracts the request of a Dask progress bar, or returns null for any other function. */
  progressWish(setup: Uint8Array): ProgressRequest | null;
  /** Extracts the file from an upload plugin, or returns null for any other plugin. */
  uploadedFile(plugin: Uint8Array): UploadedFile | null;
  /** Converts a scheduler plugin that only acts on workers, or returns null for any other plugin. */
  spreadPlugin(plugin: Uint8Array): SpreadPlugin | null;
}

/** When the oldest connected Python worker and the latest one registered, in milliseconds since the epoch. */
export interface WorkerTimes {
  readonly oldestMs: number;
  readonly newestMs: number;
}

/** The services that the scheduler provides to its Python side. */
export interface PythonSideServices {
  readonly pool: RpcPool;
  /** Uploaded files, which materializing a graph may need to import. */
  readonly uploads: Uploads;
  /** Addresses of the workers that run Python. */
  readonly pythonWorkers: () => readonly string[];
  /** Returns null if no Python worker is connected. */
  readonly workerTimes: () => WorkerTimes | null;
  /** Returns the scheduler's id and address. Only valid once it is listening. */
  readonly about: () => { readonly id: string; readonly address: string };
}

/** Runs the functions that Python clients send to the scheduler, in a separate process. */
export interface PythonFunctions {
  /** Answers `run_function`, or a request whose handler such a function has registered. */
  ask(message: object): Promise<RpcReply>;
  /** @param onHandler - called with each op that a function has registered, possibly more than once */
  follow(onHandler: (op: string) => void): void;
}

/** The worker that materializes a graph, or null for the helper process. */
type Materializer = WorkerAddress | null;

export interface MaterializeOrder {
  readonly messages: readonly UpdateGraph[];
  readonly at: Materializer;
  /** True to send the graphs' large buffers. Otherwise Python only receives their sizes. */
  readonly isWhole: boolean;
}

/** Sends work to a given Python worker or to the helper process. Failures reject with an AcmeError. */
export interface PythonSide {
  readonly settings: PythonSettings;
  /**
   * Materializes a simple graph locally, or returns null if that needs Python. As a side effect, long
   * strings in the message are moved into separate buffers.
   */
  quick(message: UpdateGraph): MaterializedGraph | null;
  /** Returns results for as many graphs as Python completed. Empty if the first needs its large buffers. */
  materialize(
    order: MaterializeOrder,
    signal: AbortSignal,
  ): Promise<(MaterializedGraph | MaterializeFailure)[]>;
  /** Has the worker `at` plan a shuffle. */
  layOut(
    plan: PlanShuffle,
    at: WorkerAddress,
    signal: AbortSignal,
  ): Promise<PlacedShuffle | { error: string }>;
  /** Returns the helper's Dask version, starting the helper if necessary. */
  helperDask(): Promise<string>;
  readonly functions: PythonFunctions;
  /** The plugins that every Python worker receives, by name. */
  readonly workerPlugins: ReadonlyMap<string, Uint8Array>;
  /** Pickles a scheduler error, given the fields of its payload. */
  exception(fields: PayloadHeader): Uint8Array;
  close(): Promise<void>;
}

export type MakePythonSide = (parts: PythonSideServices) => PythonSide;
