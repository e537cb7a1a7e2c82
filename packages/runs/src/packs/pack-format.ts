// Encodes and decodes the records of a pack, a file to which one writer appends results or logs. A record
// consists of a header (`ACMP`, then the fields of `fieldOffsets`), JSON notes and data.
//
// - Nothing in a pack is overwritten, and nobody appends to it after its writer has died or a write has failed.
// - The data of a result are the file that the call would have had. Of a call's several results, the one with the
//   revision and checksum of its last `done` line in the journal counts, unless an intact one has a later revision.
// - The data of a log record are one piece of output, and it has no notes. `tidy` and updates join the pieces of a
//   call into a record with the notes `{"whole":true}`, which replaces all earlier ones.
// - `tidy` and updates move records to a new pack, which gets its name when it is complete. Only then do they delete
//   the old packs.
// - A record that a crash has cut short is ignored. After a damaged header, reading goes on at the next valid one.
import { crc32 } from "node:zlib";
import type { WrittenResult } from "../files/result-files.js";

export const recordMagic: Buffer = Buffer.from("ACMP");
const magicNumber = recordMagic.readUInt32LE();

/** Where the fields of a header begin; all are unsigned and little-endian. */
const fieldOffsets = {
  headCrc: 4,
  id: 8,
  revision: 12,
  time: 16,
  bytes: 22,
  crc: 28,
  notes: 32,
} as const;

export const headerBytes = 36;

/** The width of the fields `time` and `bytes`. */
const wideBytes = 6;

/** The fields of a record's header. */
export interface RecordHead {
  /** The number of the call. */
  readonly id: number;
  /** The revision under which the call ran. */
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
  /** The offset of the data, which directly follows the notes. */
  readonly at: number;
  readonly notesBytes: number;
}

/** The notes of a result record. The record's data is the result's main file, followed by the files in `apart`. */
export interface ResultNotes
  extends Omit<WrittenResult, "packed" | "small" | "content" | "isRows"> {
  readonly apartBytes?: readonly number[] | undefined;
}

/**
 * The checksum also covers the run id and the record's offset. This rejects records from another run, and
 * records nested inside a result whose value is itself a pack.
 */
const headCrc = (head: Buffer, runId: string, start: number): number =>
  crc32(head.subarray(fieldOffsets.id), crc32(`${runId} ${start}`));

/** Header and notes of a record that begins at `start`. */
export function encodeHead(head: RecordHead, notes: string, runId: string, start: number): Buffer {
  const bytes = Buffer.allocUnsafe(headerBytes + Buffer.byteLength(notes));
  recordMagic.copy(bytes);
  bytes.writeUInt32LE(head.id, fieldOffsets.id);
  bytes.writeUInt32LE(head.revision, fieldOffsets.revision);
  bytes.writeUIntLE(head.timeMs, fieldOffsets.time, wideBytes);
  bytes.writeUIntLE(head.bytes, fieldOffsets.bytes, wideBytes);
  bytes.writeUInt32LE(head.crc32, fieldOffsets.crc);
  bytes.writeUInt32LE(bytes.length - headerBytes, fieldOffsets.notes);
  bytes.write(notes, headerBytes);
  bytes.writeUInt32LE(headCrc(bytes, runId, start), fieldOffsets.headCrc);
  return bytes;
}

/** Returns the length of header and notes from an unverified header, or undefined if the bytes are not a header. */
export function headLength(header: Buffer): number | undefined {
  const hasMagic = header.length === headerBytes && header.readUInt32LE() === magicNumber;
  return hasMagic ? headerBytes + header.readUInt32LE(fieldOffsets.notes) : undefined;
}

/** Decodes a record's header and notes. Returns undefined if they are damaged. */
export function decodeHead(
  head: Buffer,
  location: { readonly runId: string; readonly pack: string },
  start: number,
): PackRecord | undefined {
  if (head.readUInt32LE(fieldOffsets.headCrc) !== headCrc(head, location.runId, start))
    return undefined;
  return {
    pack: location.pack,
    at: start + head.length,
    notesBytes: head.length - headerBytes,
    id: head.readUInt32LE(fieldOffsets.id),
    revision: head.readUInt32LE(fieldOffsets.revision),
    timeMs: head.readUIntLE(fieldOffsets.time, wideBytes),
    bytes: head.readUIntLE(fieldOffsets.bytes, wideBytes),
    crc32: head.readUInt32LE(fieldOffsets.crc),
  };
}

/**
 * Returns a pack's file name, such as `f.3fa85f6457174562.pack`.
 *
 * @param writerId - 16 hexadecimal digits that are unique to the writer
 */
export const packFile = (name: string, writerId: string): string => `${name}.${writerId}.pack`;

/** @param name - the function's name as used in file names */
export const isPackOf = (name: string, file: string): boolean =>
  file.startsWith(`${name}.`) && /^[0-9a-f]{16}\.pack$/.test(file.slice(name.length + 1));
