// What a scheduler asks Python and learns from it, as plain data: graphs, shuffles, and what is read from
// the pickles of clients. Only types: the package `python` makes these values, and the scheduler uses them.
import type { TaskKey, WireKey } from "./key.js";
import type { Pickled } from "./payloads.js";

/** All tasks of an unfolded graph, column by column. */
export interface UnfoldedGraph {
  readonly keys: TaskKey[];
  /** Keys outside of the graph that it depends on. */
  readonly externals: TaskKey[];
  /** Indices below `keys.length` are keys, the others externals. */
  readonly rows: DependencyRows | null;
  /** Place of each task when they run one by one; null: as they stand. */
  readonly ranks: Uint32Array | null;
  /** 1 where a task makes data out of nothing: always queued. */
  readonly producers: Uint8Array | null;
  /** 1 where a task calls functions of JavaScript; null: none does. */
  readonly javascript: Uint8Array | null;
  /** Every set of annotations once. */
  readonly annotations: readonly ReadonlyMap<string, unknown>[];
  /** Which set a task has, −1: none; null: no task has any. */
  readonly annotationOf: Int32Array | null;
  /** Run specs in order of the keys. */
  readonly slabs: SpecSlab[];
}

/** Run specs of some tasks. Each of Python's is the header of a `Pickled` payload, ready to be sent. */
export interface SpecSlab {
  /** One more than there are tasks. */
  readonly offsets: Uint32Array;
  readonly bytes: Uint8Array;
  /** Which of them are patches of which, as `PatchedBytes` has it; null: all are whole. */
  readonly references: Uint32Array | null;
  /** Large buffers of the few tasks that have some, by their place in the slab. */
  readonly buffers: ReadonlyMap<number, readonly Uint8Array[]> | null;
}

/** Dependencies in rows: those of task i are `indices[offsets[i] … offsets[i + 1]]`. */
export interface DependencyRows {
  offsets: Uint32Array;
  indices: Uint32Array;
}

/** A shuffle that needs a layout. */
export interface UnplacedShuffle {
  /** Run spec of its barrier task. */
  readonly barrier: Pickled;
  readonly runId: number;
  /** Addresses in the order in which they get partitions. */
  readonly workers: readonly string[];
  /** Places of the partitions of shuffles that share its outputs, as {@link PlacedShuffle} has them. */
  readonly aligned: readonly Uint8Array[];
}

/** The layout of an {@link UnplacedShuffle}. */
export interface PlacedShuffle {
  /** What every worker makes its part of it from. */
  readonly runSpec: Pickled;
  readonly workerFor: Uint8Array;
  /** Workers that have a partition. */
  readonly participants: string[];
}

/** What dask's progress bars want to be told, read from the function that they send. */
export interface ProgressWish {
  keys: WireKey[];
  /** All that the keys depend on counts too, done or not. */
  complete: boolean;
  /** One number for all, or one for each prefix of keys or span of the program. */
  groups: "all" | "prefix" | "spans";
}

/** What a plugin of the scheduler is on the side of the workers. */
export interface SpreadPlugin {
  readonly to: "workers" | "nannies";
  /** The pickled plugin for them. */
  readonly plugin: Uint8Array;
}

/** A file that is to be importable everywhere. */
export interface UploadedFile {
  filename: string;
  data: Uint8Array;
  /** Import it as well. */
  load: boolean;
}
