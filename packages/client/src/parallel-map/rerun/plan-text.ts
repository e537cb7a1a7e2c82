// Says how a map differs from the run in its folder: as a plan, and as the reason for a refusal.
// Pure: it is told the differences, and finds none itself.
import { mapLimits } from "../../limits.js";
import type { ComputeMapOptions } from "../compute-options.js";

/** What bringing a folder in line with a map would do. */
export interface RunPlan {
  /** Calls whose results stay. */
  readonly kept: number;
  /** Calls with arguments that the run never had. */
  readonly added: number;
  /** Calls that the run had, and that failed or never ended. */
  readonly unfinished: number;
  /** Calls that are no longer among the inputs. */
  readonly removed: number;
  /** The numbers of the calls whose results are computed again, by reason. */
  readonly outdated: ReadonlyMap<string, readonly number[]>;
}

/** `200 kept, 40 new, 1 outdated (data/sub-07.nii changed)` */
export function planText({ kept, added, unfinished, removed, outdated }: RunPlan): string {
  const count = [...outdated.values()].reduce((sum, ids) => sum + ids.length, 0);
  const why = count === 0 ? "" : ` (${firstOf([...outdated.keys()], "; ")})`;
  return [
    `${kept} kept, ${added} new, ${count} outdated${why}`,
    ...(unfinished === 0 ? [] : [`${unfinished} unfinished`]),
    ...(removed === 0 ? [] : [`${removed} removed (results stay until tidy)`]),
  ].join(", ");
}

/** `data/sub-07.nii changed: call 7` */
export const reasonTexts = (outdated: RunPlan["outdated"]): string[] =>
  [...outdated].map(
    ([why, ids]) => `${why}: call${ids.length > 1 ? "s" : ""} ${firstOf(ids, ", ")}`,
  );

export function firstOf(
  all: readonly (string | number)[],
  separator: string,
  most: number = mapLimits.failuresTold,
): string {
  const shown = all.slice(0, most).join(separator);
  const more = all.length - most;
  return more > 0 ? `${shown} and ${more} more` : shown;
}

/** The ways on after a refusal. @param isCode - the code is all that differs */
export function updateText(reader: ComputeMapOptions["advice"], isCode: boolean): string {
  const [update, plan, accept, place] =
    reader === "shell"
      ? ["--update", "--dry-run", "--accept-new-code", "--output-dir"]
      : [
          "`resume: { update: true }`",
          "`plan: true`",
          "`resume: { acceptNewCode: true }`",
          "outputDir",
        ];
  const first = isCode ? `${accept} to keep them and compute the rest with this version, ` : "";
  return (
    `Give ${first}${update} to compute what differs (${plan} shows what), or another ${place} to ` +
    "start from scratch."
  );
}
