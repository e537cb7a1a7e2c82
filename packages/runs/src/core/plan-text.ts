// Formats the differences between a map and its stored run, for plan summaries and for errors that refuse a
// resume.

import { type Frontend, isInShell, spellingFor } from "@acme/runtime/text";
import { storageLimits } from "../limits.js";
import type { CallNamer, CallsByReason, Plan } from "./plan-types.js";

/** Summarizes a plan, as in `200 kept, 40 new, 1 outdated (data/sub-07.nii changed)`. */
export function planText({ kept, added, unfinished, removed, outdated }: Plan): string {
  const count = [...outdated.values()].reduce((sum, ids) => sum + ids.length, 0);
  const reason = count === 0 ? "" : ` (${firstOf([...outdated.keys()], "; ")})`;
  return [
    `${kept} kept, ${added} new, ${count} outdated${reason}`,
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
  maxItems: number = storageLimits.failuresShown,
): string {
  const shown = items.slice(0, maxItems).join(separator);
  const omittedCount = items.length - maxItems;
  return omittedCount > 0 ? `${shown} and ${omittedCount} more` : shown;
}

/**
 * Describes the user's options after a resume was refused.
 *
 * @param onlyCodeDiffers - whether only the code differs
 */
export function updateText(frontend: Frontend, onlyCodeDiffers: boolean): string {
  const [update, plan, accept, location] =
    isInShell(frontend) || frontend === "python"
      ? ["--update", "--dry-run", "--accept-new-code", "--output-dir"].map((flag) =>
          spellingFor(frontend)(flag),
        )
      : [
          "`resume: { update: true }`",
          "`plan: true`",
          "`resume: { acceptNewCode: true }`",
          "outputDir",
        ];
  const updateHint = `${update} to compute what differs (${plan} shows what), `;
  const keepHint = onlyCodeDiffers
    ? `${accept} to keep them and compute the rest with this version, `
    : "";
  // In Python, suggest updating first, because a notebook cell is usually rerun after an edit.
  const hints = frontend === "python" ? updateHint + keepHint : keepHint + updateHint;
  return `Give ${hints}or another ${location} to start from scratch.`;
}
