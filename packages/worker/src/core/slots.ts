// Assigns ready tasks to slots. A worker has `nthreads` slots, each of which runs one task at a time. A
// slot also queues ("prefetches") a limited amount of work of known duration. Other tasks stay in the
// worker's priority heaps, where they can be stolen. Prefetched tasks are taken back ("retracted") if they
// could start sooner in another slot, or if the worker pauses.
//
// The entry point is `fillSlots`. Retraction and the answers to steal requests are at the end of the file.
import type { WireKey } from "@acme/protocol";
import type { SlotNumber } from "./events.js";
import { amountTolerance, chooseGpus, noGpus } from "./gpus.js";
import { type Core, findTask, isUnstarted, type SlotState, send } from "./state.js";
import {
  type Computation,
  comparePriority,
  type Execution,
  type Task,
  type TaskState,
} from "./task.js";
import { abandonTask, constrainedHeap, move } from "./task-machine.js";
import { awaitValue, pinInputs, unpinInputs } from "./values.js";

/** Gives the slots as many tasks as they can run or prefetch. */
export function fillSlots(core: Core): void {
  const { state } = core;
  retractQueued(core);
  if (state.status !== "running" || state.closing) return;
  const readAhead = state.slots.length + state.limits.readAheadTasks;
  for (let task = bestTask(core); task !== null; task = bestTask(core)) {
    if (hasSpilledInputs(task)) {
      if (state.loading.size >= readAhead) return;
      readInputs(core, task);
      continue;
    }
    const slot = chooseSlot(core, task);
    if (slot === null) return;
    assignToSlot(core, task, slot);
  }
}

// Returns the highest-priority task whose resources are available. A task that needs several slots blocks
// lower-priority tasks until they are free, so that it cannot starve. A task that lacks resources blocks
// nothing.
function bestTask(core: Core): Task | null {
  const { ready, constrained } = core.state;
  let best = ready.peek() ?? null;
  for (const heap of constrained.values()) {
    const first = heap.peek();
    if (first === undefined || !resourcesSuffice(core, first)) continue;
    if (best === null || comparePriority(first, best) < 0) best = first;
  }
  return best;
}

function resourcesSuffice(core: Core, task: Task): boolean {
  for (const [name, amount] of task.computation?.resources ?? []) {
    if ((core.state.available.get(name) ?? 0) < amount - amountTolerance) return false;
  }
  return gpusFor(core, task) !== null;
}

const gpusFor = ({ state }: Core, task: Task): readonly number[] | null =>
  chooseGpus(task.computation!, state.options.resources.get("GPU") ?? 0, state.executions.values());

function hasSpilledInputs(task: Task): boolean {
  for (const input of task.dependencies) if (input.location !== "memory") return true;
  return false;
}

/** Takes a task out of its heap while its spilled inputs are read from disk. `onInputLoaded` puts it back. */
function readInputs(core: Core, task: Task): void {
  const heap = task.state === "constrained" ? constrainedHeap(core, task) : core.state.ready;
  heap.remove(task);
  if (task.state === "constrained" && heap.size === 0) {
    core.state.constrained.delete(task.computation!.constraint!);
  }
  core.state.loading.add(task);
  pinInputs(core, task);
  for (const input of task.dependencies) if (awaitValue(core, input, task)) task.loading += 1;
}

/** Records that an input was read from disk. After the last input, the task returns to its heap. */
export function onInputLoaded(core: Core, task: Task): void {
  task.loading -= 1;
  if (task.loading > 0) return;
  core.state.loading.delete(task);
  (task.state === "constrained" ? constrainedHeap(core, task) : core.state.ready).push(task);
  if (core.state.pausedFor.size > 0) unpinInputs(core, task);
}

/** Unpins inputs that were read ahead. A paused worker must be able to spill them, or it would never resume. */
export function releaseReadAhead(core: Core): void {
  for (const task of core.state.ready.values()) unpinInputs(core, task);
  for (const heap of core.state.constrained.values()) {
    for (const task of heap.values()) unpinInputs(core, task);
  }
}

