// Frees disk space by deleting results that have been copied into the container, the run's combined HDF5 file. The
// caller must have checked that the container holds all results.
//
// The entry point is `dropCopied`. It deletes the per-call files. If the run uses packs (files with many results),
// it instead replaces them with one pack of the records that are still needed, and merges the logs likewise.

import { join } from "node:path";
import { computedUnder } from "@acme/changes";
import { cleanUpIfEmpty, namesIn } from "@acme/runtime/files";
import { copyOf } from "../packs/pack-reader.js";
import { type NewRecord, writeWholePack } from "../packs/pack-writer.js";
import type { StoredRun } from "../records/run-file.js";
import type { Ownership } from "../records/run-owner.js";
import type { PackListing } from "../state/pack-listing.js";
import { type CallState, RunState } from "../state/run-state.js";
import { readPackedLogs } from "../table/call-logs.js";

/**
 * @param options - set `withRemoved` to also delete the results of calls that are no longer among the
 *   inputs
 * @returns the number of deleted files
 * @throws RunFolderLostError
 */
export async function dropCopied(
  owner: Ownership,
  storedRun: StoredRun,
  { withRemoved }: { readonly withRemoved: boolean },
): Promise<number> {
  await owner.delete(storedRun.paths.replaced);
  if (storedRun.rules.kind !== "packed") return removeCopied(owner, storedRun, withRemoved);
  const state = await RunState.load(storedRun);
  // Verify checksums, so that the intact copy is kept if a record exists twice.
  const checks = { checksSinceMs: -1 };
  const removed = withRemoved ? [] : await state.removedCalls(checks);
  const calls = [...(await state.calls(checks)), ...removed];
  const logs = await readPackedLogs(storedRun);
  await writeWholePack(state.packs.location, calls, (call) => neededRecord(state, call));
  const resultCount = await deletePacks(owner, state.packs);
  await writeWholePack(logs.location, calls, ({ id, newest }) => {
    const since = newest ? computedUnder(newest) : 0;
    return logs.merge(logs.recordsOf(id).filter(({ revision }) => revision >= since));
  });
  return resultCount + (await deletePacks(owner, logs));
}

async function deletePacks(
  owner: Ownership,
  { location, scanned }: Pick<PackListing, "location" | "scanned">,
): Promise<number> {
  for (const pack of scanned.packs.keys()) await owner.delete(join(location.folder, pack));
  return scanned.packs.size;
}

/** Deletes the per-call HDF5 files. Files in other formats are kept. */
async function removeCopied(
  owner: Ownership,
  { paths: { payload, name: functionName }, calls }: StoredRun,
  withRemoved: boolean,
): Promise<number> {
  const removedNames = new Set(calls.removed.map(({ id }) => `${functionName}_${id}`));
  const copiedFiles = (await namesIn(payload)).filter((name) => {
    const isRemoved = removedNames.has(name.replace(/(?:\.result_\d+)?\.\w+$/, ""));
    return isRemoved ? withRemoved : name.endsWith(".h5");
  });
  let deletedCount = 0;
  for (const name of copiedFiles) deletedCount += Number(await owner.delete(join(payload, name)));
  owner.refuseUnlessHeld();
  await cleanUpIfEmpty(payload);
  return deletedCount;
}

/** The record of a result that the container does not have in full. */
function neededRecord(state: RunState, { id, at, newest }: CallState): NewRecord | undefined {
  const { packed, shapes, apart } = newest?.written ?? {};
  if (packed === undefined || (at !== undefined && shapes && !apart)) return undefined;
  const record = state.packs.recordAt(id, packed);
  return record && copyOf(state.payload.folder, record);
}
