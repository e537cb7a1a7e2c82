// Helpers with which `outcomes.ts` prepares the retry of a failed call: its attempt count, its memory request, and
// when it is sent.
import {
  type Fault,
  type MapState,
  mayBeOutOfMemory,
  newRetryState,
  type RetryState,
} from "./state.js";

/** Adds the attempts that a call has lost under earlier coordinators, before its latest one is counted. */
export function restoreAttempts({ retries }: MapState, index: number, lostAttempts: number): void {
  const retry = retries.get(index) ?? newRetryState();
  const attempts = Math.max(retry.attempts, retry.grown + lostAttempts - 1);
  retries.set(index, { ...retry, attempts });
}

/** Raises a call's memory request, but not above the largest worker, or the call would wait forever. */
export function raiseMemory(
  { rules }: MapState,
  retry: RetryState,
  { death, memory }: Fault,
): void {
  if (memory === null || !mayBeOutOfMemory(death)) return;
  const { workerBytes, largestBytes } = memory;
  const previousBytes = Math.max(retry.memoryBytes ?? rules.memoryBytes ?? 0, workerBytes);
  const wantedBytes = Math.ceil(previousBytes * rules.retries.memoryFactor);
  const bytes = Math.min(wantedBytes, Math.max(largestBytes, rules.memoryBytes ?? 0));
  if (bytes > 0) retry.memoryBytes = bytes;
}

export function scheduleRetry(state: MapState, index: number, atMs: number): void {
  const { delayed } = state;
  // Search from the end, since later failures are usually retried later.
  let at = delayed.length;
  while (at > 0 && (delayed[at - 1] as { atMs: number }).atMs > atMs) at -= 1;
  delayed.splice(at, 0, { index, atMs });
}
