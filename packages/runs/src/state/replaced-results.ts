// Keeps the last versions of the results that updates have replaced, so that undoing an edit needs no call.
//
// Their files are in `.acme/.replaced/<revision>/`, or stay in packs (see compact-packs.ts).
// The journal describes them. They are only a cache: any process may delete them at any time, and they are verified
// before they are used.

import { renameSync, statfsSync } from "node:fs";
import { join } from "node:path";
import type { ResultInfo } from "@acme/changes";
import {
  cleanUpSync,
  ignoreIfGone,
  makeSubfolder,
  namesIn,
  namesInSync,
  statNow,
} from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { checksum } from "../files/result-files.js";
import { replacedLimits } from "../limits.js";
import type { PackRecord } from "../packs/pack-format.js";
import { isIntact } from "../packs/pack-reader.js";
import type { DoneEntry } from "../records/journal.js";
import { revisionOfOlderLines } from "../records/migrations/schemas.js";
import type { StoredRun } from "../records/run-file.js";
import { forEachFile, type RunPaths } from "../records/run-paths.js";
import { isNonNegativeInteger } from "../records/run-trust.js";
import type { JournalIndex } from "./journal-index.js";
import type { PackListing } from "./pack-listing.js";

/** A result that another has replaced. It has no revision of its own until it is restored. */
interface ReplacedResult extends ResultInfo {
  readonly origin: NonNullable<ResultInfo["origin"]>;
  readonly entry: DoneEntry;
}

/** A replaced result is marked by the revision Infinity. */
export const isReplaced = (result: ResultInfo): result is ReplacedResult =>
  result.revision === Number.POSITIVE_INFINITY;

/** Deletes the files of all replaced results. Returns whether there were any. */
export function deleteReplacedFiles({ replaced }: RunPaths): boolean {
  const folders = namesInSync(replaced).map((revision) => join(replaced, revision));
  const paths = folders.flatMap((folder) => namesInSync(folder).map((file) => join(folder, file)));
  return paths.filter(cleanUpSync).length > 0;
}

/**
 * The replaced results of one run. `read` finds them, a plan chooses from `byCall`, and `verify` checks its choice.
 * During an update, the owner adds results with `keep`. `prune` frees space.
 */
export class ReplacedResults {
  readonly #run: StoredRun;
  readonly #packs: PackListing;
  /** By call number, the newest first. */
  readonly #byCall = new Map<number, ReplacedResult[]>();
  /** The files in the folder that belong to no result in `#byCall`. `prune` deletes them. */
  readonly #strays = new Set<string>();
  /** How many more bytes and files may be kept. Undefined until it is first needed. */
  #room: { bytes: number; files: number } | undefined;

  #isStopped = false;
  readonly #intact = new Set<ReplacedResult>();

  private constructor(storedRun: StoredRun, packs: PackListing) {
    this.#run = storedRun;
    this.#packs = packs;
  }

