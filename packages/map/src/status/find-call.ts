// Finds the position of a call from its number. The two can differ after an update.
import { ArgumentError } from "@acme/protocol";
import type { StoredRun } from "@acme/runs";

/** @throws ArgumentError if the run has no such call among its present inputs */
export function positionOfCall({ run, calls, paths }: StoredRun, id: number): number {
  const position = calls.ids?.indexOf(id) ?? id;
  if (position >= 0 && position < (run.count ?? Number.POSITIVE_INFINITY)) return position;
  const reason = calls.removed.some((one) => one.id === id)
    ? `an update has removed call ${id} from the run in ${paths.folder}`
    : `the run in ${paths.folder} has no call ${id}`;
  const range = calls.ids === undefined && run.count ? `, from 0 to ${run.count - 1}` : "";
  throw new ArgumentError(`${reason}: give a number from the column call of its table${range}`);
}
