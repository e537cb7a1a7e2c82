// The map core: decides which calls to send, how to batch them into tasks, and when to retry them.
//
// Invariants:
// - An unfinished call is in exactly one of `waiting`, `neverBatch`, `returned`, `delayed` and `tasks`.
// - A call gets exactly one outcome, unless it is withdrawn or the map stops. A failed call is retried in its own task.
// - Inputs are read only while unfinished calls and unconsumed outcomes are below the in-flight limit.
// - Once the map has ended, no call is open and all events are ignored.
//
// Example: 10,000 calls of 1 ms run on 4 slots. A pilot phase sends 8 calls singly to measure their
// duration. Once 6 have finished, the core keeps 16 tasks in flight, each with 100 calls (100 ms). If such
// a task fails as a whole, its 100 calls are resent singly to find the faulty call.
import { assertNever } from "@acme/protocol";
import {
  onKilled,
  onStoredOutcomes,
  onTaskEnded,
  onTaskFailed,
  onTaskForgotten,
  onTaskHeldUp,
  stop,
} from "./outcomes.js";
import { sendAndPull } from "./sending.js";
import {
  countOpenCalls,
  type MapEvent,
  type MapOutbox,
  type MapState,
  newRetryState,
  type Turn,
} from "./state.js";
import { beginWithdrawing, withdraw } from "./withdrawing.js";

/**
 * Applies events to the state and writes the resulting actions to `out`. Synchronous and deterministic.
 *
 * @param nowMs - the time on any monotonic clock
 * @param out - an empty outbox
 */
export function step(
  state: MapState,
  events: readonly MapEvent[],
  nowMs: number,
  out: MapOutbox,
): void {
  const turn: Turn = { state, nowMs, out };
  for (const event of events) if (state.end === null) apply(turn, event);
  if (state.end !== null) return;
  withdraw(turn);
  if (state.withdrawing !== undefined) return;
  if (state.sourceEnded && countOpenCalls(state) === 0) {
    state.end = "complete";
    out.end = "complete";
    return;
  }
  sendAndPull(turn);
}

function apply(turn: Turn, event: MapEvent): void {
  const { state } = turn;
  switch (event.type) {
    case "arrived":
      state.pulled -= event.pulled;
      state.arrived += event.indexes.length;
      state.waiting.push(event.indexes);
      for (const { index, attempts, size } of event.grown ?? []) {
        state.arrived += 1;
        state.retries.set(index, { ...newRetryState(), attempts, grown: attempts, size });
        state.neverBatch.push([index]);
      }
      for (const [index, size] of event.sizes ?? []) {
        state.sizes.set(index, size);
        state.heldBytes += size.newBytes;
      }
      return;
    case "known":
      onStoredOutcomes(turn, event.ends, event.pulled);
      return;
    case "source-ended":
      state.sourceEnded = true;
      state.pulled = 0;
      return;
    case "slots":
      state.slots = Math.max(1, event.count);
      return;
    case "packed":
      state.bytesPerCall = event.bytesPerCall;
      return;
    case "task-ended":
      onTaskEnded(turn, event.taskId, event.ends);
      return;
    case "task-held-up":
      onTaskHeldUp(turn, event);
      return;
    case "task-failed":
      onTaskFailed(turn, event.taskId, event.fault);
      return;
    case "task-forgotten":
      onTaskForgotten(turn, event.taskId, event.fault);
      return;
    case "killed":
      onKilled(turn, event);
      return;
    case "withdraw":
      beginWithdrawing(turn);
      return;
    case "taken":
      state.unconsumed -= event.count;
      return;
    case "cancel":
      stop(turn, "cancelled");
      return;
    default:
      assertNever(event);
  }
}
