// Spilled values on disk: one file for each, in dask's framing, in a folder that belongs to one worker
// process and is removed with it. Each call of the file system is a trip to another thread, which costs
// more than the bytes of most values: so there are few of them.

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

// With descriptors: V8 throws away what it has compiled for a FileHandle at each collection of garbage.
const open = promisify(fs.open);
const read = promisify(fs.read);
const writev = promisify(fs.writev);
const close = promisify(fs.close);

/** A value as bytes that nobody here opens. */
export type StoredValue = Serialized | Pickled;

/** A value could not be written to or read from the spill folder. */
class SpillError extends AcmeError {
  readonly code = "SPILL_FAILED";
  readonly path: string;

  constructor(action: "write" | "read", path: string, cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    super(`Cannot ${action} a spilled value at ${path}: ${why}. ${remedy(action, cause)}`, {
      cause,
    });
    this.path = path;
  }
}

function remedy(action: "write" | "read", cause: unknown): string {
  if (action === "read") return "It is lost to this worker; check the disk.";
  return isOutOfSpace(cause)
    ? "Free space there, start the worker with a --local-directory on a larger disk, or add workers."
    : "Check the folder's permissions, or start the worker with another --local-directory.";
}

/** Where a spilled value lies. */
export interface SpillFile {
  readonly path: string;
  readonly bytes: number;
}

export class SpillFiles {
  readonly folder: string;
  #last = 0;

  constructor(folder: string) {
    this.folder = folder;
  }

  /** @throws SpillError; nothing is left behind then */
  async write(value: StoredValue): Promise<SpillFile> {
    this.#last += 1;
    const path = join(this.folder, `${this.#last}.value`);
    try {
      const frames = encodeMessage([value]);
      const parts = [frameHeader(frames), ...frames];
      const descriptor = await this.#create(path);
      return { path, bytes: await writeParts(descriptor, parts).finally(() => close(descriptor)) };
    } catch (cause) {
      // What matters is why it could not be written, not why nothing can be removed.
      await unlink(path).catch(() => {});
      throw new SpillError("write", path, cause);
    }
  }

  /** @throws SpillError */
  async read({ path, bytes }: SpillFile): Promise<StoredValue> {
    try {
      const descriptor = await openWhenFree(path, "r");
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

  /** The folder is missing at first, and after somebody has cleaned the disk. */
  async #create(path: string): Promise<number> {
    try {
      return await openWhenFree(path, "wx");
    } catch (error) {
      throwUnlessMissing(error);
      await mkdir(this.folder, { recursive: true, mode: 0o700 });
      return openWhenFree(path, "wx");
    }
  }
}

function throwUnlessMissing(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}

/** That a task holds all descriptors for a moment is no reason to give up a value, or the disk. */
async function openWhenFree(path: string, flags: "r" | "wx"): Promise<number> {
  const untilMs = performance.now() + storeLimits.openMs;
  for (;;) {
    try {
      return await open(path, flags, 0o600);
    } catch (error) {
      if (!isOutOfFiles(error) || performance.now() > untilMs) throw error;
      await sleep(storeLimits.openRetryMs);
    }
  }
}

/** A disk that runs full takes a part, and fails at the next call. @returns how many bytes they have */
async function writeParts(descriptor: number, parts: readonly Uint8Array[]): Promise<number> {
  const bytes = parts.reduce((sum, { byteLength }) => sum + byteLength, 0);
  for (let written = 0; written < bytes; ) {
    const next = between(parts, written, written + storeLimits.callBytes);
    written += (await writev(descriptor, next)).bytesWritten;
  }
  return bytes;
}

/** Views of the bytes from `start` up to `end`, counted through all parts. */
function between(parts: readonly Uint8Array[], start: number, end: number): Uint8Array[] {
  const views: Uint8Array[] = [];
  let at = 0;
  for (const part of parts) {
    const view = part.subarray(Math.max(0, start - at), Math.max(0, end - at));
    if (view.byteLength > 0) views.push(view);
    at += part.byteLength;
  }
  return views;
}

/** One for each read that was under way at the same time. */
const freeChunks: Uint8Array[] = [];

/** Large frames are read to where they stay: a copy would count against the memory limit. */
async function readValue(descriptor: number, bytes: number): Promise<StoredValue> {
  let value: unknown;
  const parser = new FrameParser({
    onMessage: (frames) => {
      [value] = decodeMessage(frames) as unknown[];
    },
    allocate: (length) => new Uint8Array(new SharedArrayBuffer(length)),
  });
  const chunk = freeChunks.pop() ?? new Uint8Array(storeLimits.chunkBytes);
  for (let at = 0; at < bytes; ) {
    const wanted = parser.want()?.subarray(0, storeLimits.callBytes);
    const target = wanted ?? chunk;
    const { bytesRead } = await read(descriptor, target, 0, target.byteLength, at);
    if (bytesRead === 0) throw new Error(`the file has ${at} of its ${bytes} bytes`);
    if (wanted === undefined) parser.push(chunk.subarray(0, bytesRead));
    else parser.filled(bytesRead);
    at += bytesRead;
  }
  freeChunks.push(chunk);
  if (value instanceof Serialized || value instanceof Pickled) return value;
  throw new Error("the file holds no value");
}
