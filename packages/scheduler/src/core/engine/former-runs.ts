// What a worker runs when it registers: it has lost its connection, or its scheduler. Such a run goes on, and
// its result waits there, until its task is sent to that worker again. The worker is told to drop it when the
// task runs elsewhere, when the run has failed, or when nobody has asked in time.
import { type RunId, type TaskKey, taskKey } from "@acme/protocol";
import type { WorkerRegistration } from "../events.js";
import { coreLimits } from "../limits.js";
import { has } from "./collections.js";
import { flag, isSet, type Task, type WorkerState } from "./model.js";
import type { EngineState, FormerRun } from "./state.js";
import { flushFreed, freeKey, type Turn, wakeBy } from "./turn.js";
import { fits, isNamed, isRunning, validWorkers } from "./valid-workers.js";

export function bringRuns(
  turn: Turn,
  worker: WorkerState,
  { running = new Map(), resumes = false }: WorkerRegistration,
): void {
  const { formerRuns } = turn.state;
  const untilMs = turn.nowMs + coreLimits.formerRunsMs;
  for (const [wire, runId] of running) {
    const key = taskKey(wire);
    forget(turn, key);
    const known = { worker, untilMs, runId: runId as RunId, resumes };
    const run = { ...known, hasEnded: false, isDropped: false };
    formerRuns.set(key, run);
    if (isElsewhere(turn, turn.state.tasks.get(key))) drop(turn, key, run);
    worker.broughtRuns.push(key);
  }
  flushFreed(turn);
}

/** The task was sent to another worker, or is over. */
function isElsewhere({ state }: Turn, task: Task | undefined): boolean {
  if (task === undefined) return false;
  const isOver = task.state === "memory" || task.state === "erred";
  return isOver || task.state === "processing" || state.ahead.has(task);
}

/**
 * The run goes on silently. A key that comes again after that is the same run, unless it has ended; so callers
 * flush before it can.
 */
function drop(turn: Turn, key: TaskKey, run: FormerRun): void {
  if (run.isDropped) return;
  run.isDropped = true;
  const isCopy = has(turn.state.tasks.get(key)?.whoHas ?? null, run.worker);
  if (!isCopy) freeKey(turn, run.worker, key);
}

function forget(turn: Turn, key: TaskKey): void {
  const run = turn.state.formerRuns.get(key);
  if (run === undefined) return;
  drop(turn, key, run);
  turn.state.formerRuns.delete(key);
}

/** Who has begun the task already and may go on. */
export function formerWorker({ state }: Turn, task: Task): WorkerState | null {
  const worker = state.formerRuns.size === 0 ? undefined : state.formerRuns.get(task.key)?.worker;
  // One that is not ready yet will be asked when it is.
  if (worker === undefined || worker.broughtRuns.length > 0) return null;
  if (worker.link < 0 || !mayContinue(state, worker)) return null;
  if (worker.reservedFor !== null || isSet(task, flag.suspect | flag.actor)) return null;
  const { constraint } = task;
  if (isRunning(worker)) return validWorkers(state, constraint).has(worker) ? worker : null;
  return fits(constraint.spec, worker) && isNamed(constraint.spec, worker) ? worker : null;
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
 * The task is sent to a worker. One that has begun it keeps its run id and is not told to drop anything: the
 * run may end while the order is on its way.
 *
 * @returns null if it needs a new run id
 */
export function adoptRun(turn: Turn, key: TaskKey, worker: WorkerState): RunId | null {
  const { formerRuns } = turn.state;
  const run = formerRuns.size === 0 ? undefined : formerRuns.get(key);
  if (run === undefined) return null;
  // A worker of any release answers an order with the result that it has.
  if (run.worker !== worker || !(run.resumes || run.hasEnded)) drop(turn, key, run);
  if (run.isDropped) flushFreed(turn);
  // A worker that does not accept work yet may still take its task from the other one.
  if (run.worker === worker || run.worker.broughtRuns.length === 0) formerRuns.delete(key);
  return run.isDropped ? null : run.runId;
}

/** A worker has a result. @returns whether it keeps it, because its task is yet to be sent there */
export function endedEarly(turn: Turn, key: TaskKey, worker: WorkerState): boolean {
  const run = turn.state.formerRuns.get(key);
  if (run?.worker !== worker) return false;
  if (run.isDropped || isElsewhere(turn, turn.state.tasks.get(key))) {
    turn.state.formerRuns.delete(key);
    return false;
  }
  run.hasEnded = true;
  return true;
}

/** A graph that is sent for the first time has this key: what ended early was another task. */
export function disownResult(turn: Turn, key: TaskKey): void {
  if (turn.state.formerRuns.get(key)?.hasEnded !== true) return;
  forget(turn, key);
  flushFreed(turn);
}

/** A run has failed before its task was sent there: the worker need not remember why. */
export function failedEarly(turn: Turn, key: TaskKey, worker: WorkerState): void {
  if (turn.state.formerRuns.get(key)?.worker !== worker) return;
  forget(turn, key);
  flushFreed(turn);
}

/** Nobody has asked for them in time. */
export function dropFormerRuns(turn: Turn): void {
  const { formerRuns } = turn.state;
  if (formerRuns.size === 0) return;
  for (const [key, { untilMs }] of formerRuns) {
    if (untilMs > turn.nowMs) {
      wakeBy(turn, untilMs);
      break;
    }
    forget(turn, key);
  }
  flushFreed(turn);
}
