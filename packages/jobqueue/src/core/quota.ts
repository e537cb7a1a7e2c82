// The limit on how many jobs a user may have in the queue. Batch systems reveal it only by refusing a job, and
// each refusal costs their controller work. So the number of our jobs at a refusal is remembered: a job that ends
// is replaced at once, and more than that number are tried only after pauses that grow.
import type { ReconcileState, Turn } from "./state.js";

/** The coordinator's job loses its slot when its worker has left, but stays in the queue. */
function jobsInQueue({ slots, others, detached }: ReconcileState): number {
  return slots.size + Number(others.includes(detached?.ownJob ?? ""));
}

/** @returns how many jobs the next submission may ask for */
export function roomInQuota({ state, nowMs }: Turn): number {
  if (state.quota === null) return Number.POSITIVE_INFINITY;
  // An earlier coordinator has found the quota.
  state.quotaProbeMs ??= nowMs + state.limits.retryPauseMaxMs;
  const room = state.quota - jobsInQueue(state);
  return room > 0 ? room : Number(nowMs >= state.quotaProbeMs);
}

/** A single job was refused. @returns when to try again if none of our jobs ends before */
export function noteFullQuota({ state, nowMs }: Turn): number {
  const { fullBackoffMs, fullBackoffMaxMs, retryPauseMaxMs } = state.limits;
  state.quota = jobsInQueue(state);
  // Without a job of ours in the queue, nothing would tell us that there is room again.
  const longestMs = state.quota === 0 ? retryPauseMaxMs : fullBackoffMaxMs;
  const nextMs = nowMs + Math.min(fullBackoffMs * 2 ** state.quotaRefusals, longestMs);
  // Submissions that were under way together count as one attempt.
  const isPausing = state.quotaProbeMs !== null && state.quotaProbeMs > nowMs;
  state.quotaProbeMs = isPausing ? Math.min(state.quotaProbeMs as number, nextMs) : nextMs;
  if (!isPausing) state.quotaRefusals += 1;
  return state.quotaProbeMs;
}

/** Forgets the quota if the queue has just taken more jobs than it allowed before. */
export function noteQuotaAccepted({ state }: Turn): void {
  if (state.quota === null || jobsInQueue(state) <= state.quota) return;
  state.quota = null;
  state.quotaProbeMs = null;
  state.quotaRefusals = 0;
}
