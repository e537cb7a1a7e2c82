// The write loop: puts a list of byte blocks on the disk, checking every count, without copying.
// It knows open files, nothing of HDF5 or of names.
import {
  closeSync,
  fdatasync,
  fsyncSync,
  linkSync,
  openSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
  writevSync,
} from "node:fs";
import { link, open, rename, stat, unlink } from "node:fs/promises";
import { hostname } from "node:os";
import { basename } from "node:path";
import { pid } from "node:process";
import { crc32 } from "node:zlib";
import { Hdf5Error, systemCode } from "./errors.js";
import type { Part } from "./file-body.js";
import { TEMPORARY_NAMES_MAX, WRITE_CALL_MAX_BYTES, WRITE_PIECES_MAX } from "./limits.js";

export interface Written {
  readonly bytes: number;
  readonly crc32: number;
}

/** Writes all parts at the end of what `handle` wrote before. */
export async function writeParts(
  handle: Pick<OpenFile, "writev">,
  parts: readonly Part[],
): Promise<Written> {
  let bytes = 0;
  let sum = 0;
  const write = async (blocks: readonly Uint8Array[]) => {
    for (const batch of batches(blocks)) {
      for (const piece of batch) {
        sum = crc32(piece, sum);
        bytes += piece.length;
      }
      await writeBatch(handle, batch);
    }
  };
  let from = 0;
  for (const [at, part] of parts.entries()) {
    if (part instanceof Uint8Array) continue;
    await write(parts.slice(from, at) as Uint8Array[]);
    const end = bytes + part.length;
    for await (const block of part.blocks()) await write([block]);
    if (bytes !== end)
      throw new Error(`${bytes - end + part.length} bytes came, not ${part.length}`);
    from = at + 1;
  }
  await write(parts.slice(from) as Uint8Array[]);
  return { bytes, crc32: sum };
}

async function writeBatch(
  handle: Pick<OpenFile, "writev">,
  batch: readonly Uint8Array[],
): Promise<void> {
  let rest = batch;
  while (rest.length > 0) {
    const { bytesWritten } = await handle.writev(rest);
    if (bytesWritten === 0) throw new Error("the system wrote 0 bytes");
    rest = after(rest, bytesWritten);
  }
}

/** What is left of `pieces` once their first `count` bytes are gone. */
function after(pieces: readonly Uint8Array[], count: number): Uint8Array[] {
  let skipped = 0;
  let first = 0;
  while (first < pieces.length && skipped + pieces[first]!.length <= count) {
    skipped += pieces[first++]!.length;
  }
  const rest = pieces.slice(first);
  if (rest.length > 0) rest[0] = rest[0]!.subarray(count - skipped);
  return rest;
}

/** Groups parts into batches one system call can take; large parts are cut, never copied. */
function* batches(parts: readonly Uint8Array[]): Generator<Uint8Array[]> {
  let batch: Uint8Array[] = [];
  let room = WRITE_CALL_MAX_BYTES;
  for (const part of parts) {
    for (let from = 0; from < part.length; ) {
      const piece = part.subarray(from, from + room);
      batch.push(piece);
      from += piece.length;
      room -= piece.length;
      if (room > 0 && batch.length < WRITE_PIECES_MAX) continue;
      yield batch;
      batch = [];
      room = WRITE_CALL_MAX_BYTES;
    }
  }
  if (batch.length > 0) yield batch;
}

// The calls that publication makes to the operating system, in two kinds: in the background, so that
// the thread goes on, or in the thread, which waits but pays for no hand-over. What is published,
// and in which order, is not known here.

export type Maybe<T> = T | Promise<T>;

/**
 * Goes on with what a call gives or throws: at once after a blocking one. In a thread that has an
 * AsyncLocalStorage, node 20 runs hooks for each promise: a tenth of a map of small files.
 */
export function afterCall<T, R>(
  call: () => Maybe<T>,
  next: (value: T) => R,
  failed: (error: unknown) => Maybe<R>,
): Maybe<R> {
  let value: Maybe<T>;
  try {
    value = call();
  } catch (error) {
    return failed(error);
  }
  return isLater(value) ? value.then(next, failed) : next(value);
}

/** Not by its class: libraries replace `Promise`, which async functions go on making. */
const isLater = <T>(value: Maybe<T>): value is Promise<T> =>
  typeof (value as Partial<Promise<T>> | undefined)?.then === "function";

/** What is identical for two names of one file. */
interface FileId {
  readonly ino: number;
  readonly dev: number;
}

