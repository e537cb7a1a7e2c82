// What the scheduler expects of a task: its duration, its size, and the time to fetch its inputs.
// Durations are moving averages per prefix, as dask keeps them.
import { each, firstOf, has, sizeOf } from "../engine/collections.js";
import { flag, isSet, type Task, type TaskPrefix, type WorkerState } from "../engine/model.js";
import { Slab } from "../engine/run-specs.js";
import type { EngineState } from "../engine/state.js";
import { coreLimits } from "../limits.js";
import { policyLimits } from "./limits.js";

/** Takes the measured times of a finished task into the average of its prefix. */
export function learnDuration(task: Task, startstops: readonly ReadonlyMap<string, unknown>[]) {
  const { prefix } = task.group;
  const weight = policyLimits.durationWeight;
  for (const one of startstops) {
    const seconds = Number(one.get("stop")) - Number(one.get("start"));
    if (one.get("action") !== "compute" || !Number.isFinite(seconds)) continue;
    const [oldUs, newUs] = [prefix.durationUs, reportedUs(seconds)];
    prefix.durationUs = oldUs < 0 ? newUs : Math.round(weight * newUs + (1 - weight) * oldUs);
  }
}

/** A time that a worker reports, in whole microseconds. A clock that went back counts as no time. */
export const reportedUs = (seconds: number): number =>
  seconds > 0 ? Math.min(Math.round(seconds * 1e6), coreLimits.longestDurationMs * 1000) : 0;

/** Types that dask's `serialize` takes apart; their subclasses it pickles whole. */
const collectionTypes: ReadonlySet<string> = new Set(["dict", "list", "set", "tuple"]);

/** A task has finished with a result of this type: others of its prefix are expected to do the same. */
export function learnResult(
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

export const isKnown = (task: Task): boolean => task.group.prefix.durationUs >= 0;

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
 * @param tasks - how many are looked at; of more dependents than that, one stands for all
 */
export function followingUs(task: Task, tasks: number = policyLimits.lookahead): number {
  if (task.waiters === 0 || tasks < 1) return 0;
  const count = sizeOf(task.dependents);
  if (count === 1 || count > tasks) {
    return task.waiters * shareUs(task, firstOf(task.dependents) as Task, tasks);
  }
  let us = 0;
  for (const next of each(task.dependents)) us += shareUs(task, next, tasks / count);
  return us;
}

function shareUs(task: Task, next: Task, tasks: number): number {
  if (next.state !== "waiting" || next.constraint !== task.constraint) return 0;
  // Behind a barrier, a guess would hold back all short tasks before it could be corrected.
  if (next.waitingOn > 1 && !isKnown(next)) return 0;
  return Math.floor((durationUs(next) + followingUs(next, tasks - 1)) / sizeOf(next.dependencies));
}

export const bytesOf = (task: Task): number =>
  task.nbytes >= 0 ? task.nbytes : coreLimits.unknownBytes;

/** What a task of our clients takes along to a worker: its arguments, and its share of its template. */
export function specBytes({ spec, item }: Task): number {
  if (!(spec instanceof Slab)) return 0;
  const { bytes, tasks } = spec.templateAt(item);
  return spec.sizeAt(item) + Math.floor(bytes / tasks);
}

/**
 * Whether a task starts a computation: it has no inputs, or is one of many with hardly anything before
 * them. Dask calls such tasks root-ish.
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
  for (const input of each(task.dependencies)) bytes += bytesOf(input);
  return bytes;
}

/** The memory that a task's result takes beyond its share of the inputs, which are released after it. */
export function growthBytes(task: Task): number {
  let bytes = task.group.prefix.resultBytes;
  for (const input of each(task.dependencies)) bytes -= bytesOf(input) / input.waiters;
  return Math.max(0, Math.floor(bytes));
}

export const latencyUs = policyLimits.latencyMs * 1000;

/** The time that a value takes from one worker to another, without the latency. */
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
  for (const input of each(task.dependencies)) {
    if (!has(input.whoHas, worker)) us += sendingUs(state, input);
  }
  return us === 0 ? 0 : latencyUs + Math.round(us);
}
