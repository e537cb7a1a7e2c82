// The sizing rules of the map's state machine (`step.ts`): how many calls go into a task (`callsPerTask`), how many
// tasks are in flight (`sendableTaskCount`), and how many inputs are read ahead (`pullCount`). Short calls are
// batched, since every task costs messages. A map first sends a few calls singly to measure their duration; this is
// its pilot phase.

import { mapCoreLimits } from "./limits.js";
import { countOpenCalls, type MapState, type Turn } from "./state.js";

/** Whether the map is still in its pilot phase, which holds most calls back until durations are known. */
export function isPilot({ state, nowMs }: Turn): boolean {
  if (nowMs >= (state.pilotUntilMs ?? Number.POSITIVE_INFINITY)) return false;
  const { pilotEnds, pilotCallsPerSlot } = mapCoreLimits;
  return state.finishedAttempts < Math.max(pilotEnds, pilotCallsPerSlot * usableSlots(state));
}

/** Returns the number of slots that this map may use at once. */
export const usableSlots = ({ slots, rules }: MapState): number =>
  Math.min(slots, rules.parallelism ?? slots);

/** Whether `parallelism` and the memory limit allow another task. */
export function canSendTask(state: MapState): boolean {
  const { tasks, rules, copiedBytes } = state;
  if (tasks.size >= (rules.parallelism ?? Number.POSITIVE_INFINITY)) return false;
  if (tasks.size >= (state.crowding?.tasks ?? Number.POSITIVE_INFINITY)) return false;
  return !isSaturated(state, tasks.size, copiedBytes);
}

/** Whether `count` calls or tasks have reached the memory limit and are enough to keep every slot busy. */
const isSaturated = (state: MapState, count: number, bytes: number): boolean =>
  state.rules.maxInFlight === null &&
  bytes >= mapCoreLimits.inFlightBytes &&
  count >= mapCoreLimits.largePerSlot * usableSlots(state);

/** Returns how many tasks may be sent from `waiting` now. */
export function sendableTaskCount(turn: Turn): number {
  const { state } = turn;
  const { pilotCalls, tasksPerSlot, tasksAtLeast } = mapCoreLimits;
  // A task that waits for a slot cannot be withdrawn, and on one machine a single spare keeps all slots busy.
  if (state.rules.hasRounds && state.rules.sharesMemory)
    return usableSlots(state) + 1 - state.tasks.size;
  if (isPilot(turn)) {
    return Math.max(pilotCalls - state.finishedAttempts, 2 * usableSlots(state)) - state.tasks.size;
  }
  const typicalMs = typicalDuration(state);
  const fewTasks = Math.max(tasksAtLeast, tasksPerSlot * usableSlots(state)) - state.tasks.size;
  // Tasks that have been sent start as soon as a slot is free, even if memory has become scarce.
  if (state.rules.sharesMemory && !state.rules.neverBatch) return fewTasks;
  if (!state.rules.neverBatch && typicalMs === null && !state.rules.isInProcess) {
    // No call has finished, perhaps because workers are still queued or importing a large library. Limit
    // the tasks, since calls cannot be batched until their duration is known.
    return (
      Math.max(mapCoreLimits.unmeasuredTasks, tasksPerSlot * usableSlots(state)) - state.tasks.size
    );
  }
  if (state.rules.neverBatch || !mayBeShort(state, typicalMs)) return state.waiting.length;
  // Send only a few tasks: the first calls are slow, so batches sized by their timings are too small.
  return fewTasks;
}

/** Returns the batch size, which is 1 if calls are long or their duration is unknown. */
export function callsPerTask(state: MapState): number {
  const { taskCalls, taskBytes, minBatchShare, minBatchMs, minBatchShareMax } = mapCoreLimits;
  const typicalMs = typicalDuration(state);
  if (state.rules.neverBatch || !isShortCall(state, typicalMs)) return 1;
  const callsIn = (ms: number) => ms / Math.max(typicalMs, Number.MIN_VALUE);
  const slots = usableSlots(state);
  const waitingCount = state.waiting.length;
  const startedCount = state.finishedAttempts + state.sent;
  const minUsefulBatch = Math.min(
    callsIn(minBatchMs),
    ((startedCount + waitingCount) * minBatchShareMax) / slots,
  );
  const minBatch = Math.max(minUsefulBatch, (startedCount * minBatchShare) / slots);
  const bounds = [
    taskCalls,
    callsIn(targetTaskMs(state)),
    taskBytes / Math.max(state.bytesPerCall, 1),
    // Aim for at least two tasks per slot, so that faster slots can take more of the work. A round gets
    // exactly one: more cost time, and fewer leave slots idle if its calls are longer than the last round's.
    state.rules.hasRounds
      ? Math.ceil(waitingCount / slots)
      : Math.max(waitingCount / 2 / slots, minBatch),
  ];
  return Math.max(1, Math.floor(Math.min(...bounds)));
}

function targetTaskMs(state: MapState): number {
  const { taskMs, taskMsPerSlot, taskMsMax } = mapCoreLimits;
  if (!state.rules.isInProcess) return taskMs;
  return Math.min(Math.max(taskMs, taskMsPerSlot * usableSlots(state)), taskMsMax);
}

export function isShortCall(state: MapState, durationMs: number | null): durationMs is number {
  return durationMs !== null && durationMs <= targetTaskMs(state) / 2;
}

/**
 * Whether the calls are short, or too few have finished to rule that out. On a busy machine the first short calls
 * look long, and a call that was sent singly cannot be batched later.
 */
function mayBeShort(state: MapState, typicalMs: number | null): boolean {
  if (isShortCall(state, typicalMs)) return true;
  const isEarly = state.durations.length < mapCoreLimits.durations;
  return isEarly && (typicalMs ?? 0) <= mapCoreLimits.doubtfulShare * targetTaskMs(state);
}

/** Returns the median of recent durations, which discounts the slow first calls of each worker. */
export function typicalDuration({ durations }: MapState): number | null {
  if (durations.length === 0) return null;
  const sorted = durations.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] as number;
}

/** Returns the limit on calls that have been read but whose outcome the user has not consumed. */
export const inFlightLimit = ({ rules, slots }: MapState): number =>
  rules.maxInFlight ?? Math.max(mapCoreLimits.inFlight, mapCoreLimits.inFlightPerSlot * slots);

/** Returns how many calls to read now. They are read in large chunks, since each chunk costs a message. */
export function pullCount(state: MapState): number {
  if (state.sourceEnded || isSaturated(state, countOpenCalls(state), state.heldBytes)) return 0;
  const limit = inFlightLimit(state);
  const free = limit - countOpenCalls(state) - state.pulled - state.unconsumed;
  return free >= Math.max(1, Math.floor(limit * mapCoreLimits.refillShare)) ? free : 0;
}
