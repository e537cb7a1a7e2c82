// Explains why `acme sbatch` refuses to repeat a run with outdated results, with the advice that fits the change.
// `refusalText` is for results that are certainly outdated, and `doubtText` for those that only may be.
import { doubtAdvice, type UpdatePlan } from "@acme/client";
import { indicesName } from "@acme/runtime/text";
import { sbatchLimits } from "../limits.js";
import type { IndexState } from "./index-plan.js";

type IndexIds = readonly Pick<IndexState, "id" | "index">[];

function indicesOf(changes: UpdatePlan["outdated"], states: IndexIds): string {
  const ids = new Set(changes.flatMap(({ calls }) => calls));
  return indicesName(states.flatMap(({ id, index }) => (ids.has(id) ? index : [])));
}

export function doubtText(
  { doubtful, gaps = [], hasGrownList }: UpdatePlan,
  states: IndexIds,
): string {
  const reasons = doubtful.slice(0, sbatchLimits.maxListedReasons).map(({ reason }) => reason);
  const advice = hasGrownList
    ? "If each of them still uses the same items, and not their number, add --accept-changes before the " +
      "script's name to keep them. Otherwise add --redo doubtful."
    : doubtAdvice({ options: { advice: "sbatch" } }, gaps);
  return (
    `nothing was submitted, because the results of ${indicesOf(doubtful, states)} may be outdated: ` +
    `${reasons.join("; ")}. ${advice}`
  );
}

/** @param blockingChanges - the outdated results that the command does not ask to compute again */
export function refusalText(blockingChanges: UpdatePlan["outdated"], states: IndexIds): string {
  const indices = indicesOf(blockingChanges, states);
  const prefix = "Before the script's name, add";
  const reasons = blockingChanges.map(({ reason }) => reason);
  const head =
    `nothing was submitted, because the results of ${indices} are outdated: ` +
    `${reasons.slice(0, sbatchLimits.maxListedReasons).join("; ")}.`;
  if (reasons.every((reason) => reason.startsWith("the variable "))) {
    return (
      `${head} ${prefix} --update to compute them again, another --output-dir to keep both, or --accept-changes ` +
      "if the value makes no difference"
    );
  }
  return (
    `${head} ${prefix} --update to compute them again. If every index still means the same (not so after an ` +
    "inserted line), keep them with --accept-changes"
  );
}

/** For a command that waits for the run, whose running calls may themselves have caused the changes. */
export const deferredRefusalText = (reasons: readonly string[]): string =>
  `${reasons.slice(0, sbatchLimits.maxListedReasons).join("; ")}. Unless the running indices have done that, ` +
  "this command will be refused when they end: repeat it with --update or --accept-changes";
