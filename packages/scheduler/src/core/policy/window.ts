// The prefetch window limits the work that is sent to a worker in advance, by time, task count and bytes. A
// worker's threads share one window, and each resource has its own. Dask counts only threads, so it sends
// eight GPU tasks to a worker with eight threads and a single GPU.
//
// `estimateDemand` says how much of a window a task takes, `addDemand` books it, and `hasCapacity` says whether
// another task fits. A `depth` above 1 enlarges the window by that factor. The predicates after it cover special
// cases.

import { type Demand, Load, Usage } from "../engine/load.js";
import type { WorkerState } from "../engine/model.js";
import {
  byPriority,
  type Constraint,
  hasFlag,
  type Processing,
  type Task,
} from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { flag } from "../engine/task-flags.js";
import {
  downstreamUs,
  durationUs,
  growthBytes,
  hasDuration,
  inputBytes,
  isRoot,
  specBytes,
  transferUs,
} from "./estimates.js";
import { policyLimits } from "./limits.js";

const prefetchUs = policyLimits.prefetchMs * 1000;

/** The cap on the bytes counted for one task, so that a thread always has room for a second task. */
export const maxTaskBytes = policyLimits.prefetchBytes / 2;

/** Compares with a tolerance for rounding, so that ten times 0.1 equals 1. */
export const exceeds = (one: number, other: number): boolean => one > other * (1 + 1e-9);

export const resourceSupply = (worker: WorkerState, name: string): number =>
  worker.resources.get(name) ?? 0;

export const taskSlots = (task: Task): number => task.constraint.spec.slots ?? 1;

/** Copies a worker's load, for simulating additional tasks. */
export function copyLoad({ load }: WorkerState): Load {
  const copy = new Load();
  Object.assign(copy.threads, load.threads);
  for (const [name, usage] of load.resources) copy.resources.set(name, { ...usage });
  return copy;
}

/**
 * Returns how much of a window a task takes up. Each thread has an equal share of the window, and a task
 * never takes more than the share of the threads it uses, so a worker with an idle thread always has room.
 * A long task, or one of unknown duration, takes that whole share.
 */
export function estimateDemand(state: EngineState, task: Task, worker: WorkerState): Demand {
  const runUs = durationUs(task);
  const isShort = hasDuration(task) && runUs < policyLimits.shortTaskMs * 1000;
  const bytes = Math.min(specBytes(task) + growthBytes(task), maxTaskBytes);
  return {
    slots: taskSlots(task),
    resources: task.constraint.spec.resources,
    workUs: runUs + transferUs(state, task, worker),
    timeUs: isShort ? Math.min(runUs + downstreamUs(task), prefetchUs / 2) : prefetchUs,
    bytes,
    inputBytes: isRoot(state, task) ? 0 : Math.min(inputBytes(task), maxTaskBytes - bytes),
  };
}

/** Adds a task's demand to a load if `sign` is 1, and subtracts it if `sign` is -1. */
export function addDemand(load: Load, demand: Demand, sign: 1 | -1): void {
  addUsage(load.threads, demand, sign * demand.slots);
  for (const [name, amount] of demand.resources ?? []) {
    const usage = load.resources.get(name) ?? new Usage();
    addUsage(usage, demand, sign * amount);
    usage.tasks += sign;
    // Reset an unused resource, so that rounding errors do not accumulate.
    if (usage.tasks === 0) load.resources.delete(name);
    else load.resources.set(name, usage);
  }
}

function addUsage(
  usage: Usage,
  { workUs, timeUs, bytes, inputBytes }: Demand,
  amount: number,
): void {
  usage.amount += amount;
  usage.workUs += amount * workUs;
  usage.timeUs += amount * timeUs;
  usage.bytes += amount * bytes;
  usage.inputBytes += amount * inputBytes;
}

/**
 * Returns how full a window is in its fullest dimension. Below 1, it has room. The last task may overfill
 * it, because a large task would otherwise be starved by small ones.
 *
 * @param depth - multiplies the limits on time and tasks, but not bytes, since arguments cannot be spilled
 */
export function fullness(usage: Usage, supply: number, depth: number): number {
  const timeShare = usage.timeUs / prefetchUs / depth;
  const taskShare = usage.amount / policyLimits.prefetchTasks / depth;
  // Inputs that wait on the worker count only at depth 1, which is used for tasks that produce data. That
  // holds back further producers, while tasks that consume data can still be sent.
  const bytes = usage.bytes + (depth === 1 ? usage.inputBytes : 0);
  return Math.max(timeShare, taskShare, bytes / policyLimits.prefetchBytes) / supply;
}

/** Whether a worker with this load takes another task of this kind. */
export function hasCapacity(
  worker: WorkerState,
  constraint: Constraint,
  depth = 1,
  load = worker.load,
): boolean {
  if (fullness(load.threads, worker.nthreads, depth) >= 1) return false;
  for (const [name, amount] of constraint.spec.resources ?? []) {
    const usage = load.resources.get(name);
    if (usage === undefined || amount === 0) continue;
    if (!exceeds(1, fullness(usage, resourceSupply(worker, name), depth))) return false;
  }
  return true;
}

/**
 * Checks whether a subtask may enter a full window, because it would get a thread before the tasks there.
 * This prevents a deadlock when those tasks need a resource that the subtask's parent holds.
 */
export function mayBypassWindow(worker: WorkerState, task: Task): boolean {
  if (worker.longRunning === 0 || !hasFlag(task, flag.nested)) return false;
  let threads = worker.nthreads;
  for (const other of worker.processing) {
    if (byPriority(other, task) < 0) threads -= (other.processing as Processing).demand.slots;
    if (threads <= 0) return false;
  }
  return true;
}

/**
 * Checks whether it is too early to refill a window of short tasks. A message costs a worker as much as
 * several such tasks, so they are sent in batches, once half are done.
 */
export const awaitsRefill = ({ load, nthreads }: WorkerState, depth: number): boolean =>
  load.threads.amount > policyLimits.refillTasks * nthreads &&
  fullness(load.threads, nthreads, depth) > 1 / 2;

/** Checks whether a worker has more tasks than its threads or resources can run at once. */
export function isOversubscribed(worker: WorkerState): boolean {
  if (worker.busySlots > worker.nthreads) return true;
  for (const [name, { amount }] of worker.load.resources) {
    if (exceeds(amount, resourceSupply(worker, name))) return true;
  }
  return false;
}

/** Checks whether a thread is idle while an input is long overdue, for example from a frozen peer. */
export function isStalled(
  state: EngineState,
  worker: WorkerState,
  executing: ReadonlySet<Task>,
): boolean {
  let threads = 0;
  for (const task of executing) threads += (task.processing as Processing).demand.slots;
  if (threads >= worker.nthreads) return false;
  for (const task of worker.processing) {
    const lateMs = state.nowMs - (task.processing as Processing).sentAtMs - policyLimits.stalledMs;
    if (lateMs < 0 || executing.has(task)) continue;
    const fetchUs = transferUs(state, task, worker);
    if (fetchUs > 0 && lateMs * 1000 >= fetchUs) return true;
  }
  return false;
}
