// Applies recommended states, last in, first out, until none remain. A transition changes one task, and may
// recommend states for others. There is one function per target state, like Dask's _transition_* functions.
//
// The main entry point is `runTransitions`. `transition` moves one task at once, `toMemory` handles a finished
// task, and `retry` restarts failed ones. A failed task's `blame` is the task that caused its error.
import { assert, lostInputsReason, type WorkerToScheduler } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { recall, recallDependents, recordNewDependent, startSentAhead } from "../policy/chains.js";
import { updateDuration, updateResultEstimate } from "../policy/estimates.js";
import { copyItems, itemsOf, withoutItem } from "./collections.js";
import { leaveQueue } from "./dispatch.js";
import { actorLost, erredMessage } from "./errors.js";
import { dropTask } from "./graphs/create-task.js";
import type { ClientState, WorkerState } from "./model.js";
import { ensureExtras, hasFlag, type Task } from "./model.js";
import { inMemoryMessage, releaseFireAndForget } from "./peers/desires.js";
import { endProcessing } from "./processing.js";
import { addReplica, removeAllReplicas, setBytes } from "./replicas.js";
import { flag, recommendationShift, stateNames, type TaskStateName } from "./task-flags.js";
import {
  enterState,
  isActive,
  isAllowedTransition,
  isNeeded,
  isRecommendedWaiting,
  markReady,
  recommend,
  recommendationMask,
  recommendRelease,
  releaseCode,
  removeFromWaiters,
  transitionIndex,
} from "./task-states.js";
import { abortTask, freeKey, sendToClient, type Turn } from "./turn.js";

function takeRecommendation(task: Task): TaskStateName | null {
  const code = (task.flags & recommendationMask) >> recommendationShift;
  if (code === 0) return null;
  task.flags &= ~recommendationMask;
  if (code === releaseCode) {
    return isNeeded(task) || task.state === "erred" ? null : "released";
  }
  const target = stateNames[code - 1] as TaskStateName;
  // The task may no longer be needed since it was recommended.
  return target === "waiting" && !isNeeded(task) ? "released" : target;
}

/** Applies all pending recommendations. */
export function runTransitions(turn: Turn): void {
  const recommendedTasks = turn.recommended;
  for (let task = recommendedTasks.pop(); task !== undefined; task = recommendedTasks.pop()) {
    const target = takeRecommendation(task);
    if (target !== null) transition(turn, task, target);
  }
}

/** Takes one task to a state, through `released` if there is no direct edge. */
export function transition(turn: Turn, task: Task, target: TaskStateName): void {
  const start = task.state;
  if (start === target || start === "forgotten") return;
  if (start === "waiting" && target === "processing") {
    markReady(turn, task);
    return;
  }
  if (isAllowedTransition(transitionIndex(start, target))) {
    applyTransition(turn, task, target);
    return;
  }
  assert(start !== "released" && target !== "released", `no way from ${start} to ${target}`);
  applyTransition(turn, task, "released");
  // A recommendation made by the release takes precedence over the caller's target.
  const next = takeRecommendation(task) ?? target;
  if (next !== "released") transition(turn, task, next);
}

function applyTransition(turn: Turn, task: Task, target: TaskStateName): void {
  switch (target) {
    case "released":
      toReleased(turn, task);
      return;
    case "waiting":
      toWaiting(turn, task);
      return;
    case "erred":
      toErred(turn, task);
      return;
    case "forgotten":
      toForgotten(turn, task);
      return;
    default:
      assert(false, `a task cannot be recommended ${target} from ${task.state}`);
  }
}

