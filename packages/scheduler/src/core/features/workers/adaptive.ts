// Computes advice for adaptive scaling: how many workers the current workload could use, and which can be
// closed safely. Corresponds to Dask's adaptive_target and workers_to_close.
//
// The entry points are `adaptiveTarget` and `workersToClose`. Clients that submit work bit by bit report the rest
// through `recordRemaining`, so that the target can include it.
import {
  type ClientToScheduler,
  jobOfWorker,
  keySplit,
  type OwnWorkers,
  taskKey,
} from "@acme/protocol";
import { groupBy } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import type { EngineState } from "../../engine/state.js";
import { type TurnWith, wakeBy } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { prefixDurationUs } from "../../policy/estimates.js";
import type { PythonRequests } from "../python/python-work.js";
import type { Shuffles } from "../python/shuffle-layout.js";
import { isShuffling } from "../python/shuffle-runs.js";

/** Clients' reports of work that they submit incrementally, by name, oldest first. */
export type RemainingWork = Map<
  string,
  { prefix: string; lang: string; tasks: number; slots: number; untilMs: number }
>;

type Workers = readonly WorkerState[];
export type AdaptiveState = { shuffles: Shuffles; remaining: RemainingWork };
type State = EngineState & AdaptiveState;
type TargetState = State & { pythonRequests: PythonRequests };
type Turn = TurnWith<AdaptiveState>;
type RemainingTasks = Extract<ClientToScheduler, { op: "remaining-tasks" }>;

/** How workers are grouped. `job` groups the workers started by one job or command. */
type WorkerGrouping = "address" | "host" | "name" | "job";

export interface TargetOptions extends OwnWorkers {
  /** The time within which the known work should be finished. */
  targetDurationMs?: number | undefined;
  key?: WorkerGrouping | undefined;
  /** The threads per new worker. Ignored once there are workers to take the average from. */
  nthreads?: number | undefined;
}

/** Returns the desired number of workers. */
export function adaptiveTarget(state: TargetState, options: TargetOptions = {}): number {
  const { key, lang, jobs } = options;
  const workers = withLanguage(activeWorkers(state), lang);
  const managed = inJobs(workers, jobs);
  // Double the number of workers if their memory is filling up.
  const targetForMemory = isLowOnMemory(workers) ? managed.length + workers.length : 0;
  const target = Math.max(
    workersForLoad(state, { workers, own: managed }, options),
    targetForMemory,
  );
  if (target >= managed.length) return target;
  return managed.length - workersToClose(state, { key, lang, jobs }).length;
}

/** Records a client's report. It expires quickly, so that a dead or hung client keeps no workers alive. */
export function recordRemaining(
  { state, nowMs }: Turn,
  { name, tasks, slots, lang = "js" }: RemainingTasks,
): void {
  const { remaining } = state;
  remaining.delete(name);
  if (tasks === 0 || remaining.size >= coreLimits.remainingNames) return;
  const untilMs = nowMs + coreLimits.remainingMs;
  remaining.set(name, { prefix: keySplit(taskKey(name)), lang, tasks, slots, untilMs });
}

export function expireRemaining(turn: Turn): void {
  const { remaining } = turn.state;
  if (remaining.size === 0) return;
  for (const [name, { untilMs }] of remaining) {
    if (untilMs > turn.nowMs) {
      wakeBy(turn, untilMs);
      return;
    }
    remaining.delete(name);
  }
}

/** The error for Dask's way of grouping workers, which uses a pickled function. */
export const pickledKeyError =
  "key is a pickled Python function, which would have to run inside the scheduler, and this one " +
  'runs no Python. Name the grouping instead: key="host", "name" or "job".';

export interface CloseOptions extends OwnWorkers {
  /** The required ratio of remaining memory to data. Defaults to 2 unless `n` or `target` is set. */
  memoryRatio?: number | undefined;
  /** The number of workers to close, even if they are busy. */
  n?: number | undefined;
  /** The number of workers to keep, as an alternative to `n`. */
  target?: number | undefined;
  /** The minimum number of workers to keep. */
  minimum?: number | undefined;
  key?: WorkerGrouping | undefined;
}

