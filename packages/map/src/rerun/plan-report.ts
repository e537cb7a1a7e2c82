// A plan says which results of a run an update keeps, and which calls it computes. `planReport` presents it to users,
// as an `UpdatePlan` object and as text that also lists what is checked for changes.
import {
  type CallsByReason,
  countCalls,
  displayPath,
  firstOf,
  planText,
  type SharedList,
  taskIdAt,
} from "@acme/changes";
import type { RunFile } from "@acme/runs";
import { pluralize } from "@acme/runtime/text";
import { commandSpec } from "../command/command.js";
import { expectedGap } from "../dependencies/observation.js";
import type { MapInFolder } from "../options/compute-options.js";
import { checkAmbiguities } from "./ambiguities.js";
import type { Comparison } from "./compare-run.js";
import { recordStop } from "./record-stop.js";
import { answersText } from "./refusal.js";

/** Calls that a change concerns. */
export interface ChangedCalls {
  /** What has changed. */
  readonly reason: string;
  /** Their `taskId`s. */
  readonly calls: readonly number[];
}

/** What an update of a run would do; returned by {@link ParallelMap.plan}. */
export interface UpdatePlan {
  /** Number of calls whose results stay. */
  readonly kept: number;
  /** Number of calls with arguments that the run never had. */
  readonly new: number;
  /** The calls whose results are computed again, by reason, with their `taskId`s. */
  readonly outdated: readonly ChangedCalls[];
  /** The calls that may have used something that has changed. They stop an update until you decide about them. */
  readonly doubtful: readonly ChangedCalls[];
  /** Number of calls that failed, never ended, or were interrupted while they were computed again. */
  readonly unfinished: number;
  /** Number of calls that are no longer among the inputs. */
  readonly removed: number;
  /** Other things that stop the update, or that concern the calls still to be computed. */
  readonly warnings: readonly string[];
  /** Descriptions of what is checked for changes. */
  readonly watched: readonly string[];
  /** Descriptions of what could not be observed in this map, or is excluded. */
  readonly notWatched: readonly string[];
  /** @internal The outdated results that stop a repeat. */
  readonly blocking?: readonly ChangedCalls[];
  /** @internal For a batch script: the end of a stop's message, and the means to make that stop answerable. */
  readonly stop?: { answersText(): string; record(): Promise<void> };
  /** @internal For a batch script, the state of each call, by position. */
  readonly scriptCalls?: readonly { readonly id: number; readonly isKept: boolean }[];
  /** @internal Whether a list or glob of an array script that has only gained items is among the doubts. */
  readonly hasGrownList?: boolean;
}

export interface PlanReport {
  readonly plan: UpdatePlan;
  /** The plan as text: the counts, then what is and is not checked. */
  readonly lines: readonly string[];
  /** The same lines when the plan is carried out: those to print, and those for the log. */
  readonly inUpdate: { readonly shown: readonly string[]; readonly details: readonly string[] };
}

const toList = (reasons: CallsByReason): ChangedCalls[] =>
  Array.from(reasons, ([reason, calls]) => ({ reason, calls }));

