// Which workers may be given a task, and which of them have room, by how full they are, so that the least
// loaded one is found without looking at all: bucket 0 holds idle workers, 1 to 16 the sixteenths of the
// budget of work under way. Corresponds to dask's idle, saturated and valid_workers.
import type { ConstraintSpec } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import {
  Buckets,
  type Constraint,
  flag,
  isSet,
  sixteenths,
  type Task,
  type WorkerState,
} from "./model.js";
import { hasRoom } from "./resources.js";
import type { EngineState } from "./state.js";

const slotUs = coreLimits.inFlightPerSlotMs * 1000;

/** Budget of work under way of a worker. */
export const capacityUs = (worker: WorkerState): number => worker.nthreads * slotUs;

export const isRunning = (worker: WorkerState): boolean =>
  worker.status === "running" && !worker.leaving;

/** Puts a worker where its load says; called after every change of load or status. */
export function refile(buckets: Buckets, worker: WorkerState): void {
  const bucket = bucketOf(worker);
  if (bucket === worker.bucket) return;
  if (worker.bucket >= 0) (buckets.sets[worker.bucket] as Set<WorkerState>).delete(worker);
  else buckets.size += 1;
  worker.bucket = bucket;
  if (bucket >= 0) (buckets.sets[bucket] as Set<WorkerState>).add(worker);
  else buckets.size -= 1;
}

export function bucketOf(worker: WorkerState): number {
  if (!isRunning(worker) || worker.reservedFor !== null) return -1;
  if (worker.loadUs === 0) return 0;
  const capacity = capacityUs(worker);
  const loadUs = worker.loadUs - worker.stalledUs;
  if (loadUs >= capacity || isStillFull(worker, loadUs, capacity)) return -1;
  return Math.min(sixteenths, 1 + Math.floor((worker.loadUs * sixteenths) / capacity));
}

/**
 * A worker of Python's that was full of short tasks takes more when half of them are done: what a
 * message costs it, however little is in it, is as much as the tasks themselves.
 */
const isStillFull = (worker: WorkerState, loadUs: number, capacity: number): boolean =>
  worker.bucket < 0 &&
  worker.acme === 0 &&
  2 * loadUs > capacity &&
  worker.processing.size - worker.longRunning > coreLimits.refillPerThread * worker.nthreads;

/** The least loaded worker that has room for a task of this kind, in its slots and resources, or null. */
export function openWorker(state: EngineState, constraint: Constraint): WorkerState | null {
  if (constraint.open.size === 0) return null;
  const valid = validWorkers(state, constraint);
  const least = leastLoaded(constraint.open, valid);
  return least === null || hasRoom(least, constraint) ? least : leastOf(valid, constraint);
}

/**
 * The least loaded open worker among `valid`, or null. Of idle ones the one that was busy last, while
 * it does not hold much more than another: it is awake, and mostly has something to be told anyway.
 */
function leastLoaded(buckets: Buckets, valid: ReadonlySet<WorkerState>): WorkerState | null {
  const { recent } = buckets;
  const longest = someOf(buckets, valid);
  if (longest === null || longest.bucket > 0 || recent === null || recent.bucket !== 0) {
    return longest;
  }
  const isFull = recent.heldBytes > longest.heldBytes + coreLimits.warmWorkerBytes;
  return isFull || !valid.has(recent) ? longest : recent;
}

function someOf(buckets: Buckets, valid: ReadonlySet<WorkerState>): WorkerState | null {
  if (valid.size < buckets.size) return leastOf(valid);
  for (const set of buckets.sets) {
    if (set.size === 0) continue;
    for (const worker of set) if (valid.has(worker)) return worker;
  }
  return null;
}

/** @param roomFor - only those whose resources have room for that */
function leastOf(valid: ReadonlySet<WorkerState>, roomFor?: Constraint): WorkerState | null {
  let best: WorkerState | null = null;
  for (const worker of valid) {
    if (worker.bucket < 0 || (best !== null && worker.bucket >= best.bucket)) continue;
    if (roomFor === undefined || hasRoom(worker, roomFor)) best = worker;
  }
  return best;
}

