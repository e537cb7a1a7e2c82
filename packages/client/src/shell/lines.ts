// Requests that may wait for the same thing take turns in the client. Each one under way has a connection
// to itself, so a thousand that wait for one lock would otherwise need a thousand.

import { onAbort } from "@acme/comm";
import { clientLimits } from "../limits.js";

interface Line {
  underWay: number;
  /** Each lets one go on, in the order of their coming. */
  readonly waiting: Set<() => void>;
}

/** A timer of node's that is longer ends at once. */
const longestTimerMs = 2 ** 31 - 1;

export class Lines {
  readonly #lines = new Map<string, Line>();

  /**
   * Waits for a turn, which `leave` ends.
   *
   * @returns false if there was none in time
   * @throws the signal's reason
   */
  async enter(kind: string, signal?: AbortSignal, timeoutMs = Infinity): Promise<boolean> {
    const line = this.#lines.get(kind) ?? { underWay: 0, waiting: new Set() };
    this.#lines.set(kind, line);
    if (line.underWay < clientLimits.waitingPerName) {
      line.underWay += 1;
      return true;
    }
    return new Promise((resolve, reject) => {
      const end = (settle: () => void) => {
        line.waiting.delete(goOn);
        clearTimeout(timer);
        stopListening?.();
        settle();
      };
      const goOn = () => end(() => resolve(true));
      const giveUp = () => end(() => resolve(false));
      const timer = timeoutMs <= longestTimerMs ? setTimeout(giveUp, timeoutMs) : undefined;
      const stopListening = signal && onAbort(signal, () => end(() => reject(signal.reason)));
      line.waiting.add(goOn);
    });
  }

  leave(kind: string): void {
    const line = this.#lines.get(kind) as Line;
    const [next] = line.waiting;
    if (next !== undefined) next();
    else if (--line.underWay === 0) this.#lines.delete(kind);
  }
}
