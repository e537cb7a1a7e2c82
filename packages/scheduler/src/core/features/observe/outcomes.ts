// Counts what has ended as users submitted it, so that every view has the same numbers: their own tasks, and
// the calls that maps tell of instead of the tasks that make those. Decides nothing.
import { isInternalKey, mapOfKey } from "@acme/protocol";
import type { Task, TaskStateName } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";

export interface Counts {
  done: number;
  failed: number;
}

export class Outcomes implements Counts {
  done = 0;
  failed = 0;
  /** Of the failed ones: tasks that never ran since an input failed, and calls of maps. */
  skipped = 0;
  failedCalls = 0;
  /** By function; the one that was first is forgotten first. */
  readonly functions: Map<string, Counts> = new Map();
}

/** Whether a task counts by itself. */
export const isUsersTask = (key: string): boolean =>
  !isInternalKey(key) && mapOfKey(key) === undefined;

/** A task has moved, and it has perhaps ended. */
export function countTask(
  { state }: TurnWith<{ outcomes: Outcomes }>,
  task: Task,
  from: TaskStateName,
): void {
  const done = task.state === "memory" && from === "processing" ? 1 : 0;
  const failed = task.state === "erred" ? 1 : 0;
  if (done + failed === 0 || !isUsersTask(task.key)) return;
  countEnded(state.outcomes, task.group.prefix.name, done, failed);
  if ((task.rare?.blame ?? task) !== task) state.outcomes.skipped += failed;
}

export function countEnded(outcomes: Outcomes, name: string, done: number, failed: number): void {
  const { functions } = outcomes;
  let own = functions.get(name);
  if (own === undefined) {
    own = { done: 0, failed: 0 };
    functions.set(name, own);
    if (functions.size > coreLimits.prefixes)
      functions.delete(functions.keys().next().value as string);
  }
  own.done += done;
  own.failed += failed;
  outcomes.done += done;
  outcomes.failed += failed;
}
