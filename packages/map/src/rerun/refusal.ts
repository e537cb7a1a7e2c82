// A rerun is refused before any work if the inputs, the code or the files behind stored results have changed, and
// the user has not said what to do. `findRefusal` builds that error from the plan. Its message says what changed,
// which calls are affected, what computing them would cost, and the commands that answer it. Options that would
// decide the same are not offered: pasted into a program, they also decide about all later changes.
import { StaleOutputError } from "@acme/calls";
import {
  type CallList,
  type CallNamer,
  callsFor,
  countCalls,
  displayPath,
  firstOf,
  type Plan,
  planText,
  reasonTexts,
  rerunLimits,
} from "@acme/changes";
import { ArgumentError } from "@acme/protocol";
import { type Answer, holdsSeveral, type StoredResult, type StoredRun } from "@acme/runs";
import { isInShell, pluralize, secondsText, shellQuote, spellingFor } from "@acme/runtime/text";
import {
  CodeChangedError,
  DoubtfulResultsError,
  InputsChangedError,
} from "../errors/map-errors.js";
import type { MapInFolder } from "../options/compute-options.js";
import { answerCommand } from "../report/advice.js";
import { callsWithInputs } from "../report/call-names.js";
import type { InputsComparison } from "./compare-inputs.js";

export interface RefusalFacts {
  readonly map: MapInFolder;
  readonly storedRun: StoredRun;
  readonly plan: Plan;
  /** Undefined if the command may change the inputs. */
  readonly inputs: Pick<InputsComparison, "differences" | "firstChanged" | "identity"> | undefined;
  /** The tables and lists that have changed since the stored inputs were read from them. */
  readonly changedTables: readonly string[];
  /** The same, if an option lets the command go on despite them. */
  readonly acceptedTables: readonly string[];
  readonly calls: CallList;
  readonly results: ReadonlyMap<number, StoredResult>;
  readonly nameCalls: CallNamer;
  planUpdate(): Plan;
}

/** The options that decide about changed results, as the user would write them. */
export function spellChoices({ options: { advice } }: Pick<MapInFolder, "options">) {
  const spell = spellingFor(advice);
  const choice = (javaScript: string, flag: string) =>
    isInShell(advice) || advice === "python" ? spell(flag) : `\`${javaScript}\``;
  return {
    update: choice("resume: { update: true }", "--update"),
    plan: choice("plan: true", "--dry-run"),
    acceptNewCode: choice("resume: { acceptNewCode: true }", "--accept-new-code"),
    acceptChanges: choice("resume: { acceptChanges: true }", "--accept-changes"),
    redoDoubtful: choice('resume: { redo: "doubtful" }', "--redo doubtful"),
    outputDir: spell("outputDir"),
    needs: spell("needs", "--needs"),
    makes: spell("makes", "--makes"),
  };
}

export function findRefusal(facts: RefusalFacts): Error | undefined {
  const { map, storedRun, plan, inputs, changedTables, nameCalls } = facts;
  const { folder } = storedRun.paths;
  if (changedTables.length > 0) {
    const advice =
      "A resume has only the stored inputs: repeat the command that started the run with --update to read " +
      `them again, or go on with the stored ones after: ${commandFor("accept", facts)}`;
    return new InputsChangedError(
      folder,
      `${firstOf(changedTables, ", ")} changed`,
      undefined,
      advice,
    );
  }
  // Naming the calls adds nothing to a change that concerns them all.
  const codeChanges = Array.from(plan.blockingCode, ([reason, ids]) =>
    ids.length < plan.kept ? `${reason}: ${nameCalls(ids)}` : reason,
  );
  const inputChanges = [...(inputs?.differences ?? []), ...reasonTexts(plan.blocking, nameCalls)];
  if (inputChanges.length > 0) {
    const changes = firstOf([...codeChanges, ...inputChanges], "; ");
    return new InputsChangedError(folder, changes, inputs?.firstChanged, updateAdvice(facts));
  }
  if (codeChanges.length > 0) {
    const version = {
      name: storedRun.run.name,
      done: countCalls(plan.blockingCode),
      changes: codeChanges,
    };
    return new CodeChangedError(folder, version, updateAdvice(facts));
  }
  if (plan.doubtful.size > 0) {
    const changes = [...plan.doubtful].map(([reason, calls]) => ({ reason, calls }));
    return new DoubtfulResultsError(folder, changes, doubtsText(facts));
  }
  const [stuck] = plan.stuck;
  if (stuck !== undefined)
    return new StaleOutputError(
      plan.stuck.map(({ path }) => displayPath(path, map.cwd)),
      stuck.reason,
      stuck.readers,
    );
  return uncheckedRefusal(facts);
}

function doubtsText(facts: RefusalFacts): string {
  const { doubtful } = facts.plan;
  const reasons = firstOf(reasonTexts(doubtful, facts.nameCalls), "; ");
  return `${pluralize(countCalls(doubtful), "result")} may be outdated: ${reasons}. ${answersText(facts)}`;
}

function updateAdvice(facts: RefusalFacts): string {
  const { map, plan: planned, planUpdate } = facts;
  const { update, plan, outputDir } = spellChoices(map);
  const answers = planned.doubtful.size === 0 ? answersText(facts) : doubtsText(facts);
  const afresh = `another ${outputDir} to start from scratch`;
  if (map.inputs.growing) return `Give ${update} to compute them again, or ${afresh}.\n${answers}`;
  if (map.inputs.isLazy) return `Give ${afresh}.\n${answers}`;
  return (
    `Give ${update} to compute what differs (${plan} shows what), or ${afresh}. ` +
    `With an update: ${planText(planUpdate())}.\n${answers}`
  );
}

