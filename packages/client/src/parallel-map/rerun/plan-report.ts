// Presents a plan to users, as an `UpdatePlan` object and as text that also lists what is checked for
// changes.
import {
  type FileGroup,
  firstOf,
  isOlderRevision,
  planText,
  type RunFile,
  taskIdAt,
} from "@acme/runs";
import { pluralize, spellingFor } from "@acme/runtime/text";
import { commandSpec } from "../../command/command.js";
import { getPythonInfo } from "../../python/python-function.js";
import { batchIdiomWarnings } from "./batch-habits.js";
import { displayPath } from "./call-files.js";
import type { Comparison } from "./compare-run.js";
import { grownLists } from "./grown-lists.js";
import { observationGapsText, predatesObservation, unobservableReason } from "./observation.js";
import type { MapInFolder } from "./run-files.js";

/** What an update of a run would do; returned by {@link ParallelMap.plan}. */
export interface UpdatePlan {
  /** Number of calls whose results stay. */
  readonly kept: number;
  /** Number of calls with arguments that the run never had. */
  readonly new: number;
  /** The calls whose results are computed again, by reason, with their `taskId`s. */
  readonly outdated: readonly { readonly reason: string; readonly calls: readonly number[] }[];
  /** Number of calls that failed, never ended, or were interrupted while they were computed again. */
  readonly unfinished: number;
  /** Number of calls that are no longer among the inputs. */
  readonly removed: number;
  /** Reasons to doubt the kept results or the results still to be computed. */
  readonly warnings: readonly string[];
  /** Descriptions of what is checked for changes. */
  readonly watched: readonly string[];
  /** Descriptions of what is not checked for changes. */
  readonly notWatched: readonly string[];
  /** @internal For a batch script, the state of each call, by position. */
  readonly scriptCalls?: readonly { readonly id: number; readonly isKept: boolean }[];
  /** @internal For a batch script, the lists that have gained lines, and the calls that nothing else outdates. */
  readonly grown?:
    | { readonly lists: readonly string[]; readonly calls: readonly number[] }
    | undefined;
}

export interface PlanReport {
  readonly plan: UpdatePlan;
  /** The plan as text: the counts, then what is and is not checked. */
  readonly lines: readonly string[];
  /** The same lines when the plan is carried out: those to print, and those for the log. */
  readonly inUpdate: { readonly shown: readonly string[]; readonly details: readonly string[] };
}

/** @param run - supplies the ignore patterns */
export function planReport(map: MapInFolder, comparison: Comparison, run: RunFile): PlanReport {
  const { kept, added, outdated, unfinished, removed, pending } = comparison.plan;
  const idiomWarnings = pending.length === 0 ? [] : batchIdiomWarnings(map, comparison.codeFiles);
  const warnings = [...comparison.calls.warnings, ...comparison.plan.warnings, ...idiomWarnings];
  const gaps = observationGaps(map, comparison);
  const watched = describeWatched(map, comparison);
  const notWatched = describeUnwatched(map, comparison, run, gaps);
  const reasons = [...outdated].map(([reason, calls]) => ({ reason, calls }));
  const needsOption = spellingFor(map.options.advice)("needs");
  const counts = planText(comparison.plan);
  const checkedText = `checked for changes: ${watched.join(", ")}`;
  const uncheckedText = `not checked: ${notWatched.join(", ")} (declare more files with ${needsOption})`;
  // If an update finds no change, the user may have changed something that is not checked.
  const isUnchanged = added + outdated.size + removed + unfinished === 0;
  const showsUnchecked = isUnchanged || (gaps !== undefined && kept > 0);
  return {
    plan: {
      kept,
      new: added,
      outdated: reasons,
      unfinished,
      removed,
      warnings,
      watched,
      notWatched,
      ...(commandSpec(map.fn)?.script && {
        scriptCalls: scriptCallStates(comparison),
        grown: findGrownLists(map, comparison),
      }),
    },
    lines: [counts, checkedText, uncheckedText],
    inUpdate: {
      shown: [
        counts,
        ...(isUnchanged ? [] : comparison.calls.warnings),
        ...(showsUnchecked ? [uncheckedText] : []),
      ],
      details: [checkedText, ...(showsUnchecked ? [] : [uncheckedText])],
    },
  };
}

function findGrownLists({ cwd }: MapInFolder, comparison: Comparison): UpdatePlan["grown"] {
  const outdated = [...comparison.plan.outdated.values()].flat();
  const revisions = new Set(outdated.flatMap((id) => comparison.results.get(id)?.revision ?? []));
  const grown = grownLists(comparison.codeFiles.data, comparison.files.fileState, revisions);
  const pendingWithout = (lists: string[]) => new Set(comparison.planWithout(lists).pending);
  if (grown.length === 0) return undefined;
  const stillPending = pendingWithout(grown);
  // A file to which the calls append has grown too, but it outdates nothing.
  const isReason = (path: string) =>
    pendingWithout(grown.filter((one) => one !== path)).size > stillPending.size;
  const lists = grown.filter(isReason).map((path) => displayPath(path, cwd));
  return { lists, calls: outdated.filter((id) => !stillPending.has(id)) };
}

