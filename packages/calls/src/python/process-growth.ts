// Decides whether a Python process has grown so much that its next call might run out of memory.
import { pythonProcessLimits } from "../limits.js";

/** The memory of a process, in bytes. */
export interface MemoryAfterCall {
  /** The peak during the call. */
  readonly peakBytes: number;
  /** The memory still in use after the call. */
  readonly keptBytes: number;
}

export class ProcessGrowth {
  /** The baseline after the first call. A new process would load the same data, such as a model, again. */
  #baselineBytes: number | undefined;
  #keptBytes = 0;
  /** The largest amount of additional memory that any later call needed. */
  #maxCallBytes = 0;

  add({ peakBytes, keptBytes }: MemoryAfterCall): void {
    if (this.#baselineBytes === undefined) this.#baselineBytes = keptBytes;
    else this.#maxCallBytes = Math.max(this.#maxCallBytes, peakBytes - this.#keptBytes);
    this.#keptBytes = keptBytes;
  }

  /** Returns the size below which the process is never replaced. */
  replaceThresholdBytes(shareBytes: number): number {
    return (this.#baselineBytes ?? 0) + pythonProcessLimits.grownShare * shareBytes;
  }

  /**
   * @param shareBytes - the part of the worker's memory that a call may use
   * @param workerBytes - returns the worker's own memory use; only called once the process has grown
   */
  isTooLarge(shareBytes: number, workerBytes: () => number): boolean {
    const { fullShare, workerShare } = pythonProcessLimits;
    if (this.#keptBytes < this.replaceThresholdBytes(shareBytes)) return false;
    const overheadBytes = Math.min(workerBytes(), workerShare * shareBytes);
    return overheadBytes + this.#keptBytes + this.#maxCallBytes > fullShare * shareBytes;
  }
}