function toWaiting(turn: Turn, task: Task): void {
  // The dependents or clients that needed the task may be gone. A new one would recommend it again.
  if (!isNeeded(task)) return;
  if (hasFlag(task, flag.lostDependencies) || task.spec === null) {
    recommend(turn, task, "forgotten");
    return;
  }
  for (const dependency of itemsOf(task.dependencies)) {
    if (dependency.state !== "erred" || hasStaleError(dependency)) continue;
    ensureExtras(task).blame = dependency.extras?.blame ?? dependency;
    recommend(turn, task, "erred");
    return;
  }
  enterState(turn, task, "waiting");
  task.waitingOn = 0;
  for (const dependency of itemsOf(task.dependencies)) {
    dependency.waiters += 1;
    // Test the state, not `whoHas`. A dependency that has just lost its last replica is still in `memory`,
    // and `releaseFromMemory` will increment `waitingOn` when it is released.
    if (dependency.state === "memory") continue;
    task.waitingOn += 1;
    if (dependency.state === "released" || dependency.state === "erred") {
      recommend(turn, dependency, "waiting");
    } else recordNewDependent(turn, dependency);
  }
  if (task.waitingOn === 0) markReady(turn, task);
}

/**
 * Checks whether a task's error is out of date, so that dependents should wait instead of failing. That is
 * so if its cause is being retried, or was retried and has since failed for another reason.
 */
const hasStaleError = (task: Task): boolean => {
  const blame = task.extras?.blame ?? task;
  return isRecommendedWaiting(task) || blame.state !== "erred" || blame.extras?.blame !== blame;
};

type TaskFinished = Extract<WorkerToScheduler, { op: "task-finished" }>;

/** Moves a task to `memory` after its worker has finished it. */
export function toMemory(turn: Turn, task: Task, worker: WorkerState, message: TaskFinished): void {
  updateDuration(task, message.startstops);
  endProcessing(turn, task);
  worker.open.recent = worker;
  if (hasContent(message.metadata)) ensureExtras(task).metadata = message.metadata;
  task.flags &= ~flag.suspect;
  turn.state.counters.finished += 1;
  enterState(turn, task, "memory");
  setBytes(task, message.nbytes);
  updateResultEstimate(turn.state, task, worker, message.typename);
  addReplica(turn, task, worker);
  if (hasFlag(task, flag.actor)) turn.state.actors.set(task, worker);
  removeFromWaiters(turn, task);
  wakeDependents(turn, task);
  if (!isNeeded(task)) {
    recommendRelease(turn, task);
    return;
  }
  if (task.whoWants !== null) reportInMemory(turn, task, worker, message);
  releaseFireAndForget(turn, task);
}

/** Workers send empty metadata with every task. Storing that Map would double a task's size. */
const hasContent = (metadata: unknown): boolean =>
  metadata !== undefined && !(metadata instanceof Map && metadata.size === 0);

/** Marks the dependents that were waiting only for this task as ready. */
function wakeDependents(turn: Turn, task: Task): void {
  if (task.waiters === 0) return;
  for (const dependent of itemsOf(task.dependents)) {
    if (dependent.state !== "waiting") continue;
    dependent.waitingOn -= 1;
    if (dependent.waitingOn === 0 && !startSentAhead(turn, dependent)) markReady(turn, dependent);
  }
}

/**
 * Reports a finished task to its clients. Small results are included for acme clients that keep up with
 * their stream. For a large result the worker's address is included, which saves a request before fetching.
 */
function reportInMemory(
  turn: Turn,
  task: Task,
  worker: WorkerState,
  { type, result, nbytes }: TaskFinished,
): void {
  for (const client of itemsOf(task.whoWants)) {
    const message = inMemoryMessage(task, client);
    if (type !== null) message.type = type;
    if (nbytes >= coreLimits.locatedBytes) message.workers = [worker.address];
    if (result !== undefined && acceptsInline(turn, client, result.nbytes)) message.result = result;
    sendToClient(turn, client, message);
  }
}

function acceptsInline(turn: Turn, client: ClientState, bytes: number): boolean {
  if (client.acme === 0 || client.link < 0) return false;
  const inlinedBytes = turn.inlined.get(client) ?? 0;
  if (client.backlogBytes + inlinedBytes > coreLimits.inlineBacklogBytes) return false;
  turn.inlined.set(client, inlinedBytes + bytes);
  return true;
}

