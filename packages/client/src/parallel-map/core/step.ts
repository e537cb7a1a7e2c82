// Decides what a map does next: which calls go, how many in a task, what follows when tasks end. It
// must not know functions, values, files or clusters.
import { assertNever } from "@acme/protocol";
import { mapCoreLimits } from "./limits.js";
import {
  backoffAfter,
  type CallBatch,
  type CallEnd,
  type Fault,
  type KnownEnd,
  type LargeValue,
  type MapEnd,
  type MapEvent,
  type MapOutbox,
  type MapState,
  mayEndOtherwise,
  mayLackMemory,
  newTried,
  noneHeldBack,
  type OpenTask,
  openCalls,
  type Queue,
  type RemainingTasks,
  type TaskId,
  type Tried,
  type Turn,
} from "./state.js";

/**
 * Applies events to the state and says in `out` what to do about it. Synchronous; the same state,
 * events and time give the same outbox.
 *
 * @param nowMs - any clock that does not run backwards
 * @param out - a fresh one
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
  if (state.sourceEnded && openCalls(state) === 0) {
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
        state.tried.set(index, { ...newTried(), attempts, grown: attempts, size });
        state.alone.push([index]);
      }
      for (const [index, size] of event.sizes ?? []) {
        state.sizes.set(index, size);
        state.heldBytes += size.newBytes;
      }
      return;
    case "known":
      known(turn, event.ends, event.pulled);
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
      taskEnded(turn, event.taskId, event.ends);
      return;
    case "task-failed":
      taskFailed(turn, event.taskId, event.fault);
      return;
    case "task-forgotten":
      taskForgotten(turn, event.taskId, event.fault);
      return;
    case "killed":
      killed(turn, event);
      return;
    case "taken":
      state.untaken -= event.count;
      return;
    case "cancel":
      stop(turn, "cancelled");
      return;
    default:
      assertNever(event);
  }
}

function known({ state, out }: Turn, ends: readonly KnownEnd[], pulled: number): void {
  state.pulled -= pulled;
  state.untaken += ends.length;
  for (const { index, payload, status = "done" as const } of ends) {
    out.outcomes.push({ index, status, attempts: 0, payload });
  }
}

/** A task came back and tells of the calls that it made. */
function taskEnded(turn: Turn, taskId: TaskId, ends: readonly CallEnd[]): void {
  const indexes = turn.state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(turn.state, taskId)) return;
  turn.state.handedBack.push(indexes.slice(ends.length));
  for (const end of ends) {
    if (turn.state.end !== null) return;
    remember(turn.state, end.durationMs);
    if (end.ok) done(turn, end.index, end.payload);
    else failed(turn, end.index, end.fault);
  }
}

/** A task gave nothing at all. Which of several calls it was, only trying them alone can tell. */
function taskFailed(turn: Turn, taskId: TaskId, fault: Fault): void {
  const indexes = turn.state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(turn.state, taskId)) return;
  if (indexes.length > 1) turn.state.alone.push(indexes);
  else for (const index of indexes) failed(turn, index, fault);
}

/** The calls go again, as if for the first time; but some may end every scheduler, or outlast every job. */
function taskForgotten(turn: Turn, taskId: TaskId, fault: Fault): void {
  const { state } = turn;
  const indexes = state.tasks.get(taskId)?.indexes ?? [];
  if (!forgetTask(state, taskId)) return;
  for (const index of indexes) {
    if (state.end !== null) return;
    const tried = state.tried.get(index) ?? newTried();
    tried.forgotten += 1;
    state.tried.set(index, tried);
    if (tried.forgotten > mapCoreLimits.forgottenTimes) failed(turn, index, fault);
    else
      (tried.attempts === 0 && tried.forgotten === 1 ? state.waiting : state.alone).push([index]);
  }
}

/** It would be killed again where it runs now, unless that is a larger job already. */
function killed(turn: Turn, { index, size, fault }: Extract<MapEvent, { type: "killed" }>): void {
  const { state, out } = turn;
  const [taskId] = [...state.tasks].find(([, { indexes }]) => indexes[0] === index) ?? [];
  if (taskId === undefined || state.tried.get(index)?.size !== size) return;
  out.cancel.push(taskId);
  taskFailed(turn, taskId, fault);
}

function forgetTask(state: MapState, taskId: TaskId): boolean {
  const task = state.tasks.get(taskId);
  if (task === undefined) return false;
  state.tasks.delete(taskId);
  state.sent -= task.indexes.length;
  state.copiedBytes -= task.copiedBytes;
  return true;
}

