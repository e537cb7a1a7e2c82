// The map core: decides which calls to send, how to batch them into tasks, and when to retry them.
//
// Invariants:
// - An unfinished call is in exactly one of `waiting`, `neverBatch`, `returned`, `delayed` and `tasks`.
// - A call gets exactly one outcome, unless the map stops early. A failed call is retried in its own task.
// - Inputs are read only while unfinished calls and unconsumed outcomes are below the in-flight limit.
// - Once the map has ended, no call is open and all events are ignored.
//
// Example: 10,000 calls of 1 ms run on 4 slots. A pilot phase sends 8 calls singly to measure their
// duration. Once 6 have finished, the core keeps 16 tasks in flight, each with 100 calls (100 ms). If such
// a task fails as a whole, its 100 calls are resent singly to find the faulty call.
import { assertNever } from "@acme/protocol";
import { mapCoreLimits } from "./limits.js";
import { raiseMemory, restoreAttempts, scheduleRetry } from "./retries.js";
import {
  type CallBatch,
  type CallEnd,
  countOpenCalls,
  type Fault,
  isRetryable,
  type LargeValue,
  type MapEnd,
  type MapEvent,
  type MapOutbox,
  type MapState,
  newRetryState,
  noRemainingTasks,
  type OpenTask,
  type Queue,
  type RemainingTasks,
  retryDelayMs,
  type StoredOutcome,
  type TaskId,
  type Turn,
} from "./state.js";

/**
 * Applies events to the state and writes the resulting actions to `out`. Synchronous and deterministic.
 *
 * @param nowMs - the time on any monotonic clock
 * @param out - an empty outbox
 */
export function step(
  state: MapState,
  events: readonly MapEvent[],
  nowMs: number,
  out: MapOutbox,
): void {
  const turn: Turn = { state, nowMs, out };
  for (const event of events) if (state.end === null) apply(turn, event);
  if (state.end !== null) return;
  if (state.sourceEnded && countOpenCalls(state) === 0) {
    state.end = "complete";
    out.end = "complete";
    return;
  }
  sendAndPull(turn);
}

function apply(turn: Turn, event: MapEvent): void {
  const { state } = turn;
  switch (event.type) {
    case "arrived":
      state.pulled -= event.pulled;
      state.arrived += event.indexes.length;
      state.waiting.push(event.indexes);
      for (const { index, attempts, size } of event.grown ?? []) {
        state.arrived += 1;
        state.retries.set(index, { ...newRetryState(), attempts, grown: attempts, size });
        state.neverBatch.push([index]);
      }
      for (const [index, size] of event.sizes ?? []) {
        state.sizes.set(index, size);
        state.heldBytes += size.newBytes;
      }
      return;
    case "known":
      onStoredOutcomes(turn, event.ends, event.pulled);
      return;
    case "source-ended":
      state.sourceEnded = true;
      state.pulled = 0;
      return;
    case "slots":
      state.slots = Math.max(1, event.count);
      return;
    case "packed":
      state.bytesPerCall = event.bytesPerCall;
      return;
    case "task-ended":
      onTaskEnded(turn, event.taskId, event.ends);
      return;
    case "task-failed":
      onTaskFailed(turn, event.taskId, event.fault);
      return;
    case "task-forgotten":
      onTaskForgotten(turn, event.taskId, event.fault);
      return;
    case "killed":
      onKilled(turn, event);
      return;
    case "taken":
      state.unconsumed -= event.count;
      return;
    case "cancel":
      stop(turn, "cancelled");
      return;
    default:
      assertNever(event);
  }
}

function onStoredOutcomes(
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
function onTaskEnded(turn: Turn, taskId: TaskId, ends: readonly CallEnd[]): void {
  const indexes = turn.state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(turn.state, taskId)) return;
  turn.state.returned.push(indexes.slice(ends.length));
  for (const end of ends) {
    if (turn.state.end !== null) return;
    recordDuration(turn.state, end.durationMs);
    if (end.ok) onSucceeded(turn, end.index, end.payload);
    else onFailed(turn, end.index, end.fault);
  }
}

/** Handles a task that failed as a whole. A batch is resent as single calls to find the faulty call. */
function onTaskFailed(turn: Turn, taskId: TaskId, fault: Fault): void {
  const indexes = turn.state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(turn.state, taskId)) return;
  if (indexes.length > 1) turn.state.neverBatch.push(indexes);
  else for (const index of indexes) onFailed(turn, index, fault);
}

/**
 * Resends the calls of a lost task without using up retries. This is limited, since a call may crash every
 * scheduler or outlast every job.
 */
