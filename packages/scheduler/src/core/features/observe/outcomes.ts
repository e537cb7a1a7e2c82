// Counts finished and failed work as users submitted it, so that all views agree. Ordinary tasks count
// individually. For maps, the reported calls count instead of the tasks.
import { isInternalKey, mapOfKey } from "@acme/protocol";
import type { FunctionOutcome } from "@acme/protocol/dashboard";
import type { Task } from "../../engine/model.js";
import type { TaskStateName } from "../../engine/task-flags.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";

export interface Counts {
  done: number;
  failed: number;
  map?: FunctionOutcome["map"];
}

export class Outcomes implements Counts {
  done = 0;
  failed = 0;
  /** The number of tasks that failed without running, because an input failed. */
  skipped = 0;
  /** The number of failed map calls. */
  failedCalls = 0;
  /** The number of done calls whose results an earlier session made. */
  reused = 0;
  /** Counts by function. The oldest entry is evicted first. */
  readonly functions: Map<string, Counts> = new Map();
}

/** Checks whether a task counts individually, which internal tasks and map tasks do not. */
export const isUserTask = (key: string): boolean =>
  !isInternalKey(key) && mapOfKey(key) === undefined;

/** Updates the counts after a task has changed state. */
export function countTask(
  { state }: TurnWith<{ outcomes: Outcomes }>,
  task: Task,
  from: TaskStateName,
): void {
  const done = task.state === "memory" && from === "processing" ? 1 : 0;
  const failed = task.state === "erred" ? 1 : 0;
  if (done + failed === 0 || !isUserTask(task.key)) return;
  countEnded(state.outcomes, task.group.prefix.name, done, failed);
  if ((task.extras?.blame ?? task) !== task) state.outcomes.skipped += failed;
}

export function countEnded(outcomes: Outcomes, name: string, done: number, failed: number): void {
  const { functions } = outcomes;
  let counts = functions.get(name);
  if (counts === undefined) {
    counts = { done: 0, failed: 0 };
    functions.set(name, counts);
    if (functions.size > coreLimits.prefixes)
      functions.delete(functions.keys().next().value as string);
  }
  counts.done += done;
  counts.failed += failed;
  outcomes.done += done;
  outcomes.failed += failed;
}