function scriptCallStates({ plan, calls }: Comparison): NonNullable<UpdatePlan["scriptCalls"]> {
  const pending = new Set(plan.pending);
  return Array.from({ length: plan.kept + pending.size }, (_, at) => {
    const id = taskIdAt(calls, at);
    return { id, isKept: !pending.has(id) };
  });
}

/** Whether the map's function is Python's, and the files that it opens are recorded. On Dask's workers they are not. */
const isObservedPython = ({ fn, options }: MapInFolder): boolean =>
  getPythonInfo(fn) !== undefined && typeof options.python === "string";

/** Returns why files that programs or compiled libraries open may be unknown. Undefined if they are all known. */
function observationGaps(map: MapInFolder, { plan, files, calls, results, record }: Comparison) {
  if (!isObservedPython(map) && commandSpec(map.fn) === undefined) return undefined;
  const { observations } = files.fileState;
  const pending = new Set(plan.pending);
  let legacyResultCount = 0;
  for (let at = 0; at < plan.kept + pending.size; at++) {
    const id = taskIdAt(calls, at);
    const endedMs = pending.has(id) ? undefined : results.get(id)?.endedMs;
    if (endedMs !== undefined && predatesObservation(endedMs, record.watched))
      legacyResultCount += 1;
  }
  const kept = { observations, revisions: plan.keptRevisions, earlier: legacyResultCount };
  return observationGapsText(
    kept,
    plan.pending.length > 0 ? unobservableReason(map.options) : undefined,
  );
}

function describeWatched(map: MapInFolder, { codeFiles, files }: Comparison): string[] {
  const { observations } = files.fileState;
  const groups = [...files.dependencies.uses.keys()];
  const countFiles = (kind: FileGroup["kind"]) =>
    new Set(groups.flatMap((group) => (group.kind === kind ? group.files : []))).size;
  const { scripts, data, modules } = codeFiles;
  const codeFileCount = new Set([...scripts, ...data, ...modules, ...observations.modulePaths()])
    .size;
  const openedCount = new Set(Array.from(observations.reads(), ([path]) => path)).size;
  const spec = commandSpec(map.fn);
  const isObservedProgram =
    spec !== undefined && (openedCount > 0 || !unobservableReason(map.options));
  const codeLabel = spec === undefined || spec.script ? "code" : "the command line";
  const countIfAny = (count: number, what: string) => (count === 0 ? [] : [pluralize(count, what)]);
  return [
    "arguments",
    codeFileCount === 0 ? codeLabel : `code with ${pluralize(codeFileCount, "file")}`,
    ...countIfAny(countFiles("named"), "input file"),
    ...countIfAny(groups.filter(({ kind }) => kind === "folder").length, "input folder"),
    ...countIfAny(countFiles("needed"), "needed file"),
    ...(isObservedPython(map) ? [`files that Python opens (${openedCount} so far)`] : []),
    ...(isObservedProgram ? [`files that the program opens (${openedCount} so far)`] : []),
  ];
}

function describeUnwatched(
  map: MapInFolder,
  comparison: Comparison,
  run: RunFile,
  gaps: string | undefined,
): string[] {
  const { files, plan, codeFiles } = comparison;
  const { ignore = [] } = run;
  const hasOlder = [...plan.keptRevisions].some((revision) => isOlderRevision(run, revision));
  const isProgram = commandSpec(map.fn) !== undefined;
  const isPython = isObservedPython(map);
  const readers = isProgram ? "programs" : "programs or compiled libraries";
  const displayPaths = (folders: ReadonlySet<string>) =>
    [...folders].map((one) => displayPath(one, map.cwd));
  const largePaths = displayPaths(files.dependencies.largeFolders);
  const temporaryPaths = displayPaths(files.dependencies.temporaryFolders);
  const lacksCode =
    isProgram &&
    gaps !== undefined &&
    !commandSpec(map.fn)?.script &&
    codeFiles.scripts.length === 0;
  return [
    ...(lacksCode ? ["the program's code (no script or program file was found to watch)"] : []),
    ...(isProgram || isPython ? [] : ["other files that the function opens"]),
    ...(gaps === undefined ? [] : [`files of ${readers} that were not observed (${gaps})`]),
    ...(hasOlder && isPython ? ["files opened for the results of an earlier version"] : []),
    ...(largePaths.length === 0
      ? []
      : [`folders with too many files (${firstOf(largePaths, ", ")})`]),
    ...(temporaryPaths.length === 0
      ? []
      : [`temporary folders (${firstOf(temporaryPaths, ", ")})`]),
    ...(ignore.length === 0 ? [] : [`ignored files (${firstOf(ignore, ", ")})`]),
    "new files in folders that calls list by themselves",
    "installed packages",
    commandSpec(map.fn)?.script ? "variables that only its programs read" : "environment variables",
  ];
}
