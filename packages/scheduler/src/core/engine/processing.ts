// Bookkeeping of a task on a worker, from dispatch until it leaves: how long it will take, the load
// and occupancy that this adds, and the set of workers that are crowded. Everything that is
// added here is taken back exactly. Durations are moving averages per prefix, as dask keeps them.
import { assert } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { each, firstOf, has, sizeOf } from "./collections.js";
import {
  flag,
  isNative,
  isSet,
  type Processing,
  type Task,
  type TaskPrefix,
  templateOf,
  type WorkerState,
} from "./model.js";
import { avoid, capacityUs, loadChanged } from "./open-workers.js";
import { claim, claimedShare, isOverbooked } from "./resources.js";
import { Slab } from "./run-specs.js";
import type { EngineState } from "./state.js";
import type { Turn } from "./turn.js";

/** Books a task on a worker. */
export function beginProcessing(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  isolated: boolean,
): Processing {
  const duration = durationUs(task);
  const { resources } = task.constraint.spec;
  const processing: Processing = {
    worker,
    sentAtMs: turn.nowMs,
    durationUs: duration,
    loadUs: loadUs(task),
    costUs: duration + transferUs(turn.state, task, worker),
    specBytes: specBytes(task),
    slots: slotsOf(task),
    claims: resources === undefined ? null : { resources, loadUs: slotLoadUs(task) },
    stalled: false,
    missed: null,
    isolated,
    longRunning: false,
    leftSlotMs: Number.POSITIVE_INFINITY,
    steal: null,
    started: false,
  };
  task.processing = processing;
  worker.processing.add(task);
  worker.busySlots += processing.slots;
  worker.loadUs += processing.loadUs;
  worker.occupancyUs += processing.costUs;
  worker.specBytes += processing.specBytes;
  claim(processing, 1);
  loadChanged(worker);
  noteCrowd(turn, worker);
  return processing;
}

/** Takes a task off its worker, for whatever reason; returns the worker. */
export function endProcessing(turn: Turn, task: Task): WorkerState {
  const processing = task.processing;
  assert(processing !== null, "a task that is processing is on a worker");
  const worker = processing.worker;
  worker.processing.delete(task);
  worker.endedAtMs = turn.nowMs;
  if (processing.longRunning) worker.longRunning -= 1;
  setStalled(processing, false);
  claim(processing, -1);
  worker.specBytes -= processing.specBytes;
  worker.busySlots -= processing.slots;
  worker.loadUs -= processing.loadUs;
  worker.occupancyUs -= processing.costUs;
  if (processing.steal !== null) processing.steal.thief.stealsComing -= 1;
  if (worker.reservedFor === task) unreserve(turn, worker);
  const template = templateOf(task);
  if (template !== null) {
    const known = worker.templates.get(template.id);
    if (known !== undefined) known.inFlight -= 1;
  }
  task.processing = null;
  loadChanged(worker);
  avoid(worker);
  noteCrowd(turn, worker);
  return worker;
}

/** The worker is everybody's again; tasks may have waited for just that. */
export function unreserve(turn: Turn, worker: WorkerState): void {
  worker.reservedFor = null;
  turn.workersChanged = true;
}

/** A task left its slot but goes on: it counts no longer. */
export function secede(turn: Turn, task: Task): void {
  const processing = task.processing;
  if (processing === null || processing.longRunning) return;
  const worker = processing.worker;
  processing.longRunning = true;
  processing.leftSlotMs = turn.nowMs;
  // What it waits for may need this worker.
  if (worker.reservedFor === task) unreserve(turn, worker);
  worker.longRunning += 1;
  setStalled(processing, false);
  worker.busySlots -= processing.slots;
  worker.loadUs -= processing.loadUs;
  worker.occupancyUs -= processing.costUs;
  processing.slots = 0;
  processing.loadUs = 0;
  processing.costUs = 0;
  loadChanged(worker);
  noteCrowd(turn, worker);
}

/**
 * A worker says what it runs. If it is full and has a thread free, its tasks may wait for inputs from a
 * peer that does not answer. Those make room for others, but only for as much work again: with a slow
 * network, a graph's first tasks would else all be run before any of their results is used.
 */
