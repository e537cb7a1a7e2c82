// The journal `.acme/manifest.ndjson`, a line per event. What is true is in the files of the results: the
// journal saves opening each, and says which are outdated. A line that a crash has torn is as good as none.
// Calls appear under their numbers, not their positions.
import { writeSync } from "node:fs";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { recordLimits } from "../../limits.js";
import type { CallUsage } from "../../task-context.js";
import { CallUsages } from "../call-usages.js";
import type { WrittenResult } from "../calls/result-files.js";
import type { JobSize } from "../core/state.js";
import { systemCodeOf } from "../map-errors.js";
import { isFileName } from "./run-trust.js";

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
    Pick<WrittenResult, "file" | "bytes" | "crc32" | "shapes" | "dtype" | "apart" | "names"> {
  readonly state: "done";
  readonly t: number;
  readonly i: number;
  readonly code: string;
  /** Found on disk by a later session, which had no line about it. */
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
  readonly size: JobSize;
}

/** One line. */
export type JournalEntry =
  | { readonly state: "began"; readonly t: number; readonly session: number; readonly code: string }
  | DoneEntry
  /** Whatever file has the name of this call does not count, until a later line says that it is done. */
  | { readonly state: "outdated"; readonly t: number; readonly i: number }
  | FailedEntry
  | LargerEntry
  | { readonly state: "ended"; readonly t: number; readonly outcome: string };

/** Reads a journal and appends to it; entries wait a moment for each other, and no caller for any. */
export class Journal {
  /** The last word on each call that is done, and where it ran. */
  readonly done = new Map<number, WrittenResult>();
  readonly hosts = new Map<number, string>();
  /** Also of the calls that were added since the journal was read. */
  readonly usages = new CallUsages();
  /** What last happened to calls that are not done, and in which session. */
  readonly setbacks = new Map<number, (FailedEntry | LargerEntry) & { readonly session: number }>();
  /** Calls whose results are to be replaced, with the further files of these. */
  readonly outdated = new Map<number, readonly string[]>();
  /** The errors of calls that failed before, and were not done since. */
  readonly failed = new Map<number, string>();
  /** How often the run was begun. */
  sessions = 0;
  /** It was begun, and nobody has written that it ended. */
  isOpen = false;
  /** When a call last ended whose result a session had computed. */
  #lastResultMs = 0;
  /** What this session added. */
  readonly #added = { computed: 0, failed: 0, ms: 0, hosts: new Set(), jobs: new Set() };
  #handle: FileHandle | undefined;
  #waiting: string[] = [];
  #isTorn = false;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  /** An absent one is empty, and lines that are no entry are left out. */
  static async read(path: string): Promise<Journal> {
    const journal = new Journal();
    const text = await readFile(path, "utf8").catch((error: unknown) => {
      if (systemCodeOf(error) === "ENOENT") return "";
      throw error;
    });
    for (const line of text.split("\n")) {
      const entry = entryIn(line);
      if (entry !== undefined) journal.#take(entry);
    }
    return journal;
  }

  /** When the last session had its last result, if it has not ended in good order. */
  get crashedAfterMs(): number | undefined {
    return this.isOpen ? this.#lastResultMs : undefined;
  }

  /** Makes it possible to add entries. The last line may be torn. */
  async append(path: string): Promise<void> {
    this.#handle = await open(path, "a");
    this.#isTorn = (await this.#handle.stat()).size > 0;
  }

  /** Costs no I/O. What cannot be written costs time at the next session and nothing else. */
  add(entry: JournalEntry): void {
    this.#count(entry);
    this.#waiting.push(JSON.stringify(entry));
    this.#timer ??= setTimeout(() => this.#flush(), recordLimits.manifestBatchMs);
  }

  /** Writes entries before it returns, and takes them in. @throws errors of the file system */
  addNow(entries: readonly JournalEntry[]): void {
    const bytes = Buffer.from(`\n${entries.map((entry) => JSON.stringify(entry)).join("\n")}\n`);
    const { fd } = this.#handle as FileHandle;
    for (let at = 0; at < bytes.length; ) at += writeSync(fd, bytes, at);
    for (const entry of entries) {
      this.#count(entry);
      this.#take(entry);
    }
  }

  #count(entry: JournalEntry): void {
    const added = this.#added;
    if ("host" in entry && entry.host !== undefined) added.hosts.add(entry.host);
    if ("job" in entry && entry.job !== undefined) added.jobs.add(entry.job);
    if (entry.state === "failed") added.failed += 1;
    if (entry.state === "done" && !entry.adopted) {
      this.usages.set(entry.i, entry);
      added.computed += 1;
      added.ms += entry.ms ?? 0;
    }
  }

  /** What became of the calls of this session, and where they ran. */
  get summary() {
    const { computed, failed, ms, hosts, jobs } = this.#added;
    const [hostNames, jobIds] = [[...hosts].sort(), [...jobs].sort()];
    return { computed, failed, computeSeconds: ms / 1_000, hosts: hostNames, jobIds };
  }

  /** Everything that was added is on the disk. */
  async sync(): Promise<void> {
    this.#flush();
    await this.#writing;
    await this.#handle?.sync().catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#flush();
    await this.#writing;
    await this.#handle?.close();
  }

  #take(entry: JournalEntry): void {
    if (entry.state === "began") {
      this.sessions = Math.max(this.sessions, entry.session);
      this.isOpen = true;
    } else if (entry.state === "ended") this.isOpen = false;
    else if (entry.state === "failed" || entry.state === "larger") {
      if (entry.state === "failed") this.failed.set(entry.i, entry.error);
      this.setbacks.set(entry.i, { ...entry, session: this.sessions });
    } else if (entry.state === "outdated") {
      const { i } = entry;
      this.usages.set(i);
      this.outdated.set(i, this.done.get(i)?.apart ?? this.outdated.get(i) ?? []);
      this.done.delete(i);
    } else {
      const { i, file, bytes, crc32, shapes, dtype, apart, names, code: codeHash } = entry;
      const arrays = {
        ...(shapes && { shapes }),
        ...(dtype && { dtype }),
        ...(apart && { apart }),
        ...(names && { names }),
      };
      this.done.set(i, { file, bytes, crc32, codeHash, ...arrays });
      if (entry.host !== undefined) this.hosts.set(i, entry.host);
      if (entry.ms !== undefined) this.usages.set(i, entry);
      this.setbacks.delete(i);
      if (!entry.adopted) this.#lastResultMs = entry.t;
      this.failed.delete(i);
      this.outdated.delete(i);
    }
  }

  #flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#waiting.length === 0) return;
    const text = `${this.#waiting.join("\n")}\n`;
    this.#waiting = [];
    this.#writing = this.#writing.then(async () => {
      try {
        // Half a line before these would swallow the first of them.
        await this.#handle?.appendFile(this.#isTorn ? `\n${text}` : text);
        this.#isTorn = false;
      } catch {
        this.#isTorn = true;
      }
    });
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
  if (!("i" in value) || !Number.isSafeInteger(value.i)) return false;
  if (value.state === "failed" || value.state === "outdated" || value.state === "larger")
    return true;
  if (value.state !== "done" || !("file" in value) || !("bytes" in value)) return false;
  // These names are joined to the folder of the results, to be written and deleted.
  const apart = ("apart" in value && value.apart) || [];
  if (!Array.isArray(apart) || ![value.file, ...apart].every(isFileName)) return false;
  return Number.isSafeInteger(value.bytes);
}
