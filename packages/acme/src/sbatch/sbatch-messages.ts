// Formats what `acme sbatch` prints. Besides warnings, a submission has at most three lines.
import { existsSync } from "node:fs";
import { relative } from "node:path";
import {
  type BatchScript,
  type DetachOptions,
  type UpdatePlan,
  whyScriptIsUnobserved,
} from "@acme/client";
import { commandText } from "@acme/runtime";
import { counted, indicesName, shellQuote, spellingFor } from "@acme/runtime/text";
import { sbatchLimits } from "../limits.js";
import type { IndexState } from "./index-plan.js";
import { acmeOptions } from "./sbatch-options.js";
import { hidingCommand, jobUsageWarnings } from "./script-habits.js";
import type { Submission } from "./submission.js";

export const print = (text: string): void => void process.stderr.write(`acme: ${text}\n`);

const namedIndices = (states: readonly IndexState[]): string =>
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
  /** Undefined for a new run. */
  readonly plan: UpdatePlan | undefined;
  /** Why each index gets a job of its own, if it does. */
  readonly jobPerCallReason: string | undefined;
  readonly outcomeJob: string | undefined;
}

const unobservedIn = (plan: UpdatePlan | undefined): string[] =>
  (plan?.kept ? plan.notWatched : []).flatMap((text) =>
    text.includes("not observed") ? `not checked: ${text}` : [],
  );

/** For a submission with `--dependency` that keeps results, whose inputs the earlier job may still change. */
export function stepBeforeWarning(plan: UpdatePlan | undefined, isParsable: boolean): string[] {
  const head = "results are kept even if the job of --dependency changes their inputs";
  if (!isParsable)
    return [`${head}: repeat this after that job, or give --parsable, whose job checks them`];
  if (unobservedIn(plan).length === 0) return [];
  return [
    `${head} that acme cannot observe: declare those with --needs, or give a new --output-dir`,
  ];
}

const withAction = (states: readonly IndexState[], wanted: IndexState["action"]) =>
  states.filter(({ action }) => action === wanted);

/** Says what happens to the indices without a result that are not in the command's range. */
function earlierText(states: readonly IndexState[]): string[] {
  const earlier = states.filter(({ isInRange, action }) => !isInRange && action !== "kept");
  if (earlier.length === 0) return [];
  const which = `${namedIndices(earlier)} from earlier ranges`;
  return earlier[0]?.action === "computed"
    ? [`that includes ${which} without a result, which --only leaves out`]
    : [`left out without a result: ${which}`];
}

export function submittedText(submitted: SubmissionSummary): string {
  const { name, states, plan, jobPerCallReason, outcomeJob } = submitted;
  const { kept = 0, outdated = [] } = plan ?? {};
  const reasons = outdated.slice(0, sbatchLimits.maxListedReasons).map(({ reason }) => reason);
  const computed = withAction(states, "computed");
  const head = `submitted ${namedIndices(computed)} of ${name}`;
  return [
    outcomeJob === undefined ? head : `${head}, for which job ${outcomeJob} stands`,
    ...earlierText(states),
    ...(reasons.length === 0 ? [] : [`outdated: ${reasons.join(", ")}`]),
    ...(kept === 0 ? [] : [`${counted(kept, "result")} kept from before`]),
    ...(jobPerCallReason === undefined
      ? []
      : [`each gets a job of its own, because ${jobPerCallReason}`]),
    ...unobservedIn(plan),
  ].join("; ");
}

/** @param warnsOfVariable - whether a warning has said that the results may lack a variable */
export function upToDateText(
  { name, plan, states }: SubmissionSummary,
  { array, dependsOnRange }: Submission,
  warnsOfVariable: boolean,
): string {
  const kept = withAction(states, "kept");
  const { id, index } = kept.find(({ isInRange }) => isInRange) as IndexState;
  const only = array === undefined || dependsOnRange ? "" : `--only --array=${index} `;
  const verb = kept.length === 1 ? "has" : "have";
  const isDoubted = warnsOfVariable || (plan?.warnings.length ?? 0) > 0;
  return [
    `nothing was submitted: ${namedIndices(kept)} of ${name} ${verb} ` +
      (isDoubted
        ? "results, but they may be outdated (see the warning)"
        : "succeeded before (outputs are checked only with --makes)"),
    ...earlierText(states),
    ...(isDoubted ? [] : [`to compute index ${index} again, add ${only}--redo ${id}`]),
    ...unobservedIn(plan),
  ].join("; ");
}

export function unfinishedText(left: readonly IndexState[], run: string): string {
  const what = left.length === 0 ? "the run has died" : `${namedIndices(left)} did not succeed`;
  return `${what}; see ${runCommandText("results", run)}`;
}

export function firstWarnings(
  { text, code, directives, args, files }: Submission,
  options: DetachOptions,
): string[] {
  const misplaced = args.filter((arg) => acmeOptions().options.some(({ long }) => long === arg));
  const warnings = misplaced.map(
    (arg) => `${arg} goes to the script: acme's options belong before its name`,
  );
  const unobserved = files.unresolved.length > 0 && whyScriptIsUnobserved(code, options);
  if (unobserved) {
    warnings.push(
      `${unobserved}, so paths that the script computes may not be watched ` +
        `(${files.unresolved.slice(0, 3).join(", ")}): if they are inputs that may change, declare them with --needs`,
    );
  }
  warnings.push(...jobUsageWarnings(code, directives));
  const last = hidingCommand(text);
  if (last !== undefined) {
    warnings.push(
      `the script ends with ${last}, so an index counts as done even if a program before it has failed: ` +
        "add set -e -o pipefail after the #SBATCH lines",
    );
  }
  if (directives.has("comment"))
    warnings.push("--comment is not passed on: acme recognizes its jobs by their comment");
  if (/^#(?:PBS|BSUB)\s/m.test(text) && !directives.has("ignore-pbs")) {
    warnings.push("#PBS and #BSUB lines are not read: write them as #SBATCH lines");
  }
  return warnings;
}

export function translation(
  { output, error, files }: BatchScript,
  states: readonly IndexState[],
  options: DetachOptions,
): string[] {
  const indices = states.map(({ index }) => index);
  const computed = withAction(states, "computed");
  const spell = spellingFor("shell");
  const flags = Object.entries(options).flatMap(([name, value]) => {
    if (spell(name) === name) return [];
    return [value]
      .flat()
      .map((one) =>
        typeof one === "boolean" ? spell(name) : `${spell(name)}=${shellQuote(`${one}`)}`,
      );
  });
  const globs = files.globs.map(({ folder, pattern }) => `${folder}/${pattern}`);
  const filled = (path: (typeof files.indexed)[number], index: number | string) =>
    path.map((part) => (typeof part === "string" ? part : index)).join("");
  // Every word with the index is watched, but most are not paths, like `{index}p` for sed.
  const tried = indices.slice(0, sbatchLimits.indicesTriedForPath);
  const indexed = files.indexed
    .filter((path) => tried.some((index) => existsSync(filled(path, index))))
    .map((path) => filled(path, "{index}"));
  const { scripts, named, mentioned = [] } = files;
  const paths = [...scripts, ...named, ...mentioned, ...globs, ...indexed].map(
    (path) => relative("", path) || ".",
  );
  return [
    [
      `to compute: ${computed.length === 0 ? "nothing" : namedIndices(computed)}`,
      ...earlierText(states),
    ].join("; "),
    `logs: ${output}${error ? ` and ${error}` : ""}`,
    `paths in the script: ${paths.join(", ") || "none"}`,
    `map options: ${flags.join(" ")}`,
  ];
}
