// Keeps the most recent task failures for the dashboard, even after the tasks are released, so that users
// can inspect them later. Tasks that only inherit a dependency's error are omitted.
import { ownKey, type TaskKey } from "@acme/protocol";
import type { Failure } from "@acme/protocol/dashboard";
import type { Task } from "../../engine/model.js";
import type { TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import { pythonStr } from "../waiting.js";
import { isUserTask } from "./outcomes.js";

export class FailureRecord {
  /** All failures since the start. Map tasks are listed in `latest`, but not counted here. */
  count = 0;
  /** Oldest first. */
  latest: Failure[] = [];
}

type Turn = TurnWith<{ failures: FailureRecord }>;

/** Records a task's error if the task has just failed. */
export function recordFailure({ state, nowMs }: Turn, task: Task): void {
  if (task.state !== "erred") return;
  const { extras } = task;
  if (extras === null || (extras.blame !== null && extras.blame !== task)) return;
  const { failures } = state;
  const { maxFailures, failureText } = coreLimits;
  if (isUserTask(task.key)) failures.count += 1;
  failures.latest.push({
    atMs: nowMs,
    key: truncateMiddle(pythonStr(task.key), failureText),
    function: task.group.prefix.name,
    worker: extras.erredOn?.at(-1) ?? "",
    error: truncateMiddle(extras.exceptionText, failureText),
    traceback: truncateMiddle(extras.tracebackText, coreLimits.failureTraceback),
    arguments:
      extras.argumentsText === null ? null : truncateMiddle(extras.argumentsText, failureText),
  });
  if (failures.latest.length < 2 * maxFailures) return;
  failures.latest.splice(0, failures.latest.length - maxFailures);
}

/** Truncates text in the middle. Returns a copy, so that the original message is not retained. */
export function truncateMiddle(text: string, length: number): string {
  const half = Math.floor(length / 2);
  const truncated = text.length <= length ? text : `${text.slice(0, half)} … ${text.slice(-half)}`;
  return truncated === "" ? "" : ownKey(truncated as TaskKey);
}
