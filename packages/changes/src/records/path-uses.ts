// Finds the net effect of one call on each path, so that file-activity.ts can tell inputs from outputs. Pass the
// call's records to `PathUses.add` in order, call `finish`, and read `byPath`. record-file.ts lists the letters of
// `kind`.
//
// - A file that the call made before it read it is not among its reads.
// - A file that it read and then changed or removed is `updated`.
// - A path is known by the name that the program used, unless that was a link that the call had made.
//
// Example: `ln -s ../data/a.fq in.fq; align in.fq > tmp; mv tmp a.bam; rm in.fq` reads `data/a.fq`, makes
// `a.bam`, and removes `in.fq` and `tmp`.
import { realpathSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { tryLstat } from "@acme/runtime/files";
import { getOrInsert, orElse } from "@acme/runtime/values";
import type { Output } from "../model/observed-lines.js";
import type { FileRecord, FileStats } from "../model/record-format.js";
import { statOf } from "../today/file-stamp.js";

export interface PathUse {
  /** The first time that it was read, if that was before the call wrote it. */
  read?: FileRecord | undefined;
  /** The last test for its existence, unless the call had written it by then. */
  test?: FileRecord | undefined;
  size?: FileStats | undefined;
  age?: FileStats | undefined;
  written?: Output[1] | undefined;
}

/** Removes `.` and `..`. After a link to a folder, `..` leads to the parent of its target. */
export function normalizePath(path: string): string {
  if (!/\/\.{0,2}(?:\/|$)/.test(path)) return path;
  const resolvedPath = resolve(path);
  if (!path.includes("/../")) return resolvedPath;
  const realParentOf = (one: string) => orElse(() => realpathSync.native(dirname(one)), undefined);
  const folder = realParentOf(path);
  return folder === undefined || folder === realParentOf(resolvedPath)
    ? resolvedPath
    : join(folder, basename(path));
}

export function ancestorsOf(path: string): string[] {
  const folders: string[] = [];
  for (let folder = dirname(path); folder !== "/"; folder = dirname(folder)) folders.push(folder);
  return folders;
}

const isSameVersion = (a: FileStats | undefined, b: FileStats | undefined): boolean =>
  a?.size === b?.size && a?.mtimeMs === b?.mtimeMs && a?.ino === b?.ino;

export class PathUses {
  readonly byPath = new Map<string, PathUse>();
  /** The files that were opened for reading and writing, in the version that they had then. */
  readonly openedForUpdate = new Map<string, FileStats>();
  readonly #nameFor: (paths: readonly string[]) => string | undefined;
  /** The name in `byPath` of each path without links that was opened. */
  readonly #names = new Map<string, string>();
  /** The links and renamed folders that the call has made, below which nothing is as it was. */
  readonly #madeNames = new Set<string>();
  /** The file that the last record has opened for update. */
  #justOpened: PathUse | undefined;

  /** @param nameFor - returns the first of a file's names under which it counts, if any */
  constructor(nameFor: (paths: readonly string[]) => string | undefined) {
    this.#nameFor = nameFor;
  }

  add(record: FileRecord): void {
    const { kind, path, otherPath, stats } = record;
    const justOpened = this.#justOpened;
    this.#justOpened = undefined;
    if (kind === "M") this.#move(otherPath, path);
    else if (kind === "W" && otherPath === "") this.#madeNames.add(path);
    const use = this.#useOf(record);
    if (use === undefined) return;
    if ("RUXC".includes(kind)) this.#read(use, record);
    else if (kind === "T" || kind === "N") {
      if (use.written === undefined) use.test = record;
    } else if (kind === "S") use.size ??= stats;
    else if (kind === "Y") use.age ??= stats;
    else if (kind === "D") use.written = "removed";
    else if (kind === "F") use.written = "folder";
    else if (kind === "A") use.written = use.written === "made" ? "made" : "updated";
    else {
      // HDF5 opens an existing file before it truncates it, only to see whether it has it open already.
      if (use === justOpened) use.read = undefined;
      use.written = use.read === undefined ? "made" : "updated";
    }
  }

  #useOf({ kind, path, otherPath }: FileRecord): PathUse | undefined {
    const realPath = "RUXWA".includes(kind) ? otherPath : "";
    const isThroughOwnLink = realPath !== "" && realPath !== path && this.#isBelowMade(path, true);
    const names = realPath === "" ? [path] : isThroughOwnLink ? [realPath] : [path, realPath];
    const known = this.#names.get(realPath || path);
    // A second name of a file that was only read counts by itself, since either link may change.
    const isOneFile =
      known !== undefined && ("WADM".includes(kind) || this.byPath.get(known)?.written);
    const name = isOneFile ? known : this.#nameFor(names);
    if (name === undefined) return undefined;
    if (realPath !== "") this.#names.set(realPath, name);
    const use = getOrInsert(this.byPath, name, (): PathUse => ({}));
    // What was unpacked into a folder that was then renamed is the call's own, however old it looks.
    if (!isThroughOwnLink && this.#isBelowMade(name, false) && kind !== "N") use.written ??= "made";
    if (kind === "U" && !this.openedForUpdate.has(name))
      this.#justOpened = use.read ? undefined : use;
    return use;
  }

  #isBelowMade(path: string, includesItself: boolean): boolean {
    if (this.#madeNames.size === 0) return false;
    if (includesItself && this.#madeNames.has(path)) return true;
    const made = ancestorsOf(path).find((one) => this.#madeNames.has(one));
    return made !== undefined && (includesItself || tryLstat(made)?.isSymbolicLink() !== true);
  }

  #read(use: PathUse, record: FileRecord): void {
    if (use.written === undefined || use.written === "updated") use.read ??= record;
    const name = this.#names.get(record.otherPath) ?? record.path;
    if (record.kind === "U" && record.stats && !this.openedForUpdate.has(name))
      this.openedForUpdate.set(name, record.stats);
  }

  #move(from: string, to: string): void {
    const source = this.#useOf({ kind: "D", path: from, otherPath: "" });
    const isFolder = tryLstat(to)?.isDirectory() === true;
    if (source !== undefined) {
      // A file that the call did not make is an input that it has moved.
      if (source.written === undefined && !isFolder)
        source.read ??= { kind: "R", path: from, otherPath: "" };
      source.written = "removed";
    }
    if (!isFolder) return;
    this.#madeNames.add(to);
    for (const [path, use] of [...this.byPath]) {
      if (use.written === undefined || !path.startsWith(`${from}/`)) continue;
      const moved = this.#useOf({ kind: "D", path: to + path.slice(from.length), otherPath: "" });
      if (moved !== undefined) moved.written = use.written;
    }
  }

  /** Marks the files that were opened for update as written if they have changed. Call it after the last record. */
  finish(): void {
    for (const [path, before] of this.openedForUpdate) {
      const use = this.byPath.get(path);
      if (use === undefined || use.written !== undefined) continue;
      const now = statOf(path);
      // SQLite keeps changes in a log until the database is closed, and creates an empty one for any reader.
      const log = this.openedForUpdate.get(`${path}-wal`);
      const logNow = log && statOf(`${path}-wal`);
      const hasLogged = (logNow?.size ?? 0) > 0 && !isSameVersion(log, logNow);
      if (isSameVersion(before, now) && !hasLogged) continue;
      if (before.size === 0 && !path.endsWith("-wal"))
        Object.assign(use, { read: undefined, written: "made" });
      else use.written = "updated";
    }
    for (const [path, use] of this.byPath) {
      const database = path.endsWith("-wal") ? this.byPath.get(path.slice(0, -4)) : undefined;
      // The last reader removes the log, and with that only moves its content.
      if (database !== undefined && database.written === undefined) use.written = undefined;
    }
  }
}
