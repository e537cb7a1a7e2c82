// What every part of one file being encoded shares: its bytes, its heap, and what readers need.
// Only types; the walk in encode-file.ts makes one per file.
import type { FileBody } from "./file-body.js";
import type { GlobalHeap } from "./global-heap.js";
import type { DatasetNode, GroupNode } from "./tree.js";

export interface FileContext {
  readonly body: FileBody;
  readonly heap: GlobalHeap;
  /** Set by parts that HDF5 1.8 cannot read; the superblock then says so (version 3). */
  needsHdf5v110: boolean;
  /** Takes down where values and addresses lie, for whoever wants to put others there. */
  readonly places: Places | undefined;
  /** Of the dimensions that datasets name. */
  readonly scales: ScaleAddresses;
  /** Groups that others are like, as they were encoded for this file. */
  readonly templates: Map<GroupNode, GroupTemplate>;
}

/** The vectors that stand for dimensions; see dimension-scales.ts. */
export interface ScaleAddresses {
  addressOf(node: DatasetNode, context: FileContext): number;
  /** @throws Hdf5Error if there is none */
  named(name: string): DatasetNode;
  refer(scale: DatasetNode, address: number, dimension: number): void;
}

export interface Places {
  readonly values: ValuePlace[];
  /** Of what lies in the same file. */
  readonly addresses: number[];
  readonly headers: HeaderPlace[];
}

/** An object header; its last bytes are its checksum. */
export interface HeaderPlace {
  readonly address: number;
  readonly bytes: number;
}

/** Where the elements of one array or attribute lie in the file. */
export interface ValuePlace {
  readonly address: number;
  readonly bytes: number;
  /** False: text, or references to it. */
  readonly isNumbers: boolean;
  /** The header that holds them; undefined for datasets. */
  readonly header: HeaderPlace | undefined;
}

/** A group as it would lie at the beginning of a file. */
export interface GroupTemplate extends Places {
  readonly bytes: Buffer;
  readonly root: number;
}
