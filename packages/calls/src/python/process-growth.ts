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
  #firstBytes: number | undefined;
  #keptBytes = 0;
  /** The largest amount of additional memory that any later call needed. */
  #callBytes = 0;

  add({ peakBytes, keptBytes }: MemoryAfterCall): void {
    if (this.#firstBytes === undefined) this.#firstBytes = keptBytes;
    else this.#callBytes = Math.max(this.#callBytes, peakBytes - this.#keptBytes);
    this.#keptBytes = keptBytes;
  }

  /** Returns the size below which the process is never replaced. */
  replaceThresholdBytes(shareBytes: number): number {
    return (this.#firstBytes ?? 0) + pythonProcessLimits.grownShare * shareBytes;
  }

  /**
   * @param shareBytes - the part of the worker's memory that a call may use
   * @param workerBytes - returns the worker's own memory use; only called once the process has grown
   */
  isTooLarge(shareBytes: number, workerBytes: () => number): boolean {
    const { fullShare, workerShare } = pythonProcessLimits;
    if (this.#keptBytes < this.replaceThresholdBytes(shareBytes)) return false;
    const othersBytes = Math.min(workerBytes(), workerShare * shareBytes);
    return othersBytes + this.#keptBytes + this.#callBytes > fullShare * shareBytes;
  }
}
