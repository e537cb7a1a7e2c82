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
import { counted, spellingFor } from "@acme/runtime/text";
import { commandSpec } from "../../command/command.js";
import { pythonInfoOf } from "../../python/python-function.js";
import { batchIdiomWarnings } from "./batch-habits.js";
import { displayPath } from "./call-files.js";
import type { Comparison } from "./compare-run.js";
import { grownLists } from "./grown-lists.js";
import { gapsText, predatesObservation, unobservableReason } from "./observation.js";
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
export function planReport(map: MapInFolder, compared: Comparison, run: RunFile): PlanReport {
  const { kept, added, outdated, unfinished, removed, pending } = compared.plan;
  const habits = pending.length === 0 ? [] : batchIdiomWarnings(map, compared.codeFiles);
  const warnings = [...compared.calls.warnings, ...compared.plan.warnings, ...habits];
  const gaps = gapsOf(map, compared);
  const watched = watchedBy(map, compared);
  const notWatched = unwatchedFiles(map, compared, run, gaps);
  const reasons = [...outdated].map(([reason, calls]) => ({ reason, calls }));
  const needs = spellingFor(map.options.advice)("needs");
  const counts = planText(compared.plan);
  const checked = `checked for changes: ${watched.join(", ")}`;
  const unchecked = `not checked: ${notWatched.join(", ")} (declare more files with ${needs})`;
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
        scriptCalls: scriptCallsOf(compared),
        grown: grownListsOf(map, compared),
      }),
    },
    lines: [counts, checked, unchecked],
    inUpdate: {
      shown: [
        counts,
        ...(isUnchanged ? [] : compared.calls.warnings),
        ...(showsUnchecked ? [unchecked] : []),
      ],
      details: [checked, ...(showsUnchecked ? [] : [unchecked])],
    },
  };
}

function grownListsOf({ cwd }: MapInFolder, compared: Comparison): UpdatePlan["grown"] {
  const outdated = [...compared.plan.outdated.values()].flat();
  const revisions = new Set(outdated.flatMap((id) => compared.results.get(id)?.revision ?? []));
  const grown = grownLists(compared.codeFiles.data, compared.files.fileState, revisions);
  const pendingWithout = (lists: string[]) => new Set(compared.planWithout(lists).pending);
  if (grown.length === 0) return undefined;
  const others = pendingWithout(grown);
  // A file to which the calls append has grown too, but it outdates nothing.
  const isReason = (path: string) =>
    pendingWithout(grown.filter((one) => one !== path)).size > others.size;
  const lists = grown.filter(isReason).map((path) => displayPath(path, cwd));
  return { lists, calls: outdated.filter((id) => !others.has(id)) };
}

function scriptCallsOf({ plan, calls }: Comparison): NonNullable<UpdatePlan["scriptCalls"]> {
  const pending = new Set(plan.pending);
  return Array.from({ length: plan.kept + pending.size }, (_, at) => {
    const id = taskIdAt(calls, at);
    return { id, isKept: !pending.has(id) };
  });
}

/** Whether the map's function is Python's, and the files that it opens are recorded. On Dask's workers they are not. */
const isObservedPython = ({ fn, options }: MapInFolder): boolean =>
  pythonInfoOf(fn) !== undefined && typeof options.python === "string";

/** Returns why files that programs or compiled libraries open may be unknown. Undefined if they are all known. */
function gapsOf(map: MapInFolder, { plan, files, calls, results, record }: Comparison) {
  if (!isObservedPython(map) && commandSpec(map.fn) === undefined) return undefined;
  const { observations } = files.fileState;
  const pending = new Set(plan.pending);
  let earlier = 0;
  for (let at = 0; at < plan.kept + pending.size; at++) {
    const id = taskIdAt(calls, at);
    const endedMs = pending.has(id) ? undefined : results.get(id)?.endedMs;
    if (endedMs !== undefined && predatesObservation(endedMs, record.watched)) earlier += 1;
  }
  const kept = { observations, revisions: plan.keptRevisions, earlier };
  return gapsText(kept, plan.pending.length > 0 ? unobservableReason(map.options) : undefined);
}

function watchedBy(map: MapInFolder, { codeFiles, files }: Comparison): string[] {
  const { observations } = files.fileState;
  const groups = [...files.dependencies.uses.keys()];
  const filesOf = (kind: FileGroup["kind"]) =>
    new Set(groups.flatMap((group) => (group.kind === kind ? group.files : []))).size;
  const { scripts, data, modules } = codeFiles;
  const ofCode = new Set([...scripts, ...data, ...modules, ...observations.modulePaths()]).size;
  const opened = new Set(Array.from(observations.reads(), ([path]) => path)).size;
  const spec = commandSpec(map.fn);
  const isObservedProgram = spec !== undefined && (opened > 0 || !unobservableReason(map.options));
  const ownCode = spec === undefined || spec.script ? "code" : "the command line";
  const countIfAny = (count: number, what: string) => (count === 0 ? [] : [counted(count, what)]);
  return [
    "arguments",
    ofCode === 0 ? ownCode : `code with ${counted(ofCode, "file")}`,
    ...countIfAny(filesOf("named"), "input file"),
    ...countIfAny(groups.filter(({ kind }) => kind === "folder").length, "input folder"),
    ...countIfAny(filesOf("needed"), "needed file"),
    ...(isObservedPython(map) ? [`files that Python opens (${opened} so far)`] : []),
    ...(isObservedProgram ? [`files that the program opens (${opened} so far)`] : []),
  ];
}

function unwatchedFiles(
  map: MapInFolder,
  compared: Comparison,
  run: RunFile,
  gaps: string | undefined,
): string[] {
  const { files, plan, codeFiles } = compared;
  const { ignore = [] } = run;
  const hasOlder = [...plan.keptRevisions].some((revision) => isOlderRevision(run, revision));
  const isProgram = commandSpec(map.fn) !== undefined;
  const isPython = isObservedPython(map);
  const readers = isProgram ? "programs" : "programs or compiled libraries";
  const shown = (folders: ReadonlySet<string>) =>
    [...folders].map((one) => displayPath(one, map.cwd));
  const large = shown(files.dependencies.largeFolders);
  const temporary = shown(files.dependencies.temporaryFolders);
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
    ...(large.length === 0 ? [] : [`folders with too many files (${firstOf(large, ", ")})`]),
    ...(temporary.length === 0 ? [] : [`temporary folders (${firstOf(temporary, ", ")})`]),
    ...(ignore.length === 0 ? [] : [`ignored files (${firstOf(ignore, ", ")})`]),
    "new files in folders that calls list by themselves",
    "installed packages",
    commandSpec(map.fn)?.script ? "variables that only its programs read" : "environment variables",
  ];
}