export function noteStalled(turn: Turn, worker: WorkerState, executing: ReadonlySet<Task>): void {
  let threads = 0;
  for (const task of executing) {
    const processing = task.processing as Processing;
    setStalled(processing, false);
    threads += processing.slots;
  }
  const budgetUs = capacityUs(worker);
  if (worker.bucket < 0 && threads < worker.nthreads && worker.loadUs < 2 * budgetUs) {
    for (const task of worker.processing) {
      const processing = task.processing as Processing;
      if (executing.has(task) || !isFetchOverdue(turn, task, processing)) continue;
      if (worker.stalledUs + processing.loadUs <= budgetUs) setStalled(processing, true);
    }
  }
  loadChanged(worker);
}

function isFetchOverdue(turn: Turn, task: Task, processing: Processing): boolean {
  const fetchMs = transferUs(turn.state, task, processing.worker) / 1000;
  if (fetchMs === 0 || processing.longRunning) return false;
  const allowedMs = Math.max(coreLimits.stalledMinMs, coreLimits.overdueFactor * fetchMs);
  return turn.nowMs - processing.sentAtMs >= allowedMs;
}

function setStalled(processing: Processing, stalled: boolean): void {
  if (processing.stalled === stalled) return;
  processing.stalled = stalled;
  processing.worker.stalledUs += stalled ? processing.loadUs : -processing.loadUs;
}

export const slotsOf = (task: Task): number => task.constraint.spec.slots ?? 1;

/** It has more tasks than can run at once, for want of threads or of a resource. */
export const isCrowded = (worker: WorkerState): boolean =>
  worker.busySlots > worker.nthreads || isOverbooked(worker);

/** Call after every change of a worker's tasks or resources. */
export function noteCrowd(turn: Turn, worker: WorkerState): void {
  if (isCrowded(worker)) turn.state.crowded.add(worker);
  else turn.state.crowded.delete(worker);
}

/** How many times over the scarcest is taken there of what a task needs beyond one thread. */
export function takenShare(worker: WorkerState, task: Task): number {
  const ofThreads = slotsOf(task) > 1 ? worker.busySlots / worker.nthreads : 0;
  return Math.max(ofThreads, claimedShare(worker, task));
}

/**
 * How long a worker takes for `workUs`, as far as this task is concerned: with all its threads, or at the
 * pace of what is scarcer. Those that have taken that are assumed to last as long as this one.
 */
export const backlogUs = (worker: WorkerState, task: Task, workUs = worker.occupancyUs): number =>
  Math.max(workUs / worker.nthreads, takenShare(worker, task) * durationUs(task));

const slotUs = coreLimits.inFlightPerSlotMs * 1000;

const nextUs = coreLimits.nextInFlightMs * 1000;

const leastLoadUs = Math.ceil(slotUs / coreLimits.inFlightPerSlot);

/** Takes the measured times of a finished task into the average of its prefix. */
export function measure(task: Task, startstops: readonly ReadonlyMap<string, unknown>[]): void {
  for (const one of startstops) {
    if (one.get("action") !== "compute") continue;
    const seconds = Number(one.get("stop")) - Number(one.get("start"));
    if (Number.isFinite(seconds)) learn(task, seconds);
  }
}

/** Takes one measured time into the average. A clock that went back counts as no time. */
export function learn(task: Task, seconds: number): void {
  const prefix = task.group.prefix;
  const newUs = believedUs(seconds);
  const oldUs = prefix.durationUs;
  const weight = coreLimits.durationWeight;
  prefix.durationUs = oldUs < 0 ? newUs : Math.round(weight * newUs + (1 - weight) * oldUs);
}

/** What a worker says of a time, in whole microseconds. */
export const believedUs = (seconds: number): number =>
  seconds > 0 ? Math.min(Math.round(seconds * 1e6), coreLimits.longestDurationMs * 1000) : 0;

export const isKnown = (task: Task): boolean => task.group.prefix.durationUs >= 0;

/**
 * Whether a guess of its duration is no reason to take a task from its inputs. Python's workers hold live
 * objects, such as sockets, and programs written for Dask count on quick tasks running where those are.
 */
export const keepsInputsClose = (task: Task, worker: WorkerState): boolean =>
  worker.acme === 0 && task.dependencies !== null && !isKnown(task);

/** Expected duration: the average, else twice the longest running time seen, else a guess. */
export const durationUs = (task: Task): number => prefixDurationUs(task.group.prefix);

export function prefixDurationUs(prefix: TaskPrefix): number {
  if (prefix.durationUs >= 0) return prefix.durationUs;
  if (prefix.runningUs > 0) return 2 * prefix.runningUs;
  return prefix.unknownUs;
}

