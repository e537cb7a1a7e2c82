// Sends chains of tasks ahead. A task's only dependent goes to the same acme worker before it is ready, if
// all its inputs will be there, so that the worker can continue without a round trip. On the scheduler it
// stays `waiting` until its inputs exist, and is recalled if its predecessor leaves that worker unfinished.
//
// `sendAhead` sends the tasks at the end of a step. Each is later either started (`startSentAhead`) or taken back
// (`recall`).
import { firstItem, has, itemsOf, sizeOf } from "../engine/collections.js";
import { sendComputeTask } from "../engine/dispatch.js";
import type { WorkerState } from "../engine/model.js";
import { hasFlag, isNative, type Task, templateOf } from "../engine/model.js";
import { beginProcessing, recordChainStart } from "../engine/processing.js";
import type { EngineState } from "../engine/state.js";
import { flag } from "../engine/task-flags.js";
import { enterState } from "../engine/task-states.js";
import { abortTask, freeKey, type Turn } from "../engine/turn.js";
import { isRunning, validWorkers } from "../engine/valid-workers.js";
import { specBytes } from "./estimates.js";
import { policyLimits } from "./limits.js";

const neverAheadFlags = flag.actor | flag.suspect | flag.lostDependencies;

/** Sends ahead the chains that follow the tasks dispatched in this step. */
export function sendAhead(turn: Turn): void {
  for (const task of turn.leaders) {
    const worker = task.processing?.worker;
    if (worker !== undefined && !hasFlag(task, flag.suspect)) extendChain(turn, task, worker);
  }
  turn.leaders.length = 0;
}

/** Notes that `input` has a new dependent, which may extend a chain that is already on a worker. */
export function recordNewDependent(turn: Turn, input: Task): void {
  const { sentAhead } = turn.state;
  let task: Task | undefined = input;
  while (task !== undefined && sentAhead.has(task)) task = pendingInput(task);
  if (task !== undefined) recordChainStart(turn, task);
}

/** Returns an input that has not been computed yet. */
function pendingInput(task: Task): Task | undefined {
  for (const input of itemsOf(task.dependencies)) if (input.whoHas === null) return input;
  return undefined;
}

function extendChain(turn: Turn, chainStart: Task, worker: WorkerState): void {
  const { sentAhead } = turn.state;
  let sentCount = 0;
  let task = onlyDependent(chainStart);
  for (; task !== null && sentAhead.get(task) === worker; task = onlyDependent(task))
    sentCount += 1;
  // Wait until half of the chain is done, because sending tasks in batches is cheaper.
  if (sentCount > policyLimits.chainTasks / 2) return;
  for (; task !== null && sentCount < policyLimits.chainTasks; sentCount++) {
    if (!canSendAhead(turn.state, task, worker)) return;
    sentAhead.set(task, worker);
    sendComputeTask(turn, task, worker);
    task = onlyDependent(task);
  }
}

/** Returns a task's dependent if it has exactly one, and null otherwise. */
const onlyDependent = (task: Task): Task | null =>
  sizeOf(task.dependents) === 1 ? firstItem(task.dependents) : null;

function canSendAhead(state: EngineState, task: Task, worker: WorkerState): boolean {
  if (task.state !== "waiting" || hasFlag(task, neverAheadFlags) || !isNative(task)) return false;
  // Skip tasks with large arguments, because the prefetch limits (window.ts) do not count a chain's bytes.
  if (specBytes(task) > policyLimits.prefetchBytes / policyLimits.prefetchTasks) return false;
  if (state.sentAhead.has(task) || sizeOf(task.dependencies) > policyLimits.fanIn) return false;
  for (const input of itemsOf(task.dependencies)) {
    const isComputedThere =
      input.processing?.worker === worker || state.sentAhead.get(input) === worker;
    if (!isComputedThere && !has(input.whoHas, worker)) return false;
  }
  return isRunning(worker) && validWorkers(state, task.constraint).has(worker);
}

/**
 * Moves a task that was sent ahead to `processing`, now that its last input exists.
 *
 * @returns false if it was not sent ahead, or has to run elsewhere
 */
export function startSentAhead(turn: Turn, task: Task): boolean {
  const worker = turn.state.sentAhead.get(task);
  if (worker === undefined) return false;
  if (!validWorkers(turn.state, task.constraint).has(worker) || worker.reservedFor !== null) {
    recall(turn, task);
    return false;
  }
  turn.state.sentAhead.delete(task);
  enterState(turn, task, "processing");
  beginProcessing(turn, task, worker, false);
  return true;
}

/** Revokes a task that was sent ahead, along with the rest of its chain. */
export function recall(turn: Turn, task: Task): void {
  const { sentAhead } = turn.state;
  const worker = sentAhead.get(task);
  if (worker === undefined) return;
  sentAhead.delete(task);
  const template = templateOf(task);
  const cached = template === null ? undefined : worker.templates.get(template.id);
  if (cached !== undefined) cached.inFlight -= 1;
  if (turn.aborts) abortTask(turn, worker, task);
  freeKey(turn, worker, task.key);
  recallDependents(turn, task);
}

/** Revokes the chain that follows a task which left its worker unfinished. */
export function recallDependents(turn: Turn, task: Task): void {
  if (turn.state.sentAhead.size === 0) return;
  for (const dependent of itemsOf(task.dependents)) recall(turn, dependent);
}
