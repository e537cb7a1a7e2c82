// Ends requests that are still waiting for their reply, when they time out, are withdrawn, or lose their caller.
// There are two kinds. `updateExtensions` checks those that wait for a lock, an event or a value (waiting.ts).
// `updateParked` checks long operations, such as restarts and scatters (parked.ts).

import { rejectRequest, reply, wakeBy } from "../engine/turn.js";
import type { RequestId } from "../events.js";
import {
  endAcquire,
  endAcquireLocks,
  endEventWait,
  expireLeases,
} from "./coordination/coordination.js";
import { endFlush } from "./coordination/datasets.js";
import {
  endGetItems,
  endGetVariable,
  endPut,
  endWaitForTask,
  resumePuts,
} from "./coordination/shared-values.js";
import { beginScatter, freeArrivals } from "./data/scatter.js";
import { updateBarrier } from "./python/shuffle-runs.js";
import type { Extension, Turn } from "./scheduler-state.js";
import { nextOverdue, type PendingRequest } from "./waiting.js";
import { onRestartTimeout } from "./workers/restart.js";

/** Handlers for waiting requests that time out (`hasTimedOut`) or are cancelled. */
const endWaitHandlers: Partial<Extension<[hasTimedOut: boolean]>> = {
  variable_get: endGetVariable,
  queue_get: endGetItems,
  queue_put: endPut,
  event_wait: endEventWait,
  semaphore_acquire: endAcquire,
  multi_lock_acquire: endAcquireLocks,
  publish_put: endFlush,
  publish_delete: endFlush,
};

function endWaiting(turn: Turn, pending: PendingRequest, hasTimedOut: boolean): void {
  if (endWaitForTask(turn, pending, hasTimedOut)) return;
  endWaitHandlers[pending.request.op]?.(turn, pending as never, hasTimedOut);
}

/** Resumes requests whose tasks have become known, and expires leases and overdue requests. */
export function updateExtensions(turn: Turn): void {
  resumePuts(turn);
  expireLeases(turn);
  for (let pending = nextOverdue(turn); pending !== undefined; pending = nextOverdue(turn)) {
    endWaiting(turn, pending, true);
  }
}

/** Sends the timeout reply to a withdrawn request, unless it has already been answered. */
export function withdrawRequest(turn: Turn, { requestId }: { requestId: RequestId }): void {
  const pending = turn.state.extensions.waiting.get(requestId);
  if (pending !== undefined) endWaiting(turn, pending, true);
}

/** Cleans up a request whose caller has disconnected. */
export function abandonRequest(turn: Turn, { requestId }: { requestId: RequestId }): void {
  const pending = turn.state.extensions.waiting.get(requestId);
  if (pending !== undefined) endWaiting(turn, pending, false);
  const parked = turn.state.parked.get(requestId);
  // Restarts and copy jobs run to completion even without a caller.
  if (parked?.kind === "restart" || parked?.kind === "copies") return;
  if (parked?.kind === "scatter") freeArrivals(turn, parked);
  turn.state.parked.delete(requestId);
}

/** Expires overdue parked requests, and retries scatters that were waiting for a worker. */
export function updateParked(turn: Turn): void {
  for (const parked of [...turn.state.parked.values()]) {
    if (parked.kind === "scatter" && (turn.workersChanged || parked.startAtMs > 0)) {
      beginScatter(turn, parked);
    }
    // As in Dask, a scatter's timeout only covers the wait for a worker.
    if (parked.kind === "scatter" && (parked.transfers.size > 0 || parked.startAtMs > 0)) continue;
    if (parked.kind === "shuffle-barrier") {
      updateBarrier(turn, parked);
      continue;
    }
    if (parked.deadlineMs > turn.nowMs) {
      wakeBy(turn, parked.deadlineMs);
      continue;
    }
    if (!turn.state.parked.delete(parked.requestId)) continue;
    if (parked.kind === "restart") onRestartTimeout(turn, parked);
    else if (parked.kind === "retire") reply(turn, parked.requestId, parked.retired);
    else if (parked.kind === "copies") {
      rejectRequest(turn, parked.requestId, "copying between workers timed out", "TimeoutError");
    } else {
      freeArrivals(turn, parked);
      const message = "no worker took the scattered data in time";
      rejectRequest(turn, parked.requestId, message, "TimeoutError");
    }
  }
}
