// Some runs cannot end while this program waits for them: the run of which it is a call, an Executor to which it
// may still submit, and a map whose outcomes it has yet to read. This file recognizes them.
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { getTaskContext } from "@acme/calls";
import type { StoredRun } from "@acme/runs";
import { processStat } from "@acme/runtime";
import { EarlierStageError } from "../../errors/stage-errors.js";
import { runKey } from "./find-stages.js";
import type { StageState } from "./stage-state.js";

type Active = StageState & { readonly state: "active" };

/**
 * For each run that this process computes, by its records: how many outcomes the program has read, or undefined if
 * the run can end without any further read.
 */
export const runsBeingRead = new Map<string, () => number | undefined>();

/** The number of the run's call to which this process belongs, if any. */
export function enclosingCall({ paths }: StoredRun): number | undefined {
  const context = getTaskContext();
  const { ACME_OUTPUT_DIR: outputDir, ACME_TASK_ID } = process.env;
  const calls = [context, { outputDir, taskId: Number(ACME_TASK_ID) }];
  const isOfRun = (folder?: string) => folder && runKey({ ...paths, folder }) === runKey(paths);
  return calls.find((call) => isOfRun(call.outputDir))?.taskId;
}

/** Whether the run is that of an Executor or a joblib block which the Python program of this map has open. */
export function isOwnOpenRun({ paths }: StoredRun, state: Active): boolean {
  const owner = state.owner?.host === hostname() ? state.owner.pid : undefined;
  if (owner === undefined || !existsSync(paths.submitted)) return false;
  return processStat(owner)?.parent === process.ppid;
}

export const isOwnRun = (stage: StoredRun, state: Active): boolean =>
  enclosingCall(stage) !== undefined || isOwnOpenRun(stage, state);

/** Returns a function that throws `EarlierStageError` for a run that cannot end during this wait. */
export function deadlockTest(): (stage: StoredRun, state: Active) => void {
  const lastCounts = new Map<string, number | undefined>();
  return (stage, state) => {
    const { folder, records } = stage.paths;
    if (enclosingCall(stage) !== undefined) throw new EarlierStageError(folder, "caller");
    if (isOwnOpenRun(stage, state)) throw new EarlierStageError(folder, "open");
    const count = runsBeingRead.get(records)?.();
    // Another part of the program may be reading.
    if (count !== undefined && count === lastCounts.get(records))
      throw new EarlierStageError(folder, "unread");
    lastCounts.set(records, count);
  };
}
