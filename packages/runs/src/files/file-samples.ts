// Detects changes in a file that is too large to read whole, by hashing evenly spaced blocks of it ("samples").
import { createHash } from "node:crypto";
import { closeSync, openSync, readSync } from "node:fs";
import { rerunLimits } from "../limits.js";

const { sampleCount, sampleBytes } = rerunLimits;

/** A file of up to this size costs no more to read whole. */
export const sampledBytes = sampleCount * sampleBytes;

/**
 * The blocks include the start, the middle and the end.
 *
 * @throws errors of the file system
 */
export function hashSamples(path: string, fileBytes: number): string {
  const samples = createHash("sha256");
  const block = Buffer.allocUnsafe(sampleBytes);
  const descriptor = openSync(path, "r");
  try {
    for (let k = 0; k < sampleCount; k++) {
      const at = Math.floor(((fileBytes - sampleBytes) * k) / (sampleCount - 1));
      samples.update(block.subarray(0, readSync(descriptor, block, 0, sampleBytes, at)));
    }
  } finally {
    closeSync(descriptor);
  }
  return samples.digest("base64url");
}
