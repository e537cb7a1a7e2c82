// The types of the state that encoders share while encoding one file. encode-file.ts creates this state.

import type { DatasetNode, GroupNode } from "../tree.js";
import type { FileBody } from "./file-body.js";
import type { GlobalHeap } from "./global-heap.js";

export interface FileContext {
  readonly body: FileBody;
  readonly heap: GlobalHeap;
  /** Set by parts that HDF5 1.8 cannot read; the superblock then says so (version 3). */
  needsHdf5v110: boolean;
  /** If set, records the locations of values and addresses, so that a template can be patched later. */
  readonly places: Locations | undefined;
  /** The file's dimension scales. */
  readonly scales: ScaleAddresses;
  /** The group templates already encoded for this file. */
  readonly templates: Map<GroupNode, GroupTemplate>;
}

/** Looks up dimension scales; see dimension-scales.ts. */
export interface ScaleAddresses {
  addressOf(node: DatasetNode, context: FileContext): number;
  /** @throws Hdf5Error if no scale has this name */
  named(name: string): DatasetNode;
  refer(scale: DatasetNode, address: number, dimension: number): void;
}

export interface Locations {
  readonly values: ValueLocation[];
  /** The offsets of the fields that hold addresses within this file. */
  readonly addresses: number[];
  readonly headers: HeaderLocation[];
  /** Whether the elements of large numeric datasets are omitted, to be appended to each copy of the file. */
  readonly omitsLarge?: boolean;
}

/** An object header; its last bytes are its checksum. */
export interface HeaderLocation {
  readonly address: number;
  readonly bytes: number;
}

/** The location of a dataset's or attribute's elements in the file. */
export interface ValueLocation {
  readonly address: number;
  readonly bytes: number;
  /** False for strings and string references. */
  readonly isNumbers: boolean;
  /** The header that contains the attribute. Undefined for a dataset's own elements. */
  readonly header: HeaderLocation | undefined;
  /** If true, the elements were omitted. `address` is then the field in `header` that takes their address. */
  readonly isOmitted?: boolean;
}

/** A group encoded as if it started at address 0. */
export interface GroupTemplate extends Locations {
  readonly bytes: Buffer;
  readonly root: number;
}
