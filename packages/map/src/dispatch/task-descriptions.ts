// Describes the calls of a map's tasks for the dashboard, which knows only their keys. The work is limited, so
// that a map of many tiny calls, or of inputs that are slow to format, is not slowed down.
import type { TaskCall, TaskCalls } from "@acme/protocol/dashboard";
import { shortenMiddle } from "@acme/runtime/text";
import { orElse } from "@acme/runtime/values";
import type { CallBatch, CallEnd, MapEvent, TaskId } from "../core/state.js";
import { stackText } from "../report/failure-text.js";
import { messageLimits } from "../report/limits.js";
import type { DoneCall, FailedCall } from "./map-cluster.js";

/** Both functions take the position of a call that is in flight. */
interface DescribedMap {
  readonly idOf: (index: number) => number;
  readonly inputsOf: (index: number, error?: Error) => string;
}

interface Attempt {
  readonly index: number;
  readonly durationMs?: number | undefined;
  readonly failure?: FailedCall | undefined;
}

/** The dispatcher feeds it through `onSent` and `onEvent`. Each update of the dashboard empties it with `take`. */
export class TaskDescriptions {
  readonly #map: DescribedMap;
  readonly #startMs = performance.now();
  readonly #sent = new Map<TaskId, CallBatch>();
  /** The descriptions that `take` has not returned yet. When a task ends, its entry is replaced. */
  readonly #pending = new Map<TaskId, TaskCalls>();
  #spentMs = 0;
  readonly #succeeded = { count: 0, ms: 0 };

  constructor(map: DescribedMap) {
    this.#map = map;
  }

  /** The mean duration of the calls that have succeeded, or null if there are none. */
  get callMs(): number | null {
    const { count, ms } = this.#succeeded;
    return count === 0 ? null : ms / count;
  }

  /** Returns the descriptions that are new since the last time. */
  take(): TaskCalls[] {
    const tasks = [...this.#pending.values()];
    this.#pending.clear();
    return tasks;
  }

  onSent(batches: readonly CallBatch[]): void {
    for (const batch of batches) {
      this.#sent.set(batch.taskId, batch);
      const { indexes } = batch;
      if (indexes.length === 1) this.#describe(batch, () => indexes.map((index) => ({ index })));
    }
  }

  /** Must see an event before the core does, which releases the inputs. */
  onEvent(event: MapEvent): void {
    if (!("taskId" in event) || event.type === "task-held-up") return;
    const batch = this.#sent.get(event.taskId);
    if (batch === undefined) return;
    this.#sent.delete(event.taskId);
    if (event.type === "task-ended") this.#onEnded(batch, event.ends);
    // Nobody knows which call of a batch is to blame. Its calls run again one by one.
    if (event.type !== "task-failed" || batch.indexes.length > 1) return;
    const failure = event.fault.payload as FailedCall;
    const attempts = () => batch.indexes.map((index) => ({ index, failure }));
    this.#describe(batch, attempts, { isNotable: true, worker: failure.worker });
  }

  #onEnded(batch: CallBatch, ends: readonly CallEnd[]): void {
    let isNotable = false;
    let worker: string | undefined;
    for (const end of ends) {
      isNotable ||= !end.ok || end.durationMs >= messageLimits.slowCallMs;
      worker ??= end.ok ? (end.payload as DoneCall).where?.worker : failureOf(end)?.worker;
      // A worker that found a stored result has not made the call.
      if (!end.ok || (end.payload as DoneCall).usage === "found") continue;
      this.#succeeded.count += 1;
      this.#succeeded.ms += end.durationMs;
    }
    const attempts = () =>
      ends
        .toSorted((a, b) => Number(a.ok) - Number(b.ok) || b.durationMs - a.durationMs)
        .slice(0, messageLimits.callsOfTask)
        .map((end) => ({ index: end.index, durationMs: end.durationMs, failure: failureOf(end) }));
    this.#describe(batch, attempts, { isNotable, worker });
  }

  #describe(
    { taskId, indexes, attempt }: CallBatch,
    listAttempts: () => Attempt[],
    { isNotable, worker }: { isNotable?: boolean; worker?: string | undefined } = {},
  ): void {
    const { tasksInNews, describingMs, describingShare } = messageLimits;
    const factor = isNotable ? 2 : 1;
    const nowMs = performance.now();
    const allowedMs = describingMs + describingShare * (nowMs - this.#startMs);
    if (this.#pending.size >= factor * tasksInNews || this.#spentMs > factor * allowedMs) return;
    const first = this.#map.idOf(indexes[0] as number);
    const calls = listAttempts().map((one) => this.#toTaskCall(one));
    this.#pending.set(taskId, { first, attempt, worker: worker || null, calls });
    this.#spentMs += performance.now() - nowMs;
  }

  #toTaskCall({ index, durationMs, failure }: Attempt): TaskCall {
    return {
      index: this.#map.idOf(index),
      // An input that cannot be formatted must not stop the map.
      inputs: orElse(() => this.#map.inputsOf(index, failure?.error), ""),
      durationMs: durationMs ?? null,
      traceback: failure ? shortenMiddle(stackText(failure.error), messageLimits.newsChars) : null,
    };
  }
}

const failureOf = (end: CallEnd): FailedCall | undefined =>
  end.ok ? undefined : (end.fault.payload as FailedCall);
