// The cost function of placement and of work stealing: how soon a task would start on a worker.
// It compares estimates only, and moves nothing.
import type { Load, Task, Usage, WorkerState } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { durationUs, isKnown, transferUs } from "./estimates.js";
import { peek } from "./ready-queue.js";
import { exceeds, slotsOf, supplyOf } from "./window.js";

/** The work that stands before a task on a worker. */
export interface Backlog {
  readonly worker: WorkerState;
  /** Tasks in the worker's window. */
  readonly load: Load;
  /** Tasks in its local queue, and the duration of each. */
  readonly queued: number;
  readonly queuedUs: number;
}

/**
 * The backlog for a task that joins a worker now. The first task of the queue stands for all: a sum kept
 * per queue would go on counting guesses after the duration is known.
 */
export function backlogOf(worker: WorkerState, task: Task): Backlog {
  const queue = worker.queues.get(task.constraint);
  const first = queue === undefined ? null : peek(queue);
  const queued = queue?.size ?? 0;
  return { worker, load: worker.load, queued, queuedUs: first === null ? 0 : durationUs(first) };
}

/** A backlog of nothing but these tasks in the window. */
export const windowBacklog = (worker: WorkerState, load: Load): Backlog => ({
  worker,
  load,
  queued: 0,
  queuedUs: 0,
});

/**
 * The time until a task starts: its wait for threads and resources, and the transfer of its inputs.
 *
 * @param waitedMs - how long it has waited there. It is expected to wait as long again, whatever the
 *   estimates say, so a wrong one costs at most as much as the transfer that it put off.
 */
export function startUs(state: EngineState, task: Task, backlog: Backlog, waitedMs = 0): number {
  return Math.max(waitUs(task, backlog), waitedMs * 1000) + transferUs(state, task, backlog.worker);
}

/** The wait for the scarcest of what a task needs; 0 if all of it is free. */
export function waitUs(task: Task, backlog: Backlog): number {
  const { worker, load } = backlog;
  let us = waitForUs(backlog, load.threads, worker.nthreads, slotsOf(task));
  for (const [name, amount] of task.constraint.spec.resources ?? []) {
    if (amount === 0) continue;
    us = Math.max(us, waitForUs(backlog, load.resources.get(name), supplyOf(worker, name), amount));
  }
  return us;
}

function waitForUs(backlog: Backlog, usage: Usage | undefined, supply: number, needed: number) {
  const queued = backlog.queued * needed;
  if (!exceeds((usage?.amount ?? 0) + queued + needed, supply)) return 0;
  return Math.max(1, ((usage?.workUs ?? 0) + queued * backlog.queuedUs) / supply);
}

/**
 * Whether a guess of its duration is no reason to take a task from its inputs. Python's workers hold live
 * objects, such as sockets, and programs written for Dask count on quick tasks running where those are.
 */
export const staysWithInputs = (task: Task, worker: WorkerState): boolean =>
  worker.acme === 0 && task.dependencies !== null && !isKnown(task);
