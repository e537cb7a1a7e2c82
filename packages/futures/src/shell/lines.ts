// FIFO queues that limit concurrent requests of one kind. Each request in flight uses a connection, so a
// thousand waiters for one lock would otherwise open a thousand. Scatter requests queue too, weighted by
// size, so that they do not arrive faster than a worker can spill.

import { commLimits } from "@acme/comm";
import { LimitError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { clientLimits } from "../limits.js";
import { type WaitOptions, withDeadline } from "./limited.js";

interface WaitQueue {
  inFlight: number;
  /** The callback that resumes each waiting request, with its weight, in arrival order. */
  readonly waiting: Map<() => void, number>;
}

export class WaitQueues {
  readonly #queues = new Map<string, WaitQueue>();
  readonly #capacity: number;

  /** @param capacity - a request may start while the total weight in flight of its kind is below this */
  constructor(capacity: number = clientLimits.waitingPerName) {
    this.#capacity = capacity;
  }

  /**
   * Waits until a request may start. Call `leave` when it has finished.
   *
   * @returns false on timeout
   * @throws LimitError, the signal's reason
   */
  async enter(kind: string, options: WaitOptions, weight = 1): Promise<boolean> {
    const queue = this.#queues.get(kind) ?? { inFlight: 0, waiting: new Map() };
    this.#queues.set(kind, queue);
    if (queue.inFlight < this.#capacity) {
      queue.inFlight += weight;
      return true;
    }
    const { size } = queue.waiting;
    const { poolWaiting } = commLimits;
    if (size >= poolWaiting) throw new LimitError("poolWaiting", size + 1, poolWaiting);
    const { promise: admission, resolve } = deferred<boolean>();
    const resume = () => resolve(true);
    queue.waiting.set(resume, weight);
    return withDeadline(admission, () => kind, options).catch(() => {
      // The request may have been admitted just as the wait ended.
      if (!queue.waiting.delete(resume)) this.leave(kind, weight);
      options.signal?.throwIfAborted();
      return false;
    });
  }

  leave(kind: string, weight = 1): void {
    const queue = this.#queues.get(kind) as WaitQueue;
    queue.inFlight -= weight;
    for (const [resume, waiterWeight] of queue.waiting) {
      if (queue.inFlight >= this.#capacity) break;
      queue.waiting.delete(resume);
      queue.inFlight += waiterWeight;
      resume();
    }
    if (queue.inFlight === 0) this.#queues.delete(kind);
  }
}
