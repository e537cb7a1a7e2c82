// Tells subscribed clients which running tasks a lost worker or executor has cut short. The scheduler runs
// them again as usual; only a client that knows the batch job can tell that they would be killed again.
import { interruptionsTopic } from "@acme/protocol";
import type { Task, WorkerState } from "../../engine/model.js";
import type { RunEnd, TurnWith } from "../../engine/turn.js";
import { logEvent, type TopicEvents } from "../coordination/topics.js";
import type { Timeline } from "./timeline.js";

type Turn = TurnWith<{ topics: TopicEvents; timeline: Timeline }>;

function tell(turn: Turn, fields: Readonly<Record<string, unknown>>): void {
  if (!turn.state.topics.subscribers.has(interruptionsTopic)) return;
  logEvent(turn, interruptionsTopic, new Map(Object.entries(fields)));
}

/** By the last heartbeat; a worker's only task may have begun since. */
export function tellCutShort(turn: Turn, { address: worker, processing }: WorkerState): void {
  const { timeline, settings } = turn.state;
  const nowMs = turn.nowMs - settings.startedMs;
  const known = timeline.workers.get(worker)?.running.filter(({ task }) => processing.has(task));
  const only =
    processing.size === 1 ? [...processing].map((task) => ({ task, startMs: nowMs })) : [];
  const running = known?.length ? known : only;
  for (const { task, startMs } of running) {
    tell(turn, { key: task.key, worker, ran_ms: nowMs - startMs, alone: running.length === 1 });
  }
}

export function tellDeath(turn: Turn, { key }: Task, { address }: WorkerState, end: RunEnd): void {
  if (end.op === "task-erred" && end.died) tell(turn, { key, worker: address, death: end.death });
}
