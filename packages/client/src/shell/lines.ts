// Requests that may wait for the same thing take turns in the client. Each one under way has a connection
// to itself, so a thousand that wait for one lock would otherwise need a thousand. So do
// requests with values, which would else come faster than a worker can spill.

import { commLimits } from "@acme/comm";
import { LimitError } from "@acme/protocol";
import { deferred } from "@acme/runtime";
import { clientLimits } from "../limits.js";
import { limited, type WaitOptions } from "./limited.js";

interface Line {
  underWay: number;
  /** Each lets one go on, in the order of their coming; with its weight. */
  readonly waiting: Map<() => void, number>;
}

export class Lines {
  readonly #lines = new Map<string, Line>();
  readonly #room: number;

  /** @param room - another one goes on while those of its kind that are under way weigh less */
  constructor(room: number = clientLimits.waitingPerName) {
    this.#room = room;
  }

  /**
   * Waits for a turn, which `leave` ends.
   *
   * @returns false if there was none in time
   * @throws LimitError, the signal's reason
   */
  async enter(kind: string, options: WaitOptions, weight = 1): Promise<boolean> {
    const line = this.#lines.get(kind) ?? { underWay: 0, waiting: new Map() };
    this.#lines.set(kind, line);
    if (line.underWay < this.#room) {
      line.underWay += weight;
      return true;
    }
    const { size } = line.waiting;
    const { poolWaiting } = commLimits;
    if (size >= poolWaiting) throw new LimitError("poolWaiting", size + 1, poolWaiting);
    const { promise: turn, resolve } = deferred<boolean>();
    const goOn = () => resolve(true);
    line.waiting.set(goOn, weight);
    return limited(turn, () => kind, options).catch(() => {
      // Its turn may have come in the same moment.
      if (!line.waiting.delete(goOn)) this.leave(kind, weight);
      options.signal?.throwIfAborted();
      return false;
    });
  }

  leave(kind: string, weight = 1): void {
    const line = this.#lines.get(kind) as Line;
    line.underWay -= weight;
    for (const [goOn, itsWeight] of line.waiting) {
      if (line.underWay >= this.#room) break;
      line.waiting.delete(goOn);
      line.underWay += itsWeight;
      goOn();
    }
    if (line.underWay === 0) this.#lines.delete(kind);
  }
}
