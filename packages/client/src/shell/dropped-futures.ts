// Finds the futures that a program has dropped without releasing them. It is the only place where a
// client collects garbage in the user's process; `core/gc-trigger.ts` decides when.
import { garbageCollector } from "@acme/comm/garbage-collector";
import { clientLimits } from "../limits.js";

interface Droppable {
  /** @param wasForced - our collection found it; V8 would not have noticed by itself yet */
  onDropped(wasForced: boolean): void;
}

/** One for all clients, since they share the heap. */
const forced = { timer: undefined as NodeJS.Timeout | undefined, unreported: 0, nextAtMs: 0 };

/** All that is kept of a future until V8 reports it; emptied when the future is released. */
export interface Ticket {
  held: Droppable | null;
}

/**
 * Reports futures that the program has dropped; their client is the token to unregister them with. Not one
 * for each client: if a registry is collected before it has reported, V8 serves no other one any more.
 */
export const droppedFutures: FinalizationRegistry<Ticket> = new FinalizationRegistry(({ held }) =>
  held?.onDropped(forced.unreported > 0),
);

/** V8 reports all finds of a registry in one go, however late: so ours come with this marker. */
const marker: Droppable = { onDropped: () => setImmediate(() => forced.unreported--) };
const dropMarker = (): void => droppedFutures.register({}, { held: marker });

/**
 * Collects garbage in a later turn of the event loop.
 *
 * @param mayWait - until collections have had less than their share of the time. Not while futures are being
 *   made: after a wait they would be more, the collection longer, and so the next wait
 */
export function collectSoon(mayWait: boolean): void {
  if (mayWait && forced.timer !== undefined) return;
  clearTimeout(forced.timer);
  const waitMs = mayWait ? Math.max(0, forced.nextAtMs - performance.now()) : 0;
  forced.timer = setTimeout(collect, waitMs).unref();
}

function collect(): void {
  const startMs = performance.now();
  forced.timer = undefined;
  forced.unreported += 1;
  dropMarker();
  try {
    garbageCollector()();
  } catch {
    // This engine lets nobody collect: futures are found when it does so by itself.
  }
  forced.nextAtMs = startMs + (performance.now() - startMs) / clientLimits.gcTimeShare;
}
