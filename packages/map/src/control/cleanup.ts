// A map without `outputDir` creates a run folder `ACME_<time>`, and these pile up. The public `cleanup` deletes the
// old ones that are not in use. `removeOldRunFolders` does so at the start of a map, or tells the user that there are
// many.

import { renameSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { ArgumentError } from "@acme/protocol";
import {
  guestFunctionName,
  isRunFolderName,
  mainRecords,
  type Ownership,
  type RunPaths,
  refuseLinks,
  runPaths,
} from "@acme/runs";
import { storageLimits } from "@acme/runs/limits";
import {
  cleanUp,
  entriesIn,
  existsNow,
  isOutOfSpace,
  namesIn,
  statNow,
  systemErrorCode,
} from "@acme/runtime/files";
import { type Frontend, pluralize } from "@acme/runtime/text";
import { claimIdleRun } from "./claim-idle.js";

/** Options of {@link cleanup}. */
export interface CleanupOptions {
  /** Minimum number of days since a run folder last changed; 0 deletes all. */
  readonly olderThanDays: number;
  /** Folder that contains the run folders; default: the working directory. */
  readonly folder?: string | undefined;
}

/** The result of {@link cleanup}. */
export interface CleanupReport {
  /** Paths of the deleted folders. */
  readonly removed: readonly string[];
  /** Paths of folders that are in use or could not be deleted. */
  readonly kept: readonly string[];
}

const dayMs = 86_400_000;

/** Ends the name of a run folder while it is being deleted. */
const deletingSuffix = ".deleting";

/**
 * Deletes old run folders with default names (`ACME_YYYYMMDD-hhmmss-ffffff`), and no others. Folders of runs in
 * progress are kept, including detached runs that wait in a queue.
 *
 * @throws ArgumentError if `olderThanDays` is not a non-negative number
 * @example
 * ```ts
 * const { removed } = await cleanup({ olderThanDays: 30 });
 * console.error(`${removed.length} old run folders removed`);
 * ```
 */
export async function cleanup({
  olderThanDays,
  folder = ".",
}: CleanupOptions): Promise<CleanupReport> {
  if (!(olderThanDays >= 0)) {
    throw new ArgumentError(`olderThanDays is ${olderThanDays}: give a number of days, 0 or more`);
  }
  const removed: string[] = [];
  const kept: string[] = [];
  for (const entry of entriesIn(resolve(folder))) {
    if (!entry.isDirectory() || !isRunFolderName(basename(entry.name, deletingSuffix))) continue;
    const path = join(resolve(folder), entry.name);
    if (entry.name.endsWith(deletingSuffix)) {
      // An earlier cleanup was interrupted.
      await cleanUp(path);
      continue;
    }
    const mtimeMs = statNow(path)?.mtimeMs;
    if (mtimeMs === undefined) continue;
    // The age could be negative: a file server's clock may be ahead, and mtime is more precise than
    // `Date.now()`.
    const ageMs = Math.max(0, Date.now() - mtimeMs);
    if (ageMs < olderThanDays * dayMs) continue;
    if (await removeIfIdle(path, mtimeMs)) removed.push(path);
    else kept.push(path);
  }
  return { removed, kept };
}

/**
 * Removes old run folders, if requested, before a new one is created in the working directory.
 *
 * @returns messages for the user
 */
export async function removeOldRunFolders(
  olderThanDays: number | undefined,
  frontend: Frontend,
): Promise<string[]> {
  if (olderThanDays === undefined) {
    const count = (await namesIn(resolve("."))).filter(isRunFolderName).length;
    if (count <= storageLimits.runFolderWarning) return [];
    const optionByFrontend = { shell: "rm -r", sbatch: "rm -r", python: "cleanup_threshold_days" };
    const optionName =
      frontend && frontend !== "program"
        ? optionByFrontend[frontend]
        : "cleanupThresholdDays, or cleanup(),";
    return [`${count} run folders ACME_… are here: ${optionName} removes them`];
  }
  const { removed, kept } = await cleanup({ olderThanDays });
  const notes = [];
  if (removed.length > 0)
    notes.push(
      `${pluralize(removed.length, "run folder")} older than ${olderThanDays} days removed`,
    );
  if (kept.length > 0)
    notes.push(`${pluralize(kept.length, "run folder")} kept: in use, or no permission to remove`);
  return notes;
}

/** Returns the paths of each function's run in a run folder. Only the path of the records is reliable. */
function runsIn(folder: string): RunPaths[] {
  const mainRecordsPath = mainRecords(folder);
  if (!existsNow(mainRecordsPath)) return [];
  const guestNames = entriesIn(mainRecordsPath).flatMap(
    (entry) => (entry.isDirectory() && guestFunctionName(entry.name)) || [],
  );
  return [
    runPaths(folder, { name: "" }),
    ...guestNames.map((name) => runPaths(folder, { name, isGuest: true })),
  ];
}

/**
 * Deletes a run folder as the owner of all its runs. Returns false if it is in use, has changed since
 * `mtimeMs`, or cannot be deleted.
 */
async function removeIfIdle(folder: string, mtimeMs: number): Promise<boolean> {
  const owners: Ownership[] = [];
  try {
    const runs = runsIn(folder);
    for (const paths of runs) {
      refuseLinks(paths);
      const owner = await claimIdleRun(paths).catch(ignoreDiskFull);
      if (owner !== undefined) owners.push(owner);
    }
    if (statNow(folder)?.mtimeMs !== mtimeMs || runsIn(folder).length !== runs.length) return false;
    for (const owner of owners) owner.refuseUnlessHeld();
    // The tokens are deleted with the folder. Once it is renamed, no new run can begin in what is left.
    renameSync(folder, folder + deletingSuffix);
    if (await cleanUp(folder + deletingSuffix)) return true;
    renameSync(folder + deletingSuffix, folder);
    return false;
  } catch {
    return false;
  } finally {
    for (const owner of owners) await owner.release().catch(() => {});
  }
}

/**
 * A claim fails for lack of space only after the run was found idle, and then nobody else can claim it
 * either. Cleaning up must work on a full disk.
 */
function ignoreDiskFull(error: unknown): undefined {
  if (systemErrorCode(error) !== "disk-full" && !isOutOfSpace(error)) throw error;
}
