// What the journal of a run says of each call. It keeps the lines themselves, or for a reader of a million
// calls only where they are. Which results count is not decided here.

import { closeSync, openSync, readSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { existsNow } from "@acme/runtime/files";
import { storageLimits } from "../limits.js";
import {
  type DoneEntry,
  entryIn,
  type FailedEntry,
  type JournalEntry,
  type LargerEntry,
} from "../records/journal.js";
import { CallKills } from "./call-kills.js";

const newline = 0x0a;
/** Enough for most lines; doubled until a line fits. */
const lineBytes = 512;

/** The last lines about one call. */
export interface CallEntries {
  readonly done: DoneEntry | undefined;
  /** Only if it came after `done`. */
  readonly failed: FailedEntry | undefined;
  /** An earlier version has declared its file outdated. */
  readonly isVoid: boolean;
}

/** The last line of some kind about each call. */
class LastLines<Entry> {
  readonly #entries: Map<number, Entry> | undefined;
  /** One more than where the line begins; 0: there is none. */
  readonly #starts: Float64Array | undefined;

  /** @param numbers - of calls; undefined: the entries are kept */
  constructor(numbers: number | undefined) {
    this.#entries = numbers === undefined ? new Map() : undefined;
    this.#starts = numbers === undefined ? undefined : new Float64Array(numbers);
  }

  set(id: number, entry: Entry, start: number): void {
    this.#entries?.set(id, entry);
    if (this.#starts) this.#starts[id] = start + 1;
  }

  delete(id: number): void {
    this.#entries?.delete(id);
    if (this.#starts) this.#starts[id] = 0;
  }

  get(id: number, readAt: (start: number) => unknown): Entry | undefined {
    const start = (this.#starts?.[id] ?? 0) - 1;
    return start < 0 ? this.#entries?.get(id) : (readAt(start) as Entry | undefined);
  }
}

export class JournalIndex {
  /** One more than the highest number that has a line. */
  end = 0;
  /** How often the run was begun. */
  sessions = 0;
  /** It was begun, and nobody has written that it ended. */
  isOpen = false;
  /** When a call last ended, and when a session that had made calls did. */
  lastCallMs = 0;
  lastEndMs = 0;
  /** What last happened to calls that are not done, and in which session; only if entries are kept. */
  readonly setbacks = new Map<number, (FailedEntry | LargerEntry) & { readonly session: number }>();
  readonly kills = new CallKills();
  readonly #path: string;
  readonly #numbers: number;
  readonly #keepsEntries: boolean;
  readonly #done: LastLines<DoneEntry>;
  readonly #failed: LastLines<FailedEntry>;
  readonly #void = new Set<number>();

  private constructor(path: string, numbers: number, keepsEntries: boolean) {
    this.#path = path;
    this.#numbers = numbers;
    this.#keepsEntries = keepsEntries;
    this.#done = new LastLines(keepsEntries ? undefined : numbers);
    this.#failed = new LastLines(keepsEntries ? undefined : numbers);
  }

  /**
   * An absent journal is empty, and lines that are no entry are left out.
   *
   * @param numbers - calls have numbers below this
   */
  static async read(path: string, numbers: number, keepsEntries: boolean): Promise<JournalIndex> {
    const index = new JournalIndex(path, numbers, keepsEntries);
    if (!existsNow(path)) return index;
    const fd = openSync(path, "r");
    try {
      for (let start = 0; ; await nextTurn()) {
        const lines = readLines(fd, start, storageLimits.blockBytes);
        if (lines.length === 0) return index;
        for (let at = 0, end = 0; at < lines.length; at = end + 1) {
          end = lines.indexOf(newline, at);
          const entry = entryIn(lines.toString("utf8", at, end));
          if (entry !== undefined) index.#take(entry, start + at);
        }
        start += lines.length;
      }
    } finally {
      closeSync(fd);
    }
  }

  #take(entry: JournalEntry, start: number): void {
    if (entry.state === "began") {
      this.sessions = Math.max(this.sessions, entry.session);
      this.isOpen = true;
    } else if (entry.state === "ended") {
      if (this.isOpen && entry.outcome !== "detached") this.lastEndMs = entry.t;
      this.isOpen = false;
    } else if (entry.i < this.#numbers) this.#takeCall(entry, start);
  }

  #takeCall(entry: Extract<JournalEntry, { i: number }>, start: number): void {
    const { i } = entry;
    this.end = Math.max(this.end, i + 1);
    if (entry.state === "outdated") {
      this.#done.delete(i);
      this.#void.add(i);
      return;
    }
    this.lastCallMs = Math.max(this.lastCallMs, entry.t);
    if (entry.state === "done") {
      this.#done.set(i, entry, start);
      this.#failed.delete(i);
      this.#void.delete(i);
      this.setbacks.delete(i);
      this.kills.done(i);
      return;
    }
    if (entry.state === "failed") this.#failed.set(i, entry, start);
    if (entry.state === "failed") this.kills.failed(i, entry.error);
    else this.kills.grown(i, entry.size);
    if (this.#keepsEntries) this.setbacks.set(i, { ...entry, session: this.sessions });
  }

  entriesOf(ids: readonly number[]): CallEntries[] {
    let fd: number | undefined;
    const readAt = (start: number) => {
      fd ??= openSync(this.#path, "r");
      const lines = readLines(fd, start, lineBytes);
      return entryIn(lines.toString("utf8", 0, lines.indexOf(newline)));
    };
    try {
      return ids.map((id) => ({
        done: this.#done.get(id, readAt),
        failed: this.#failed.get(id, readAt),
        isVoid: this.#void.has(id),
      }));
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }
}

/** Whole lines from a position on, at least one; none if the file ends before a line does. */
function readLines(fd: number, start: number, bytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytes);
  const read = buffer.subarray(0, readSync(fd, buffer, 0, bytes, start));
  const end = read.lastIndexOf(newline) + 1;
  return end === 0 && read.length === bytes
    ? readLines(fd, start, 2 * bytes)
    : read.subarray(0, end);
}
