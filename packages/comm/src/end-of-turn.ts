// Batches the writes of one event-loop turn. Streams and connections with queued messages are flushed
// together in a single `setImmediate` callback.

/** A stream or connection with output to write at the end of the turn. */
export interface Flushable {
  flush(): void;
}

let pendingFlushes: Flushable[] = [];

/** Calls `flush` once at the end of this turn; call it only once per turn and item. */
export function flushAfterTurn(item: Flushable): void {
  if (pendingFlushes.push(item) === 1) setImmediate(flushPending);
}

function flushPending(): void {
  try {
    // The list can grow during this loop, because flushing a stream queues a message on its connection.
    for (let i = 0; i < pendingFlushes.length; i++) pendingFlushes[i]!.flush();
  } finally {
    pendingFlushes = [];
  }
}
