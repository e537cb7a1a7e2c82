// Serializes the buffers of a value as segments (contiguous byte ranges), and reads them back. Overlapping
// views of one ArrayBuffer keep sharing memory, and only viewed bytes are sent. Large segments become
// separate frames that refer to the user's memory without copying it.
//
// `BufferCollector` is the sender's side, and `SegmentReader` the receiver's.
import { addTo } from "@acme/runtime/values";
import { serializeLimits } from "../limits.js";
import { badDocument } from "./document.js";

interface Range {
  readonly start: number;
  readonly end: number;
  readonly itemBytes: number;
  /** The node that gets [segment, offset] at `slot` and `slot + 1` once segments are known. */
  readonly node: unknown[];
  readonly slot: number;
}

const alignment = 8;

/** Gathers ranges while a value is walked, then writes segments and frames. */
export class BufferCollector {
  readonly #copyBytes: (bytes: Uint8Array) => Uint8Array;
  readonly #ranges = new Map<ArrayBufferLike, Range[]>();

  /** @param copyBytes - may replace a large segment of the user's memory with a copy */
  constructor(copyBytes: (bytes: Uint8Array) => Uint8Array = (bytes) => bytes) {
    this.#copyBytes = copyBytes;
  }

  /** Records that a node refers to a range of `buffer`. `layOut` fills in the node's segment and offset. */
  add(buffer: ArrayBufferLike, range: Range): void {
    addTo(this.#ranges, buffer, range);
  }

  /** Fills in every node; returns the segments and appends large ones to `frames`. */
  layOut(frames: Uint8Array[]): (Uint8Array | number)[] {
    const segments: (Uint8Array | number)[] = [];
    for (const [buffer, ranges] of this.#ranges) {
      for (const group of groupOverlapping(ranges)) {
        const bytes = new Uint8Array(buffer, group.start, group.end - group.start);
        for (const { node, slot, start } of group.ranges) {
          node[slot] = segments.length;
          node[slot + 1] = start - group.start;
        }
        if (bytes.byteLength >= serializeLimits.outOfBandBytes) {
          segments.push(frames.length);
          frames.push(this.#copyBytes(bytes));
        } else segments.push(bytes);
      }
    }
    return segments;
  }
}

interface Group {
  start: number;
  end: number;
  ranges: Range[];
}

function groupOverlapping(ranges: Range[]): Group[] {
  const groups: Group[] = [];
  let current: Group | undefined;
  for (const range of [...ranges].sort((a, b) => a.start - b.start || b.end - a.end)) {
    if (current !== undefined && (range.start < current.end || range.start === current.start)) {
      current.end = Math.max(current.end, range.end);
      current.ranges.push(range);
    } else {
      current = { start: range.start, end: range.end, ranges: [range] };
      groups.push(current);
    }
  }
  for (const group of groups) align(group);
  return groups;
}

// Moves the start of a group of overlapping views back if necessary, so that all stay aligned in the
// receiver. For example, a Float64Array needs an offset divisible by 8, but the group may start with a byte
// view at offset 3.
function align(group: Group): void {
  const isAligned = ({ start, itemBytes }: Range) => (start - group.start) % itemBytes === 0;
  if (!group.ranges.every(isAligned)) group.start -= group.start % alignment;
}

interface Memory {
  readonly buffer: ArrayBufferLike;
  readonly offset: number;
  readonly length: number;
  /** Whether the segment has this whole ArrayBuffer to itself. */
  readonly owned: boolean;
}

type ViewConstructor = new (buffer: ArrayBufferLike, offset: number, length: number) => unknown;

/** Reads segments of one document; each is copied at most once, so views keep sharing it. */
export class SegmentReader {
  readonly #segments: readonly (Uint8Array | number)[];
  readonly #frames: readonly Uint8Array[];
  readonly #shouldCopy: boolean;
  readonly #memories: (Memory | undefined)[];

  constructor(
    segments: readonly (Uint8Array | number)[],
    frames: readonly Uint8Array[],
    copy: boolean,
  ) {
    this.#segments = segments;
    this.#frames = frames;
    this.#shouldCopy = copy;
    this.#memories = new Array(segments.length);
  }

  /** The ArrayBuffer of this part of a segment. */
  arrayBuffer(segment: number, offset: number, length: number): ArrayBuffer {
    const memory = this.#getMemory(segment, true);
    const buffer = memory.buffer as ArrayBuffer;
    if (offset === 0 && length === buffer.byteLength) return buffer;
    return buffer.slice(offset, offset + length);
  }

  /** A view of the named kind, `length` items long (bytes for a DataView). */
  view(kind: string, segment: number, offset: number, length: number): unknown {
    if (kind === "Buffer") {
      const { buffer, offset: start } = this.#getMemory(segment, false);
      return Buffer.from(buffer as ArrayBuffer, start + offset, length);
    }
    const viewClass: unknown = Reflect.get(globalThis, kind);
    if (typeof viewClass !== "function") {
      throw badDocument(`this version of node has no ${kind}`);
    }
    const itemBytes: unknown = Reflect.get(viewClass, "BYTES_PER_ELEMENT");
    let memory = this.#getMemory(segment, false);
    const misalignment = (memory.offset + offset) % (typeof itemBytes === "number" ? itemBytes : 1);
    if (misalignment !== 0) memory = this.#getMemory(segment, true);
    return new (viewClass as ViewConstructor)(memory.buffer, memory.offset + offset, length);
  }

  #getMemory(segment: number, mustOwn: boolean): Memory {
    const cached = this.#memories[segment];
    if (cached !== undefined && (cached.owned || !mustOwn)) return cached;
    const memory = this.#read(segment, mustOwn);
    this.#memories[segment] = memory;
    return memory;
  }

  #read(segment: number, mustOwn: boolean): Memory {
    const source = this.#segments[segment];
    const bytes = typeof source === "number" ? this.#frames[source] : source;
    if (bytes === undefined) throw badDocument(`segment ${segment} has no frame`);
    if (typeof source === "number" && !this.#shouldCopy) {
      const { buffer, byteOffset: offset, byteLength: length } = bytes;
      const owned = buffer instanceof ArrayBuffer && length === buffer.byteLength;
      if (owned || !mustOwn) return { buffer, offset, length, owned };
    }
    const { buffer, byteLength: length } = new Uint8Array(bytes);
    return { buffer, offset: 0, length, owned: true };
  }
}
