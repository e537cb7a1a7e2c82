// Translates a JavaScript function's file operations (open, list, copy, remove and so on) into records of what it
// used. The hooks on `fs` call `FileUses` before each operation. Reads are recorded at once, with the version that
// the file has then. Changes are returned, because they count only if the operation succeeds. record-file.ts lists
// the letters of `kind`.
import { constants, realpathSync, type Stats } from "node:fs";
import { dirname } from "node:path";
import { entriesIn, statNow, tryLstat } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { NodeRecord } from "./node-record-list.js";
import type { Recording } from "./node-recording.js";

const { O_APPEND, O_CREAT, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY } = constants;

/** Libraries search these folders a lot, and the packages that they find are recorded when they load. */
export const isInstalled = (path: string): boolean => /\/node_modules(?:\/|$)/.test(path);

export const childPath = (folder: string, name: string): string =>
  folder.endsWith("/") ? folder + name : `${folder}/${name}`;

function flagBits(flags: string | number): number {
  if (typeof flags === "number") return flags;
  const access = flags.includes("+") ? O_RDWR : flags.includes("r") ? 0 : O_WRONLY;
  if (flags.includes("r")) return access;
  return access | O_CREAT | (flags.includes("a") ? O_APPEND : O_TRUNC);
}

export class FileUses {
  readonly #recording: Recording;

  constructor(recording: Recording) {
    this.#recording = recording;
  }

  /** Returns a path's attributes, and records it if it is missing. */
  find(path: string): Stats | undefined {
    const stats = statNow(path);
    if (stats === undefined) this.#recording.add({ kind: "N", path });
    return stats;
  }

  read(path: string): void {
    if (this.#recording.marks && !isInstalled(path)) this.#recording.reads.push(path);
    if (this.#recording.has("R", path)) return;
    const version = this.find(path);
    if (version?.isFile()) this.#recording.add({ kind: "R", path, version });
    else if (version?.isDirectory()) this.resolve(path);
  }

  open(path: string, flags: string | number): NodeRecord[] | undefined {
    const bits = flagBits(flags);
    if ((bits & (O_RDWR | O_WRONLY | O_CREAT | O_TRUNC)) === 0) return void this.read(path);
    if (bits & O_APPEND) {
      if (bits & O_RDWR && statNow(path)) this.read(path);
      return [{ kind: "A", path }];
    }
    if (bits & (O_WRONLY | O_TRUNC | O_EXCL)) return [{ kind: "W", path }];
    const version = bits & O_CREAT ? statNow(path) : this.find(path);
    if (version === undefined) return bits & O_CREAT ? [{ kind: "W", path }] : undefined;
    return version.isFile() ? [{ kind: bits & O_RDWR ? "U" : "R", path, version }] : undefined;
  }

  test(path: string): Stats | undefined {
    if (isInstalled(path)) return undefined;
    const version = this.find(path);
    const second = version?.isFile() ? "f" : version?.isDirectory() ? "d" : undefined;
    if (second === undefined) return undefined;
    this.#recording.add({ kind: "T", path, version, second });
    return version;
  }

  /** @param visited - the folders of a recursive listing so far, to which links may lead back */
  list(path: string, visited?: Set<string>): void {
    if (isInstalled(path)) return;
    const version = this.find(path);
    if (!version?.isDirectory()) return;
    this.#recording.add({ kind: "L", path, version });
    if (visited === undefined) return;
    const realPath = realpathSync.native(path);
    if (visited.has(realPath)) return;
    visited.add(realPath);
    for (const entry of entriesIn(path)) {
      if (entry.isFile()) continue;
      orElse(() => this.list(childPath(path, entry.name), visited), undefined);
    }
  }

  resolve(path: string): void {
    if (isInstalled(path) || this.find(path) === undefined) return;
    const second = realpathSync.native(path);
    if (second !== path) this.#recording.add({ kind: "J", path, second });
  }

  /** The folders that `mkdir` will create, from the outermost. */
  newFolders(path: string): NodeRecord[] {
    if (tryLstat(path) !== undefined) return [];
    return [...this.newFolders(dirname(path)), { kind: "F", path }];
  }

  /** The entries that removing a path will remove, with each folder after its contents. */
  removals(path: string, isRecursive: boolean): NodeRecord[] {
    const stats = tryLstat(path);
    if (stats === undefined) return [];
    const entries = isRecursive && stats.isDirectory() ? entriesIn(path) : [];
    const contents = entries.flatMap(({ name }) => this.removals(childPath(path, name), true));
    return [...contents, { kind: "D", path }];
  }

  /** What `cp` does to one entry and, if `isRecursive`, to everything below it. */
  copy(from: string, to: string, options: CopyOptions, isRecursive: boolean): NodeRecord[] {
    const link = options.dereference ? undefined : tryLstat(from);
    if (link?.isSymbolicLink()) return [{ kind: "W", path: to }];
    if (!this.find(from)?.isDirectory()) {
      if (options.force === false && this.test(to)) return [];
      this.read(from);
      return [{ kind: "W", path: to }];
    }
    this.list(from);
    const contents = (isRecursive ? entriesIn(from) : []).flatMap(({ name }) =>
      this.copy(childPath(from, name), childPath(to, name), options, true),
    );
    return tryLstat(to) ? contents : [{ kind: "F", path: to }, ...contents];
  }
}

export interface CopyOptions {
  readonly dereference?: unknown;
  readonly force?: unknown;
}
