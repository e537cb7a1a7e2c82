// Read-only queries of the scheduler's state, for RPC, HTTP and logs. Results are wire values in Dask's
// formats.
//
// Code outside core/ reads the state through this file. The short queries are defined here, many under the name of
// the Dask request that they answer. Longer ones, such as the dashboard's, are re-exported at the end.

import {
  LongValue,
  type Pickled,
  type TaskKey,
  taskKey,
  type WireKey,
  wireKey,
} from "@acme/protocol";
import type { Failures } from "@acme/protocol/dashboard";
import { addTo } from "@acme/runtime/values";
import { itemsOf } from "./engine/collections.js";
import { Slab } from "./engine/graphs/run-specs.js";
import type { Task, WorkerState } from "./engine/model.js";
import { lastTransitionMs, type Notice, storyEntries } from "./engine/state.js";
import { stateCode, type TaskStateName } from "./engine/task-flags.js";
import { isRunning, resolveWorkers } from "./engine/valid-workers.js";
import { holderAddresses } from "./features/observe/explain.js";
import { isUserTask } from "./features/observe/outcomes.js";
import { queryRuns, type StreamQuery } from "./features/observe/run-records.js";
import { lazyKeyList } from "./features/observe/status.js";
import type { SchedulerState } from "./features/scheduler-state.js";
import { coreLimits } from "./limits.js";

/** Checks whether clients hold leases that a successor scheduler must respect. */
export const locksAreHeld = ({ extensions: { leased, semaphores } }: SchedulerState): boolean =>
  leased.size > 0 ||
  [...semaphores.values()].some(({ maxLeases, leases }) => maxLeases === null && leases.size > 0);

/** Returns the addresses of the workers that hold a key, if any. */
export function keyHolders(state: SchedulerState, key: TaskKey): string[] {
  const task = state.tasks.get(key);
  return task === undefined ? [] : holderAddresses(task);
}

/** Returns a value's size in bytes, or 0 if unknown. */
export const valueBytes = (state: SchedulerState, key: TaskKey): number =>
  Math.max(state.tasks.get(key)?.nbytes ?? 0, 0);

/** Returns {key: [address]}. */
export function whoHas(state: SchedulerState, keys?: readonly WireKey[]): LongValue {
  if (keys !== undefined) {
    const byKey = new Map(keys.map((key) => [taskKey(key), key]));
    return LongValue.map(byKey, ([key, wire]) => [wire, keyHolders(state, key)]);
  }
  return LongValue.map(state.tasks.values(), (task) => [wireKey(task.key), holderAddresses(task)]);
}

/** Returns {address: [key]} for stored results. */
export function hasWhat(
  state: SchedulerState,
  workers?: readonly string[],
): Map<string, LongValue> {
  return perWorker(state, workers, ({ hasWhat }) => lazyKeyList(hasWhat));
}

/** Returns {address: [key]} for assigned tasks. */
export function processing(
  state: SchedulerState,
  workers?: readonly string[],
): Map<string, LongValue> {
  return perWorker(state, workers, ({ processing }) => lazyKeyList(processing));
}

/** Returns {address: threads}. */
export function ncores(state: SchedulerState, workers?: readonly string[]): Map<string, number> {
  return perWorker(state, workers, (worker) => worker.nthreads);
}

/** Returns {address: threads} for the workers that accept work. */
export function ncoresRunning(
  state: SchedulerState,
  workers?: readonly string[],
  lang?: string,
): Map<string, number> {
  const threadCounts = ncores(state, workers);
  for (const worker of state.workers.values()) {
    const matchesLang = lang === undefined || worker.lang === lang;
    if (!isRunning(worker) || !matchesLang) threadCounts.delete(worker.address);
  }
  return threadCounts;
}

export { sharedPackages as pythonPackages } from "./engine/peers/versions.js";
export { resolveWorkers } from "./engine/valid-workers.js";

function perWorker<T>(
  state: SchedulerState,
  workerNames: readonly string[] | undefined,
  read: (worker: WorkerState) => T,
): Map<string, T> {
  const byAddress = new Map<string, T>();
  for (const worker of workerNames === undefined
    ? state.workers.values()
    : resolveWorkers(state, workerNames)) {
    byAddress.set(worker.address, read(worker));
  }
  return byAddress;
}

/** Returns the sizes of results as {key: bytes}, or as {prefix: bytes} with `summary`. */
export function nbytes(
  state: SchedulerState,
  keys?: readonly WireKey[],
  summary = false,
): Map<string, number> | LongValue {
  const requested = keys && new Set(keys.map((key) => state.tasks.get(taskKey(key))));
  const sizedTasks = withKnownSize(requested ?? state.tasks.values());
  // A task may be released while the reply is being encoded, so clamp its size to 0.
  if (!summary)
    return LongValue.map(sizedTasks, (task) => [wireKey(task.key), Math.max(0, task.nbytes)]);
  const sums = new Map<string, number>();
  for (const task of sizedTasks) {
    const { name } = task.group.prefix;
    sums.set(name, (sums.get(name) ?? 0) + task.nbytes);
  }
  return sums;
}

function* withKnownSize(tasks: Iterable<Task | undefined>): Generator<Task> {
  for (const task of tasks) if (task !== undefined && task.nbytes >= 0) yield task;
}

/** Returns {key: state}, with nil for unknown keys. */
export function taskStatus(
  state: SchedulerState,
  keys: readonly WireKey[],
): Map<WireKey, TaskStateName | null> {
  return new Map(keys.map((key) => [key, state.tasks.get(taskKey(key))?.state ?? null]));
}

