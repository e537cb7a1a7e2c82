// Takes calls from the map core's queues and sends them as tasks, as far as `batching.ts` allows. The state machine
// (`step.ts`) calls `sendAndPull` at the end of each step.

import {
  callsPerTask,
  canSendTask,
  isPilot,
  pullCount,
  sendableTaskCount,
  usableSlots,
} from "./batching.js";
import { mapCoreLimits } from "./limits.js";
import { reportRemaining } from "./remaining-work.js";
import type { CallBatch, LargeValue, MapState, Queue, Turn } from "./state.js";

/** Sends as many tasks as the limits allow, requests more inputs, and sets the next wake-up time. */
export function sendAndPull(turn: Turn): void {
  const { state, out, nowMs } = turn;
  wakeDelayed(turn);
  while (state.neverBatch.length > 0 && canSendTask(state)) send(turn, state.neverBatch, 1);
  if (state.returned.length > 0) resendReturned(turn);
  if (state.waiting.length > 0) {
    state.pilotUntilMs ??= nowMs + mapCoreLimits.pilotMs;
    sendWaiting(turn);
  }
  const reportAtMs = reportRemaining(turn);
  const wakeTimesMs = reportAtMs === null ? [] : [reportAtMs];
  const [next] = state.delayed;
  if (next !== undefined) wakeTimesMs.push(next.atMs);
  if (state.waiting.length > 0 && isPilot(turn)) wakeTimesMs.push(state.pilotUntilMs as number);
  out.wakeAtMs = wakeTimesMs.length === 0 ? null : Math.min(...wakeTimesMs);
  out.pull = pullCount(state);
  state.pulled += out.pull;
}

/** Queues the calls whose retry delay has passed. */
function wakeDelayed({ state, nowMs }: Turn): void {
  const { delayed } = state;
  let due = 0;
  while (due < delayed.length && (delayed[due] as { atMs: number }).atMs <= nowMs) due += 1;
  if (due > 0) state.neverBatch.push(delayed.splice(0, due).map(({ index }) => index));
}

/** Resends returned calls in batches, since perhaps only one call was slow and each task loads the shared values. */
function resendReturned(turn: Turn): void {
  const { state } = turn;
  const { returned } = state;
  const perTask = Math.min(
    callsPerTask(state),
    Math.ceil(returned.length / 2 / usableSlots(state)),
  );
  while (returned.length > 0 && canSendTask(state)) send(turn, returned, perTask);
}

function sendWaiting(turn: Turn): void {
  const { state } = turn;
  const perTask = callsPerTask(state);
  for (
    let tasks = sendableTaskCount(turn);
    tasks > 0 && state.waiting.length > 0 && canSendTask(state);
    tasks--
  ) {
    send(turn, state.waiting, perTask);
  }
}

/** Takes up to `maxCalls` calls from a queue. The large values of calls after the first are limited to `taskBytes`. */
function takeCalls({ sizes }: MapState, queue: Queue<number>, maxCalls: number) {
  if (sizes.size === 0) return { indexes: queue.take(maxCalls), copiedBytes: 0 };
  const inTask = new Set<LargeValue>();
  let addedBytes = 0;
  let callCount = 0;
  for (; callCount < Math.min(maxCalls, queue.length); callCount++) {
    const values = sizes.get(queue.at(callCount) as number)?.values ?? [];
    const added = values.filter((value) => !inTask.has(value));
    if (callCount > 0) addedBytes += added.reduce((sum, { bytes }) => sum + bytes, 0);
    if (addedBytes > mapCoreLimits.taskBytes) break;
    for (const value of added) inTask.add(value);
  }
  const copiedBytes = [...inTask].reduce((sum, value) => sum + value.bytes - value.bufferBytes, 0);
  return { indexes: queue.take(callCount), copiedBytes };
}

/** Sends the first calls of a queue as one task. */
function send({ state, out }: Turn, queue: Queue<number>, maxCalls: number): void {
  const task = takeCalls(state, queue, maxCalls);
  const { indexes } = task;
  const taskId = ++state.lastTaskId;
  state.tasks.set(taskId, { ...task, sentIndexes: indexes });
  state.copiedBytes += task.copiedBytes;
  state.sent += indexes.length;
  const retry = state.retries.get(indexes[0] as number);
  const batch: CallBatch = {
    taskId,
    indexes,
    attempt: (retry?.attempts ?? 0) + 1,
    memoryBytes: retry?.memoryBytes ?? null,
    ...(retry?.size && { size: retry.size }),
  };
  out.send.push(batch);
}
