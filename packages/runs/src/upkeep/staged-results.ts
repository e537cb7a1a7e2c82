// Moves staged results to their final names. Updating a run gives it a new revision, and workers then write
// into a hidden staging folder for that revision. An outdated result thus stays until its replacement
// exists, and after a crash a file's location shows its revision.
//
// The entry point is `promote`. Its first step, `clearPlace`, is also used when an old version is restored.

import { renameSync } from "node:fs";
import { join } from "node:path";
import { existsNow, isOutOfSpace, removeFileSync } from "@acme/runtime/files";
import { payloadFile } from "../files/result-names.js";
import type { DoneEntry, Journal } from "../records/journal.js";
import { deleteReplacedFiles } from "../state/replaced-results.js";
import { resultFormats } from "../state/result-listing.js";
import type { RunState } from "../state/run-state.js";

/** A new result, and the one that it replaces. */
interface Replacement {
  readonly entry: DoneEntry;
  readonly older: DoneEntry | undefined;
}

/** Takes a call's files out of the payload folder, and keeps the older result's if there is room. */
export function clearPlace(
  { storedRun, replaced }: Pick<RunState, "storedRun" | "replaced">,
  journal: Journal,
  { entry: { i, revision = 0, apart = [] }, older }: Replacement,
): void {
  const { payload, name } = storedRun.paths;
  const mainFiles = resultFormats.map((form) => payloadFile(name, i, form));
  const olderParts = older?.apart?.filter((part) => !apart.includes(part)) ?? [];
  journal.refuseUnlessHeld();
  // After a crash, the journal may already describe the new result, some of whose files have been moved.
  if (older !== undefined && older.revision !== revision) replaced.keep(older, revision);
  for (const oldFile of [...mainFiles, ...olderParts]) removeFileSync(join(payload, oldFile));
}

/**
 * Moves one result to its final name. The order of steps is crash-safe: the new journal entry never
 * describes the old file, and the new file is either still staged or has its entry.
 */
export function promote(
  state: Pick<RunState, "storedRun" | "replaced">,
  journal: Journal,
  promotion: Replacement & { readonly folder: string },
): void {
  const { paths } = state.storedRun;
  const { payload } = paths;
  const { folder, entry } = promotion;
  const { file, apart = [] } = entry;
  clearPlace(state, journal, promotion);
  try {
    journal.addNow(entry);
  } catch (error) {
    if (!isOutOfSpace(error) || !deleteReplacedFiles(paths)) throw error;
    state.replaced.stopKeeping();
    journal.flush();
  }
  // Move the main file last, since it refers to the others. They may already have been moved before a
  // crash.
  for (const part of apart.filter((one) => existsNow(join(folder, one)))) {
    renameSync(join(folder, part), join(payload, part));
  }
  renameSync(join(folder, file), join(payload, file));
}