/** dask's story rows: [key, from, to, {}, stimulus, seconds] */
export function getStory(state: SchedulerState, keysOrStimuli: readonly WireKey[]): unknown[] {
  const filter = new Set(keysOrStimuli.map((key) => taskKey(key) as string));
  return storyEntries(state.story, filter).map((entry) => [
    wireKey(entry.key),
    entry.from,
    entry.to,
    {},
    entry.stimulusId,
    entry.atMs / 1000,
  ]);
}

/** Returns a topic's events as [[seconds, message]]. */
export function events(state: SchedulerState, topic: string): LongValue {
  return LongValue.list(state.topics.events.get(topic) ?? [], (event) => event);
}

/** Returns {topic: [[seconds, message]]}. */
export function allEvents(state: SchedulerState): Map<string, LongValue> {
  const topics = state.topics.events.keys();
  return new Map(Array.from(topics, (topic) => [topic, events(state, topic)]));
}

/** The latest lines of the log, oldest first. */
export function notices(
  state: SchedulerState,
  count: number = coreLimits.maxNotices,
): readonly Notice[] {
  // 0 means all, as in dask.
  return state.notices.slice(-count);
}

/** Returns the recorded runs that match a query. */
export function taskStream(state: SchedulerState, query: StreamQuery): LongValue {
  return queryRuns(state.taskStream, query);
}

const prefixStates = ["memory", "erred", "released", "processing", "waiting"] as const;

/** Returns {prefix: {state: count}} for the prefixes that have tasks. */
export function taskPrefixStates(state: SchedulerState): Map<string, Record<string, number>> {
  const byPrefix = new Map<string, Record<string, number>>();
  for (const { name, states } of state.prefixes.values()) {
    const counts = prefixStates.map((one) => [one, states[stateCode(one)] as number] as const);
    if (counts.some(([, count]) => count > 0)) byPrefix.set(name, Object.fromEntries(counts));
  }
  return byPrefix;
}

/** Tasks that failed, latest first. */
export function failures(state: SchedulerState, withCalls = false): Failures {
  const { count, latest } = state.failures;
  const userTasks = latest.filter(({ key }) => isUserTask(key)).slice(-coreLimits.maxFailures);
  const tasks = { count, failures: userTasks.reverse(), callCount: state.outcomes.failedCalls };
  if (!withCalls) return tasks;
  const calls = Array.from(state.activities.maps, ([map, trackedMap]) => {
    return { map, failures: [...trackedMap.failures.values()] };
  });
  return { ...tasks, calls };
}

/** Checks whether any task is running or ready, or any client work is still queued. */
export function hasWork({ counters, backlog, pythonRequests }: SchedulerState): boolean {
  const { queued, processing, "no-worker": noWorker } = counters.states;
  return queued + processing + noWorker + backlog.size + pythonRequests.open.size > 0;
}

/** Returns when the scheduler became idle, in seconds since the epoch, or null if it is busy. */
export function idleSince(state: SchedulerState): number | null {
  if (hasWork(state)) return null;
  return (lastTransitionMs(state.story) ?? state.settings.startedMs) / 1000;
}

/** Returns {address: keys} for the running tasks among these keys and their dependencies. */
export function runningByWorker(
  state: SchedulerState,
  keys: readonly WireKey[],
): Map<string, WireKey[]> {
  const seen = new Set<Task>();
  const running = new Map<string, WireKey[]>();
  const stack = keys.flatMap((key) => state.tasks.get(taskKey(key)) ?? []);
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (seen.has(task)) continue;
    seen.add(task);
    if (task.state === "waiting") for (const input of itemsOf(task.dependencies)) stack.push(input);
    if (task.processing === null) continue;
    const { address } = task.processing.worker;
    addTo(running, address, task.wire);
  }
  return running;
}

/** Returns a Python client's pickled run spec, or null if the task is unknown or came from an acme client. */
export function runSpec(state: SchedulerState, key: TaskKey): Pickled | null {
  const task = state.tasks.get(key);
  return task?.spec == null || task.spec instanceof Slab ? null : task.spec.payload(task.item);
}

/** Returns the key of the task that caused one of these keys to fail, or null. */
export function errorCause(state: SchedulerState, keys: readonly WireKey[]): WireKey | null {
  for (const key of keys) {
    const task = state.tasks.get(taskKey(key));
    if (task?.state === "erred") return (task.extras?.blame ?? task).wire;
  }
  return null;
}

export { isHoldingClients } from "./engine/failures/recovery.js";
export { getMetadata } from "./features/coordination/metadata.js";
export { parseDisplayedKey, taskDetails, workerDetails } from "./features/observe/details.js";
export { dump, explain } from "./features/observe/explain.js";
export { graphView } from "./features/observe/graph-view.js";
export { clusterHistory } from "./features/observe/history.js";
export { longestCalls, runningTasks } from "./features/observe/running.js";
export {
  allWorkers,
  identity,
  type SchedulerAddress,
  type Status,
  status,
  type WorkerSummaries,
  workerIdentity,
  workerSummaries,
} from "./features/observe/status.js";
export {
  type BarQuery,
  keyOfBar,
  type TimelineQuery,
  type TimelineView,
  timelineSince,
  timelineView,
} from "./features/observe/timeline-view.js";
export {
  adaptiveTarget,
  type CloseOptions,
  pickledKeyError,
  type TargetOptions,
  workersToClose,
} from "./features/workers/adaptive.js";
