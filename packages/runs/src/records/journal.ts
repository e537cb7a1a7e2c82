// Appends to the journal `.acme/manifest.ndjson`, which has a line per event. The files of the results are
// what is true: the journal saves opening each, and says under which revision of the plan it was made.
// Calls appear under their numbers, not their positions.

import { writeSync } from "node:fs";
import { copyFile, type FileHandle, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { existsNow } from "@acme/runtime/files";
import { RunFolderLostError } from "../errors.js";
import type { WrittenResult } from "../files/result-files.js";
import { isFileName } from "../files/result-files.js";
import { recordLimits } from "../limits.js";
import type { OutdatedEntry } from "./migration.js";
import type { Ownership } from "./run-owner.js";
import { isCount } from "./run-trust.js";
import type { CallUsage } from "./usage-columns.js";

/** Where and how one call ran; all that is known of it. */
export interface CallFacts extends CallUsage {
  readonly attempt?: number | undefined;
  /** Address or name of the worker. */
  readonly worker?: string | undefined;
  readonly host?: string | undefined;
  /** The batch system's id of the job that the worker belonged to. */
  readonly job?: string | undefined;
  /** How long its last attempt took. */
  readonly ms?: number | undefined;
}

export interface DoneEntry
  extends CallFacts,
    Pick<
      WrittenResult,
      "file" | "bytes" | "crc32" | "shapes" | "dtype" | "apart" | "names" | "types"
    > {
  readonly state: "done";
  readonly t: number;
  readonly i: number;
  readonly code: string;
  /** Undefined in the lines of earlier versions. */
  readonly revision?: number | undefined;
  /** Written by a later session, which found the result on disk or restored it from the container. */
  readonly adopted?: true | undefined;
}

export interface FailedEntry extends CallFacts {
  readonly state: "failed";
  readonly t: number;
  readonly i: number;
  readonly code: string;
  readonly error: string;
}

/** A call was killed, and goes on in a larger job. */
export interface LargerEntry {
  readonly state: "larger";
  readonly t: number;
  readonly i: number;
  readonly attempt: number;
  readonly size: { readonly memoryBytes?: number; readonly walltimeS?: number };
}

/** One line. */
export type JournalEntry =
  | { readonly state: "began"; readonly t: number; readonly session: number; readonly code: string }
  | DoneEntry
  | FailedEntry
  | LargerEntry
  | OutdatedEntry
  | { readonly state: "ended"; readonly t: number; readonly outcome: string };

type JournalOwner = Pick<Ownership, "check" | "hasDisplaced">;

/** Entries wait a moment for each other, and no caller waits for any. */
export class Journal {
  /** What this session added. */
  readonly #added = { computed: 0, failed: 0, ms: 0, hosts: new Set(), jobs: new Set() };
  readonly #path: string;
  readonly #handle: FileHandle;
  readonly #owner: JournalOwner | undefined;
  #waiting: string[] = [];
  #timer: NodeJS.Timeout | undefined;

  /** It may end with half a line, from a crash or a full disk, which would swallow the next one. */
  #mayBeTorn: boolean;

  private constructor(path: string, handle: FileHandle, isEmpty: boolean, owner?: JournalOwner) {
    this.#path = path;
    this.#owner = owner;
    this.#handle = handle;
    this.#mayBeTorn = !isEmpty;
  }

  /**
   * @param owner - if it has displaced another, it goes on in a copy: whatever that one appends when it wakes up
   *   lands in a file that nobody reads
   */
  static async open(path: string, owner?: JournalOwner): Promise<Journal> {
    const isCopied = owner?.hasDisplaced === true && existsNow(path);
    const own = isCopied ? `${path}.own` : path;
    if (isCopied) await copyFile(path, own);
    const handle = await open(own, "a");
    if (isCopied) {
      await handle.sync();
      await rename(own, path);
    }
    return new Journal(path, handle, (await handle.stat()).size === 0, owner);
  }

  /** To be called before files are changed by their paths. @throws RunFolderLostError */
  refuseUnlessHeld(): void {
    if (this.#owner === undefined || this.#owner.check() === "held") return;
    throw new RunFolderLostError(dirname(this.#path), "it was deleted, moved or taken over");
  }

  /** The journal itself is open, and so is still the right one if its folder was moved. */
  #refuseIfTaken(): void {
    if (this.#owner?.check() !== "taken") return;
    throw new RunFolderLostError(dirname(this.#path), "another process has taken the run over");
  }

  /** Costs no I/O. What cannot be written is tried again with the next lines. */
  add(entry: JournalEntry): void {
    this.#count(entry);
    this.#waiting.push(JSON.stringify(entry));
    this.#timer ??= setTimeout(() => this.#tryToFlush(), recordLimits.manifestBatchMs);
  }

  /** Writes an entry before it returns. @throws errors of the file system */
  addNow(entry: JournalEntry): void {
    this.#count(entry);
    this.#waiting.push(JSON.stringify(entry));
    this.#flush();
  }

  #count(entry: JournalEntry): void {
    const added = this.#added;
    if (entry.state !== "failed" && (entry.state !== "done" || entry.adopted)) return;
    if (entry.host !== undefined) added.hosts.add(entry.host);
    if (entry.job !== undefined) added.jobs.add(entry.job);
    if (entry.state === "failed") added.failed += 1;
    else {
      added.computed += 1;
      added.ms += entry.ms ?? 0;
    }
  }

  /** What became of the calls of this session, and where they ran. */
  get summary() {
    const { computed, failed, ms, hosts, jobs } = this.#added;
    const hostNames = [...hosts].sort();
    const jobIds = [...jobs].sort();
    return { computed, failed, computeSeconds: ms / 1_000, hosts: hostNames, jobIds };
  }

  /** Everything that was added is on the disk. @throws errors of the file system, such as NFS's quota */
  async sync(): Promise<void> {
    this.#flush();
    await this.#handle.sync();
  }

  async close(): Promise<void> {
    this.#tryToFlush();
    // NFS repeats here that the quota is full, which `sync` has reported to whoever needs to know.
    await this.#handle.close().catch(() => {});
  }

  #tryToFlush(): void {
    try {
      this.#flush();
    } catch {
      // The lines are kept, and `sync` reports it if they never fit.
    }
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#waiting.length === 0) return;
    this.#refuseIfTaken();
    const bytes = Buffer.from(`${this.#mayBeTorn ? "\n" : ""}${this.#waiting.join("\n")}\n`);
    this.#mayBeTorn = true;
    for (let at = 0; at < bytes.length; ) at += writeSync(this.#handle.fd, bytes, at);
    this.#mayBeTorn = false;
    this.#waiting = [];
  }
}

/** Undefined for a line that is none. */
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
  if (!("i" in value) || !isCount(value.i)) return false;
  if (value.state === "failed" || value.state === "outdated" || value.state === "larger")
    return true;
  if (value.state !== "done" || !("file" in value) || !("bytes" in value)) return false;
  // These names are joined to the folder of the results, to be written and deleted.
  const apart = ("apart" in value && value.apart) || [];
  if (!Array.isArray(apart) || ![value.file, ...apart].every(isFileName)) return false;
  return Number.isSafeInteger(value.bytes);
}