function assignToSlot(core: Core, task: Task, slot: SlotState): void {
  const computation = task.computation!;
  const execution: Execution = {
    executionId: core.state.nextExecutionId++,
    task,
    slot: slot.slot,
    extraSlots: computation.slots > 1 ? pickExtraSlots(core, slot, computation.slots - 1) : noSlots,
    computation,
    gpus: computation.resources === null ? noGpus : (gpusFor(core, task) ?? noGpus),
    expectedMs: expectedDurationMs(computation),
    startedMs: core.nowMs,
    aborted: false,
    retraction: null,
    steals: null,
    seceded: false,
  };
  move(core, task, "executing");
  task.execution = execution;
  core.state.executions.set(execution.executionId, execution);
  slot.executions.push(execution);
  slot.plannedMs += execution.expectedMs ?? 0;
  for (const other of execution.extraSlots)
    (core.state.slots[other] as SlotState).reservedBy = execution;
  adjustResources(core, execution, 1);
  core.out.exec.push({
    type: "execute",
    executionId: execution.executionId,
    slot: slot.slot,
    key: task.key,
    runSpec: computation.runSpec,
    dependencies: task.dependencies.length === 0 ? noKeys : task.dependencies.map((d) => d.key),
    executor: computation.executor,
    isolate: computation.isolate,
    gpus: execution.gpus.length === 0 ? undefined : execution.gpus,
  });
}

const noSlots: readonly number[] = [];
const noKeys: readonly Task["key"][] = [];

function pickExtraSlots(core: Core, first: SlotState, count: number): number[] {
  const extraSlots: number[] = [];
  for (const slot of core.state.slots) {
    if (extraSlots.length < count && slot !== first && isIdle(slot)) extraSlots.push(slot.slot);
  }
  return extraSlots;
}

/** @param sign - 1 to acquire the execution's resources, or -1 to release them */
export function adjustResources({ state }: Core, { computation }: Execution, sign: 1 | -1): void {
  if (computation.resources === null) return;
  for (const [name, amount] of computation.resources) {
    state.available.set(name, (state.available.get(name) ?? 0) - sign * amount);
  }
}

/**
 * Returns a task's expected duration, or null if it is unknown or the task needs its slot to itself. With
 * null, no other task is queued behind this one.
 */
const expectedDurationMs = ({ executor, slots, template }: Computation): number | null =>
  executor === "process" || slots > 1 ? null : (template?.durationMs ?? null);

/** Returns the slot where a task would start first, or null if the task must wait. */
function chooseSlot(core: Core, task: Task): SlotState | null {
  const computation = task.computation!;
  const isExclusive = computation.executor === "process" || computation.slots > 1;
  const expectedMs = expectedDurationMs(computation);
  let best: SlotState | null = null;
  let idleCount = 0;
  for (const slot of core.state.slots) {
    if (isIdle(slot)) {
      idleCount += 1;
      if (best === null || best.executions.length > 0) best = slot;
      if (computation.slots === 1) return slot;
    } else if (expectedMs !== null && canPrefetch(core, slot, task, expectedMs)) {
      if (best === null || (best.executions.length > 0 && freeAtMs(slot) < freeAtMs(best)))
        best = slot;
    }
  }
  return idleCount < computation.slots && isExclusive ? null : best;
}

/** Estimates when a busy slot will finish its executions. */
const freeAtMs = (slot: SlotState): number => (slot.executions[0]?.startedMs ?? 0) + slot.plannedMs;

/** Whether a task may queue in a busy slot: the running task must be on time, and the queue within its limits. */
function canPrefetch(core: Core, slot: SlotState, task: Task, expectedMs: number): boolean {
  const { limits } = core.state;
  const head = slot.executions[0];
  if (!slot.ready || slot.reservedBy !== null || head === undefined) return false;
  if (head.expectedMs === null) return false;
  if (core.nowMs > head.startedMs + head.expectedMs + limits.overdueMs) return false;
  if (slot.executions.length === 1 && slot.plannedMs <= limits.prefetchNextMs) return true;
  const hasInputs = task.dependencies.length > 0;
  if (hasInputs && slot.executions.length >= limits.prefetchCountWithInputs) return false;
  if (slot.executions.length >= limits.prefetchCount) return false;
  const resultBytes = task.computation?.template?.resultBytes ?? 0;
  if (slot.executions.length * resultBytes > limits.prefetchBytes) return false;
  const isShort = !hasInputs && expectedMs < limits.shortMs;
  return slot.plannedMs + expectedMs <= (isShort ? limits.shortPrefetchMs : limits.prefetchMs);
}

/** Whether a slot is ready and completely unoccupied. */
const isIdle = (slot: SlotState): boolean =>
  slot.ready && slot.executions.length === 0 && slot.reservedBy === null;