/** Why the results in question cannot be computed again in this folder, if so. */
export function redoObstacle({ map, changedTables }: RefusalFacts): string | undefined {
  if (changedTables.length > 0) return "a resume has only the stored inputs";
  const isReadOnce = map.inputs.isLazy && !map.inputs.growing;
  return isReadOnce ? "the results of inputs from a generator cannot be replaced" : undefined;
}

function commandFor(answer: Answer, { map, storedRun: { paths } }: RefusalFacts): string {
  const name = holdsSeveral(paths.folder) ? paths.name : undefined;
  return answerCommand(answer, paths.folder, map.options.advice, name);
}

/** The cost of the results in question, the commands that answer the stop, and how to avoid the next one. */
export function answersText(facts: RefusalFacts): string {
  const { map, plan, results } = facts;
  const ids = callsFor(plan.blockingCode, plan.blocking, plan.doubtful);
  if (ids.length === 0)
    return `To go on with just these inputs, run this again after: ${commandFor("redo", facts)}`;
  const times = ids.flatMap((id) => results.get(id)?.entry?.ms ?? []);
  const seconds = (times.reduce((sum, ms) => sum + ms, 0) * ids.length) / times.length / 1_000;
  const [calls, them] =
    ids.length === 1 ? ["That call", "it"] : [`These ${ids.length} calls`, "them"];
  const cost = times.length === 0 ? "" : `${calls} took ${secondsText(seconds)}. `;
  return [
    `${cost}To decide just this case, answer in a terminal and run this again:`,
    ...(redoObstacle(facts) ? [] : [`  to compute ${them} again: ${commandFor("redo", facts)}`]),
    `  to keep ${them}: ${commandFor("accept", facts)}`,
    ...grownTableAdvice(facts),
    ...(plan.doubtful.size === 0 ? [] : gapAdvice(map, [...plan.gaps])),
  ].join("\n");
}

function grownTableAdvice({ map, plan: { grownLists } }: RefusalFacts): string[] {
  const [table] = grownLists;
  const { advice } = map.options;
  if (table === undefined) return [];
  if (advice === "sbatch")
    return ["Keep them if each still uses the same items, and not their number."];
  const path = displayPath(table, map.cwd);
  const separator = /\.(?:tsv|tab)$/i.test(path) ? ', sep="\\t"' : "";
  const example = {
    python: `ParallelMap(f, each(pandas.read_csv(${JSON.stringify(path)}${separator})))`,
    shell: `--input ${shellQuote(path)}`,
    program: `new ParallelMap(f, readTable(${JSON.stringify(path)}))`,
  }[advice ?? "program"];
  return [
    "Keep them if each call uses only its own row. To avoid this question, pass the row as an argument " +
      `instead of reading the file in the call: ${example}`,
  ];
}

/** @param gaps - why some of the results were not fully observed */
function gapAdvice(map: MapInFolder, gaps: readonly string[]): string[] {
  const { needs, makes } = spellChoices(map);
  if (gaps.length === 0) return [];
  return [
    `Not all files of the calls were observed (${firstOf(gaps, "; ")}): with their inputs in ${needs} and ` +
      `their outputs in ${makes}, no other file causes a doubt.`,
  ];
}

/** Says what the options have accepted. An option that stays in a program would otherwise do so unnoticed. */
export function acceptedLines({ map, plan, calls, acceptedTables }: RefusalFacts): string[] {
  const { acceptChanges, acceptNewCode } = spellChoices(map);
  const line = (option: string, reasons: Plan["accepted"]) =>
    reasons.size === 0
      ? []
      : `${option} keeps ${pluralize(countCalls(reasons), "result")} despite a change: ` +
        firstOf(reasonTexts(reasons, callsWithInputs(map, calls)), "; ");
  const unchecked = map.options.resume?.acceptChanges ? plan.unchecked.length : 0;
  return [
    line(acceptChanges, plan.accepted),
    line(acceptNewCode, plan.acceptedCode),
    unchecked === 0 ? [] : `${acceptChanges} keeps ${pluralize(unchecked, "result")} unchecked`,
    acceptedTables.map(
      (path) => `${acceptChanges} keeps the stored inputs, although ${path} changed`,
    ),
  ].flat();
}

function uncheckedRefusal({ map, plan, storedRun }: RefusalFacts): Error | undefined {
  if (plan.unchecked.length === 0 || map.options.resume?.acceptChanges) return undefined;
  const { needs, acceptChanges, redoDoubtful } = spellChoices(map);
  const gaps = firstOf([...plan.gaps], "; ") || "they are of an earlier release";
  return new ArgumentError(
    `${pluralize(plan.unchecked.length, "result")} in ${storedRun.paths.folder} ` +
      "cannot be checked for changes: not all " +
      `files of their calls were observed (${gaps}), and there are more than ` +
      `${rerunLimits.snapshotFiles} files that they may have used. Declare their inputs with ${needs}, or give ` +
      `${redoDoubtful} to compute them again, or ${acceptChanges} to keep them`,
  );
}
