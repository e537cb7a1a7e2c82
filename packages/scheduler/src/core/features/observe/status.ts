// Builds the summaries that the dashboard and cluster managers poll every second: totals, functions,
// workers and recent log lines. They use counters instead of iterating over tasks, and long lists are
// truncated.
//
// `identity` answers Dask's request of that name, `status` serves the dashboard, and `workerSummaries` serves
// cluster managers.

import { isInternalKey, LongValue } from "@acme/protocol";
import type { Status as DashboardStatus, WorkerStatus, Workers } from "@acme/protocol/dashboard";
import type { Task, TaskPrefix, WorkerState } from "../../engine/model.js";
import { expectedWorkers } from "../../engine/restrictions.js";
import { countsByStateName, type EngineState } from "../../engine/state.js";
import { coreLimits } from "../../limits.js";
import type { Shuffles } from "../python/shuffle-layout.js";
import { listShuffles, type ShuffleStatus } from "../python/shuffle-runs.js";
import { type Activities, countRemainingCalls, readNumber, residentBytes } from "./activities.js";
import type { Outcomes } from "./outcomes.js";
import { countUnfinished, longestRuns, timeLeftMs } from "./running.js";
import type { Timeline } from "./timeline.js";

/** The scheduler's address and service ports, supplied by its server. */
export interface SchedulerAddress {
  address: string;
  services?: Record<string, number>;
}

/** dask's description of one worker. */
export function workerIdentity(worker: WorkerState): Map<string, unknown> {
  const identity = new Map<string, unknown>([
    ["type", "Worker"],
    ["id", worker.name],
    ["host", worker.host],
    ["resources", worker.resources],
    ["local_directory", worker.details.get("local_directory") ?? ""],
    ["name", worker.name],
    ["nthreads", worker.nthreads],
    ["memory_limit", worker.memoryLimitBytes],
    ["last_seen", worker.lastSeenMs / 1000],
    ["services", worker.details.get("services") ?? {}],
    ["metrics", worker.metrics],
    ["status", worker.leaving ? "closing_gracefully" : worker.status],
    ["nanny", worker.nanny],
  ]);
  for (const [name, value] of worker.extra) if (!identity.has(name)) identity.set(name, value);
  return identity;
}

/** Returns Dask's description of the cluster, with the first `maxWorkers` workers (−1 for all). */
export function identity(state: EngineState, location: SchedulerAddress, maxWorkers = -1) {
  const workers = new Map<string, Map<string, unknown>>();
  let memory = 0;
  for (const worker of state.workers.values()) memory += worker.memoryLimitBytes ?? 0;
  for (const worker of state.workers.values()) {
    if (maxWorkers >= 0 && workers.size >= maxWorkers) break;
    workers.set(worker.address, workerIdentity(worker));
  }
  const { queued, "no-worker": noWorker } = state.counters.states;
  return {
    type: "Scheduler",
    id: state.settings.id,
    address: location.address,
    services: location.services ?? {},
    started: state.settings.startedMs / 1000,
    n_workers: state.workers.size,
    total_threads: state.totalThreads,
    total_memory: memory,
    workers,
    /** For acme peers. `waiting` counts ready tasks that have no worker yet. */
    acme: { waiting: queued + noWorker, expected: expectedWorkers(state) },
  };
}

/** Returns the tasks' keys as a lazily encoded list. */
export const lazyKeyList = (tasks: Iterable<Task>): LongValue =>
  LongValue.list(tasks, (task) => task.wire);

type State = EngineState & {
  shuffles: Shuffles;
  activities: Activities;
  timeline: Timeline;
  outcomes: Outcomes;
};

/** The status without the current time and the scheduler's own load, which the HTTP handler adds. */
export interface Status extends Omit<DashboardStatus, "atMs" | "loop"> {
  /** The active P2P shuffles, truncated to the same length as the worker list. */
  readonly shuffles: readonly ShuffleStatus[];
}

export function status(state: State): Status {
  const { workers, memory, busyThreads } = summarizeWorkers(state);
  const { notices } = coreLimits;
  return {
    id: state.settings.id,
    startedMs: state.settings.startedMs,
    clients: state.clients.size,
    threads: state.totalThreads,
    busyThreads,
    workerCount: state.workers.size,
    tasks: state.counters.states,
    ended: { finished: state.counters.finished, erred: state.counters.erred },
    timeLeftMs: timeLeftMs(state),
    memory,
    ...summarizeFunctions(state),
    outcomes: [...state.outcomes.functions]
      .slice(-coreLimits.statusFunctions)
      .map(([name, counts]) => ({ name: name.slice(0, coreLimits.statusText), ...counts })),
    longest: longestRuns(state),
    workers,
    maps: Array.from(state.activities.maps.values(), (map) => map.status).reverse(),
    jobs: [...state.activities.jobs.values()].flat(),
    shuffles: listShuffles(state, coreLimits.statusWorkers),
    notices: state.notices
      .slice(-notices)
      .reverse()
      .map((notice) => ({ ...notice, text: notice.text.slice(0, coreLimits.statusText) })),
  };
}