/** Returns workers that can be closed, in whole groups, cheapest to close first. */
export function workersToClose(state: State, options: CloseOptions = {}): WorkerState[] {
  const all = activeWorkers(state);
  const workers = withLanguage(all, options.lang);
  const closeCount = Math.max(0, options.n ?? 0);
  const { target: targetCount = workers.length - closeCount, minimum = 0 } = options;
  const hasExplicitCount = options.n !== undefined || options.target !== undefined;
  const { memoryRatio = hasExplicitCount ? null : 2 } = options;
  if (!hasExplicitCount && workers.every(({ processing }) => processing.size > 0)) return [];
  const groups = sortedGroups(inJobs(all, options.jobs), options.key ?? "address").filter(
    (group) => !group.workers.some((worker) => isShuffling(state, worker)),
  );
  const heldBytes = sum(workers, (worker) => worker.heldBytes);
  const capacity = new MemoryCapacity(workers);
  const closing: WorkerState[] = [];
  for (const group of groups) {
    if (!hasExplicitCount && group.isBusy) break;
    const leaving = withLanguage(group.workers, options.lang);
    const remainingCount = workers.length - closing.length - leaving.length;
    if (remainingCount < minimum) break;
    capacity.subtract(leaving);
    const hasRoom = memoryRatio !== null && capacity.has(memoryRatio * heldBytes);
    if (!hasRoom && !(hasExplicitCount && remainingCount >= targetCount)) break;
    closing.push(...leaving);
  }
  return closing;
}

/** Returns the workers that are not already leaving or retiring. */
const activeWorkers = ({ workers, retiring }: State): WorkerState[] =>
  [...workers.values()].filter((worker) => !worker.leaving && !retiring.has(worker));

/** Checks whether two languages match. Undefined matches any language. */
const languagesMatch = (a: string | undefined, b: string | undefined): boolean =>
  (a ?? b) === (b ?? a);

const withLanguage = (workers: Workers, lang: OwnWorkers["lang"]): Workers =>
  workers.filter((worker) => languagesMatch(worker.lang, lang));

function inJobs(workers: Workers, jobs: OwnWorkers["jobs"]): Workers {
  if (jobs === undefined) return workers;
  const names = new Set(jobs);
  return workers.filter((worker) => names.has(groupName(worker, "job")));
}

/**
 * Returns the number of workers needed to finish the known work within the target duration. `own` holds those of
 * `workers` that belong to the cluster that is asking.
 */
function workersForLoad(
  state: TargetState,
  { workers, own }: { readonly workers: Workers; readonly own: Workers },
  { targetDurationMs = coreLimits.adaptiveTargetMs, nthreads, lang }: TargetOptions,
): number {
  const targetUs = targetDurationMs * 1000;
  const waiting = waitingWork(state, lang);
  const placed = placedWork(workers, new Set(own));
  const threadsForTime = Math.ceil((placed.workUs + waiting.workUs) / targetUs);
  // A few long tasks have no use for many threads.
  const threadsForKnown = Math.min(threadsForTime, waiting.tasks + placed.tasks);
  // Take the maximum, not the sum, because clients' reports include the tasks already submitted.
  const threads = Math.max(threadsForKnown, threadsForRemaining(state, targetUs, lang));
  const threadsPerWorker =
    own.length === 0 ? (nthreads ?? 1) : sum(own, (one) => one.nthreads) / own.length;
  const workerCount = Math.ceil((threads * slotsPerTask(own)) / Math.max(1, threadsPerWorker));
  // A graph that waits to be materialized has no tasks yet, but needs a Python worker.
  const isWaiting =
    waiting.tasks > 0 || (state.pythonRequests.waiting.size > 0 && languagesMatch("py", lang));
  return isWaiting && workers.length === 0 ? Math.max(1, workerCount) : workerCount;
}

/** Estimates the average slots per task, from a sample of one task per worker. */
function slotsPerTask(workers: Workers): number {
  const tasks = workers.flatMap(({ processing: [first] }) => first ?? []);
  return tasks.length === 0
    ? 1
    : sum(tasks, (task) => task.constraint.spec.slots ?? 1) / tasks.length;
}

