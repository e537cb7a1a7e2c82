// Indexes the records in a run's packs (files that hold many results) by call number, as `ResultListing`
// does for result files.

import { join } from "node:path";
import { statNow } from "@acme/runtime/files";
import { addTo } from "@acme/runtime/values";
import type { WrittenResult } from "../files/result-files.js";
import { isFileName } from "../files/result-names.js";
import type { PackRecord, ResultNotes } from "../packs/pack-format.js";
import { readNotes, scanPack } from "../packs/pack-reader.js";
import type { DoneEntry } from "../records/journal.js";
import type { StoredRun } from "../records/run-file.js";

export class PackListing {
  /** One more than the highest call number that has a record. */
  end = 0;
  readonly #folder: string;
  readonly #byCall = new Map<number, PackRecord[]>();
  readonly #modifiedMs = new Map<string, number>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** @param idLimit - the exclusive upper bound on call numbers */
  static async read(
    { run, paths }: StoredRun,
    packs: readonly string[],
    idLimit: number,
  ): Promise<PackListing> {
    const listing = new PackListing(paths.payload);
    const location = { folder: paths.payload, name: paths.name, runId: run.runId };
    const addRecord = (record: PackRecord) => {
      if (record.id >= idLimit || record.revision > (run.revision ?? 0)) return;
      addTo(listing.#byCall, record.id, record);
      listing.end = Math.max(listing.end, record.id + 1);
    };
    for (const pack of packs)
      listing.#modifiedMs.set(pack, (await scanPack(location, pack, addRecord)) ?? 0);
    return listing;
  }

  /** Returns a call's records, the newest first. */
  recordsOf(id: number): readonly PackRecord[] {
    const records = this.#byCall.get(id) ?? [];
    if (records.length < 2) return records;
    return records.sort((a, b) => b.revision - a.revision || b.timeMs - a.timeMs);
  }

  /** Returns the packs that have only records from before this revision. */
  before(revision: number): string[] {
    const records = [...this.#byCall.values()].flat();
    const later = new Set(records.flatMap((one) => (one.revision >= revision ? one.pack : [])));
    return [...new Set(records.map(({ pack }) => pack))].filter((pack) => !later.has(pack));
  }

  modifiedMs({ pack }: PackRecord): number {
    return this.#modifiedMs.get(pack) ?? 0;
  }

  /**
   * Describes the result in a record. Returns undefined if its notes contain invalid file names.
   *
   * @throws errors of the file system
   */
  resultIn(record: PackRecord): WrittenResult | undefined {
    const { apartBytes, ...written } = JSON.parse(readNotes(this.#folder, record)) as ResultNotes;
    // The pack is untrusted, and these names are copied into the journal.
    if (![written.file, ...(written.apart ?? [])].every(isFileName)) return undefined;
    const { pack, at } = record;
    return { ...written, packed: { pack, at, ...(apartBytes && { apartBytes }) } };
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
