// Rebuilds the state after a scheduler restart. Workers report the results that they hold, and clients
// resubmit their graphs. Client messages are held back during a short "settling" period, so that the
// workers report first and their results are not recomputed.
//
// In order: settling (`beginSettling`, `isSettling`), recording the reported results (`recordRecovered`), and
// matching them to resubmitted tasks (`attachRecovered`, `findTask`). Results that no client claims in time are
// freed by `dropRecovered`.

import { type TaskKey, taskKey, type WireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { UpdateGraph, WorkerRegistration } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { createInMemoryTask } from "../graphs/create-task.js";
import type { WorkerState } from "../model.js";
import { ensureExtras, type Task } from "../model.js";
import { addReplica, setBytes } from "../replicas.js";
import type { EngineState, RecoveredValue, Recovery } from "../state.js";
import { changeState, markTouched } from "../task-states.js";
import { freeKey, type Turn, wakeBy } from "../turn.js";

const recoveryDeadlineMs = ({ state }: Turn): number =>
  state.settings.startedMs + coreLimits.recoveredValuesMs;

/**
 * Starts settling when a peer of an earlier scheduler connects. Does nothing if settling has started
 * before, or if a task has already finished.
 */
export function beginSettling(turn: Turn): void {
  const { recovery, counters } = turn.state;
  if (recovery.settledAtMs > 0 || counters.finished > 0 || turn.nowMs >= recoveryDeadlineMs(turn))
    return;
  recovery.settledAtMs = turn.nowMs + coreLimits.settleMs;
}

/** Checks whether there was an earlier scheduler, whose leases peers may still hold. */
export const hasPredecessor = ({ state }: Turn): boolean =>
  state.settings.succeeds || state.recovery.settledAtMs > 0;

/** Checks whether client messages were still held back in the last step, so that the workload is not known yet. */
export const isHoldingClients = ({ nowMs, recovery }: EngineState): boolean =>
  nowMs < recovery.settledAtMs;

/** Checks whether client messages must still wait, and if so schedules a step for the deadline. */
export function isSettling(turn: Turn): boolean {
  const { recovery, workers } = turn.state;
  const { seenWorkers, workersBefore } = recovery;
  if (!isHoldingClients(turn.state)) return false;
  const allReconnected = workersBefore > 0 && seenWorkers.size >= workersBefore;
  // Also wait for workers that have registered but cannot resume their tasks yet.
  if (
    allReconnected &&
    ![...workers.values()].some((worker) => worker.runningAtRegistration.length > 0)
  ) {
    recovery.settledAtMs = turn.nowMs;
    return false;
  }
  wakeBy(turn, recovery.settledAtMs);
  return true;
}

/**
 * Records the results that a worker computed under an earlier scheduler.
 *
 * @returns the worker's other keys
 */
export function recordRecovered(
  turn: Turn,
  worker: WorkerState,
  { held = new Map(), running = new Map(), workers = 0 }: WorkerRegistration,
): WireKey[] {
  const { recovery, tasks } = turn.state;
  if (turn.nowMs >= recoveryDeadlineMs(turn)) return [...held.keys()];
  const server = worker.serverId ?? worker.address;
  const isNew = !recovery.seenWorkers.has(server);
  recovery.seenWorkers.add(server);
  if (isNew && workers > recovery.workersBefore) recovery.workersBefore = workers;
  if (isNew && held.size + running.size + workers > 0) beginSettling(turn);
  const otherKeys: WireKey[] = [];
  for (const [wire, nbytes] of held) {
    const key = taskKey(wire);
    const isStray = !isNew && !recovery.recovered.has(key);
    if (tasks.get(key) !== undefined || isStray) otherKeys.push(wire);
    else addRecovered(recovery, key, worker, nbytes);
  }
  return otherKeys;
}

function addRecovered(
  { recovered }: Recovery,
  key: TaskKey,
  worker: WorkerState,
  nbytes: number,
): void {
  getOrInsert(recovered, key, () => ({ workers: new Set<WorkerState>(), nbytes })).workers.add(
    worker,
  );
}

/** Frees the recovered results that no client has requested in time. */
export function dropRecovered(turn: Turn): void {
  const { recovery, tasks } = turn.state;
  if (recovery.recovered.size === 0) return;
  if (turn.nowMs < recoveryDeadlineMs(turn)) {
    wakeBy(turn, recoveryDeadlineMs(turn));
    return;
  }
  for (const [key, { workers }] of recovery.recovered) {
    if (tasks.get(key) !== undefined) continue;
    for (const worker of workers) freeKey(turn, worker, key);
  }
  recovery.recovered.clear();
  recovery.seenWorkers.clear();
}

/** Checks whether a connected worker holds a recovered result that has no task yet. */
export const isRecovered = ({ state }: Turn, key: TaskKey): boolean =>
  [...(state.recovery.recovered.get(key)?.workers ?? [])].some(isConnected);

const isConnected = ({ link }: WorkerState): boolean => link >= 0;

function takeRecovered(turn: Turn, key: TaskKey): RecoveredValue | null {
  const { recovered } = turn.state.recovery;
  const recoveredValue = recovered.get(key);
  recovered.delete(key);
  const workers = new Set([...(recoveredValue?.workers ?? [])].filter(isConnected));
  return recoveredValue === undefined || workers.size === 0 ? null : { ...recoveredValue, workers };
}

/** Attaches a recovered result to a resubmitted task. Frees it if a new graph merely reuses the key. */
export function attachRecovered(turn: Turn, task: Task, isResubmitted: boolean): void {
  const recoveredValue = takeRecovered(turn, task.key);
  if (recoveredValue === null) return;
  if (isResubmitted && task.state === "released" && task.extras?.blame == null) {
    changeState(turn.state, task, "memory");
    markTouched(turn, task);
    addRecoveredReplicas(turn, task, recoveredValue);
  } else for (const worker of recoveredValue.workers) freeKey(turn, worker, task.key);
}

/** Looks up a task, creating it if a worker holds a recovered result for its key. */
export function findTask(turn: Turn, key: TaskKey): Task | undefined {
  const existing = turn.state.tasks.get(key);
  if (existing !== undefined || turn.state.recovery.recovered.size === 0) return existing;
  const recoveredValue = takeRecovered(turn, key);
  if (recoveredValue === null) return undefined;
  const task = createInMemoryTask(turn, key);
  addRecoveredReplicas(turn, task, recoveredValue);
  return task;
}

function addRecoveredReplicas(turn: Turn, task: Task, { workers, nbytes }: RecoveredValue): void {
  setBytes(task, nbytes);
  for (const worker of workers) addReplica(turn, task, worker);
}

type Failure = NonNullable<UpdateGraph["failed"]> extends ReadonlyMap<number, infer F> ? F : never;

/** Restores a failure reported by the client, so that the task does not run again. */
export function restoreFailure(task: Task, failure: Failure): void {
  const { exception, traceback, exception_text, traceback_text } = failure;
  const extras = ensureExtras(task);
  extras.blame = task;
  extras.exception = exception;
  extras.traceback = traceback;
  extras.exceptionText = exception_text ?? "";
  extras.tracebackText = traceback_text ?? "";
}
