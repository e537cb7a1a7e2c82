// The low-level file I/O of publish-file.ts. `writeParts` writes a list of byte blocks to an open file without
// copying them, and continues after short writes. The second half of the file defines `FileCalls` (open, link,
// rename and so on) in blocking and asynchronous variants.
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
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { copyInKernel } from "@acme/runtime";
import type { Part } from "../encode/file-body.js";
import {
  FLUSH_AHEAD_BYTES,
  SHARED_MIN_BYTES,
  STREAM_BUFFER_BYTES,
  WRITE_CALL_MAX_BYTES,
  WRITE_PIECES_MAX,
} from "../limits.js";
import { type CopyFrom, copyRange, type FileRange, readInto } from "./file-range.js";

export interface WriteResult {
  readonly bytes: number;
  readonly crc32: number;
}

/**
 * Writes all parts at the handle's current position.
 *
 * @param checksums - if false, `crc32` is 0 and the kernel may copy ranges of other files directly
 */
export async function writeParts(
  handle: Pick<OpenFile, "writev" | "copyFrom" | "skip">,
  parts: readonly Part[],
  checksums = true,
): Promise<WriteResult> {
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
  const copy = async (range: FileRange, copyBuffer: Uint8Array) => {
    const { path, at, length } = range;
    const copyFrom = checksums || length < SHARED_MIN_BYTES ? undefined : handle.copyFrom;
    let copied = handle.skip?.(range) ? length : 0;
    if (copied === 0 && copyFrom !== undefined) copied = await copyRange(range, copyFrom);
    bytes += copied;
    for (let done = copied; done < length; done += copyBuffer.length) {
      await write([readInto(path, at + done, copyBuffer.subarray(0, length - done))]);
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
      throw new Error(`got ${bytes - end + part.length} bytes instead of ${part.length}`);
    from = at + 1;
  }
  await write(parts.slice(from) as Uint8Array[]);
  return { bytes, crc32: sum };
}

/** Flushes a file while it is written. Otherwise the kernel buffers gigabytes until the final sync. */
export class BackgroundFlush {
  readonly #sync: OpenFile["sync"];
  #unflushedBytes = 0;
  #flushing: Promise<void> | undefined;
  /** Remembered, because the kernel reports a failed flush only once. */
  #failure: { readonly error: unknown } | undefined;

  constructor(sync: OpenFile["sync"]) {
    this.#sync = sync;
  }

  /** Wraps a way to write to the file, so that its bytes count, and `sync` reports earlier failures. */
  watch(handle: Omit<OpenFile, "sync">): OpenFile {
    return {
      writev: async (pieces) => {
        const written = await handle.writev(pieces);
        this.#onWritten(written.bytesWritten);
        return written;
      },
      copyFrom: async (range) => {
        const copied = (await handle.copyFrom?.(range)) ?? 0;
        this.#onWritten(copied);
        return copied;
      },
      sync: async () => {
        await this.#flushing;
        await this.#flush();
        if (this.#failure !== undefined) throw this.#failure.error;
      },
      close: () => handle.close(),
    };
  }

  #onWritten(bytes: number): void {
    this.#unflushedBytes += bytes;
    if (this.#unflushedBytes < FLUSH_AHEAD_BYTES) return;
    this.#flushing ??= this.#flush().finally(() => {
      this.#flushing = undefined;
    });
  }

  async #flush(): Promise<void> {
    this.#unflushedBytes = 0;
    try {
      await this.#sync();
    } catch (error) {
      this.#failure ??= { error };
    }
  }
}

/** Wraps a file so that it is flushed during writing. */
export const withBackgroundFlush = (handle: OpenFile): OpenFile =>
  new BackgroundFlush(() => handle.sync()).watch(handle);

async function writeBatch(
  handle: Pick<OpenFile, "writev">,
  batch: readonly Uint8Array[],
): Promise<void> {
  let rest = batch;
  while (rest.length > 0) {
    const { bytesWritten } = await handle.writev(rest);
    if (bytesWritten === 0) throw new Error("the system wrote 0 bytes");
    rest = skipBytes(rest, bytesWritten);
  }
}

