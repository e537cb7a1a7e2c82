// Copies byte ranges between files, in the kernel if possible and otherwise through a buffer.
import { closeSync, openSync, readSync } from "node:fs";
import { Hdf5Error } from "./errors.js";
import { FLUSH_AHEAD_BYTES, SHARED_BLOCK_BYTES, WRITE_CALL_MAX_BYTES } from "./limits.js";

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
  let done = 0;
  try {
    while (done < length) {
      const copied = await copy({ fd, at: at + done, length: nextPiece(at + done, length - done) });
      if (copied === 0) break;
      done += copied;
    }
    return done;
  } finally {
    closeSync(fd);
  }
}

/**
 * Returns the length of the next range to copy. Some file systems share whole blocks between files instead
 * of copying them. To allow that, the partial blocks at both ends are copied separately.
 */
function nextPiece(at: number, left: number): number {
  const intoBlock = at % SHARED_BLOCK_BYTES;
  if (intoBlock > 0) return Math.min(left, SHARED_BLOCK_BYTES - intoBlock);
  return Math.min(FLUSH_AHEAD_BYTES, left - (left % SHARED_BLOCK_BYTES)) || left;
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
    for (let done = 0; done < buffer.length; ) {
      const wanted = Math.min(buffer.length - done, WRITE_CALL_MAX_BYTES);
      const got = readSync(fd, buffer, done, wanted, start + done);
      if (got === 0) throw new Hdf5Error("read-failed", `${path} has been truncated`, { path });
      done += got;
    }
    return buffer;
  } finally {
    closeSync(fd);
  }
}
