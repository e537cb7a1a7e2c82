// Read-only queries of a worker's state, for heartbeats, RPCs and debugging. Corresponds to get_metrics and
// get_story in Dask's worker.py.
import { type SchedulerRequest, type TaskKey, type WireKey, workerAddress } from "@acme/protocol";
import { isHead } from "./slots.js";
import { type StoryEntry, storyEntries, type WorkerState } from "./state.js";

type Heartbeat = Extract<SchedulerRequest, { op: "heartbeat_worker" }>;

/** The state that a worker reports when it registers. Empty on the first registration. */
export interface RegistrationView {
  /** Bytes per key held, in memory or on disk. */
  held: Map<WireKey, number>;
  /** The run id of each running task. */
  running: Map<WireKey, number>;
  /** The number of workers at the previous scheduler. */
  workers: number;
}

/** Returns the state to report when registering. */
export function registration(state: WorkerState): RegistrationView {
  const held = new Map<WireKey, number>();
  const running = new Map<WireKey, number>();
  for (const task of state.tasks.values()) {
    if (task.state === "memory") held.set(task.wire, task.nbytes);
    else if (task.state === "executing" || task.state === "long-running") {
      running.set(task.wire, task.runId);
    }
  }
  return { held, running, workers: state.clusterWorkers };
}

/** Keys held, in memory or on disk. */
export function heldKeys(state: WorkerState): WireKey[] {
  const keys: WireKey[] = [];
  for (const task of state.tasks.values()) if (task.state === "memory") keys.push(task.wire);
  return keys;
}

/** Returns the recent transitions of the given keys, or of all keys, oldest first. */
export const story = (state: WorkerState, keys?: ReadonlySet<TaskKey>): StoryEntry[] =>
  storyEntries(state.story, keys);

/** The number of slots that are running a task. */
export const countRunning = ({ slots }: WorkerState): number =>
  slots.reduce((count, { executions }) => count + Math.min(executions.length, 1), 0);

/** Seconds that each running task has run so far. */
export function executingSeconds(state: WorkerState, nowMs: number): Map<WireKey, number> {
  const seconds = new Map<WireKey, number>();
  for (const execution of state.executions.values()) {
    const { task } = execution;
    const isRunning = task.state === "executing" || task.state === "long-running";
    if (isRunning && isHead({ state }, execution)) {
      seconds.set(task.wire, Math.max(0, nowMs - execution.startedMs) / 1_000);
    }
  }
  return seconds;
}

/**
 * The metrics of a heartbeat and of the registration, in dask's names. Fields that dask's
 * scheduler reads are always there.
 */
export function metrics(state: WorkerState): Map<string, unknown> {
  let constrainedCount = 0;
  for (const heap of state.constrained.values()) constrainedCount += heap.size;
  return toMap({
    bandwidth: toMap({ total: 100_000_000, workers: toMap({}), types: toMap({}) }),
    digests_total_since_heartbeat: toMap({}),
    memory: state.processBytes,
    // Reported separately, because schedulers use `memory` to rebalance results.
    ...(state.childrenBytes === 0 ? {} : { children_memory: state.childrenBytes }),
    ...(state.cpuPercent === null ? {} : { cpu: state.cpuPercent }),
    managed_bytes: state.memoryBytes,
    spilled_bytes: toMap({ memory: state.spilledBytes, disk: state.diskBytes }),
    // Use only existing counters, because a heartbeat must not iterate over all tasks.
    task_counts: toMap({
      ready: state.ready.size,
      constrained: constrainedCount,
      loading: state.loading.size,
      executing: state.executions.size,
      missing: state.missing.size,
      error: state.erred.size,
      known: state.tasks.size,
    }),
    transfer: toMap({
      incoming_bytes: state.incomingBytes,
      incoming_count: state.fetches.size,
      incoming_count_total: state.transfers.incoming,
      incoming_bytes_total: state.transfers.incomingBytes,
      outgoing_count: state.servings.size,
      outgoing_count_total: state.transfers.outgoing,
    }),
  });
}

const toMap = (fields: object): Map<string, unknown> => new Map(Object.entries(fields));

/** Builds the heartbeat message. */
export function heartbeat(state: WorkerState, nowMs: number): Heartbeat {
  const message: Heartbeat = {
    op: "heartbeat_worker",
    address: workerAddress(state.options.address),
    now: nowMs / 1_000,
    metrics: metrics(state),
    executing: executingSeconds(state, nowMs),
    extensions: new Map(),
  };
  return state.acme ? { ...message, server_id: state.options.serverId } : message;
}
