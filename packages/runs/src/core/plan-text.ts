// Formats the differences between a map and its stored run, for plan summaries and for errors that refuse a
// resume.

import { type Frontend, isInShell, spellingFor } from "@acme/runtime/text";
import { storageLimits } from "../limits.js";
import type { CallsByReason, CallsName, Plan } from "./plan-types.js";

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

export const numberedCalls: CallsName = (ids) =>
  `call${ids.length > 1 ? "s" : ""} ${firstOf(ids, ", ")}`;

/** Formats each reason with its calls, as in `data/sub-07.nii changed: call 7`. */
export const reasonTexts = (outdated: CallsByReason, named = numberedCalls): string[] =>
  [...outdated].map(([reason, ids]) => `${reason}: ${named(ids)}`);

export function firstOf(
  all: readonly (string | number)[],
  separator: string,
  most: number = storageLimits.failuresTold,
): string {
  const shown = all.slice(0, most).join(separator);
  const more = all.length - most;
  return more > 0 ? `${shown} and ${more} more` : shown;
}

/**
 * Describes the user's options after a resume was refused.
 *
 * @param isCode - whether only the code differs
 */
export function updateText(reader: Frontend, isCode: boolean): string {
  const [update, plan, accept, location] =
    isInShell(reader) || reader === "python"
      ? ["--update", "--dry-run", "--accept-new-code", "--output-dir"].map((flag) =>
          spellingFor(reader)(flag),
        )
      : [
          "`resume: { update: true }`",
          "`plan: true`",
          "`resume: { acceptNewCode: true }`",
          "outputDir",
        ];
  const updating = `${update} to compute what differs (${plan} shows what), `;
  const keeping = isCode ? `${accept} to keep them and compute the rest with this version, ` : "";
  // In Python, suggest updating first, because a notebook cell is usually rerun after an edit.
  const ways = reader === "python" ? updating + keeping : keeping + updating;
  return `Give ${ways}or another ${location} to start from scratch.`;
}