  static async read(
    storedRun: StoredRun,
    journal: JournalIndex,
    packs: PackListing,
  ): Promise<ReplacedResults> {
    const results = new ReplacedResults(storedRun, packs);
    const { replaced } = storedRun.paths;
    const { revision: latest = 0 } = storedRun.run;
    if (latest === 0 || !journal.keepsEntries) return results;
    for (const revision of await namesIn(replaced)) {
      const folder = join(replaced, revision);
      for (const file of await namesIn(folder)) results.#strays.add(join(folder, file));
    }
    // After a crash, a call's last result may have been moved here before anything took its place.
    const pending = results.#strays.size > 0 ? (storedRun.calls.pending ?? []) : [];
    for (const id of new Set([...journal.replaced.keys(), ...pending])) {
      const last = journal.entriesOf([id])[0]?.done;
      const moved = last && !results.#isPacked ? [{ entry: last, replacedAt: latest }] : [];
      const present = [...moved, ...(journal.replaced.get(id) ?? [])]
        .map(({ entry, replacedAt }) => results.#describe(entry, replacedAt))
        .filter((one, at, all) => at === all.findIndex(({ origin }) => origin[0] === one.origin[0]))
        .filter((one) => results.#isPresent(one, last?.origin?.[0]))
        .slice(0, replacedLimits.versions);
      for (const path of present.flatMap((one) => results.pathsOf(one)))
        results.#strays.delete(path);
      if (present.length > 0) results.#byCall.set(id, present);
    }
    return results;
  }

  #describe(entry: DoneEntry, replacedAt: number): ReplacedResult {
    const { revision = revisionOfOlderLines(this.#run.run), code: codeHash, t: endedMs } = entry;
    const origin = entry.origin ?? [revision, replacedAt];
    return { revision: Number.POSITIVE_INFINITY, origin, codeHash, endedMs, entry };
  }

  get #isPacked(): boolean {
    return this.#run.run.output === "packed";
  }

  /** @param restored - the revision of the version that the call has back, if any */
  #isPresent(result: ReplacedResult, restored: number | undefined): boolean {
    if (this.#isPacked) return result.origin[0] !== restored && this.recordOf(result) !== undefined;
    return this.pathsOf(result).every((path) => this.#strays.has(path));
  }

  /** The record of a result that is packed. */
  recordOf({ entry }: ReplacedResult): PackRecord | undefined {
    return this.#packs.recordsOf(entry.i).find((record) => this.#packs.placeOf(entry, record));
  }

  /** The files of a result that is not packed. The main file is last. */
  pathsOf({ origin: [revision], entry }: ReplacedResult): string[] {
    const files = this.#isPacked ? [] : [...(entry.apart ?? []), entry.file];
    return files.map((file) => join(this.#run.paths.replaced, `${revision}`, file));
  }

  get byCall(): ReadonlyMap<number, readonly ReplacedResult[]> {
    return this.#byCall;
  }

  /** How many results there are, and how many bytes they have. */
  get size(): { readonly results: number; readonly bytes: number } {
    const all = [...this.#byCall.values()].flat();
    return { results: all.length, bytes: all.reduce((sum, one) => sum + this.#bytesOf(one), 0) };
  }

  #bytesOf(result: ReplacedResult): number {
    const parts = this.pathsOf(result).slice(0, -1);
    return parts.reduce((sum, path) => sum + (statNow(path)?.size ?? 0), result.entry.bytes);
  }

  /** Checks those among these results that are replaced ones, and no longer offers the damaged ones. */
  async verify(results: Iterable<ResultInfo>): Promise<boolean> {
    let areIntact = true;
    const unverified = [...results].filter(isReplaced).filter((one) => !this.#intact.has(one));
    await forEachFile(unverified, async (one) => {
      if (await this.#verify(one)) this.#intact.add(one);
      else areIntact = false;
    });
    return areIntact;
  }

  async #verify(result: ReplacedResult): Promise<boolean> {
    const record = this.#isPacked ? this.recordOf(result) : undefined;
    const check = record
      ? isIntact(this.#run.paths.payload, record)
      : checksum(this.pathsOf(result).at(-1) ?? "").then((sum) => sum === result.entry.crc32);
    if (await check.catch(ignoreIfGone)) return true;
    this.withdraw(result);
    for (const path of this.pathsOf(result)) this.#strays.add(path);
    return false;
  }

  /** Takes a result out of the list, but leaves its files. */
  withdraw(result: ReplacedResult): void {
    const { i } = result.entry;
    this.#byCall.set(i, this.#byCall.get(i)?.filter((one) => one !== result) ?? []);
  }

  /**
   * Moves a result's files out of the payload folder, if there is room for them. Only the run's owner may do
   * this, just before it replaces them.
   */
  keep(entry: DoneEntry, replacedAt: number): void {
    if (this.#isPacked || this.#isStopped) return;
    const result = this.#describe(entry, replacedAt);
    if (!result.origin.every(isNonNegativeInteger)) return;
    const versions = [result, ...(this.#byCall.get(entry.i) ?? [])];
    this.#room ??= this.#measureRoom();
    try {
      const files = [...(entry.apart ?? []), entry.file];
      const paths = this.pathsOf(result);
      makeSubfolder(this.#run.paths.replaced);
      makeSubfolder(join(this.#run.paths.replaced, `${result.origin[0]}`));
      for (const [at, file] of files.entries())
        renameSync(join(this.#run.paths.payload, file), paths[at] as string);
    } catch {
      // The result was gone already, or the disk is full. The update matters more than this cache.
      return;
    }
    this.#chargeRoom(result, 1);
    while (versions.length > replacedLimits.versions || (this.#isOverfull && versions.length > 0))
      this.#delete(versions.pop() as ReplacedResult);
    this.#byCall.set(entry.i, versions);
  }

  /** Deletes stray files, and the oldest results if the disk has filled up since they were kept. */
  prune(): void {
    for (const path of this.#strays) cleanUpSync(path);
    this.#strays.clear();
    if (!this.isTooLarge) return;
    const all = [...this.#byCall.values()].flat().sort((a, b) => a.origin[0] - b.origin[0]);
    for (const result of all) {
      if (!this.#isOverfull || this.#isPacked) return;
      this.#delete(result);
      this.withdraw(result);
    }
  }

  get isTooLarge(): boolean {
    if (this.#byCall.size > 0) this.#room ??= this.#measureRoom();
    return this.#isOverfull;
  }

  /** Keeps no more results, because the disk or a quota has been full. */
  stopKeeping(): void {
    this.#byCall.clear();
    this.#isStopped = true;
  }

  get #isOverfull(): boolean {
    return this.#room !== undefined && Math.min(this.#room.bytes, this.#room.files) < 0;
  }

  #delete(result: ReplacedResult): void {
    this.#chargeRoom(result, -1);
    for (const path of this.pathsOf(result)) cleanUpSync(path);
  }

  /** Subtracts a result from the remaining room, or with the sign -1 gives its room back. */
  #chargeRoom(result: ReplacedResult, sign: 1 | -1): void {
    if (this.#room === undefined) return;
    this.#room.bytes -= sign * Math.max(this.#bytesOf(result), replacedLimits.leastBytes);
    this.#room.files -= sign * this.pathsOf(result).length;
  }

  /** Returns the room that is left. The results may use `freeShare` of what would be free without them. */
  #measureRoom(): { bytes: number; files: number } {
    const { freeShare, leastBytes } = replacedLimits;
    const disk = orElse(() => statfsSync(this.#run.paths.records), undefined);
    const { results, bytes } = this.size;
    const left = (free: number, used: number) => freeShare * (free + used) - used;
    return {
      bytes: left(disk ? disk.bavail * disk.bsize : 0, Math.max(bytes, results * leastBytes)),
      // Some file systems have no limit on files, and report none.
      files: disk?.files ? left(disk.ffree, results) : Number.POSITIVE_INFINITY,
    };
  }
}