/** The open workers of one language. */
export function openOf(state: EngineState, lang: string): Buckets {
  let buckets = state.open.get(lang);
  if (buckets === undefined) {
    buckets = new Buckets();
    state.open.set(lang, buckets);
  }
  return buckets;
}

/** Call after every change of a worker's load, status or reservation. */
export function loadChanged(worker: WorkerState): void {
  refile(worker.open, worker);
}

/** The worker has done well: of idle ones it is asked first. */
export function prefer(worker: WorkerState): void {
  worker.open.recent = worker;
}

/** A task left it undone: another one is asked first. */
export function avoid(worker: WorkerState): void {
  if (worker.open.recent === worker) worker.open.recent = null;
}

/** Workers that fit a constraint and accept work; kept until workers change. */
export function validWorkers(state: EngineState, constraint: Constraint): ReadonlySet<WorkerState> {
  if (constraint.version === state.workersVersion) return constraint.valid;
  const { spec } = constraint;
  const valid = new Set<WorkerState>();
  const others = new Set<WorkerState>();
  for (const worker of state.workers.values()) {
    if (!isRunning(worker) || !fits(spec, worker)) continue;
    (isNamed(spec, worker) ? valid : others).add(worker);
  }
  const useOthers = valid.size === 0 && spec.allow_other_workers === true;
  constraint.valid = useOthers ? others : valid;
  constraint.validList = null;
  constraint.version = state.workersVersion;
  return constraint.valid;
}

/** Whether a task may be moved to a worker: with loose restrictions also to one that it does not name. */
export const mayRunOn = (state: EngineState, task: Task, worker: WorkerState): boolean =>
  isSet(task, flag.loose)
    ? fits(task.constraint.spec, worker)
    : validWorkers(state, task.constraint).has(worker);

/** Whether a worker fits all but `workers`; paused and leaving workers are sorted out elsewhere. */
export function fits(spec: ConstraintSpec, worker: WorkerState): boolean {
  if (spec.lang !== undefined && spec.lang !== worker.lang) return false;
  if (spec.slots !== undefined && spec.slots > worker.nthreads) return false;
  if (
    spec.memory_bytes !== undefined &&
    worker.memoryLimitBytes !== null &&
    spec.memory_bytes > worker.memoryLimitBytes
  ) {
    return false;
  }
  if (spec.resources !== undefined) {
    for (const [name, amount] of spec.resources) {
      // Asked for none of it, a worker that has never heard of it would fail, one of Python for good.
      const supplied = worker.resources.get(name);
      if (supplied === undefined || supplied < amount) return false;
    }
  }
  return true;
}

/** Whether `workers` (addresses, names, hosts) names this worker. */
export function isNamed(spec: ConstraintSpec, worker: WorkerState): boolean {
  const named = spec.workers;
  if (named === undefined) return true;
  return (
    named.includes(worker.address) ||
    named.includes(worker.host) ||
    named.includes(String(worker.name)) ||
    named.includes(hostAndPort(worker))
  );
}

/** An address may be written without its scheme, as in the examples of dask. */
const hostAndPort = ({ address }: WorkerState): string => address.slice(address.indexOf("://") + 3);

/** The workers that these addresses, names or hosts mean. */
export function named(state: EngineState, names: readonly (string | number)[]): WorkerState[] {
  const found = new Set<WorkerState>();
  const hosts = new Set<string>();
  for (const name of names) {
    const text = String(name);
    const worker = state.workers.get(text as WorkerState["address"]) ?? state.aliases.get(text);
    if (worker !== undefined) found.add(worker);
    else hosts.add(text);
  }
  if (hosts.size === 0) return [...found];
  for (const one of state.workers.values()) {
    if (hosts.has(one.host) || hosts.has(hostAndPort(one))) found.add(one);
  }
  return [...found];
}
