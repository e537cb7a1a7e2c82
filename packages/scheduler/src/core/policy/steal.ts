// Work stealing, like Dask's WorkStealing. A worker with an idle thread (the thief) takes tasks from the
// end of another worker's backlog if they would start sooner. This is checked when its load changes, and
// periodically. A task that still waits in the scheduler (in a worker's "local queue") moves at once. A
// task that was already sent (in the worker's "window") stays until that worker agrees.
import { rotate } from "../engine/collections.js";
import { hasPinnedInput } from "../engine/failures/failed-transfers.js";
import { Load } from "../engine/load.js";
import type { WorkerState } from "../engine/model.js";
import { hasFlag, type Processing, type ReadyQueue, type Task } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { requestSteal } from "../engine/steal-requests.js";
import { flag } from "../engine/task-flags.js";
import { type Turn, wakeBy } from "../engine/turn.js";
import { mayRunOn } from "../engine/valid-workers.js";
import {
  type Backlog,
  startUs,
  staysWithInputs,
  waitUs,
  windowBacklog,
  workerBacklog,
} from "./cost.js";
import { durationUs, latencyUs } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { acceptsTasks, hasIdleThread } from "./open-workers.js";
import { sendLocal } from "./place.js";
import { moveToLocalQueue, peek, sortedTasks } from "./ready-queue.js";
import { addDemand, copyLoad, estimateDemand, hasCapacity } from "./window.js";

/** A source of tasks to steal: a local queue, or the unstarted tasks in a worker's window. */
interface Victim {
  readonly worker: WorkerState;
  readonly size: number;
  /** Returns the movable tasks in execution order. Thieves remove stolen tasks from this array. */
  tasks(thief: WorkerState): Task[];
  /** Estimates when a task would start on the victim, with `aheadCount` tasks ahead of it. */
  startUs(task: Task, aheadCount: number): number;
}

/** Moves tasks to idle workers; called once at the end of a step. */
export function steal(turn: Turn): void {
  const { state, nowMs } = turn;
  // Placement ran out of budget. Continue it in the next step, and keep `changedWorkers` for that.
  if (turn.placementsLeft <= 0) {
    wakeBy(turn, nowMs);
    return;
  }
  const changedWorkers = [...state.changedWorkers];
  state.changedWorkers.clear();
  const hasVictims = state.oversubscribed.size + state.localQueues.size > 0;
  if (!hasVictims || !state.settings.workStealing) return;
  if (![...state.open.values()].some(({ size }) => size > 0)) return;
  const isDue = nowMs >= state.nextStealMs;
  const thieves = (isDue ? [...state.workers.values()] : changedWorkers).filter(
    (worker) => acceptsTasks(worker) && hasIdleThread(worker),
  );
  const victims = thieves.length === 0 ? [] : sampleVictims(state);
  for (const thief of thieves) stealFor(turn, thief, victims, thieves.length);
  for (const thief of thieves) sendLocal(turn, thief);
  // Check again sooner after a steal, because a stolen task may be behind another long task.
  const sinceStealMs = Math.max(nowMs - state.stolenAtMs, policyLimits.latencyMs);
  const nextMs = nowMs + Math.min(sinceStealMs, policyLimits.stealIntervalMs);
  state.nextStealMs = isDue ? nextMs : Math.min(state.nextStealMs, nextMs);
  wakeBy(turn, state.nextStealMs);
}

function stealFor(
  turn: Turn,
  thief: WorkerState,
  victims: readonly Victim[],
  thiefCount: number,
): void {
  // The thief's current load, to which each stolen task is added.
  const backlog = windowBacklog(thief, copyLoad(thief));
  for (const victim of victims) {
    if (victim.worker === thief || victim.worker.lang !== thief.lang) continue;
    // Limit each thief to an equal share, since wrong estimates can make every task look worth moving.
    const share = Math.ceil(victim.size / (thiefCount + 1));
    for (const task of stealFromEnd(turn.state, victim, backlog, share)) {
      turn.state.stolenAtMs = turn.nowMs;
      if (task.queue === null) requestSteal(turn, task, thief);
      else moveToLocalQueue(turn.state, task, thief);
    }
    if (backlog.load.threads.amount >= thief.nthreads) return;
  }
}

