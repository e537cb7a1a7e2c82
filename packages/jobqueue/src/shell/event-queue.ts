// A bounded queue of cluster events for one reader. A reader that falls behind loses the oldest events, and
// receives a `missed` event with their count.
import type { JobReport, Notification } from "../core/index.js";
import { shellLimits } from "./limits.js";

type WithTime<T> = T extends unknown ? T & { readonly atMs: number } : never;

/** An event of a {@link JobQueueCluster}; `atMs` is its time in epoch milliseconds. */
export type ClusterEvent = WithTime<
  /** A job has changed. Its `reason`, `outcome` and `batchState` give the details. */
  | { readonly type: "job"; readonly job: JobReport }
  /** A worker has joined or left, or the target number of jobs has changed. */
  | Readonly<Exclude<Notification, { type: "error" }>>
  /** The cluster has stopped submitting jobs, or the scheduler has ended. */
  | {
      readonly type: "error";
      readonly code: Extract<Notification, { type: "error" }>["code"] | "SCHEDULER_ENDED";
      readonly message: string;
    }
  /** `count` events were dropped at this point, because the reader was too slow. */
  | { readonly type: "missed"; readonly count: number }
>;

export class EventQueue implements AsyncIterableIterator<ClusterEvent, undefined> {
  readonly #onClose: (queue: EventQueue) => void;
  readonly #signal: AbortSignal | undefined;
  #events: ClusterEvent[] = [];
  #missedCount = 0;
  #isClosed = false;
  readonly #readers: (() => void)[] = [];

  constructor(onClose: (queue: EventQueue) => void, signal: AbortSignal | undefined) {
    this.#onClose = onClose;
    this.#signal = signal;
    signal?.addEventListener("abort", this.#abort, { once: true });
    if (signal?.aborted) this.#abort();
  }

  push(event: ClusterEvent): void {
    if (this.#isClosed) return;
    this.#events.push(event);
    if (this.#events.length > shellLimits.eventsWaiting) {
      this.#events.shift();
      this.#missedCount += 1;
    }
    this.#wake();
  }

  /** Stops accepting events. Queued events can still be read. */
  end(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#onClose(this);
    this.#wake();
  }

  async next(): Promise<IteratorResult<ClusterEvent, undefined>> {
    while (this.#events.length === 0 && !this.#isClosed) {
      await new Promise<void>((resolve) => this.#readers.push(resolve));
    }
    const [first] = this.#events;
    if (first === undefined) return { done: true, value: undefined };
    if (this.#missedCount > 0) {
      const count = this.#missedCount;
      this.#missedCount = 0;
      return { done: false, value: { type: "missed", count, atMs: first.atMs } };
    }
    this.#events.shift();
    return { done: false, value: first };
  }

  async return(): Promise<IteratorResult<ClusterEvent, undefined>> {
    this.#abort();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  readonly #abort = (): void => {
    this.#events = [];
    this.end();
  };

  #wake(): void {
    for (const resolve of this.#readers.splice(0)) resolve();
  }
}
