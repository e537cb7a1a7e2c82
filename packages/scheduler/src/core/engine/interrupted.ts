// Tasks whose run was interrupted. Those under way on a lost worker become suspects and run alone from
// then on: only a task that was alone in a process is to blame for its death. A worker that comes back goes
// on with what it runs already, so that hours of work are not begun once more elsewhere.
import { type TaskKey, taskKey, type WireKey } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { dispatch } from "./dispatch.js";
import { killedWorker, type LastDeath } from "./errors.js";
import { flag, isSet, rareOf, type Task, type WorkerState } from "./model.js";
import { isRunning, validWorkers } from "./open-workers.js";
import { requestSteal } from "./steal.js";
import { recommend } from "./task-states.js";
import { flushFreed, freeKey, log, type Turn } from "./turn.js";

/**
 * A worker was lost unexpectedly with this task under way on it.
 *
 * @param wasAlone - with no other
 */
export function workerDied(turn: Turn, task: Task, worker: WorkerState, wasAlone: boolean): void {
  const rare = rareOf(task);
  const seceded = isSet(task, flag.suspect) && task.processing?.longRunning === true;
  if (task.processing?.isolated === true || seceded) {
    // Its own process could not have taken the worker down, or others were there; but if it
    // happens again and again …
    rare.losses += 1;
    if (rare.losses > coreLimits.isolatedLosses) {
      giveUp(turn, task, worker);
      return;
    }
  } else if (worker.reservedFor === task || (wasAlone && worker.acme === 0)) {
    rare.deaths += 1;
    if (rare.deaths > turn.state.settings.allowedFailures) {
      giveUp(turn, task, worker);
      return;
    }
  }
  task.flags |= flag.suspect;
  recommend(turn, task, "released");
}

/** The executor died with this task, and the worker lived to tell. */
export function executorDied(turn: Turn, task: Task, worker: WorkerState, last: LastDeath): void {
  const rare = rareOf(task);
  rare.deaths += 1;
  if (rare.deaths > turn.state.settings.allowedFailures) {
    // It remembers the error until it is told to forget it.
    rare.erredOn = [...(rare.erredOn ?? []), worker.address];
    giveUp(turn, task, worker, last);
    return;
  }
  task.flags |= flag.suspect;
  recommend(turn, task, "released");
}

function giveUp(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  last: LastDeath = { death: "gone" },
): void {
  const rare = rareOf(task);
  const deaths = rare.deaths + rare.losses;
  rare.blame = task;
  rare.exception = killedWorker(task, worker, deaths, last);
  rare.exceptionText = String(rare.exception.header.get("message"));
  task.flags &= ~flag.suspect;
  log(turn, { level: "warn", event: "killed-worker", text: rare.exceptionText, key: task.key });
  recommend(turn, task, "erred");
}

/**
 * The worker is told to drop its runs, which go on silently, until they are wanted again. Those of an
 * earlier scheduler's time are not: nobody can have asked for them yet.
 */
export function bringRuns(turn: Turn, worker: WorkerState, running: Iterable<WireKey>): void {
  const { formerRuns } = turn.state;
  for (const [key, { untilMs }] of formerRuns) {
    if (untilMs > turn.nowMs) break;
    formerRuns.delete(key);
  }
  const keys = Array.from(running, (wire): TaskKey => taskKey(wire));
  if (keys.length === 0) return;
  const untilMs = turn.nowMs + coreLimits.formerRunsMs;
  for (const key of keys) {
    if (!turn.state.recovery.isRunBy(key, worker)) freeKey(turn, worker, key);
    formerRuns.delete(key);
    formerRuns.set(key, { worker, untilMs });
  }
  // A key that comes again after that is the same run.
  flushFreed(turn);
  worker.broughtRuns = keys;
  takeUpRuns(turn, worker);
}

/** Gives a worker that accepts work the tasks that it runs already; called when that may have changed. */
export function takeUpRuns(turn: Turn, worker: WorkerState): void {
  if (worker.broughtRuns.length === 0 || !isRunning(worker)) return;
  const keys = worker.broughtRuns;
  worker.broughtRuns = [];
  for (const key of keys) {
    const task = turn.state.tasks.get(key);
    if (task !== undefined) takeUp(turn, task);
  }
}

/** Tasks that are here already; those that become ready later are placed as usual. */
function takeUp(turn: Turn, task: Task): void {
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

/** Who has begun the task already and may go on; asked once. */
export function formerWorker(turn: Turn, task: Task): WorkerState | null {
  const { formerRuns } = turn.state;
  if (formerRuns.size === 0) return null;
  const run = formerRuns.get(task.key);
  // One that is not ready yet will be asked when it is.
  if (run === undefined || run.worker.broughtRuns.length > 0) return null;
  formerRuns.delete(task.key);
  const { worker, untilMs } = run;
  if (untilMs <= turn.nowMs || worker.link < 0 || !isRunning(worker)) return null;
  if (worker.reservedFor !== null || isSet(task, flag.suspect | flag.actor)) return null;
  return validWorkers(turn.state, task.constraint).has(worker) ? worker : null;
}
