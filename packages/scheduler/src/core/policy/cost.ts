// The cost function shared by placement and work stealing: the estimated time until a task would start on a
// worker. A worker's "window" holds the tasks already sent to it, and its "local queue" holds the tasks
// that wait for it in the scheduler.
import type { Load, Usage } from "../engine/load.js";
import type { Task, WorkerState } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { durationUs, hasDuration, transferUs } from "./estimates.js";
import { peek } from "./ready-queue.js";
import { exceeds, resourceSupply, taskSlots } from "./window.js";

/** The work ahead of a task on a worker. */
export interface Backlog {
  readonly worker: WorkerState;
  /** Tasks in the worker's window. */
  readonly load: Load;
  /** The number of tasks in the worker's local queue. `queuedUs` is the duration of each. */
  readonly queued: number;
  readonly queuedUs: number;
}

/**
 * Returns the backlog for a task added to a worker now. The first queued task's duration is used for the
 * whole queue, because a running sum would keep the initial guesses after real durations are known.
 */
export function workerBacklog(worker: WorkerState, task: Task): Backlog {
  const queue = worker.queues.get(task.constraint);
  const head = queue === undefined ? null : peek(queue);
  const queuedCount = queue?.size ?? 0;
  return {
    worker,
    load: worker.load,
    queued: queuedCount,
    queuedUs: head === null ? 0 : durationUs(head),
  };
}

/** Returns a backlog with the given window load and an empty queue. */
export const windowBacklog = (worker: WorkerState, load: Load): Backlog => ({
  worker,
  load,
  queued: 0,
  queuedUs: 0,
});

/**
 * Estimates the time until a task starts: the wait for threads and resources, plus input transfers.
 *
 * @param waitedMs - how long the task has already waited. It is assumed to wait at least that long again,
 *   so a wrong estimate delays it by no more than the cost of moving it.
 */
export function startUs(state: EngineState, task: Task, backlog: Backlog, waitedMs = 0): number {
  return Math.max(waitUs(task, backlog), waitedMs * 1000) + transferUs(state, task, backlog.worker);
}

/** Estimates the longest wait for a task's threads and resources, or 0 if all are free. */
export function waitUs(task: Task, backlog: Backlog): number {
  const { worker, load } = backlog;
  let us = resourceWaitUs(backlog, load.threads, worker.nthreads, taskSlots(task));
  for (const [name, amount] of task.constraint.spec.resources ?? []) {
    if (amount === 0) continue;
    us = Math.max(
      us,
      resourceWaitUs(backlog, load.resources.get(name), resourceSupply(worker, name), amount),
    );
  }
  return us;
}

function resourceWaitUs(
  backlog: Backlog,
  usage: Usage | undefined,
  supply: number,
  neededAmount: number,
) {
  const queuedAmount = backlog.queued * neededAmount;
  if (!exceeds((usage?.amount ?? 0) + queuedAmount + neededAmount, supply)) return 0;
  return Math.max(1, ((usage?.workUs ?? 0) + queuedAmount * backlog.queuedUs) / supply);
}

/**
 * Checks whether a task of unknown duration should stay with its inputs. Python workers can hold
 * unpicklable objects such as sockets, and Dask programs rely on short tasks running where those objects
 * are.
 */
export const staysWithInputs = (task: Task, worker: WorkerState): boolean =>
  worker.acme === 0 && task.dependencies !== null && !hasDuration(task);