/**
 * The work that a task brings to its worker beyond its own: what follows from it mostly runs there, and
 * before others of its kind. A task that waits for several inputs counts in part for each.
 *
 * @param looks - at so many tasks; of more dependents than that, one stands for all
 */
export function followingUs(task: Task, looks: number = coreLimits.followingLooks): number {
  if (task.waiters === 0 || looks < 1) return 0;
  const count = sizeOf(task.dependents);
  if (count === 1 || count > looks) {
    return task.waiters * shareUs(task, firstOf(task.dependents) as Task, looks);
  }
  let us = 0;
  for (const next of each(task.dependents)) us += shareUs(task, next, looks / count);
  return us;
}

function shareUs(task: Task, next: Task, looks: number): number {
  if (next.state !== "waiting" || next.constraint !== task.constraint) return 0;
  // Behind a barrier, a guess would hold back all short tasks before it could be corrected.
  const isFar = next.waitingOn > 1 && next.order - task.order > coreLimits.followingReach;
  if (isFar && !isKnown(next)) return 0;
  return Math.floor((durationUs(next) + followingUs(next, looks - 1)) / sizeOf(next.dependencies));
}

/** Share of the budget of work under way: a task of unknown duration is a full slot. */
export const loadUs = (task: Task): number => slotsOf(task) * slotLoadUs(task);

/** The same for each of its slots. */
function slotLoadUs(task: Task): number {
  const known = task.group.prefix.durationUs;
  if (known < 0 || known >= nextUs) return slotUs;
  const share = isLight(task) ? 1 / coreLimits.lightFactor : 1;
  // What follows from a task is to go before others of its kind, and so must not find many ahead.
  const countedUs = task.dependents === null ? share * known : known;
  const forSizeUs = (slotUs * specBytes(task)) / coreLimits.inFlightPerSlotBytes;
  const forFollowingUs = (slotUs * followingUs(task)) / (coreLimits.followingPerSlotMs * 1000);
  const mostUs = Math.max(share * leastLoadUs, countedUs, forSizeUs, forFollowingUs);
  return Math.min(slotUs / 2, Math.ceil(mostUs));
}

/** What a task of our clients takes along to a worker: its arguments, and its share of its template. */
export function specBytes({ spec, item }: Task): number {
  if (!(spec instanceof Slab)) return 0;
  const { bytes, tasks } = spec.templateAt(item);
  return spec.sizeAt(item) + Math.floor(bytes / tasks);
}

/** How much a worker may hold of what tasks take along, and as much again of templates. */
export const specBytesMax = ({ memoryLimitBytes }: WorkerState): number =>
  coreLimits.specShare * (memoryLimitBytes || coreLimits.unlimitedWorkerBytes);

function isLight(task: Task): boolean {
  if (task.dependencies !== null || !isNative(task)) return false;
  return (task.spec as Slab).sizeAt(task.item) <= coreLimits.lightBytes;
}

export const bytesOf = (task: Task): number =>
  task.nbytes >= 0 ? task.nbytes : coreLimits.unknownBytes;

/** Types that dask's `serialize` takes apart; their subclasses it pickles whole. */
const itemizedTypes: ReadonlySet<string> = new Set(["dict", "list", "set", "tuple"]);

/** A worker has said of which type a value is. */
export function noteType(task: Task, worker: WorkerState, typename: string): void {
  if (worker.acme === 0 && itemizedTypes.has(typename)) task.flags |= flag.itemized;
  else task.flags &= ~flag.itemized;
}

/** As many bytes of an array as take as long to fetch as this value does. */
export function bytesToFetch(task: Task): number {
  const bytes = bytesOf(task);
  if (!isSet(task, flag.itemized)) return bytes;
  return bytes + Math.min(bytes * coreLimits.itemizedFactor, coreLimits.itemizedBytes);
}

/** Time to fetch the inputs that a worker lacks. */
export function transferUs(state: EngineState, task: Task, worker: WorkerState): number {
  if (task.dependencies === null) return 0;
  let bytes = 0;
  for (const dependency of each(task.dependencies)) {
    if (!has(dependency.whoHas, worker)) bytes += bytesToFetch(dependency);
  }
  return fetchUs(state, bytes);
}

/** Time to fetch so much. */
export function fetchUs(state: EngineState, bytes: number): number {
  if (bytes === 0) return 0;
  const seconds = bytes / state.settings.bandwidthBytesPerSecond;
  return Math.round(seconds * 1e6) + coreLimits.fetchLatencyMs * 1000;
}
