// Indexes the "open" workers, which have room for a root task (a task with no or few inputs), so that the
// least loaded is found without a scan. Bucket 0 holds idle workers, and bucket n those whose prefetch
// window (window.ts) is up to n/16 full. Corresponds to Dask's idle and saturated sets.
//
// `pickOpenWorker` queries the index, and `onLoadChanged` keeps it current.
import { getOrInsert } from "@acme/runtime/values";
import type { WorkerState } from "../engine/model.js";
import { type Constraint, loadBuckets, WorkerBuckets } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { isRunning, validWorkers } from "../engine/valid-workers.js";
import { policyLimits } from "./limits.js";
import { awaitsRefill, fullness, hasCapacity, isOversubscribed } from "./window.js";

export const acceptsTasks = (worker: WorkerState): boolean =>
  isRunning(worker) && worker.reservedFor === null;

/** Checks whether a worker has a free thread, and no stolen task on its way. */
export const hasIdleThread = (worker: WorkerState): boolean =>
  worker.busySlots < worker.nthreads && worker.incomingSteals === 0;

/**
 * Returns the factor by which a worker's window is enlarged for root tasks. A stalled worker, which is idle
 * while an input is overdue, gets extra room, but only a limited amount. Otherwise a slow network would let
 * all root tasks run before any result is consumed.
 */
export const rootDepth = (worker: WorkerState): number =>
  worker.stalled ? policyLimits.prefetchDepth : 1;

/** Call after every change of a worker's load, resources, status or reservation. */
export function onLoadChanged(state: EngineState, worker: WorkerState): void {
  state.changedWorkers.add(worker);
  if (isOversubscribed(worker)) state.oversubscribed.add(worker);
  else state.oversubscribed.delete(worker);
  const { open } = worker;
  const bucket = loadBucket(worker);
  if (bucket === worker.bucket) return;
  if (worker.bucket >= 0) (open.sets[worker.bucket] as Set<WorkerState>).delete(worker);
  else open.size += 1;
  worker.bucket = bucket;
  if (bucket >= 0) (open.sets[bucket] as Set<WorkerState>).add(worker);
  else open.size -= 1;
}

/** Returns the bucket in which a worker belongs, or -1 if it takes no root task now and so is not indexed. */
export function loadBucket(worker: WorkerState): number {
  if (!acceptsTasks(worker)) return -1;
  const depth = rootDepth(worker);
  const share = fullness(worker.load.threads, worker.nthreads, depth);
  if (share >= 1 || (worker.bucket < 0 && awaitsRefill(worker, depth))) return -1;
  return Math.ceil(share * loadBuckets);
}

/** Whether a worker has room for a root task of this kind. */
export const hasRoomForRoot = (worker: WorkerState, constraint: Constraint): boolean =>
  worker.bucket >= 0 && hasCapacity(worker, constraint, rootDepth(worker));

/**
 * Returns the least loaded worker with room for a root task of this kind, or null. Among idle workers it
 * prefers the last to finish a task, which is awake and has the function loaded, unless that worker holds
 * much more data.
 */
export function pickOpenWorker(state: EngineState, constraint: Constraint): WorkerState | null {
  if (constraint.open.size === 0) return null;
  const valid = validWorkers(state, constraint);
  const leastBusy = leastLoaded(constraint, valid);
  const { recent } = constraint.open;
  if (leastBusy?.bucket !== 0 || recent?.bucket !== 0) return leastBusy;
  const holdsMore = recent.heldBytes > leastBusy.heldBytes + policyLimits.warmWorkerBytes;
  return holdsMore || !valid.has(recent) || !hasRoomForRoot(recent, constraint)
    ? leastBusy
    : recent;
}

function leastLoaded(constraint: Constraint, valid: ReadonlySet<WorkerState>): WorkerState | null {
  let best: WorkerState | null = null;
  if (valid.size < constraint.open.size) {
    for (const worker of valid) {
      if ((best === null || worker.bucket < best.bucket) && hasRoomForRoot(worker, constraint))
        best = worker;
    }
    return best;
  }
  for (const set of constraint.open.sets) {
    if (set.size === 0) continue;
    for (const worker of set)
      if (valid.has(worker) && hasRoomForRoot(worker, constraint)) return worker;
  }
  return null;
}

/** The open workers of one language. */
export function ensureOpenWorkers(state: EngineState, lang: string): WorkerBuckets {
  return getOrInsert(state.open, lang, () => new WorkerBuckets());
}
