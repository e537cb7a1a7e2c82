// Delta compression for many similar byte strings, such as the run specs of one map. A few strings are
// stored in full, and the others as patches against them.
import { assert } from "./errors.js";

/** Byte strings in one buffer. Some are stored as patches against another string of the same length. */
export interface PatchedBytes {
  /** The start of each string, followed by the end of the last. */
  readonly offsets: Uint32Array;
  readonly bytes: Uint8Array;
  /** The index of each string's base. A string stored in full refers to itself. */
  readonly references: Uint32Array;
}

/** A patch starts with two 16-bit lengths: the unchanged bytes to skip, and the new bytes that follow. */
const patchHeadBytes = 4;
const runMax = 0xffff;
/** A run of equal bytes shorter than this is not worth starting a new patch for. */
const gapMin = 8;
const firstBytes = 64 * 1024;

/**
 * Compresses byte strings by storing the common parts of equally long strings once.
 *
 * @param offsets - the start of each string, followed by the end of the last
 * @param bytes - the concatenated strings
 * @returns new buffers that share no memory with the arguments
 */
export function patchBytes(offsets: Uint32Array, bytes: Uint8Array): PatchedBytes {
  const count = offsets.length - 1;
  const packed = new Packer(bytes);
  const ends = new Uint32Array(count + 1);
  const references = new Uint32Array(count);
  // For each length, the latest string that was stored in full.
  const whole = new Map<number, number>();
  for (let i = 0; i < count; i++) {
    const start = offsets[i] as number;
    const length = (offsets[i + 1] as number) - start;
    const like = whole.get(length);
    if (like !== undefined && packed.patch(offsets[like] as number, start, length)) {
      references[i] = like;
    } else {
      packed.copy(start, length);
      references[i] = i;
      whole.set(length, i);
    }
    ends[i + 1] = packed.size;
  }
  return { offsets: ends, bytes: packed.toBytes(), references };
}

/** Reconstructs the string at index `at`. A string stored in full is returned as a view. */
export function patchedBytes({ offsets, bytes, references }: PatchedBytes, at: number): Uint8Array {
  const item = bytes.subarray(offsets[at], offsets[at + 1]);
  const like = references[at] as number;
  if (like === at) return item;
  const patched = new Uint8Array(bytes.subarray(offsets[like], offsets[like + 1]));
  let position = 0;
  for (let i = 0; i < item.length; ) {
    position += (item[i] as number) | ((item[i + 1] as number) << 8);
    const fresh = (item[i + 2] as number) | ((item[i + 3] as number) << 8);
    i += patchHeadBytes;
    for (const end = i + fresh; i < end; i++) patched[position++] = item[i] as number;
  }
  assert(position <= patched.length, "a patch ends within what it patches");
  return patched;
}

/** Appends full strings and patches to a growing output buffer. */
class Packer {
  readonly #from: Uint8Array;
  readonly #view: DataView;
  #to: Uint8Array;
  size = 0;

  constructor(from: Uint8Array) {
    this.#from = from;
    this.#view = new DataView(from.buffer, from.byteOffset, from.byteLength);
    this.#to = new Uint8Array(Math.min(from.byteLength, firstBytes));
  }

  copy(start: number, length: number): void {
    this.#reserve(length);
    this.#to.set(this.#from.subarray(start, start + length), this.size);
    this.size += length;
  }

  /** Grows the buffer on demand, because the output is usually much smaller than the input. */
  #reserve(length: number): void {
    if (this.size + length <= this.#to.byteLength) return;
    const larger = new Uint8Array(2 * this.#to.byteLength + length);
    larger.set(this.#to.subarray(0, this.size));
    this.#to = larger;
  }

  /** Writes a string as patches. Returns false, writing nothing, if they exceed half its length. */
  patch(like: number, start: number, length: number): boolean {
    const before = this.size;
    const most = before + (length >> 1);
    let at = 0;
    let same = this.#countEqual(like, start, 0, length);
    while (at + same < length) {
      const skip = Math.min(same, runMax);
      at += skip;
      const fresh = skip < same ? 0 : this.#freshFrom(like + at, start + at, length - at);
      if (this.size + patchHeadBytes + fresh > most) {
        this.size = before;
        return false;
      }
      this.#write(skip, start + at, fresh);
      at += fresh;
      same = skip < same ? same - skip : this.#countEqual(like, start, at, length);
    }
    return true;
  }

  #write(skip: number, start: number, fresh: number): void {
    this.#reserve(patchHeadBytes + fresh);
    const to = this.#to;
    to[this.size++] = skip & 0xff;
    to[this.size++] = skip >> 8;
    to[this.size++] = fresh & 0xff;
    to[this.size++] = fresh >> 8;
    for (let i = 0; i < fresh; i++) to[this.size++] = this.#from[start + i] as number;
  }

  /** Counts the equal bytes starting at `from`. */
  #countEqual(like: number, start: number, from: number, length: number): number {
    const view = this.#view;
    let at = from;
    while (at + 4 <= length && view.getInt32(like + at) === view.getInt32(start + at)) at += 4;
    while (at < length && this.#from[like + at] === this.#from[start + at]) at += 1;
    return at - from;
  }

  /** Counts the bytes before the next long run of equal bytes. */
  #freshFrom(like: number, start: number, length: number): number {
    const most = Math.min(length, runMax);
    let same = 0;
    let at = 0;
    while (at < most && same < gapMin) {
      same = this.#from[like + at] === this.#from[start + at] ? same + 1 : 0;
      at += 1;
    }
    return at - same;
  }

  /** Returns an exactly sized copy of the output. */
  toBytes(): Uint8Array {
    return this.#to.slice(0, this.size);
  }
}
