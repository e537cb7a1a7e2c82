// The entry point of the scheduling policy, which assigns ready tasks to workers at the end of each step. A
// root task (one with no or few inputs) waits in a shared queue. Any other task waits in the local queue of
// the worker where it would start first (cost.ts). A worker fills its prefetch window (window.ts) from its
// local queues, and then from the shared ones. Idle workers then steal tasks (steal.ts).
//
// Invariants:
// - After placement, every ready task is `processing`, `queued` or `no-worker`.
// - A queued task is in exactly one queue, and no local queue is empty.
// - A worker's load is the sum of the demands of its `processing` tasks.
// - A task is sent only while the window has room, which limits how far producers run ahead of consumers.
//   The exceptions are actors, chains, subtasks, tasks bound to one worker, and a stalled worker's local
//   tasks.
//
// Example: workers A and B have one thread each, and 100 root tasks are known to take 10 ms each. A window
// holds 40 ms, so each worker gets 4 tasks, and 92 stay in the shared queue. A client then submits `y`,
// which needs a 100 MB result on A. Non-root tasks may fill the window to 80 ms, so `y` is sent to A at
// once. If B becomes idle, it steals `y` only if the expected wait on A exceeds the transfer time of about
// 1 s.
import { rotate } from "../engine/collections.js";
import { dispatch } from "../engine/dispatch.js";
import { pinnedWorker } from "../engine/failures/failed-transfers.js";
import { formerWorker } from "../engine/failures/former-runs.js";
import { placeSuspects, queueForOwnWorker } from "../engine/failures/interrupted.js";
import { isReserved } from "../engine/failures/reserved-tasks.js";
import type { WorkerState } from "../engine/model.js";
import {
  byPriority,
  type Constraint,
  hasFlag,
  isNative,
  type ReadyQueue,
  type Task,
} from "../engine/model.js";
import { watchUnsatisfied } from "../engine/restrictions.js";
import type { EngineState } from "../engine/state.js";
import { flag } from "../engine/task-flags.js";
import { enterState, recommend } from "../engine/task-states.js";
import { runTransitions } from "../engine/transitions.js";
import type { Turn } from "../engine/turn.js";
import { meetsRestrictions, validWorkers } from "../engine/valid-workers.js";
import { chooseWorker } from "./choose-worker.js";
import { growthBytes, isRoot } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { acceptsTasks, hasRoomForRoot, pickOpenWorker, rootDepth } from "./open-workers.js";
import { assignRange, findJoin } from "./ranges.js";
import { enqueue, peek, queuedTasks } from "./ready-queue.js";
import { awaitsRefill, hasCapacity, maxTaskBytes, mayBypassWindow } from "./window.js";

/** Queues the tasks that have become ready, and fills the windows of workers. */
export function place(turn: Turn): void {
  const { state } = turn;
  if (turn.workersChanged) placeUnassigned(turn);
  placeReady(turn);
  for (const worker of state.changedWorkers) sendLocal(turn, worker);
  sendShared(turn);
  sendNested(turn);
  // Fill any room that workers kept for urgent root tasks which went elsewhere.
  for (const worker of state.changedWorkers) sendLocal(turn, worker);
  placeSuspects(turn);
}

function placeReady(turn: Turn): void {
  const state = turn.state;
  while (state.ready.length > 0) {
    const ready = state.ready.sort(byPriority);
    state.ready = [];
    for (const task of ready) {
      task.flags &= ~flag.inReady;
      if (task.state === "waiting" && task.waitingOn === 0) placeOne(turn, task);
    }
    runTransitions(turn);
  }
}