function toReleased(turn: Turn, task: Task): void {
  switch (task.state) {
    case "memory":
      releaseFromMemory(turn, task);
      return;
    case "erred":
      releaseFromErred(turn, task);
      return;
    case "processing": {
      const worker = endProcessing(turn, task);
      if (turn.aborts) abortTask(turn, worker, task);
      freeKey(turn, worker, task.key);
      recallDependents(turn, task);
      break;
    }
    case "waiting":
      recall(turn, task);
      break;
    case "queued":
      leaveQueue(turn, task);
      break;
    case "no-worker":
      task.constraint.unrunnable.delete(task);
      break;
    default:
  }
  enterState(turn, task, "released");
  removeFromWaiters(turn, task);
  if (hasFlag(task, flag.lostDependencies)) recommend(turn, task, "forgotten");
  else if (!isNeeded(task)) forgetIfUnused(turn, task);
  else if (task.extras === null || task.extras.blame === null) recommend(turn, task, "waiting");
}

/** Forgets a task that no client desires and no task depends on. */
function forgetIfUnused(turn: Turn, task: Task): void {
  if (task.whoWants === null && task.dependents === null) recommend(turn, task, "forgotten");
}

function releaseFromMemory(turn: Turn, task: Task): void {
  if (hasFlag(task, flag.actor) && task.whoWants !== null) {
    const extras = ensureExtras(task);
    extras.blame = task;
    extras.exception = actorLost(task);
    extras.exceptionText = String(extras.exception.header.get("message"));
    recommend(turn, task, "erred");
    return;
  }
  for (const worker of itemsOf(task.whoHas)) freeKey(turn, worker, task.key);
  removeAllReplicas(turn, task);
  enterState(turn, task, "released");
  if (task.whoWants !== null) {
    const message = { op: "lost-data" as const, key: task.wire };
    for (const client of itemsOf(task.whoWants)) sendToClient(turn, client, message);
  }
  recommendAfterLoss(turn, task);
  if (task.waiters === 0) return;
  for (const dependent of itemsOf(task.dependents)) {
    // Skip a dependent that is about to fail because of the same lost worker.
    if (!isActive(dependent.state) || dependent.extras?.blame === dependent) continue;
    if (dependent.state === "waiting") {
      dependent.waitingOn += 1;
      recall(turn, dependent);
    } else recommend(turn, dependent, "waiting");
  }
}

function recommendAfterLoss(turn: Turn, task: Task): void {
  if (task.spec === null || hasFlag(task, flag.lostDependencies)) {
    recommend(turn, task, "forgotten");
    return;
  }
  if (isNeeded(task)) recommend(turn, task, "waiting");
  else forgetIfUnused(turn, task);
}

function releaseFromErred(turn: Turn, task: Task): void {
  const extras = ensureExtras(task);
  const { blame } = extras;
  extras.blame = null;
  extras.exception = null;
  extras.traceback = null;
  extras.exceptionText = "";
  extras.tracebackText = "";
  // Only retry dependents with the same cause. Others would fail again, once per path through the graph.
  for (const dependent of copyItems(task.dependents)) {
    if (dependent.state !== "erred" || dependent.extras?.blame !== blame) continue;
    recommend(turn, dependent, "waiting");
  }
  for (const address of extras.erredOn ?? []) {
    const worker = turn.state.workers.get(address as never);
    if (worker !== undefined) freeKey(turn, worker, task.key);
  }
  extras.erredOn = null;
  enterState(turn, task, "released");
  // The task may have been retried for a dependent that has just been forgotten.
  forgetIfUnused(turn, task);
  if (task.whoWants === null) return;
  const message = { op: "task-retried" as const, key: task.wire };
  for (const client of itemsOf(task.whoWants)) sendToClient(turn, client, message);
}

