// Appends to the journal, `.acme/manifest.ndjson`, which has one JSON line per event. It saves readers from
// opening every result, and records the revision under which each was computed.
//
// Invariants:
// - The result files are authoritative. A result is complete before its `done` line is written, so a
//   crash may leave a result without a line. The next session can adopt it.
// - Only the run's owner appends. A session checks for a takeover before each write, and if it has
//   displaced a silent owner, continues in a copy, so that owner's late writes are never read.
// - Lines are never changed. Readers skip a partial line, and the next write starts a new line.
// - Calls are identified by number (`i`), not by position.
//
// Example, with most fields omitted: call 1 fails, and the owner is killed just after a worker has stored
// the result of call 2. The second session adopts that result and retries call 1.
//
//   {"state":"began","session":1}
//   {"state":"done","i":0,"file":"f_0.h5","revision":0}
//   {"state":"failed","i":1,"error":"Error: no data"}
//   {"state":"done","i":2,"file":"f_2.h5","revision":0,"adopted":true}
//   {"state":"began","session":2}
//   {"state":"done","i":1,"file":"f_1.h5","revision":0}
//   {"state":"ended"}

import { writeSync } from "node:fs";
import { copyFile, type FileHandle, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import type { ResultInfo } from "@acme/changes";
import { existsNow } from "@acme/runtime/files";
import { RunFolderLostError } from "../errors.js";
import type { WrittenResult } from "../files/result-files.js";
import { isFileName } from "../files/result-names.js";
import { recordLimits } from "../limits.js";
import type { OutdatedEntry } from "./migrations/schemas.js";
import type { Ownership } from "./run-owner.js";
import { isNonNegativeInteger } from "./run-trust.js";
import type { CallUsage } from "./usage-columns.js";

/** Where and how a call ran, as far as that is known. */
export interface CallMetadata extends CallUsage {
  readonly attempt?: number | undefined;
  /** Address or name of the worker. */
  readonly worker?: string | undefined;
  readonly host?: string | undefined;
  /** The batch system's id of the job that the worker belonged to. */
  readonly job?: string | undefined;
  /** The duration of the call's last attempt. */
  readonly ms?: number | undefined;
  /** The categories of the Python warnings that the last attempt showed. Undefined if there were none. */
  readonly warned?: readonly string[] | undefined;
}

export interface DoneEntry
  extends CallMetadata,
    Pick<
      WrittenResult,
      "file" | "bytes" | "crc32" | "shapes" | "dtype" | "apart" | "names" | "types" | "form"
    > {
  readonly state: "done";
  readonly t: number;
  readonly i: number;
  readonly code: string;
  /** If a line lacks it, `revisionOfOlderLines` gives it. */
  readonly revision?: number | undefined;
  /** Set if it is an earlier version that this revision has restored. */
  readonly origin?: ResultInfo["origin"];
  /** Written by a later session, which found the result on disk or restored it from the container. */
  readonly adopted?: true | undefined;
}

export interface FailedEntry extends CallMetadata {
  readonly state: "failed";
  readonly t: number;
  readonly i: number;
  readonly code: string;
  readonly error: string;
  /** The errors that led to it, one per line. */
  readonly cause?: string | undefined;
  /** Set if the call had succeeded, and its result turned out to be damaged. */
  readonly revokes?: true;
}

/** Records that a call was killed and is retried in a larger job. */
export interface LargerRetryEntry {
  readonly state: "larger";
  readonly t: number;
  readonly i: number;
  readonly attempt: number;
  readonly size: { readonly memoryBytes?: number; readonly walltimeS?: number };
}

/** One line of the journal. */
export type JournalEntry =
  | { readonly state: "began"; readonly t: number; readonly session: number; readonly code: string }
  | DoneEntry
  | FailedEntry
  | LargerRetryEntry
  | OutdatedEntry
  | { readonly state: "ended"; readonly t: number; readonly outcome: string };

type JournalOwner = Pick<Ownership, "check" | "hasDisplaced">;

/** Buffers entries briefly and writes them in batches, so that callers do not wait for I/O. */
export class Journal {
  /** Totals for the entries that this session has added. */
  readonly #totals = { computed: 0, failed: 0, ms: 0, hosts: new Set(), jobs: new Set() };
  readonly #path: string;
  readonly #handle: FileHandle;
  readonly #owner: JournalOwner | undefined;
  #pendingLines: string[] = [];
  #timer: NodeJS.Timeout | undefined;

  /**
   * True if the file may end with a partial line, after a crash or a full disk. The next write then starts
   * a new line.
   */
  #mayEndMidLine: boolean;

  private constructor(path: string, handle: FileHandle, isEmpty: boolean, owner?: JournalOwner) {
    this.#path = path;
    this.#owner = owner;
    this.#handle = handle;
    this.#mayEndMidLine = !isEmpty;
  }

  /**
   * @param owner - if it has displaced another owner, the journal is replaced by a copy, which the old
   *   owner's open file handle cannot reach
   */
  static async open(path: string, owner?: JournalOwner): Promise<Journal> {
    const needsCopy = owner?.hasDisplaced === true && existsNow(path);
    const writePath = needsCopy ? `${path}.own` : path;
    if (needsCopy) await copyFile(path, writePath);
    const handle = await open(writePath, "a");
    if (needsCopy) {
      await handle.sync();
      await rename(writePath, path);
    }
    return new Journal(path, handle, (await handle.stat()).size === 0, owner);
  }

  /**
   * Checks that this process still owns the run. Call this before changing files by path.
   *
   * @throws RunFolderLostError
   */
  refuseUnlessHeld(): void {
    if (this.#owner === undefined || this.#owner.check() === "held") return;
    throw new RunFolderLostError(dirname(this.#path), "it was deleted, moved or taken over");
  }

  /** Checks only for a takeover. A moved folder is harmless here, because the journal is already open. */
  #assertNotTakenOver(): void {
    if (this.#owner?.check() !== "taken") return;
    throw new RunFolderLostError(dirname(this.#path), "another process has taken the run over");
  }

  /** Buffers an entry. If writing it fails, it is retried with the next batch. */
  add(entry: JournalEntry): void {
    this.#addToTotals(entry);
    this.#pendingLines.push(JSON.stringify(entry));
    this.#timer ??= setTimeout(() => this.#tryToFlush(), recordLimits.manifestBatchMs);
  }

  /** Writes an entry before it returns. @throws errors of the file system */
  addNow(entry: JournalEntry): void {
    this.#addToTotals(entry);
    this.#pendingLines.push(JSON.stringify(entry));
    this.flush();
  }

  #addToTotals(entry: JournalEntry): void {
    const totals = this.#totals;
    if (entry.state !== "failed" && (entry.state !== "done" || entry.adopted)) return;
    if (entry.host !== undefined) totals.hosts.add(entry.host);
    if (entry.job !== undefined) totals.jobs.add(entry.job);
    if (entry.state === "failed") totals.failed += 1;
    else {
      totals.computed += 1;
      totals.ms += entry.ms ?? 0;
    }
  }

  /** The outcomes of this session's calls, and where they ran. */
  get summary() {
    const { computed, failed, ms, hosts, jobs } = this.#totals;
    const hostNames = [...hosts].sort();
    const jobIds = [...jobs].sort();
    return { computed, failed, computeSeconds: ms / 1_000, hosts: hostNames, jobIds };
  }

  /**
   * Writes all entries and syncs them to disk.
   *
   * @throws errors of the file system, such as an exceeded NFS quota
   */
  async sync(): Promise<void> {
    this.flush();
    await this.#handle.sync();
  }

  async close(): Promise<void> {
    this.#tryToFlush();
    // NFS reports an exceeded quota again on close, but `sync` has already reported it.
    await this.#handle.close().catch(() => {});
  }

  #tryToFlush(): void {
    try {
      this.flush();
    } catch {
      // The lines stay buffered, and `sync` throws if they still cannot be written.
    }
  }

  /** Writes the buffered entries. @throws errors of the file system */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#pendingLines.length === 0) return;
    this.#assertNotTakenOver();
    const bytes = Buffer.from(
      `${this.#mayEndMidLine ? "\n" : ""}${this.#pendingLines.join("\n")}\n`,
    );
    this.#mayEndMidLine = true;
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#handle.fd, bytes, at);
    this.#mayEndMidLine = false;
    this.#pendingLines = [];
  }
}

/** Parses a journal line. Returns undefined if it is not a valid entry. */
export function entryIn(line: string): JournalEntry | undefined {
  if (line === "") return undefined;
  try {
    const value: unknown = JSON.parse(line);
    return isEntry(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function isEntry(value: unknown): value is JournalEntry {
  if (typeof value !== "object" || value === null || !("state" in value)) return false;
  if (value.state === "began" || value.state === "ended") return true;
  if (!("i" in value) || !isNonNegativeInteger(value.i)) return false;
  if (value.state === "failed" || value.state === "outdated" || value.state === "larger")
    return true;
  if (value.state !== "done" || !("file" in value) || !("bytes" in value)) return false;
  const origin = ("origin" in value && value.origin) || [];
  if (!Array.isArray(origin) || !origin.every(isNonNegativeInteger)) return false;
  // Validate the names, because they become paths that are written and deleted.
  const apart = ("apart" in value && value.apart) || [];
  if (!Array.isArray(apart) || ![value.file, ...apart].every(isFileName)) return false;
  return Number.isSafeInteger(value.bytes);
}
