// Accounts for a task in its worker's load while it is `processing`. Exactly the amounts that are added at
// dispatch are subtracted later.
import { assert } from "@acme/protocol";
import { onLoadChanged } from "../policy/open-workers.js";
import { addDemand, estimateDemand } from "../policy/window.js";
import type { WorkerState } from "./model.js";
import { type Task, templateOf } from "./model.js";
import type { Turn } from "./turn.js";

/** Assigns a task to a worker, and adds its demand to the worker's load. */
export function beginProcessing(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  isolated: boolean,
): void {
  const demand = estimateDemand(turn.state, task, worker);
  task.processing = {
    worker,
    sentAtMs: turn.nowMs,
    demand,
    missingInput: null,
    isolated,
    longRunning: false,
    secededAtMs: Number.POSITIVE_INFINITY,
    steal: null,
    started: false,
  };
  const { formerRuns } = turn.state;
  if (formerRuns.size > 0 && formerRuns.get(task.key)?.worker === worker) addFirst(worker, task);
  else worker.processing.add(task);
  addDemand(worker.load, demand, 1);
  onLoadChanged(turn.state, worker);
  recordChainStart(turn, task);
}

/** Puts an already running task first, so that the tasks sent earlier can be stolen. */
function addFirst({ processing }: WorkerState, task: Task): void {
  const others = [...processing];
  processing.clear();
  for (const one of [task, ...others]) processing.add(one);
}

/** Records a task on an acme worker that may start a chain (see policy/chains.ts). */
export function recordChainStart(turn: Turn, task: Task): void {
  if (task.waiters === 1 && (task.processing?.worker.acme ?? 0) > 0) turn.leaders.push(task);
}

/** Takes a task off its worker, for whatever reason; returns the worker. */
export function endProcessing(turn: Turn, task: Task): WorkerState {
  const processing = task.processing;
  assert(processing !== null, "a task that is processing is on a worker");
  const worker = processing.worker;
  worker.processing.delete(task);
  if (processing.longRunning) worker.longRunning -= 1;
  addDemand(worker.load, processing.demand, -1);
  if (processing.steal !== null) processing.steal.thief.incomingSteals -= 1;
  if (worker.reservedFor === task) unreserve(turn, worker);
  const template = templateOf(task);
  if (template !== null) {
    const cached = worker.templates.get(template.id);
    if (cached !== undefined) cached.inFlight -= 1;
  }
  task.processing = null;
  // Prefer other workers for now. If the task has finished, `toMemory` sets this again.
  if (worker.open.recent === worker) worker.open.recent = null;
  onLoadChanged(turn.state, worker);
  return worker;
}

/** Ends a worker's reservation for a task that had to run alone, and triggers placement of the waiting tasks. */
export function unreserve(turn: Turn, worker: WorkerState): void {
  worker.reservedFor = null;
  turn.workersChanged = true;
}

/** Removes a seceded task from its worker's thread load. The task keeps running, and keeps its resources. */
export function secede(turn: Turn, task: Task): void {
  const processing = task.processing;
  if (processing === null || processing.longRunning) return;
  const worker = processing.worker;
  processing.longRunning = true;
  processing.secededAtMs = turn.nowMs;
  // The subtasks that the task waits for may need this worker.
  if (worker.reservedFor === task) unreserve(turn, worker);
  worker.longRunning += 1;
  addDemand(worker.load, processing.demand, -1);
  processing.demand = { ...processing.demand, slots: 0 };
  addDemand(worker.load, processing.demand, 1);
  onLoadChanged(turn.state, worker);
}
