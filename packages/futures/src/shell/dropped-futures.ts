// A future that the program drops without releasing it would keep its result in worker memory. The registry
// `droppedFutures` reports such futures once they are garbage collected, and `scheduleGc` forces a collection. It
// is the only place where a client does that in the user's process; `core/gc-trigger.ts` decides when.
import { garbageCollector } from "@acme/comm/garbage-collector";
import { clientLimits } from "../limits.js";

interface Droppable {
  /** @param wasForced - whether a collection forced by this module found the future */
  onDropped(wasForced: boolean): void;
}

/** The state of forced collections. It is global, since all clients share the heap. */
const forcedGc = { timer: undefined as NodeJS.Timeout | undefined, unreported: 0, nextAtMs: 0 };

/** The finalization registry's entry for a future. It is emptied if the future is released explicitly. */
export interface RegistryEntry {
  held: Droppable | null;
}

/**
 * Reports futures that the program has dropped, with their session as the unregister token. All clients
 * share one registry, because V8 stops serving registries if one is collected with callbacks pending.
 */
export const droppedFutures: FinalizationRegistry<RegistryEntry> = new FinalizationRegistry(
  ({ held }) => held?.onDropped(forcedGc.unreported > 0),
);

/** Marks the end of a forced collection's callbacks, which V8 delivers in one batch, however late. */
const marker: Droppable = { onDropped: () => setImmediate(() => forcedGc.unreported--) };
const dropMarker = (): void => droppedFutures.register({}, { held: marker });

/**
 * Collects garbage in a later turn of the event loop.
 *
 * @param mayWait - whether to delay the collection to stay within `gcTimeShare`. Pass false while futures
 *   are being created, or each delay would lengthen the collection, and thus the next delay
 */
export function scheduleGc(mayWait: boolean): void {
  if (mayWait && forcedGc.timer !== undefined) return;
  clearTimeout(forcedGc.timer);
  const waitMs = mayWait ? Math.max(0, forcedGc.nextAtMs - performance.now()) : 0;
  forcedGc.timer = setTimeout(collectGarbage, waitMs).unref();
}

function collectGarbage(): void {
  const startMs = performance.now();
  forcedGc.timer = undefined;
  forcedGc.unreported += 1;
  dropMarker();
  try {
    garbageCollector()();
  } catch {
    // This engine cannot force a collection. Its regular collections will find the futures.
  }
  forcedGc.nextAtMs = startMs + (performance.now() - startMs) / clientLimits.gcTimeShare;
}
