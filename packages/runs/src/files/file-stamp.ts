// Looks at files and folders without reading them, on the client and on workers.
// What a difference means is decided elsewhere.
import { readdirSync, type Stats, statSync } from "node:fs";
import { join } from "node:path";
import type { FileStamp } from "../core/file-versions.js";
import { rerunLimits } from "../limits.js";

/** Undefined if there is nothing. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch {
    // Any text of an argument is tried: it may be too long for a path, or lead through a file.
    return undefined;
  }
}

export const stampFrom = ({ size, mtimeMs, ino, ctimeMs }: Stats): FileStamp => ({
  bytes: size,
  mtimeMs,
  ino,
  ctimeMs,
});

/** Undefined unless the path is that of a regular file. */
export function stampOf(path: string): FileStamp | undefined {
  const found = statOf(path);
  return found?.isFile() ? stampFrom(found) : undefined;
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
    const entries = entriesOf(join(folder, inner));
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

function entriesOf(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // What the user may not list, the calls cannot either.
    return [];
  }
}
