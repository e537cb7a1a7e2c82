// Which slot runs what next, decided once per step. Each slot has as much ahead of time as is known
// to take no longer; everything else stays in the heaps, where it can be stolen. What waits in a
// slot and would start sooner elsewhere, or had better not start, is taken back.
import type { WireKey } from "@acme/protocol";
import type { SlotNumber } from "./events.js";
import { type Core, findTask, isUnstarted, type SlotState, send } from "./state.js";
import {
  type Computation,
  comparePriority,
  type Execution,
  type Task,
  type TaskState,
} from "./task.js";
import { constrainedHeap, giveUp, move } from "./task-machine.js";
import { awaitValue, pinInputs, unpinInputs } from "./values.js";

/** Gives the slots as many tasks as they can run or prefetch. */
export function fillSlots(core: Core): void {
  const { state } = core;
  takeBack(core);
  if (state.status !== "running" || state.closing) return;
  const readAhead = state.slots.length + state.limits.readAheadTasks;
  for (let task = bestTask(core); task !== null; task = bestTask(core)) {
    if (inputsAway(task)) {
      if (state.loading.size >= readAhead) return;
      readInputs(core, task);
      continue;
    }
    const slot = chooseSlot(core, task);
    if (slot === null) return;
    give(core, task, slot);
  }
}

// The best task that the resources allow. A task that wants several slots holds back the others
// until they are free, or it would never run; one that lacks resources does not.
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
    if ((core.state.available.get(name) ?? 0) < amount) return false;
  }
  return true;
}

function inputsAway(task: Task): boolean {
  for (const input of task.dependencies) if (input.place !== "memory") return true;
  return false;
}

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

/** An input is in memory again; the task goes back to its heap with the last one. */
export function inputLoaded(core: Core, task: Task): void {
  task.loading -= 1;
  if (task.loading > 0) return;
  core.state.loading.delete(task);
  (task.state === "constrained" ? constrainedHeap(core, task) : core.state.ready).push(task);
  if (core.state.pausedFor.size > 0) unpinInputs(core, task);
}

/** Lets go of inputs read ahead: a paused worker must be able to spill them, or stays paused. */
export function releaseReadAhead(core: Core): void {
  for (const task of core.state.ready.values()) unpinInputs(core, task);
  for (const heap of core.state.constrained.values()) {
    for (const task of heap.values()) unpinInputs(core, task);
  }
}

