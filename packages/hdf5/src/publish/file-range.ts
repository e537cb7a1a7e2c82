// Copies byte ranges between files. `copyRange` lets the kernel copy as much as it can. The caller reads the rest
// into a buffer with `readInto`, and writes it.
import { closeSync, openSync, readSync } from "node:fs";
import { Hdf5Error } from "../errors.js";
import { FLUSH_AHEAD_BYTES, SHARED_BLOCK_BYTES, WRITE_CALL_MAX_BYTES } from "../limits.js";

/**
 * A range of bytes in a file.
 *
 * @example
 * const range = { path: "f_0.h5", at: 4096, length: 8000 };
 * streamedDataset({ shape: [1000], dtype: "float64", blocks: () => [range] });
 */
export interface FileRange {
  readonly path: string;
  readonly at: number;
  readonly length: number;
}

/** Appends a range of an open file to the output. Resolves to the number of bytes copied, or 0 if it cannot copy. */
export type CopyFrom = (range: { fd: number; at: number; length: number }) => Promise<number>;

/** Copies as much as `copy` can, and returns the byte count. The caller must read and write the rest. */
export async function copyRange({ path, at, length }: FileRange, copy: CopyFrom): Promise<number> {
  const fd = openSync(path, "r");
  let doneBytes = 0;
  try {
    while (doneBytes < length) {
      const copied = await copy({
        fd,
        at: at + doneBytes,
        length: nextCopyLength(at + doneBytes, length - doneBytes),
      });
      if (copied === 0) break;
      doneBytes += copied;
    }
    return doneBytes;
  } finally {
    closeSync(fd);
  }
}

/**
 * Returns the length of the next range to copy. Some file systems share whole blocks between files instead
 * of copying them. To allow that, the partial blocks at both ends are copied separately.
 */
function nextCopyLength(at: number, remainingBytes: number): number {
  const blockOffset = at % SHARED_BLOCK_BYTES;
  if (blockOffset > 0) return Math.min(remainingBytes, SHARED_BLOCK_BYTES - blockOffset);
  return (
    Math.min(FLUSH_AHEAD_BYTES, remainingBytes - (remainingBytes % SHARED_BLOCK_BYTES)) ||
    remainingBytes
  );
}

/**
 * Fills a buffer from a file, starting at offset `start`.
 *
 * @throws Hdf5Error `read-failed` if the file is too short; file system errors are passed on
 * @example
 * await publishFile("f.h5", file());
 * const signature = readInto("f.h5", 0, new Uint8Array(8));
 */
export function readInto(path: string, start: number, buffer: Uint8Array): Uint8Array {
  const fd = openSync(path, "r");
  try {
    for (let doneBytes = 0; doneBytes < buffer.length; ) {
      const readLength = Math.min(buffer.length - doneBytes, WRITE_CALL_MAX_BYTES);
      const bytesRead = readSync(fd, buffer, doneBytes, readLength, start + doneBytes);
      if (bytesRead === 0)
        throw new Hdf5Error("read-failed", `${path} has been truncated`, { path });
      doneBytes += bytesRead;
    }
    return buffer;
  } finally {
    closeSync(fd);
  }
}
