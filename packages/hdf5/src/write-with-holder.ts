// Writes a file of which another process has some of the bytes: that one writes them, and this one
// everything between them. Flushing and naming the file is left to publish-file.ts.
import { crc32Combine } from "./crc32-combine.js";
import type { Part } from "./file-body.js";
import type { TemporaryFile } from "./temporary-files.js";
import { type FlushedFile, type Written, writeParts } from "./write-parts.js";

/**
 * Another process that has the bytes of some parts of a file. The memory of those parts only stands for them.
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
   * Gives the empty file its size, writes parts at their positions, and has closed it when it resolves.
   * The size comes first because XFS reserves as much again for a file that grows after it was closed.
   *
   * @returns the CRC-32 of each; undefined if it cannot open or resize the file
   */
  write(
    path: string,
    size: number,
    parts: readonly { readonly part: Uint8Array; readonly at: number }[],
  ): Promise<readonly number[] | undefined>;
  /** Fills the memory of all its parts with their bytes. */
  fetch(): Promise<void>;
}

/** @param temporary - is empty */
export async function writeWithHolder(
  { path, handle }: TemporaryFile<FlushedFile>,
  parts: readonly Part[],
  holder: PartHolder,
): Promise<Written> {
  const held: { part: Uint8Array; at: number; index: number }[] = [];
  let size = 0;
  for (const [index, part] of parts.entries()) {
    if (part instanceof Uint8Array && holder.holds(part)) held.push({ part, at: size, index });
    size += part.length;
  }
  if (held.length === 0) return writeParts(handle, parts);
  const sums = await holder.write(path, size, held);
  // In a container with a writable overlay, the holder has written to a copy of the file.
  if (sums === undefined || handle.size() !== size) {
    await holder.fetch();
    return writeParts(handle, parts);
  }
  let bytes = 0;
  let sum = 0;
  const add = (written: Written) => {
    sum = crc32Combine(sum, written.crc32, written.bytes);
    bytes += written.bytes;
  };
  let from = 0;
  for (const [k, { part, index }] of held.entries()) {
    add(await writeParts(handle.from(bytes), parts.slice(from, index)));
    add({ bytes: part.length, crc32: sums[k] as number });
    from = index + 1;
  }
  add(await writeParts(handle.from(bytes), parts.slice(from)));
  return { bytes, crc32: sum };
}
