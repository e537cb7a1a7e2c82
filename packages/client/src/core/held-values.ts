// Decides when to search for futures that the program has forgotten. V8 does not know what they hold on
// workers. And what they hold here is freed only after a collection, so V8 takes it for alive and waits
// longer each time: left to itself, a loop of small maps fills gigabytes.
import { clientLimits } from "../limits.js";

/**
 * What the futures of one client hold. It is treated as a heap: a search is due when it has grown. A program
 * that keeps or releases all its futures pays for few searches.
 */
export class HeldValues {
  #bytes = 0;
  readonly #bytesGrowth = new Growth(clientLimits.heldGrowthBytes);
  readonly #tasksGrowth = new Growth(clientLimits.heldGrowthTasks);

  /** Values on workers have come or gone. @returns whether a search is due */
  change(byBytes: number): boolean {
    this.#bytes += byBytes;
    return this.#bytesGrowth.reaches(this.#bytes);
  }

  /**
   * The program makes more futures. Tasks count only now, so that one large map pays nothing.
   *
   * @param tasks - that its futures keep, but for those that it still waits for
   * @param heapBytes - what a search would have to go through
   * @returns whether a search is due
   */
  adding(tasks: number, heapBytes: () => number): boolean {
    if (!this.#tasksGrowth.reaches(tasks)) return false;
    return heapBytes() <= tasks * clientLimits.searchedBytesPerTask;
  }

  /** A future was forgotten and is released: growth counts from here. */
  forgotten(tasks: number): void {
    this.#bytesGrowth.fellTo(this.#bytes);
    this.#tasksGrowth.fellTo(tasks);
  }
}

class Growth {
  readonly #least: number;
  #mark: number;

  constructor(least: number) {
    this.#least = least;
    this.#mark = least;
  }

  /** True once for each mark. */
  reaches(amount: number): boolean {
    if (amount < this.#mark) return false;
    this.#mark = this.#markAfter(amount);
    return true;
  }

  fellTo(amount: number): void {
    this.#mark = Math.min(this.#mark, this.#markAfter(amount));
  }

  #markAfter(amount: number): number {
    return amount + Math.max(this.#least, amount * clientLimits.heldGrowthShare);
  }
}

/** The earliest time for a search after this one, which has held the program up. */
export const nextSearchMs = (startMs: number, endMs: number): number =>
  startMs + (endMs - startMs) / clientLimits.searchTimeShare;
