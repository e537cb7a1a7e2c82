// Collects garbage when a process has grown by it, in whichever thread this runs. V8 does not feel
// the weight of shared buffers: what was dropped long ago would stay until the machine is full.
// Corresponds to dask's ThrottledGC.
import { totalmem } from "node:os";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { execLimits } from "../limits.js";

/** The process or the machine may open nothing more. Tasks in threads share the worker's descriptors. */
export function isOutOfFiles(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "EMFILE" || code === "ENFILE";
}

/** Real memory of this process; null while it can open no file, since Linux tells it in one. */
export function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch (error) {
    if (isOutOfFiles(error)) return null;
    throw error;
  }
}

/** Watches how many bytes come and go, and collects when the process has grown meanwhile. */
export class GarbageWatch {
  readonly #limits = execLimits;
  /** However much the process holds, it may not grow by more than this. */
  readonly #growthMaxBytes: number;
  readonly #urgentBytes: number;
  /** Since real memory was looked at, and since garbage was collected. */
  #movedBytes = 0;
  #uncollectedBytes = 0;
  /** The least that the process took since garbage was collected. */
  #lowBytes = residentBytes() ?? Number.POSITIVE_INFINITY;
  /** When the last collection began, and how long it took. */
  #collectedAtMs = 0;
  #collectTookMs = 0;

  /** @param limitBytes - memory limit of the process; undefined: that of the machine */
  constructor(limitBytes: number | undefined) {
    const mostBytes = limitBytes ?? totalmem();
    this.#growthMaxBytes = mostBytes * this.#limits.garbageFraction;
    this.#urgentBytes = mostBytes * this.#limits.urgentFraction;
  }

  /**
   * Shared buffers of this size came, or have no more use here.
   *
   * @returns whether it is time to look at real memory; garbage was collected if it has grown
   */
  moved(bytes: number): boolean {
    this.#movedBytes += bytes;
    if (this.#movedBytes < Math.min(this.#limits.lookEveryBytes, this.#growthMaxBytes))
      return false;
    this.#uncollectedBytes += this.#movedBytes;
    this.#movedBytes = 0;
    const bytesNow = residentBytes();
    if (bytesNow === null) return true;
    this.#lowBytes = Math.min(this.#lowBytes, bytesNow);
    const growthBytes = Math.max(this.#limits.garbageBytes, this.#lowBytes / 2);
    const hasGrown = bytesNow - this.#lowBytes >= Math.min(growthBytes, this.#growthMaxBytes);
    // A little more and the nanny kills the process, which costs more than any collecting.
    const isUrgent = bytesNow > this.#urgentBytes && this.#uncollectedBytes >= this.#growthMaxBytes;
    if (isUrgent) this.#collectTookMs = 0;
    // What it takes after this is known later: V8's own threads give back what was shared.
    if ((hasGrown || isUrgent) && this.collect()) this.#lowBytes = Number.POSITIVE_INFINITY;
    return true;
  }

  /** V8 would keep several large arrays that are garbage, each as large as the next result. */
  dropped(bytes: number): void {
    if (bytes >= this.#limits.lookEveryBytes) this.collect(this.#limits.resultCollectShare);
  }

  /**
   * Collects at once, unless that would take more than this share of the time.
   *
   * @returns whether it did
   */
  collect(share: number = this.#limits.collectShare): boolean {
    const startedMs = performance.now();
    if (startedMs < this.#collectedAtMs + this.#collectTookMs / share) return false;
    garbageCollector()();
    this.#uncollectedBytes = 0;
    this.#collectedAtMs = startedMs;
    this.#collectTookMs = performance.now() - startedMs;
    return true;
  }
}
