// An update of a packed run writes new packs, and leaves the records that it supersedes in the old ones.
// `compactPacks` frees their space. It keeps what a run with files keeps: each call's newest result, and its earlier
// versions (state/replaced-results.ts).
//
// Needed records are copied to a new pack, which is whole and on disk before any old one is deleted. After a crash,
// some records therefore exist twice, until the next compaction. Readers look for the new pack once they miss an old
// one. Packs of the run's latest revision are left alone, since workers may still append to them.

import { join } from "node:path";
import { computedUnder } from "@acme/changes";
import { statNow } from "@acme/runtime/files";
import { groupBy } from "@acme/runtime/values";
import { type PackUse, packsToRewrite } from "../packs/core/pack-choice.js";
import { headerBytes, type PackRecord } from "../packs/pack-format.js";
import { copyOf, isIntact, packsBefore } from "../packs/pack-reader.js";
import { writeWholePack } from "../packs/pack-writer.js";
import { reopenRun } from "../records/find-run.js";
import type { StoredRun } from "../records/run-file.js";
import type { Ownership } from "../records/run-owner.js";
import type { PackListing } from "../state/pack-listing.js";
import { type CallState, RunState } from "../state/run-state.js";
import { readPackedLogs } from "../table/call-logs.js";
import { removeTemporaries } from "./left-overs.js";

/** The packs of one folder. */
type Packs = Pick<PackListing, "location" | "scanned">;

interface Compaction {
  readonly owner: Ownership;
  /** Packs from this revision on stay. */
  readonly revision: number;
  /** The names of other packs that stay. */
  readonly inUse: ReadonlySet<string>;
}

/**
 * The run's journal must be on disk.
 *
 * @param inUse - packs that stay, because another process has been told to read from them
 * @throws RunFolderLostError, Hdf5Error; errors of the file system. All results are intact after any of them
 */
export async function compactPacks(
  owner: Ownership,
  storedRun: StoredRun,
  inUse: ReadonlySet<string>,
): Promise<void> {
  const state = await RunState.load(await reopenRun(storedRun));
  const calls = [...(await state.calls()), ...(await state.removedCalls())];
  const compaction = { owner, revision: state.storedRun.run.revision ?? 0, inUse };
  await compactResults(compaction, state, calls);
  await compactLogs(compaction, state, calls);
}

async function compactResults(
  compaction: Compaction,
  { packs, replaced }: RunState,
  calls: readonly CallState[],
): Promise<void> {
  const newest = calls.flatMap(
    ({ id, newest }) => packs.recordAt(id, newest?.written.packed) ?? [],
  );
  const earlier = [...replaced.byCall.values()]
    .flat()
    .flatMap((one) => replaced.recordOf(one) ?? []);
  // Earlier versions get a pack of their own, which a full disk can do without (make-room.ts).
  const groups = [await intactCopies(packs, newest), await intactCopies(packs, earlier)];
  await rewrite(compaction, packs, groups.flat(), async (isMoved) => {
    for (const records of groups)
      await writeWholePack(packs.location, records.filter(isMoved), (record) =>
        copyOf(packs.location.folder, record),
      );
  });
}

/** Of a record that exists twice, only one copy stays, so that must not be a damaged one. */
async function intactCopies(
  packs: PackListing,
  records: readonly PackRecord[],
): Promise<PackRecord[]> {
  const chosen: PackRecord[] = [];
  for (const record of records) {
    const isCopy = ({ revision, crc32 }: PackRecord) =>
      revision === record.revision && crc32 === record.crc32;
    const copies = packs.recordsOf(record.id).filter(isCopy);
    while (copies.length > 1 && !(await isIntact(packs.location.folder, copies[0] as PackRecord)))
      copies.shift();
    chosen.push(copies[0] as PackRecord);
  }
  return chosen;
}

/** A call keeps its log since the last result that it had before the latest revision. */
async function compactLogs(
  compaction: Compaction,
  { storedRun, replaced }: RunState,
  calls: readonly CallState[],
): Promise<void> {
  const logs = await readPackedLogs(storedRun);
  await removeTemporaries(compaction.owner, logs.location.folder);
  const isEarlier = (revision: number) => revision < compaction.revision;
  const neededByCall = calls.map(({ id, newest }) => {
    const versions = [...(newest ? [newest] : []), ...(replaced.byCall.get(id) ?? [])];
    const since = versions.map(computedUnder).find(isEarlier) ?? 0;
    return logs.recordsOf(id).filter(({ revision }) => revision >= since && isEarlier(revision));
  });
  await rewrite(compaction, logs, neededByCall.flat(), (isMoved) =>
    writeWholePack(logs.location, neededByCall, (pieces) =>
      pieces.some(isMoved) ? logs.merge(pieces) : undefined,
    ),
  );
}

/** @param copy - writes the needed records that `isMoved` selects to new packs */
async function rewrite(
  { owner, revision, inUse }: Compaction,
  { location, scanned }: Packs,
  needed: readonly PackRecord[],
  copy: (isMoved: (record: PackRecord) => boolean) => Promise<void>,
): Promise<void> {
  const neededIn = groupBy(needed, ({ pack }) => pack);
  const useOf = (pack: string): PackUse => {
    const records = neededIn.get(pack) ?? [];
    const neededBytes = records.reduce(
      (sum, one) => sum + headerBytes + one.notesBytes + one.bytes,
      0,
    );
    const size = scanned.packs.get(pack)?.size ?? 0;
    return { pack, size, neededBytes, neededRecords: records.length };
  };
  const remove = async (uses: readonly PackUse[]) => {
    for (const { pack, size } of uses) {
      const path = join(location.folder, pack);
      // A worker of an earlier revision may have outlived its map, and stored a result since the scan.
      if (statNow(path)?.size === size) await owner.delete(path);
    }
  };
  const finished = packsBefore(scanned, revision).filter((pack) => !inUse.has(pack));
  const chosen = packsToRewrite(finished.map(useOf));
  // These go first, since the copies may need their space.
  await remove(chosen.filter(({ neededRecords }) => neededRecords === 0));
  const moved = chosen.filter(({ neededRecords }) => neededRecords > 0);
  const names = new Set(moved.map(({ pack }) => pack));
  await copy(({ pack }) => names.has(pack));
  await remove(moved);
}
