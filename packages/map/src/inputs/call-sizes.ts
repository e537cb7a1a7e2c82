// Estimates the size of per-call arguments before they are serialized, and finds large values that calls share. Long
// lists are sampled. Data in closures and private fields is not counted. The map uses the sizes to limit how much
// input it holds in memory and puts into one task.
import { RemoteValue } from "@acme/futures";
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
  readonly #countedValues = new WeakSet<LargeValue>();
  /** The objects currently being traversed, to detect cycles. */
  readonly #ancestors: object[] = [];
  /** The number of objects visited so far. */
  #visitCount = 0;

  /** Returns the large values among a call's arguments, or undefined if there are none. */
  estimate(row: readonly unknown[]): CallSize | undefined {
    if (!row.some(mayBeLarge)) return undefined;
    const values = this.#findLargeValues(row);
    if (values.length === 0) return undefined;
    let newBytes = 0;
    for (const value of values) {
      if (!this.#countedValues.has(value)) newBytes += value.bytes;
      this.#countedValues.add(value);
    }
    return { values, newBytes };
  }

  #findLargeValues(row: readonly unknown[]): readonly LargeValue[] {
    try {
      return this.#sizeOf(row, inputLimits.sizedObjects).large;
    } catch {
      // A getter or proxy threw. It will throw again in the encoder, which can report the path to the
      // value.
      this.#ancestors.length = 0;
      return [];
    }
  }

  /** @param maxObjects - the maximum number of objects to visit */
  #sizeOf(value: object, maxObjects: number): Readonly<Size> {
    const cached = this.#sizeCache.get(value);
    if (cached !== undefined) return cached;
    const visitsBefore = this.#visitCount++;
    let size: Size;
    if (
      ArrayBuffer.isView(value) ||
      value instanceof ArrayBuffer ||
      value instanceof SharedArrayBuffer
    ) {
      size = { bytes: value.byteLength, bufferBytes: value.byteLength, large: [] };
    } else {
      if (maxObjects < 1 || this.#ancestors.includes(value)) return zeroSize;
      this.#ancestors.push(value);
      size = this.#sizeOfEntries(entriesOf(value), maxObjects - 1);
      this.#ancestors.pop();
    }
    const { bytes, bufferBytes, large } = size;
    if (bytes >= inputLimits.largeValueBytes)
      size = { ...zeroSize, large: [...large, { bytes, bufferBytes }] };
    if (size.large.length > 0 || this.#visitCount - visitsBefore > inputLimits.sizeKeptObjects)
      this.#sizeCache.set(value, size);
    return size;
  }

  #sizeOfEntries(entries: readonly unknown[], maxObjects: number): Size {
    const { sizedEntries, sizedLists } = inputLimits;
    if (
      entries.length > sizedEntries &&
      typeof entries[0] === "number" &&
      typeof entries.at(-1) === "number"
    ) {
      return { bytes: entryBytes * entries.length, bufferBytes: 0, large: [] };
    }
    // Take fewer samples from a list of lists, to save the object budget for deeper levels.
    const isNested =
      entries.length > sizedLists && Array.isArray(entries[0]) && Array.isArray(entries.at(-1));
    const stride = Math.max(1, entries.length / (isNested ? sizedLists : sizedEntries));
    const size: Size = { bytes: 0, bufferBytes: 0, large: [] };
    const nestedObjects: object[] = [];
    for (let at = 0; at < entries.length; at += stride) {
      const entry = entries[Math.floor(at)];
      size.bytes += typeof entry === "string" ? entryBytes + entry.length : entryBytes;
      if (isObject(entry)) nestedObjects.push(entry);
    }
    for (const entry of nestedObjects) {
      const part = this.#sizeOf(entry, maxObjects / nestedObjects.length);
      addSize(size, part);
      for (const value of part.large) size.large.push(value);
    }
    if (stride === 1 && size.large.length < 2) return size;
    const isSampledOrLong = stride > 1 || size.large.length > sizedEntries;
    // Scale the sampled sizes up to the whole list. A value that occurs twice in the sample is assumed to
    // be shared by the entries, so it is not scaled.
    const large: LargeValue[] = [];
    for (const value of new Set(size.large)) {
      if (isSampledOrLong && size.large.indexOf(value) === size.large.lastIndexOf(value))
        addSize(size, value);
      else large.push(value);
    }
    const bytes = Math.round(size.bytes * stride);
    const bufferBytes = Math.round(size.bufferBytes * stride);
    return { bytes, bufferBytes, large };
  }
}

function addSize(size: Size, { bytes, bufferBytes }: LargeValue): void {
  size.bytes += bytes;
  size.bufferBytes += bufferBytes;
}

function entriesOf(value: object): readonly unknown[] {
  if (value instanceof RemoteValue) return [];
  if (Array.isArray(value)) return value;
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
}
