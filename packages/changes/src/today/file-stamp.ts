// Reads file metadata and lists folders for change detection, on both the client and workers.

import type { Stats } from "node:fs";
import { join } from "node:path";
import { entriesIn, type FolderEntry, hasSharedInode, statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { isToolState } from "../exemptions/file-names.js";
import { rerunLimits } from "../limits.js";
import type { FileStamp } from "../model/file-versions.js";

/** Returns undefined on any error, because arbitrary argument strings are tried, which may not be valid paths. */
export const statOf = (path: string): Stats | undefined => orElse(() => statNow(path), undefined);

/** Builds a stamp from `stat` data. Omits the inode number if other hosts may see a different one. */
export const stampFrom = (
  path: string,
  stats: Pick<Stats, "size" | "mtimeMs" | "ino" | "ctimeMs" | "dev">,
): FileStamp => ({
  bytes: stats.size,
  mtimeMs: stats.mtimeMs,
  ...(hasSharedInode(path, stats.dev) && { ino: stats.ino }),
  ctimeMs: stats.ctimeMs,
});

/** Returns the stamp of a regular file, or undefined for any other path. */
export function stampOf(path: string): FileStamp | undefined {
  const fileStats = statOf(path);
  // SQLite creates an empty log whenever it opens a database, even for reading.
  if (fileStats?.size === 0 && path.endsWith("-wal")) return undefined;
  return fileStats?.isFile() ? stampFrom(path, fileStats) : undefined;
}

/** The sorted entries of a folder, either the visible or the hidden. Subfolders and links to them end in a slash. */
export function folderNames(folder: string, isHidden = false): string[] {
  const isWanted = (name: string) =>
    isHidden ? /^\.(?!acme(?:-|$)|nfs[0-9a-f]+$)/.test(name) : !isToolState(name);
  const entries = orElse(() => entriesIn(folder), []).filter(({ name }) => isWanted(name));
  const isFolder = (entry: FolderEntry) =>
    entry.isDirectory() ||
    (entry.isSymbolicLink() && statOf(join(folder, entry.name))?.isDirectory());
  return entries.map((entry) => (isFolder(entry) ? `${entry.name}/` : entry.name)).sort();
}

/**
 * The files below a folder, relative to it and sorted, without hidden ones and without run folders.
 *
 * @returns undefined if it has more than `rerunLimits.folderEntries` entries, or is itself a run folder
 */
export function filesInFolder(folder: string): string[] | undefined {
  const names: string[] = [];
  const folderQueue = [""];
  let remainingEntries: number = rerunLimits.folderEntries;
  for (const subfolder of folderQueue) {
    // Skip unreadable folders, which the calls cannot list either.
    const entries = orElse(() => entriesIn(join(folder, subfolder)), []);
    if (entries.some(({ name }) => name === ".acme")) {
      if (subfolder === "") return undefined;
      continue;
    }
    remainingEntries -= entries.length;
    if (remainingEntries < 0) return undefined;
    for (const entry of entries.filter(({ name }) => !isToolState(name))) {
      const name = subfolder + entry.name;
      if (entry.isDirectory()) folderQueue.push(`${name}/`);
      // Follow links to files, of which data sets often consist, but not links to folders, which may form a
      // cycle.
      else if (entry.isFile() || stampOf(join(folder, name)) !== undefined) names.push(name);
    }
  }
  return names.sort();
}
