// Explains why `acme sbatch` refuses to repeat a run with outdated results, with the advice that fits the change.
// `refusalText` is for results that are certainly outdated, and `doubtText` for those that only may be.
import type { UpdatePlan } from "@acme/map";
import { indicesName } from "@acme/runtime/text";
import { sbatchLimits } from "../limits.js";
import type { IndexState } from "./index-plan.js";

type IndexIds = readonly Pick<IndexState, "id" | "index">[];

function indicesOf(changes: UpdatePlan["outdated"], states: IndexIds): string {
  const ids = new Set(changes.flatMap(({ calls }) => calls));
  return indicesName(states.flatMap(({ id, index }) => (ids.has(id) ? index : [])));
}

/** @param advice - how to answer */
export function doubtText({ doubtful }: UpdatePlan, states: IndexIds, advice: string): string {
  return (
    `nothing was submitted, because the results of ${indicesOf(doubtful, states)} may be outdated: ` +
    `${reasonsText(doubtful)}. ${advice}`
  );
}

const reasonsText = (changes: UpdatePlan["outdated"]): string =>
  changes
    .slice(0, sbatchLimits.maxListedReasons)
    .map(({ reason }) => reason)
    .join("; ");

/** For the outdated results that the command does not ask to compute again. */
export function refusalText(
  { blocking = [], doubtful }: UpdatePlan,
  states: IndexIds,
  advice: string,
): string {
  const doubts =
    doubtful.length === 0
      ? ""
      : `Those of ${indicesOf(doubtful, states)} may be: ${reasonsText(doubtful)}. `;
  const condition = blocking.every(({ reason }) => reason.startsWith("the variable "))
    ? "Keep them only if the value makes no difference; another --output-dir keeps both."
    : "Keep them only if every index still means the same (not so after an inserted line).";
  return (
    `nothing was submitted, because the results of ${indicesOf(blocking, states)} are outdated: ` +
    `${reasonsText(blocking)}. ${doubts}Before the script's name, add --update to compute what is outdated. ` +
    `${condition}\n${advice}`
  );
}

/** A run in progress takes no answers, so the command has to carry its own. */
export const grownWhileRunningAdvice =
  "If each of them still uses the same items, and not their number, add --accept-changes before the " +
  "script's name to keep them. Otherwise add --redo doubtful.";

/** For a command that waits for the run, whose running calls may themselves have caused the changes. */
export const deferredRefusalText = (reasons: readonly string[]): string =>
  `${reasons.slice(0, sbatchLimits.maxListedReasons).join("; ")}. Unless the running indices have done that, ` +
  "this command will be refused when they end: repeat it with --update or --accept-changes";
