// The handlers of the map's state machine (`step.ts`) for tasks that have finished, failed, or were lost or killed.
// Each call of such a task succeeds, fails or is queued again. `onFailed` decides about retries, and `stop` ends
// the map.

import { noteFitted, retryCrowdedOut } from "./crowding.js";
import { mapCoreLimits } from "./limits.js";
import { raiseMemory, restoreAttempts, scheduleRetry } from "./retries.js";
import {
  type CallEnd,
  type Fault,
  isRetryable,
  type MapEnd,
  type MapEvent,
  type MapState,
  newRetryState,
  retryDelayMs,
  type StoredOutcome,
  type TaskId,
  type Turn,
} from "./state.js";

export function onStoredOutcomes(
  { state, out }: Turn,
  ends: readonly StoredOutcome[],
  pulled: number,
): void {
  state.pulled -= pulled;
  state.unconsumed += ends.length;
  for (const { index, payload, status = "done" as const } of ends) {
    out.outcomes.push({ index, status, attempts: 0, payload });
  }
}

/** Handles the results of a task, and requeues the calls that it did not start. */
export function onTaskEnded(turn: Turn, taskId: TaskId, ends: readonly CallEnd[]): void {
  const indexes = turn.state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(turn.state, taskId)) return;
  turn.state.returned.push(indexes.slice(ends.length));
  onCallsEnded(turn, ends);
  noteFitted(turn);
}

/** Handles the results before a slow call, and requeues the calls behind it, so that none of them waits for it. */
export function onTaskHeldUp(
  turn: Turn,
  { taskId, ends, kept }: Extract<MapEvent, { type: "task-held-up" }>,
): void {
  const { state } = turn;
  const task = state.tasks.get(taskId);
  if (task === undefined) return;
  state.tasks.set(taskId, { ...task, indexes: kept });
  state.sent -= task.indexes.length - kept.length;
  state.returned.push(task.indexes.slice(ends.length + kept.length));
  onCallsEnded(turn, ends);
}

function onCallsEnded(turn: Turn, ends: readonly CallEnd[]): void {
  for (const end of ends) {
    if (turn.state.end !== null) return;
    recordDuration(turn.state, end.durationMs);
    if (end.ok) onSucceeded(turn, end.index, end.payload);
    else onFailed(turn, end.index, end.fault);
  }
}

/** Handles a task that failed as a whole. A batch is resent as single calls to find the faulty call. */
export function onTaskFailed(turn: Turn, taskId: TaskId, fault: Fault): void {
  const { indexes = [], sentIndexes = [] } = turn.state.tasks.get(taskId) ?? {};
  if (!forgetTask(turn.state, taskId)) return;
  if (sentIndexes.length > 1) turn.state.neverBatch.push(indexes);
  else for (const index of indexes) onFailed(turn, index, fault);
}

/**
 * Resends the calls of a lost task without using up retries. This is limited, since a call may crash every
 * scheduler or outlast every job.
 */
export function onTaskForgotten(turn: Turn, taskId: TaskId, fault: Fault): void {
  const { state } = turn;
  const indexes = state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(state, taskId)) return;
  for (const index of indexes) {
    if (state.end !== null) return;
    const retry = state.retries.get(index) ?? newRetryState();
    retry.forgotten += 1;
    state.retries.set(index, retry);
    if (retry.forgotten > mapCoreLimits.forgottenTimes) onFailed(turn, index, fault);
    else
      (retry.attempts === 0 && retry.forgotten === 1 ? state.waiting : state.neverBatch).push([
        index,
      ]);
  }
}

/**
 * Cancels and fails the task of a killed call, which would be killed again in a job of the same size. Does
 * nothing if the call has already moved to a larger job.
 */
export function onKilled(turn: Turn, event: Extract<MapEvent, { type: "killed" }>): void {
  const { state, out } = turn;
  const { index, size, fault, lostAttempts } = event;
  const [taskId] = [...state.tasks].find(([, task]) => task.sentIndexes[0] === index) ?? [];
  if (taskId === undefined || state.retries.get(index)?.size !== size) return;
  out.cancel.push(taskId);
  if (lostAttempts !== undefined) restoreAttempts(state, index, lostAttempts);
  onTaskFailed(turn, taskId, fault);
}

function forgetTask(state: MapState, taskId: TaskId): boolean {
  const task = state.tasks.get(taskId);
  if (task === undefined) return false;
  state.tasks.delete(taskId);
  state.sent -= task.indexes.length;
  state.copiedBytes -= task.copiedBytes;
  return true;
}

function recordDuration(state: MapState, durationMs: number): void {
  state.durations[state.finishedAttempts % mapCoreLimits.durations] = durationMs;
  state.finishedAttempts += 1;
}

function releaseCall(state: MapState, index: number): void {
  state.retries.delete(index);
  state.heldBytes -= state.sizes.get(index)?.newBytes ?? 0;
  state.sizes.delete(index);
  state.unconsumed += 1;
}

function onSucceeded({ state, out }: Turn, index: number, payload: unknown): void {
  const attempts = (state.retries.get(index)?.attempts ?? 0) + 1;
  releaseCall(state, index);
  out.outcomes.push({ index, status: "done", attempts, payload });
}

function onFailed(turn: Turn, index: number, fault: Fault): void {
  const { state, out, nowMs } = turn;
  const { retries, onError } = state.rules;
  const retry = state.retries.get(index) ?? newRetryState();
  retry.attempts += 1;
  const { payload, larger, crowdedAmong } = fault;
  if (crowdedAmong !== undefined && retryCrowdedOut(turn, index, retry, crowdedAmong)) {
    out.retries.push({ index, attempt: retry.attempts, afterMs: 0, payload, isCrowdedOut: true });
    return;
  }
  if (larger !== undefined) {
    state.retries.set(index, {
      ...retry,
      size: larger,
      grown: retry.grown + 1,
      forgotten: 0,
    });
    state.neverBatch.push([index]);
    out.retries.push({ index, attempt: retry.attempts, afterMs: 0, payload, larger });
    return;
  }
  if (isRetryable(fault.code) && retry.attempts - retry.grown <= retries.max) {
    const afterMs = retryDelayMs(retry.attempts - retry.grown, retries);
    raiseMemory(state, retry, fault);
    state.retries.set(index, retry);
    scheduleRetry(state, index, nowMs + afterMs);
    out.retries.push({ index, attempt: retry.attempts, afterMs, payload });
    return;
  }
  releaseCall(state, index);
  out.outcomes.push({ index, status: "failed", attempts: retry.attempts, payload });
  if (onError === "fail-fast") stop(turn, "failed");
}

export function stop({ state, out }: Turn, end: MapEnd): void {
  out.cancel.push(...state.tasks.keys());
  state.tasks.clear();
  state.sent = 0;
  state.copiedBytes = 0;
  state.sizes.clear();
  state.heldBytes = 0;
  state.waiting.clear();
  state.neverBatch.clear();
  state.returned.clear();
  state.delayed = [];
  state.retries.clear();
  // Drop the tasks queued earlier in this step, since their results are no longer needed.
  out.send = [];
  state.end = end;
  out.end = end;
}