/** Returns `pieces` without their first `count` bytes. */
function skipBytes(pieces: readonly Uint8Array[], count: number): Uint8Array[] {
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
  let remainingBytes = WRITE_CALL_MAX_BYTES;
  for (const part of parts) {
    for (let from = 0; from < part.length; ) {
      const piece = part.subarray(from, from + remainingBytes);
      batch.push(piece);
      from += piece.length;
      remainingBytes -= piece.length;
      if (remainingBytes > 0 && batch.length < WRITE_PIECES_MAX) continue;
      yield batch;
      batch = [];
      remainingBytes = WRITE_CALL_MAX_BYTES;
    }
  }
  if (batch.length > 0) yield batch;
}

// File operations come in two variants. Background calls use the thread pool and return promises. Blocking
// calls return plain values and avoid the pool's overhead.

export type MaybePromise<T> = T | Promise<T>;

/**
 * Passes a call's result to `next` or its error to `onError`, synchronously if the call is blocking.
 * Promises are avoided because Node 20 runs hooks for each one when an AsyncLocalStorage is active, which
 * takes a tenth of the time of a map that writes small files.
 */
export function afterCall<T, R>(
  call: () => MaybePromise<T>,
  next: (value: T) => R,
  onError: (error: unknown) => MaybePromise<R>,
): MaybePromise<R> {
  let value: MaybePromise<T>;
  try {
    value = call();
  } catch (error) {
    return onError(error);
  }
  return isPromise(value) ? value.then(next, onError) : next(value);
}

/** Avoids `instanceof`: libraries may replace the global `Promise`, but async functions return the native kind. */
const isPromise = <T>(value: MaybePromise<T>): value is Promise<T> =>
  typeof (value as Partial<Promise<T>> | undefined)?.then === "function";

/** Identifies a file independently of its name. */
interface FileId {
  /** A bigint, because Lustre's inode numbers are too large to be exact as doubles. */
  readonly ino: bigint;
  readonly dev: bigint;
}

export interface OpenFile {
  writev(pieces: readonly Uint8Array[]): MaybePromise<{ readonly bytesWritten: number }>;
  readonly copyFrom?: CopyFrom;
  /** Moves past a range if the file has it at its position already, and returns whether it did. */
  readonly skip?: (range: FileRange) => boolean;
  sync(): MaybePromise<void>;
  close(): MaybePromise<void>;
}

/** A file that is written synchronously and can be flushed in the background. */
export interface BlockingFile extends OpenFile {
  /** Writes a block that fits in one system call. */
  writeWhole(bytes: Uint8Array): WriteResult;
  /** Returns a writer that starts at `position` and does not move the file's own offset. */
  from(position: number): Pick<OpenFile, "writev">;
  size(): number;
  /** Flushes in the background. On a journaling file system, concurrent flushes share one transaction. */
  syncInBackground(done: (error: Error | null) => void): void;
  close(): void;
}

export interface FileCalls<F extends OpenFile = OpenFile> {
  open(path: string, flags: "wx" | "r" | "r+", mode?: number): MaybePromise<F>;
  link(from: string, to: string): MaybePromise<void>;
  rename(from: string, to: string): MaybePromise<void>;
  unlink(path: string): MaybePromise<void>;
  stat(path: string): MaybePromise<FileId>;
}

async function openInBackground(path: string, flags: string, mode?: number): Promise<OpenFile> {
  const handle = await open(path, flags, mode);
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

export const blockingCalls: FileCalls<BlockingFile> = {
  open: (path, flags, mode) => {
    const fd = openSync(path, flags, mode);
    return {
      writev: (pieces) => ({ bytesWritten: writevSync(fd, pieces) }),
      sync: () => fsyncSync(fd),
      writeWhole: (bytes) => {
        writeFileSync(fd, bytes);
        return { bytes: bytes.length, crc32: crc32(bytes) };
      },
      from: (position) => writerFrom(fd, position),
      size: () => fstatSync(fd).size,
      syncInBackground: (done) => fdatasync(fd, done),
      close: () => closeSync(fd),
    };
  },
  link: linkSync,
  rename: renameSync,
  unlink: unlinkSync,
  stat: (path) => statSync(path, { bigint: true }),
};

/** Blocks except for flushes, which are the slow part and are cheaper if they overlap. */
export const blockingExceptFlushes: FileCalls = {
  ...blockingCalls,
  open: (path, flags, mode) => {
    const handle = blockingCalls.open(path, flags, mode) as BlockingFile;
    return { ...handle, sync: promisify(handle.syncInBackground) };
  },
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
