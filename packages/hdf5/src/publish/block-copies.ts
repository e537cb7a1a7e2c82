// Copies blocks of a few kilobytes, such as the file of a tiny result. Node pools only smaller buffers, and
// allocating one of its own for each block costs more than encoding it.
import { COPY_POOL_BYTES } from "../limits.js";

let pool = Buffer.alloc(0);
let usedBytes = 0;

/**
 * Returns a copy of the joined blocks, like `Buffer.concat`. A short copy keeps its whole pool alive, so use this
 * only for bytes that are about to be written.
 *
 * @example
 * joinBlocks([Uint8Array.of(1), Uint8Array.of(2, 3)]).length; // 3
 */
export function joinBlocks(blocks: readonly Uint8Array[]): Buffer {
  let bytes = 0;
  for (const block of blocks) bytes += block.length;
  if (bytes > COPY_POOL_BYTES / 8) return Buffer.concat(blocks, bytes);
  if (usedBytes + bytes > pool.length) {
    pool = Buffer.allocUnsafeSlow(COPY_POOL_BYTES);
    usedBytes = 0;
  }
  const start = usedBytes;
  for (const block of blocks) {
    pool.set(block, usedBytes);
    usedBytes += block.length;
  }
  return pool.subarray(start, usedBytes);
}
