// Says how a map differs from the run in its folder: as a plan, and as the reason for a refusal.
// Pure: it is told the differences, and finds none itself.

import { type Reader, spellingFor } from "@acme/runtime/text";
import { storageLimits } from "../limits.js";
import type { CallsByReason, Plan } from "./plan-types.js";

/** `200 kept, 40 new, 1 outdated (data/sub-07.nii changed)` */
export function planText({ kept, added, unfinished, removed, outdated }: Plan): string {
  const count = [...outdated.values()].reduce((sum, ids) => sum + ids.length, 0);
  const why = count === 0 ? "" : ` (${firstOf([...outdated.keys()], "; ")})`;
  return [
    `${kept} kept, ${added} new, ${count} outdated${why}`,
    ...(unfinished === 0 ? [] : [`${unfinished} unfinished`]),
    ...(removed === 0 ? [] : [`${removed} removed (results stay until tidy)`]),
  ].join(", ");
}

/** `data/sub-07.nii changed: call 7` */
export const reasonTexts = (outdated: CallsByReason): string[] =>
  [...outdated].map(
    ([why, ids]) => `${why}: call${ids.length > 1 ? "s" : ""} ${firstOf(ids, ", ")}`,
  );

export function firstOf(
  all: readonly (string | number)[],
  separator: string,
  most: number = storageLimits.failuresTold,
): string {
  const shown = all.slice(0, most).join(separator);
  const more = all.length - most;
  return more > 0 ? `${shown} and ${more} more` : shown;
}

/** The ways on after a refusal. @param isCode - the code is all that differs */
export function updateText(reader: Reader, isCode: boolean): string {
  const [update, plan, accept, place] =
    reader === "shell" || reader === "python"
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
  // A cell is run again mostly because it was edited.
  const ways = reader === "python" ? updating + keeping : keeping + updating;
  return `Give ${ways}or another ${place} to start from scratch.`;
}