function onTaskForgotten(turn: Turn, taskId: TaskId, fault: Fault): void {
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
function onKilled(turn: Turn, event: Extract<MapEvent, { type: "killed" }>): void {
  const { state, out } = turn;
  const { index, size, fault, lostAttempts } = event;
  const [taskId] = [...state.tasks].find(([, { indexes }]) => indexes[0] === index) ?? [];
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
  const { payload, larger } = fault;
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

function stop({ state, out }: Turn, end: MapEnd): void {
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

/** Sends as many tasks as the limits allow, requests more inputs, and sets the next wake-up time. */
function sendAndPull(turn: Turn): void {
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

/**
 * Reports the remaining work to the scheduler, which sees too few tasks to know how many workers are
 * needed.
 *
 * @returns the time of the next check, or null if none is needed
 */
function reportRemaining(turn: Turn): number | null {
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
  const slots = isShortCall(typicalMs)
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
function takeCalls({ sizes }: MapState, queue: Queue<number>, maxCalls: number): OpenTask {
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
  state.tasks.set(taskId, task);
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

/** Whether the map is still in its pilot phase, which holds most calls back until durations are known. */
function isPilot({ state, nowMs }: Turn): boolean {
  if (nowMs >= (state.pilotUntilMs ?? Number.POSITIVE_INFINITY)) return false;
  const { pilotEnds, pilotCallsPerSlot } = mapCoreLimits;
  return state.finishedAttempts < Math.max(pilotEnds, pilotCallsPerSlot * usableSlots(state));
}

/** Returns the number of slots that this map may use at once. */
const usableSlots = ({ slots, rules }: MapState): number =>
  Math.min(slots, rules.parallelism ?? slots);

/** Whether `parallelism` and the memory limit allow another task. */
function canSendTask(state: MapState): boolean {
  const { tasks, rules, copiedBytes } = state;
  if (tasks.size >= (rules.parallelism ?? Number.POSITIVE_INFINITY)) return false;
  return !isSaturated(state, tasks.size, copiedBytes);
}

/** Whether `count` calls or tasks have reached the memory limit and are enough to keep every slot busy. */
const isSaturated = (state: MapState, count: number, bytes: number): boolean =>
  state.rules.maxInFlight === null &&
  bytes >= mapCoreLimits.inFlightBytes &&
  count >= mapCoreLimits.largePerSlot * usableSlots(state);

/** Returns how many tasks may be sent from `waiting` now. */
function sendableTaskCount(turn: Turn): number {
  const { state } = turn;
  const { pilotCalls, tasksPerSlot, tasksAtLeast } = mapCoreLimits;
  if (isPilot(turn)) {
    return Math.max(pilotCalls - state.finishedAttempts, 2 * usableSlots(state)) - state.tasks.size;
  }
  const typicalMs = typicalDuration(state);
  if (!state.rules.neverBatch && typicalMs === null) {
    // No call has finished, perhaps because workers are still queued or importing a large library. Limit
    // the tasks, since calls cannot be batched until their duration is known.
    return (
      Math.max(mapCoreLimits.unmeasuredTasks, tasksPerSlot * usableSlots(state)) - state.tasks.size
    );
  }
  if (state.rules.neverBatch || !mayBeShort(state, typicalMs)) return state.waiting.length;
  // Send only a few tasks: the first calls are slow, so batches sized by their timings are too small.
  return Math.max(tasksAtLeast, tasksPerSlot * usableSlots(state)) - state.tasks.size;
}

/** Returns the batch size, which is 1 if calls are long or their duration is unknown. */
function callsPerTask(state: MapState): number {
  const { taskMs, taskCalls, taskBytes, minBatchShare, minBatchMs, minBatchShareMax } =
    mapCoreLimits;
  const typicalMs = typicalDuration(state);
  if (state.rules.neverBatch || !isShortCall(typicalMs)) return 1;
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
    callsIn(taskMs),
    taskBytes / Math.max(state.bytesPerCall, 1),
    // Aim for at least two tasks per slot, so that faster slots can take more of the work. A round gets
    // exactly one: more cost time, and fewer leave slots idle if its calls are longer than the last round's.
    state.rules.hasRounds
      ? Math.ceil(waitingCount / slots)
      : Math.max(waitingCount / 2 / slots, minBatch),
  ];
  return Math.max(1, Math.floor(Math.min(...bounds)));
}

function isShortCall(durationMs: number | null): durationMs is number {
  return durationMs !== null && durationMs <= mapCoreLimits.taskMs / 2;
}

/** On a busy machine the first few short calls look long, and calls that were sent singly stay single. */
function mayBeShort({ durations }: MapState, typicalMs: number | null): boolean {
  if (isShortCall(typicalMs)) return true;
  const isEarly = durations.length < mapCoreLimits.durations;
  return isEarly && (typicalMs ?? 0) <= mapCoreLimits.doubtfulMs;
}

/** Returns the median of recent durations, which discounts the slow first calls of each worker. */
function typicalDuration({ durations }: MapState): number | null {
  if (durations.length === 0) return null;
  const sorted = durations.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] as number;
}

/** Returns the limit on calls that have been read but whose outcome the user has not consumed. */
const inFlightLimit = ({ rules, slots }: MapState): number =>
  rules.maxInFlight ?? Math.max(mapCoreLimits.inFlight, mapCoreLimits.inFlightPerSlot * slots);

/** Returns how many calls to read now. They are read in large chunks, since each chunk costs a message. */
function pullCount(state: MapState): number {
  if (state.sourceEnded || isSaturated(state, countOpenCalls(state), state.heldBytes)) return 0;
  const limit = inFlightLimit(state);
  const free = limit - countOpenCalls(state) - state.pulled - state.unconsumed;
  return free >= Math.max(1, Math.floor(limit * mapCoreLimits.refillShare)) ? free : 0;
}
