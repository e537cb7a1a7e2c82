// Determines the current versions of the files that a run depends on. A file with an unchanged stamp is
// unchanged. Otherwise its hash decides, which is computed only when needed.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  type FileStamp,
  type FileTable,
  type FileVersion,
  isUntouched,
} from "../core/file-versions.js";
import { stampOf } from "../files/file-stamp.js";
import { rerunLimits } from "../limits.js";

/** Hashes files that are too large for this machine. An entry is undefined if its file cannot be read. */
export type HashFiles = (paths: readonly string[]) => Promise<readonly (FileStamp | undefined)[]>;

export class FileSurvey {
  /** The current version of each file. Undefined for a deleted file. */
  readonly present = new Map<string, FileVersion | undefined>();
  readonly #table: FileTable;
  /** Files that the user has named or declared. Other files are not hashed if they are large. */
  readonly #named = new Set<string>();
  #hashBytesLeft: number = rerunLimits.hashedHereBytes;

  constructor(table: FileTable) {
    this.#table = table;
  }

  /** Records the state of a path that the user has given. Returns whether it is, or used to be, a file. */
  lookAtNamed(path: string, stamp?: FileStamp): boolean {
    const now = this.present.get(path) ?? stamp ?? stampOf(path);
    if (now === undefined && this.#table.latest(path) === undefined) return false;
    this.#named.add(path);
    this.present.set(path, now && this.#table.withHash(path, now));
    return true;
  }

  /** Records the state of a file that a call has opened or that is in a watched folder. */
  lookAt(path: string): void {
    if (this.present.has(path)) return;
    const now = stampOf(path);
    this.present.set(path, now && this.#table.withHash(path, now));
  }

  /** Hashes a file, such as a script, immediately. Returns undefined if it is unreadable or too large. */
  hashOf(path: string): string | undefined {
    if (this.lookAtNamed(path)) this.#hashLocally(path);
    return this.present.get(path)?.sha256;
  }

  /** Hashes the files whose stamps have changed but not their size. Call it before a plan is made. */
  async hashDoubtful(hashOnWorkers: HashFiles | undefined): Promise<void> {
    const isDoubtful = (path: string) =>
      this.#table.mayHaveContentOf(path, this.present.get(path) as FileStamp);
    const large = await this.#hashSmall(this.#unhashed().filter(isDoubtful));
    if (hashOnWorkers !== undefined) await this.#hashLarge(large, hashOnWorkers);
  }

  /**
   * Hashes the remaining files within this machine's budget. Without a hash, `touch` would count as a
   * change.
   *
   * @returns the files that are left for {@link hashOnWorkers}
   */
  hashRest(counts: (path: string) => boolean): Promise<string[]> {
    return this.#hashSmall(this.#unhashed().filter(counts));
  }

  hashOnWorkers(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    return this.#hashLarge(paths, hashOnWorkers);
  }

  #unhashed(): string[] {
    return [...this.present].flatMap(([path, now]) => {
      if (now === undefined || now.sha256 !== undefined || now.names !== undefined) return [];
      return this.#named.has(path) || now.bytes <= rerunLimits.hashedObservedBytes ? path : [];
    });
  }

  /** Hashes files locally. Returns the named files that are too large for that. */
  async #hashSmall(paths: readonly string[]): Promise<string[]> {
    const large: string[] = [];
    for (const [at, path] of paths.entries()) {
      // Reading is synchronous, so yield regularly to let Ctrl-C through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
      if (!this.#hashLocally(path) && this.#named.has(path)) large.push(path);
    }
    return large;
  }

  async #hashLarge(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    const stamps = paths.length === 0 ? [] : await hashOnWorkers(paths);
    for (const [at, path] of paths.entries()) {
      const now = this.present.get(path);
      const current = stamps[at];
      if (now && current && isUntouched(current, now)) this.#recordHash(path, current.sha256);
    }
  }

  /** Hashes one file locally. Returns false if it is too large. */
  #hashLocally(path: string): boolean {
    const now = this.present.get(path);
    if (now === undefined || now.sha256 !== undefined) return true;
    if (now.bytes > Math.min(rerunLimits.hashedFileBytes, this.#hashBytesLeft)) return false;
    this.#hashBytesLeft -= now.bytes;
    try {
      const sha256 = hash("sha256", readFileSync(path));
      if (isUntouched(now, stampOf(path))) this.#recordHash(path, sha256);
    } catch {
      // A program may be executable but not readable. It is then compared by its stamp alone.
    }
    return true;
  }

  #recordHash(path: string, sha256: string | undefined): void {
    const hashed = { ...(this.present.get(path) as FileStamp), sha256 };
    this.present.set(path, hashed);
    this.#table.learn(path, hashed);
  }
}
