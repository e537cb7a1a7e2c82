// Tracks the arrays that the function's process still holds while a result's files are written. In this
// process they are only empty placeholder buffers, so their content must come from the holder.
import type { PartHolder } from "@acme/hdf5";

/** A process that holds the large arrays of a result. */
export interface ArrayHolder extends PartHolder {
  /** The placeholder buffers for the arrays. Empty after `fetch`. */
  readonly buffers: readonly ArrayBufferLike[];
}

/** Checks, for one result, that every held array ends up in one of its files. */
export class HeldParts {
  readonly holder: ArrayHolder;
  readonly #writtenBytes = new Map<ArrayBufferLike, number>();

  constructor(holder: ArrayHolder) {
    this.holder = holder;
  }

  /**
   * Records the buffers that a file consists of.
   *
   * @param isMainFile - whether this is the result's main file, which marks the call as done
   * @throws Error if a held array is in none of the files, which may then contain a copy of its empty
   *   placeholder
   */
  recordParts(parts: readonly Uint8Array[], isMainFile: boolean): void {
    const bytesByBuffer = this.#writtenBytes;
    for (const { buffer, length } of parts)
      bytesByBuffer.set(buffer, (bytesByBuffer.get(buffer) ?? 0) + length);
    // The same array may be written several times, as different outputs.
    const isFullyWritten = (buffer: ArrayBufferLike) =>
      bytesByBuffer.has(buffer) && (bytesByBuffer.get(buffer) as number) % buffer.byteLength === 0;
    if (isMainFile && !this.holder.buffers.every(isFullyWritten)) {
      throw new Error("an array of the result is missing from its files; please report this");
    }
  }
}
