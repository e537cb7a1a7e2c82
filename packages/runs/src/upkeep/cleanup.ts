// Deletes old run folders that have default names and are not in use, and notifies the user when there are
// many.

import { join, resolve } from "node:path";
import { ArgumentError } from "@acme/protocol";
import { cleanUp, entriesIn, namesIn, statNow } from "@acme/runtime/files";
import { counted, type Reader } from "@acme/runtime/text";
import { storageLimits } from "../limits.js";
import { isOwned } from "../records/run-owner.js";
import { guestIn, isRunFolderName, mainRecords } from "../records/run-paths.js";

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

/**
 * Deletes old run folders with default names (`ACME_YYYYMMDD-hhmmss-ffffff`), and no others.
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
    if (!entry.isDirectory() || !isRunFolderName(entry.name)) continue;
    const path = join(resolve(folder), entry.name);
    const mtimeMs = statNow(path)?.mtimeMs;
    if (mtimeMs === undefined) continue;
    // The age could be negative: a file server's clock may be ahead, and mtime is more precise than
    // `Date.now()`.
    const ageMs = Math.max(0, Date.now() - mtimeMs);
    if (ageMs < olderThanDays * dayMs) continue;
    if (await remove(path)) removed.push(path);
    else kept.push(path);
  }
  return { removed, kept };
}

/**
 * Removes old run folders, if requested, before a new one is created in the working directory.
 *
 * @returns messages for the user
 */
export async function tidyRunFolders(
  olderThanDays: number | undefined,
  reader: Reader,
): Promise<string[]> {
  if (olderThanDays === undefined) {
    const count = (await namesIn(resolve("."))).filter(isRunFolderName).length;
    if (count <= storageLimits.runFoldersTold) return [];
    const others = { shell: "rm -r", python: "cleanup_threshold_days" };
    const how =
      reader && reader !== "program" ? others[reader] : "cleanupThresholdDays, or cleanup(),";
    return [`${count} run folders ACME_… are here: ${how} removes them`];
  }
  const { removed, kept } = await cleanup({ olderThanDays });
  const notes = [];
  if (removed.length > 0)
    notes.push(`${counted(removed.length, "run folder")} older than ${olderThanDays} days removed`);
  if (kept.length > 0)
    notes.push(`${counted(kept.length, "run folder")} kept: in use, or no permission to remove`);
  return notes;
}

/** Whether the run of any function in this run folder has a live owner. */
async function isInUse(path: string): Promise<boolean> {
  const main = mainRecords(path);
  for (const entry of entriesIn(main)) {
    const isGuest = entry.isDirectory() && guestIn(entry.name) !== undefined;
    if (isGuest && (await isOwned(join(main, entry.name)))) return true;
  }
  return isOwned(main);
}

async function remove(path: string): Promise<boolean> {
  try {
    if (await isInUse(path)) return false;
    return await cleanUp(path);
  } catch {
    return false;
  }
}
