// Tracks which workers hold which results, and the bytes stored per worker. Also maintains the list of
// results that must be copied off retiring workers.
//
// `addReplica` and `removeReplica` only update the records. Use `dropReplica` when a copy is lost, since it also
// releases a task that has no copy left.
import { taskKey, type WireKey } from "@acme/protocol";
import { resultSizeBytes } from "../policy/estimates.js";
import {
  copyItems,
  firstItem,
  has,
  itemsOf,
  sizeOf,
  withItem,
  withoutItem,
} from "./collections.js";
import { onFormerRunFinished } from "./failures/former-runs.js";
import type { WorkerState } from "./model.js";
import { hasFlag, type Task } from "./model.js";
import type { EngineState } from "./state.js";
import { flag } from "./task-flags.js";
import { recommend } from "./task-states.js";
import { freeKey, type Turn } from "./turn.js";

/** Records that a worker holds a task's result. */
export function addReplica(turn: Turn, task: Task, worker: WorkerState): void {
  if (has(task.whoHas, worker)) return;
  task.whoHas = withItem(task.whoHas, worker);
  task.flags &= ~flag.pinned;
  worker.hasWhat.add(task);
  worker.heldBytes += resultSizeBytes(task);
  recordReplicated(turn, task, worker);
  if (turn.state.retiring.size > 0) updateRetirementCopies(turn, task);
}

/** Checks whether the task is an actor hosted by this worker. Other workers only hold handles. */
const isActorOn = (state: EngineState, task: Task, worker: WorkerState): boolean =>
  hasFlag(task, flag.actor) && state.actors.get(task) === worker;

/**
 * Checks whether a worker runs the language (Python or JavaScript) in which a value was created. Other
 * workers hold a converted copy, which may have lost information and so cannot replace the last original.
 */
export const isOriginal = (task: Task, { lang }: WorkerState): boolean =>
  (task.constraint.spec.lang ?? lang) === lang;

export function removeReplica(turn: Turn, task: Task, worker: WorkerState): void {
  if (!has(task.whoHas, worker)) return;
  task.whoHas = withoutItem(task.whoHas, worker);
  worker.hasWhat.delete(task);
  worker.heldBytes -= resultSizeBytes(task);
  if (turn.state.replicated.size > 0 && sizeOf(task.whoHas) < 2) turn.state.replicated.delete(task);
  if (isActorOn(turn.state, task, worker)) turn.state.actors.set(task, null);
  turn.state.retiring.get(worker)?.rescues.delete(task);
  if (turn.state.retiring.size > 0) updateRetirementCopies(turn, task);
}

export function removeAllReplicas(turn: Turn, task: Task): void {
  for (const worker of copyItems(task.whoHas)) removeReplica(turn, task, worker);
}

/** Sets the size of a result, and updates the totals of the workers that hold it. */
export function setBytes(task: Task, bytes: number): void {
  const previousBytes = resultSizeBytes(task);
  task.nbytes = bytes;
  const change = resultSizeBytes(task) - previousBytes;
  if (change !== 0) for (const worker of itemsOf(task.whoHas)) worker.heldBytes += change;
}

/**
 * Adds a task to `replicated`, so that the memory manager can drop surplus copies from Python workers; acme
 * workers manage their own copies. With the second replica, either holder may be a Python worker. After
 * that, the earlier holders have already been checked.
 */
function recordReplicated(turn: Turn, task: Task, newHolder: WorkerState): void {
  const replicaCount = sizeOf(task.whoHas);
  if (replicaCount < 2) return;
  const other = replicaCount === 2 ? firstItem(task.whoHas) : newHolder;
  if (newHolder.acme === 0 || other?.acme === 0) turn.state.replicated.add(task);
}

/** Lists a result for copying (in `rescues`) if only retiring workers hold it, and unlists it otherwise. */
function updateRetirementCopies(turn: Turn, task: Task): void {
  const retiring = turn.state.retiring;
  let hasSafeReplica = false;
  for (const worker of itemsOf(task.whoHas)) if (!retiring.has(worker)) hasSafeReplica = true;
  const holder = hasSafeReplica || sizeOf(task.whoHas) === 0 ? null : firstItem(task.whoHas);
  for (const [worker, retirement] of retiring) {
    if (worker !== holder) retirement.rescues.delete(task);
    else if (!retirement.rescues.has(task)) {
      retirement.rescues.set(task, { requestedMs: 0 });
    }
  }
}

/** Removes a replica. After the last, the task is released, or forgotten if it cannot be recomputed. */
export function dropReplica(turn: Turn, task: Task, worker: WorkerState): void {
  const isLostActor = isActorOn(turn.state, task, worker);
  removeReplica(turn, task, worker);
  if (task.state !== "memory" || (task.whoHas !== null && !isLostActor)) return;
  recommend(turn, task, task.spec === null ? "forgotten" : "released");
}

const isAssignedTo = ({ state }: Turn, task: Task, worker: WorkerState): boolean =>
  task.processing?.worker === worker || state.sentAhead.get(task) === worker;

/** Registers replicas that a worker has fetched, and frees any that are no longer needed. */
export function addKeys(turn: Turn, worker: WorkerState, keys: readonly WireKey[]): void {
  for (const wire of keys) {
    const key = taskKey(wire);
    const task = turn.state.tasks.get(key);
    if (task !== undefined && task.state === "memory") addReplica(turn, task, worker);
    else if (task === undefined && turn.state.recovery.recordHolder(key, worker, true)) continue;
    else if (onFormerRunFinished(turn, key, worker)) continue;
    else if (task === undefined && turn.state.features.isAwaited(turn, key, worker)) continue;
    else if (task === undefined || !isAssignedTo(turn, task, worker)) freeKey(turn, worker, key);
  }
}
