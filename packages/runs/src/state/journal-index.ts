// Indexes a run's journal by call number. It keeps either the parsed entries or, to save memory with
// millions of calls, only their file offsets.

import { closeSync, openSync, readSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { existsNow } from "@acme/runtime/files";
import { replacedLimits, storageLimits } from "../limits.js";
import {
  type DoneEntry,
  entryIn,
  type FailedEntry,
  type JournalEntry,
  type LargerRetryEntry,
} from "../records/journal.js";
import { CallKills } from "./call-kills.js";

const newline = 0x0a;
/** Enough for most lines; doubled until a line fits. */
const lineBytes = 512;

/** The latest journal entries for one call. */
export interface CallEntries {
  readonly done: DoneEntry | undefined;
  /** The latest failure, unless the call has succeeded since. */
  readonly failed: FailedEntry | undefined;
  /** True if an `outdated` line has marked the call's file as outdated. */
  readonly isVoid: boolean;
}

/** The entry of a result, and the revision of the one that took its place. */
export interface ReplacedEntry {
  readonly entry: DoneEntry;
  readonly replacedAt: number;
}

/** The revision under which a result was computed. Undefined if its line has none. */
const originOf = ({ origin, revision }: DoneEntry): number | undefined => origin?.[0] ?? revision;

/** Stores the latest entry of one kind for each call. */
class LatestEntries<Entry> {
  readonly #entries: Map<number, Entry> | undefined;
  /** Each line's file offset plus one. 0 means that the call has no such line. */
  readonly #starts: Float64Array | undefined;

  /** @param idLimit - the upper bound on call numbers, to keep only offsets; undefined to keep the entries */
  constructor(idLimit: number | undefined) {
    this.#entries = idLimit === undefined ? new Map() : undefined;
    this.#starts = idLimit === undefined ? undefined : new Float64Array(idLimit);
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

/** The journal as it was when it was read. Get one from `read`, and look calls up with `entriesOf`. */
export class JournalIndex {
  /** One more than the highest call number in the journal. */
  end = 0;
  /** The number of sessions that have been started. */
  sessions = 0;
  /** True if the last session has no `ended` line. */
  isOpen = false;
  /** True if the last session went on to the end of its inputs. */
  hasEndedInputs = false;
  /**
   * `lastCallMs` is when the last call ended. `lastEndMs` is when the last session ended, not counting
   * sessions that only submitted a detached run.
   */
  lastCallMs = 0;
  lastEndMs = 0;
  /** The latest failure or kill of each unfinished call, with its session. Filled only if entries are kept. */
  readonly setbacks = new Map<
    number,
    (FailedEntry | LargerRetryEntry) & { readonly session: number }
  >();
  /** The last replaced results of each call, the newest first. Filled only if entries are kept. */
  readonly replaced = new Map<number, ReplacedEntry[]>();
  readonly kills = new CallKills();
  readonly #path: string;
  readonly #idLimit: number;
  readonly keepsEntries: boolean;
  readonly #done: LatestEntries<DoneEntry>;
  readonly #failed: LatestEntries<FailedEntry>;
  readonly #outdatedIds = new Set<number>();

  private constructor(path: string, idLimit: number, keepsEntries: boolean) {
    this.#path = path;
    this.#idLimit = idLimit;
    this.keepsEntries = keepsEntries;
    this.#done = new LatestEntries(keepsEntries ? undefined : idLimit);
    this.#failed = new LatestEntries(keepsEntries ? undefined : idLimit);
  }

  /**
   * Reads a journal, skipping invalid lines. A missing journal counts as empty.
   *
   * @param idLimit - the exclusive upper bound on call numbers
   */
  static async read(path: string, idLimit: number, keepsEntries: boolean): Promise<JournalIndex> {
    const index = new JournalIndex(path, idLimit, keepsEntries);
    if (!existsNow(path)) return index;
    const fd = openSync(path, "r");
    try {
      for (let start = 0; ; await nextTurn()) {
        const lines = readLines(fd, start, storageLimits.blockBytes);
        if (lines.length === 0) return index;
        for (let at = 0, end = 0; at < lines.length; at = end + 1) {
          end = lines.indexOf(newline, at);
          const entry = entryIn(lines.toString("utf8", at, end));
          if (entry !== undefined) index.#add(entry, start + at);
        }
        start += lines.length;
      }
    } finally {
      closeSync(fd);
    }
  }

  #add(entry: JournalEntry, start: number): void {
    if (entry.state === "began") {
      this.sessions = Math.max(this.sessions, entry.session);
      this.isOpen = true;
      this.hasEndedInputs = false;
    } else if (entry.state === "ended") {
      if (this.isOpen && entry.outcome !== "detached") this.lastEndMs = entry.t;
      this.isOpen = false;
      this.hasEndedInputs = entry.outcome === "done" || entry.outcome === "failed";
    } else if (entry.i < this.#idLimit) this.#addCall(entry, start);
  }

  #addCall(entry: Extract<JournalEntry, { i: number }>, start: number): void {
    const { i } = entry;
    this.end = Math.max(this.end, i + 1);
    if (entry.state === "outdated") {
      this.#done.delete(i);
      this.#outdatedIds.add(i);
      return;
    }
    this.lastCallMs = Math.max(this.lastCallMs, entry.t);
    if (entry.state === "done") {
      if (this.keepsEntries) this.#noteReplaced(entry);
      this.#done.set(i, entry, start);
      this.#failed.delete(i);
      this.#outdatedIds.delete(i);
      this.setbacks.delete(i);
      this.kills.done(i);
      return;
    }
    if (entry.state === "failed") this.#failed.set(i, entry, start);
    if (entry.state === "failed") this.kills.failed(i, entry.error);
    else this.kills.grown(i, entry.size);
    if (this.keepsEntries) this.setbacks.set(i, { ...entry, session: this.sessions });
  }

  #noteReplaced(newer: DoneEntry): void {
    const entry = this.#done.get(newer.i, () => undefined);
    if (entry === undefined || originOf(entry) === originOf(newer)) return;
    const others = (this.replaced.get(newer.i) ?? []).filter(
      (one) => originOf(one.entry) !== originOf(entry),
    );
    // A restored result stays in the list, since a crash may have left its files where they were.
    const versions = [{ entry, replacedAt: newer.revision ?? 0 }, ...others];
    this.replaced.set(newer.i, versions.slice(0, replacedLimits.versions + 1));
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
        isVoid: this.#outdatedIds.has(id),
      }));
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }
}

/** Reads one or more complete lines from an offset. Returns an empty buffer if no complete line is left. */
function readLines(fd: number, start: number, bytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytes);
  const chunk = buffer.subarray(0, readSync(fd, buffer, 0, bytes, start));
  const end = chunk.lastIndexOf(newline) + 1;
  return end === 0 && chunk.length === bytes
    ? readLines(fd, start, 2 * bytes)
    : chunk.subarray(0, end);
}
