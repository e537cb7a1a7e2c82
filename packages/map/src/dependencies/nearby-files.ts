// If workers cannot observe which files a call opens, any file nearby may be one of its inputs, and a rerun must
// check them all. `nearbyRoots` chooses the folders: the working directory, and those that the command names or
// mounts. `listNearby` lists the files below them.

import { join, resolve } from "node:path";
import { templateText } from "@acme/calls";
import {
  hiddenSettings,
  isFolder,
  isLog,
  isNote,
  isProjectText,
  type Listing,
  rerunLimits,
  stampFrom,
  statOf,
  UserFiles,
} from "@acme/changes";
import type { RunPaths } from "@acme/runs";
import { entriesIn } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { commandSpec } from "../command/command.js";
import type { MapInFolder } from "../options/compute-options.js";

const mountOption =
  /(?:^|\s)(?:-B|--bind|-v|--volume|--mount|--container-mounts)[\s=]+["']?([^\s"']+)/g;

/** @param namedFolders - the folders among the command's constant arguments */
export function nearbyRoots({ fn, cwd }: MapInFolder, namedFolders: readonly string[]): string[] {
  const spec = commandSpec(fn);
  if (spec === undefined) return [cwd];
  const text = [...spec.args.map(templateText), spec.script?.bytes ?? ""]
    .join(" ")
    .replaceAll(/\$\{?(\w+)\}?/g, (all, name) => process.env[name] ?? all);
  const variables = /\b(?:apptainer|singularity)\b/.test(`${templateText(spec.program)} ${text}`)
    ? ["APPTAINER_BIND", "SINGULARITY_BIND"].flatMap((name) => process.env[name] ?? [])
    : [];
  const mounted = [
    ...Array.from(text.matchAll(mountOption), ([, value = ""]) => value),
    ...variables,
  ]
    .flatMap((value) => value.split(","))
    .map((part) => resolve(cwd, part.replace(/^(?:src|source)=/, "").replace(/:.*/, "")));
  // Of a folder with a placeholder, the part before it is known.
  const [ownFolder = ""] = templateText(spec.cwd ?? []).split(/[^/]*\{/, 1);
  const roots = [
    ...new Set([cwd, resolve(spec.defaultCwd, ownFolder), ...namedFolders, ...mounted]),
  ].filter(isFolder);
  return roots.filter(
    (root) => !roots.some((other) => other !== root && root.startsWith(join(other, "/"))),
  );
}

interface ListingRules {
  readonly paths: RunPaths;
  readonly cwd: string;
  /** Whether the user has excluded a path, or it is one of acme's own. */
  readonly isExcluded: (path: string) => boolean;
  /** The search is given up after this long. */
  readonly timeLimitMs?: number | undefined;
}

/** Returns undefined if there are too many files. Logs, most hidden files and the project's own notes are left out. */
export function listNearby(roots: readonly string[], rules: ListingRules): Listing | undefined {
  const { paths, cwd, isExcluded, timeLimitMs = Infinity } = rules;
  const untilMs = performance.now() + timeLimitMs;
  const userFiles = new UserFiles([cwd], process.env, { folder: paths.folder, lookedMs: Infinity });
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
