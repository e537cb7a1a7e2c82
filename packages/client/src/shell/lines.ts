// Requests that may wait for the same thing take turns in the client. Each one under way has a connection
// to itself, so a thousand that wait for one lock would otherwise need a thousand.

import { commLimits } from "@acme/comm";
import { LimitError } from "@acme/protocol";
import { clientLimits } from "../limits.js";
import { limited, type WaitOptions } from "./limited.js";

interface Line {
  underWay: number;
  /** Each lets one go on, in the order of their coming. */
  readonly waiting: Set<() => void>;
}

export class Lines {
  readonly #lines = new Map<string, Line>();

  /**
   * Waits for a turn, which `leave` ends.
   *
   * @returns false if there was none in time
   * @throws LimitError, the signal's reason
   */
  async enter(kind: string, options: WaitOptions): Promise<boolean> {
    const line = this.#lines.get(kind) ?? { underWay: 0, waiting: new Set() };
    this.#lines.set(kind, line);
    if (line.underWay < clientLimits.waitingPerName) {
      line.underWay += 1;
      return true;
    }
    const { size } = line.waiting;
    const { poolWaiting } = commLimits;
    if (size >= poolWaiting) throw new LimitError("poolWaiting", size + 1, poolWaiting);
    let goOn = (): void => {};
    const turn = new Promise<boolean>((resolve) => {
      goOn = () => resolve(true);
    });
    line.waiting.add(goOn);
    return limited(turn, () => kind, options).catch(() => {
      // Its turn may have come in the same moment.
      if (!line.waiting.delete(goOn)) this.leave(kind);
      options.signal?.throwIfAborted();
      return false;
    });
  }

  leave(kind: string): void {
    const line = this.#lines.get(kind) as Line;
    const [next] = line.waiting;
    if (next !== undefined) {
      line.waiting.delete(next);
      next();
    } else if (--line.underWay === 0) this.#lines.delete(kind);
  }
}
