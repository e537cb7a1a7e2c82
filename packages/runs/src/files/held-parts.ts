// Tracks the arrays that the function's process still holds while a result's files are written. In this
// process they are only empty placeholder buffers, so their content must come from the holder.
import type { PartHolder } from "@acme/hdf5";

/** A process that holds the large arrays of a result. */
export interface ArrayHolder extends PartHolder {
  /** The placeholder buffers for the arrays. Empty after `fetch`. */
  readonly buffers: readonly ArrayBufferLike[];
}

/** @throws Error if a held array is in none of the files, which may then contain a copy of its empty placeholder */
export function assertAllHeldIn(
  files: readonly { readonly parts: readonly Uint8Array[] }[],
  holder: ArrayHolder,
): void {
  const bytesByBuffer = new Map<ArrayBufferLike, number>();
  for (const { buffer, length } of files.flatMap(({ parts }) => parts))
    bytesByBuffer.set(buffer, (bytesByBuffer.get(buffer) ?? 0) + length);
  // The same array may be written several times, as different outputs.
  const isFullyWritten = (buffer: ArrayBufferLike) =>
    bytesByBuffer.has(buffer) && (bytesByBuffer.get(buffer) as number) % buffer.byteLength === 0;
  if (!holder.buffers.every(isFullyWritten))
    throw new Error("an array of the result is missing from its files; please report this");
}
