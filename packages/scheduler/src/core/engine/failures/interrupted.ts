// Handles tasks whose execution was interrupted. Tasks on a lost worker become "suspects" and are retried
// alone, because a crash can only be blamed on a task that was alone in its process. A worker that
// reconnects continues its running tasks, so that hours of work are not repeated elsewhere.
//
// `onWorkerDied` and `onExecutorDied` retry or fail a task. `queueForOwnWorker` and `placeSuspects` find a worker
// for a suspect that cannot get a process to itself. `assignRunningTasks` handles the reconnect.
import { coreLimits } from "../../limits.js";
import { onLoadChanged } from "../../policy/open-workers.js";
import { dispatch } from "../dispatch.js";
import { killedWorker, type LastDeath } from "../errors.js";
import type { WorkerState } from "../model.js";
import { byPriority, ensureExtras, hasFlag, type Task } from "../model.js";
import { requestSteal } from "../steal-requests.js";
import { flag } from "../task-flags.js";
import { enterState, recommend } from "../task-states.js";
import { log, type Turn } from "../turn.js";
import { validWorkers } from "../valid-workers.js";
import { formerWorker, mayContinue } from "./former-runs.js";

/**
 * Retries or fails a task whose worker was lost unexpectedly.
 *
 * @param wasAlone - true if the worker had no other task
 */
export function onWorkerDied(turn: Turn, task: Task, worker: WorkerState, wasAlone: boolean): void {
  const extras = ensureExtras(task);
  const seceded = hasFlag(task, flag.suspect) && task.processing?.longRunning === true;
  if (task.processing?.isolated === true || seceded) {
    // The task ran in its own process or beside other tasks, so it is probably not the cause. Give up only
    // if this keeps happening.
    extras.losses += 1;
    if (extras.losses > coreLimits.isolatedLosses) {
      failSuspect(turn, task, worker);
      return;
    }
  } else if (worker.reservedFor === task || (wasAlone && worker.acme === 0)) {
    extras.deaths += 1;
    if (extras.deaths > turn.state.settings.allowedFailures) {
      failSuspect(turn, task, worker);
      return;
    }
  }
  task.flags |= flag.suspect;
  recommend(turn, task, "released");
}

/** Retries or fails a task whose executor died while the worker survived. */
export function onExecutorDied(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  lastDeath: LastDeath,
): void {
  const extras = ensureExtras(task);
  extras.deaths += 1;
  if (extras.deaths > turn.state.settings.allowedFailures) {
    // The worker keeps the error until the key is freed there.
    extras.erredOn = [...(extras.erredOn ?? []), worker.address];
    failSuspect(turn, task, worker, lastDeath);
    return;
  }
  task.flags |= flag.suspect;
  recommend(turn, task, "released");
}

function failSuspect(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  lastDeath: LastDeath = { death: "gone" },
): void {
  const extras = ensureExtras(task);
  const deaths = extras.deaths + extras.losses;
  extras.blame = task;
  extras.exception = killedWorker(task, worker, deaths, lastDeath);
  extras.exceptionText = String(extras.exception.header.get("message"));
  task.flags &= ~flag.suspect;
  log(turn, { level: "warn", event: "killed-worker", text: extras.exceptionText, key: task.key });
  recommend(turn, task, "erred");
}

/** A suspect that cannot be isolated gets a worker to itself. */
export function queueForOwnWorker(turn: Turn, task: Task): void {
  enterState(turn, task, "queued");
  task.flags |= flag.alone;
  turn.state.isolationQueue.add(task);
}

export function placeSuspects(turn: Turn): void {
  const state = turn.state;
  if (state.isolationQueue.size === 0) return;
  for (const task of [...state.isolationQueue].sort(byPriority)) {
    const worker = dedicatedWorker(turn, task);
    if (worker === null) continue;
    worker.reservedFor = task;
    onLoadChanged(state, worker);
    // Do not wait for seceded tasks, because they may be waiting for this task.
    if (worker.busySlots === 0) dispatch(turn, task, worker);
  }
}

/** Returns the worker already reserved for a suspect, or else the least occupied unreserved worker. */
function dedicatedWorker(turn: Turn, task: Task): WorkerState | null {
  let best: WorkerState | null = null;
  for (const worker of validWorkers(turn.state, task.constraint)) {
    if (worker.reservedFor === task) return worker;
    if (worker.reservedFor !== null) continue;
    if (best === null || worker.occupancyUs < best.occupancyUs) best = worker;
  }
  return best;
}

/** Assigns a reconnected worker the tasks that it is already running, once its status allows that. */
export function assignRunningTasks(turn: Turn, worker: WorkerState): void {
  if (worker.runningAtRegistration.length === 0 || !mayContinue(turn.state, worker)) return;
  const keys = worker.runningAtRegistration;
  worker.runningAtRegistration = [];
  for (const key of keys) {
    const task = turn.state.tasks.get(key);
    if (task !== undefined) assignToFormerWorker(turn, task);
  }
}

/** Sends a ready task to the worker already running it. policy/place.ts handles tasks that become ready later. */
function assignToFormerWorker(turn: Turn, task: Task): void {
  const { state, processing } = task;
  if (state === "queued" || state === "no-worker") {
    const worker = formerWorker(turn, task);
    if (worker !== null) dispatch(turn, task, worker);
  } else if (
    state === "processing" &&
    processing !== null &&
    !processing.started &&
    !processing.longRunning
  ) {
    const worker = formerWorker(turn, task);
    if (worker === null || worker === processing.worker || processing.steal !== null) return;
    if (turn.state.settings.workStealing) requestSteal(turn, task, worker);
  }
}