/** Takes tasks from the end of a victim that would start sooner on the thief, and adds them to `backlog`. */
function stealFromEnd(
  state: EngineState,
  victim: Victim,
  backlog: Backlog,
  maxCount: number,
): Task[] {
  const { worker: thief, load } = backlog;
  const tasks = victim.tasks(thief);
  const stolen: Task[] = [];
  let missesLeft = policyLimits.sampleSize as number;
  for (let at = tasks.length - 1; at >= 0 && stolen.length < maxCount && missesLeft > 0; at--) {
    const task = tasks[at] as Task;
    if (costAtThiefUs(state, task, backlog) < victim.startUs(task, at)) {
      addDemand(load, estimateDemand(state, task, thief), 1);
      stolen.push(...tasks.splice(at, 1));
    } else missesLeft -= 1;
  }
  return stolen.reverse();
}

/** Estimates when a task would start on the thief. Returns Infinity if it may not move there. */
function costAtThiefUs(state: EngineState, task: Task, backlog: Backlog): number {
  const { worker: thief, load } = backlog;
  // Require the task's threads and resources to be free now, since estimates for those waits are rough.
  if (!mayRunOn(state, task, thief) || waitUs(task, workerBacklog(thief, task)) > 0)
    return Infinity;
  if (task.queue !== null) return startUs(state, task, backlog);
  const fits = hasCapacity(thief, task.constraint, 1, load);
  return fits ? latencyUs + startUs(state, task, backlog) : Infinity;
}

/** Returns a sample of victims: local queues first, then windows. */
function sampleVictims(state: EngineState): Victim[] {
  const { sampleSize } = policyLimits;
  const longestFirst = (a: Victim, b: Victim): number => b.size - a.size;
  const queues = rotate(state.localQueues, sampleSize).map((queue) => queueVictim(state, queue));
  const windows = rotate(state.oversubscribed, sampleSize).map((worker) =>
    windowVictim(state, worker),
  );
  return [...queues.sort(longestFirst), ...windows.sort(longestFirst)];
}

function queueVictim(state: EngineState, queue: ReadyQueue): Victim {
  const worker = queue.worker as WorkerState;
  const waitedMs = state.nowMs - queue.servedAtMs;
  let sorted: Task[] | undefined;
  return {
    worker,
    size: queue.size,
    tasks(thief) {
      // A long queue is sorted only for a thief that can use it.
      const first = peek(queue);
      if (first === null || !mayRunOn(state, first, thief)) return [];
      sorted ??= sortedTasks(queue).filter((task) => mayMove(task, worker, waitedMs));
      return sorted;
    },
    startUs: (task, queued) =>
      startUs(state, task, { ...workerBacklog(worker, task), queued }, waitedMs),
  };
}

/** Uses current duration estimates, which may be better than those made at dispatch. */
function windowVictim(state: EngineState, worker: WorkerState): Victim {
  const backlogAhead = windowBacklog(worker, new Load());
  const startTimesUs = new Map<Task, number>();
  for (const task of worker.processing) {
    const { demand, longRunning, started, sentAtMs, steal } = task.processing as Processing;
    const waitedMs = state.nowMs - sentAtMs;
    const isUnmovable = longRunning || started || steal !== null || hasFlag(task, flag.suspect);
    if (!isUnmovable && waitUs(task, backlogAhead) > 0 && mayMove(task, worker, waitedMs)) {
      startTimesUs.set(task, startUs(state, task, backlogAhead, waitedMs));
    }
    addDemand(backlogAhead.load, { ...demand, workUs: durationUs(task) }, 1);
  }
  const tasks = [...startTimesUs.keys()];
  return {
    worker,
    size: tasks.length,
    tasks: () => tasks,
    startUs: (task) => startTimesUs.get(task) ?? 0,
  };
}

function mayMove(task: Task, worker: WorkerState, waitedMs: number): boolean {
  if (hasFlag(task, flag.actor) || hasPinnedInput(task)) return false;
  return waitedMs >= policyLimits.stealIntervalMs || !staysWithInputs(task, worker);
}