/** Whether an execution is running, as opposed to being queued in its slot. */
export const isHead = (core: Pick<Core, "state">, execution: Execution): boolean =>
  execution.seceded || core.state.slots[execution.slot]?.executions[0] === execution;

/** Removes a finished or seceded execution from its slot, and starts the clock for the next. */
export function removeFromSlot(core: Core, execution: Execution): void {
  if (execution.seceded) return;
  const slot = core.state.slots[execution.slot] as SlotState;
  if (slot.executions[0] === execution) {
    slot.executions.shift();
    const next = slot.executions[0];
    if (next !== undefined) next.startedMs = core.nowMs;
  } else {
    slot.executions.splice(slot.executions.indexOf(execution), 1);
  }
  // Reset to zero when empty, so that rounding errors do not accumulate.
  slot.plannedMs = slot.executions.length === 0 ? 0 : slot.plannedMs - (execution.expectedMs ?? 0);
  for (const other of execution.extraSlots)
    (core.state.slots[other] as SlotState).reservedBy = null;
}

/** Returns when a slot's running execution becomes overdue, or null if nothing is queued behind it. */
export function overdueAtMs(core: Core, slot: SlotState): number | null {
  const head = slot.executions[0];
  if (head === undefined || slot.executions.length === 1) return null;
  return head.startedMs + (head.expectedMs ?? 0) + core.state.limits.overdueMs;
}

/** Records whether a slot's executor accepts executions. */
export function setReady(core: Core, slot: SlotNumber, ready: boolean): void {
  const state = core.state.slots[slot];
  if (state !== undefined) state.ready = ready;
}

function retractQueued(core: Core): void {
  const { slots, status, closing } = core.state;
  const isPaused = status === "paused";
  for (const slot of slots) {
    const dueMs = overdueAtMs(core, slot) ?? Number.POSITIVE_INFINITY;
    if (core.nowMs <= dueMs && !(isPaused && hasLongQueue(core, slot))) continue;
    for (const execution of slot.executions.slice(1)) retract(core, execution);
  }
  if (slots.length > 1 && status === "running" && !closing) retractForIdleSlots(core);
}

/** Asks an executor to give an execution back unless it started. */
export function retract(core: Core, execution: Execution): void {
  if (execution.retraction !== null || execution.aborted) return;
  execution.retraction = "asked";
  core.out.exec.push({ type: "retract", executionId: execution.executionId });
}

/** Whether a slot's queue is worth retracting from. Short tasks would start before the retraction arrived. */
const hasLongQueue = (core: Core, { executions, plannedMs }: SlotState): boolean =>
  executions.length > 1 && plannedMs > core.state.limits.prefetchMs;

function retractForIdleSlots(core: Core): void {
  const { slots, ready, constrained } = core.state;
  let idleCount = -ready.size;
  for (const slot of slots) if (isIdle(slot)) idleCount += 1;
  if (idleCount <= 0 || constrained.size > 0) return;
  for (const slot of slots) {
    if (idleCount <= 0) return;
    if (!hasLongQueue(core, slot)) continue;
    retract(core, slot.executions.at(-1) as Execution);
    idleCount -= 1;
  }
}

// Answers a steal request with the task's state before it is released. If the task is queued in an
// executor, the answer waits for the result of a retraction.
export function onStealRequested(core: Core, wire: WireKey, stimulusId: string): void {
  const task = findTask(core, wire);
  const execution = task?.execution ?? null;
  const mayWait =
    execution !== null && execution.retraction !== "claimed" && !isHead(core, execution);
  if (task?.state === "executing" && mayWait) {
    execution.steals ??= [];
    execution.steals.push(stimulusId);
    retract(core, execution);
    return;
  }
  sendStealResponse(core, wire, task?.state ?? null, stimulusId);
  if (task !== undefined && isUnstarted(task)) abandonTask(core, task);
}

/** Handles a retraction that failed because the execution has started. */
export function onExecutionClaimed(core: Core, executionId: number): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined) return;
  execution.retraction = "claimed";
  answerSteals(core, execution, execution.task.state);
}

/** Answers the steal requests that wait for this execution. */
export function answerSteals(core: Core, execution: Execution, state: TaskState): void {
  const steals = execution.steals ?? [];
  execution.steals = null;
  for (const stimulusId of steals) sendStealResponse(core, execution.task.wire, state, stimulusId);
}

function sendStealResponse(
  core: Core,
  key: WireKey,
  state: TaskState | null,
  stimulusId: string,
): void {
  send(core, { op: "steal-response", key, state, stimulus_id: stimulusId });
}
