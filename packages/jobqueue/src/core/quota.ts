// Tracks the limit on a user's jobs in the queue. Batch systems reveal it only by rejecting a job, which
// costs their controller work. So we remember how many jobs we had at a rejection. Up to that number, ended
// jobs are replaced at once. Going above it is tried only after increasing delays.
import type { ReconcileState, StepContext } from "./state.js";

/** Counts our jobs, including the coordinator's, which stays in the queue after its slot is removed. */
function jobsInQueue({ slots, nonWorkerJobs, detached }: ReconcileState): number {
  return slots.size + Number(nonWorkerJobs.includes(detached?.ownJob ?? ""));
}

/** @returns how many jobs the next submission may ask for */
export function quotaRemaining({ state, nowMs }: StepContext): number {
  if (state.quota === null) return Number.POSITIVE_INFINITY;
  // The probe time is unset if the quota was inherited from an earlier coordinator.
  state.quotaProbeMs ??= nowMs + state.limits.retryPauseMaxMs;
  const remaining = state.quota - jobsInQueue(state);
  return remaining > 0 ? remaining : Number(nowMs >= state.quotaProbeMs);
}

/** Records that the quota rejected a single job. Returns when to retry, unless one of our jobs ends sooner. */
export function recordQuotaFull({ state, nowMs }: StepContext): number {
  const { fullBackoffMs, fullBackoffMaxMs, retryPauseMaxMs } = state.limits;
  state.quota = jobsInQueue(state);
  // With none of our jobs in the queue, no job's end will signal free room, so retry sooner.
  const maxBackoffMs = state.quota === 0 ? retryPauseMaxMs : fullBackoffMaxMs;
  const nextMs = nowMs + Math.min(fullBackoffMs * 2 ** state.quotaRefusals, maxBackoffMs);
  // Submissions that were under way together count as one attempt.
  const isPausing = state.quotaProbeMs !== null && state.quotaProbeMs > nowMs;
  state.quotaProbeMs = isPausing ? Math.min(state.quotaProbeMs as number, nextMs) : nextMs;
  if (!isPausing) state.quotaRefusals += 1;
  return state.quotaProbeMs;
}

/** Forgets the quota if the queue has just taken more jobs than it allowed before. */
export function recordQuotaAccepted({ state }: StepContext): void {
  if (state.quota === null || jobsInQueue(state) <= state.quota) return;
  state.quota = null;
  state.quotaProbeMs = null;
  state.quotaRefusals = 0;
}
