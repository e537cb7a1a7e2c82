// Hashes large files. `hashWhole` reads all of one, and `HashBudget` does so as far as a given time allows. A file that
// would take too long is compared by a hash of evenly spaced blocks ("samples").
import { createHash } from "node:crypto";
import { closeSync, openSync, readSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { rerunLimits } from "../limits.js";
import { type FileStamp, isUntouched } from "../model/file-versions.js";
import { stampOf } from "./file-stamp.js";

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

/**
 * Returns a version with its hash and samples, or undefined if the file is unreadable or is another version by then.
 *
 * @param goesOn - told the size and reading time of each chunk; false gives up
 */
export async function hashWhole(
  path: string,
  version: FileStamp,
  goesOn: (bytes: number, ms: number) => boolean = () => true,
): Promise<FileStamp | undefined> {
  const isThatVersion = () => isUntouched(version, stampOf(path));
  if (!isThatVersion()) return undefined;
  const content = createHash("sha256");
  const chunk = Buffer.allocUnsafe(Math.min(version.bytes, rerunLimits.hashChunkBytes));
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    for (let at = 0; at < version.bytes; ) {
      const startMs = performance.now();
      const bytes = readSync(descriptor, chunk, 0, chunk.length, at);
      content.update(chunk.subarray(0, bytes));
      at += bytes;
      const mayGoOn = goesOn(bytes, performance.now() - startMs) && bytes > 0;
      if (!mayGoOn && at < version.bytes) return undefined;
      await nextTurn();
    }
    const samples = version.bytes > sampledBytes ? hashSamples(path, version.bytes) : undefined;
    return isThatVersion() ? { ...version, sha256: content.digest("hex"), samples } : undefined;
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

/** Time that may be spent on hashing. It measures the speed, so that it does not begin what it cannot finish. */
export class HashBudget {
  #leftMs = 0;
  // The assumed speed counts like one chunk that has been read.
  #readBytes: number = rerunLimits.hashChunkBytes;
  #readMs = rerunLimits.hashChunkBytes / rerunLimits.hashedBytesPerMs;

  add(ms: number): void {
    this.#leftMs = Math.min(this.#leftMs + ms, rerunLimits.longestHashingMs);
  }

  /** Returns the files for which there was time, with their hashes. The smallest go first. */
  async hash(
    files: Iterable<readonly [path: string, version: FileStamp]>,
  ): Promise<[path: string, hashed: FileStamp][]> {
    const hashes: [string, FileStamp][] = [];
    for (const [path, version] of [...files].sort(([, a], [, b]) => a.bytes - b.bytes)) {
      if ((version.bytes * this.#readMs) / this.#readBytes > this.#leftMs) break;
      const hashed = await hashWhole(path, version, (bytes, ms) => {
        this.#readBytes += bytes;
        this.#readMs += ms;
        this.#leftMs -= ms;
        return this.#leftMs > 0;
      });
      if (hashed !== undefined) hashes.push([path, hashed]);
    }
    return hashes;
  }
}
