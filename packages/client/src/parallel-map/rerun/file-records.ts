// `.acme/files.json`: the files that the results of a run were made from, and how they compare with
// the disk. Equal size and modification time mean unchanged; otherwise the hash decides. Which call
// depends on which file is not known here.
import { hash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { setImmediate as nextTurn } from "node:timers/promises";
import { publishBytes } from "@acme/hdf5";
import { rerunLimits } from "../../limits.js";
import { type FileStamp, isUntouched, stampOf } from "../calls/file-stamp.js";
import { NoRunError, systemCodeOf } from "../map-errors.js";
import { moveBetween } from "./project-move.js";

/** Reads files that are too large for this machine; undefined for one that cannot be read. */
export type HashFiles = (paths: readonly string[]) => Promise<readonly (FileStamp | undefined)[]>;

interface Recorded extends FileStamp {
  /** The revision of the inputs with which its content last changed; default 0. */
  readonly since?: number | undefined;
  /** Only removed calls name it, so no call of the last start can have written it. */
  readonly isUnused?: true | undefined;
}

/** As it is stored. Paths are absolute, as seen from `cwd`. */
interface StoredRecords {
  readonly cwd: string;
  readonly files: readonly (readonly [string, Recorded])[];
  readonly products: readonly (readonly [string, number])[];
}

/** Why a file is looked at. Only a `named` one may be an output of the calls. */
export type FileRole = "script" | "needed" | "named";

interface Seen {
  role: FileRole;
  now: FileStamp | undefined;
  /** A call that is still to be made depends on it. */
  isPending: boolean;
  /** How many calls depend on it. */
  uses: number;
}

export class FileRecords {
  /** How many files a folder or glob of `makes` had when its call had ended. */
  readonly products: Map<string, number>;
  readonly #path: string;
  readonly #cwd: string;
  /** The run was begun by a version that recorded no files, or is new. */
  readonly #isFirst: boolean;
  #recorded: Map<string, Recorded>;
  readonly #seen = new Map<string, Seen>();
  #hashRoom: number = rerunLimits.hashedHereBytes;
  #isChanged = false;
  #saving: Promise<void> = Promise.resolve();

  private constructor(path: string, cwd: string, stored: StoredRecords | undefined) {
    const move = moveBetween(stored?.cwd, cwd);
    // The inputs of a copy may name its own files, or still those of the original.
    const both = <T>(entries: readonly (readonly [string, T])[] = []) =>
      new Map([...entries, ...(move ? entries.map(([at, one]) => [move(at), one] as const) : [])]);
    this.#path = path;
    this.#cwd = cwd;
    this.#isFirst = stored === undefined;
    this.#isChanged = stored?.cwd !== cwd;
    this.#recorded = both(stored?.files);
    this.products = both(stored?.products);
  }

  static async read(path: string, cwd: string): Promise<FileRecords> {
    try {
      const stored = JSON.parse(await readFile(path, "utf8"));
      return new FileRecords(path, cwd, stored as StoredRecords);
    } catch (error) {
      if (error instanceof SyntaxError) {
        throw new NoRunError(path, "is damaged: delete it to take the files as unchanged", error);
      }
      if (systemCodeOf(error) !== "ENOENT") throw error;
      return new FileRecords(path, cwd, undefined);
    }
  }

  /**
   * Looks at a path, once.
   *
   * @param uses - by how many calls
   * @returns whether it is a file, or was one
   */
  look(path: string, role: FileRole, uses: number): boolean {
    const known = this.#seen.get(path);
    const now = known === undefined ? stampOf(path) : known.now;
    if (now === undefined && !this.#recorded.has(path)) return false;
    if (known === undefined) this.#seen.set(path, { role, now, isPending: false, uses });
    else
      Object.assign(known, { role: role === "named" ? known.role : role, uses: known.uses + uses });
    return true;
  }

  /** Treats the names of the files in a folder or glob like the content of a file. */
  lookAtList(path: string, names: readonly string[]): void {
    const sha256 = hash("sha256", names.join("\0"));
    const now = { bytes: names.length, mtimeMs: 0, sha256 };
    this.#seen.set(path, { role: "needed", now, isPending: false, uses: 1 });
  }

  /** A call that depends on the file is about to be made. */
  markPending(path: string): void {
    (this.#seen.get(path) as Seen).isPending = true;
  }

  /** Hashes the files whose time has changed but not their size; call it before {@link hasChanged}. */
  async hashDoubtful(hashElsewhere: HashFiles): Promise<void> {
    const large: string[] = [];
    for (const [path, seen] of this.#seen) {
      const before = this.#recorded.get(path);
      const isDoubtful = before?.sha256 !== undefined && before.bytes === seen.now?.bytes;
      if (isDoubtful && !isUntouched(before, seen.now) && !this.#hashHere(path, seen))
        large.push(path);
    }
    const stamps = large.length === 0 ? [] : await hashElsewhere(large);
    for (const [at, stamp] of stamps.entries()) {
      if (stamp !== undefined) (this.#seen.get(large[at] as string) as Seen).now = stamp;
    }
  }

  /** @returns false if the file is too large for that */
  #hashHere(path: string, seen: Seen): boolean {
    const { now } = seen;
    if (now === undefined || now.sha256 !== undefined) return true;
    if (now.bytes > Math.min(rerunLimits.hashedFileBytes, this.#hashRoom)) return false;
    this.#hashRoom -= now.bytes;
    try {
      seen.now = { ...now, sha256: hash("sha256", readFileSync(path)) };
    } catch {
      // A program may be executable and not readable: size and time are all there is.
    }
    return true;
  }

  /** @param revision - the last one that had the call, if it has been removed in between */
  hasChanged(path: string, revision = Number.POSITIVE_INFINITY): boolean {
    const [before, now] = [this.#recorded.get(path), this.#seen.get(path)?.now];
    if (before === undefined || now === undefined) return false;
    if ((before.since ?? 0) > revision) return true;
    return now.sha256 && before.sha256 ? now.sha256 !== before.sha256 : !isUntouched(before, now);
  }

  get vanished(): string[] {
    return [...this.#seen].flatMap(([path, { now }]) => (now === undefined ? path : []));
  }

  /** What tells one content of a file from another. */
  versionOf(path: string): string {
    const seen = this.#seen.get(path) as Seen;
    this.#hashHere(path, seen);
    return seen.now?.sha256 ?? `${seen.now?.bytes} ${seen.now?.mtimeMs}`;
  }

  /** After a crash: forgets the files that calls wrote, which are no later than the last result. */
  forgetWrittenUntil(lastResultMs: number): void {
    for (const [path, { role, now }] of this.#seen) {
      if (role !== "named" || now === undefined || !this.hasChanged(path)) continue;
      if (this.#recorded.get(path)?.isUnused) continue;
      if (statSync(path).ctimeMs <= lastResultMs) this.#forget(path);
    }
  }

  /**
   * Takes the files as they are now. One that no record has and no pending call names is left out: it
   * came after its calls, which have probably written it.
   *
   * @param options - `keepsOthers`: files that only removed calls name stay recorded
   */
  accept(revision: number, { keepsOthers }: { readonly keepsOthers: boolean }): void {
    const next = new Map<string, Recorded>();
    for (const [path, before] of keepsOthers ? this.#recorded : []) {
      if (this.#seen.has(path)) continue;
      next.set(path, { ...before, isUnused: true });
      this.#isChanged ||= !before.isUnused;
    }
    for (const [path, seen] of this.#seen) {
      const before = this.#recorded.get(path);
      const isChanged = this.hasChanged(path);
      if (before !== undefined && !isChanged && (!seen.now || isUntouched(before, seen.now))) {
        next.set(path, before.isUnused ? { ...before, isUnused: undefined } : before);
        this.#isChanged ||= before.isUnused === true;
      } else if (before !== undefined || this.#isFirst || seen.isPending || seen.role !== "named") {
        if (seen.now) next.set(path, { ...seen.now, since: isChanged ? revision : before?.since });
        this.#isChanged = true;
      }
    }
    this.#recorded = next;
  }

  /** The recorded files that have no hash yet; without one, `touch` counts as a change. */
  #unhashed(): [string, Recorded][] {
    return [...this.#recorded].filter(([path, { sha256 }]) => !sha256 && this.#seen.get(path)?.now);
  }

  /** Adds the hashes that this machine can afford. */
  async hashSmall(): Promise<void> {
    for (const [at, [path, before]] of this.#unhashed().entries()) {
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
      const seen = this.#seen.get(path) as Seen;
      if (!this.#hashHere(path, seen)) continue;
      this.#recorded.set(path, { ...before, sha256: seen.now?.sha256 });
      this.#isChanged = true;
    }
  }

  /** Adds the others. */
  async hashLarge(hashElsewhere: HashFiles): Promise<void> {
    const large = this.#unhashed();
    const stamps = large.length === 0 ? [] : await hashElsewhere(large.map(([path]) => path));
    for (const [at, [path, before]] of large.entries()) {
      if (!isUntouched(before, stamps[at]) || !this.#recorded.has(path)) continue;
      this.#recorded.set(path, { ...before, sha256: stamps[at]?.sha256 });
      this.#isChanged = true;
    }
  }

  /** The scripts and programs of the code, as recorded. */
  get scripts(): (readonly [string, FileStamp])[] {
    return [...this.#recorded].filter(([path]) => this.#seen.get(path)?.role === "script");
  }

  /** The recorded files that several calls name. */
  sharedFiles(): string[] {
    return [...this.#seen].flatMap(([path, { uses }]) => (uses > 1 ? path : []));
  }

  /** Forgets the files that have changed while calls ran, since they are outputs. @returns them */
  forgetWritten(paths: Iterable<string> = this.#seen.keys()): string[] {
    const written = [...paths].filter((path) => {
      const [before, seen] = [this.#recorded.get(path), this.#seen.get(path)];
      return before && seen?.now && seen.role === "named" && !isUntouched(before, stampOf(path));
    });
    for (const path of written) this.#forget(path);
    return written;
  }

  /** The scripts and needed files that are not what they were when the calls began. */
  editedMeanwhile(): string[] {
    return [...this.#seen].flatMap(([path, seen]) => {
      const now = seen.role === "named" || !seen.now ? undefined : stampOf(path);
      if (now === undefined || isUntouched(now, seen.now)) return [];
      seen.now = now;
      this.#hashHere(path, seen);
      return this.hasChanged(path) ? path : [];
    });
  }

  #forget(path: string): void {
    this.#recorded.delete(path);
    this.#isChanged = true;
  }

  countProducts(path: string, count: number): void {
    this.#isChanged ||= this.products.get(path) !== count;
    this.products.set(path, count);
  }

  /** Writes the records if they have changed. */
  save(): Promise<void> {
    const write = async () => {
      if (!this.#isChanged) return;
      this.#isChanged = false;
      const stored = { cwd: this.#cwd, files: [...this.#recorded], products: [...this.products] };
      await publishBytes(this.#path, [Buffer.from(JSON.stringify(stored))], { replace: true });
    };
    this.#saving = this.#saving.then(write, write);
    return this.#saving;
  }
}
