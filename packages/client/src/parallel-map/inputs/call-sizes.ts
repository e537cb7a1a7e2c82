// Estimates the size of per-call arguments before they are serialized, and finds large values that calls
// share. Long lists are sampled. Data in closures and private fields is not counted.
import { RemoteValue } from "../../graph/references.js";
import type { CallSize, LargeValue } from "../core/state.js";
import { inputLimits } from "./limits.js";

/** The size of a value. `large` lists the large values inside it, and `bytes` counts everything else. */
interface Size {
  bytes: number;
  bufferBytes: number;
  readonly large: LargeValue[];
}

/** The size of a float in msgpack. */
const entryBytes = 9;
const zeroSize: Readonly<Size> = { bytes: 0, bufferBytes: 0, large: [] };

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null;

const mayBeLarge = (value: unknown): boolean =>
  typeof value === "string" ? value.length >= inputLimits.largeValueBytes : isObject(value);

/** Estimates the calls of one session, which must be passed in order. */
export class CallSizes {
  readonly #sizeCache = new WeakMap<object, Size>();
  readonly #counted = new WeakSet<LargeValue>();
  /** The objects currently being traversed, to detect cycles. */
  readonly #path: object[] = [];
  /** The number of objects visited so far. */
  #visitCount = 0;

  /** Returns the large values among a call's arguments, or undefined if there are none. */
  of(row: readonly unknown[]): CallSize | undefined {
    if (!row.some(mayBeLarge)) return undefined;
    const values = this.#largeIn(row);
    if (values.length === 0) return undefined;
    let newBytes = 0;
    for (const value of values) {
      if (!this.#counted.has(value)) newBytes += value.bytes;
      this.#counted.add(value);
    }
    return { values, newBytes };
  }

  #largeIn(row: readonly unknown[]): readonly LargeValue[] {
    try {
      return this.#sizeOf(row, inputLimits.sizedObjects).large;
    } catch {
      // A getter or proxy threw. It will throw again in the encoder, which can report the path to the
      // value.
      this.#path.length = 0;
      return [];
    }
  }

  /** @param objects - the maximum number of objects to visit */
  #sizeOf(value: object, objects: number): Readonly<Size> {
    const known = this.#sizeCache.get(value);
    if (known !== undefined) return known;
    const visitsBefore = this.#visitCount++;
    let size: Size;
    if (
      ArrayBuffer.isView(value) ||
      value instanceof ArrayBuffer ||
      value instanceof SharedArrayBuffer
    ) {
      size = { bytes: value.byteLength, bufferBytes: value.byteLength, large: [] };
    } else {
      if (objects < 1 || this.#path.includes(value)) return zeroSize;
      this.#path.push(value);
      size = this.#sizeOfEntries(entriesOf(value), objects - 1);
      this.#path.pop();
    }
    const { bytes, bufferBytes, large } = size;
    if (bytes >= inputLimits.largeValueBytes)
      size = { ...zeroSize, large: [...large, { bytes, bufferBytes }] };
    if (size.large.length > 0 || this.#visitCount - visitsBefore > inputLimits.sizeKeptObjects)
      this.#sizeCache.set(value, size);
    return size;
  }

  #sizeOfEntries(all: readonly unknown[], objects: number): Size {
    const { sizedEntries, sizedLists } = inputLimits;
    if (all.length > sizedEntries && typeof all[0] === "number" && typeof all.at(-1) === "number") {
      return { bytes: entryBytes * all.length, bufferBytes: 0, large: [] };
    }
    // Take fewer samples from a list of lists, to save the object budget for deeper levels.
    const isNested = all.length > sizedLists && Array.isArray(all[0]) && Array.isArray(all.at(-1));
    const stride = Math.max(1, all.length / (isNested ? sizedLists : sizedEntries));
    const size: Size = { bytes: 0, bufferBytes: 0, large: [] };
    const inner: object[] = [];
    for (let at = 0; at < all.length; at += stride) {
      const entry = all[Math.floor(at)];
      size.bytes += typeof entry === "string" ? entryBytes + entry.length : entryBytes;
      if (isObject(entry)) inner.push(entry);
    }
    for (const entry of inner) {
      const part = this.#sizeOf(entry, objects / inner.length);
      add(size, part);
      for (const value of part.large) size.large.push(value);
    }
    if (stride === 1 && size.large.length < 2) return size;
    const isMany = stride > 1 || size.large.length > sizedEntries;
    // Scale the sampled sizes up to the whole list. A value that occurs twice in the sample is assumed to
    // be shared by the entries, so it is not scaled.
    const large: LargeValue[] = [];
    for (const value of new Set(size.large)) {
      if (isMany && size.large.indexOf(value) === size.large.lastIndexOf(value)) add(size, value);
      else large.push(value);
    }
    const bytes = Math.round(size.bytes * stride);
    const bufferBytes = Math.round(size.bufferBytes * stride);
    return { bytes, bufferBytes, large };
  }
}

function add(size: Size, { bytes, bufferBytes }: LargeValue): void {
  size.bytes += bytes;
  size.bufferBytes += bufferBytes;
}

function entriesOf(value: object): readonly unknown[] {
  if (value instanceof RemoteValue) return [];
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
}
