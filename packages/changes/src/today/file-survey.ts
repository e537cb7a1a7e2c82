// Determines the current versions of the files that a run depends on. A file with an unchanged stamp is
// unchanged. Otherwise its hash decides, or that of samples if it is huge. Both are computed only when needed.
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { setImmediate as nextTurn } from "node:timers/promises";
import { rerunLimits } from "../limits.js";
import {
  type FileStamp,
  type FileTable,
  type FileVersion,
  hasHash,
  isSameButForCtime,
  isUntouched,
  withHashesOf,
} from "../model/file-versions.js";
import { HashBudget, hashSamples, hashWhole, sampledBytes } from "./file-hashes.js";
import { stampOf } from "./file-stamp.js";

/** Hashes files that are too large for this machine. An entry is undefined if its file cannot be read. */
export type HashFiles = (paths: readonly string[]) => Promise<readonly (FileStamp | undefined)[]>;

/**
 * The files as they are now. Add paths with `lookAtNamed` and `lookAt`, and call `hashDoubtful` before planning.
 * `hashRest`, `hashOnWorkers` and `hashInSpareTime` then hash the other files, for later comparisons. New hashes are
 * also added to the run's `FileTable`.
 */
export class FileSurvey {
  /** The current version of each file. Undefined for a deleted file. */
  readonly present = new Map<string, FileVersion | undefined>();
  readonly #table: FileTable;
  readonly #images: ReadonlySet<string>;
  /** Files that the user has named or declared. They are hashed whole at any size. */
  readonly #namedPaths = new Set<string>();
  #hashBytesLeft: number = rerunLimits.hashedHereBytes;
  #sampledFilesLeft: number = rerunLimits.sampledFiles;

  /** @param images - these count by what calls have recorded of them, so they are never hashed */
  constructor(table: FileTable, images: ReadonlySet<string> = new Set()) {
    this.#table = table;
    this.#images = images;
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
    const largePaths = await this.#hashSmall(this.#unhashedPaths().filter(isAmbiguous), () => true);
    for (const [path, version] of this.#sampledFiles()) {
      if (this.#namedPaths.has(path) || !this.#table.hasLookalike(path, version)) continue;
      if (version.bytes > this.#hashBytesLeft) largePaths.push(path);
      else {
        this.#hashBytesLeft -= version.bytes;
        this.#recordHashes(path, (await hashWhole(path, version)) ?? version);
      }
    }
    if (hashOnWorkers !== undefined) await this.#hashLarge(largePaths, hashOnWorkers);
  }

  /**
   * Hashes or samples the remaining files within this machine's budget. Without a hash, `touch` would count
   * as a change.
   *
   * @returns the files that are left for {@link hashOnWorkers}
   */
  hashRest(isDependency: (path: string) => boolean): Promise<string[]> {
    const maySample = () => this.#sampledFilesLeft-- > 0;
    return this.#hashSmall(this.#unhashedPaths().filter(isDependency), maySample);
  }

  /** Hashes sampled files whole, as many as the time allows that a session may spend on it. */
  async hashInSpareTime(isDependency: (path: string) => boolean): Promise<void> {
    const budget = new HashBudget();
    budget.add(rerunLimits.spareHashingMs);
    const files = this.#sampledFiles().filter(([path]) => isDependency(path));
    for (const [path, hashed] of await budget.hash(files)) this.#recordHashes(path, hashed);
  }

  /**
   * A `chmod` or `ln` during the calls changes only a file's ctime. This copies today's hashes to the version that a
   * call saw before that. Without a hash, that version would be in doubt after the next `chmod`.
   */
  hashEarlier(path: string, seen: FileStamp, callsStartMs: number): void {
    const now = this.present.get(path);
    if (now === undefined || !hasHash(now) || (now.ctimeMs ?? 0) < callsStartMs) return;
    if (isSameButForCtime(seen, now) && !hasHash(this.#table.withHash(path, seen)))
      this.#table.learn(path, withHashesOf(now, seen));
  }

  hashOnWorkers(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    return this.#hashLarge(paths, hashOnWorkers);
  }

  hashable(): (readonly [path: string, version: FileVersion | undefined])[] {
    return [...this.present].filter(([path]) => !this.#images.has(path));
  }

  /** The files that have only samples. */
  #sampledFiles(): (readonly [path: string, version: FileStamp])[] {
    return this.hashable().flatMap(([path, version]) =>
      version?.samples && !version.sha256 ? [[path, version] as const] : [],
    );
  }

  #unhashedPaths(): string[] {
    return this.hashable().flatMap(([path, version]) => {
      if (version === undefined || version.sha256 !== undefined || version.names !== undefined)
        return [];
      return version.samples === undefined || this.#isHashedWhole(path) ? path : [];
    });
  }

  #isHashedWhole(path: string): boolean {
    const { bytes } = this.present.get(path) as FileStamp;
    return this.#namedPaths.has(path) || bytes <= rerunLimits.hashedObservedBytes;
  }

  /** Hashes files locally, and samples those that are too large. Returns the named files that still lack a hash. */
  async #hashSmall(paths: readonly string[], maySample: () => boolean): Promise<string[]> {
    const largePaths: string[] = [];
    for (const [at, path] of paths.entries()) {
      // Reading is synchronous, so yield regularly to let Ctrl-C through.
      if (at % rerunLimits.filesPerTurn === 0) await nextTurn();
      if (this.#isHashedWhole(path) && this.#hashLocally(path)) continue;
      if (!hasHash(this.present.get(path) as FileStamp) && maySample())
        this.#readAndHash(path, { isWhole: false });
      if (this.#namedPaths.has(path) && !this.present.get(path)?.sha256) largePaths.push(path);
    }
    return largePaths;
  }

  async #hashLarge(paths: readonly string[], hashOnWorkers: HashFiles): Promise<void> {
    const stamps = paths.length === 0 ? [] : await hashOnWorkers(paths);
    for (const [at, path] of paths.entries()) {
      const version = this.present.get(path);
      const workerStamp = stamps[at];
      if (version && workerStamp && isUntouched(workerStamp, version))
        this.#recordHashes(path, workerStamp);
    }
  }

  /** Hashes one file locally. Returns false if it is too large. */
  #hashLocally(path: string): boolean {
    const version = this.present.get(path);
    if (version === undefined || version.sha256 !== undefined) return true;
    if (version.bytes > Math.min(rerunLimits.hashedFileBytes, this.#hashBytesLeft)) return false;
    this.#hashBytesLeft -= version.bytes;
    this.#readAndHash(path, { isWhole: true });
    return true;
  }

  /** A file that is hashed whole is sampled too, since a later plan's budget may not reach it. */
  #readAndHash(path: string, { isWhole }: { readonly isWhole: boolean }): void {
    const version = this.present.get(path) as FileStamp;
    const isSmall = version.bytes <= sampledBytes;
    try {
      const sha256 = isWhole || isSmall ? hash("sha256", readFileSync(path)) : undefined;
      const samples = isSmall ? undefined : hashSamples(path, version.bytes);
      if (isUntouched(version, stampOf(path)))
        this.#recordHashes(path, { ...version, sha256, samples });
    } catch {
      // A program may be executable but not readable. It is then compared by its stamp alone.
    }
  }

  #recordHashes(path: string, hashes: FileStamp): void {
    const hashed = withHashesOf(hashes, this.present.get(path) as FileStamp);
    this.present.set(path, hashed);
    this.#table.learn(path, hashed);
  }
}
