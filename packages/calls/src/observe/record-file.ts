// The processes of an observed call append a record to a temporary file whenever they use a path. `RecordFile`
// creates, reads and deletes that file, and `parseRecords` parses its text. The header of `native/observe.c`
// describes the format.
import { randomUUID } from "node:crypto";
import {
  closeSync,
  fstatSync,
  lutimesSync,
  openSync,
  readSync,
  symlinkSync,
  unlinkSync,
} from "node:fs";
import { join } from "node:path";
import { cleanUpSync, namesInSync, tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { observerLimits } from "../limits.js";
import type { OverwriteLogs } from "./overwrites/overwrite-log.js";

export type FileStats = Readonly<Record<"size" | "mtimeMs" | "ino" | "ctimeMs" | "dev", number>>;

type RecordKind =
  | "R" // read
  | "U" // opened to read and write
  | "X" // executed
  | "C" // loaded as code
  | "B" // started as the image of a container
  | "T" // tested and found
  | "L" // listed
  | "S" // asked for its size
  | "Y" // asked for its age
  | "Z" // measured by a tree walk
  | "W" // created, truncated or opened only to write
  | "A" // opened to append
  | "D" // removed
  | "M" // renamed from `otherPath`
  | "F" // created as a folder
  | "N" // not found
  | "P" // expanded as a glob pattern
  | "Q" // listed by Python, not for a glob
  | "K" // read as a link
  | "J" // resolved to `otherPath`
  | "V" // an environment variable that was read
  | "I" // used as installed software
  | "O" // a part of another run that was read
  | "E" // Docker or Podman, with a word that may be its image, and its store, as the lines of `otherPath`
  | "H" // a mark in an overwrite log
  | "G"; // a gap: something that is not fully observed

export interface FileRecord {
  readonly kind: RecordKind;
  /** The version of a file or folder that the call has looked at. */
  readonly stats?: FileStats | undefined;
  /** For the kind G, why the program is not observed. */
  readonly reason?: string;
  readonly path: string;
  readonly otherPath: string;
}

export const gapRecord = (reason: string, program = ""): string => `G ${reason}\0${program}\0\0`;

/** Skips what is not a whole record, as after a write to a full disk, and the gaps of containers that were entered. */
export function* parseRecords(text: string): Generator<FileRecord> {
  const recordPattern =
    /(?:([RUXCBTLSYZH])((?: \d+){7})|([WADMFNPQKJVIOE])|G ([a-z]+))\0([^\0]*)\0([^\0]*)\0/g;
  let observedIds: Set<string> | undefined;
  for (const [
    ,
    readKind,
    version,
    otherKind,
    reason = "",
    path = "",
    otherPath = "",
  ] of text.matchAll(recordPattern)) {
    if (reason === "entered") continue;
    if (reason === "container") {
      observedIds ??= new Set(text.match(/(?<=G entered\0\0)[^\0]+/g));
      if (observedIds.has(otherPath)) continue;
    }
    const kind = (readKind ?? otherKind ?? "G") as FileRecord["kind"];
    yield {
      kind,
      stats: version === undefined ? undefined : parseStats(version),
      reason,
      path,
      otherPath,
    };
  }
}

function parseStats(version: string): FileStats {
  const [, size, modifiedS, modifiedNs, ino, changedS, changedNs, dev] = version.split(" ");
  // Round exactly as Node does. Seconds before 1970 are written as unsigned numbers.
  const toMs = (seconds = "", nanoseconds = "") =>
    Number(seconds.length < 19 ? seconds : BigInt.asIntN(64, BigInt(seconds))) * 1_000 +
    Number(nanoseconds) / 1e6;
  return {
    size: Number(size),
    mtimeMs: toMs(modifiedS, modifiedNs),
    ino: Number(ino),
    ctimeMs: toMs(changedS, changedNs),
    dev: Number(dev),
  };
}

/** The library sets this mode bit if it has lost a record. */
const incompleteBit = 0o100;

export class RecordFile {
  readonly path: string;
  /** The start of the names of its trails; see `map/trails.ts`. */
  readonly name: string;
  readonly #folder: string;
  #descriptor: number | undefined;
  #logs: OverwriteLogs | undefined;

  /**
   * @param callId - the number of the call, unless the process serves several
   * @throws errors of the file system
   */
  constructor(folder: string, callId?: number) {
    this.#folder = folder;
    this.name = `${process.pid}-${randomUUID()}${callId === undefined ? "" : `.call-${callId}`}`;
    this.path = join(folder, `${this.name}.records`);
    this.#descriptor = openSync(this.path, "wx+", 0o600);
  }

  /**
   * Tells the library where the overwrite logs are. A variable would not do, since a Python process may serve
   * several maps.
   *
   * @throws errors of the file system
   */
  linkLogs(logs: OverwriteLogs | undefined): void {
    const old = this.#logs;
    if (logs?.folder === old?.folder && logs?.sinceMs === old?.sinceMs) return;
    const link = `${this.path}.logs`;
    if (old !== undefined) orElse(() => unlinkSync(link), undefined);
    this.#logs = logs;
    if (logs === undefined) return;
    symlinkSync(logs.folder, link);
    lutimesSync(link, logs.sinceMs / 1_000, logs.sinceMs / 1_000);
  }

  /** Returns the records so far. They end with a gap if any were lost. */
  read(): string {
    if (this.#descriptor === undefined) return "";
    try {
      const { size, mode, nlink } = fstatSync(this.#descriptor);
      const bytes = Buffer.allocUnsafe(size);
      const text = bytes.toString("utf8", 0, size && readSync(this.#descriptor, bytes, 0, size, 0));
      return nlink === 0 || mode & incompleteBit ? text + gapRecord("records") : text;
    } catch {
      return gapRecord("records");
    }
  }

  /**
   * Makes the library stop extending trails, and returns their names.
   *
   * @param of - the number of a Python call, all of Python's, or by default the program's
   */
  endTrails(of?: number | "all"): string[] {
    const names =
      of === "all"
        ? namesInSync(this.#folder).filter((name) => name.startsWith(`${this.name}.python-`))
        : [of === undefined ? this.name : `${this.name}.python-${of}`];
    const markerOf = (name: string) => join(this.#folder, name);
    return names.filter((name) => tryLstat(markerOf(name)) && cleanUpSync(markerOf(name)));
  }

  /** Deletes the file, and returns its records. */
  close(): string {
    const text = this.read();
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    this.linkLogs(undefined);
    orElse(() => unlinkSync(this.path), undefined);
    if (tryLstat(`${this.path}.containers`)) cleanUpSync(`${this.path}.containers`);
    return text;
  }
}

export function removeAbandonedRecords(folder: string): void {
  for (const name of namesInSync(folder)) {
    const pid = /^(\d+)-.*\.(?:records(?:\.logs|\.containers)?|call-\d+|python-\d+)$/.exec(
      name,
    )?.[1];
    if (pid === undefined || tryLstat(`/proc/${pid}`) !== undefined) continue;
    // The age protects the files of a worker in a container, whose process ids we cannot see.
    const ageMs = Date.now() - (tryLstat(join(folder, name))?.mtimeMs ?? 0);
    if (ageMs > observerLimits.abandonedMs) cleanUpSync(join(folder, name));
  }
}
