// Reads and writes `.msgpack` files, which hold the frames of one encoded value as a msgpack list of
// binaries. Large frames are written without copying, and can be located without being read.
//
// Use `writeFrames` and `readFrames` for a whole file, and `readStart`, `locateFrames` and `readPart` to read only some
// of it. `publishRecord` writes any record of a run, in any format.

import { closeSync, openSync, readSync } from "node:fs";
import { type PublishedFile, type PublishOptions, publishBytes, readInto } from "@acme/hdf5";
import { statOpened } from "@acme/runtime/files";
import { totalBytes } from "@acme/runtime/values";
import { storageLimits } from "../limits.js";

/** msgpack's type bytes for lists and binaries, by the width of their length field. */
const listTypeBytes = new Map([
  [2, 0xdc],
  [4, 0xdd],
]);
const binaryTypeBytes = new Map([
  [1, 0xc4],
  [2, 0xc5],
  [4, 0xc6],
]);
/** A list of up to 15 entries has its length in this byte. */
const shortListMark = 0x90;

/** @throws RangeError if the length is too large for msgpack */
function header(marks: ReadonlyMap<number, number>, length: number): Buffer {
  if (marks === listTypeBytes && length < 16) return Buffer.of(shortListMark + length);
  const [width, mark] = [...marks].find(([bytes]) => length < 256 ** bytes) ?? [];
  if (width === undefined) throw new RangeError(`it has an array of ${length} bytes, above 4 GiB`);
  const bytes = Buffer.alloc(1 + width, mark);
  bytes.writeUIntBE(length, 1, width);
  return bytes;
}

/** Returns the content of a frame file as a list of buffers. */
export function frameParts(frames: readonly Uint8Array[]): Uint8Array[] {
  const framed = frames.flatMap((frame) => [header(binaryTypeBytes, frame.length), frame]);
  const parts = [header(listTypeBytes, frames.length), ...framed];
  return totalBytes(parts) <= storageLimits.smallBytes ? [Buffer.concat(parts)] : parts;
}

/** The last frame of a result that Python returned as a tuple. Decoders ignore it. */
export const tupleFrame: Uint8Array = Buffer.from("acme tuple 1\n");

/** Publishes a record of a run. A small one avoids the thread pool, whose round trips cost more than its I/O. */
export function publishRecord(
  path: string,
  parts: readonly Uint8Array[],
  options: PublishOptions = {},
): Promise<PublishedFile> {
  const blocking = totalBytes(parts) <= storageLimits.smallBytes;
  return publishBytes(path, parts, { ...options, blocking });
}

/** Publishes frames durably. */
export async function writeFrames(
  path: string,
  frames: readonly Uint8Array[],
  options: PublishOptions = {},
): Promise<void> {
  await publishRecord(path, frameParts(frames), options);
}

/** All bytes of a small file, or the first ones of a larger one. */
export interface FileStart {
  readonly path: string;
  readonly bytes: Buffer;
  /** The size of the whole file. */
  readonly size: number;
  /** The offset of the content in the file at `path`. Nonzero only in a pack. */
  readonly origin: number;
}

/**
 * Reads the start of a file synchronously, which for small files is several times faster than the thread
 * pool.
 *
 * @param part - the file's range within a pack
 */
export function readStart(path: string, part?: FilePart): FileStart {
  const fd = openSync(path, "r");
  try {
    const { at: origin = 0, length: size = statOpened(fd, path).size } = part ?? {};
    const bytes = Buffer.allocUnsafe(Math.min(size, storageLimits.smallBytes));
    const bytesRead = readSync(fd, bytes, 0, bytes.length, origin);
    return { path, size, origin, bytes: bytes.subarray(0, bytesRead) };
  } finally {
    closeSync(fd);
  }
}

/** A range of a file. */
export interface FilePart {
  readonly at: number;
  readonly length: number;
}

/** @throws Error if the file ends before the range does */
export function readPart(
  { path, bytes, size, origin }: FileStart,
  { at, length }: FilePart,
): Uint8Array {
  if (at + length <= bytes.length) return bytes.subarray(at, at + length);
  if (at + length > size) throw new Error("it is truncated");
  return readInto(path, origin + at, new Uint8Array(length));
}

/**
 * Returns the range of each frame.
 *
 * @throws Error if the file is truncated or has another format
 */
export function locateFrames(file: FileStart): FilePart[] {
  let at = 0;
  const readUint = (length: number) => {
    at += length;
    return readPart(file, { at: at - length, length }).reduce((sum, byte) => sum * 256 + byte, 0);
  };
  const readLength = (marks: ReadonlyMap<number, number>) => {
    const mark = readUint(1);
    if (marks === listTypeBytes && (mark & 0xf0) === shortListMark) return mark - shortListMark;
    for (const [width, typeByte] of marks) if (mark === typeByte) return readUint(width);
    throw new Error("it is not a msgpack list of binaries");
  };
  const frames: FilePart[] = [];
  for (let remainingFrames = readLength(listTypeBytes); remainingFrames > 0; remainingFrames--) {
    const length = readLength(binaryTypeBytes);
    frames.push({ at, length });
    at += length;
  }
  if (at !== file.size)
    throw new Error(at > file.size ? "it is truncated" : "it has bytes after its end");
  return frames;
}

/** @throws errors of the file system; Error if the file is truncated or has another format */
export function readFrames(path: string, part?: FilePart): Uint8Array[] {
  const file = readStart(path, part);
  return locateFrames(file).map((frame) => readPart(file, frame));
}
