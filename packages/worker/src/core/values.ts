// Tracks stored values: their location, size, pins and recent use, and the `get_data` requests being
// served. The bytes themselves are in the store. Corresponds to the bookkeeping of Dask's SpillBuffer.
//
// A value is "pinned" while a task or a request uses it. An unpinned value in memory is "idle", and may be
// spilled. The first half of the file keeps these records; the second, from `onDataRequested` on, serves
// peers.
import { assert, type TaskKey, type WireKey } from "@acme/protocol";
import type { RequestId } from "./events.js";
import { type Core, findTask } from "./state.js";
import type { Serving, Task } from "./task.js";

/** The size assumed for a value of unknown size. */
export const unknownBytes = 1_024;

export function enterMemory(core: Core, task: Task): void {
  task.location = "memory";
  core.state.memoryBytes += task.nbytes;
  markIdle(core, task);
}

export function leaveMemory(core: Core, task: Task): void {
  const { state } = core;
  if (task.location === "disk") state.spilledBytes -= task.nbytes;
  else state.memoryBytes -= task.nbytes;
  if (task.location === "spilling") endSpilling(core, task);
  dropIdle(core, task);
  state.unreported.delete(task);
  task.location = null;
  dropFile(core, task);
  task.finished = null;
  core.out.store.push({ type: "drop", key: task.key });
  const waiters = task.waiters;
  task.waiters = null;
  if (waiters === null) return;
  // Only requests need handling here. The task machine moves waiting tasks back to `waiting`.
  for (const waiter of waiters) if ("requestId" in waiter) dropFromServing(core, waiter, task);
}

// Accounts for a deleted spill file. This frees disk space, so a blocked spill is retried sooner.
function dropFile(core: Core, task: Task): void {
  if (!task.inFile) return;
  const { state } = core;
  task.inFile = false;
  state.diskBytes -= task.diskBytes;
  task.diskBytes = 0;
  const retryAtMs = core.nowMs + state.limits.spillRetryFreedMs;
  state.spillBlockedUntilMs = Math.min(state.spillBlockedUntilMs, retryAtMs);
}

/** Updates the counters after a spill has succeeded, failed or been abandoned. */
export function endSpilling(core: Core, task: Task): void {
  core.state.spilling -= 1;
  core.state.spillingBytes -= task.nbytes;
}

function pin(core: Core, task: Task): void {
  task.pins += 1;
  dropIdle(core, task);
}

function unpin(core: Core, task: Task): void {
  assert(task.pins > 0, "a value is unpinned as often as it was pinned");
  task.pins -= 1;
  markIdle(core, task);
}

// Adds an unpinned value to the idle set, as the most recently used.
function markIdle(core: Core, task: Task): void {
  if (task.pins > 0 || task.location !== "memory") return;
  core.state.idle.add(task);
  if (task.inFile) core.state.idleInFile.add(task);
}

export function dropIdle(core: Core, task: Task): void {
  core.state.idle.delete(task);
  core.state.idleInFile.delete(task);
}

/** Marks a value as in memory after a load or a failed spill. */
export function markInMemory(core: Core, task: Task): void {
  task.location = "memory";
  markIdle(core, task);
}

/** Keeps a task's inputs in memory until {@link unpinInputs}. Idempotent. */
export function pinInputs(core: Core, task: Task): void {
  if (task.pinsInputs) return;
  task.pinsInputs = true;
  for (const input of task.dependencies) pin(core, input);
}

export function unpinInputs(core: Core, task: Task): void {
  if (!task.pinsInputs) return;
  task.pinsInputs = false;
  for (const input of task.dependencies) unpin(core, input);
}

/** Registers a waiter for a value that is not in memory, and starts loading it. Returns false if it is available. */
export function awaitValue(core: Core, task: Task, waiter: Task | Serving): boolean {
  if (task.location === "memory") return false;
  task.waiters ??= new Set();
  task.waiters.add(waiter);
  if (task.location === "disk") startLoading(core, task);
  return true;
}

/** Starts reading a spilled value. Its size counts at once, so that other values are spilled to make room. */
export function startLoading(core: Core, task: Task): void {
  task.location = "loading";
  core.state.spilledBytes -= task.nbytes;
  core.state.memoryBytes += task.nbytes;
  core.out.store.push({ type: "load", key: task.key });
}

/** Handles a peer's `get_data`: answers "busy", or pins the values and serves them once all are in memory. */
export function onDataRequested(core: Core, requestId: RequestId, keys: readonly WireKey[]): void {
  const { state } = core;
  const { outgoingConnections, outgoingConnectionsPaused } = state.limits;
  const limit = state.pausedFor.size > 0 ? outgoingConnectionsPaused : outgoingConnections;
  const tasks = new Set<Task>();
  let nbytes = 0;
  for (const wire of keys) {
    const task = findTask(core, wire);
    if (task?.state !== "memory" || tasks.has(task)) continue;
    tasks.add(task);
    nbytes += task.nbytes;
  }
  if (state.servings.size >= limit || exceedsOutgoingLimit(core, nbytes)) {
    core.out.replies.push({ requestId, reply: { status: "busy" } });
    return;
  }
  const serving: Serving = { requestId, tasks, nbytes, waiting: 0 };
  state.servings.set(requestId, serving);
  state.outgoingBytes += nbytes;
  for (const task of tasks) {
    pin(core, task);
    if (awaitValue(core, task, serving)) serving.waiting += 1;
  }
  serveIfLoaded(core, serving);
}

// Whether a request would exceed the outgoing limit. A single request is always allowed, however large.
function exceedsOutgoingLimit({ state }: Core, nbytes: number): boolean {
  const limit = state.options.memoryLimitBytes;
  if (limit === null || state.servings.size === 0) return false;
  return state.outgoingBytes + nbytes > limit * state.limits.outgoingFraction;
}

/** Records that one of a request's values has been loaded. */
export function onServingValueLoaded(core: Core, serving: Serving): void {
  serving.waiting -= 1;
  serveIfLoaded(core, serving);
}

/** Removes a lost value from a request, which is then answered without it. */
function dropFromServing(core: Core, serving: Serving, task: Task): void {
  serving.tasks.delete(task);
  unpin(core, task);
  onServingValueLoaded(core, serving);
}

function serveIfLoaded(core: Core, serving: Serving): void {
  if (serving.waiting > 0) return;
  const keys: TaskKey[] = [];
  for (const task of serving.tasks) if (task.location !== null) keys.push(task.key);
  core.out.store.push({ type: "serve", requestId: serving.requestId, keys });
  core.state.transfers.outgoing += 1;
}

/** Unpins a request's values after the peer has received them or disconnected. */
export function onServingEnded(core: Core, requestId: RequestId): void {
  const serving = core.state.servings.get(requestId);
  if (serving === undefined) return;
  core.state.servings.delete(requestId);
  core.state.outgoingBytes -= serving.nbytes;
  for (const task of serving.tasks) {
    task.waiters?.delete(serving);
    unpin(core, task);
  }
}
