// The records of a pack: a file to which one writer appends results or logs. Each record is a header, notes
// as JSON, and data. The layout is documented in docs/reference/run-folder.md. Reads and writes no files.
import { crc32 } from "node:zlib";
import type { WrittenResult } from "../files/result-files.js";

export const recordMark: Buffer = Buffer.from("ACMP");

/** Where the fields of a header begin; all are unsigned and little-endian. */
const field = { headCrc: 4, id: 8, revision: 12, time: 16, bytes: 22, crc: 28, notes: 32 } as const;

export const headerBytes = 36;

/** Of the fields `time` and `bytes`. */
const wideBytes = 6;

/** What the header of a record says. */
export interface RecordHead {
  /** The number of the call. */
  readonly id: number;
  /** Of the plan under which the call was made. */
  readonly revision: number;
  readonly timeMs: number;
  /** Size and CRC-32 of the data. */
  readonly bytes: number;
  readonly crc32: number;
}

/** A record whose header and notes are intact. Its data may not be. */
export interface PackRecord extends RecordHead {
  /** Name of the pack in its folder. */
  readonly pack: string;
  /** Where its data begin; the notes end there. */
  readonly at: number;
  readonly notesBytes: number;
}

/** The notes of a result. Its data are the file that the call would have had, followed by those in `apart`. */
export interface ResultNotes
  extends Omit<WrittenResult, "packed" | "small" | "content" | "isRows"> {
  readonly apartBytes?: readonly number[] | undefined;
}

/**
 * The checksum also covers the run and the record's own position, so that neither a pack of another run nor
 * one that a call has returned as its result is taken for records.
 */
const headCrc = (head: Buffer, runId: string, start: number): number =>
  crc32(head.subarray(field.id), crc32(`${runId} ${start}`));

/** Header and notes of a record that begins at `start`. */
export function encodeHead(head: RecordHead, notes: string, runId: string, start: number): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + Buffer.byteLength(notes));
  recordMark.copy(bytes);
  bytes.writeUInt32LE(head.id, field.id);
  bytes.writeUInt32LE(head.revision, field.revision);
  bytes.writeUIntLE(head.timeMs, field.time, wideBytes);
  bytes.writeUIntLE(head.bytes, field.bytes, wideBytes);
  bytes.writeUInt32LE(head.crc32, field.crc);
  bytes.writeUInt32LE(bytes.length - headerBytes, field.notes);
  bytes.write(notes, headerBytes);
  bytes.writeUInt32LE(headCrc(bytes, runId, start), field.headCrc);
  return bytes;
}

/** Of header and notes together, by a header that is not checked yet; undefined if it is none. */
export function headLength(header: Buffer): number | undefined {
  const isMarked = header.length === headerBytes && header.indexOf(recordMark) === 0;
  return isMarked ? headerBytes + header.readUInt32LE(field.notes) : undefined;
}

/** @param head - header and notes @returns undefined if they are damaged */
export function decodeHead(
  head: Buffer,
  place: { readonly runId: string; readonly pack: string },
  start: number,
): PackRecord | undefined {
  if (head.readUInt32LE(field.headCrc) !== headCrc(head, place.runId, start)) return undefined;
  return {
    pack: place.pack,
    at: start + head.length,
    notesBytes: head.length - headerBytes,
    id: head.readUInt32LE(field.id),
    revision: head.readUInt32LE(field.revision),
    timeMs: head.readUIntLE(field.time, wideBytes),
    bytes: head.readUIntLE(field.bytes, wideBytes),
    crc32: head.readUInt32LE(field.crc),
  };
}

/** `f.3fa85f6457174562.pack`. @param mark - 16 hexadecimal digits that no other writer has */
export const packFile = (name: string, mark: string): string => `${name}.${mark}.pack`;

/** @param name - of the function in file names */
export const isPackOf = (name: string, file: string): boolean =>
  file.startsWith(`${name}.`) && /^[0-9a-f]{16}\.pack$/.test(file.slice(name.length + 1));
