// Formats the differences between a map and its stored run, for plan summaries and for errors that refuse a
// resume.

import { rerunLimits } from "../limits.js";
import type { CallNamer, CallsByReason, Plan } from "./plan-types.js";

/** The calls that any of these reasons concerns. */
export const callsFor = (...all: readonly CallsByReason[]): number[] => [
  ...new Set(all.flatMap((reasons) => [...reasons.values()].flat())),
];

export const countCalls = (reasons: CallsByReason): number => callsFor(reasons).length;

/** Summarizes a plan, as in `200 kept, 40 new, 1 outdated (data/sub-07.nii changed)`. */
export function planText(plan: Plan): string {
  const { kept, restored, added, unfinished, removed, outdated, doubtful } = plan;
  const ofEarlier = restored.size === 0 ? "" : ` (${restored.size} restored)`;
  const describe = (reasons: CallsByReason, state: string) =>
    `${countCalls(reasons)} ${state}${reasons.size === 0 ? "" : ` (${firstOf([...reasons.keys()], "; ")})`}`;
  return [
    `${kept - countCalls(doubtful)} kept${ofEarlier}, ${added} new, ${describe(outdated, "outdated")}`,
    ...(doubtful.size === 0 ? [] : [describe(doubtful, "doubtful")]),
    ...(unfinished === 0 ? [] : [`${unfinished} unfinished`]),
    ...(removed === 0 ? [] : [`${removed} removed (results stay until tidy)`]),
  ].join(", ");
}

export const numberedCalls: CallNamer = (ids) =>
  `call${ids.length > 1 ? "s" : ""} ${firstOf(ids, ", ")}`;

/** Formats each reason with its calls, as in `data/sub-07.nii changed: call 7`. */
export const reasonTexts = (outdated: CallsByReason, nameCalls = numberedCalls): string[] =>
  [...outdated].map(([reason, ids]) => `${reason}: ${nameCalls(ids)}`);

export function firstOf(
  items: readonly (string | number)[],
  separator: string,
  maxItems: number = rerunLimits.itemsShown,
): string {
  const shown = items.slice(0, maxItems).join(separator);
  const omittedCount = items.length - maxItems;
  return omittedCount > 0 ? `${shown} and ${omittedCount} more` : shown;
}
