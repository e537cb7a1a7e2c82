// What the tasks on a worker claim of its resources, such as GPUs. The worker itself keeps to them; the
// scheduler counts them so that it sends no more than can run soon, and sees what waits though threads are
// free. Dask's counts threads alone: there a worker of eight threads keeps eight tasks for its one GPU.
import { coreLimits } from "../limits.js";
import type { Claim, Constraint, Processing, Task, WorkerState } from "./model.js";

const slotUs = coreLimits.inFlightPerSlotMs * 1000;

/** Ten times 0.1 is 1, however the sum was rounded. */
const exceeds = (one: number, other: number): boolean => one > other * (1 + 1e-9);

const supplyOf = (worker: WorkerState, name: string): number => worker.resources.get(name) ?? 0;

/** @param share - 1 books what a task needs, -1 takes it back */
export function claim({ worker, claims }: Processing, share: 1 | -1): void {
  if (claims === null) return;
  for (const [name, amount] of claims.resources) {
    const sum: Claim = worker.claimed.get(name) ?? { tasks: 0, amount: 0, loadUs: 0 };
    sum.tasks += share;
    sum.amount += share * amount;
    sum.loadUs += share * amount * claims.loadUs;
    // Begun anew when nobody is left, so that rounding never adds up.
    if (sum.tasks === 0) worker.claimed.delete(name);
    else worker.claimed.set(name, sum);
  }
}

/**
 * Whether it takes another task of this kind. Each unit of a resource has a slot's budget of work under way:
 * one long task, or several short ones. As with slots, the last task may exceed it; else one that needs much
 * would never get its turn between those that need little.
 */
export function hasRoom(worker: WorkerState, { spec }: Constraint): boolean {
  if (worker.claimed.size === 0) return true;
  for (const [name, amount] of spec.resources ?? []) {
    const sum = worker.claimed.get(name);
    if (sum === undefined || amount === 0) continue;
    if (!exceeds(supplyOf(worker, name) * slotUs, sum.loadUs)) return false;
  }
  return true;
}

/** Whether what a task needs is free there now. */
export const isFreeFor = (worker: WorkerState, task: Task): boolean =>
  suffices(worker, task, (name) => worker.claimed.get(name)?.amount ?? 0);

/** Takes what a task needs from what is not `used` yet, if that is enough. */
export function take(worker: WorkerState, task: Task, used: Map<string, number>): boolean {
  if (!suffices(worker, task, (name) => used.get(name) ?? 0)) return false;
  for (const [name, amount] of task.constraint.spec.resources ?? []) {
    used.set(name, (used.get(name) ?? 0) + amount);
  }
  return true;
}

function suffices(worker: WorkerState, task: Task, used: (name: string) => number): boolean {
  for (const [name, amount] of task.constraint.spec.resources ?? []) {
    if (amount > 0 && exceeds(used(name) + amount, supplyOf(worker, name))) return false;
  }
  return true;
}

/** Whether some of its tasks have to wait for a resource. */
export function isOverbooked(worker: WorkerState): boolean {
  if (worker.claimed.size === 0) return false;
  for (const [name, { amount }] of worker.claimed) {
    if (exceeds(amount, supplyOf(worker, name))) return true;
  }
  return false;
}

/** How many times over the scarcest of what a task needs is claimed there. */
export function claimedShare(worker: WorkerState, task: Task): number {
  if (worker.claimed.size === 0) return 0;
  let most = 0;
  for (const [name, amount] of task.constraint.spec.resources ?? []) {
    const share = (worker.claimed.get(name)?.amount ?? 0) / supplyOf(worker, name);
    if (amount > 0 && share > most) most = share;
  }
  return most;
}
