// Limits for checking a stored run against the files on disk. A plan does whatever it must, but a look at a run has to
// be quick, and cannot store hashes for the next time.

import { type FileSurvey, hasHash } from "@acme/changes";
import type { FileRecord } from "@acme/runs";

/** A run beyond these is shown as not checked. They hold for each run, so also for each earlier stage. */
export const checkLimits = Object.freeze({
  calls: 100_000,
  /** The size of what its workers have observed. */
  observedBytes: 64 * 2 ** 20,
  /** The size of the files that only their hashes can tell from the recorded ones, as in a fresh copy. */
  hashedBytes: 256 * 2 ** 20,
  /** The size of a table of inputs that is examined for whether it has only gained rows. */
  tableBytes: 2 ** 20,
  /** A list of runs checks only smaller runs, and starts no further check after `listMs`. */
  listedCalls: 20_000,
  listMs: 2_000,
});

/** @throws if too many files have new times, and may have their old content */
export function assertQuickToHash(survey: FileSurvey, { table }: FileRecord): void {
  let bytes = 0;
  for (const [path, now] of survey.hashable())
    if (now !== undefined && !hasHash(now) && table.mayHaveContentOf(path, now)) bytes += now.bytes;
  if (bytes > checkLimits.hashedBytes)
    throw new Error("too many of its files were touched or copied; a dry run compares them");
}
