// Before a call overwrites or removes a file, it appends a note to that file's log, which all workers of a session
// share; `core/read-back.ts` explains why. `OverwriteLogs` reads and writes these logs, in the format of
// `native/overwrites.h`. A log is named by a hash of the file's path, and has four 64-bit numbers per note.
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  realpathSync,
  writeSync,
} from "node:fs";
import { hostname } from "node:os";
import { basename, dirname, join } from "node:path";
import { statOf } from "@acme/changes/records";
import { isOnLocalDisk, systemErrorCode } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { overwriteLimits } from "../../limits.js";
import type { Content, Note } from "./core/read-back.js";

const noteBytes = 32;
/** These must equal the library's. */
const blockBytes = 4096;
const maxBlocks = 1024;

/** FNV-1a, which the library can compute without any dependency. */
function continueHash(start: number, bytes: Uint8Array): number {
  let hash = start;
  for (let at = 0; at < bytes.length; at++)
    hash = Math.imul(hash ^ (bytes[at] as number), 16777619);
  return hash >>> 0;
}

export const hostHash = (): number => continueHash(0, Buffer.from(hostname()));

/** Returns the name of a file's log: two hashes of its path, from different start values. */
export function keyOf(realPath: string): string {
  const bytes = Buffer.from(realPath);
  const half = (start: number) => continueHash(start, bytes).toString(16).padStart(8, "0");
  return half(2166136261) + half(1);
}

function withFile<T>(path: string, flags: string, use: (descriptor: number) => T): T {
  const descriptor = openSync(path, flags);
  try {
    return use(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Hashes evenly spread blocks of a large file. */
export function contentOf(path: string): Content {
  return withFile(path, "r", (descriptor) => {
    const { size } = fstatSync(descriptor);
    const blocks = Math.ceil(size / blockBytes);
    const count = Math.min(blocks, maxBlocks);
    const bytes = Buffer.allocUnsafe(blockBytes);
    let hash = 0;
    for (let at = 0; at < count; at++) {
      const block = count === blocks ? at : Math.floor((at * (blocks - 1)) / (count - 1));
      const length = readSync(descriptor, bytes, 0, blockBytes, block * blockBytes);
      hash = continueHash(hash, bytes.subarray(0, length));
    }
    return BigInt.asUintN(64, (BigInt(size) << 32n) | BigInt(hash));
  });
}

/** All methods throw errors of the file system. */
export class OverwriteLogs {
  readonly folder: string;
  /** No call of the session has written a file that is older. */
  readonly sinceMs: number;
  readonly #isLocal: boolean;

  /** @param plannedMs - by the submitter's clock. The folder's age is by the file server's */
  constructor(folder: string, plannedMs: number) {
    // In a container, the library finds the folder by its path without links.
    this.folder = orElse(
      () => join(realpathSync.native(dirname(folder)), basename(folder)),
      folder,
    );
    this.makeFolder();
    const stats = statOf(folder);
    this.#isLocal = stats !== undefined && isOnLocalDisk(folder, stats.dev);
    const startMs = Math.min(plannedMs, stats?.birthtimeMs || plannedMs);
    this.sinceMs = startMs - overwriteLimits.clockMarginMs;
  }

  /** Never throws. It makes no parents, so that a deleted run folder stays deleted. */
  makeFolder(): void {
    if (statOf(this.folder) === undefined) orElse(() => mkdirSync(this.folder), undefined);
  }

  /** Opens an entry, or returns undefined if it is missing. */
  #read<T>(name: string, use: (descriptor: number) => T): T | undefined {
    // Opening the folder makes NFS forget that it had no such entry.
    if (!this.#isLocal) withFile(this.folder, "r", () => {});
    if (!existsSync(`${this.folder}/${name}`)) return undefined;
    try {
      return withFile(`${this.folder}/${name}`, "r", use);
    } catch (error) {
      if (systemErrorCode(error) === "ENOENT") return undefined;
      throw error;
    }
  }

  length(key: string): number {
    return Math.floor((this.#read(key, (file) => fstatSync(file).size) ?? 0) / noteBytes);
  }

  /** Returns the new length. */
  append(key: string, { host, device, inode, content }: Note): number {
    return withFile(`${this.folder}/${key}`, "a", (descriptor) => {
      writeSync(descriptor, BigUint64Array.of(...[host, device, inode, content].map(BigInt)));
      return Math.floor(fstatSync(descriptor).size / noteBytes);
    });
  }

  /** Returns the first notes between two positions. */
  notes(key: string, from: number, to: number): Note[] {
    const numbers = new BigUint64Array(4 * Math.min(to - from, overwriteLimits.notesRead));
    const bytes = this.#read(key, (descriptor) =>
      readSync(descriptor, numbers, 0, numbers.byteLength, from * noteBytes),
    );
    return Array.from({ length: Math.floor((bytes ?? 0) / noteBytes) }, (_, at) => {
      const [host, device, inode, content = 0n] = numbers.subarray(4 * at);
      return { host: Number(host), device: Number(device), inode: Number(inode), content };
    });
  }

  /** Stores that calls have used a file in the same moment. */
  setRace(key: string): void {
    withFile(`${this.folder}/race-${key}`, "w", () => {});
  }

  hasRace(key: string): boolean {
    return this.#read(`race-${key}`, () => true) ?? false;
  }

  /** Stores which call has last written a path with its job's id in it. */
  setWriter(jobPath: string, call: number): void {
    withFile(`${this.folder}/job-${keyOf(jobPath)}`, "w", (file) => writeSync(file, `${call}`));
  }

  writerOf(jobPath: string): number | undefined {
    const text = this.#read(`job-${keyOf(jobPath)}`, (file) => readFileSync(file, "utf8"));
    return text ? Number(text) : undefined;
  }
}
