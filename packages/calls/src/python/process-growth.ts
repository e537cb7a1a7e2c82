// Decides whether a Python process has grown so much over its calls that the next one might not fit.
// Measures nothing, and knows nothing of processes.
import { pythonProcessLimits } from "../limits.js";

/** The memory of a process, in bytes. */
export interface MemoryAfterCall {
  /** The most during the call. */
  readonly peakBytes: number;
  /** What it still holds afterwards. */
  readonly keptBytes: number;
}

export class ProcessGrowth {
  /** What the first call keeps, such as a model, a new process would load again. */
  #firstBytes: number | undefined;
  #keptBytes = 0;
  /** The most that a later call took in addition to what the process held before. */
  #callBytes = 0;

  add({ peakBytes, keptBytes }: MemoryAfterCall): void {
    if (this.#firstBytes === undefined) this.#firstBytes = keptBytes;
    else this.#callBytes = Math.max(this.#callBytes, peakBytes - this.#keptBytes);
    this.#keptBytes = keptBytes;
  }

  /** Below this, the memory that a process keeps is no reason to replace it. */
  harmlessBytes(shareBytes: number): number {
    return (this.#firstBytes ?? 0) + pythonProcessLimits.grownShare * shareBytes;
  }

  /**
   * @param shareBytes - the part of the worker's memory that a call may use
   * @param workerBytes - gives what the worker itself takes; only asked once the process has grown
   */
  isTooLarge(shareBytes: number, workerBytes: () => number): boolean {
    const { fullShare, workerShare } = pythonProcessLimits;
    if (this.#keptBytes < this.harmlessBytes(shareBytes)) return false;
    const othersBytes = Math.min(workerBytes(), workerShare * shareBytes);
    return othersBytes + this.#keptBytes + this.#callBytes > fullShare * shareBytes;
  }
}
