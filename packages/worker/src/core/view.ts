// All reads of a worker's state: for heartbeats, rpcs that only look, and people. Changes nothing.
// Corresponds to get_metrics and get_story of dask's worker.py.
import { type SchedulerRequest, type TaskKey, type WireKey, workerAddress } from "@acme/protocol";
import { isHead } from "./slots.js";
import { type StoryEntry, storyOf, type WorkerState } from "./state.js";

type Heartbeat = Extract<SchedulerRequest, { op: "heartbeat_worker" }>;

/** What a worker brings along when it registers; empty at first. */
export interface RegistrationView {
  /** Bytes per key held, in memory or on disk. */
  held: Map<WireKey, number>;
  /** Run id per key that runs. */
  running: Map<WireKey, number>;
  /** A run can be asked for under its run id, as it is. */
  resumes: true;
  /** How many there were at the last scheduler. */
  workers: number;
}

/** What to register with. */
export function registration(state: WorkerState): RegistrationView {
  const held = new Map<WireKey, number>();
  const running = new Map<WireKey, number>();
  for (const task of state.tasks.values()) {
    if (task.state === "memory") held.set(task.wire, task.nbytes);
    else if (task.state === "executing" || task.state === "long-running") {
      running.set(task.wire, task.runId);
    }
  }
  return { held, running, resumes: true, workers: state.workersThere };
}

/** Keys held, in memory or on disk. */
export function heldKeys(state: WorkerState): WireKey[] {
  const keys: WireKey[] = [];
  for (const task of state.tasks.values()) if (task.state === "memory") keys.push(task.wire);
  return keys;
}

/** What happened lately to these keys, or to all; oldest first. */
export const story = (state: WorkerState, keys?: ReadonlySet<TaskKey>): StoryEntry[] =>
  storyOf(state.story, keys);

/** Seconds that each running task has run so far. */
export function executingSeconds(state: WorkerState, nowMs: number): Map<WireKey, number> {
  const seconds = new Map<WireKey, number>();
  for (const execution of state.executions.values()) {
    const { task } = execution;
    const runs = task.state === "executing" || task.state === "long-running";
    if (runs && isHead({ state }, execution)) {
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
  let constrained = 0;
  for (const heap of state.constrained.values()) constrained += heap.size;
  return mapOf({
    bandwidth: mapOf({ total: 100_000_000, workers: mapOf({}), types: mapOf({}) }),
    digests_total_since_heartbeat: mapOf({}),
    memory: state.processBytes,
    // Apart, since schedulers move results between workers by `memory`.
    ...(state.childrenBytes === 0 ? {} : { children_memory: state.childrenBytes }),
    ...(state.cpuPercent === null ? {} : { cpu: state.cpuPercent }),
    managed_bytes: state.memoryBytes,
    spilled_bytes: mapOf({ memory: state.spilledBytes, disk: state.diskBytes }),
    // Kept counters only: a heartbeat must not count tasks.
    task_counts: mapOf({
      ready: state.ready.size,
      constrained,
      loading: state.loading.size,
      executing: state.executions.size,
      missing: state.missing.size,
      error: state.erred.size,
      known: state.tasks.size,
    }),
    transfer: mapOf({
      incoming_bytes: state.incomingBytes,
      incoming_count: state.fetches.size,
      incoming_count_total: state.transfers.incoming,
      incoming_bytes_total: state.transfers.incomingBytes,
      outgoing_count: state.servings.size,
      outgoing_count_total: state.transfers.outgoing,
    }),
  });
}

const mapOf = (fields: object): Map<string, unknown> => new Map(Object.entries(fields));

/** The heartbeat as it is sent. */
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
