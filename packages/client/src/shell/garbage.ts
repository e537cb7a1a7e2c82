// Collects garbage in the user's program where V8 cannot know that it pays: after large arrays have come or
// gone, and when futures, which are small here, hold much memory on workers.
import { garbageCollector } from "@acme/comm/garbage-collector";
import { clientLimits } from "../limits.js";

/**
 * V8 counts the buffers of large arrays, but looks for young garbage only once there are many objects.
 * Before that it goes through the whole heap, in all its threads, about every second time that 10 MB are sent.
 */
export class YoungGarbage {
  #bytes = 0;

  /** Arrays of so many bytes may soon have no more use here. */
  moved(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes < clientLimits.youngGarbageBytes) return;
    this.#bytes = 0;
    // Whoever waits for them goes first.
    setImmediate(() => collect({ type: "minor" }));
  }
}

/**
 * What the futures of one client hold on workers. It is treated as a heap: when it has grown, futures that
 * the program has forgotten are searched for. A program that keeps or releases all of them pays for few searches.
 */
export class HeldOnWorkers {
  #bytes = 0;
  #searchAtBytes = grown(0);

  change(byBytes: number): void {
    this.#bytes += byBytes;
    if (this.#bytes < this.#searchAtBytes) return;
    this.#searchAtBytes = grown(this.#bytes);
    searchSoon();
  }

  /** A future was forgotten and is released: growth counts from here. */
  forgotten(): void {
    this.#searchAtBytes = Math.min(this.#searchAtBytes, grown(this.#bytes));
  }
}

const grown = (bytes: number): number =>
  bytes + Math.max(clientLimits.heldGrowthBytes, bytes * clientLimits.heldGrowthShare);

/** One for all clients, since they share the heap. */
const search = { isPlanned: false, endedAtMs: Number.NEGATIVE_INFINITY, nextAtMs: 0 };

function searchSoon(): void {
  if (search.isPlanned) return;
  search.isPlanned = true;
  const run = (): void => {
    const startMs = performance.now();
    collect();
    search.isPlanned = false;
    search.endedAtMs = performance.now();
    search.nextAtMs = startMs + (search.endedAtMs - startMs) / clientLimits.searchTimeShare;
  };
  setTimeout(run, Math.max(0, search.nextAtMs - performance.now())).unref();
}

/** Whether a future that V8 reports as forgotten now was probably found by a search. */
export const wasJustSearched = (): boolean =>
  performance.now() - search.endedAtMs < clientLimits.searchReportMs;

/** The engine lets nobody collect. */
let isRefused = false;

function collect(...young: [] | [{ type: "minor" }]): void {
  if (isRefused) return;
  try {
    garbageCollector()(...young);
  } catch {
    isRefused = true;
  }
}
