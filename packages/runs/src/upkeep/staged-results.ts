// Moves staged results to their final names. Updating a run gives it a new revision, and workers then write
// into a hidden staging folder for that revision. An outdated result thus stays until its replacement
// exists, and after a crash a file's location shows its revision.

import { renameSync } from "node:fs";
import { join } from "node:path";
import { existsNow, removeFileSync } from "@acme/runtime/files";
import { payloadFile } from "../files/result-names.js";
import type { DoneEntry, Journal } from "../records/journal.js";
import type { RunPaths } from "../records/run-paths.js";
import { resultFormats } from "../state/result-listing.js";

/** A result in a staging folder, and what it replaces. */
interface Promotion {
  readonly folder: string;
  readonly entry: DoneEntry;
  /** The additional files of the result that is being replaced. */
  readonly olderParts: readonly string[];
}

/**
 * Moves one result to its final name. The order of steps is crash-safe: the new journal entry never
 * describes the old file, and the new file is either still staged or has its entry.
 */
export function promote({ payload, name }: RunPaths, journal: Journal, promotion: Promotion): void {
  const { folder, entry, olderParts } = promotion;
  const { i, file, apart = [] } = entry;
  journal.refuseUnlessHeld();
  const mainFiles = resultFormats.map((form) => payloadFile(name, i, form));
  for (const oldFile of [...mainFiles, ...olderParts.filter((part) => !apart.includes(part))]) {
    removeFileSync(join(payload, oldFile));
  }
  journal.addNow(entry);
  // Move the main file last, since it refers to the others. They may already have been moved before a
  // crash.
  for (const part of apart.filter((one) => existsNow(join(folder, one)))) {
    renameSync(join(folder, part), join(payload, part));
  }
  renameSync(join(folder, file), join(payload, file));
}
