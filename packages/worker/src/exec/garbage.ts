// `GarbageWatch` triggers garbage collection in the current thread when the process has grown. V8 does not
// account for shared buffers, so dropped buffers would otherwise pile up until memory is full. Corresponds
// to Dask's ThrottledGC.
import { totalmem } from "node:os";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { execLimits } from "../limits.js";

/** Whether an error means that file descriptors are exhausted. Tasks in threads share the worker's descriptors. */
export function isOutOfFiles(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "EMFILE" || code === "ENFILE";
}

/** Returns the resident memory, or null if descriptors are exhausted, since Linux provides it through a file. */
export function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch (error) {
    if (isOutOfFiles(error)) return null;
    throw error;
  }
}

/** One per thread. It counts the bytes of shared buffers, and collects garbage when the process has grown. */
export class GarbageWatch {
  readonly #limits = execLimits;
  /** The most that the process may grow between collections, regardless of its size. */
  readonly #growthMaxBytes: number;
  readonly #urgentBytes: number;
  /** Bytes moved since the last memory check. `#uncollectedBytes` counts since the last collection. */
  #movedBytes = 0;
  #uncollectedBytes = 0;
  /** The lowest resident memory since the last collection. */
  #baselineBytes = residentBytes() ?? Number.POSITIVE_INFINITY;
  /** When the last collection began, and how long it took. */
  #collectedAtMs = 0;
  #lastCollectMs = 0;

  /** @param limitBytes - the process's memory limit; defaults to the machine's memory */
  constructor(limitBytes: number | undefined) {
    const maxBytes = limitBytes ?? totalmem();
    this.#growthMaxBytes = maxBytes * this.#limits.garbageFraction;
    this.#urgentBytes = maxBytes * this.#limits.urgentFraction;
  }

  /**
   * Records that shared buffers were received or released, and collects garbage if the process has grown.
   *
   * @returns whether a memory check was due
   */
  recordTraffic(bytes: number): boolean {
    this.#movedBytes += bytes;
    if (this.#movedBytes < Math.min(this.#limits.checkEveryBytes, this.#growthMaxBytes))
      return false;
    this.#uncollectedBytes += this.#movedBytes;
    this.#movedBytes = 0;
    const rssBytes = residentBytes();
    if (rssBytes === null) return true;
    this.#baselineBytes = Math.min(this.#baselineBytes, rssBytes);
    const growthBytes = Math.max(this.#limits.garbageBytes, this.#baselineBytes / 2);
    const hasGrown = rssBytes - this.#baselineBytes >= Math.min(growthBytes, this.#growthMaxBytes);
    // Near the limit, ignore throttling: being killed by the nanny costs more than any collection.
    const isUrgent = rssBytes > this.#urgentBytes && this.#uncollectedBytes >= this.#growthMaxBytes;
    if (isUrgent) this.#lastCollectMs = 0;
    // Measure the new baseline later, because V8 frees shared buffers in background threads.
    if ((hasGrown || isUrgent) && this.collect()) this.#baselineBytes = Number.POSITIVE_INFINITY;
    return true;
  }

  /** Collects after a large result is dropped. V8 would otherwise keep several such arrays alive. */
  onResultDropped(bytes: number): void {
    if (bytes >= this.#limits.checkEveryBytes) this.collect(this.#limits.resultCollectShare);
  }

  /**
   * Collects garbage now, unless collections would then exceed the given share of the time.
   *
   * @returns whether a collection ran
   */
  collect(share: number = this.#limits.collectShare): boolean {
    const startedMs = performance.now();
    if (startedMs < this.#collectedAtMs + this.#lastCollectMs / share) return false;
    garbageCollector()();
    this.#uncollectedBytes = 0;
    this.#collectedAtMs = startedMs;
    this.#lastCollectMs = performance.now() - startedMs;
    return true;
  }
}
