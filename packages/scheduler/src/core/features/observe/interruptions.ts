// Notifies subscribed clients when a running task is interrupted because its worker, process or thread
// died. The scheduler retries the task as usual. The client knows the batch job's limits, so it can tell
// whether the retry would be killed too.
import { interruptionsTopic } from "@acme/protocol";
import { reserveIfUnresponsive } from "../../engine/failures/reserved-tasks.js";
import type { Task, WorkerState } from "../../engine/model.js";
import type { RunEnd, TurnWith } from "../../engine/turn.js";
import { logEvent, type TopicEvents } from "../coordination/topics.js";
import type { Timeline } from "./timeline.js";

type Turn = TurnWith<{ topics: TopicEvents; timeline: Timeline }>;

function logInterruption(turn: Turn, fields: Readonly<Record<string, unknown>>): void {
  if (!turn.state.topics.subscribers.has(interruptionsTopic)) return;
  logEvent(turn, interruptionsTopic, new Map(Object.entries(fields)));
}

/**
 * Returns the tasks that were running at the worker's last heartbeat. If there were none and the worker has
 * a single task, returns that task, which may have started since.
 */
function startedTasks(
  turn: Turn,
  { address, processing }: WorkerState,
): readonly { readonly task: Task; readonly startMs: number }[] {
  const { timeline, settings } = turn.state;
  const runningTasks = timeline.workers
    .get(address)
    ?.running.filter(({ task }) => processing.has(task));
  if (runningTasks?.length) return runningTasks;
  const startMs = turn.nowMs - settings.startedMs;
  return processing.size === 1 ? [...processing].map((task) => ({ task, startMs })) : [];
}

/** Reports the tasks that a removed worker had started, and holds them back if its job may still run them. */
export function recordInterrupted(turn: Turn, lostWorker: WorkerState): void {
  const { address: worker } = lostWorker;
  const nowMs = turn.nowMs - turn.state.settings.startedMs;
  const running = startedTasks(turn, lostWorker);
  const tasks = running.map(({ task }) => task);
  reserveIfUnresponsive(turn, lostWorker, tasks);
  for (const { task, startMs } of running) {
    logInterruption(turn, {
      key: task.key,
      worker,
      ran_ms: nowMs - startMs,
      alone: running.length === 1,
    });
  }
}

/** Reports a task whose process or thread died, although the worker itself survived. */
export function reportWorkerDeath(
  turn: Turn,
  { key }: Task,
  { address }: WorkerState,
  end: RunEnd,
): void {
  if (end.op === "task-erred" && end.died)
    logInterruption(turn, { key, worker: address, death: end.death });
}
