// Stores spilled values, one file each in Dask's framing, in a folder that is deleted with its worker. File
// system calls are kept to a minimum, because the trip to the thread pool costs more than the I/O for most
// values.

import * as fs from "node:fs";
import { mkdir, rm, unlink } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import {
  AcmeError,
  decodeMessage,
  encodeMessage,
  FrameParser,
  frameHeader,
  Pickled,
  Serialized,
} from "@acme/protocol";
import { isOutOfSpace } from "@acme/runtime/files";
import { isOutOfFiles } from "../exec/garbage.js";
import { storeLimits } from "../limits.js";

// Use raw descriptors, because V8 discards optimized FileHandle code at every garbage collection.
const open = promisify(fs.open);
const read = promisify(fs.read);
const writev = promisify(fs.writev);
const close = promisify(fs.close);

/** A serialized value, which the store never decodes. */
export type StoredValue = Serialized | Pickled;

/** A value could not be written to or read from the spill folder. */
class SpillError extends AcmeError {
  readonly code = "SPILL_FAILED";
  readonly path: string;

  constructor(action: "write" | "read", path: string, cause: unknown) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    super(`Cannot ${action} a spilled value at ${path}: ${reason}. ${adviceFor(action, cause)}`, {
      cause,
    });
    this.path = path;
  }
}

function adviceFor(action: "write" | "read", cause: unknown): string {
  if (action === "read") return "It is lost to this worker; check the disk.";
  return isOutOfSpace(cause)
    ? "Free space there, start the worker with a --local-directory on a larger disk, or add workers."
    : "Check the folder's permissions, or start the worker with another --local-directory.";
}

/** The location and size of a spill file. */
export interface SpillFile {
  readonly path: string;
  readonly bytes: number;
}

/** One worker's spill folder. The first `write` creates it, and `removeFolder` deletes it. */
export class SpillFiles {
  readonly folder: string;
  #fileCounter = 0;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** @throws SpillError, after deleting any partial file */
  async write(value: StoredValue): Promise<SpillFile> {
    this.#fileCounter += 1;
    const path = join(this.folder, `${this.#fileCounter}.value`);
    try {
      const frames = encodeMessage([value]);
      const parts = [frameHeader(frames), ...frames];
      const descriptor = await this.#create(path);
      return { path, bytes: await writeParts(descriptor, parts).finally(() => close(descriptor)) };
    } catch (cause) {
      // Ignore cleanup errors, which would hide the write error.
      await unlink(path).catch(() => {});
      throw new SpillError("write", path, cause);
    }
  }

  /** @throws SpillError */
  async read({ path, bytes }: SpillFile): Promise<StoredValue> {
    try {
      const descriptor = await openWithRetry(path, "r");
      return await readValue(descriptor, bytes).finally(() => close(descriptor));
    } catch (cause) {
      throw new SpillError("read", path, cause);
    }
  }

  remove({ path }: SpillFile): Promise<void> {
    return unlink(path).catch(throwUnlessMissing);
  }

  removeFolder(): Promise<void> {
    return rm(this.folder, { recursive: true, force: true });
  }

  /** Creates a file. The folder is created on first use, and again if a cleanup job has deleted it. */
  async #create(path: string): Promise<number> {
    try {
      return await openWithRetry(path, "wx");
    } catch (error) {
      throwUnlessMissing(error);
      await mkdir(this.folder, { recursive: true, mode: 0o700 });
      return openWithRetry(path, "wx");
    }
  }
}

function throwUnlessMissing(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}

/**
 * Opens a file, retrying while descriptors are exhausted. A brief shortage must not lose a value or block
 * spilling.
 */
async function openWithRetry(path: string, flags: "r" | "wx"): Promise<number> {
  const deadlineMs = performance.now() + storeLimits.openMs;
  for (;;) {
    try {
      return await open(path, flags, 0o600);
    } catch (error) {
      if (!isOutOfFiles(error) || performance.now() > deadlineMs) throw error;
      await sleep(storeLimits.openRetryMs);
    }
  }
}

/** Writes all parts and returns their size. A nearly full disk accepts a short write, and fails on the next. */
async function writeParts(descriptor: number, parts: readonly Uint8Array[]): Promise<number> {
  const bytes = parts.reduce((sum, { byteLength }) => sum + byteLength, 0);
  for (let writtenBytes = 0; writtenBytes < bytes; ) {
    const next = sliceParts(parts, writtenBytes, writtenBytes + storeLimits.callBytes);
    writtenBytes += (await writev(descriptor, next)).bytesWritten;
  }
  return bytes;
}

/** Returns views of the range from `start` to `end` in the concatenated parts. */
function sliceParts(parts: readonly Uint8Array[], start: number, end: number): Uint8Array[] {
  const views: Uint8Array[] = [];
  let offset = 0;
  for (const part of parts) {
    const view = part.subarray(Math.max(0, start - offset), Math.max(0, end - offset));
    if (view.byteLength > 0) views.push(view);
    offset += part.byteLength;
  }
  return views;
}

/** A pool of read buffers, with one for each concurrent read. */
const freeChunks: Uint8Array[] = [];

/** Reads a value. Large frames go directly into their final buffers, to avoid the memory cost of a copy. */
async function readValue(descriptor: number, bytes: number): Promise<StoredValue> {
  let value: unknown;
  const parser = new FrameParser({
    onMessage: (frames) => {
      [value] = decodeMessage(frames) as unknown[];
    },
    allocate: (length) => new Uint8Array(new SharedArrayBuffer(length)),
  });
  const chunk = freeChunks.pop() ?? new Uint8Array(storeLimits.chunkBytes);
  for (let offset = 0; offset < bytes; ) {
    const frameBuffer = parser.want()?.subarray(0, storeLimits.callBytes);
    const target = frameBuffer ?? chunk;
    const { bytesRead } = await read(descriptor, target, 0, target.byteLength, offset);
    if (bytesRead === 0) throw new Error(`the file has ${offset} of its ${bytes} bytes`);
    if (frameBuffer === undefined) parser.push(chunk.subarray(0, bytesRead));
    else parser.filled(bytesRead);
    offset += bytesRead;
  }
  freeChunks.push(chunk);
  if (value instanceof Serialized || value instanceof Pickled) return value;
  throw new Error("the file holds no value");
}
