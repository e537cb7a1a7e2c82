// Finds and reads the records of a pack, a file to which many results or logs are appended. A pack may end
// with a partial record or be damaged anywhere.

import { closeSync, openSync, readSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { crc32 } from "node:zlib";
import { readInto } from "@acme/hdf5";
import { existsNow, isGone, namesIn, statOpened } from "@acme/runtime/files";
import { addTo } from "@acme/runtime/values";
import { packLimits, storageLimits } from "../limits.js";
import {
  decodeHead,
  headerBytes,
  headLength,
  isPackOf,
  type PackRecord,
  recordMagic,
} from "./pack-format.js";
import type { NewRecord, PackFolder } from "./pack-writer.js";

/** A pack as it was when it was scanned. */
export interface PackStats {
  readonly size: number;
  readonly mtimeMs: number;
}

/** The packs of a folder by name, and their records by call number. */
export interface ScannedPacks {
  readonly packs: ReadonlyMap<string, PackStats>;
  readonly byCall: ReadonlyMap<number, PackRecord[]>;
}

/** An open pack with a one-block read cache. */
class PackBytes {
  readonly size: number;
  readonly mtimeMs: number;
  readonly #fd: number;
  #start = 0;
  #block = Buffer.alloc(0);
  /** Reused, since a new block for each read would keep the garbage collector busy. */
  #memory = Buffer.allocUnsafe(packLimits.scanBytes);

  constructor(fd: number, path: string) {
    this.#fd = fd;
    ({ size: this.size, mtimeMs: this.mtimeMs } = statOpened(fd, path));
  }

  /** Returns fewer than `length` bytes at the end of the file. They are valid until the next read. */
  read(at: number, length: number): Buffer {
    if (at < this.#start || at + length > this.#start + this.#block.length) {
      if (length > this.#memory.length) this.#memory = Buffer.allocUnsafe(length);
      const count = readSync(this.#fd, this.#memory, 0, Math.max(length, packLimits.scanBytes), at);
      this.#block = this.#memory.subarray(0, count);
      this.#start = at;
    }
    return this.#block.subarray(at - this.#start, at - this.#start + length);
  }

  /** Returns the next offset at which a record might start, after a damaged one. */
  nextCandidate(damagedOffset: number): number {
    const block = this.read(damagedOffset + 1, packLimits.scanBytes);
    const magicIndex = block.indexOf(recordMagic);
    return (
      damagedOffset + 1 + (magicIndex >= 0 ? magicIndex : packLimits.scanBytes - recordMagic.length)
    );
  }
}

/**
 * Calls `onRecord` for each complete record, in the order of writing.
 *
 * @returns undefined if the pack no longer exists
 */
async function scanPack(
  { folder, runId }: PackFolder,
  pack: string,
  onRecord: (record: PackRecord) => void,
): Promise<PackStats | undefined> {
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
      if (record !== undefined && start <= file.size) onRecord(record);
      // Reading is synchronous, so yield regularly to let heartbeats go out.
      if (count % packLimits.recordsPerTurn === 0) await nextTurn();
    }
    return { size: file.size, mtimeMs: file.mtimeMs };
  } finally {
    closeSync(fd);
  }
}

/**
 * Scans all packs of a folder. If one vanishes meanwhile, the run's owner has moved its records to a new pack, so
 * the folder is listed again.
 */
export async function scanPacks(
  location: PackFolder,
  isWanted = (_record: PackRecord) => true,
): Promise<ScannedPacks> {
  for (let scans = 1; ; scans++) {
    const packs = new Map<string, PackStats>();
    const byCall = new Map<number, PackRecord[]>();
    const add = (record: PackRecord) => isWanted(record) && addTo(byCall, record.id, record);
    const names = (await namesIn(location.folder)).filter((file) => isPackOf(location.name, file));
    for (const name of names) {
      const stats = await scanPack(location, name, add);
      if (stats !== undefined) packs.set(name, stats);
    }
    if (packs.size === names.length || scans === packLimits.scans) return { packs, byCall };
  }
}

/** Returns the packs that have only records from before this revision. */
export function packsBefore({ byCall }: ScannedPacks, revision: number): string[] {
  const records = [...byCall.values()].flat();
  const later = new Set(records.flatMap((one) => (one.revision >= revision ? one.pack : [])));
  return [...new Set(records.map(({ pack }) => pack))].filter((pack) => !later.has(pack));
}

/** Whether the pack of any of these records has been deleted since it was scanned. */
export const isAnyGone = (folder: string, records: readonly PackRecord[]): boolean =>
  [...new Set(records.map(({ pack }) => pack))].some((pack) => !existsNow(join(folder, pack)));

/** Returns a record for another pack. Its data are read while it is written. */
export const copyOf = (folder: string, record: PackRecord): NewRecord => ({
  ...record,
  notes: readNotes(folder, record),
  data: readRecordData(folder, record),
});

/** @throws errors of the file system */
export function readNotes(folder: string, { pack, at, notesBytes }: PackRecord): string {
  const notes = Buffer.allocUnsafe(notesBytes);
  readInto(join(folder, pack), at - notesBytes, notes);
  return notes.toString();
}

/** Yields a record's data in pieces. Each piece is valid only until the next is requested. */
export function* readRecordData(
  folder: string,
  { pack, at, bytes }: PackRecord,
): Generator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(Math.min(bytes, storageLimits.blockBytes));
  for (let readBytes = 0; readBytes < bytes; readBytes += buffer.length) {
    yield readInto(join(folder, pack), at + readBytes, buffer.subarray(0, bytes - readBytes));
  }
}

/**
 * Whether a record's data matches its checksum.
 *
 * @throws errors of the file system
 */
export async function isIntact(folder: string, record: PackRecord): Promise<boolean> {
  let sum = 0;
  for (const piece of readRecordData(folder, record)) {
    sum = crc32(piece, sum);
    if (piece.length > storageLimits.smallBytes) await nextTurn();
  }
  return sum === record.crc32;
}
