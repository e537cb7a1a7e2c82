// Formats what `acme sbatch` prints; sbatch-command.ts decides when. Besides warnings, a submission has at most
// three lines. The main message is `submittedText`, or `upToDateText` if nothing is left to compute, or
// `dryRunLines`. `unfinishedText` reports failures after `--wait`. The other exports are warnings and notes.

import { existsSync } from "node:fs";
import { relative } from "node:path";
import type { BatchScript } from "@acme/calls";
import { findMaskingCommand } from "@acme/changes";
import type { DetachOptions, UpdatePlan } from "@acme/map";
import { commandText } from "@acme/runtime";
import { indicesName, pluralize, shellQuote, spellingFor } from "@acme/runtime/text";
import { sbatchLimits } from "../limits.js";
import type { IndexState } from "./index-plan.js";
import { createOptionParser } from "./sbatch-options.js";
import type { Submission } from "./submission.js";

export const print = (text: string): void => void process.stderr.write(`acme: ${text}\n`);

const formatIndices = (states: readonly IndexState[]): string =>
  indicesName(states.map(({ index }) => index));

/** Returns a command that acts on the run, which `run` names. */
const runCommandText = (command: string, run: string): string =>
  `${commandText("acme")} ${command} ${shellQuote(run)}`;

export const followText = (run: string): string =>
  `see its progress with ${runCommandText("results", run)}; stop it with ${runCommandText("cancel", run)}`;

export function thenWarning(command: string | undefined): string[] {
  if (command === undefined || /ACME_(?:RUN_STATE|FAILED|DONE)/.test(command)) return [];
  return [
    "--then runs whatever the outcome, also if indices have failed: test $ACME_RUN_STATE in it, or submit " +
      "with --parsable and give the next job --dependency=afterok",
  ];
}

/** What a submission computes. */
export interface SubmissionSummary {
  readonly name: string;
  readonly states: readonly IndexState[];
  /** The indices that leave the run. */
  readonly removed: readonly number[];
  /** Undefined for a new run. */
  readonly plan: UpdatePlan | undefined;
  /** Why each index gets a job of its own, if it does. */
  readonly jobPerCallReason: string | undefined;
  readonly outcomeJob: string | undefined;
}

const withAction = (states: readonly IndexState[], wanted: IndexState["action"]) =>
  states.filter(({ action }) => action === wanted);

/** Says what happens to the indices without a result that are not in the command's range. */
function earlierIndicesNotes(states: readonly IndexState[]): string[] {
  const earlierStates = states.filter(({ isInRange, action }) => !isInRange && action !== "kept");
  if (earlierStates.length === 0) return [];
  const indicesText = `${formatIndices(earlierStates)} from earlier ranges`;
  return earlierStates[0]?.action === "computed"
    ? [`that includes ${indicesText} without a result, which --only leaves out`]
    : [`left out without a result: ${indicesText}`];
}

export function removedNotes(indices: readonly number[]): string[] {
  if (indices.length === 0) return [];
  const verb = indices.length === 1 ? "is" : "are";
  return [
    `${indicesName(indices)} ${verb} removed from the run, because the script's --array line was shortened`,
  ];
}

export function submittedText(summary: SubmissionSummary): string {
  const { name, states, removed, plan, jobPerCallReason, outcomeJob } = summary;
  const { kept = 0, outdated = [] } = plan ?? {};
  const reasons = outdated.slice(0, sbatchLimits.maxListedReasons).map(({ reason }) => reason);
  const toCompute = withAction(states, "computed");
  const head = `submitted ${formatIndices(toCompute)} of ${name}`;
  return [
    outcomeJob === undefined ? head : `${head}, for which job ${outcomeJob} stands`,
    ...earlierIndicesNotes(states),
    ...removedNotes(removed),
    ...(reasons.length === 0 ? [] : [`outdated: ${reasons.join(", ")}`]),
    ...(kept === 0 ? [] : [`${pluralize(kept, "result")} kept from before`]),
    ...(jobPerCallReason === undefined
      ? []
      : [`each gets a job of its own, because ${jobPerCallReason}`]),
  ].join("; ");
}

