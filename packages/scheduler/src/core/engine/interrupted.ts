// Tasks whose run was interrupted. Those under way on a lost worker become suspects and run alone from
// then on: only a task that was alone in a process is to blame for its death. A worker that comes back goes
// on with what it runs already, so that hours of work are not begun once more elsewhere.
import { coreLimits } from "../limits.js";
import { loadChanged } from "../policy/open-workers.js";
import { dispatch } from "./dispatch.js";
import { killedWorker, type LastDeath } from "./errors.js";
import { formerWorker, mayContinue } from "./former-runs.js";
import { byPriority, flag, isSet, rareOf, type Task, type WorkerState } from "./model.js";
import { requestSteal } from "./steal-requests.js";
import { enter, recommend } from "./task-states.js";
import { log, type Turn } from "./turn.js";
import { validWorkers } from "./valid-workers.js";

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

/** A suspect that cannot be isolated gets a worker to itself. */
export function queueAlone(turn: Turn, task: Task): void {
  enter(turn, task, "queued");
  task.flags |= flag.alone;
  turn.state.alone.add(task);
}

export function placeSuspects(turn: Turn): void {
  const state = turn.state;
  if (state.alone.size === 0) return;
  for (const task of [...state.alone].sort(byPriority)) {
    const worker = ownWorker(turn, task);
    if (worker === null) continue;
    worker.reservedFor = task;
    loadChanged(state, worker);
    // A task that left its slot may wait for this very one.
    if (worker.busySlots === 0) dispatch(turn, task, worker);
  }
}

/** The worker reserved for it already, else an empty one, else the one that is done soonest. */
function ownWorker(turn: Turn, task: Task): WorkerState | null {
  let best: WorkerState | null = null;
  for (const worker of validWorkers(turn.state, task.constraint)) {
    if (worker.reservedFor === task) return worker;
    if (worker.reservedFor !== null) continue;
    if (best === null || worker.occupancyUs < best.occupancyUs) best = worker;
  }
  return best;
}

/** Gives a worker that accepts work the tasks that it runs already; called when that may have changed. */
export function takeUpRuns(turn: Turn, worker: WorkerState): void {
  if (worker.broughtRuns.length === 0 || !mayContinue(turn.state, worker)) return;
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
