// A run is an earlier stage of another one if that run's calls have used its output files or its results. This file
// decides which recorded dependencies make such a link, and what a change in the earlier stage means for a call.
import { isIncidental } from "../exemptions/file-names.js";
import { type Dependency, isRead } from "../model/dependency.js";
import type { Attempt, Observations } from "../model/observations.js";
import { parseRead, type RunRead } from "../model/run-reads.js";

export interface CallChange {
  readonly verdict: "outdated" | "doubtful";
  readonly reason: string;
}

export const moreSevere = (one: CallChange | undefined, other: CallChange | undefined) =>
  one === undefined || (one.verdict === "doubtful" && other?.verdict === "outdated") ? other : one;

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf("/")));

/** The files whose content, presence or size these entries depend on. A shared cache links no runs. */
export function inputsIn(entries: readonly Dependency[]): string[] {
  let readFolders: ReadonlySet<string> | undefined;
  return entries.flatMap((entry) => {
    if (entry[0] === "glob") return entry[2];
    const [kind, path] = entry;
    if (entry[0] !== "listing") return /^(?:file|named|code|path|size|age)$/.test(kind) ? path : [];
    // What a call reads in a folder shows what it has listed the folder for.
    readFolders ??= new Set(entries.filter(isRead).map(([, one]) => parentOf(one)));
    if (readFolders.has(path)) return [];
    return entry[2].map((name) => `${path}/${name}`).filter((one) => !isIncidental(one));
  });
}

/** The results and tables of other runs that these entries depend on. Watching a run's progress is no such read. */
export const resultReadsIn = (entries: readonly Dependency[]): RunRead[] =>
  entries.flatMap(([kind, name]) => {
    const read = kind === "result" ? parseRead(name) : undefined;
    return read === undefined || /^(?:run|status|log)/.test(read.part) ? [] : read;
  });

/** All lists of entries that a run has recorded. */
export function listsIn(observations: Observations): Set<readonly Dependency[]> {
  const lists = new Set<readonly Dependency[]>();
  for (const attempts of observations.attempts.values()) {
    for (const attempt of attempts)
      for (const list of [...observations.listsOf(attempt), attempt.persistent]) lists.add(list);
  }
  return lists;
}

/** The attempt that last wrote a file. Undefined for a folder, which any run may have made first. */
export function writerOf({ outputs }: Observations, path: string): Attempt | undefined {
  const history = outputs.get(path);
  const isFile = history?.writers.some(({ how }) => how === "made" || how === "updated");
  return isFile ? history?.last : undefined;
}

/** A few folders below which all output files of a run lie. */
export function outputFolders(observations: Observations, maxCount: number): string[] {
  let paths = [...observations.outputs.keys()].filter((path) => writerOf(observations, path));
  do paths = [...new Set(paths.map(parentOf))];
  while (paths.length > maxCount);
  return paths;
}

/** All folders that hold any of these files, at any depth. */
export function foldersAbove(paths: Iterable<string>): Set<string> {
  const folders = new Set<string>();
  for (const path of paths)
    for (let one = parentOf(path); !folders.has(one); one = parentOf(one)) folders.add(one);
  return folders;
}
