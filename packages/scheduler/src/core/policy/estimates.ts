// Estimates a task's duration, memory use and input transfer time. As in Dask, durations are moving
// averages per key prefix.
//
// In order: durations (`durationUs`), sizes and the test for root tasks (`isRoot`), and transfer times
// (`transferUs`). Names that end in `Us` are in microseconds.
import { firstItem, has, itemsOf, sizeOf } from "../engine/collections.js";
import { Slab } from "../engine/graphs/run-specs.js";
import type { WorkerState } from "../engine/model.js";
import { hasFlag, type Task, type TaskPrefix } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { flag } from "../engine/task-flags.js";
import { coreLimits } from "../limits.js";
import { policyLimits } from "./limits.js";

/** Updates a prefix's average duration with a finished task's measured time. */
export function updateDuration(task: Task, startstops: readonly ReadonlyMap<string, unknown>[]) {
  const { prefix } = task.group;
  const weight = policyLimits.durationWeight;
  for (const span of startstops) {
    const seconds = Number(span.get("stop")) - Number(span.get("start"));
    if (span.get("action") !== "compute" || !Number.isFinite(seconds)) continue;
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
  task.group.prefix.resultBytes = resultSizeBytes(task);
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
 * @param lookahead - the lookahead budget. With more dependents than this, the first represents them all.
 */
export function downstreamUs(task: Task, lookahead: number = policyLimits.lookahead): number {
  if (task.waiters === 0 || lookahead < 1) return 0;
  const count = sizeOf(task.dependents);
  if (count === 1 || count > lookahead) {
    return task.waiters * dependentShareUs(task, firstItem(task.dependents) as Task, lookahead);
  }
  let us = 0;
  for (const dependent of itemsOf(task.dependents))
    us += dependentShareUs(task, dependent, lookahead / count);
  return us;
}

function dependentShareUs(task: Task, dependent: Task, lookahead: number): number {
  if (dependent.state !== "waiting" || dependent.constraint !== task.constraint) return 0;
  // Ignore a dependent of unknown duration that waits for several inputs. A guess that is too high would
  // slow the dispatch of all its inputs, and cannot be corrected until they have all run.
  if (dependent.waitingOn > 1 && !hasDuration(dependent)) return 0;
  return Math.floor(
    (durationUs(dependent) + downstreamUs(dependent, lookahead - 1)) /
      sizeOf(dependent.dependencies),
  );
}

export const resultSizeBytes = (task: Task): number =>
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
  if (hasFlag(task, flag.actor | flag.neverRoot | flag.loose)) return false;
  if (task.dependencies === null || hasFlag(task, flag.dataProducer)) return true;
  if (task.group.size <= 2 * state.totalThreads) return false;
  let dependencyCount = 0;
  for (const group of task.group.dependencies) dependencyCount += group.size;
  const { rootDependencies } = policyLimits;
  return dependencyCount < rootDependencies && task.group.dependencies.size < rootDependencies;
}

export function inputBytes(task: Task): number {
  let bytes = 0;
  for (const input of itemsOf(task.dependencies)) bytes += resultSizeBytes(input);
  return bytes;
}

/** Estimates a task's net memory growth: its result, minus its share of the inputs released after it. */
export function growthBytes(task: Task): number {
  let bytes = task.group.prefix.resultBytes;
  for (const input of itemsOf(task.dependencies)) bytes -= resultSizeBytes(input) / input.waiters;
  return Math.max(0, Math.floor(bytes));
}

export const latencyUs = policyLimits.latencyMs * 1000;

/** Estimates a value's transfer time between workers, excluding latency. */
export function sendingUs(state: EngineState, value: Task): number {
  const bytes = resultSizeBytes(value);
  const us = (1e6 * bytes) / state.settings.bandwidthBytesPerSecond;
  if (!hasFlag(value, flag.collection)) return us;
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
