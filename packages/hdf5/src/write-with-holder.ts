// Writes a file together with another process (the holder) that has some of its bytes. The holder writes
// its parts, and this process fills the gaps. publish-file.ts then flushes and names the file.
import { crc32Combine } from "./crc32-combine.js";
import type { Part } from "./file-body.js";
import type { TemporaryFile } from "./temporary-files.js";
import { type BlockingFile, type WriteResult, writeParts } from "./write-parts.js";

/**
 * Another process that has the bytes of some parts of a file. The local buffers of those parts are
 * placeholders.
 *
 * @example
 * const part = new Uint8Array(3);
 * const holder = {
 *   holds: (one) => one.buffer === part.buffer,
 *   write: async () => undefined,
 *   fetch: async () => void part.set([1, 2, 3]),
 * };
 * const batch = new PublishBatch();
 * await batch.addBytes("out/bytes", [part], holder);
 * await batch.publish();
 */
export interface PartHolder {
  holds(part: ArrayBufferView): boolean;
  /**
   * Resizes the empty file, writes the parts at their positions, and closes it. The size is set first
   * because XFS reserves twice the space for a file that grows after being closed.
   *
   * @returns the CRC-32 of each part, or undefined if the holder cannot open or resize the file
   */
  write(
    path: string,
    size: number,
    parts: readonly { readonly part: Uint8Array; readonly at: number }[],
  ): Promise<readonly number[] | undefined>;
  /** Copies the holder's bytes into the local placeholders. */
  fetch(): Promise<void>;
}

/** Writes the parts into a temporary file, which must be empty. */
export async function writeWithHolder(
  { path, handle }: TemporaryFile<BlockingFile>,
  parts: readonly Part[],
  holder: PartHolder,
): Promise<WriteResult> {
  const heldParts: { part: Uint8Array; at: number; index: number }[] = [];
  let size = 0;
  for (const [index, part] of parts.entries()) {
    if (part instanceof Uint8Array && holder.holds(part)) heldParts.push({ part, at: size, index });
    size += part.length;
  }
  if (heldParts.length === 0) return writeParts(handle, parts);
  const checksums = await holder.write(path, size, heldParts);
  // The size differs if the holder runs in a container with a writable overlay, and so wrote to a copy.
  if (checksums === undefined || handle.size() !== size) {
    await holder.fetch();
    return writeParts(handle, parts);
  }
  let bytes = 0;
  let sum = 0;
  const add = (written: WriteResult) => {
    sum = crc32Combine(sum, written.crc32, written.bytes);
    bytes += written.bytes;
  };
  let from = 0;
  for (const [k, { part, index }] of heldParts.entries()) {
    add(await writeParts(handle.from(bytes), parts.slice(from, index)));
    add({ bytes: part.length, crc32: checksums[k] as number });
    from = index + 1;
  }
  add(await writeParts(handle.from(bytes), parts.slice(from)));
  return { bytes, crc32: sum };
}