/** @param run - supplies the ignore patterns */
export function planReport(map: MapInFolder, comparison: Comparison, run: RunFile): PlanReport {
  const { plan, changedTables } = comparison;
  const { kept, added, outdated, doubtful, unfinished, removed, stuck } = plan;
  const warnings = [
    ...comparison.calls.warnings,
    ...changedTables.map((path) => `${path} has changed since the inputs were read from it`),
    ...stuck.map(
      ({ path, reason }) => `${displayPath(path, map.cwd)} was made before this change: ${reason}`,
    ),
    ...checkAmbiguities(map, { compared: comparison, isNew: run.code.length === 0 }),
  ];
  const watched = describeWatched(map, comparison);
  const notWatched = describeUnwatched(map, comparison, run);
  const counts = planText(plan);
  const details = [`checked for changes: ${watched.join(", ")}`, ...notWatched];
  const isUnchanged = added + outdated.size + removed + unfinished === 0;
  return {
    plan: {
      kept: kept - countCalls(doubtful),
      new: added,
      outdated: toList(outdated),
      doubtful: toList(doubtful),
      ...{ unfinished, removed, warnings, watched, notWatched },
      ...(commandSpec(map.fn)?.script && {
        blocking: blockingOf(plan),
        stop: {
          answersText: () => answersText(comparison.facts),
          record: () => recordStop(comparison),
        },
        scriptCalls: scriptCallStates(comparison),
        hasGrownList: plan.grownLists.size > 0,
      }),
    },
    lines: [counts, ...details],
    inUpdate:
      isUnchanged && plan.restored.size === 0
        ? { shown: [], details: [counts, ...details] }
        : { shown: [counts, ...(isUnchanged ? [] : comparison.calls.warnings)], details },
  };
}

const blockingOf = ({ blocking, blockingCode }: Comparison["plan"]): ChangedCalls[] =>
  [blockingCode, blocking].flatMap(toList);

function scriptCallStates({ plan, calls }: Comparison): NonNullable<UpdatePlan["scriptCalls"]> {
  const notCurrent = new Set([
    ...plan.pending,
    ...blockingOf(plan).flatMap((one) => one.calls),
    ...[...plan.doubtful.values()].flat(),
  ]);
  return Array.from({ length: plan.kept + plan.pending.length }, (_, at) => {
    const id = taskIdAt(calls, at);
    return { id, isKept: !notCurrent.has(id) };
  });
}

function describeWatched(map: MapInFolder, { codeFiles, files }: Comparison): string[] {
  const { observations, settings } = files.evidence;
  const lists = [...files.named.lists];
  const countFiles = (source: SharedList["source"]) =>
    new Set(lists.flatMap((list) => (list.source === source ? list.files : []))).size;
  const common = [...settings, ...[...observations.common.values()].flat()];
  const countCommon = (kind: string) =>
    new Set(common.flatMap((one) => (one[0] === kind ? one[1] : []))).size;
  const { scripts, helpers = [], data, modules } = codeFiles;
  const codeFileCount = new Set([
    ...scripts,
    ...helpers,
    ...data,
    ...modules,
    ...observations.modulePaths(),
  ]).size;
  const spec = commandSpec(map.fn);
  const codeLabel = spec === undefined || spec.script ? "code" : "the command line";
  const countIfAny = (count: number, what: string) => (count === 0 ? [] : [pluralize(count, what)]);
  return [
    "arguments",
    codeFileCount === 0 ? codeLabel : `code with ${pluralize(codeFileCount, "file")}`,
    ...countIfAny(countFiles("named"), "input file"),
    ...countIfAny(
      lists.filter(({ source }) => source === "folder" || source === "glob").length,
      "input folder",
    ),
    ...countIfAny(countFiles("needed"), "needed file"),
    ...countIfAny(observations.opened.size - observations.images.size, "opened file"),
    ...countIfAny(observations.images.size, "image"),
    ...countIfAny(countCommon("variable"), "variable"),
    ...countIfAny(countCommon("software"), "installed package"),
  ];
}

function describeUnwatched(
  map: MapInFolder,
  { files, plan }: Comparison,
  { ignore = [] }: RunFile,
): string[] {
  const pendingGap = plan.pending.length > 0 ? expectedGap(map) : undefined;
  const gaps = [...new Set([...plan.gaps, ...(pendingGap === undefined ? [] : [pendingGap])])];
  const largePaths = [...files.named.largeFolders].map((one) => displayPath(one, map.cwd));
  const describe = (what: string, items: readonly string[]) =>
    items.length === 0 ? [] : [`${what} (${firstOf(items, "; ")})`];
  return [
    ...describe("not all files of the calls are observed", gaps),
    ...describe("folders with too many files to compare", gaps.length === 0 ? [] : largePaths),
    ...describe("ignored files", ignore),
  ];
}
