// Assigns a "range" to a single worker: root tasks that are adjacent in the graph's order, and whose
// results feed the same later task (their join). This avoids transferring the results. Dask calls it
// co-assignment.
import { firstOf, itemsOf, sizeOf } from "../engine/collections.js";
import { codeOf, type Task, type WorkerState } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { validWorkers } from "../engine/valid-workers.js";
import { durationUs, hasDuration } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { moveTo } from "./ready-queue.js";

/**
 * Moves the rest of a task's range to the local queue of its worker. At most the worker's fair share is
 * moved, so that all workers help with the last tasks before later work begins.
 */
export function assignRange(state: EngineState, task: Task, worker: WorkerState): void {
  const { constraint, group } = task;
  // With several user priorities, other workers would run lower-priority tasks while the range waits.
  if (constraint.queue.levelOf.size > 1) return;
  const queued = group.prefix.states[codeOf("queued")] as number;
  let left = Math.ceil(queued / validWorkers(state, constraint).size) - 1;
  for (const input of itemsOf(joinOf(state, task)?.dependencies ?? null)) {
    const other = startOfChain(input);
    const isAlike = other.queue === constraint.queue;
    if (other !== task && isAlike && isCostlyToMove(other) && left-- > 0)
      moveTo(state, other, worker);
  }
}

/** Long tasks with small results should run in parallel instead, so that their join is ready sooner. */
const isCostlyToMove = (task: Task): boolean =>
  hasDuration(task) &&
  task.group.prefix.resultTransferUs >= policyLimits.rangeTransferShare * durationUs(task);

/** Returns the task that combines the results of this task's range, or null if it has no range. */
export function joinOf(state: EngineState, task: Task): Task | null {
  // Without work stealing, a range would stay with a busy worker while others are idle.
  if (task.dependents === null || !state.settings.workStealing || !isCostlyToMove(task))
    return null;
  let link: Task | null = task;
  for (let steps = 0; link !== null && steps < policyLimits.lookahead; steps++) {
    if (sizeOf(link.dependents) >= policyLimits.lookahead) return null;
    for (const dependent of itemsOf(link.dependents)) {
      const inputs = sizeOf(dependent.dependencies);
      if (inputs > 1) return inputs <= policyLimits.fanIn ? dependent : null;
    }
    link = firstOf(link.dependents);
  }
  return null;
}

function startOfChain(end: Task): Task {
  let task = end;
  for (let steps = 1; steps < policyLimits.lookahead; steps++) {
    if (task.state !== "waiting" || sizeOf(task.dependencies) !== 1) break;
    task = firstOf(task.dependencies) as Task;
  }
  return task;
}