function remember(state: MapState, durationMs: number): void {
  state.durations[state.ends % mapCoreLimits.durations] = durationMs;
  state.ends += 1;
}

function callEnded(state: MapState, index: number): void {
  state.tried.delete(index);
  state.heldBytes -= state.sizes.get(index)?.newBytes ?? 0;
  state.sizes.delete(index);
  state.untaken += 1;
}

function done({ state, out }: Turn, index: number, payload: unknown): void {
  const attempts = (state.tried.get(index)?.attempts ?? 0) + 1;
  callEnded(state, index);
  out.outcomes.push({ index, status: "done", attempts, payload });
}

function failed(turn: Turn, index: number, fault: Fault): void {
  const { state, out, nowMs } = turn;
  const { retries, onError } = state.rules;
  const tried = state.tried.get(index) ?? newTried();
  tried.attempts += 1;
  const { payload, larger } = fault;
  if (larger !== undefined) {
    state.tried.set(index, { ...tried, size: larger, grown: tried.grown + 1, forgotten: 0 });
    state.alone.push([index]);
    out.retries.push({ index, attempt: tried.attempts, afterMs: 0, payload, larger });
    return;
  }
  if (mayEndOtherwise(fault.code) && tried.attempts - tried.grown <= retries.max) {
    const afterMs = backoffAfter(tried.attempts - tried.grown, retries);
    raiseMemory(state, tried, fault);
    state.tried.set(index, tried);
    delay(state, index, nowMs + afterMs);
    out.retries.push({ index, attempt: tried.attempts, afterMs, payload });
    return;
  }
  callEnded(state, index);
  out.outcomes.push({ index, status: "failed", attempts: tried.attempts, payload });
  if (onError === "fail-fast") stop(turn, "failed");
}

/** To ask for more than any worker has would be to wait for ever. */
function raiseMemory({ rules }: MapState, tried: Tried, { death, memory }: Fault): void {
  if (memory === null || !mayLackMemory(death)) return;
  const { workerBytes, largestBytes } = memory;
  const hadBytes = Math.max(tried.memoryBytes ?? rules.memoryBytes ?? 0, workerBytes);
  const wantedBytes = Math.ceil(hadBytes * rules.retries.memoryFactor);
  const bytes = Math.min(wantedBytes, Math.max(largestBytes, rules.memoryBytes ?? 0));
  if (bytes > 0) tried.memoryBytes = bytes;
}

function delay(state: MapState, index: number, atMs: number): void {
  const { delayed } = state;
  // Later failures mostly wait longer, so the place is near the end.
  let at = delayed.length;
  while (at > 0 && (delayed[at - 1] as { atMs: number }).atMs > atMs) at -= 1;
  delayed.splice(at, 0, { index, atMs });
}

function stop({ state, out }: Turn, end: MapEnd): void {
  out.cancel.push(...state.tasks.keys());
  state.tasks.clear();
  state.sent = 0;
  state.copiedBytes = 0;
  state.sizes.clear();
  state.heldBytes = 0;
  state.waiting.clear();
  state.alone.clear();
  state.handedBack.clear();
  state.delayed = [];
  state.tried.clear();
  // What this step wanted to send before has no one to take it any more.
  out.send = [];
  state.end = end;
  out.end = end;
}

/** Sends what may be sent, asks the source for more, and says when to look again. */
function sendAndPull(turn: Turn): void {
  const { state, out, nowMs } = turn;
  wakeDelayed(turn);
  while (state.alone.length > 0 && hasRoom(state)) send(turn, state.alone, 1);
  if (state.handedBack.length > 0) sendHandedBack(turn);
  if (state.waiting.length > 0) {
    state.pilotUntilMs ??= nowMs + mapCoreLimits.pilotMs;
    sendWaiting(turn);
  }
  const tellAtMs = tellRemaining(turn);
  const wakes = tellAtMs === null ? [] : [tellAtMs];
  const [next] = state.delayed;
  if (next !== undefined) wakes.push(next.atMs);
  if (state.waiting.length > 0 && isPilot(turn)) wakes.push(state.pilotUntilMs as number);
  out.wakeAtMs = wakes.length === 0 ? null : Math.min(...wakes);
  out.pull = pullable(state);
  state.pulled += out.pull;
}

/**
 * By the few tasks that it has, the scheduler cannot know how many workers are needed.
 *
 * @returns when to look again
 */
