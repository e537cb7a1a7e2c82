// Indexes the records in a run's packs (files that hold many results) by call number, as `ResultListing`
// does for result files.

import { join } from "node:path";
import { statNow } from "@acme/runtime/files";
import type { WrittenResult } from "../files/result-files.js";
import { isFileName } from "../files/result-names.js";
import type { PackRecord, ResultNotes } from "../packs/pack-format.js";
import { isAnyGone, readNotes, type ScannedPacks, scanPacks } from "../packs/pack-reader.js";
import type { PackFolder } from "../packs/pack-writer.js";
import type { DoneEntry } from "../records/journal.js";
import type { StoredRun } from "../records/run-file.js";

export class PackListing {
  /** One more than the highest call number that has a record. */
  end = 0;
  readonly location: PackFolder;
  scanned: ScannedPacks = { packs: new Map(), byCall: new Map() };
  /** Whether the packs have been scanned again, so that results found earlier may be elsewhere now. */
  hasMoved = false;
  readonly #isWanted: (record: PackRecord) => boolean;

  private constructor({ run, paths }: StoredRun, idLimit: number) {
    this.location = { folder: paths.payload, name: paths.name, runId: run.runId };
    this.#isWanted = ({ id, revision }) => id < idLimit && revision <= (run.revision ?? 0);
  }

  /** @param idLimit - the exclusive upper bound on call numbers */
  static async read(storedRun: StoredRun, idLimit: number): Promise<PackListing> {
    const listing = new PackListing(storedRun, idLimit);
    if (storedRun.run.output === "packed") await listing.#scan();
    for (const id of listing.scanned.byCall.keys()) listing.end = Math.max(listing.end, id + 1);
    return listing;
  }

  async #scan(): Promise<void> {
    this.scanned = await scanPacks(this.location, this.#isWanted);
  }

  /** Finds these calls' records again if a later update has moved them to other packs. */
  async follow(ids: readonly number[]): Promise<void> {
    if (this.scanned.packs.size === 0) return;
    const records = ids.flatMap((id) => this.recordsOf(id));
    if (!isAnyGone(this.location.folder, records)) return;
    await this.#scan();
    this.hasMoved = true;
  }

  /** Returns a call's records, the newest first. */
  recordsOf(id: number): readonly PackRecord[] {
    const records = this.scanned.byCall.get(id) ?? [];
    if (records.length < 2) return records;
    return records.sort((a, b) => b.revision - a.revision || b.timeMs - a.timeMs);
  }

  modifiedMs({ pack }: PackRecord): number {
    return this.scanned.packs.get(pack)?.mtimeMs ?? 0;
  }

  /**
   * Describes the result in a record. Returns undefined if its notes contain invalid file names.
   *
   * @throws errors of the file system
   */
  resultIn(record: PackRecord): WrittenResult | undefined {
    const { apartBytes, ...written } = JSON.parse(
      readNotes(this.location.folder, record),
    ) as ResultNotes;
    // The pack is untrusted, and these names are copied into the journal.
    if (![written.file, ...(written.apart ?? [])].every(isFileName)) return undefined;
    const { pack, at } = record;
    return { ...written, packed: { pack, at, ...(apartBytes && { apartBytes }) } };
  }

  /** Returns the record from which a result was read. */
  recordAt(id: number, packed: WrittenResult["packed"]): PackRecord | undefined {
    return this.recordsOf(id).find(({ pack, at }) => pack === packed?.pack && at === packed.at);
  }

  /** Returns the result's location if this record matches the journal entry, or else undefined. */
  placeOf(entry: DoneEntry, record: PackRecord): WrittenResult["packed"] {
    const { pack, at, revision } = record;
    if (revision !== entry.revision && revision !== entry.origin?.[0]) return undefined;
    // The header's size and checksum cover all files of a result, so read the notes if there are several.
    const written = entry.apart && this.resultIn(record);
    const candidate = entry.apart ? written : record;
    if (candidate?.bytes !== entry.bytes || candidate.crc32 !== entry.crc32) return undefined;
    return written ? written.packed : { pack, at };
  }
}

/** When a record was last appended to one of these packs. */
export const lastAppendMs = (folder: string, packs: readonly string[]): number =>
  packs.reduce((last, pack) => Math.max(last, statNow(join(folder, pack))?.mtimeMs ?? 0), 0);
