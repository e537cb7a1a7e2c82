// Delta compression for many similar byte strings, such as the run specs of one map. A few strings are stored in
// full, and the others as patches against them. `patchBytes` compresses a list of strings, and `patchedBytes` reads
// one of them back.
import { assert } from "../errors.js";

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
const initialBytes = 64 * 1024;

/**
 * Compresses byte strings by storing the common parts of equally long strings once.
 *
 * @param offsets - the start of each string, followed by the end of the last
 * @param bytes - the concatenated strings
 * @returns new buffers that share no memory with the arguments
 */
export function patchBytes(offsets: Uint32Array, bytes: Uint8Array): PatchedBytes {
  const count = offsets.length - 1;
  const packer = new Packer(bytes);
  const ends = new Uint32Array(count + 1);
  const references = new Uint32Array(count);
  // For each length, the latest string that was stored in full.
  const baseByLength = new Map<number, number>();
  for (let i = 0; i < count; i++) {
    const start = offsets[i] as number;
    const length = (offsets[i + 1] as number) - start;
    const base = baseByLength.get(length);
    if (base !== undefined && packer.patch(offsets[base] as number, start, length)) {
      references[i] = base;
    } else {
      packer.copy(start, length);
      references[i] = i;
      baseByLength.set(length, i);
    }
    ends[i + 1] = packer.size;
  }
  return { offsets: ends, bytes: packer.toBytes(), references };
}

/** Reconstructs the string at index `at`. A string stored in full is returned as a view. */
export function patchedBytes({ offsets, bytes, references }: PatchedBytes, at: number): Uint8Array {
  const item = bytes.subarray(offsets[at], offsets[at + 1]);
  const base = references[at] as number;
  if (base === at) return item;
  const patched = new Uint8Array(bytes.subarray(offsets[base], offsets[base + 1]));
  let position = 0;
  for (let i = 0; i < item.length; ) {
    position += (item[i] as number) | ((item[i + 1] as number) << 8);
    const changedBytes = (item[i + 2] as number) | ((item[i + 3] as number) << 8);
    i += patchHeadBytes;
    for (const end = i + changedBytes; i < end; i++) patched[position++] = item[i] as number;
  }
  assert(position <= patched.length, "a patch ends within what it patches");
  return patched;
}

/** Appends full strings and patches to a growing output buffer. */
class Packer {
  readonly #input: Uint8Array;
  readonly #view: DataView;
  #output: Uint8Array;
  size = 0;

  constructor(from: Uint8Array) {
    this.#input = from;
    this.#view = new DataView(from.buffer, from.byteOffset, from.byteLength);
    this.#output = new Uint8Array(Math.min(from.byteLength, initialBytes));
  }

  copy(start: number, length: number): void {
    this.#reserve(length);
    this.#output.set(this.#input.subarray(start, start + length), this.size);
    this.size += length;
  }

  /** Grows the buffer on demand, because the output is usually much smaller than the input. */
  #reserve(length: number): void {
    if (this.size + length <= this.#output.byteLength) return;
    const larger = new Uint8Array(2 * this.#output.byteLength + length);
    larger.set(this.#output.subarray(0, this.size));
    this.#output = larger;
  }

  /** Writes a string as patches. Returns false, writing nothing, if they exceed half its length. */
  patch(base: number, start: number, length: number): boolean {
    const startSize = this.size;
    const limit = startSize + (length >> 1);
    let at = 0;
    let equalBytes = this.#countEqual(base, start, 0, length);
    while (at + equalBytes < length) {
      const skip = Math.min(equalBytes, runMax);
      at += skip;
      const changedBytes =
        skip < equalBytes ? 0 : this.#countChanged(base + at, start + at, length - at);
      if (this.size + patchHeadBytes + changedBytes > limit) {
        this.size = startSize;
        return false;
      }
      this.#write(skip, start + at, changedBytes);
      at += changedBytes;
      equalBytes =
        skip < equalBytes ? equalBytes - skip : this.#countEqual(base, start, at, length);
    }
    return true;
  }

  #write(skip: number, start: number, changedBytes: number): void {
    this.#reserve(patchHeadBytes + changedBytes);
    const to = this.#output;
    to[this.size++] = skip & 0xff;
    to[this.size++] = skip >> 8;
    to[this.size++] = changedBytes & 0xff;
    to[this.size++] = changedBytes >> 8;
    for (let i = 0; i < changedBytes; i++) to[this.size++] = this.#input[start + i] as number;
  }

  /** Counts the equal bytes starting at offset `from` of the two strings. */
  #countEqual(base: number, start: number, from: number, length: number): number {
    const view = this.#view;
    let at = from;
    while (at + 4 <= length && view.getInt32(base + at) === view.getInt32(start + at)) at += 4;
    while (at < length && this.#input[base + at] === this.#input[start + at]) at += 1;
    return at - from;
  }

  /** Counts the bytes before the next long run of equal bytes. */
  #countChanged(base: number, start: number, length: number): number {
    const limit = Math.min(length, runMax);
    let equalBytes = 0;
    let at = 0;
    while (at < limit && equalBytes < gapMin) {
      equalBytes = this.#input[base + at] === this.#input[start + at] ? equalBytes + 1 : 0;
      at += 1;
    }
    return at - equalBytes;
  }

  /** Returns an exactly sized copy of the output. */
  toBytes(): Uint8Array {
    return this.#output.slice(0, this.size);
  }
}
