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
  readonly #namedPaths = new Set<string>();
  #hashBytesLeft: number = rerunLimits.hashedHereBytes;

  constructor(table: FileTable) {
    this.#table = table;
  }

  /** Records the state of a path that the user has given. Returns whether it is, or used to be, a file. */
  lookAtNamed(path: string, stamp?: FileStamp): boolean {
    const version = this.present.get(path) ?? stamp ?? stampOf(path);
    if (version === undefined && this.#table.latest(path) === undefined) return false;
    this.#namedPaths.add(path);
    this.present.set(path, version && this.#table.withHash(path, version));
    return true;
  }

  /** Records the state of a file that a call has opened or that is in a watched folder. */
  lookAt(path: string): void {
    if (this.present.has(path)) return;
    const version = stampOf(path);
    this.present.set(path, version && this.#table.withHash(path, version));
  }

  /** Hashes a file, such as a script, immediately. Returns undefined if it is unreadable or too large. */
  hashOf(path: string): string | undefined {
    if (this.lookAtNamed(path)) this.#hashLocally(path);
    return this.present.get(path)?.sha256;
  }

  /** Hashes the files whose stamps have changed but not their size. Call it before a plan is made. */
  async hashDoubtful(hashOnWorkers: HashFiles | undefined): Promise<void> {
    const isAmbiguous = (path: string) =>
      this.#table.mayHaveContentOf(path, this.present.get(path) as FileStamp);
    const largePaths = await this.#hashSmall(this.#unhashedPaths().filter(isAmbiguous));
    if (hashOnWorkers !== undefined) await this.#hashLarge(largePaths, hashOnWorkers);
  }

  /**
   * Hashes the remaining files within this machine's budget. Without a hash, `touch` would count as a
   * change.
   *
   * @returns the files that are left for {@link hashOnWorkers}
   */
  hashRest(isDependency: (path: string) => boolean): Promise<string[]> {
    return this.#hashSmall(this.#unhashedPaths().filter(isDependency));
  }

  hashOnWorkers(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    return this.#hashLarge(paths, hashOnWorkers);
  }

  #unhashedPaths(): string[] {
    return [...this.present].flatMap(([path, version]) => {
      if (version === undefined || version.sha256 !== undefined || version.names !== undefined)
        return [];
      return this.#namedPaths.has(path) || version.bytes <= rerunLimits.hashedObservedBytes
        ? path
        : [];
    });
  }

  /** Hashes files locally. Returns the named files that are too large for that. */
  async #hashSmall(paths: readonly string[]): Promise<string[]> {
    const largePaths: string[] = [];
    for (const [at, path] of paths.entries()) {
      // Reading is synchronous, so yield regularly to let Ctrl-C through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
      if (!this.#hashLocally(path) && this.#namedPaths.has(path)) largePaths.push(path);
    }
    return largePaths;
  }

  async #hashLarge(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    const stamps = paths.length === 0 ? [] : await hashOnWorkers(paths);
    for (const [at, path] of paths.entries()) {
      const version = this.present.get(path);
      const workerStamp = stamps[at];
      if (version && workerStamp && isUntouched(workerStamp, version))
        this.#recordHash(path, workerStamp.sha256);
    }
  }

  /** Hashes one file locally. Returns false if it is too large. */
  #hashLocally(path: string): boolean {
    const version = this.present.get(path);
    if (version === undefined || version.sha256 !== undefined) return true;
    if (version.bytes > Math.min(rerunLimits.hashedFileBytes, this.#hashBytesLeft)) return false;
    this.#hashBytesLeft -= version.bytes;
    try {
      const sha256 = hash("sha256", readFileSync(path));
      if (isUntouched(version, stampOf(path))) this.#recordHash(path, sha256);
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
