// Decides when to force a garbage collection to find futures that the program has dropped. V8 cannot see
// the memory that futures retain on workers. Their local state is freed only after a collection, so V8
// counts it as live and collects less and less often. Without this, a loop of small maps fills gigabytes.
import { clientLimits } from "../limits.js";

/**
 * Triggers a collection when the memory retained by a client's futures has grown enough. A program that
 * keeps or explicitly releases all its futures triggers few collections.
 */
export class GcTrigger {
  #thresholdBytes = nextThreshold(0);

  /**
   * Whether to collect now. Returns true at most once each time the threshold is reached.
   *
   * @param heapBytes - returns the heap size; a collection is not worth its cost if futures retain less
   *   than this
   */
  shouldCollect(retainedBytes: number, heapBytes: () => number): boolean {
    if (retainedBytes < this.#thresholdBytes) return false;
    this.#thresholdBytes = nextThreshold(retainedBytes);
    return heapBytes() <= retainedBytes;
  }

  /** Lowers the threshold after a dropped future has been released. */
  shrankTo(retainedBytes: number): void {
    this.#thresholdBytes = Math.min(this.#thresholdBytes, nextThreshold(retainedBytes));
  }
}

function nextThreshold(bytes: number): number {
  return bytes + Math.max(clientLimits.gcGrowthBytes, bytes * clientLimits.gcGrowthShare);
}