export function upToDateText(
  { name, states, removed, outcomeJob }: SubmissionSummary,
  { array, dependsOnRange, directives }: Submission,
): string {
  const kept = withAction(states, "kept");
  const { id, index } = kept.find(({ isInRange }) => isInRange) as IndexState;
  const only = array === undefined || dependsOnRange ? "" : `--only --array=${index} `;
  const verb = kept.length === 1 ? "has" : "have";
  return [
    `nothing was submitted: ${formatIndices(kept)} of ${name} ${verb} succeeded before`,
    ...(outcomeJob !== undefined && directives.has("dependency")
      ? [`job ${outcomeJob} checks the results after the job of --dependency`]
      : []),
    ...earlierIndicesNotes(states),
    ...removedNotes(removed),
    `to compute index ${index} again, add ${only}--redo ${id}`,
  ].join("; ");
}

export function unfinishedText(unfinishedStates: readonly IndexState[], run: string): string {
  const outcomeText =
    unfinishedStates.length === 0
      ? "the run has died"
      : `${formatIndices(unfinishedStates)} did not succeed`;
  return `${outcomeText}; see ${runCommandText("results", run)}`;
}

/** Reports the first index that failed because of another index's file. The script's log does not show that. */
export function disturbanceLines(
  states: readonly IndexState[],
  errors: ReadonlyMap<number, string> | undefined,
): string[] {
  for (const state of states) {
    const [, text] =
      /^(?:FileOverwritten|JobFileShared)Error: (.*)/.exec(errors?.get(state.id) ?? "") ?? [];
    if (text !== undefined) return [`${formatIndices([state])}: ${text}`];
  }
  return [];
}

/** Returns warnings about likely mistakes in a script or its command line. They are shown only for a new run. */
export function firstRunWarnings({ text, directives, args }: Submission): string[] {
  const misplaced = args.filter((arg) =>
    createOptionParser().options.some(({ long }) => long === arg),
  );
  const warnings = misplaced.map(
    (arg) => `${arg} goes to the script: acme's options belong before its name`,
  );
  const maskingCommand = findMaskingCommand(text);
  if (maskingCommand !== undefined) {
    warnings.push(
      `the script ends with ${maskingCommand}, so an index counts as done even if a program before it has failed: ` +
        "add set -e -o pipefail after the #SBATCH lines",
    );
  }
  if (directives.has("comment"))
    warnings.push("--comment is not passed on: acme recognizes its jobs by their comment");
  return warnings;
}

export function dryRunLines(
  { output, error, files }: BatchScript,
  { states, removed }: Pick<SubmissionSummary, "states" | "removed">,
  options: DetachOptions,
): string[] {
  const indices = states.map(({ index }) => index);
  const toCompute = withAction(states, "computed");
  const optionToFlag = spellingFor("shell");
  const flags = Object.entries(options).flatMap(([name, value]) => {
    if (optionToFlag(name) === name) return [];
    return [value]
      .flat()
      .map((one) =>
        typeof one === "boolean"
          ? optionToFlag(name)
          : `${optionToFlag(name)}=${shellQuote(`${one}`)}`,
      );
  });
  const globs = files.globs.map(({ folder, pattern }) => `${folder}/${pattern}`);
  const fillIndex = (path: (typeof files.indexed)[number], index: number | string) =>
    path.map((part) => (typeof part === "string" ? part : index)).join("");
  // Every word with the index is watched, but most are not paths, like `{index}p` for sed.
  const sampleIndices = indices.slice(0, sbatchLimits.indicesTriedForPath);
  const indexed = files.indexed
    .filter((path) => sampleIndices.some((index) => existsSync(fillIndex(path, index))))
    .map((path) => fillIndex(path, "{index}"));
  const { scripts, named, mentioned = [] } = files;
  const paths = [...scripts, ...named, ...mentioned, ...globs, ...indexed].map(
    (path) => relative("", path) || ".",
  );
  return [
    [
      `to compute: ${toCompute.length === 0 ? "nothing" : formatIndices(toCompute)}`,
      ...earlierIndicesNotes(states),
      ...removedNotes(removed),
    ].join("; "),
    `logs: ${output}${error ? ` and ${error}` : ""}`,
    `paths in the script: ${paths.join(", ") || "none"}`,
    `map options: ${flags.join(" ")}`,
  ];
}