export interface OpenFile {
  writev(pieces: readonly Uint8Array[]): Maybe<{ readonly bytesWritten: number }>;
  sync(): Maybe<void>;
  close(): Maybe<void>;
}

/** Written in the thread, flushed beside it. */
export interface FlushedFile extends OpenFile {
  /** Writes what one call of the system can take. */
  writeWhole(bytes: Uint8Array): Written;
  /** Several at once wait for one and the same transaction of a journaling file system. */
  syncBeside(done: (error: Error | null) => void): void;
  close(): void;
}

export interface FileCalls<F extends OpenFile = OpenFile> {
  open(path: string, flags: "wx" | "r"): Maybe<F>;
  link(from: string, to: string): Maybe<void>;
  rename(from: string, to: string): Maybe<void>;
  unlink(path: string): Maybe<void>;
  stat(path: string): Maybe<FileId>;
}

export const backgroundCalls: FileCalls = { open, link, rename, unlink, stat };

export const blockingCalls: FileCalls<FlushedFile> = {
  open: (path, flags) => {
    const fd = openSync(path, flags);
    return {
      writev: (pieces) => ({ bytesWritten: writevSync(fd, pieces) }),
      sync: () => fsyncSync(fd),
      writeWhole: (bytes) => {
        writeFileSync(fd, bytes);
        return { bytes: bytes.length, crc32: crc32(bytes) };
      },
      syncBeside: (done) => fdatasync(fd, done),
      close: () => closeSync(fd),
    };
  },
  link: linkSync,
  rename: renameSync,
  unlink: unlinkSync,
  stat: statSync,
};

// Names and life of the temporary files that results are written to before they get their name.
// Must not know what is written to them; flushing and renaming is left to publish-file.ts.

export interface TemporaryFile<F extends OpenFile = OpenFile> {
  readonly path: string;
  readonly handle: F;
}

/**
 * Whether a file name (without folder) is that of a temporary file of {@link publishFile}. One
 * that no process writes any more is left from a crash and may be deleted.
 *
 * @param name - base name of a file
 * @example
 * isTemporaryName(".f_0.h5.node7.4711.1.tmp"); // true
 */
export function isTemporaryName(name: string): boolean {
  return /^\..+\.[0-9]+\.[^.]+\.tmp$/.test(name);
}

/** Opens a file beside `finalPath` that nobody else has. */
export function openTemporary<F extends OpenFile>(
  finalPath: string,
  attempt: number | string,
  calls: FileCalls<F>,
): Maybe<TemporaryFile<F>> {
  if (!/^[\w-]+$/.test(`${attempt}`)) {
    throw new Hdf5Error(
      "invalid-option",
      `"${attempt}" cannot name an attempt; use a whole number or letters, digits, "_" and "-"`,
      { attempt },
    );
  }
  const name = basename(finalPath);
  const folder = finalPath.slice(0, finalPath.lastIndexOf(name));
  const stem = `${folder}.${name}.${hostname()}.${pid}.${attempt}`;
  const tryName = (i: number): Maybe<TemporaryFile<F>> => {
    const path = i === 1 ? `${stem}.tmp` : `${stem}-${i}.tmp`;
    const failed = (error: unknown) => {
      // A file of this name is either stale, of a process that had our id, or being written by
      // another thread of ours: it is never ours to touch.
      if (systemCode(error) !== "EEXIST" || i === TEMPORARY_NAMES_MAX) throw error;
      return tryName(i + 1);
    };
    return afterCall(
      () => calls.open(path, "wx"),
      (handle) => ({ path, handle }),
      failed,
    );
  };
  return tryName(1);
}

// What is thrown when a file cannot be written: what happened, to which file, and what to do about it.
// What was tried is not known here.

const DISK_FULL = new Set(["ENOSPC", "EDQUOT"]);

/** What encoding threw stays as it is. */
export function writeError(path: string, bytes: number, error: unknown): Hdf5Error {
  if (error instanceof Hdf5Error) return error;
  const system = systemCode(error);
  const fields = { path, bytes, systemCode: system };
  if (DISK_FULL.has(system)) {
    const message = `no room for the ${bytes} bytes of ${path} (${system}); free space or quota`;
    return new Hdf5Error("disk-full", `${message} and run the task again`, fields, error);
  }
  const reason = error instanceof Error ? error.message : String(error);
  return new Hdf5Error(
    "write-failed",
    `could not write ${path}: ${reason}; check that its folder exists and is writable`,
    fields,
    error,
  );
}