function placeOne(turn: Turn, task: Task): void {
  const { state } = turn;
  const runsAlone = hasFlag(task, flag.suspect) && !isNative(task);
  const hasWorkers = validWorkers(state, task.constraint).size > 0;
  const boundWorker = runsAlone ? null : (formerWorker(turn, task) ?? pinnedWorker(state, task));
  if (boundWorker !== null) dispatch(turn, task, boundWorker);
  else if (isReserved(turn, task)) markUnassignable(turn, task);
  else if (runsAlone) (hasWorkers ? queueForOwnWorker : waitForWorker)(turn, task);
  else if (isRoot(state, task)) {
    // As in Dask, an unrestricted root task is queued even if there is no worker.
    if (hasWorkers || !task.constraint.restricted) sendOrQueue(turn, task, null);
    else waitForWorker(turn, task);
  } else {
    const worker = chooseWorker(state, task);
    if (worker !== null) sendOrQueue(turn, task, worker);
    else waitForWorker(turn, task);
  }
}

function sendOrQueue(turn: Turn, task: Task, preferred: WorkerState | null): void {
  if (trySendDirectly(turn, task, preferred)) return;
  enterState(turn, task, "queued");
  enqueue(turn.state, task, preferred);
}

function markUnassignable(turn: Turn, task: Task): void {
  enterState(turn, task, "no-worker");
  task.constraint.unrunnable.set(task, turn.nowMs);
}

function waitForWorker(turn: Turn, task: Task): void {
  markUnassignable(turn, task);
  watchUnsatisfied(turn, task.constraint);
}

/**
 * Sends a task directly if it would be dequeued in this step anyway. Returns whether it was sent.
 *
 * @param preferred - the chosen worker, or null for a root task
 */
function trySendDirectly(turn: Turn, task: Task, preferred: WorkerState | null): boolean {
  const { state } = turn;
  const { constraint } = task;
  let worker = preferred;
  if (worker === null) {
    if (constraint.queue.size > 0 || turn.placementsLeft <= 0) return false;
    worker = findJoin(state, task) === null ? pickOpenWorker(state, constraint) : null;
    if (worker === null || worker.queues.size > 0) return false;
    turn.placementsLeft -= 1;
  } else if (!hasFlag(task, flag.actor)) {
    if (worker.queues.has(constraint) || !acceptsLocalTask(state, worker, task)) return false;
  }
  dispatch(turn, task, worker);
  return true;
}

/**
 * Returns the factor by which the window is enlarged for a task. Consumers of results get more room than
 * producers, so that they overtake the producers and their inputs are fetched early. A stalled worker (idle
 * while an input is overdue) gets all its consumers, because the scheduler cannot tell which of them can
 * run.
 */
function windowDepth(state: EngineState, worker: WorkerState, task: Task): number {
  if (isRoot(state, task) || growthBytes(task) >= maxTaskBytes) return rootDepth(worker);
  return worker.stalled ? Number.POSITIVE_INFINITY : policyLimits.prefetchDepth;
}

/**
 * Checks whether a worker has room for one of its local tasks, and no root task is more urgent. Subtasks
 * are urgent, because each waiting parent holds a thread.
 */
function acceptsLocalTask(state: EngineState, worker: WorkerState, task: Task): boolean {
  const { constraint } = task;
  const depth = windowDepth(state, worker, task);
  if (!hasCapacity(worker, constraint, depth) && !mayBypassWindow(worker, task)) return false;
  const root = peek(constraint.queue);
  if (root === null || root.userPriority < task.userPriority) return true;
  const isUrgent =
    root.userPriority > task.userPriority ||
    (hasFlag(root, flag.nested) && !hasFlag(task, flag.nested));
  return !isUrgent || !validWorkers(state, constraint).has(worker);
}

/** Fills the window of a worker from its local queues, best priority first. */
export function sendLocal(turn: Turn, worker: WorkerState): void {
  const { state } = turn;
  for (let sent = 0; worker.queues.size > 0 && acceptsTasks(worker); sent++) {
    const task = bestHeadTask(worker.queues.values(), (first) =>
      acceptsLocalTask(state, worker, first),
    );
    if (task === null || (sent === 0 && awaitsRefill(worker, windowDepth(state, worker, task))))
      return;
    (task.queue as ReadyQueue).servedAtMs = turn.nowMs;
    dispatch(turn, task, pinnedWorker(state, task) ?? worker);
  }
}

