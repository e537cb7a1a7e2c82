// Helps to detect that one call has overwritten another's file; `core/read-back.ts` explains the method. Before a
// JavaScript function destroys a file's content, `NodeMarks` adds a note to that file's shared log. At reads and
// writes, it records the log's length as a mark. `native/overwrites.h` does the same for programs.
import { realpathSync, type Stats } from "node:fs";
import { statCached, statNow, tryLstat } from "@acme/runtime/files";
import { overwriteLimits } from "../../limits.js";
import type { NodeRecord } from "../node-record-list.js";
import type { Note } from "./core/read-back.js";
import { type MarkFields, markText } from "./marks.js";
import { contentOf, hostHash, keyOf, type OverwriteLogs } from "./overwrite-log.js";

interface LoggedFile {
  readonly path: string;
  readonly key: string;
  readonly stats: Stats;
}

/** A note, and the length of its log after it. */
interface WrittenNote {
  readonly note: Note;
  readonly position: number;
}

/** All methods throw errors of the file system. */
export class NodeMarks {
  readonly logs: OverwriteLogs;
  readonly #add: (record: NodeRecord) => void;
  /** The files that this thread has written lately. */
  readonly #writtenKeys = new Set<string>();

  constructor(logs: OverwriteLogs, add: (record: NodeRecord) => void) {
    this.logs = logs;
    this.#add = add;
  }

  read(path: string): void {
    const file = this.#loggedFile(path, statCached(path));
    if (file !== undefined) this.#markRead(file);
  }

  /** Notes what these changes will destroy. Returns the function to call when they have succeeded. */
  beforeChanges(changes: readonly NodeRecord[]): () => void {
    const written: (readonly [path: string, note: WrittenNote | undefined])[] = [];
    let removalsLeft: number = overwriteLimits.notedRemovals;
    for (const { kind, path, second = "" } of changes) {
      if (kind === "M") this.#remove(second, { isMoved: true });
      if (kind === "D" && removalsLeft-- > 0) this.#remove(path, { isMoved: false });
      if (kind !== "W" && kind !== "M") continue;
      const file = this.#loggedFile(path, kind === "W" ? statNow(path) : tryLstat(path));
      written.push([path, file && this.#note(file)]);
    }
    return () => {
      for (const [path, note] of written) this.#markWrite(path, note);
    };
  }

  /** Returns undefined for anything but a regular file that a call of this session may have written. */
  #loggedFile(pathAsUsed: string, stats: Stats | undefined): LoggedFile | undefined {
    if (!stats?.isFile() || stats.ctimeMs < this.logs.sinceMs) return undefined;
    const path = realpathSync.native(pathAsUsed);
    return { path, key: keyOf(path), stats };
  }

  #remove(path: string, { isMoved }: { readonly isMoved: boolean }): void {
    const file = this.#loggedFile(path, tryLstat(path));
    if (file === undefined) return;
    // Moving a file passes its content on, as reading does.
    if (isMoved) this.#markRead(file);
    if (this.#note(file) === undefined) this.#mark(file, { action: "destroy", position: 0 });
    this.#writtenKeys.delete(file.key);
  }

  /** Logs the file's content. Returns undefined if this thread wrote the file and it has no log, so is not shared. */
  #note(file: LoggedFile): WrittenNote | undefined {
    const { path, key, stats } = file;
    if (this.#writtenKeys.has(key) && this.logs.length(key) === 0) return undefined;
    const content = contentOf(path);
    const note = { host: hostHash(), device: stats.dev, inode: stats.ino, content };
    const position = this.logs.append(key, note);
    this.#mark(file, { action: "destroy", position });
    return { note, position };
  }

  /** The note is written again, since another call's whole write may have come in between. */
  #markWrite(path: string, before: WrittenNote | undefined): void {
    const file = this.#loggedFile(path, statCached(path));
    if (file === undefined) return;
    if (this.#writtenKeys.size >= overwriteLimits.writtenKeys) this.#writtenKeys.clear();
    this.#writtenKeys.add(file.key);
    const position = before ? this.logs.append(file.key, before.note) : this.logs.length(file.key);
    this.#mark(file, { action: "write", position, began: before?.position ?? position });
  }

  #markRead(file: LoggedFile): void {
    const position = this.logs.length(file.key);
    if (position > 0) this.#mark(file, { action: "read", position, content: contentOf(file.path) });
  }

  #mark(
    file: LoggedFile,
    fields: Pick<MarkFields, "action" | "position"> & Partial<MarkFields>,
  ): void {
    const second = markText({ key: file.key, content: 0n, began: 0, ...fields });
    this.#add({ kind: "H", path: file.path, version: file.stats, second });
  }
}
