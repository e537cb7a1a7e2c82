// Estimates a task's duration, memory use and input transfer time. As in Dask, durations are moving
// averages per key prefix.
import { firstOf, has, itemsOf, sizeOf } from "../engine/collections.js";
import { flag, isSet, type Task, type TaskPrefix, type WorkerState } from "../engine/model.js";
import { Slab } from "../engine/run-specs.js";
import type { EngineState } from "../engine/state.js";
import { coreLimits } from "../limits.js";
import { policyLimits } from "./limits.js";

/** Updates a prefix's average duration with a finished task's measured time. */
export function updateDuration(task: Task, startstops: readonly ReadonlyMap<string, unknown>[]) {
  const { prefix } = task.group;
  const weight = policyLimits.durationWeight;
  for (const one of startstops) {
    const seconds = Number(one.get("stop")) - Number(one.get("start"));
    if (one.get("action") !== "compute" || !Number.isFinite(seconds)) continue;
    const [oldUs, newUs] = [prefix.durationUs, reportedUs(seconds)];
    prefix.durationUs = oldUs < 0 ? newUs : Math.round(weight * newUs + (1 - weight) * oldUs);
  }
}

/** Converts a reported duration to whole microseconds. Negative values, from clock changes, become 0. */
export const reportedUs = (seconds: number): number =>
  seconds > 0 ? Math.min(Math.round(seconds * 1e6), coreLimits.longestDurationMs * 1000) : 0;

/** Types that Dask's `serialize` sends item by item. Their subclasses are pickled whole. */
const collectionTypes: ReadonlySet<string> = new Set(["dict", "list", "set", "tuple"]);

/** Records a result's size and transfer time, as the estimate for other tasks with its prefix. */
export function updateResultEstimate(
  state: EngineState,
  task: Task,
  worker: WorkerState,
  typename: string,
): void {
  if (worker.acme === 0 && collectionTypes.has(typename)) task.flags |= flag.collection;
  else task.flags &= ~flag.collection;
  task.group.prefix.resultBytes = bytesOf(task);
  task.group.prefix.resultTransferUs = latencyUs + sendingUs(state, task);
}

export const hasDuration = (task: Task): boolean => task.group.prefix.durationUs >= 0;

/** Expected duration: the average, else twice the longest running time seen, else a guess. */
export const durationUs = (task: Task): number => prefixDurationUs(task.group.prefix);

export function prefixDurationUs(prefix: TaskPrefix): number {
  if (prefix.durationUs >= 0) return prefix.durationUs;
  if (prefix.runningUs > 0) return 2 * prefix.runningUs;
  return prefix.defaultDurationUs;
}

/**
 * Estimates the downstream work that a task brings to its worker, since dependents usually run there before
 * the next root task. A dependent's duration is divided among its inputs.
 *
 * @param tasks - the lookahead budget. With more dependents than this, the first represents them all.
 */
export function downstreamUs(task: Task, tasks: number = policyLimits.lookahead): number {
  if (task.waiters === 0 || tasks < 1) return 0;
  const count = sizeOf(task.dependents);
  if (count === 1 || count > tasks) {
    return task.waiters * shareUs(task, firstOf(task.dependents) as Task, tasks);
  }
  let us = 0;
  for (const next of itemsOf(task.dependents)) us += shareUs(task, next, tasks / count);
  return us;
}

function shareUs(task: Task, next: Task, tasks: number): number {
  if (next.state !== "waiting" || next.constraint !== task.constraint) return 0;
  // Ignore a dependent of unknown duration that waits for several inputs. A guess that is too high would
  // slow the dispatch of all its inputs, and cannot be corrected until they have all run.
  if (next.waitingOn > 1 && !hasDuration(next)) return 0;
  return Math.floor((durationUs(next) + downstreamUs(next, tasks - 1)) / sizeOf(next.dependencies));
}

export const bytesOf = (task: Task): number =>
  task.nbytes >= 0 ? task.nbytes : coreLimits.unknownBytes;

/** Returns the bytes sent with an acme client's task: its own arguments, plus its share of the function's size. */
export function specBytes({ spec, item }: Task): number {
  if (!(spec instanceof Slab)) return 0;
  const { bytes, tasks } = spec.templateAt(item);
  return spec.sizeAt(item) + Math.floor(bytes / tasks);
}

/**
 * Checks whether a task is a root task ("root-ish" in Dask): it has no inputs, or belongs to a large group
 * with very few dependencies.
 */
export function isRoot(state: EngineState, task: Task): boolean {
  if (isSet(task, flag.actor | flag.neverRoot | flag.loose)) return false;
  if (task.dependencies === null || isSet(task, flag.dataProducer)) return true;
  if (task.group.size <= 2 * state.totalThreads) return false;
  let before = 0;
  for (const group of task.group.dependencies) before += group.size;
  const { rootDependencies } = policyLimits;
  return before < rootDependencies && task.group.dependencies.size < rootDependencies;
}

export function inputBytes(task: Task): number {
  let bytes = 0;
  for (const input of itemsOf(task.dependencies)) bytes += bytesOf(input);
  return bytes;
}

/** Estimates a task's net memory growth: its result, minus its share of the inputs released after it. */
export function growthBytes(task: Task): number {
  let bytes = task.group.prefix.resultBytes;
  for (const input of itemsOf(task.dependencies)) bytes -= bytesOf(input) / input.waiters;
  return Math.max(0, Math.floor(bytes));
}

export const latencyUs = policyLimits.latencyMs * 1000;

/** Estimates a value's transfer time between workers, excluding latency. */
export function sendingUs(state: EngineState, value: Task): number {
  const bytes = bytesOf(value);
  const us = (1e6 * bytes) / state.settings.bandwidthBytesPerSecond;
  if (!isSet(value, flag.collection)) return us;
  const { collectionBytesPerSecond, collectionMs } = policyLimits;
  return us + Math.min((1e6 * bytes) / collectionBytesPerSecond, collectionMs * 1000);
}

/** The time to fetch the inputs that a worker lacks. */
export function transferUs(state: EngineState, task: Task, worker: WorkerState): number {
  let us = 0;
  for (const input of itemsOf(task.dependencies)) {
    if (!has(input.whoHas, worker)) us += sendingUs(state, input);
  }
  return us === 0 ? 0 : latencyUs + Math.round(us);
}