/** Assigns root tasks while workers have room, in priority order across all constraints. */
function sendShared(turn: Turn): void {
  const { state } = turn;
  let queues = Array.from(state.queued, ({ queue }) => queue);
  for (let task = bestHeadTask(queues); task !== null; task = bestHeadTask(queues)) {
    if (turn.placementsLeft <= 0) return;
    const worker = pickOpenWorker(state, task.constraint);
    if (worker !== null) sendBatch(turn, task.constraint, worker, queues.length === 1);
    // Drop all blocked queues in one pass, because there may be a separate constraint for every task.
    else
      queues = queues.filter(
        (one) => one.size > 0 && pickOpenWorker(state, one.constraint) !== null,
      );
  }
}

/**
 * Sends a worker consecutive tasks from a shared queue, up to its fair share.
 *
 * @param isOnlyQueue - if false, sends one task, because the next in priority may be in another queue
 */
function sendBatch(
  turn: Turn,
  queueConstraint: Constraint,
  worker: WorkerState,
  isOnlyQueue: boolean,
): void {
  const { state } = turn;
  let remaining = isOnlyQueue
    ? Math.floor(queueConstraint.queue.size / validWorkers(state, queueConstraint).size)
    : 1;
  do {
    const task = peek(queueConstraint.queue) as Task;
    assignRange(state, task, worker);
    turn.placementsLeft -= 1;
    dispatch(turn, task, pinnedWorker(state, task) ?? worker);
    sendLocal(turn, worker);
  } while (
    --remaining > 0 &&
    queueConstraint.queue.size > 0 &&
    turn.placementsLeft > 0 &&
    hasRoomForRoot(worker, queueConstraint)
  );
}

/** Sends queued subtasks to workers with full windows, if they would run next there. */
function sendNested(turn: Turn): void {
  const { state } = turn;
  for (const { queue } of state.queued) {
    if (!hasFlag(peek(queue) as Task, flag.nested)) continue;
    for (const worker of rotate(state.oversubscribed, policyLimits.sampleSize)) {
      const task = peek(queue);
      if (task === null || !acceptsTasks(worker) || !mayBypassWindow(worker, task)) continue;
      if (validWorkers(state, task.constraint).has(worker)) dispatch(turn, task, worker);
    }
  }
}

/** Returns the highest-priority accepted task at the head of any of these queues. */
function bestHeadTask(
  queues: Iterable<ReadyQueue>,
  accepts = (_: Task): boolean => true,
): Task | null {
  let best: Task | null = null;
  for (const queue of queues) {
    const task = peek(queue);
    if (task !== null && (best === null || byPriority(task, best) < 0) && accepts(task))
      best = task;
  }
  return best;
}

/** After workers have changed, places the tasks that had no worker or whose worker cannot run them. */
function placeUnassigned(turn: Turn): void {
  const state = turn.state;
  for (const queue of state.localQueues) {
    const worker = queue.worker as WorkerState;
    // A paused worker keeps its queues. It usually resumes soon, and idle workers can steal meanwhile.
    const keepsQueues =
      !worker.leaving && (worker.status === "running" || worker.status === "paused");
    if (keepsQueues && meetsRestrictions(queue.constraint.spec, worker)) continue;
    for (const task of queuedTasks(queue)) recommend(turn, task, "released");
  }
  for (const constraint of state.constraints.values()) {
    if (constraint.unrunnable.size === 0 || validWorkers(state, constraint).size === 0) continue;
    for (const task of [...constraint.unrunnable.keys()].sort(byPriority)) {
      if (isReserved(turn, task)) continue;
      const isShared = isRoot(state, task);
      const worker = isShared ? null : chooseWorker(state, task);
      const maySend = !hasFlag(task, flag.suspect) && (isShared || worker !== null);
      if (!maySend || !trySendDirectly(turn, task, worker)) recommend(turn, task, "released");
    }
  }
  runTransitions(turn);
}
