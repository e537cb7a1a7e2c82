// Estimates how many tasks and slots a map still needs, for a scheduler that scales its cluster.

import { inFlightLimit, isPilot, isShortCall, typicalDuration } from "./batching.js";
import { mapCoreLimits } from "./limits.js";
import { type MapState, noRemainingTasks, type RemainingTasks, type Turn } from "./state.js";

/**
 * Reports the remaining work to the scheduler, which sees too few tasks to know how many workers are
 * needed.
 *
 * @returns the time of the next check, or null if none is needed
 */
export function reportRemaining(turn: Turn): number | null {
  const { state, out, nowMs } = turn;
  const waitingCount = state.waiting.length + state.neverBatch.length + state.returned.length;
  if (waitingCount + countUnread(state) === 0) {
    if (state.reportAtMs !== null) out.remaining = noRemainingTasks;
    state.reportAtMs = null;
    return null;
  }
  // More workers are of no use to a map that waits for its inputs, or for the loop that takes its results.
  const waitsForProgram =
    (waitingCount === 0 && state.pulled > 0) || state.unconsumed > inFlightLimit(state) / 2;
  if (waitsForProgram || state.sent === 0) return null;
  if (isPilot(turn)) return state.pilotUntilMs;
  state.reportAtMs ??= nowMs + mapCoreLimits.remainingMs;
  if (nowMs >= state.reportAtMs) {
    out.remaining = remainingTasks(state, state.sent + waitingCount + countUnread(state));
    state.reportAtMs = nowMs + mapCoreLimits.remainingMs;
  }
  return state.reportAtMs;
}

/** Counts the unread calls. Inputs of unknown length are assumed to be half read. */
function countUnread({ sourceEnded, total, arrived }: MapState): number {
  if (sourceEnded) return 0;
  return Number.isFinite(total) ? Math.max(0, total - arrived) : arrived;
}

function remainingTasks(state: MapState, calls: number): RemainingTasks {
  const { tasksPerSlot, taskMs } = mapCoreLimits;
  const typicalMs = typicalDuration(state);
  const concurrency = Math.min(calls, inFlightLimit(state));
  // Short calls are queued many per slot, so they keep fewer slots busy than their number suggests.
  const slots = isShortCall(state, typicalMs)
    ? (concurrency * typicalMs) / (tasksPerSlot * taskMs)
    : concurrency;
  // Until a call has finished, its duration is a guess. Count only the calls that can be in flight at once,
  // so that a wrong guess is not multiplied by a million calls.
  const estimatedCalls = typicalMs === null ? concurrency : calls;
  return {
    tasks: Math.ceil(estimatedCalls * (state.tasks.size / state.sent)),
    slots: Math.ceil(Math.min(slots, state.rules.parallelism ?? slots)),
  };
}
