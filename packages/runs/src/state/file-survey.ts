// The files that a run depends on as they are now. Equal stamps mean unchanged; otherwise the hash decides,
// which is computed only where it has to be. Which call depends on which file is not known here.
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

/** Reads files that are too large for this machine; undefined for one that cannot be read. */
export type HashFiles = (paths: readonly string[]) => Promise<readonly (FileStamp | undefined)[]>;

export class FileSurvey {
  /** Undefined for a file that has vanished. */
  readonly present = new Map<string, FileVersion | undefined>();
  readonly #table: FileTable;
  /** Those that the user has named or declared. Large ones among the others are compared by their stamps. */
  readonly #named = new Set<string>();
  #hashRoom: number = rerunLimits.hashedHereBytes;

  constructor(table: FileTable) {
    this.#table = table;
  }

  /** Looks at a path that the user has given, once. @returns whether it is a file, or was one */
  lookAtNamed(path: string, stamp?: FileStamp): boolean {
    const now = this.present.get(path) ?? stamp ?? stampOf(path);
    if (now === undefined && this.#table.latest(path) === undefined) return false;
    this.#named.add(path);
    this.present.set(path, now && this.#table.withHash(path, now));
    return true;
  }

  /** Looks at a file that a call has opened, or that lies in a folder, once. */
  lookAt(path: string): void {
    if (this.present.has(path)) return;
    const now = stampOf(path);
    this.present.set(path, now && this.#table.withHash(path, now));
  }

  /** The hash of a file that has to have one, such as a script; undefined if it cannot be read. */
  hashOf(path: string): string | undefined {
    if (this.lookAtNamed(path)) this.#hashHere(path);
    return this.present.get(path)?.sha256;
  }

  /** Hashes the files whose stamps have changed but not their size. Call it before a plan is made. */
  async hashDoubtful(hashElsewhere: HashFiles | undefined): Promise<void> {
    const isDoubtful = (path: string) =>
      this.#table.mayHaveContentOf(path, this.present.get(path) as FileStamp);
    const large = await this.#hashSmall(this.#unhashed().filter(isDoubtful));
    if (hashElsewhere !== undefined) await this.#hashLarge(large, hashElsewhere);
  }

  /**
   * Adds the hashes that this machine can afford; without one, `touch` counts as a change.
   *
   * @returns the files that are left for {@link hashOnWorkers}
   */
  hashRest(counts: (path: string) => boolean): Promise<string[]> {
    return this.#hashSmall(this.#unhashed().filter(counts));
  }

  hashOnWorkers(paths: readonly string[], hashElsewhere: HashFiles): Promise<void> {
    return this.#hashLarge(paths, hashElsewhere);
  }

  #unhashed(): string[] {
    return [...this.present].flatMap(([path, now]) => {
      if (now === undefined || now.sha256 !== undefined || now.names !== undefined) return [];
      return this.#named.has(path) || now.bytes <= rerunLimits.hashedObservedBytes ? path : [];
    });
  }

  /** @returns the named ones that are too large for that */
  async #hashSmall(paths: readonly string[]): Promise<string[]> {
    const large: string[] = [];
    for (const [at, path] of paths.entries()) {
      // Reading blocks, and Ctrl-C has to get through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
      if (!this.#hashHere(path) && this.#named.has(path)) large.push(path);
    }
    return large;
  }

  async #hashLarge(paths: readonly string[], hashElsewhere: HashFiles): Promise<void> {
    const stamps = paths.length === 0 ? [] : await hashElsewhere(paths);
    for (const [at, path] of paths.entries()) {
      const now = this.present.get(path);
      const there = stamps[at];
      if (now && there && isUntouched(there, now)) this.#learn(path, there.sha256);
    }
  }

  /** @returns false if the file is too large for that */
  #hashHere(path: string): boolean {
    const now = this.present.get(path);
    if (now === undefined || now.sha256 !== undefined) return true;
    if (now.bytes > Math.min(rerunLimits.hashedFileBytes, this.#hashRoom)) return false;
    this.#hashRoom -= now.bytes;
    try {
      const sha256 = hash("sha256", readFileSync(path));
      if (isUntouched(now, stampOf(path))) this.#learn(path, sha256);
    } catch {
      // A program may be executable and not readable: its stamp is all there is.
    }
    return true;
  }

  #learn(path: string, sha256: string | undefined): void {
    const hashed = { ...(this.present.get(path) as FileStamp), sha256 };
    this.present.set(path, hashed);
    this.#table.learn(path, hashed);
  }
}