function tellRemaining(turn: Turn): number | null {
  const { state, out, nowMs } = turn;
  const waiting = state.waiting.length + state.alone.length + state.handedBack.length;
  if (waiting + unread(state) === 0) {
    if (state.tellAtMs !== null) out.remaining = noneHeldBack;
    state.tellAtMs = null;
    return null;
  }
  // More workers are of no use to a map that waits for its inputs, or for the loop that takes its results.
  const waitsForProgram =
    (waiting === 0 && state.pulled > 0) || state.untaken > inFlight(state) / 2;
  if (waitsForProgram || state.sent === 0) return null;
  if (isPilot(turn)) return state.pilotUntilMs;
  state.tellAtMs ??= nowMs + mapCoreLimits.remainingMs;
  if (nowMs >= state.tellAtMs) {
    out.remaining = remainingTasks(state, state.sent + waiting + unread(state));
    state.tellAtMs = nowMs + mapCoreLimits.remainingMs;
  }
  return state.tellAtMs;
}

/** Inputs of unknown length are taken to be half read. */
function unread({ sourceEnded, total, arrived }: MapState): number {
  if (sourceEnded) return 0;
  return Number.isFinite(total) ? Math.max(0, total - arrived) : arrived;
}

function remainingTasks(state: MapState, calls: number): RemainingTasks {
  const { tasksPerSlot, taskMs } = mapCoreLimits;
  const typicalMs = typicalDuration(state);
  const atOnce = Math.min(calls, inFlight(state));
  // A slot needs many small calls in advance.
  const slots = isSmall(typicalMs) ? (atOnce * typicalMs) / (tasksPerSlot * taskMs) : atOnce;
  // Until a call has ended its duration is a guess, which a million calls should not multiply.
  const counted = typicalMs === null ? atOnce : calls;
  return {
    tasks: Math.ceil(counted * (state.tasks.size / state.sent)),
    slots: Math.ceil(Math.min(slots, state.rules.parallelism ?? slots)),
  };
}

/** Calls whose time has come are tried again. */
function wakeDelayed({ state, nowMs }: Turn): void {
  const { delayed } = state;
  let due = 0;
  while (due < delayed.length && (delayed[due] as { atMs: number }).atMs <= nowMs) due += 1;
  if (due > 0) state.alone.push(delayed.splice(0, due).map(({ index }) => index));
}

/** Not each alone: one call may have been slow, and every task loads what the calls share. */
function sendHandedBack(turn: Turn): void {
  const { state } = turn;
  const { handedBack } = state;
  const perTask = Math.min(callsPerTask(state), Math.ceil(handedBack.length / 2 / slotsFor(state)));
  while (handedBack.length > 0 && hasRoom(state)) send(turn, handedBack, perTask);
}

function sendWaiting(turn: Turn): void {
  const { state } = turn;
  const perTask = callsPerTask(state);
  for (
    let tasks = sendable(turn);
    tasks > 0 && state.waiting.length > 0 && hasRoom(state);
    tasks--
  ) {
    send(turn, state.waiting, perTask);
  }
}

/** The first calls of a queue; fewer than `most` if their large values add too much to those of the first. */
function takeCalls({ sizes }: MapState, queue: Queue<number>, most: number): OpenTask {
  if (sizes.size === 0) return { indexes: queue.take(most), copiedBytes: 0 };
  const inTask = new Set<LargeValue>();
  let addedBytes = 0;
  let calls = 0;
  for (; calls < Math.min(most, queue.length); calls++) {
    const values = sizes.get(queue.at(calls) as number)?.values ?? [];
    const added = values.filter((value) => !inTask.has(value));
    if (calls > 0) addedBytes += added.reduce((sum, { bytes }) => sum + bytes, 0);
    if (addedBytes > mapCoreLimits.taskBytes) break;
    for (const value of added) inTask.add(value);
  }
  const copiedBytes = [...inTask].reduce((sum, value) => sum + value.bytes - value.bufferBytes, 0);
  return { indexes: queue.take(calls), copiedBytes };
}

/** Makes one task of the first calls of a queue. */
function send({ state, out }: Turn, queue: Queue<number>, most: number): void {
  const task = takeCalls(state, queue, most);
  const { indexes } = task;
  const taskId = ++state.lastTaskId;
  state.tasks.set(taskId, task);
  state.copiedBytes += task.copiedBytes;
  state.sent += indexes.length;
  const tried = state.tried.get(indexes[0] as number);
  const batch: CallBatch = {
    taskId,
    indexes,
    attempt: (tried?.attempts ?? 0) + 1,
    memoryBytes: tried?.memoryBytes ?? null,
    ...(tried?.size && { size: tried.size }),
  };
  out.send.push(batch);
}

