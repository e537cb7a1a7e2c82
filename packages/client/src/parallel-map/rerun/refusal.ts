// A rerun is refused before any work if the inputs, the code or the files behind stored results have changed, and
// the user has not said what to do. `findRefusal` builds that error from the plan. Its message says what changed,
// which calls are affected, and which options let the user continue.
import { StaleOutputError } from "@acme/calls";
import {
  type CallNamer,
  countCalls,
  firstOf,
  type Plan,
  planText,
  reasonTexts,
  rerunLimits,
  type StoredRun,
} from "@acme/runs";
import { isInShell, pluralize, spellingFor } from "@acme/runtime/text";
import { ArgumentError } from "../../errors.js";
import {
  CodeChangedError,
  DoubtfulResultsError,
  InputsChangedError,
} from "../errors/map-errors.js";
import type { MapInFolder } from "../options/compute-options.js";
import { displayPath } from "./call-files.js";
import type { InputsComparison } from "./compare-inputs.js";

export interface RefusalFacts {
  readonly map: MapInFolder;
  readonly storedRun: StoredRun;
  readonly plan: Plan;
  /** Undefined if the command may change the inputs. */
  readonly inputs: Pick<InputsComparison, "differences" | "firstChanged"> | undefined;
  /** The tables and lists that have changed since the stored inputs were read from them. */
  readonly changedTables: readonly string[];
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
  const { acceptChanges } = spellChoices(map);
  if (changedTables.length > 0) {
    const advice =
      "A resume has only the stored inputs: repeat the command that started the run with --update to read " +
      `them again, or give ${acceptChanges} to go on with the stored ones.`;
    return new InputsChangedError(
      folder,
      `${firstOf(changedTables, ", ")} changed`,
      undefined,
      advice,
    );
  }
  const codeChanges = [...plan.blockingCode.keys()];
  const inputChanges = [...(inputs?.differences ?? []), ...reasonTexts(plan.blocking, nameCalls)];
  if (inputChanges.length > 0) {
    const changes = firstOf([...codeChanges, ...inputChanges], "; ");
    const keeps = inputs?.differences.length ? undefined : acceptChanges;
    return new InputsChangedError(
      folder,
      changes,
      inputs?.firstChanged,
      updateAdvice(facts, keeps),
    );
  }
  if (codeChanges.length > 0) {
    const version = {
      name: storedRun.run.name,
      done: countCalls(plan.blockingCode),
      changes: codeChanges,
    };
    return new CodeChangedError(
      folder,
      version,
      updateAdvice(facts, spellChoices(map).acceptNewCode),
    );
  }
  if (plan.doubtful.size > 0) {
    const changes = [...plan.doubtful].map(([reason, calls]) => ({ reason, calls }));
    const text = `${firstOf(reasonTexts(plan.doubtful, nameCalls), "; ")}. ${doubtAdvice(map, plan.gaps)}`;
    return new DoubtfulResultsError(
      folder,
      changes,
      `${pluralize(countCalls(plan.doubtful), "result")} may be outdated: ${text}`,
    );
  }
  const [stuck] = plan.stuck;
  if (stuck !== undefined)
    return new StaleOutputError(
      plan.stuck.map(({ path }) => displayPath(path, map.cwd)),
      stuck.reason,
    );
  return uncheckedRefusal(facts);
}

function updateAdvice({ map, planUpdate }: RefusalFacts, keeps: string | undefined): string {
  const { update, plan, outputDir } = spellChoices(map);
  const keepHint = keeps ? `${keeps} to keep them, ` : "";
  if (map.inputs.growing)
    return `Give ${update} to compute them again, ${keepHint}or another ${outputDir} to start from scratch.`;
  if (map.inputs.isLazy) return `Give ${keepHint}or another ${outputDir} to start from scratch.`;
  return (
    `Give ${update} to compute what differs (${plan} shows what), ${keepHint}or another ${outputDir} to start ` +
    `from scratch. With an update: ${planText(planUpdate())}.`
  );
}

/** @param gaps - why some of the results were not fully observed */
export function doubtAdvice(map: Pick<MapInFolder, "options">, gaps: Iterable<string>): string {
  const { redoDoubtful, acceptChanges, needs, makes } = spellChoices(map);
  const choices = `Give ${redoDoubtful} to compute them again, or ${acceptChanges} to keep them.`;
  const reasons = [...gaps];
  if (reasons.length === 0) return choices;
  return (
    `${choices} Not all files of the calls were observed (${firstOf(reasons, "; ")}): with their inputs in ` +
    `${needs} and their outputs in ${makes}, no other file causes a doubt.`
  );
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
