// Root tasks whose results meet in one later task are a range: the graph's order puts them side by side,
// and one worker gets them all, so that the results need not move. Dask calls this co-assignment.
import { each, firstOf, sizeOf } from "../engine/collections.js";
import { codeOf, type Task, type WorkerState } from "../engine/model.js";
import type { EngineState } from "../engine/state.js";
import { validWorkers } from "../engine/valid-workers.js";
import { durationUs, isKnown } from "./estimates.js";
import { policyLimits } from "./limits.js";
import { moveTo } from "./ready-queue.js";

/**
 * Moves the rest of a task's range into the local queue of the worker that gets the task. It is no more
 * than the worker's share of such tasks, so that near the end all workers help before later work begins.
 */
export function assignRange(state: EngineState, task: Task, worker: WorkerState): void {
  const { constraint, group } = task;
  // Other workers would go on to tasks of a lower user priority while these wait.
  if (constraint.queue.levelOf.size > 1) return;
  const queued = group.prefix.states[codeOf("queued")] as number;
  let left = Math.ceil(queued / validWorkers(state, constraint).size) - 1;
  for (const input of each(joinOf(state, task)?.dependencies ?? null)) {
    const other = startOfChain(input);
    const isAlike = other.queue === constraint.queue;
    if (other !== task && isAlike && isCostlyToMove(other) && left-- > 0)
      moveTo(state, other, worker);
  }
}

/** Long tasks with small results are better run side by side: their join is ready sooner. */
const isCostlyToMove = (task: Task): boolean =>
  isKnown(task) &&
  task.group.prefix.resultTransferUs >= policyLimits.rangeTransferShare * durationUs(task);

/** The task in which the results of this task's range meet; null: it is part of no range. */
export function joinOf(state: EngineState, task: Task): Task | null {
  // Without work stealing, a range would stay with a busy worker while others are idle.
  if (task.dependents === null || !state.settings.workStealing || !isCostlyToMove(task))
    return null;
  let link: Task | null = task;
  for (let steps = 0; link !== null && steps < policyLimits.lookahead; steps++) {
    if (sizeOf(link.dependents) >= policyLimits.lookahead) return null;
    for (const dependent of each(link.dependents)) {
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