/** Too little is known, and it is worth waiting a moment to know more. */
function isPilot({ state, nowMs }: Turn): boolean {
  if (nowMs >= (state.pilotUntilMs ?? Number.POSITIVE_INFINITY)) return false;
  const { pilotEnds, pilotEndsPerSlot } = mapCoreLimits;
  return state.ends < Math.max(pilotEnds, pilotEndsPerSlot * slotsFor(state));
}

/** Slots that work for this map at a time. */
const slotsFor = ({ slots, rules }: MapState): number =>
  Math.min(slots, rules.parallelism ?? slots);

/** Whether the user and memory allow another task. */
function hasRoom(state: MapState): boolean {
  const { tasks, rules, copiedBytes } = state;
  if (tasks.size >= (rules.parallelism ?? Number.POSITIVE_INFINITY)) return false;
  return !areEnough(state, tasks.size, copiedBytes);
}

/** So many calls or tasks take all the memory that they may, and leave no slot without work. */
const areEnough = (state: MapState, count: number, bytes: number): boolean =>
  state.rules.maxInFlight === null &&
  bytes >= mapCoreLimits.inFlightBytes &&
  count >= mapCoreLimits.largePerSlot * slotsFor(state);

/** How many tasks of waiting calls may go now. */
function sendable(turn: Turn): number {
  const { state } = turn;
  const { pilotCalls, tasksPerSlot, tasksAtLeast } = mapCoreLimits;
  if (isPilot(turn)) {
    return Math.max(pilotCalls - state.ends, 2 * slotsFor(state)) - state.tasks.size;
  }
  const typicalMs = typicalDuration(state);
  if (!state.rules.alone && typicalMs === null) {
    // Workers may still wait in a queue or import a large library. Calls that are sent now are not batched.
    return (
      Math.max(mapCoreLimits.unmeasuredTasks, tasksPerSlot * slotsFor(state)) - state.tasks.size
    );
  }
  if (state.rules.alone || !isSmall(typicalMs)) return state.waiting.length;
  // The first calls of a function are slow; what is sent by their measure would stay so.
  return Math.max(tasksAtLeast, tasksPerSlot * slotsFor(state)) - state.tasks.size;
}

/** How many small calls a task makes; 1 if they are not small, or nothing is known. */
function callsPerTask(state: MapState): number {
  const { taskMs, taskCalls, taskBytes, minBatchShare, minBatchMs, minBatchShareMax } =
    mapCoreLimits;
  const typicalMs = typicalDuration(state);
  if (state.rules.alone || !isSmall(typicalMs)) return 1;
  const callsIn = (ms: number) => ms / Math.max(typicalMs, Number.MIN_VALUE);
  const slots = slotsFor(state);
  const left = state.waiting.length;
  const begun = state.ends + state.sent;
  const worthwhile = Math.min(callsIn(minBatchMs), ((begun + left) * minBatchShareMax) / slots);
  const minBatch = Math.max(worthwhile, (begun * minBatchShare) / slots);
  const bounds = [
    taskCalls,
    callsIn(taskMs),
    taskBytes / Math.max(state.bytesPerCall, 1),
    // All slots get something to do, and twice, so that the faster ones can take more.
    Math.max(left / 2 / slots, minBatch),
  ];
  return Math.max(1, Math.floor(Math.min(...bounds)));
}

function isSmall(durationMs: number | null): durationMs is number {
  return durationMs !== null && durationMs <= mapCoreLimits.taskMs / 2;
}

/** The median of the last durations: the first ones of each worker are not typical. */
function typicalDuration({ durations }: MapState): number | null {
  if (durations.length === 0) return null;
  const sorted = durations.toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] as number;
}

/** Calls that may be between the inputs and the user. */
const inFlight = ({ rules, slots }: MapState): number =>
  rules.maxInFlight ?? Math.max(mapCoreLimits.inFlight, mapCoreLimits.inFlightPerSlot * slots);

/** Asked for in larger chunks, since each costs a message. */
function pullable(state: MapState): number {
  if (state.sourceEnded || areEnough(state, openCalls(state), state.heldBytes)) return 0;
  const allowed = inFlight(state);
  const free = allowed - openCalls(state) - state.pulled - state.untaken;
  return free >= Math.max(1, Math.floor(allowed * mapCoreLimits.refillShare)) ? free : 0;
}
