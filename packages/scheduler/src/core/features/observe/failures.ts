// The latest failures, with what their workers said of them: also of tasks that nobody wants any more, so
// that people find out the next morning. Tasks that fail with another are not counted. Decides nothing.
import { ownKey, type TaskKey } from "@acme/protocol";
import type { Failure } from "@acme/protocol/dashboard";
import type { Task } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { shown } from "../waiting.js";
import { isUsersTask } from "./outcomes.js";

export class FailureRecord {
  /** Ever; the tasks of maps are kept, and not counted. */
  count = 0;
  /** Oldest first. */
  latest: Failure[] = [];
}

type Turn = TurnWith<{ failures: FailureRecord }>;

/** A task has moved, and it has perhaps failed. */
export function recordFailure({ state, nowMs }: Turn, task: Task): void {
  if (task.state !== "erred") return;
  const { rare } = task;
  if (rare === null || (rare.blame !== null && rare.blame !== task)) return;
  const { failures } = state;
  const { failuresKept, failureText } = coreLimits;
  if (isUsersTask(task.key)) failures.count += 1;
  failures.latest.push({
    atMs: nowMs,
    key: shortened(shown(task.key), failureText),
    function: task.group.prefix.name,
    worker: rare.erredOn?.at(-1) ?? "",
    error: shortened(rare.exceptionText, failureText),
    traceback: shortened(rare.tracebackText, coreLimits.failureTraceback),
    arguments: rare.argumentsText === null ? null : shortened(rare.argumentsText, failureText),
  });
  if (failures.latest.length < 2 * failuresKept) return;
  failures.latest.splice(0, failures.latest.length - failuresKept);
}

/** Its beginning and its end, in memory of its own: what was read with it would be kept else. */
export function shortened(text: string, length: number): string {
  const half = Math.floor(length / 2);
  const short = text.length <= length ? text : `${text.slice(0, half)} … ${text.slice(-half)}`;
  return short === "" ? "" : ownKey(short as TaskKey);
}