function give(core: Core, task: Task, slot: SlotState): void {
  const computation = task.computation!;
  const execution: Execution = {
    executionId: core.state.nextExecutionId++,
    task,
    slot: slot.slot,
    alsoSlots: computation.slots > 1 ? furtherSlots(core, slot, computation.slots - 1) : noSlots,
    computation,
    expectedMs: expectedMsOf(computation),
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
  for (const other of execution.alsoSlots)
    (core.state.slots[other] as SlotState).lentTo = execution;
  useResources(core, execution, 1);
  core.out.exec.push({
    type: "execute",
    executionId: execution.executionId,
    slot: slot.slot,
    key: task.key,
    runSpec: computation.runSpec,
    dependencies: task.dependencies.length === 0 ? noKeys : task.dependencies.map((d) => d.key),
    executor: computation.executor,
    isolate: computation.isolate,
    gpus: computation.resources?.get("GPU"),
  });
}

const noSlots: readonly number[] = [];
const noKeys: readonly Task["key"][] = [];

function furtherSlots(core: Core, first: SlotState, count: number): number[] {
  const further: number[] = [];
  for (const slot of core.state.slots) {
    if (further.length < count && slot !== first && isIdle(slot)) further.push(slot.slot);
  }
  return further;
}

/** @param share - 1 takes what the execution needs, -1 gives it back */
export function useResources({ state }: Core, { computation }: Execution, share: 1 | -1): void {
  if (computation.resources === null) return;
  for (const [name, amount] of computation.resources) {
    state.available.set(name, (state.available.get(name) ?? 0) - share * amount);
  }
}

/** Null: not known, or it wants its slot alone; nothing waits behind it then. */
const expectedMsOf = ({ executor, slots, template }: Computation): number | null =>
  executor === "process" || slots > 1 ? null : (template?.durationMs ?? null);

/** Null: the task stays where it is. */
function chooseSlot(core: Core, task: Task): SlotState | null {
  const computation = task.computation!;
  const alone = computation.executor === "process" || computation.slots > 1;
  const expectedMs = expectedMsOf(computation);
  let best: SlotState | null = null;
  let idle = 0;
  for (const slot of core.state.slots) {
    if (isIdle(slot)) {
      idle += 1;
      if (best === null || best.executions.length > 0) best = slot;
      if (computation.slots === 1) return slot;
    } else if (expectedMs !== null && canPrefetch(core, slot, task, expectedMs)) {
      if (best === null || (best.executions.length > 0 && freeAtMs(slot) < freeAtMs(best)))
        best = slot;
    }
  }
  return idle < computation.slots && alone ? null : best;
}

/** When a slot with executions will be done with them, by experience. */
const freeAtMs = (slot: SlotState): number => (slot.executions[0]?.startedMs ?? 0) + slot.plannedMs;

function canPrefetch(core: Core, slot: SlotState, task: Task, expectedMs: number): boolean {
  const { limits } = core.state;
  const head = slot.executions[0];
  if (!slot.ready || slot.lentTo !== null || head === undefined) return false;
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

/** Ready to run, and free for a task that wants it alone. */
const isIdle = (slot: SlotState): boolean =>
  slot.ready && slot.executions.length === 0 && slot.lentTo === null;

/** The execution that runs in its slot; those behind it wait there. */
export const isHead = (core: Pick<Core, "state">, execution: Execution): boolean =>
  execution.seceded || core.state.slots[execution.slot]?.executions[0] === execution;

/** The execution ended or went on elsewhere; the one behind it starts now. */
export function takeFromSlot(core: Core, execution: Execution): void {
  if (execution.seceded) return;
  const slot = core.state.slots[execution.slot] as SlotState;
  if (slot.executions[0] === execution) {
    slot.executions.shift();
    const next = slot.executions[0];
    if (next !== undefined) next.startedMs = core.nowMs;
  } else {
    slot.executions.splice(slot.executions.indexOf(execution), 1);
  }
  // Set anew when empty, so that rounding never adds up.
  slot.plannedMs = slot.executions.length === 0 ? 0 : slot.plannedMs - (execution.expectedMs ?? 0);
  for (const other of execution.alsoSlots) (core.state.slots[other] as SlotState).lentTo = null;
}

/** When the running execution of a slot is overdue; null: nothing waits behind it. */
export function overdueAtMs(core: Core, slot: SlotState): number | null {
  const head = slot.executions[0];
  if (head === undefined || slot.executions.length === 1) return null;
  return head.startedMs + (head.expectedMs ?? 0) + core.state.limits.overdueMs;
}

/** Whether the executor of a slot takes executions. */
export function setReady(core: Core, slot: SlotNumber, ready: boolean): void {
  const state = core.state.slots[slot];
  if (state !== undefined) state.ready = ready;
}

function takeBack(core: Core): void {
  const { slots, status, closing } = core.state;
  const isPaused = status === "paused";
  for (const slot of slots) {
    const dueMs = overdueAtMs(core, slot) ?? Number.POSITIVE_INFINITY;
    if (core.nowMs <= dueMs && !(isPaused && waitsLong(core, slot))) continue;
    for (const execution of slot.executions.slice(1)) retract(core, execution);
  }
  if (slots.length > 1 && status === "running" && !closing) takeForIdle(core);
}

/** Asks an executor to give an execution back unless it started. */
export function retract(core: Core, execution: Execution): void {
  if (execution.retraction !== null || execution.aborted) return;
  execution.retraction = "asked";
  core.out.exec.push({ type: "retract", executionId: execution.executionId });
}

/** Quick tasks start before they could come back. */
const waitsLong = (core: Core, { executions, plannedMs }: SlotState): boolean =>
  executions.length > 1 && plannedMs > core.state.limits.prefetchMs;

function takeForIdle(core: Core): void {
  const { slots, ready, constrained } = core.state;
  let idle = -ready.size;
  for (const slot of slots) if (isIdle(slot)) idle += 1;
  if (idle <= 0 || constrained.size > 0) return;
  for (const slot of slots) {
    if (idle <= 0) return;
    if (!waitsLong(core, slot)) continue;
    retract(core, slot.executions.at(-1) as Execution);
    idle -= 1;
  }
}

// Steal requests are answered with the state before anything is released. For an execution that was
// handed over but may not have started the executor is asked first.
export function stealRequested(core: Core, wire: WireKey, stimulusId: string): void {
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
  answer(core, wire, task?.state ?? null, stimulusId);
  if (task !== undefined && isUnstarted(task)) giveUp(core, task);
}

/** A retract came too late: the execution runs. */
export function executionClaimed(core: Core, executionId: number): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined) return;
  execution.retraction = "claimed";
  answerSteals(core, execution, execution.task.state);
}

/** Answers the steal requests that wait for this execution. */
export function answerSteals(core: Core, execution: Execution, state: TaskState): void {
  const steals = execution.steals ?? [];
  execution.steals = null;
  for (const stimulusId of steals) answer(core, execution.task.wire, state, stimulusId);
}

function answer(core: Core, key: WireKey, state: TaskState | null, stimulusId: string): void {
  send(core, { op: "steal-response", key, state, stimulus_id: stimulusId });
}
