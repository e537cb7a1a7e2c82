// Types of the data that the scheduler exchanges with Python: materialized graphs, shuffles, and values
// extracted from clients' pickles. The `python` package produces these values.
import type { TaskKey, WireKey } from "./key.js";
import type { Pickled } from "./wire/payloads.js";

/** The tasks of a materialized Dask graph, in columns. */
export interface MaterializedGraph {
  readonly keys: TaskKey[];
  /** Keys outside of the graph that it depends on. */
  readonly externals: TaskKey[];
  /** The tasks' dependencies. Indices below `keys.length` refer to `keys`, and the rest to `externals`. */
  readonly rows: DependencyRows | null;
  /** Each task's position in the execution order. Null means the order of `keys`. */
  readonly ranks: Uint32Array | null;
  /** 1 for each task that produces data without inputs. Such tasks are always queued. */
  readonly producers: Uint8Array | null;
  /** 1 for each task that calls JavaScript functions. Null if no task does. */
  readonly javascript: Uint8Array | null;
  /** The distinct sets of annotations. */
  readonly annotations: readonly ReadonlyMap<string, unknown>[];
  /** Each task's index into `annotations`, or −1 for none. Null if no task has annotations. */
  readonly annotationOf: Int32Array | null;
  /** Run specs in order of the keys. */
  readonly slabs: SpecSlab[];
}

/** The run specs of several tasks. A Python run spec is a ready-to-send `Pickled` header. */
export interface SpecSlab {
  /** The start of each run spec, followed by the end of the last. */
  readonly offsets: Uint32Array;
  readonly bytes: Uint8Array;
  /** The base of each patched run spec, as in `PatchedBytes`. Null if all are stored in full. */
  readonly references: Uint32Array | null;
  /** The large buffers of the few tasks that have any, by index within the slab. */
  readonly buffers: ReadonlyMap<number, readonly Uint8Array[]> | null;
}

/** Dependencies in rows: those of task i are `indices[offsets[i] … offsets[i + 1]]`. */
export interface DependencyRows {
  offsets: Uint32Array;
  indices: Uint32Array;
}

/** A shuffle whose partitions have not been assigned to workers yet. */
export interface UnplacedShuffle {
  /** Run spec of its barrier task. */
  readonly barrier: Pickled;
  readonly runId: number;
  /** Addresses in the order in which they get partitions. */
  readonly workers: readonly string[];
  /** The `workerFor` of each {@link PlacedShuffle} that shares output tasks with this shuffle. */
  readonly aligned: readonly Uint8Array[];
}

/** The layout of an {@link UnplacedShuffle}. */
export interface PlacedShuffle {
  /** The spec from which each worker sets up its part of the shuffle. */
  readonly runSpec: Pickled;
  readonly workerFor: Uint8Array;
  /** Workers that have a partition. */
  readonly participants: string[];
}

/** The progress that a Dask progress bar requests, extracted from the function that it sends. */
export interface ProgressRequest {
  keys: WireKey[];
  /** True to also count all dependencies of the keys, finished or not. */
  complete: boolean;
  /** Whether to report a single total, or one per key prefix or span. */
  groups: "all" | "prefix" | "spans";
}

/** The worker or nanny plugin that implements a scheduler plugin. */
export interface SpreadPlugin {
  readonly to: "workers" | "nannies";
  /** The pickled plugin. */
  readonly plugin: Uint8Array;
}

/** A file that is to be importable everywhere. */
export interface UploadedFile {
  filename: string;
  data: Uint8Array;
  /** True to import the file after storing it. */
  load: boolean;
}
