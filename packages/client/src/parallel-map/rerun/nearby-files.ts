// If workers cannot observe which files a call opens, any file nearby may be one of its inputs, and a rerun must
// check them all. `nearbyRoots` chooses the folders: the working directory, and those that the command names or
// mounts. `listNearby` lists the files below them.
import { basename, dirname, join, resolve } from "node:path";
import { templateText, UserFiles } from "@acme/calls";
import {
  isIncidental,
  type Listing,
  type RunPaths,
  rerunLimits,
  stampFrom,
  statOf,
} from "@acme/runs";
import { entriesIn } from "@acme/runtime/files";
import { orElse } from "@acme/runtime/values";
import { commandSpec } from "../../command/command.js";
import { getPickled } from "../../python/python-function.js";
import type { MapInFolder } from "../options/compute-options.js";
import { isFolder } from "./script-places.js";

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

const isRunRecord = (name: string): boolean =>
  /^(?:provenance|failures)(?:_.*)?\.json$|_payload$/.test(name);

interface ListingRules {
  readonly fn: MapInFolder["fn"];
  readonly paths: RunPaths;
  readonly cwd: string;
  readonly isIgnored: (path: string) => boolean;
  /** The search is given up after this long. */
  readonly timeLimitMs?: number | undefined;
}

/**
 * Whether a folder is the run of another step of the same joblib block. Such runs are moved and updated, and pass
 * data to each other only as arguments, so their files are not inputs.
 */
function isOtherStep(folder: string, { fn, paths }: ListingRules): boolean {
  const isSibling = folder !== paths.folder && dirname(folder) === dirname(paths.folder);
  const areNumbered = [folder, paths.folder].every((one) => /^\d+$/.test(basename(one)));
  const pickled = getPickled(fn);
  return isSibling && areNumbered && pickled !== undefined && pickled.streams === undefined;
}

/** Returns undefined if there are too many files. Logs, notes, figures and hidden files are left out. */
export function listNearby(roots: readonly string[], rules: ListingRules): Listing | undefined {
  const { paths, cwd, isIgnored, timeLimitMs = Infinity } = rules;
  const untilMs = performance.now() + timeLimitMs;
  const userFiles = new UserFiles([cwd], process.env, { folder: paths.folder, lookedMs: Infinity });
  const ownResult = new RegExp(
    `^${paths.name.replaceAll(/\W/g, "\\$&")}(?:\\.h5|\\.before-\\d+\\.h5|_\\d+\\..*)$`,
  );
  const listing: Map<string, NonNullable<ReturnType<Listing["get"]>>> = new Map();
  const folders = [...roots];
  const visited = new Set<string>();
  for (const folder of folders) {
    const { dev, ino } = statOf(folder) ?? {};
    // Data is often linked into a project, and links may form a cycle.
    if (visited.has(`${dev} ${ino}`) || !userFiles.has(join(folder, "/"))) continue;
    visited.add(`${dev} ${ino}`);
    const entries = orElse(() => entriesIn(folder), []);
    const isRun = folder === paths.folder || entries.some(({ name }) => name === ".acme");
    if (isRun && isOtherStep(folder, rules)) continue;
    for (const entry of entries) {
      const path = join(folder, entry.name);
      if (entry.name.startsWith(".") || (isRun && isRunRecord(entry.name)) || isIgnored(path))
        continue;
      if (folder === paths.folder && ownResult.test(entry.name)) continue;
      if (!entry.isDirectory() && isIncidental(basename(path))) continue;
      const stats = entry.isDirectory() ? undefined : statOf(path);
      if (entry.isDirectory() || stats?.isDirectory()) {
        if (!/^logs?$/i.test(entry.name)) folders.push(path);
      } else if (stats?.isFile() && userFiles.has(path)) {
        listing.set(path, { ...stampFrom(path, stats), bornMs: stats.birthtimeMs });
      }
      if (listing.size + folders.length > rerunLimits.snapshotFiles || performance.now() > untilMs)
        return undefined;
    }
  }
  return listing;
}
