// Under every plan but the first, workers write into a hidden folder of that revision, and each result is
// moved to its name when it is safe. So an outdated result stays until its successor exists, and after a
// crash the place of a file tells its revision.

import { renameSync } from "node:fs";
import { join } from "node:path";
import { existsNow, removeFileSync } from "@acme/runtime/files";
import { payloadFile } from "../files/result-files.js";
import type { DoneEntry, Journal } from "../records/journal.js";
import type { RunPaths } from "../records/run-paths.js";
import { resultForms } from "../state/result-listing.js";

/** A result in a staging folder, and what it replaces. */
interface Promotion {
  readonly folder: string;
  readonly entry: DoneEntry;
  /** The further files of the older result. */
  readonly olderParts: readonly string[];
}

/**
 * Moves one result to its name. Wherever a crash comes, the older file never has the newer line, and the
 * newer file is either still staged or has its line.
 */
export function promote({ payload, name }: RunPaths, journal: Journal, promotion: Promotion): void {
  const { folder, entry, olderParts } = promotion;
  const { i, file, apart = [] } = entry;
  journal.refuseUnlessHeld();
  const forms = resultForms.map((form) => payloadFile(name, i, form));
  for (const older of [...forms, ...olderParts.filter((part) => !apart.includes(part))]) {
    removeFileSync(join(payload, older));
  }
  journal.addNow(entry);
  // The file that names the others comes last; they may have been moved before a crash.
  for (const part of apart.filter((one) => existsNow(join(folder, one)))) {
    renameSync(join(folder, part), join(payload, part));
  }
  renameSync(join(folder, file), join(payload, file));
}
