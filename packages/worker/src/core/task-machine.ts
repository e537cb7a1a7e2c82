// The worker's task state machine: the allowed transitions, the bookkeeping on leaving and entering each
// state, and the effects on dependents. Corresponds to Dask's worker state machine. Every change of
// state goes through `move`, which checks `transitionTable` and runs the `onLeave` and `onEnter` hooks. The
// rest of the file is those hooks, and helpers for gathers, templates, freed tasks and peers.
//
// Invariants between steps (validate.ts checks them):
// - No task stays in `released`, `rescheduled` or `forgotten`. Within the step, `reconsider` sends a
//   released task on to be computed, fetched or forgotten.
// - A `waiting` task counts its inputs that are not in `memory`. A `ready` or `constrained` task has them
//   all.
// - A task in `fetch`, `flight` or `missing` is needed by a dependent, by a gather or as a replica. It has
//   a known holder in `fetch`, and none in `missing`.
// - A `cancelled` or `resumed` task still has an execution or fetch in progress, named by `previous`. A
//   `resumed` task is wanted again, and `next` says how to get its value if that work does not supply it.
// - Only a task in `memory` has a value, which may be spilled to disk.
//
// Example: the scheduler assigns y = f(x), and worker B holds x.
// 1. x goes from `released` to `fetch`, and y to `waiting`. At the end of the step, x is requested:
//   `flight`.
// 2. B replies. x enters `memory`, so y becomes `ready`, and then `executing` when a slot is free.
// 3. The scheduler frees y. The function keeps running, so y becomes `cancelled`.
// 4. If y is assigned again in time, it returns to `executing` and ends in `memory`. Otherwise its result
//   is discarded, and y goes through `released` to `forgotten`. x stays until the scheduler frees it.
import { assert, type Serialized, type WireKey, type WorkerAddress } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { log, type ValueSource } from "./outbox.js";
import { type Core, isWanted, type Peer, recordTransition, send } from "./state.js";
import { type Gather, type Task, TaskHeap, type TaskState, type Template } from "./task.js";
import { enterMemory, leaveMemory, pinInputs, unknownBytes, unpinInputs } from "./values.js";

/**
 * The allowed transitions. This is Dask's table, with indirect transitions written as two moves through
 * `released`. acme adds two cases: an execution can come back unstarted (`executing` to `ready` or
 * `constrained`), and a reassigned task waits in `resumed` for its aborted run to end.
 */
export const transitionTable: Readonly<Record<TaskState, ReadonlySet<TaskState>>> = {
  released: edges("waiting", "fetch", "missing", "memory", "forgotten"),
  waiting: edges("ready", "constrained", "released"),
  constrained: edges("executing", "released"),
  ready: edges("executing", "released"),
  executing: edges(
    "memory",
    "error",
    "long-running",
    "rescheduled",
    "cancelled",
    "ready",
    "constrained",
    "released",
  ),
  "long-running": edges("memory", "error", "rescheduled", "cancelled"),
  fetch: edges("flight", "released"),
  flight: edges("memory", "released", "cancelled"),
  missing: edges("released"),
  memory: edges("released"),
  error: edges("released"),
  cancelled: edges("released", "executing", "long-running", "flight", "resumed"),
  resumed: edges("memory", "released", "cancelled", "executing", "long-running"),
  rescheduled: edges("released"),
  forgotten: edges(),
};

function edges(...states: TaskState[]): ReadonlySet<TaskState> {
  return new Set(states);
}

/** Moves a task along one edge of the table. */
export function move(core: Core, task: Task, to: TaskState): void {
  const from = task.state;
  if (!transitionTable[from].has(to))
    assert(false, `no edge from ${from} to ${to} for ${task.key}`);
  onLeave[from]?.(core, task, to);
  recordTransition(core.state.story, task, to, core);
  task.state = to;
  onEnter[to]?.(core, task, from);
}

