// The arrays of one result that the function's process still holds, while the files of that result are
// written. Their memory here has no content, so a file must get them from that process or not at all.
import type { PartHolder } from "@acme/hdf5";

/** A process that holds the large arrays of a result. */
export interface ArrayHolder extends PartHolder {
  /** The memory that stands for them; none after `fetch`. */
  readonly buffers: readonly ArrayBufferLike[];
}

export class HeldParts {
  readonly holder: ArrayHolder;
  readonly #placedBytes = new Map<ArrayBufferLike, number>();

  constructor(holder: ArrayHolder) {
    this.holder = holder;
  }

  /**
   * Notes what a file is made of.
   *
   * @param isLast - it is the file that says that the call is done
   * @throws Error if the files lack a held array, of which they may then have a copy without content
   */
  place(parts: readonly Uint8Array[], isLast: boolean): void {
    const placed = this.#placedBytes;
    for (const { buffer, length } of parts) placed.set(buffer, (placed.get(buffer) ?? 0) + length);
    // One array may be several outputs.
    const isWhole = (buffer: ArrayBufferLike) =>
      placed.has(buffer) && (placed.get(buffer) as number) % buffer.byteLength === 0;
    if (isLast && !this.holder.buffers.every(isWhole)) {
      throw new Error("an array of the result is missing from its files; please report this");
    }
  }
}
