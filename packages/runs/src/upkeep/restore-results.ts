// When the user undoes an edit, an earlier version of a result can be valid again. `restoreResults` makes such versions
// current under the newly accepted plan, so that their calls need not run.
//
// The plan lists these calls as pending. After a crash at any step, a call therefore has either no valid result or the
// restored one, and the next plan finds both versions again.

import { renameSync } from "node:fs";
import { basename, join } from "node:path";
import type { ResultInfo } from "@acme/changes";
import { syncFolder } from "@acme/hdf5";
import { makeSubfolder } from "@acme/runtime/files";
import type { DoneEntry, Journal } from "../records/journal.js";
import type { StoredRun } from "../records/run-file.js";
import { isReplaced } from "../state/replaced-results.js";
import type { RunState, StoredResult } from "../state/run-state.js";
import { clearPlace } from "./staged-results.js";

interface Restoration {
  readonly state: RunState;
  readonly journal: Journal;
  /** The run with the accepted plan. */
  readonly next: StoredRun;
  /** Each call's newest result, which this updates. */
  readonly results: Map<number, StoredResult>;
}

/** Describes a version as it will be once it is restored. */
export function restoredResult(
  version: ResultInfo,
  newest: StoredResult | undefined,
  state: RunState,
  { run: { revision = 0 } }: StoredRun,
): StoredResult {
  const fields = { revision, origin: version.origin };
  if (isReplaced(version)) return state.describeEntry({ ...version.entry, ...fields });
  const result = newest as StoredResult;
  return { ...result, ...fields, entry: result.entry && { ...result.entry, ...fields } };
}

/** @param versions - by call number: one of `state.replaced`, or the newest result of a call that was restarted */
export async function restoreResults(
  versions: ReadonlyMap<number, ResultInfo>,
  { state, journal, next, results }: Restoration,
): Promise<void> {
  if (versions.size === 0) return;
  const { paths } = next;
  const moves: string[] = [];
  const entries: DoneEntry[] = [];
  makeSubfolder(paths.payload);
  for (const [id, version] of versions) {
    const newest = results.get(id);
    const result = restoredResult(version, newest, state, next);
    const entry = { ...(result.entry as DoneEntry), adopted: true as const };
    if (isReplaced(version)) {
      state.replaced.withdraw(version);
      clearPlace(state, journal, { entry, older: newest?.entry });
      moves.push(...state.replaced.pathsOf(version));
    }
    entries.push(entry);
    results.set(id, result);
  }
  // No entry may describe another version's file, and no file may lack its entry: a plan would take it for the
  // result of a call that depends on nothing.
  await syncFolder(paths.payload);
  for (const entry of entries) journal.add(entry);
  await journal.sync();
  for (const path of moves) {
    journal.refuseUnlessHeld();
    renameSync(path, join(paths.payload, basename(path)));
  }
  await syncFolder(paths.payload);
}
