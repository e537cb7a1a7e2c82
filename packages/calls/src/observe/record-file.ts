// The processes of an observed call append a record to a temporary file whenever they use a path. `RecordFile`
// creates, reads and deletes that file.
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
import { gapRecord } from "@acme/changes/records";
import { cleanUpSync, namesInSync, tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { observerLimits } from "../limits.js";
import type { OverwriteLogs } from "./overwrites/overwrite-log.js";

/** The library sets this mode bit if it has lost a record. */
const incompleteBit = 0o100;

export class RecordFile {
  readonly path: string;
  /** The start of the names of its trails; see `watch/trails.ts`. */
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
