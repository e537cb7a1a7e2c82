// Bytes of one file on their way into another: copied inside the kernel where that is possible, and
// else through a buffer. Knows nothing of HDF5.
import { closeSync, openSync, readSync } from "node:fs";
import { Hdf5Error } from "./errors.js";
import { FLUSH_AHEAD_BYTES, SHARED_BLOCK_BYTES, WRITE_CALL_MAX_BYTES } from "./limits.js";

/**
 * Bytes that lie in a file.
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

/** Appends a range of an open file to the file that is written. @returns how many bytes; 0: it cannot */
export type CopyFrom = (range: { fd: number; at: number; length: number }) => Promise<number>;

/** @returns how many bytes were copied; the rest is for the caller to read and write */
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

/** A file system shares blocks only if a request covers whole ones, so the two ends go by themselves. */
function nextPiece(at: number, left: number): number {
  const intoBlock = at % SHARED_BLOCK_BYTES;
  if (intoBlock > 0) return Math.min(left, SHARED_BLOCK_BYTES - intoBlock);
  return Math.min(FLUSH_AHEAD_BYTES, left - (left % SHARED_BLOCK_BYTES)) || left;
}

/**
 * Fills a buffer with the bytes of a file from a position on.
 *
 * @throws Hdf5Error `read-failed` if the file ends before; errors of the file system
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
      if (got === 0) throw new Hdf5Error("read-failed", `${path} is shorter than it was`, { path });
      done += got;
    }
    return buffer;
  } finally {
    closeSync(fd);
  }
}
