// Chains: our workers are sent the only dependent of a task that they still compute, if they will have all
// of its inputs, and so go on without asking. In the scheduler it stays `waiting` until then, and is called
// back if the task before it leaves that worker.
import { each, firstOf, has, sizeOf } from "../engine/collections.js";
import { tellToCompute } from "../engine/dispatch.js";
import { flag, isNative, isSet, type Task, templateOf, type WorkerState } from "../engine/model.js";
import { beginProcessing, noteLeader } from "../engine/processing.js";
import type { EngineState } from "../engine/state.js";
import { enter } from "../engine/task-states.js";
import { abort, freeKey, type Turn } from "../engine/turn.js";
import { isRunning, validWorkers } from "../engine/valid-workers.js";
import { specBytes } from "./estimates.js";
import { policyLimits } from "./limits.js";

const neverAhead = flag.actor | flag.suspect | flag.lostDependencies;

/** Sends what comes after the tasks that went to workers in this step. */
export function sendAhead(turn: Turn): void {
  for (const task of turn.leaders) {
    const worker = task.processing?.worker;
    if (worker !== undefined && !isSet(task, flag.suspect)) follow(turn, task, worker);
  }
  turn.leaders.length = 0;
}

/** Somebody new needs a task: if that is being computed, or is sent ahead, so may the new one be. */
export function noteFollower(turn: Turn, input: Task): void {
  const { ahead } = turn.state;
  let task: Task | undefined = input;
  while (task !== undefined && ahead.has(task)) task = madeInput(task);
  if (task !== undefined) noteLeader(turn, task);
}

/** An input that is not there yet. */
function madeInput(task: Task): Task | undefined {
  for (const input of each(task.dependencies)) if (input.whoHas === null) return input;
  return undefined;
}

function follow(turn: Turn, leader: Task, worker: WorkerState): void {
  const { ahead } = turn.state;
  let sent = 0;
  let task = nextOf(leader);
  for (; task !== null && ahead.get(task) === worker; task = nextOf(task)) sent += 1;
  // Several in one message cost less than one each time.
  if (sent > policyLimits.chainTasks / 2) return;
  for (; task !== null && sent < policyLimits.chainTasks; sent++) {
    if (!canGoAhead(turn.state, task, worker)) return;
    ahead.set(task, worker);
    tellToCompute(turn, task, worker);
    task = nextOf(task);
  }
}

/** The only task that needs this one. */
const nextOf = (task: Task): Task | null =>
  sizeOf(task.dependents) === 1 ? firstOf(task.dependents) : null;

function canGoAhead(state: EngineState, task: Task, worker: WorkerState): boolean {
  if (task.state !== "waiting" || isSet(task, neverAhead) || !isNative(task)) return false;
  // The window counts a chain's time with its first task, but not its bytes.
  if (specBytes(task) > policyLimits.prefetchBytes / policyLimits.prefetchTasks) return false;
  if (state.ahead.has(task) || sizeOf(task.dependencies) > policyLimits.fanIn) return false;
  for (const input of each(task.dependencies)) {
    const comes = input.processing?.worker === worker || state.ahead.get(input) === worker;
    if (!comes && !has(input.whoHas, worker)) return false;
  }
  return isRunning(worker) && validWorkers(state, task.constraint).has(worker);
}

/**
 * Books a task on the worker that has it already, now that its last input is there.
 *
 * @returns false if it was not sent ahead, or has to run elsewhere
 */
export function beginAhead(turn: Turn, task: Task): boolean {
  const worker = turn.state.ahead.get(task);
  if (worker === undefined) return false;
  if (!validWorkers(turn.state, task.constraint).has(worker) || worker.reservedFor !== null) {
    recall(turn, task);
    return false;
  }
  turn.state.ahead.delete(task);
  enter(turn, task, "processing");
  beginProcessing(turn, task, worker, false);
  return true;
}

/** A task that was sent ahead is not to run there, nor is what comes after it. */
export function recall(turn: Turn, task: Task): void {
  const { ahead } = turn.state;
  const worker = ahead.get(task);
  if (worker === undefined) return;
  ahead.delete(task);
  const template = templateOf(task);
  const known = template === null ? undefined : worker.templates.get(template.id);
  if (known !== undefined) known.inFlight -= 1;
  if (turn.aborts) abort(turn, worker, task);
  freeKey(turn, worker, task.key);
  recallAfter(turn, task);
}

/** A task left its worker undone: what was sent there to come after it is called back. */
export function recallAfter(turn: Turn, task: Task): void {
  if (turn.state.ahead.size === 0) return;
  for (const dependent of each(task.dependents)) recall(turn, dependent);
}