/** Summarizes functions, ordered by unfinished tasks and then by total tasks. */
function summarizeFunctions(state: State): Pick<Status, "functions" | "functionCount" | "totals"> {
  const { done, failed, skipped, reused, functions } = state.outcomes;
  const calls = countRemainingCalls(state.activities, state.nowMs);
  const unfinishedCount = (prefix: TaskPrefix) =>
    Math.max(countUnfinished(prefix), calls.get(prefix.name) ?? 0);
  const livePrefixes = [...state.prefixes.values()].filter(
    ({ size, name }) => size > 0 && !isInternalKey(name),
  );
  livePrefixes.sort(
    (a, b) =>
      countUnfinished(b) - countUnfinished(a) || b.size - a.size || (a.name < b.name ? -1 : 1),
  );
  return {
    totals: {
      done,
      failed,
      skipped,
      reused,
      open: livePrefixes.reduce((sum, prefix) => sum + unfinishedCount(prefix), 0),
    },
    functionCount: livePrefixes.length,
    functions: livePrefixes.slice(0, coreLimits.statusFunctions).map((prefix) => {
      const mapCounts = calls.has(prefix.name) ? functions.get(prefix.name) : undefined;
      const open = unfinishedCount(prefix);
      const taskMs = prefix.durationUs < 0 ? null : prefix.durationUs / 1000;
      return {
        name: prefix.name.slice(0, coreLimits.statusText),
        states: countsByStateName(prefix.states),
        made: mapCounts === undefined ? prefix.created : mapCounts.done + mapCounts.failed + open,
        failed: (mapCounts ?? prefix).failed,
        open,
        // One task of a map may run many calls.
        durationMs: mapCounts?.map?.callMs ?? taskMs,
      };
    }),
  };
}

function summarizeWorkers(state: EngineState): Pick<Status, "workers" | "memory" | "busyThreads"> {
  const memory: { -readonly [K in keyof Status["memory"]]: Status["memory"][K] } = {
    usedBytes: 0,
    heldBytes: 0,
    spilledBytes: 0,
    limitBytes: 0,
  };
  const workers: WorkerStatus[] = [];
  let busyThreads = 0;
  for (const worker of state.workers.values()) {
    const summary = workerStatus(worker);
    busyThreads += Math.min(worker.nthreads, worker.busySlots);
    memory.usedBytes += summary.memoryBytes ?? 0;
    memory.heldBytes += summary.heldBytes;
    memory.spilledBytes += summary.spilledBytes;
    // If any worker has no limit, a total would be meaningless.
    if (summary.memoryLimitBytes === null) memory.limitBytes = null;
    else if (memory.limitBytes !== null) memory.limitBytes += summary.memoryLimitBytes;
    if (workers.length < coreLimits.statusWorkers) workers.push(summary);
  }
  return { workers, memory, busyThreads };
}

export const allWorkers = (state: EngineState): Workers => ({
  workers: Array.from(state.workers.values(), workerStatus),
});

export function workerStatus(worker: WorkerState): WorkerStatus {
  const { metrics } = worker;
  const counts = metrics.get("task_counts");
  return {
    address: worker.address,
    name: String(worker.name).slice(0, coreLimits.statusText),
    status: worker.leaving ? "closing_gracefully" : worker.status,
    threads: worker.nthreads,
    processing: worker.processing.size,
    executing: readNumber(counts, "executing") ?? 0,
    ready: readNumber(counts, "ready") ?? 0,
    cpuPercent: readNumber(metrics, "cpu"),
    memoryBytes: residentBytes(worker),
    memoryLimitBytes: worker.memoryLimitBytes === 0 ? null : worker.memoryLimitBytes,
    heldBytes: worker.heldBytes,
    spilledBytes: readNumber(metrics.get("spilled_bytes"), "disk") ?? 0,
    lastSeenMs: worker.lastSeenMs,
  };
}

/** Address, name, status, seconds of work under way, bytes held. */
type WorkerSummaryRow = [string, string, string, number, number];

export interface WorkerSummaries {
  /** Changes when a worker joins, leaves or changes status, but not when its load changes. */
  version: string;
  /** Null if the caller's version is still current. */
  workers: WorkerSummaryRow[] | null;
  /** A lower estimate of the shortest waiting task's duration, in seconds. */
  next_task: number;
}

export function workerSummaries(state: EngineState, since?: string): WorkerSummaries {
  const { id, incarnation } = state.settings;
  const version = `${id} ${incarnation} ${state.workersVersion}`;
  const next_task = nextTaskUs(state) / 1e6;
  if (since === version) return { version, workers: null, next_task };
  const workers = Array.from(state.workers.values(), (worker): WorkerSummaryRow => {
    const { address, name, leaving, status, occupancyUs, heldBytes } = worker;
    const { isSelfInitiated, drain } = state.retiring.get(worker) ?? {};
    // `finishing`: the worker has been warned of the time limit of its job.
    const reportedStatus =
      isSelfInitiated && drain ? "finishing" : leaving ? "closing_gracefully" : status;
    return [address, String(name), reportedStatus, occupancyUs / 1e6, heldBytes];
  });
  return { version, workers, next_task };
}

/** Returns 0 if no task waits. A function without a finished task uses its running time so far. */
function nextTaskUs({ prefixes }: EngineState): number {
  let shortestUs = Number.POSITIVE_INFINITY;
  for (const { unassigned, durationUs, runningUs } of prefixes.values()) {
    if ([...unassigned.values()].every((count) => count === 0)) continue;
    shortestUs = Math.min(shortestUs, durationUs < 0 ? runningUs : durationUs);
  }
  return Number.isFinite(shortestUs) ? shortestUs : 0;
}
