// FIFO queues that limit concurrent requests of one kind. Each request in flight uses a connection, so a
// thousand waiters for one lock would otherwise open a thousand. Scatter requests queue too, weighted by
// size, so that they do not arrive faster than a worker can spill.

import { commLimits } from "@acme/comm";
import { LimitError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { clientLimits } from "../limits.js";
import { type WaitOptions, withDeadline } from "./limited.js";

interface Line {
  inFlight: number;
  /** The callback that resumes each waiting request, with its weight, in arrival order. */
  readonly waiting: Map<() => void, number>;
}

export class Lines {
  readonly #lines = new Map<string, Line>();
  readonly #capacity: number;

  /** @param room - a request may start while the total weight in flight of its kind is below this */
  constructor(room: number = clientLimits.waitingPerName) {
    this.#capacity = room;
  }

  /**
   * Waits until a request may start. Call `leave` when it has finished.
   *
   * @returns false on timeout
   * @throws LimitError, the signal's reason
   */
  async enter(kind: string, options: WaitOptions, weight = 1): Promise<boolean> {
    const line = this.#lines.get(kind) ?? { inFlight: 0, waiting: new Map() };
    this.#lines.set(kind, line);
    if (line.inFlight < this.#capacity) {
      line.inFlight += weight;
      return true;
    }
    const { size } = line.waiting;
    const { poolWaiting } = commLimits;
    if (size >= poolWaiting) throw new LimitError("poolWaiting", size + 1, poolWaiting);
    const { promise: turn, resolve } = deferred<boolean>();
    const goOn = () => resolve(true);
    line.waiting.set(goOn, weight);
    return withDeadline(turn, () => kind, options).catch(() => {
      // The request may have been admitted just as the wait ended.
      if (!line.waiting.delete(goOn)) this.leave(kind, weight);
      options.signal?.throwIfAborted();
      return false;
    });
  }

  leave(kind: string, weight = 1): void {
    const line = this.#lines.get(kind) as Line;
    line.inFlight -= weight;
    for (const [goOn, itsWeight] of line.waiting) {
      if (line.inFlight >= this.#capacity) break;
      line.waiting.delete(goOn);
      line.inFlight += itsWeight;
      goOn();
    }
    if (line.inFlight === 0) this.#lines.delete(kind);
  }
}