function toErred(turn: Turn, task: Task): void {
  const from = task.state;
  if (from === "processing") {
    endProcessing(turn, task);
    recallDependents(turn, task);
  } else if (from === "queued") leaveQueue(turn, task);
  else if (from === "no-worker") task.constraint.unrunnable.delete(task);
  else if (from === "memory") {
    for (const worker of itemsOf(task.whoHas)) freeKey(turn, worker, task.key);
    removeAllReplicas(turn, task);
  }
  enterState(turn, task, "erred");
  turn.state.counters.erred += 1;
  const blame = ensureExtras(task).blame ?? task;
  ensureExtras(task).blame = blame;
  for (const dependent of copyItems(task.dependents)) {
    const inheritsError = isActive(dependent.state) || dependent.state === "released";
    if (!inheritsError || dependent.whoHas !== null) continue;
    ensureExtras(dependent).blame = blame;
    recommend(turn, dependent, "erred");
  }
  if (isActive(from)) removeFromWaiters(turn, task);
  if (task.whoWants === null) {
    forgetIfUnused(turn, task);
    return;
  }
  for (const client of itemsOf(task.whoWants))
    sendToClient(turn, client, erredMessage(task, client));
  releaseFireAndForget(turn, task);
}

function toForgotten(turn: Turn, task: Task): void {
  const wasInMemory = task.state === "memory";
  for (const worker of itemsOf(task.whoHas)) freeKey(turn, worker, task.key);
  removeAllReplicas(turn, task);
  enterState(turn, task, "forgotten");
  for (const dependent of itemsOf(task.dependents))
    detachDependent(turn, dependent, task, wasInMemory);
  task.dependents = null;
  for (const dependency of itemsOf(task.dependencies)) {
    dependency.dependents = withoutItem(dependency.dependents, task);
    if (dependency.dependents === null && dependency.whoWants === null) {
      recommend(turn, dependency, "forgotten");
    }
  }
  task.dependencies = null;
  if (task.whoWants !== null) {
    const isLost = (task.flags & flag.lostDependencies) !== 0;
    const reason = isLost ? lostInputsReason : "lost data";
    const message = { op: "cancelled-keys" as const, keys: [task.wire], reason };
    for (const client of itemsOf(task.whoWants)) {
      client.wants.delete(task);
      sendToClient(turn, client, message);
    }
    task.whoWants = null;
  }
  dropTask(turn.state, task);
}

function detachDependent(turn: Turn, dependent: Task, task: Task, wasInMemory: boolean): void {
  dependent.flags |= flag.lostDependencies;
  dependent.dependencies = withoutItem(dependent.dependencies, task);
  if (dependent.state === "waiting" && !wasInMemory) dependent.waitingOn -= 1;
  if (isActive(dependent.state)) task.waiters -= 1;
  if (dependent.state !== "memory" && dependent.state !== "erred") {
    recommend(turn, dependent, "forgotten");
  }
}

/** Retries failed tasks and their failed dependencies, and returns all of them. */
export function retry(turn: Turn, failedTasks: readonly Task[]): Set<Task> {
  const stack = [...failedTasks];
  const seen = new Set<Task>();
  const roots: Task[] = [];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (seen.has(task)) continue;
    seen.add(task);
    let isRoot = true;
    for (const dependency of itemsOf(task.dependencies)) {
      if (dependency.state !== "erred") continue;
      isRoot = false;
      stack.push(dependency);
    }
    if (isRoot && task.state === "erred") roots.push(task);
  }
  // Transition the root causes directly. A recommendation is ignored for a task that nothing needs, and
  // their dependents need them only once they are waiting again.
  for (const task of roots) transition(turn, task, "waiting");
  runTransitions(turn);
  for (const task of roots) if (isActive(task.state)) recommendRelease(turn, task);
  runTransitions(turn);
  return seen;
}
