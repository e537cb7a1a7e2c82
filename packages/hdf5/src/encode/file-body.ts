// `FileBody` collects the byte blocks of a file while it is encoded, and assigns each its address. Large blocks are
// kept by reference, so an array is never copied on its way to the disk.

import { COALESCE_BELOW_BYTES, SHARED_BLOCK_BYTES, SHARED_MIN_BYTES } from "../limits.js";
import type { StreamedDatasetOptions } from "../tree.js";
import { ByteWriter } from "./bytes.js";

const ALIGNMENT = 8;
/** Small blocks are collected in one buffer. A new buffer is started at this size, because growing it copies it. */
const PENDING_BYTES = 1 << 20;

/** Bytes that are produced while the file is written. */
interface DeferredBytes {
  readonly length: number;
  readonly blocks: StreamedDatasetOptions["blocks"];
}

export type Part = Uint8Array | DeferredBytes;

export const totalPartBytes = (parts: readonly Part[]): number =>
  parts.reduce((sum, { length }) => sum + length, 0);

/**
 * Encoders append blocks, and `finish` returns the parts to write. Use `append` for finished bytes, and
 * `appendElements` for an array's elements. For bytes that will still change, use `appendCopy` if they are patched
 * at once, and `appendShared` if later.
 */
export class FileBody {
  readonly #parts: Part[] = [];
  #pending = new ByteWriter();
  #end: number;

  /** @param start - address of the first block: the bytes before it belong to the superblock */
  constructor(start: number) {
    this.#end = start;
  }

  /** The end of the file so far. */
  get end(): number {
    return this.#end;
  }

  /** Adds a block and returns its address. */
  append(bytes: Uint8Array): number {
    if (bytes.length >= COALESCE_BELOW_BYTES) return this.appendShared(bytes);
    const address = this.align();
    this.#pending.bytes(bytes);
    this.#end += bytes.length;
    return address;
  }

  /** Appends a copy of a small block. The copy may be modified until the next block is appended. */
  appendCopy(bytes: Uint8Array): { readonly address: number; readonly copy: Buffer } {
    const address = this.align();
    if (this.#pending.length > PENDING_BYTES) this.#flush();
    this.#pending.bytes(bytes);
    this.#end += bytes.length;
    return { address, copy: this.#pending.finish(this.#pending.length - bytes.length) as Buffer };
  }

  /**
   * Appends an array's elements. No part of a large array is copied, not even a short last part, because
   * the parts may be placeholders for bytes that another process writes (see write-with-holder.ts).
   *
   * @param copiedTo - as in `DatasetOptions`
   */
  appendElements(parts: readonly Part[], copiedTo = 0): number {
    const first = parts[0] as Part;
    if (first.length < SHARED_MIN_BYTES) {
      return first instanceof Uint8Array ? this.append(first) : this.#appendDeferred(first);
    }
    const address = this.alignLarge(copiedTo);
    for (const part of parts) this.#push(part);
    return address;
  }

  /** Adds a block by reference: it may still be filled in until the file is written. */
  appendShared(bytes: Uint8Array): number {
    return this.#appendDeferred(bytes);
  }

  #appendDeferred(part: Part): number {
    const address = this.align();
    this.#push(part);
    return address;
  }

  #push(part: Part): void {
    this.#flush();
    this.#parts.push(part);
    this.#end += part.length;
  }

  finish(): Part[] {
    this.#flush();
    return this.#parts;
  }

  /** Pads the file to the alignment, and returns the address of the next block. */
  align(): number {
    this.#padTo(ALIGNMENT, 0);
    return this.#end;
  }

  /** Pads the file for a large array, and returns that array's address. */
  alignLarge(copiedTo = 0): number {
    this.#padTo(SHARED_BLOCK_BYTES, copiedTo % SHARED_BLOCK_BYTES);
    return this.#end;
  }

  /** Pads until the end address modulo `unit` equals `remainder`. */
  #padTo(unit: number, remainder: number): void {
    const padding = (unit + remainder - (this.#end % unit)) % unit;
    if (padding > 0) this.#pending.zeros(padding);
    this.#end += padding;
  }

  #flush(): void {
    if (this.#pending.length === 0) return;
    this.#parts.push(this.#pending.finish());
    this.#pending = new ByteWriter();
  }
}
