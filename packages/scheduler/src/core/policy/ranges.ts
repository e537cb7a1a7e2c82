// Assigns a "range" to a single worker: root tasks that are adjacent in the graph's order, and whose
// results feed the same later task (their join). This avoids transferring the results. Dask calls it
// co-assignment.
import { firstItem, itemsOf, sizeOf } from "../engine/collections.js";
import type { Task, WorkerState } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { stateCode } from "../engine/task-flags.js";
import { validWorkers } from "../engine/valid-workers.js";
import { durationUs, hasDuration } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { moveToLocalQueue } from "./ready-queue.js";

/**
 * Moves the rest of a task's range to the local queue of its worker. At most the worker's fair share is
 * moved, so that all workers help with the last tasks before later work begins.
 */
export function assignRange(state: EngineState, task: Task, worker: WorkerState): void {
  const { constraint, group } = task;
  // With several user priorities, other workers would run lower-priority tasks while the range waits.
  if (constraint.queue.levelOf.size > 1) return;
  const queued = group.prefix.states[stateCode("queued")] as number;
  let remaining = Math.ceil(queued / validWorkers(state, constraint).size) - 1;
  for (const input of itemsOf(findJoin(state, task)?.dependencies ?? null)) {
    const other = startOfChain(input);
    const isInSharedQueue = other.queue === constraint.queue;
    if (other !== task && isInSharedQueue && isCostlyToMove(other) && remaining-- > 0)
      moveToLocalQueue(state, other, worker);
  }
}

/** Long tasks with small results should run in parallel instead, so that their join is ready sooner. */
const isCostlyToMove = (task: Task): boolean =>
  hasDuration(task) &&
  task.group.prefix.resultTransferUs >= policyLimits.rangeTransferShare * durationUs(task);

/** Returns the task that combines the results of this task's range, or null if it has no range. */
export function findJoin(state: EngineState, task: Task): Task | null {
  // Without work stealing, a range would stay with a busy worker while others are idle.
  if (task.dependents === null || !state.settings.workStealing || !isCostlyToMove(task))
    return null;
  let current: Task | null = task;
  for (let steps = 0; current !== null && steps < policyLimits.lookahead; steps++) {
    if (sizeOf(current.dependents) >= policyLimits.lookahead) return null;
    for (const dependent of itemsOf(current.dependents)) {
      const inputCount = sizeOf(dependent.dependencies);
      if (inputCount > 1) return inputCount <= policyLimits.fanIn ? dependent : null;
    }
    current = firstItem(current.dependents);
  }
  return null;
}

function startOfChain(end: Task): Task {
  let task = end;
  for (let steps = 1; steps < policyLimits.lookahead; steps++) {
    if (task.state !== "waiting" || sizeOf(task.dependencies) !== 1) break;
    task = firstItem(task.dependencies) as Task;
  }
  return task;
}
