// Lists the files around a map, for the snapshot that stands in for calls that are not fully observed.

import { join } from "node:path";
import { entriesIn } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import type { Listing } from "../compare/snapshots.js";
import { hiddenSettings, isLog, isNote, isProjectText } from "../exemptions/file-names.js";
import { rerunLimits } from "../limits.js";
import { stampFrom, statOf } from "../today/file-stamp.js";
import { UserFiles } from "./user-files.js";

interface ListingRules {
  readonly runFolder: string;
  readonly cwd: string;
  /** Whether the user has excluded a path, or it is one of acme's own. */
  readonly isExcluded: (path: string) => boolean;
  /** The search is given up after this long. */
  readonly timeLimitMs?: number | undefined;
}

/** Returns undefined if there are too many files. Logs, most hidden files and the project's own notes are left out. */
export function listNearby(roots: readonly string[], rules: ListingRules): Listing | undefined {
  const { runFolder, cwd, isExcluded, timeLimitMs = Infinity } = rules;
  const untilMs = performance.now() + timeLimitMs;
  const userFiles = new UserFiles([cwd], process.env, { folder: runFolder, lookedMs: Infinity });
  const listing: Map<string, NonNullable<ReturnType<Listing["get"]>>> = new Map();
  const folders = [...roots];
  const visited = new Set<string>();
  for (const folder of folders) {
    const { dev, ino } = statOf(folder) ?? {};
    // Data is often linked into a project, and links may form a cycle.
    if (visited.has(`${dev} ${ino}`) || !userFiles.has(join(folder, "/"))) continue;
    visited.add(`${dev} ${ino}`);
    const isOwnText = folder === cwd ? isNote : isProjectText;
    for (const entry of orElse(() => entriesIn(folder), [])) {
      const path = join(folder, entry.name);
      const isHidden =
        entry.name.startsWith(".") && (entry.isDirectory() || !hiddenSettings.test(entry.name));
      if (isHidden || isExcluded(path)) continue;
      if (!entry.isDirectory() && (isLog(path) || isOwnText(path))) continue;
      const stats = entry.isDirectory() ? undefined : statOf(path);
      if (entry.isDirectory() || stats?.isDirectory()) folders.push(path);
      else if (stats?.isFile() && userFiles.has(path))
        listing.set(path, { ...stampFrom(path, stats), bornMs: stats.birthtimeMs });
      if (listing.size + folders.length > rerunLimits.snapshotFiles || performance.now() > untilMs)
        return undefined;
    }
  }
  return listing;
}
