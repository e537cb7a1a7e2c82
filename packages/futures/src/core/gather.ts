// Fetches results once the program waits for them, unless they arrived inline (in the message that reports the
// finished task). Keys are batched into gather requests, which are retried with backoff up to
// `clientLimits.failedGathers` times. step.ts passes events to the handlers here, and calls `requestGathers` at the
// end of each step.
import { type Serialized, type TaskKey, wireKey } from "@acme/protocol";
import { clientLimits } from "../limits.js";
import type { ClientState, FutureEntry, GatherRequest, Turn } from "./state.js";

export function onWanted(turn: Turn, keys: readonly TaskKey[]): void {
  for (const key of keys) {
    const entry = turn.state.futures.get(key);
    // Errors and cancellations were already reported through `out.settled`.
    if (entry === undefined || entry.status === "error" || entry.status === "cancelled") continue;
    entry.wanted = true;
    if (entry.status === "finished") deliverOrGather(turn, entry);
  }
}

/** Delivers a finished, wanted result if it arrived inline, and otherwise schedules a gather. */
export function deliverOrGather(turn: Turn, entry: FutureEntry): void {
  const { state, nowMs } = turn;
  if (entry.value !== null) {
    deliver(turn, entry, entry.value);
    return;
  }
  if (state.closed) {
    failGather(turn, entry, "the client is closed");
    return;
  }
  if (entry.gatherId !== 0 || state.link === null || state.gatherAtMs.has(entry.key)) return;
  state.gatherAtMs.set(entry.key, nowMs + backoffMs(entry.failedGathers));
}

/** Stops waiting for a result. Its value in any gather in flight will be ignored. */
export function onUnwanted(state: ClientState, entry: FutureEntry): void {
  entry.wanted = false;
  entry.gatherId = 0;
  state.gatherAtMs.delete(entry.key);
}

export function onGathered(
  turn: Turn,
  gatherId: number,
  values: ReadonlyMap<TaskKey, Serialized>,
): void {
  for (const entry of endGather(turn.state, gatherId)) {
    const value = values.get(entry.key);
    if (value !== undefined) deliver(turn, entry, value);
    else onMissing(turn, entry);
  }
}

function onMissing(turn: Turn, entry: FutureEntry): void {
  entry.failedGathers += 1;
  if (entry.failedGathers > clientLimits.failedGathers) {
    failGather(turn, entry, "the workers that should hold it repeatedly did not have it");
    return;
  }
  if (entry.status !== "finished") return;
  entry.status = "lost";
  turn.out.settled.push({ key: entry.key, status: "lost" });
  if (turn.state.link !== null) {
    turn.out.toScheduler.push({ op: "report-key", key: wireKey(entry.key) });
  }
}

export function gatherFailed(turn: Turn, gatherId: number, message: string): void {
  for (const entry of endGather(turn.state, gatherId)) {
    // A failure while disconnected does not count. The key is requested again after reconnecting.
    if (turn.state.link !== null) entry.failedGathers += 1;
    if (entry.failedGathers > clientLimits.failedGathers) failGather(turn, entry, message);
    else if (entry.status === "finished") deliverOrGather(turn, entry);
  }
}

/** Removes a gather request and returns the entries that were still waiting for it. */
function endGather(state: ClientState, gatherId: number): FutureEntry[] {
  const keys = state.gathers.get(gatherId) ?? [];
  state.gathers.delete(gatherId);
  const waitingEntries: FutureEntry[] = [];
  for (const key of keys) {
    const entry = state.futures.get(key);
    if (entry === undefined || entry.gatherId !== gatherId) continue;
    entry.gatherId = 0;
    waitingEntries.push(entry);
  }
  return waitingEntries;
}

function deliver(turn: Turn, entry: FutureEntry, value: Serialized): void {
  onUnwanted(turn.state, entry);
  entry.failedGathers = 0;
  turn.out.values.push({ key: entry.key, value });
}

export function failGather(turn: Turn, entry: FutureEntry, message: string): void {
  onUnwanted(turn.state, entry);
  entry.failedGathers = 0;
  turn.out.values.push({ key: entry.key, value: null, message });
}

/** Batches the keys that are due into gather requests. Runs once per step. */
export function requestGathers(turn: Turn): void {
  const { state, nowMs, out } = turn;
  if (state.gatherAtMs.size === 0) return;
  let request: TaskKey[] | undefined;
  for (const [key, atMs] of state.gatherAtMs) {
    if (atMs > nowMs) continue;
    state.gatherAtMs.delete(key);
    const entry = state.futures.get(key);
    if (entry === undefined || entry.status !== "finished") continue;
    if (request === undefined || request.length >= clientLimits.gatherKeys) {
      state.lastGatherId += 1;
      request = [];
      state.gathers.set(state.lastGatherId, request);
      out.gather.push({ gatherId: state.lastGatherId, keys: request, holder: entry.holder });
    } else (out.gather.at(-1) as GatherRequest).holder = null;
    request.push(key);
    entry.gatherId = state.lastGatherId;
  }
}

function backoffMs(failureCount: number): number {
  if (failureCount === 0) return 0;
  const { gatherBackoffMs, gatherBackoffMaxMs } = clientLimits;
  return Math.min(gatherBackoffMs * 2 ** (failureCount - 1), gatherBackoffMaxMs);
}
