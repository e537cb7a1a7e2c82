// The write loop: puts a list of byte blocks on the disk, checking every count, without copying.
// It knows open files, nothing of HDF5 or of names.
import {
  closeSync,
  fdatasync,
  fstatSync,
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
import { crc32 } from "node:zlib";
import { copyInKernel } from "@acme/runtime";
import type { Part } from "./file-body.js";
import { type CopyFrom, copyRange, type FileRange, readInto } from "./file-range.js";
import {
  FLUSH_AHEAD_BYTES,
  SHARED_MIN_BYTES,
  STREAM_BUFFER_BYTES,
  WRITE_CALL_MAX_BYTES,
  WRITE_PIECES_MAX,
} from "./limits.js";

export interface Written {
  readonly bytes: number;
  readonly crc32: number;
}

/**
 * Writes all parts at the end of what `handle` wrote before.
 *
 * @param checksums - false: `crc32` is 0, and ranges of other files need not pass through this process
 */
export async function writeParts(
  handle: Pick<OpenFile, "writev" | "copyFrom">,
  parts: readonly Part[],
  checksums = true,
): Promise<Written> {
  let buffer: Uint8Array | undefined;
  let bytes = 0;
  let sum = 0;
  const write = async (blocks: readonly Uint8Array[]) => {
    for (const batch of batches(blocks)) {
      for (const piece of batch) {
        if (checksums) sum = crc32(piece, sum);
        bytes += piece.length;
      }
      await writeBatch(handle, batch);
    }
  };
  const copy = async (range: FileRange, through: Uint8Array) => {
    const { path, at, length } = range;
    const copyFrom = checksums || length < SHARED_MIN_BYTES ? undefined : handle.copyFrom;
    const copied = copyFrom === undefined ? 0 : await copyRange(range, copyFrom);
    bytes += copied;
    for (let done = copied; done < length; done += through.length) {
      await write([readInto(path, at + done, through.subarray(0, length - done))]);
    }
  };
  let from = 0;
  for (const [at, part] of parts.entries()) {
    if (part instanceof Uint8Array) continue;
    await write(parts.slice(from, at) as Uint8Array[]);
    const end = bytes + part.length;
    buffer ??= new Uint8Array(STREAM_BUFFER_BYTES);
    for await (const block of part.blocks(buffer)) {
      await ("path" in block ? copy(block, buffer) : write([block]));
    }
    if (bytes !== end)
      throw new Error(`${bytes - end + part.length} bytes came, not ${part.length}`);
    from = at + 1;
  }
  await write(parts.slice(from) as Uint8Array[]);
  return { bytes, crc32: sum };
}

/** The same file, flushed while it is written: the system would keep gigabytes until the last `sync`. */
export function flushingAhead(handle: OpenFile): OpenFile {
  let unflushed = 0;
  let flushing: Promise<void> | undefined;
  // The system reports a failed flush only once.
  let failure: { readonly error: unknown } | undefined;
  const flush = async () => {
    unflushed = 0;
    try {
      await handle.sync();
    } catch (error) {
      failure ??= { error };
    }
  };
  const wrote = (bytes: number) => {
    unflushed += bytes;
    if (unflushed < FLUSH_AHEAD_BYTES) return;
    flushing ??= flush().finally(() => {
      flushing = undefined;
    });
  };
  return {
    async writev(pieces) {
      const written = await handle.writev(pieces);
      wrote(written.bytesWritten);
      return written;
    },
    async copyFrom(range) {
      const copied = (await handle.copyFrom?.(range)) ?? 0;
      wrote(copied);
      return copied;
    },
    async sync() {
      await flushing;
      await flush();
      if (failure !== undefined) throw failure.error;
    },
    close: () => handle.close(),
  };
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
// the thread goes on, or in the thread, which waits but pays for no hand-over.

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
  /** Lustre's inode numbers are so large that neighbours are equal as doubles. */
  readonly ino: bigint;
  readonly dev: bigint;
}

export interface OpenFile {
  writev(pieces: readonly Uint8Array[]): Maybe<{ readonly bytesWritten: number }>;
  readonly copyFrom?: CopyFrom;
  sync(): Maybe<void>;
  close(): Maybe<void>;
}

/** Written in the thread, flushed beside it. */
export interface FlushedFile extends OpenFile {
  /** Writes what one call of the system can take. */
  writeWhole(bytes: Uint8Array): Written;
  /** Writes from a position on, and leaves the position of the file itself. */
  from(position: number): Pick<OpenFile, "writev">;
  size(): number;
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

async function openInBackground(path: string, flags: "wx" | "r"): Promise<OpenFile> {
  const handle = await open(path, flags);
  const copyFrom: CopyFrom = (range) => copyInKernel(range, handle.fd);
  return Object.assign(handle, { copyFrom });
}

export const backgroundCalls: FileCalls = {
  open: openInBackground,
  link,
  rename,
  unlink,
  stat: (path) => stat(path, { bigint: true }),
};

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
      from: (position) => writerFrom(fd, position),
      size: () => fstatSync(fd).size,
      syncBeside: (done) => fdatasync(fd, done),
      close: () => closeSync(fd),
    };
  },
  link: linkSync,
  rename: renameSync,
  unlink: unlinkSync,
  stat: (path) => statSync(path, { bigint: true }),
};

function writerFrom(fd: number, start: number): Pick<OpenFile, "writev"> {
  let position = start;
  return {
    writev(pieces) {
      const bytesWritten = writevSync(fd, pieces, position);
      position += bytesWritten;
      return { bytesWritten };
    },
  };
}
