// Finds the results of cancelled calls that finish anyway, so that they can be added to the container.

import { setTimeout as sleep } from "node:timers/promises";
import { callLimits } from "@acme/calls";
import { RunState, type StoredRun, type WrittenResult } from "@acme/runs";

type DoneCalls = ReadonlyMap<number, unknown>;
type OnResult = (index: number, result: WrittenResult) => void;

/**
 * Polls for late results and passes them to `onResult`, by position, until no more arrive.
 *
 * @param done - the calls that have a result; `onResult` must add to it
 */
export async function collectLateResults(
  storedRun: StoredRun,
  done: DoneCalls,
  onResult: OnResult,
): Promise<void> {
  let previousCount: number;
  do {
    await sleep(callLimits.cancelledMs);
    previousCount = done.size;
    const state = await RunState.load(storedRun);
    const latePositions = state.positionsWithFiles().filter((at) => !done.has(at));
    for (const { at, result } of await state.callsAt(latePositions, { trustsUnsynced: true })) {
      const isLate = result?.folder === storedRun.paths.written && result.place !== "container";
      if (isLate) onResult(at as number, result.written);
    }
  } while (done.size > previousCount);
}
