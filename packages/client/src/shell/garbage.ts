// Collects garbage in the user's program where V8 cannot know that it pays: after large arrays have come or
// gone, and when futures that it may have forgotten hold much memory.
import { getHeapStatistics } from "node:v8";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { nextSearchMs } from "../core/index.js";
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

interface Forgettable {
  /** @param wasSearchedFor - V8 would not have noticed by itself yet */
  forget(wasSearchedFor: boolean): void;
}

/** One for all clients, since they share the heap. */
const search = { timer: undefined as NodeJS.Timeout | undefined, unreported: 0, nextAtMs: 0 };

/** All that is kept of a future until V8 reports it; emptied when the future is released. */
export interface Ticket {
  held: Forgettable | null;
}

/**
 * Tells of futures that the program has no more; their client is the token to unregister them with. Not one
 * for each client: if a registry is collected before it has reported, V8 serves no other one any more.
 */
export const forgotten: FinalizationRegistry<Ticket> = new FinalizationRegistry(({ held }) =>
  held?.forget(search.unreported > 0),
);

/** V8 reports all finds of a registry in one go, however late: so those of a search come with its marker. */
const marker: Forgettable = { forget: () => setImmediate(() => search.unreported--) };
const dropMarker = (): void => forgotten.register({}, { held: marker });

export const heapBytes = (): number => getHeapStatistics().used_heap_size;

/** When searches have had less than their share of the time. */
export function searchSoon(): void {
  search.timer ??= setTimeout(run, Math.max(0, search.nextAtMs - performance.now())).unref();
}

/** For many futures: with a wait they would be more, the search longer, and so the next wait. */
export function searchAtOnce(): void {
  clearTimeout(search.timer);
  search.timer = setTimeout(run, 0).unref();
}

function run(): void {
  const startMs = performance.now();
  search.unreported += 1;
  dropMarker();
  collect();
  search.timer = undefined;
  search.nextAtMs = nextSearchMs(startMs, performance.now());
}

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
