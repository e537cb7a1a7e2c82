// Deletes what a crash or a failed start has left in a run folder.

import { basename, join } from "node:path";
import { isTemporaryName } from "@acme/hdf5";
import { cleanUpIfEmpty, entriesIn, existsNow, namesIn } from "@acme/runtime/files";
import { isTokenName } from "../records/owner-files.js";
import type { Ownership } from "../records/run-owner.js";
import type { RunPaths } from "../records/run-paths.js";

/**
 * Removes the temporary files that a crash has left.
 *
 * @param targetPaths - if given, only the temporary files for these paths are removed, since the folder may be
 *   shared
 * @throws RunFolderLostError
 */
export async function removeTemporaries(
  owner: Ownership,
  folder: string,
  targetPaths?: readonly string[],
): Promise<void> {
  const prefixes = targetPaths?.map((path) => `.${basename(path)}.`);
  for (const name of await namesIn(folder)) {
    if (!isTemporaryName(name)) continue;
    if (prefixes === undefined || prefixes.some((start) => name.startsWith(start))) {
      await owner.delete(join(folder, name));
    }
  }
}

/**
 * Removes the records of a run that failed to start, which ends the ownership. Subfolders with the records
 * of other functions are kept.
 *
 * @throws RunFolderLostError
 */
export async function removeRecords(owner: Ownership, paths: RunPaths): Promise<void> {
  const { records, errors, observed, overwrites, sources, objects } = paths;
  await owner.abandon();
  for (const folder of [errors, observed, overwrites, sources, objects]) await owner.delete(folder);
  const files = entriesIn(records).flatMap((entry) => (entry.isFile() ? entry.name : []));
  // The token goes last, because another process can begin a run here as soon as it is gone.
  for (const name of files) if (!isTokenName(name)) await owner.delete(join(records, name));
  await owner.deleteToken();
  await cleanUpIfEmpty(records);
}

/** Ends the ownership of a run that was not opened. If no run is stored there, its records are removed. */
export async function releaseUnopened(owner: Ownership, paths: RunPaths): Promise<void> {
  if (owner.check() !== "held") return owner.abandon();
  return existsNow(paths.run) ? owner.release() : removeRecords(owner, paths);
}
