// By mistake, a call may overwrite the output of another call. While the results of both stand, the file is one that
// calls write in turn. Once the mistake is corrected, it may hold the work of no result, and its maker must run again.
import { isLog } from "../exemptions/file-names.js";
import { isAbsent } from "../model/file-versions.js";
import type { Attempt } from "../model/observations.js";
import { wholeRun } from "../model/observed-lines.js";
import type { Evidence } from "./plan-types.js";

/** What a plan makes of the attempts so far. */
interface Fates {
  /** Whether the plan keeps the result of an attempt. */
  isKept(attempt: Attempt): boolean;
  /** Whether its call is pending, and will do the same again. */
  isRepeated(attempt: Attempt): boolean;
}

/** Finds each file that only one kept call has made, and that another may have overwritten. Returns it by that call. */
export function takenOutputs(
  { observations, isIgnored }: Evidence,
  { isKept, isRepeated }: Fates,
): Map<number, string> {
  const taken = new Map<number, string>();
  for (const [path, { writers }] of observations.outputs) {
    // Another run of one call cannot mend a file to which calls have added.
    if (writers.length < 2 || writers.some(({ how }) => how !== "made")) continue;
    if (isLog(path) || isIgnored(path)) continue;
    const attempts = writers.flatMap(({ attempt }) => (attempt.id === wholeRun ? [] : attempt));
    const maker = attempts.findLast(isKept);
    if (maker === undefined || hasDeleted(maker, path)) continue;
    const others = attempts.filter(({ id }) => id !== maker.id);
    // Within a revision, calls run side by side, so the order of their writes is unknown.
    const mayBeOverwritten = others.some(({ revision }) => revision >= maker.revision);
    if (mayBeOverwritten && !others.some(isKept) && !others.some(isRepeated))
      taken.set(maker.id, path);
  }
  return taken;
}

const hasDeleted = ({ outputs }: Attempt, path: string): boolean =>
  outputs.some(([one, , stamp]) => one === path && stamp !== undefined && isAbsent(stamp));
