// The state of a run folder at one time, used by resume, update, results, table, verify, tidy and detached
// runs. It finds each call's newest complete result, and reports whether that is valid under the run's
// current plan. A result can be in one of four places:
// - the payload folder, which has one file per call;
// - a staging folder, where workers write after an update has given the run a new revision;
// - a pack, a file to which many results are appended;
// - the container, the HDF5 file that combines all results.

import { join, sep } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ResultInfo } from "@acme/changes";
import { countsUnder, taskIdAt } from "@acme/changes";
import { ignoreIfGone, statCached, statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { ContainerResults } from "../container/held-results.js";
import { checksum, describeResult, type WrittenResult } from "../files/result-files.js";
import { isFileName, payloadFile } from "../files/result-names.js";
import { readCheckedStart, storedFile } from "../files/stored-files.js";
import { resultLimits, storageLimits } from "../limits.js";
import type { PackRecord } from "../packs/pack-format.js";
import { isIntact } from "../packs/pack-reader.js";
import type { DoneEntry, FailedEntry } from "../records/journal.js";
import { revisionOfOlderLines } from "../records/migrations/schemas.js";
import type { StoredRun } from "../records/run-file.js";
import { forEachFile, stagingFolder } from "../records/run-paths.js";
import { type CallEntries, JournalIndex } from "./journal-index.js";
import { PackListing } from "./pack-listing.js";
import { ReplacedResults } from "./replaced-results.js";
import { ResultListing } from "./result-listing.js";

/** A complete result. */
export interface StoredResult extends ResultInfo {
  readonly written: WrittenResult;
  /**
   * `staging` if the file has yet to be moved to its final name, or `container` if the file is missing or
   * damaged.
   */
  readonly place: "payload" | "staging" | "container";
  /** The folder that contains the result's files. */
  readonly folder: string;
  /** Undefined if the journal has no entry for this result. */
  readonly entry: DoneEntry | undefined;
}

/** Describes a damaged result file. */
export interface BrokenFile {
  readonly path: string;
  readonly problem: "size" | "checksum" | "structure";
  /** The original size, if the journal records it. */
  readonly bytes: number | undefined;
  /** For a packed result, its logical file name. `path` is then the pack, which holds other results too. */
  readonly packed?: string;
}

export interface CallState {
  readonly id: number;
  /** The call's position. Undefined if it has been removed from the inputs. */
  readonly at: number | undefined;
  /** The call's newest result, whether or not it is valid. */
  readonly newest: StoredResult | undefined;
  /** The newest result if it is valid, which means that the call is done. */
  readonly result: StoredResult | undefined;
  /** The call's last failure, unless it is done. */
  readonly failure: FailedEntry | undefined;
  /** The call's last `done` entry in the journal, even if that result is gone. */
  readonly entry: DoneEntry | undefined;
  readonly broken: BrokenFile | undefined;
}

/** How thoroughly result files are checked. By default their size is compared with the journal. */
export interface FileChecks {
  /** If set, checksums are verified for files modified since this time, and for all files of a run without fsync. */
  readonly checksSinceMs?: number | undefined;
  /** Accepts unsynced files that the journal does not list. That is safe only while their writers are alive. */
  readonly trustsUnsynced?: boolean;
  /** For a caller that verifies the files itself, since it reads them anyway. */
  readonly skipsSizes?: boolean;
}

type ResultLookup = { readonly result?: StoredResult; readonly broken?: BrokenFile };

/**
 * Get one from `load`, which lists the files and reads the journal. `calls` and `callsAt` then return the state of
 * calls. Each lookup tries `#findResultFast`, and then `#find`, which searches all four places.
 */
export class RunState {
  readonly storedRun: StoredRun;
  readonly journal: JournalIndex;
  readonly payload: ResultListing;
  /** Empty unless the run is packed. */
  readonly packs: PackListing;
  /** Empty if the state was loaded with `streams`. */
  readonly replaced: ReplacedResults;
  /** The staging folders, with the newest revision first. */
  readonly staging: readonly (readonly [revision: number, listing: ResultListing])[];
  /** The number of calls. For lazy inputs, it is inferred from the results and failures so far. */
  readonly count: number;
  readonly #accepted: { readonly revision: number; readonly pending: ReadonlySet<number> };
  #containerResults: Promise<ContainerResults | undefined> | undefined;
  #contentBytesLeft: number = storageLimits.contentsWaitingBytes;

  private constructor(
    storedRun: StoredRun,
    parts: Pick<RunState, "journal" | "payload" | "packs" | "replaced" | "staging">,
  ) {
    const { journal, payload, packs, staging } = parts;
    this.storedRun = storedRun;
    this.journal = journal;
    this.payload = payload;
    this.packs = packs;
    this.replaced = parts.replaced;
    this.staging = staging;
    const ends = [journal.end, payload.end, packs.end, ...staging.map(([, { end }]) => end)];
    this.count = storedRun.run.count ?? Math.max(...ends);
    this.#accepted = {
      revision: storedRun.run.revision ?? 0,
      pending: new Set(storedRun.calls.pending),
    };
  }

  /**
   * Loads the state. Files are listed before the journal is read, because a result is published before its
   * entry.
   *
   * @param options - set `streams` to save memory when calls are requested a few at a time
   */
  static async load(
    storedRun: StoredRun,
    { streams = false }: { readonly streams?: boolean } = {},
  ): Promise<RunState> {
    const { run, paths, calls } = storedRun;
    const idLimit = (run.count ?? storageLimits.callsOnDisk) + calls.removed.length;
    const payload = await ResultListing.read(paths.payload, paths.name, idLimit);
    const staging: [number, ResultListing][] = [];
    for (const revision of payload.stagedRevisions.sort((a, b) => b - a)) {
      if (revision > (run.revision ?? 0)) continue;
      const folder = stagingFolder(paths, revision);
      staging.push([revision, await ResultListing.read(folder, paths.name, idLimit)]);
    }
    const journal = await JournalIndex.read(paths.journal, idLimit, !streams);
    const packs = await PackListing.read(storedRun, idLimit);
    const replaced = await ReplacedResults.read(storedRun, journal, packs);
    return new RunState(storedRun, { journal, payload, packs, replaced, staging });
  }

  /** Returns a reader for the results in the container, which is opened on first use. */
  held(): Promise<ContainerResults | undefined> {
    this.#containerResults ??= ContainerResults.open(this.storedRun);
    return this.#containerResults;
  }

  /** When acme last wrote the container or journal. A result file modified later was changed by something else. */
  get lastWriteMs(): number {
    const { container, journal } = this.storedRun.paths;
    const times = [container, journal].map(statNow);
    return Math.max(...times.map((found) => found?.mtimeMs ?? 0));
  }

  /** Returns the positions of the calls that have a file or a record in a pack, without opening any. */
  positionsWithFiles(): number[] {
    const listings = [this.payload, ...this.staging.map(([, listing]) => listing)];
    return Array.from({ length: this.count }, (_, at) => at).filter((at) => {
      const id = taskIdAt(this.storedRun.calls, at);
      if (this.#isPacked) return this.packs.recordsOf(id).length > 0;
      return listings.some((listing) => listing.fileOf(id) !== undefined);
    });
  }

  /** Returns the state of the calls at the given positions. */
  callsAt(positions: readonly number[], checks: FileChecks = {}): Promise<CallState[]> {
    const ids = positions.map((at) => taskIdAt(this.storedRun.calls, at));
    return this.#loadCalls(ids, positions, checks);
  }

  /** Returns the state of all calls, by position. */
  async calls(checks: FileChecks = {}): Promise<CallState[]> {
    const states: CallState[] = [];
    for (let from = 0; from < this.count; from += resultLimits.callsAtOnce) {
      const length = Math.min(resultLimits.callsAtOnce, this.count - from);
      const positions = Array.from({ length }, (_, k) => from + k);
      states.push(...(await this.callsAt(positions, checks)));
      // File checks are synchronous, so yield regularly to let heartbeats go out.
      await nextTurn();
    }
    return states;
  }

  /** The calls that are no longer among the inputs. */
  removedCalls(checks: FileChecks = {}): Promise<CallState[]> {
    const ids = this.storedRun.calls.removed.map(({ id }) => id);
    return this.#loadCalls(ids, [], checks);
  }

  async #loadCalls(ids: readonly number[], positions: readonly number[], checks: FileChecks) {
    await this.packs.follow(ids);
    const entries = this.journal.entriesOf(ids);
    const lookups = ids.map((id, k) => this.#findResultFast(id, entries[k] as CallEntries, checks));
    const unresolved = [...lookups.keys()].filter((k) => lookups[k] === undefined);
    await forEachFile(unresolved, async (k) => {
      const call = { id: ids[k] as number, at: positions[k], ...(entries[k] as CallEntries) };
      lookups[k] = await this.#find(call, checks);
    });
    return ids.map((id, k): CallState => {
      const { result: newest, broken } = lookups[k] as ResultLookup;
      const { done: entry, failed } = entries[k] as CallEntries;
      const isValid =
        newest !== undefined &&
        !failed?.revokes &&
        countsUnder(this.#accepted, id, newest.revision);
      const [result, failure] = isValid ? [newest, undefined] : [undefined, failed];
      return { id, at: positions[k], newest, result, failure, entry, broken };
    });
  }

  /** A synchronous fast path for the usual case, in which the result file matches its journal entry. */
  #findResultFast(id: number, { done }: CallEntries, checks: FileChecks): ResultLookup | undefined {
    if (this.#isPacked) return done && this.#findRecordFast(done, checks);
    if (done === undefined || this.payload.fileOf(id, done.file) !== done.file) return undefined;
    if (this.staging.some(([, listing]) => listing.fileOf(id) !== undefined)) return undefined;
    const result = this.#toStoredResult(done, "payload", this.payload.folder);
    if (checks.skipsSizes) return { result };
    if (this.#needsChecksum(0, checks)) return this.#readSmall(result);
    // A stale cached size is harmless, because `#find` then checks the file properly.
    const stats = statCached(this.payload.folder + sep + done.file);
    if (stats?.size !== done.bytes || this.#needsChecksum(stats.mtimeMs, checks)) return undefined;
    return { result };
  }

  /** Verifies a small result, and keeps an object's bytes so that the container need not read them again. */
  #readSmall(result: StoredResult): ResultLookup | undefined {
    const { folder, written } = result;
    if (written.bytes > storageLimits.smallBytes) return undefined;
    const start = orElse(() => readCheckedStart(storedFile(folder, written)), undefined);
    if (start === undefined) return undefined;
    if (written.shapes !== undefined || written.bytes > this.#contentBytesLeft) return { result };
    this.#contentBytesLeft -= written.bytes;
    const content = start.bytes.toString("base64");
    return { result: { ...result, written: { ...written, content } } };
  }

  get #isPacked(): boolean {
    return this.storedRun.run.output === "packed";
  }

  #findRecordFast(done: DoneEntry, checks: FileChecks): ResultLookup | undefined {
    const [record] = this.packs.recordsOf(done.i);
    if (record === undefined || done.apart !== undefined) return undefined;
    const result = this.#matchingResult(record, done);
    if (result === undefined) return undefined;
    const isSuspect = this.#needsChecksum(this.packs.modifiedMs(record), checks);
    return isSuspect ? this.#readSmall(result) : { result };
  }

  #needsChecksum(mtimeMs: number, { checksSinceMs }: FileChecks): boolean {
    if (checksSinceMs === undefined) return false;
    if (!this.storedRun.run.fsync) return true;
    // Timestamps may be as coarse as a second, so a file edited right after a run can have the time of the
    // run's last write. A whole pack often has that time, and is not a file that other programs edit.
    return this.#isPacked ? mtimeMs > checksSinceMs : mtimeMs >= checksSinceMs;
  }

  async #find(call: Call, checks: FileChecks): Promise<ResultLookup> {
    const fileLookup = this.#isPacked
      ? ((await this.#findInPacks(call, checks).catch(ignoreIfGone)) ?? {})
      : await this.#findInPayload(call, checks);
    const placedResult = fileLookup.result ?? (await this.#findInContainer(call));
    // A staged result of the same revision comes from a second attempt, and the first result wins.
    const result =
      (await this.#findStaged(call, placedResult?.revision ?? -1, checks)) ?? placedResult;
    return { ...fileLookup, ...(result && { result }) };
  }

  async #findInPayload(call: Call, checks: FileChecks): Promise<ResultLookup> {
    const { id, done, isVoid } = call;
    const { folder } = this.payload;
    const file = isVoid ? undefined : this.payload.fileOf(id, done?.file);
    const stats = file && statNow(join(folder, file));
    if (!file || !stats) return {};
    const path = join(folder, file);
    const journalEntry = done?.file === file ? done : undefined;
    if (journalEntry?.bytes === stats.size) {
      const isSuspect = this.#needsChecksum(stats.mtimeMs, checks);
      if (!isSuspect || (await checksum(path)) === journalEntry.crc32)
        return { result: this.#toStoredResult(journalEntry, "payload", folder) };
      return { broken: { path, problem: "checksum", bytes: journalEntry.bytes } };
    }
    const result = await this.#describeUnjournaled(
      folder,
      file,
      await this.#inferRevision(call),
      checks,
    );
    if (result !== undefined) return { result };
    return {
      broken: { path, problem: journalEntry ? "size" : "structure", bytes: journalEntry?.bytes },
    };
  }

  /**
   * Finds a call's result in the packs, which also contain superseded records. Accepts only the record that
   * the journal describes, or one from a later revision whose worker outlived the run's owner.
   */
  async #findInPacks({ id, done }: Call, checks: FileChecks): Promise<ResultLookup> {
    const { folder } = this.payload;
    let broken: BrokenFile | undefined;
    for (const record of this.packs.recordsOf(id)) {
      if (done === undefined || record.revision > this.#revisionOf(done)) {
        const result = (await isIntact(folder, record))
          ? this.#describePackRecord(record)
          : undefined;
        if (result !== undefined) return { result };
        continue;
      }
      const result = this.#matchingResult(record, done);
      if (result === undefined) continue;
      const needsChecksum = this.#needsChecksum(this.packs.modifiedMs(record), checks);
      if (!needsChecksum || (await isIntact(folder, record))) return { result };
      const path = join(folder, record.pack);
      broken = { path, problem: "checksum", bytes: done.bytes, packed: done.file };
    }
    return broken ? { broken } : {};
  }

  /** Describes the result of a journal entry as it will be once it is in its place. */
  describeEntry(done: DoneEntry): StoredResult {
    const packed = this.packs.recordsOf(done.i).map((one) => this.#matchingResult(one, done));
    return packed.find(Boolean) ?? this.#toStoredResult(done, "payload", this.payload.folder);
  }

  /** Returns the record's result if it matches the journal entry. */
  #matchingResult(record: PackRecord, done: DoneEntry): StoredResult | undefined {
    const packed = this.packs.placeOf(done, record);
    return packed && this.#toStoredResult(done, "payload", this.payload.folder, packed);
  }

  #describePackRecord(record: PackRecord): StoredResult | undefined {
    const written = this.packs.resultIn(record);
    const { revision, timeMs: endedMs } = record;
    const codeHash = written?.codeHash ?? this.#codeHashAt(revision);
    const { folder } = this.payload;
    return (
      written && {
        written,
        revision,
        codeHash,
        endedMs,
        place: "payload",
        folder,
        entry: undefined,
      }
    );
  }

  /**
   * Infers the revision of a result that has no journal entry. It is normally 0, because only in revision 0
   * do workers write directly to the payload folder. But if the call is pending and the current container
   * shows it as done, the result is from the current revision.
   */
  async #inferRevision({ id, at }: Call): Promise<number> {
    const isPending = at !== undefined && this.#accepted.pending.has(id);
    return isPending && (await this.held())?.shows(at) ? this.#accepted.revision : 0;
  }

  async #findStaged(
    { id, done }: Call,
    newerThan: number,
    checks: FileChecks,
  ): Promise<StoredResult | undefined> {
    for (const [revision, listing] of this.staging) {
      const file = revision > newerThan ? listing.fileOf(id) : undefined;
      if (file === undefined) continue;
      // A staged file may already have a journal entry, which is written before the move.
      const journalEntry =
        done?.file === file && this.#revisionOf(done) === revision ? done : undefined;
      const matchesJournal =
        journalEntry && (await checksumOrNone(join(listing.folder, file))) === journalEntry.crc32;
      if (journalEntry && matchesJournal)
        return this.#toStoredResult(journalEntry, "staging", listing.folder);
      const result = await this.#describeUnjournaled(listing.folder, file, revision, checks);
      if (result !== undefined) return { ...result, place: "staging" };
    }
    return undefined;
  }

  /** Describes a file that has no journal entry, because its worker outlived the run's owner. */
  async #describeUnjournaled(
    folder: string,
    file: string,
    revision: number,
    { trustsUnsynced }: FileChecks,
  ): Promise<StoredResult | undefined> {
    // Without fsync, a file may have its headers but not its data. Only a checksum in the journal would
    // reveal that.
    if (!this.storedRun.run.fsync && !trustsUnsynced) return undefined;
    const description = await describeResult(folder, file, this.storedRun.run.runId).catch(
      ignoreIfGone,
    );
    const stats = statNow(join(folder, file));
    // The names of additional files come from the untrusted file itself, and are later moved and deleted.
    if (!description || !stats || !(description.apart ?? []).every(isFileName)) return undefined;
    const { codeHash = this.#codeHashAt(revision) } = description;
    const written = { ...description, codeHash };
    const endedMs = Math.ceil(stats.mtimeMs);
    return { written, revision, codeHash, endedMs, place: "payload", folder, entry: undefined };
  }

  async #findInContainer(call: Call): Promise<StoredResult | undefined> {
    const { id, at, done, isVoid } = call;
    // The container has only an object's fields, so it cannot replace the object's file.
    if (at === undefined || isVoid || (done && done.shapes === undefined)) return undefined;
    // The container cannot replace a pack record that holds objects as well as arrays.
    if (this.#isPacked && done?.apart !== undefined) return undefined;
    const containerResults = await this.held();
    if (!containerResults?.holds(at)) return undefined;
    const { folder } = this.payload;
    if (done !== undefined) return this.#toStoredResult(done, "container", folder);
    const shapes = await containerResults.shapesAt(at);
    if (shapes.length === 0) return undefined;
    const revision = await this.#inferRevision(call);
    const apart = this.payload.partsOf(id);
    const codeHash = this.#codeHashAt(revision);
    const file = payloadFile(this.storedRun.paths.name, id);
    const written = { file, bytes: 0, crc32: 0, shapes, codeHash, ...(apart[0] && { apart }) };
    const endedMs = this.lastWriteMs;
    return { written, revision, codeHash, endedMs, place: "container", folder, entry: undefined };
  }

  #revisionOf({ revision }: DoneEntry): number {
    return revision ?? revisionOfOlderLines(this.storedRun.run);
  }

  /** Returns the code hash of a revision, for results that do not record their own. */
  #codeHashAt(revision: number): string {
    const { code } = this.storedRun.run;
    return (code.findLast((one) => (one.revision ?? 0) <= revision) ?? code[0])?.sha256 ?? "";
  }

  #toStoredResult(
    entry: DoneEntry,
    location: StoredResult["place"],
    folder: string,
    packed?: WrittenResult["packed"],
  ): StoredResult {
    const { file, bytes, crc32, shapes, dtype, apart, names, types, form, t: endedMs } = entry;
    const revision = this.#revisionOf(entry);
    const codeHash = entry.code || this.#codeHashAt(revision);
    // Assigned one by one, which is several times quicker than spreading objects.
    const written: Mutable<WrittenResult> = { file, bytes, crc32, codeHash };
    if (shapes) written.shapes = shapes;
    if (dtype) written.dtype = dtype;
    if (apart) written.apart = apart;
    if (names) written.names = names;
    if (types) written.types = types;
    if (form) written.form = form;
    if (packed) written.packed = packed;
    const { origin } = entry;
    return { written, revision, origin, codeHash, endedMs, place: location, folder, entry };
  }
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

type Call = CallEntries & Pick<CallState, "id" | "at">;

/** Tolerates a missing file, because the owner of a live run may move it at any time. */
const checksumOrNone = (path: string) => checksum(path).catch(ignoreIfGone);

/** Returns the minimum number of calls that these results imply. */
export function callsIn(results: ReadonlyMap<number, unknown>): number {
  let last = -1;
  for (const index of results.keys()) last = Math.max(last, index);
  return last + 1;
}
