// Looks at files and folders without reading them, on the client and on workers.
// What a difference means is decided elsewhere.

import type { Stats } from "node:fs";
import { join } from "node:path";
import { entriesIn, hasSharedInode, statNow } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { FileStamp } from "../core/file-versions.js";
import { rerunLimits } from "../limits.js";

/** Undefined if there is nothing. Any text of an argument is tried, so it may also be too long for a path. */
export const statOf = (path: string): Stats | undefined => orElse(() => statNow(path), undefined);

/** Without the inode number where another host may see a different one. */
export const stampFrom = (
  path: string,
  stats: Pick<Stats, "size" | "mtimeMs" | "ino" | "ctimeMs" | "dev">,
): FileStamp => ({
  bytes: stats.size,
  mtimeMs: stats.mtimeMs,
  ...(hasSharedInode(path, stats.dev) && { ino: stats.ino }),
  ctimeMs: stats.ctimeMs,
});

/** Undefined unless the path is that of a regular file. */
export function stampOf(path: string): FileStamp | undefined {
  const found = statOf(path);
  return found?.isFile() ? stampFrom(path, found) : undefined;
}

/** Tools keep their own state under such names. */
const isToolsOwn = (name: string): boolean =>
  name.startsWith(".") || name === "__pycache__" || name === "node_modules";

/**
 * The files below a folder, relative to it and sorted, without hidden ones and without run folders.
 *
 * @returns undefined if it has more than `rerunLimits.folderEntries` entries, or is itself a run folder
 */
export function filesInFolder(folder: string): string[] | undefined {
  const names: string[] = [];
  const waiting = [""];
  let room: number = rerunLimits.folderEntries;
  for (const inner of waiting) {
    // What the user may not list, the calls cannot either.
    const entries = orElse(() => entriesIn(join(folder, inner)), []);
    if (entries.some(({ name }) => name === ".acme")) {
      if (inner === "") return undefined;
      continue;
    }
    room -= entries.length;
    if (room < 0) return undefined;
    for (const entry of entries.filter(({ name }) => !isToolsOwn(name))) {
      const name = inner + entry.name;
      if (entry.isDirectory()) waiting.push(`${name}/`);
      // A link to a folder may lead in a circle, but data sets often consist of links to files.
      else if (entry.isFile() || stampOf(join(folder, name)) !== undefined) names.push(name);
    }
  }
  return names.sort();
}