/** Decides whether a released task is computed, fetched, marked as missing, or forgotten. */
export function reconsider(core: Core, task: Task): void {
  if (task.state !== "released") return;
  if (task.computation !== null) {
    move(core, task, "waiting");
    return;
  }
  if (task.whoHas !== null && task.whoHas.size > 0 && isWanted(task)) {
    move(core, task, "fetch");
    return;
  }
  if (task.gathers !== null) answerGathers(core, task, false);
  if (task.replica || task.dependents !== null) {
    move(core, task, "missing");
    return;
  }
  move(core, task, "forgotten");
}

/** Moves a task to `released`, and then chooses its next state. */
export function release(core: Core, task: Task): void {
  move(core, task, "released");
  reconsider(core, task);
}

/** Makes a `waiting` or returned task runnable. */
export function makeReady(core: Core, task: Task): void {
  move(core, task, task.computation?.constraint == null ? "ready" : "constrained");
}

type TransitionHook = (core: Core, task: Task, other: TaskState) => void;

/** The cleanup on leaving each state. The last argument is the new state. */
const onLeave: { readonly [State in TaskState]?: TransitionHook } = {
  waiting: (_core, task) => {
    task.waitingOn = 0;
  },
  ready: leaveReady,
  constrained: leaveReady,
  executing: (core, task, to) => {
    if (to !== "long-running") unpinInputs(core, task);
  },
  "long-running": unpinInputs,
  fetch: leaveFetch,
  missing: leaveMissing,
  memory: leaveMemory,
  error: (core, task) => {
    core.state.erred.delete(task);
  },
  cancelled: (_core, task, to) => {
    if (to !== "resumed") task.previous = null;
  },
  resumed: (_core, task, to) => {
    task.next = null;
    if (to !== "cancelled") task.previous = null;
  },
};

/** The setup on entering each state. The last argument is the old state. */
const onEnter: { readonly [State in TaskState]?: TransitionHook } = {
  released: (core, task, from) => {
    if (from === "memory") resetDependents(core, task);
  },
  waiting: enterWaiting,
  ready: (core, task) => core.state.ready.push(task),
  constrained: (core, task) => constrainedHeap(core, task).push(task),
  executing: pinInputs,
  "long-running": pinInputs,
  fetch: enterFetch,
  missing: enterMissing,
  memory: enterMemoryAndReport,
  error: enterError,
  rescheduled: (core, task) => {
    send(core, { op: "reschedule", key: task.wire, stimulus_id: core.stimulusId });
    dropComputation(core, task);
  },
  forgotten: (core, task) => {
    core.state.tasks.delete(task.key);
  },
};

function enterWaiting(core: Core, task: Task): void {
  let missingCount = 0;
  for (const input of task.dependencies) {
    if (input.state === "memory") continue;
    missingCount += 1;
    requireInput(core, input);
  }
  task.waitingOn = missingCount;
  if (missingCount === 0) makeReady(core, task);
}

function leaveReady(core: Core, task: Task, to: TaskState): void {
  if (task.heapIndex >= 0) {
    const constraint = task.state === "constrained" ? task.computation!.constraint! : null;
    const heap = constraint === null ? core.state.ready : core.state.constrained.get(constraint)!;
    heap.remove(task);
    if (constraint !== null && heap.size === 0) core.state.constrained.delete(constraint);
  } else if (core.state.loading.delete(task)) {
    for (const input of task.dependencies) input.waiters?.delete(task);
    task.loading = 0;
  }
  if (to !== "executing") unpinInputs(core, task);
}

/** The heap of the tasks that need the same resources and slots as this one. */
export function constrainedHeap(core: Core, task: Task): TaskHeap {
  const constraint = task.computation!.constraint!;
  return getOrInsert(core.state.constrained, constraint, () => new TaskHeap());
}

function enterMemoryAndReport(core: Core, task: Task): void {
  enterMemory(core, task);
  dropComputation(core, task);
  task.whoHas = null;
  if (task.gathers !== null) answerGathers(core, task, true);
  if (task.dependents === null) return;
  for (const dependent of task.dependents) {
    if (dependent.state !== "waiting") continue;
    dependent.waitingOn -= 1;
    if (dependent.waitingOn === 0) makeReady(core, dependent);
  }
}

