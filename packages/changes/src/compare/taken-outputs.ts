// By mistake, a call may overwrite the output of another call. While the results of both stand, the file is one that
// calls write in turn. Once the mistake is corrected, it holds the work of no result, and its maker must run again.
import { addTo } from "@acme/runtime/values";
import { isLog } from "../exemptions/file-names.js";
import type { Attempt } from "../model/observations.js";
import { wholeRun } from "../model/observed-lines.js";
import type { Evidence } from "./plan-types.js";

/** A file that only one call made in a revision, and that another call was the last to make, in a later one. */
export interface TakenOutput {
  readonly path: string;
  readonly revision: number;
  /** The attempts of other calls that have made it, at any time. */
  readonly others: readonly Attempt[];
}

/** Returns them by the number of the call that made them. */
export function takenOutputs({ observations, isIgnored }: Evidence): Map<number, TakenOutput[]> {
  const taken = new Map<number, TakenOutput[]>();
  for (const [path, { writers }] of observations.outputs) {
    if (writers.length < 2 || writers.some(({ how }) => how !== "made")) continue;
    if (isLog(path) || isIgnored(path)) continue;
    const attempts = writers.flatMap(({ attempt }) => (attempt.id === wholeRun ? [] : attempt));
    const soleMakers = new Map<number, number | undefined>();
    for (const { revision, id } of attempts) {
      const isSole = !soleMakers.has(revision) || soleMakers.get(revision) === id;
      soleMakers.set(revision, isSole ? id : undefined);
    }
    const lastRevision = Math.max(...soleMakers.keys());
    for (const [revision, id] of soleMakers) {
      if (id === undefined || id === soleMakers.get(lastRevision)) continue;
      addTo(taken, id, { path, revision, others: attempts.filter((one) => one.id !== id) });
    }
  }
  return taken;
}
