// Turns the records of the preloaded library into the reads and writes that a run stores for a call.
import { type FileRead, type ObservationGap, stampFrom } from "@acme/runs/write";
import { fileActivity } from "../observe/file-activity.js";
import { UserFiles } from "../observe/user-files.js";
import type { NativeRecords } from "../task-context.js";
import { FreshFiles } from "./fresh-files.js";

/** The part of a plan's `WatchRules` that applies here. */
export interface NativeRules {
  /** The folder to which observations are written. */
  readonly folder: string;
  /** Path prefixes of the run's own results, which never count as its inputs. */
  readonly results: readonly string[];
  /** The base folder for relative paths. */
  readonly cwd: string;
  /** When the plan checked the files. */
  readonly lookedMs: number;
  /** How many paths from the preloaded library are stored for one call. Undefined if it is not to be used. */
  readonly nativePaths?: number | undefined;
}

export interface NativeFiles {
  readonly reads: readonly FileRead[];
  readonly rewritten: readonly FileRead[];
  readonly wrote: readonly string[];
  /** The files among the reads that a process which is not observed may have written during the call. */
  readonly fresh: readonly string[];
  readonly gaps: readonly ObservationGap[];
}

export const observationOff: ObservationGap = "observation is turned off";

export const noNativeFiles: NativeFiles = {
  reads: [],
  rewritten: [],
  wrote: [],
  fresh: [],
  gaps: [],
};

/** The caches of the latest plan, since a thread usually works for one plan at a time. */
let planCaches: { key: string; userFiles: UserFiles; freshFiles: FreshFiles } | undefined;

export function toNativeFiles(records: NativeRecords, rules: NativeRules): NativeFiles {
  const { text, unavailable, env, times, project = [] } = records;
  if (unavailable !== undefined) return { ...noNativeFiles, gaps: [unavailable] };
  const key = [rules.lookedMs, rules.folder, ...project].join("\0");
  if (planCaches?.key !== key) {
    const userFiles = new UserFiles([rules.cwd, ...project], env);
    planCaches = { key, userFiles, freshFiles: new FreshFiles() };
  }
  const { userFiles, freshFiles } = planCaches;
  const mostPaths = rules.nativePaths ?? 0;
  const activity = fileActivity(text, { userFiles, mostPaths, startMs: times.startMs });
  const isOutsideResults = (path: string) => !rules.results.some((one) => path.startsWith(one));
  const reads = activity.reads.filter(({ path }) => isOutsideResults(path));
  const inputs = freshFiles.classify({ reads, times }, rules);
  const { gaps } = activity;
  return {
    reads: inputs.map(({ path, stamp }) => [path, stamp, "native"]),
    rewritten: activity.rewritten
      .filter(({ path }) => isOutsideResults(path))
      .map(({ path, stats }) => [path, stampFrom(path, stats), "rewritten"]),
    wrote: activity.writes.filter(isOutsideResults),
    fresh: inputs.flatMap(({ path, isFresh }) => (isFresh && gaps.length > 0 ? path : [])),
    gaps,
  };
}
