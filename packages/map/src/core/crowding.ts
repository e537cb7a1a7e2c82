// Local calls without a memory limit share the machine's memory, and the largest is killed when it runs out. That call
// is "crowded out": it runs again, and the map sends fewer tasks at once until its calls have fitted for a while.
import { usableSlots } from "./batching.js";
import { mapCoreLimits } from "./limits.js";
import { scheduleRetry } from "./retries.js";
import { type RetryState, retryDelayMs, type Turn } from "./state.js";

/**
 * Queues the call again. Returns false if it has been crowded out too often.
 *
 * @param running - the number of tasks that ran when it was killed
 */
export function retryCrowdedOut(turn: Turn, index: number, retry: RetryState, running: number) {
  const { state, nowMs } = turn;
  const times = retry.crowdedOut ?? 0;
  if (times >= mapCoreLimits.crowdedOutTimes) return false;
  const { tasks: before = usableSlots(state), patience = 1 } = state.crowding ?? {};
  // A call that is killed again is much larger than the others, and should not need a try for each of them.
  const fewer = times === 0 ? running - 1 : Math.floor(Math.min(before, running) / 2);
  const tasks = Math.max(1, Math.min(before, fewer));
  state.crowding = { tasks, patience: Math.min(2 * patience, mapCoreLimits.patience), fitted: 0 };
  state.retries.set(index, { ...retry, crowdedOut: times + 1, grown: retry.grown + 1 });
  // If it was the map's only task, it must wait for the calls of other maps.
  const waits = before === 1 && times > 0;
  scheduleRetry(state, index, nowMs + (waits ? retryDelayMs(times, state.rules.retries) : 0));
  return true;
}

/** Counts a task that has ended, and allows one more at once if enough have since the last kill. */
export function noteFitted({ state }: Turn): void {
  const { crowding } = state;
  if (crowding === undefined) return;
  for (const { crowdedOut } of state.retries.values()) if (crowdedOut !== undefined) return;
  crowding.fitted += 1;
  if (crowding.fitted < crowding.tasks * crowding.patience) return;
  crowding.fitted = 0;
  crowding.tasks += 1;
  if (crowding.tasks > usableSlots(state)) state.crowding = undefined;
}