function threadsForRemaining(
  state: State,
  targetUs: number,
  requestedLang: OwnWorkers["lang"],
): number {
  let threads = 0;
  for (const { prefix, lang, tasks, slots } of state.remaining.values()) {
    const taskPrefix = state.prefixes.get(prefix);
    const workUs = taskPrefix === undefined ? 0 : tasks * prefixDurationUs(taskPrefix);
    if (workUs > 0 && languagesMatch(lang, requestedLang))
      threads += Math.min(slots, workUs / targetUs);
  }
  return threads;
}

interface Work {
  tasks: number;
  workUs: number;
}

/** Sums the work of ready, unassigned tasks, using counters instead of visiting each task. */
function waitingWork(state: State, requestedLang: OwnWorkers["lang"]): Work {
  const work = { tasks: 0, workUs: 0 };
  for (const prefix of state.prefixes.values()) {
    for (const [lang, tasks] of prefix.unassigned) {
      if (!languagesMatch(lang, requestedLang)) continue;
      work.tasks += tasks;
      work.workUs += tasks * prefixDurationUs(prefix);
    }
  }
  return work;
}

/** Sums the work of assigned tasks, except those already running on other clusters' workers. */
function placedWork(workers: Workers, managed: ReadonlySet<WorkerState>): Work {
  const work = { tasks: 0, workUs: 0 };
  for (const worker of workers) {
    const { processing, nthreads, occupancyUs } = worker;
    const tasks = processing.size - (managed.has(worker) ? 0 : nthreads);
    if (tasks <= 0) continue;
    work.tasks += tasks;
    work.workUs += occupancyUs * (tasks / processing.size);
  }
  return work;
}

function isLowOnMemory(workers: Workers): boolean {
  const heldBytes = sum(workers, (worker) => worker.heldBytes);
  return !new MemoryCapacity(workers).has(heldBytes / coreLimits.adaptiveMemoryShare);
}

interface Group {
  readonly workers: Workers;
  readonly isBusy: boolean;
  /** The seconds needed to finish the group's work and move its data. */
  readonly costS: number;
}

/** Groups workers, and sorts the groups with the cheapest to close first. */
function sortedGroups(workers: Workers, key: WorkerGrouping): Group[] {
  const groups: Group[] = [];
  for (const group of groupWorkers(workers, key)) {
    // Keep workers with seceded tasks, which may have submitted the work that other workers are doing.
    if (group.some(({ longRunning }) => longRunning > 0)) continue;
    groups.push({
      workers: group,
      isBusy: group.some(({ processing }) => processing.size > 0),
      // This assumes that data moves at 100 MB per second.
      costS: sum(group, ({ occupancyUs, heldBytes }) => occupancyUs / 1e6 + heldBytes / 1e8),
    });
  }
  return groups.sort((a, b) => Number(a.isBusy) - Number(b.isBusy) || a.costS - b.costS);
}

export function groupWorkers(workers: Workers, key: WorkerGrouping): Iterable<Workers> {
  return groupBy(workers, (worker) => groupName(worker, key)).values();
}

function groupName(worker: WorkerState, key: WorkerGrouping): string {
  return key === "job" ? jobOfWorker(String(worker.name)) : String(worker[key]);
}

/** The total memory capacity of a set of workers. It is infinite if any worker has no limit. */
class MemoryCapacity {
  #limitBytes = 0;
  #unlimitedCount = 0;

  constructor(workers: Workers) {
    this.#adjust(workers, 1);
  }

  subtract(workers: Workers): void {
    this.#adjust(workers, -1);
  }

  has(bytes: number): boolean {
    return this.#unlimitedCount > 0 || this.#limitBytes >= bytes;
  }

  #adjust(workers: Workers, sign: 1 | -1): void {
    for (const { memoryLimitBytes } of workers) {
      if (memoryLimitBytes === null || memoryLimitBytes === 0) this.#unlimitedCount += sign;
      else this.#limitBytes += sign * memoryLimitBytes;
    }
  }
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
