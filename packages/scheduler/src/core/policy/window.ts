// The prefetch window: how much work a worker may hold, in time, tasks and bytes. Its threads have one
// window, and so has each of its resources. Dask counts threads alone, so there a worker of eight threads
// keeps eight tasks for its one GPU.
import {
  byPriority,
  type Constraint,
  type Demand,
  flag,
  isSet,
  Load,
  type Processing,
  type Task,
  Usage,
  type WorkerState,
} from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import {
  durationUs,
  followingUs,
  growthBytes,
  inputBytes,
  isKnown,
  isRoot,
  specBytes,
  transferUs,
} from "./estimates.js";
import { policyLimits } from "./limits.js";

const prefetchUs = policyLimits.prefetchMs * 1000;

/** The most that one task counts in bytes: a thread always has room for a second one. */
export const largestBytes = policyLimits.prefetchBytes / 2;

/** Ten times 0.1 is 1, however the sum was rounded. */
export const exceeds = (one: number, other: number): boolean => one > other * (1 + 1e-9);

export const supplyOf = (worker: WorkerState, name: string): number =>
  worker.resources.get(name) ?? 0;

export const slotsOf = (task: Task): number => task.constraint.spec.slots ?? 1;

/** A copy of a worker's load, to try out more tasks on it. */
export function copyOfLoad({ load }: WorkerState): Load {
  const copy = new Load();
  Object.assign(copy.threads, load.threads);
  for (const [name, usage] of load.resources) copy.resources.set(name, { ...usage });
  return copy;
}

/**
 * What a task takes of a window. None takes more than the part of the threads that it runs on, so a
 * worker with an idle thread always has room. One of unknown duration takes all of that part.
 */
export function demandOf(state: EngineState, task: Task, worker: WorkerState): Demand {
  const runUs = durationUs(task);
  const isShort = isKnown(task) && runUs < policyLimits.shortTaskMs * 1000;
  const bytes = Math.min(specBytes(task) + growthBytes(task), largestBytes);
  return {
    slots: slotsOf(task),
    resources: task.constraint.spec.resources,
    workUs: runUs + transferUs(state, task, worker),
    timeUs: isShort ? Math.min(runUs + followingUs(task), prefetchUs / 2) : prefetchUs,
    bytes,
    inputBytes: isRoot(state, task) ? 0 : Math.min(inputBytes(task), largestBytes - bytes),
  };
}

/** @param sign - 1 adds a task to the load, -1 takes it back */
export function book(load: Load, demand: Demand, sign: 1 | -1): void {
  add(load.threads, demand, sign * demand.slots);
  for (const [name, amount] of demand.resources ?? []) {
    const usage = load.resources.get(name) ?? new Usage();
    add(usage, demand, sign * amount);
    usage.tasks += sign;
    // Begun anew when no task is left, so that rounding never adds up.
    if (usage.tasks === 0) load.resources.delete(name);
    else load.resources.set(name, usage);
  }
}

function add(usage: Usage, { workUs, timeUs, bytes, inputBytes }: Demand, amount: number): void {
  usage.amount += amount;
  usage.workUs += amount * workUs;
  usage.timeUs += amount * timeUs;
  usage.bytes += amount * bytes;
  usage.inputBytes += amount * inputBytes;
}

/**
 * How full a window is in its fullest dimension; it has room below 1. The last task may exceed it, or one
 * that needs much would never get its turn between those that need little.
 *
 * @param depth - multiplies time and tasks, but not bytes: a worker cannot spill arguments
 */
export function fullness(usage: Usage, supply: number, depth: number): number {
  const ofTime = usage.timeUs / prefetchUs / depth;
  const ofTasks = usage.amount / policyLimits.prefetchTasks / depth;
  // Results that wait to be used hold back the tasks that would make more, not those that use them.
  const bytes = usage.bytes + (depth === 1 ? usage.inputBytes : 0);
  return Math.max(ofTime, ofTasks, bytes / policyLimits.prefetchBytes) / supply;
}

/** Whether a worker with this load takes another task of this kind. */
export function hasRoom(
  worker: WorkerState,
  kind: Constraint,
  depth = 1,
  load = worker.load,
): boolean {
  if (fullness(load.threads, worker.nthreads, depth) >= 1) return false;
  for (const [name, amount] of kind.spec.resources ?? []) {
    const usage = load.resources.get(name);
    if (usage === undefined || amount === 0) continue;
    if (!exceeds(1, fullness(usage, supplyOf(worker, name), depth))) return false;
  }
  return true;
}

/**
 * Whether a task of a task goes into a full window, because it would get a thread before the tasks there.
 * Those may wait for a resource that its parent keeps until the task is done.
 */
export function passesWindow(worker: WorkerState, task: Task): boolean {
  if (worker.longRunning === 0 || !isSet(task, flag.nested)) return false;
  let threads = worker.nthreads;
  for (const other of worker.processing) {
    if (byPriority(other, task) < 0) threads -= (other.processing as Processing).demand.slots;
    if (threads <= 0) return false;
  }
  return true;
}

/**
 * Whether it is too early to refill a window that was full of short tasks. Each message costs a worker as
 * much as several of them, so they are sent in batches, once half are done.
 */
export const awaitsRefill = ({ load, nthreads }: WorkerState, depth: number): boolean =>
  load.threads.amount > policyLimits.refillTasks * nthreads &&
  fullness(load.threads, nthreads, depth) > 1 / 2;

/** It has more tasks than can run at once, for want of threads or of a resource. */
export function isOversubscribed(worker: WorkerState): boolean {
  if (worker.busySlots > worker.nthreads) return true;
  for (const [name, { amount }] of worker.load.resources) {
    if (exceeds(amount, supplyOf(worker, name))) return true;
  }
  return false;
}

/** Whether a thread is idle while a task waits far too long for an input, as from a frozen peer. */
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