// Makes unstarted dependents wait again for a value that has been dropped.
function resetDependents(core: Core, task: Task): void {
  if (task.dependents === null) return;
  for (const dependent of [...task.dependents]) {
    if (dependent.state === "waiting") {
      dependent.waitingOn += 1;
    } else if (dependent.state === "ready" || dependent.state === "constrained") {
      move(core, dependent, "released");
      move(core, dependent, "waiting");
    }
  }
}

function enterError(core: Core, task: Task): void {
  const { erred, limits } = core.state;
  dropComputation(core, task);
  if (task.gathers !== null) answerGathers(core, task, false);
  erred.add(task);
  if (erred.size <= limits.maxErredTasks) return;
  const [oldest] = erred;
  if (oldest !== undefined) release(core, oldest);
}

/** Updates the gather requests that wait for a key, after it has arrived or failed. */
export function answerGathers(core: Core, task: Task, hasArrived: boolean): void {
  const gathers = task.gathers ?? [];
  task.gathers = null;
  for (const gather of gathers) {
    gather.awaited.delete(task);
    if (!hasArrived) gather.failed.push(task.wire);
    answerIfDone(core, gather);
  }
}

export function answerIfDone(core: Core, gather: Gather): void {
  if (gather.awaited.size > 0 || !core.state.gathers.delete(gather.requestId)) return;
  const reply =
    gather.failed.length === 0 ? { status: "OK" } : { status: "partial-fail", keys: gather.failed };
  core.out.replies.push({ requestId: gather.requestId, reply });
}

/** Stores a value, and moves its task to `memory`. */
export function storeValue(
  core: Core,
  task: Task,
  origin: { source: ValueSource; id: number; nbytes: number },
): void {
  task.nbytes = origin.nbytes < 0 ? unknownBytes : origin.nbytes;
  core.out.store.push({ type: "keep", key: task.key, source: origin.source, id: origin.id });
  if (core.state.link === null) core.state.unreported.add(task);
  move(core, task, "memory");
}

/** Removes a task's computation, unlinks its inputs, and stops fetching inputs that are no longer needed. */
export function dropComputation(core: Core, task: Task): void {
  const { computation, dependencies } = task;
  if (computation === null) return;
  task.computation = null;
  if (computation.template !== null) {
    computation.template.tasks -= 1;
    removeIfUnused(core, computation.template);
  }
  if (dependencies.length === 0) return;
  task.dependencies = [];
  for (const input of dependencies) {
    input.dependents?.delete(task);
    if (input.dependents?.size === 0) input.dependents = null;
    dropUnwanted(core, input);
  }
}

/** Stops fetching a value that is no longer needed. A value that has already arrived is kept. */
export function dropUnwanted(core: Core, task: Task): void {
  if (isWanted(task)) return;
  if (task.state === "fetch" || task.state === "missing") {
    release(core, task);
  } else if (task.state === "flight") {
    task.previous = "flight";
    move(core, task, "cancelled");
  } else if (task.state === "resumed" && task.next === "fetch") {
    move(core, task, "cancelled");
  }
}

/** Ensures that a needed value will be obtained, reviving a cancelled fetch or run if there is one. */
export function requireInput(core: Core, task: Task): void {
  if (task.state === "released") reconsider(core, task);
  else if (task.state === "error") release(core, task);
  else if (task.state !== "cancelled") return;
  else if (task.previous === "flight") move(core, task, "flight");
  else {
    move(core, task, "resumed");
    task.next = "fetch";
  }
}

/** Registers a template (a function that many tasks share) from the scheduler, or cancels its pending removal. */
export function registerTemplate(core: Core, id: string, name: string, body: Serialized): void {
  const existing = core.state.templates.get(id);
  if (existing !== undefined) {
    existing.forgotten = false;
    return;
  }
  const template = { id, name, tasks: 0, forgotten: false, durationMs: null, resultBytes: 0 };
  core.state.templates.set(id, template);
  core.out.exec.push({ type: "learn", template: id, name, body });
}

/** Removes a template as soon as no task on this worker uses it. */
export function forgetTemplate(core: Core, id: string): void {
  const template = core.state.templates.get(id);
  if (template === undefined) return;
  template.forgotten = true;
  removeIfUnused(core, template);
}

