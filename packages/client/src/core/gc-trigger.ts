// Decides when to collect garbage in order to find futures that the program has dropped. V8 does not know
// what they retain on workers. And what they retain here is freed only after a collection, so V8 takes it
// for alive and waits longer each time: left to itself, a loop of small maps fills gigabytes.
import { clientLimits } from "../limits.js";

/**
 * Treats what the futures of one client retain as a heap: a collection is due when it has grown. A program
 * that keeps or releases all its futures pays for few collections.
 */
export class GcTrigger {
  #thresholdBytes = thresholdAfter(0);

  /**
   * True once each time that the threshold is reached.
   *
   * @param heapBytes - what a collection has to go through; it is not worth that for less
   */
  isDue(retainedBytes: number, heapBytes: () => number): boolean {
    if (retainedBytes < this.#thresholdBytes) return false;
    this.#thresholdBytes = thresholdAfter(retainedBytes);
    return heapBytes() <= retainedBytes;
  }

  /** A dropped future was released: growth counts from here. */
  shrankTo(retainedBytes: number): void {
    this.#thresholdBytes = Math.min(this.#thresholdBytes, thresholdAfter(retainedBytes));
  }
}

function thresholdAfter(bytes: number): number {
  return bytes + Math.max(clientLimits.gcGrowthBytes, bytes * clientLimits.gcGrowthShare);
}
