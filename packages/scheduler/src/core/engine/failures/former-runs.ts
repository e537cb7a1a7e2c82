// Tracks "former runs": tasks that a worker is already running when it registers, after losing its
// connection or scheduler. The run continues, and its result is kept until the task is assigned to that
// worker again. It is dropped if the task runs elsewhere, if it fails, or if no client requests it in time.
//
// "Run" here means one attempt of a task, not a map's run. `adoptRunningTasks` records the runs at registration.
// Placement asks `formerWorker` where a task is already running, and `adoptRun` reuses its run id at dispatch. The
// remaining handlers deal with runs that end or expire before that.
import { type RunId, type TaskKey, taskKey } from "@acme/protocol";
import type { WorkerRegistration } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { has } from "../collections.js";
import type { WorkerState } from "../model.js";
import { hasFlag, type Task } from "../model.js";
import type { EngineState, FormerRun } from "../state.js";
import { flag } from "../task-flags.js";
import { flushFreed, freeKey, type Turn, wakeBy } from "../turn.js";
import {
  isRunning,
  matchesWorkerNames,
  meetsRestrictions,
  validWorkers,
} from "../valid-workers.js";

export function adoptRunningTasks(
  turn: Turn,
  worker: WorkerState,
  { running = new Map() }: WorkerRegistration,
): void {
  const { formerRuns } = turn.state;
  const untilMs = turn.nowMs + coreLimits.formerRunsMs;
  for (const [wire, runId] of running) {
    const key = taskKey(wire);
    forgetRun(turn, key);
    const runFields = { worker, untilMs, runId: runId as RunId };
    const run = { ...runFields, hasEnded: false, isDropped: false };
    formerRuns.set(key, run);
    if (isAssignedElsewhere(turn, turn.state.tasks.get(key))) dropRun(turn, key, run);
    worker.runningAtRegistration.push(key);
  }
  flushFreed(turn);
}

/** Checks whether the task was sent to another worker, or has ended. */
function isAssignedElsewhere({ state }: Turn, task: Task | undefined): boolean {
  if (task === undefined) return false;
  const hasEnded = task.state === "memory" || task.state === "erred";
  return hasEnded || task.state === "processing" || state.sentAhead.has(task);
}

/**
 * Frees a run on its worker, where it continues without reporting. If the key is assigned again before the
 * run ends, the worker resumes it, so callers must flush the freed keys before any reassignment.
 */
function dropRun(turn: Turn, key: TaskKey, run: FormerRun): void {
  if (run.isDropped) return;
  run.isDropped = true;
  const holdsReplica = has(turn.state.tasks.get(key)?.whoHas ?? null, run.worker);
  if (!holdsReplica) freeKey(turn, run.worker, key);
}

/** Frees a run on its worker, like `dropRun`, and also deletes the scheduler's record of it. */
function forgetRun(turn: Turn, key: TaskKey): void {
  const run = turn.state.formerRuns.get(key);
  if (run === undefined) return;
  dropRun(turn, key, run);
  turn.state.formerRuns.delete(key);
}

/** Returns the worker that is already running the task and may continue it, or null. */
export function formerWorker({ state }: Turn, task: Task): WorkerState | null {
  const worker = state.formerRuns.size === 0 ? undefined : state.formerRuns.get(task.key)?.worker;
  // A worker that is not ready yet gets its tasks later, in `assignRunningTasks`.
  if (worker === undefined || worker.runningAtRegistration.length > 0) return null;
  if (worker.link < 0 || !mayContinue(state, worker)) return null;
  if (worker.reservedFor !== null || hasFlag(task, flag.suspect | flag.actor)) return null;
  const { constraint } = task;
  if (isRunning(worker)) return validWorkers(state, constraint).has(worker) ? worker : null;
  return meetsRestrictions(constraint.spec, worker) && matchesWorkerNames(constraint.spec, worker)
    ? worker
    : null;
}

/** A worker that is draining starts no tasks, but finishes those that it has started. */
export const mayContinue = (state: EngineState, worker: WorkerState): boolean =>
  isRunning(worker) || state.retiring.get(worker)?.drain === true;

/** Whether a worker has runs whose tasks may still be sent to it. */
export function hasFormerRuns({ formerRuns }: EngineState, worker: WorkerState): boolean {
  for (const run of formerRuns.values()) if (run.worker === worker && !run.isDropped) return true;
  return false;
}

/**
 * Resolves a task's former run when the task is sent to a worker. If that worker is running it, the run
 * keeps its id and is not freed, because it may end while the assignment is in transit.
 *
 * @returns the run id to reuse, or null if a new one is needed
 */
export function adoptRun(turn: Turn, key: TaskKey, worker: WorkerState): RunId | null {
  const { formerRuns } = turn.state;
  const run = formerRuns.size === 0 ? undefined : formerRuns.get(key);
  if (run === undefined) return null;
  if (run.worker !== worker) dropRun(turn, key, run);
  if (run.isDropped) flushFreed(turn);
  // Keep the record if its worker is not ready yet, because that worker may still steal the task back.
  if (run.worker === worker || run.worker.runningAtRegistration.length === 0)
    formerRuns.delete(key);
  return run.isDropped ? null : run.runId;
}

/** Records that a former run has finished. Returns true if the result is kept for a later assignment. */
export function onFormerRunFinished(turn: Turn, key: TaskKey, worker: WorkerState): boolean {
  const run = turn.state.formerRuns.get(key);
  if (run?.worker !== worker) return false;
  if (run.isDropped || isAssignedElsewhere(turn, turn.state.tasks.get(key))) {
    turn.state.formerRuns.delete(key);
    return false;
  }
  run.hasEnded = true;
  return true;
}

/** Discards a finished former run when a new graph reuses its key for a different task. */
export function discardFormerResult(turn: Turn, key: TaskKey): void {
  if (turn.state.formerRuns.get(key)?.hasEnded !== true) return;
  forgetRun(turn, key);
  flushFreed(turn);
}

/** Frees a former run that failed before its task was assigned, so that the worker drops the error. */
export function onFormerRunFailed(turn: Turn, key: TaskKey, worker: WorkerState): void {
  if (turn.state.formerRuns.get(key)?.worker !== worker) return;
  forgetRun(turn, key);
  flushFreed(turn);
}

/** Drops the former runs that no client has requested in time. */
export function dropExpiredFormerRuns(turn: Turn): void {
  const { formerRuns } = turn.state;
  if (formerRuns.size === 0) return;
  for (const [key, { untilMs }] of formerRuns) {
    if (untilMs > turn.nowMs) {
      wakeBy(turn, untilMs);
      break;
    }
    forgetRun(turn, key);
  }
  flushFreed(turn);
}