/** Counts one more task that uses a template. Logs an error and returns null if the template is unknown. */
export function useTemplate(core: Core, id: string): Template | null {
  const template = core.state.templates.get(id);
  if (template === undefined) {
    const message = "A task uses a template that was never sent; it will fail";
    log(core, "error", message, { template: id });
    return null;
  }
  template.tasks += 1;
  return template;
}

function removeIfUnused(core: Core, template: Template): void {
  if (template.tasks > 0 || !template.forgotten) return;
  core.state.templates.delete(template.id);
  core.out.exec.push({ type: "forget", template: template.id });
}

/** Drops the value or work of a task that the scheduler no longer wants. A running task is only marked `cancelled`. */
export function freeTask(core: Core, task: Task): void {
  task.replica = false;
  switch (task.state) {
    case "executing":
    case "long-running":
      task.previous = task.state;
      move(core, task, "cancelled");
      return;
    case "resumed":
      move(core, task, "cancelled");
      if (task.execution?.aborted !== false) dropComputation(core, task);
      return;
    case "fetch":
    case "missing":
    case "flight":
      dropUnwanted(core, task);
      return;
    case "memory":
      dropValue(core, task);
      return;
    case "waiting":
    case "constrained":
    case "ready":
    case "error":
      abandonTask(core, task);
      return;
    default:
    // The task is already released or cancelled.
  }
}

/** Abandons the computation of a task that is not running. */
export function abandonTask(core: Core, task: Task): void {
  move(core, task, "released");
  dropComputation(core, task);
  reconsider(core, task);
}

/** Drops a value, and notifies the scheduler that the replica is gone. */
export function dropValue(core: Core, task: Task): void {
  reportDropped(core, task.wire);
  move(core, task, "released");
  reconsider(core, task);
}

/** Reports a dropped key. For an acme scheduler, consecutive keys are combined into one message. */
function reportDropped(core: Core, key: WireKey): void {
  const last = core.out.toScheduler.at(-1);
  if (core.state.acme && last?.op === "release-worker-data") {
    last.keys ??= [];
    last.keys.push(key);
  } else send(core, { op: "release-worker-data", key, stimulus_id: core.stimulusId });
}

/** Removes a peer from a key's holders. The caller must update the task's state. */
export function removeHolder(core: Core, task: Task, address: WorkerAddress): void {
  if (task.whoHas === null || !task.whoHas.delete(address)) return;
  if (task.whoHas.size === 0) task.whoHas = null;
  if (task.state === "fetch") removeFromPeer(core, address, task);
}

export function enterFetch(core: Core, task: Task): void {
  for (const address of task.whoHas ?? []) addToPeer(core, address, task);
}

export function leaveFetch(core: Core, task: Task): void {
  for (const address of task.whoHas ?? []) removeFromPeer(core, address, task);
}

function enterMissing(core: Core, task: Task): void {
  const { state } = core;
  if (state.missing.size === 0) state.refreshAtMs = core.nowMs + state.limits.refreshWhoHasMs;
  state.missing.add(task);
  state.unqueried.add(task);
}

function leaveMissing(core: Core, task: Task): void {
  core.state.missing.delete(task);
  core.state.unqueried.delete(task);
}

export function addToPeer(core: Core, address: WorkerAddress, task: Task): void {
  const peer = getOrCreatePeer(core, address);
  peer.tasks.add(task);
  core.state.fetchable.add(peer);
}

function removeFromPeer(core: Core, address: WorkerAddress, task: Task): void {
  const peer = core.state.peers.get(address);
  if (peer === undefined) return;
  peer.tasks.delete(task);
  dropIdlePeer(core, peer);
}

function getOrCreatePeer(core: Core, address: WorkerAddress): Peer {
  return getOrInsert(core.state.peers, address, () => ({
    address,
    tasks: new Set(),
    fetchId: null,
    busyUntilMs: 0,
  }));
}

/** Forgets a peer that has no wanted keys, no fetch in progress and no back-off. */
export function dropIdlePeer(core: Core, peer: Peer): void {
  if (peer.tasks.size > 0) return;
  core.state.fetchable.delete(peer);
  if (peer.fetchId === null && !core.state.backingOff.has(peer)) {
    core.state.peers.delete(peer.address);
  }
}
