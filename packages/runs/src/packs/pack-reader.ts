// Finds the records of a pack and reads them. A pack may end with a part of a record, and may be damaged
// anywhere. Which records count is not decided here.

import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { readInto } from "@acme/hdf5";
import { isGone, statOpened } from "@acme/runtime/files";
import { packLimits, storageLimits } from "../limits.js";
import { decodeHead, headerBytes, headLength, type PackRecord, recordMark } from "./pack-format.js";
import type { PackFolder } from "./pack-writer.js";

/** An open pack, of which one block is in memory. */
class PackBytes {
  readonly size: number;
  readonly mtimeMs: number;
  readonly #fd: number;
  #start = 0;
  #block = Buffer.alloc(0);

  constructor(fd: number, path: string) {
    this.#fd = fd;
    ({ size: this.size, mtimeMs: this.mtimeMs } = statOpened(fd, path));
  }

  /** Fewer bytes where the file ends. */
  read(at: number, length: number): Buffer {
    if (at < this.#start || at + length > this.#start + this.#block.length) {
      const block = Buffer.allocUnsafe(Math.max(length, packLimits.scanBytes));
      this.#block = block.subarray(0, readSync(this.#fd, block, 0, block.length, at));
      this.#start = at;
    }
    return this.#block.subarray(at - this.#start, at - this.#start + length);
  }

  /** Where a record may begin next, if the one at a position is damaged. */
  nextCandidate(after: number): number {
    const block = this.read(after + 1, packLimits.scanBytes);
    const found = block.indexOf(recordMark);
    return after + 1 + (found >= 0 ? found : packLimits.scanBytes - recordMark.length);
  }
}

/**
 * Passes on each record that is there in full length, in the order of writing.
 *
 * @returns when the pack was last modified; undefined if it is gone
 */
export async function scanPack(
  { folder, runId }: PackFolder,
  pack: string,
  take: (record: PackRecord) => void,
): Promise<number | undefined> {
  let fd: number;
  try {
    fd = openSync(join(folder, pack), "r");
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
  try {
    const file = new PackBytes(fd, join(folder, pack));
    for (let start = 0, count = 1; start + headerBytes <= file.size; count++) {
      const length = headLength(file.read(start, headerBytes)) ?? Number.POSITIVE_INFINITY;
      const fits = length <= Math.min(packLimits.headBytes, file.size - start);
      const record = fits
        ? decodeHead(file.read(start, length), { runId, pack }, start)
        : undefined;
      start = record === undefined ? file.nextCandidate(start) : record.at + record.bytes;
      if (record !== undefined && start <= file.size) take(record);
      // Files are read in this thread, which has heartbeats to send.
      if (count % packLimits.recordsPerTurn === 0) await nextTurn();
    }
    return file.mtimeMs;
  } finally {
    closeSync(fd);
  }
}

/** @throws errors of the file system */
export function notesOf(folder: string, { pack, at, notesBytes }: PackRecord): string {
  const notes = Buffer.allocUnsafe(notesBytes);
  readInto(join(folder, pack), at - notesBytes, notes);
  return notes.toString();
}

/** The data of a record in pieces, each of which is valid until the next is asked for. */
export function* dataOf(folder: string, { pack, at, bytes }: PackRecord): Generator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(Math.min(bytes, storageLimits.blockBytes));
  for (let done = 0; done < bytes; done += buffer.length) {
    yield readInto(join(folder, pack), at + done, buffer.subarray(0, bytes - done));
  }
}

/** Whether the data of a record have its checksum. @throws errors of the file system */
export async function isIntact(folder: string, record: PackRecord): Promise<boolean> {
  let sum = 0;
  for (const piece of dataOf(folder, record)) {
    sum = crc32(piece, sum);
    if (piece.length > storageLimits.smallBytes) await nextTurn();
  }
  return sum === record.crc32;
}
