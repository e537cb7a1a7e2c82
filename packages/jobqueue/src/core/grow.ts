// Makes the number of jobs match the target. In each step, `shrink` retires surplus jobs and `grow` submits missing
// ones. `onSubmitted` and `onSubmitFailed` handle the result of a submission. A scale request is answered once all
// the jobs that it needs are in the queue. See state.ts for slots, detached runs, coordinators and standby jobs.
import type { JobRef } from "../drivers/driver.js";
import {
  clearFailureObstacle,
  coordinatorSlot,
  isCoordinatorSlot,
  jobsBlockingSuccessor,
  lacksStandby,
  nextMark,
  recordAccepted,
  retryLater,
} from "./detached.js";
import { cancel, drain, recordFailure } from "./job-ends.js";
import type { Phase, ReconcileEvent, Submission } from "./outbox.js";
import { quotaRemaining, recordQuotaAccepted, recordQuotaFull } from "./quota.js";
import {
  countSlots,
  countsTowardTarget,
  type DetachedState,
  enterPhase,
  isLive,
  neededJobs,
  type ReconcileState,
  Slot,
  type StepContext,
} from "./state.js";

/** Submits the missing jobs, and answers the scale requests whose submissions have completed. */
export function grow(turn: StepContext): void {
  const { state } = turn;
  const { limits, slots, detached } = state;
  if (detached !== null)
    for (const slot of jobsBlockingSuccessor(state, detached)) cancel(turn, slot, "unwanted");
  let missingCount = Math.min(missingJobs(state), limits.queuedJobs - slots.size);
  while (missingCount > 0 && maySubmit(turn)) {
    const count = Math.min(missingCount, state.jobsAtOnce, quotaRemaining(turn));
    const mark = detached === null ? null : nextMark(turn, detached);
    if (mark === undefined) break;
    submit(turn, { count, ...(mark && { mark }) });
    missingCount -= count;
  }
  if (missingCount <= 0) state.isFull = false;
  if (missingCount <= 0 && detached !== null) ensureStandby(turn, detached);
  if (state.scaling.size === 0) return;
  const { kind = "unanswered" } = detached?.obstacle ?? {};
  const isStalled = state.isBroken || state.isFull || kind !== "unanswered";
  const pendingSubmissions = new Set<number>();
  for (const { phase, submission } of slots.values())
    if (phase === "submitting") pendingSubmissions.add(submission);
  for (const [requestId, awaitedSubmissions] of state.scaling) {
    for (const submission of pendingSubmissions) awaitedSubmissions.add(submission);
    for (const submission of awaitedSubmissions)
      if (!pendingSubmissions.has(submission)) awaitedSubmissions.delete(submission);
    if (awaitedSubmissions.size > 0 || (missingCount > 0 && !isStalled)) continue;
    state.scaling.delete(requestId);
    turn.out.replies.push({ requestId, type: "done" });
  }
}

function missingJobs(state: ReconcileState): number {
  const { slots, servesMap, adapting, detached } = state;
  const missingCount = neededJobs(state) - countSlots(slots, countsTowardTarget);
  if (!servesMap) return missingCount;
  // A new coordinator does not know how many jobs are needed until it has sent its calls.
  if (adapting === null) return detached?.ownJob && state.scaling.size === 0 ? 0 : missingCount;
  return Math.min(missingCount, adapting.rules.maximumJobs - countSlots(slots, mayRunCalls));
}

/** Whether a job may be running calls. This includes a draining job, which may be in the middle of a call. */
const mayRunCalls = (slot: Slot): boolean =>
  countsTowardTarget(slot) ||
  (slot.phase === "draining" && slot.workers.length > 0 && !slot.expiring);

function ensureStandby(turn: StepContext, detached: DetachedState): void {
  clearFailureObstacle(detached);
  if (!lacksStandby(turn.state, detached) || !maySubmit(turn)) return;
  const mark = nextMark(turn, detached, coordinatorSlot(turn.state));
  if (mark !== undefined) submit(turn, { count: 1, mark, isStandby: true });
}

function maySubmit(turn: StepContext): boolean {
  const { state, nowMs } = turn;
  if (quotaRemaining(turn) === 0) return false;
  // After an unanswered submission (`unconfirmedSubmitMs`), poll the queue first, since its jobs may exist after all.
  if (state.isBroken || nowMs < state.submitAfterMs || state.unconfirmedSubmitMs !== null)
    return false;
  // While probing a site's limits, allow only one submission at a time.
  if (state.jobsAtOnce >= state.limits.arraySize && state.quota === null && !state.isFull)
    return true;
  return countSlots(state.slots, ({ phase }) => phase === "submitting") === 0;
}

function submit(turn: StepContext, jobs: Omit<Submission, "submission">): void {
  const { state, out, nowMs } = turn;
  const submission = state.nextSubmission;
  state.nextSubmission += 1;
  for (let i = 0; i < jobs.count; i++) {
    const slot = new Slot(state.nextSlot, submission, nowMs);
    slot.mark = jobs.mark ?? null;
    slot.isStandby = jobs.isStandby === true;
    state.nextSlot += 1;
    state.slots.set(slot.id, slot);
    turn.touched.add(slot.id);
  }
  out.submit.push({ submission, ...jobs });
}

export function onSubmitted(turn: StepContext, submission: number, refs: readonly JobRef[]): void {
  const { state, nowMs } = turn;
  const submittedSlots = submissionSlots(turn, submission);
  state.jobsAtOnce = Math.min(2 * state.jobsAtOnce, state.limits.arraySize);
  recordQuotaAccepted(turn);
  if (state.detached !== null) recordAccepted(state.detached);
  for (const [i, slot] of submittedSlots.entries()) {
    slot.ref = refs[i] ?? null;
    slot.namedMs = nowMs;
    // If the job was cancelled during its submission, send the cancellation now that it has an id.
    if (slot.leaveReason === null) enterPhase(slot, "queued", nowMs);
    else {
      enterPhase(slot, "cancelling", nowMs);
      slot.deadlineMs = nowMs + state.limits.cancelMs;
      if (slot.ref !== null) turn.out.cancel.push(slot.ref);
    }
    turn.touched.add(slot.id);
  }
  state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
}

type SubmitFailed = Extract<ReconcileEvent, { type: "submit-failed" }>;

export function onSubmitFailed(
  turn: StepContext,
  { submission, why, message }: SubmitFailed,
): void {
  const { state, out, nowMs } = turn;
  const refusedSlots = submissionSlots(turn, submission);
  for (const slot of refusedSlots) state.slots.delete(slot.id);
  if (why === "busy") {
    state.unconfirmedJob = refusedSlots[0] ?? null;
    state.unconfirmedSubmitMs = nowMs + state.limits.catchUpMs;
    state.lateJobsUntilMs = nowMs + state.limits.lateJobMs;
    state.pollAtMs = Math.min(state.pollAtMs, state.unconfirmedSubmitMs + 1);
  }
  // Sites limit the jobs per user and per array, and reveal those limits only by rejecting a submission. So
  // retry with half as many jobs, down to one.
  if (why === "too-many") state.jobsAtOnce = Math.max(1, Math.floor(refusedSlots.length / 2));
  if (why === "too-many" && refusedSlots.length > 1) return;
  const { detached } = state;
  // Report a full quota as an error only at the first submission, when the user is present to fix it.
  const mayWait = detached?.coordinates || state.limits.sharesQuota;
  const isFinal = detached?.isRefusalFinal && (why === "refused" || !mayWait);
  if (detached !== null && (why === "busy" || !isFinal)) {
    retryLater(turn, detached, why, message);
    return;
  }
  if (why === "too-many" && continueWithinQuota(turn, message)) return;
  if (why === "busy") {
    out.log.push({ level: "warn", text: `jobs could not be submitted yet: ${message}` });
    state.submitAfterMs = nowMs + state.limits.submitBackoffMs;
    return;
  }
  if (state.servesMap && state.wasAccepted) {
    // Retry later. A limit may have been lowered or an account suspended only temporarily.
    out.log.push({ level: "warn", text: `a job will be submitted later: ${message}` });
    state.submitAfterMs = nowMs + state.limits.refusedPauseMaxMs;
    return;
  }
  // Give up, since the same request would be rejected again.
  state.isBroken = true;
  recordFailure(turn, null, message);
  out.log.push({ level: "warn", text: message });
  out.notifications.push({ type: "error", code: "SUBMIT_FAILED", message });
  for (const [requestId, awaitedSubmissions] of state.scaling) {
    if (!awaitedSubmissions.has(submission)) continue;
    state.scaling.delete(requestId);
    out.replies.push({ requestId, type: "failed", code: "SUBMIT_FAILED", message });
  }
}

/**
 * Continues with the jobs that fit in the user's quota. Returns false if no job was ever accepted, which
 * suggests that the request itself is at fault.
 */
function continueWithinQuota(turn: StepContext, message: string): boolean {
  const { state, out } = turn;
  const liveCount = countSlots(state.slots, countsTowardTarget);
  if (liveCount === 0 && !state.limits.sharesQuota && !state.wasAccepted) return false;
  recordQuotaFull(turn);
  if (!state.isFull) {
    const progressText = `${liveCount} of ${state.wantedJobs} jobs are in the queue, others follow as they end`;
    out.log.push({
      level: "warn",
      text: `no more jobs are allowed now: ${progressText} (${message})`,
    });
  }
  state.isFull = true;
  return true;
}

const submissionSlots = ({ state }: StepContext, submission: number): Slot[] =>
  [...state.slots.values()].filter((slot) => slot.submission === submission && slot.ref === null);

// The order in which jobs are removed when scaling down. Jobs that are not running yet go first, newest
// first. Then come those whose workers have the least work and data. Only whole jobs are removed.
const removalOrder: readonly Phase[] = ["submitting", "queued", "starting", "silent", "up"];

export function shrink(turn: StepContext): void {
  const { state } = turn;
  if (state.detached?.coordinates === false) return;
  cancelAboveMaximum(turn);
  const excess = countSlots(state.slots, countsTowardTarget) - state.wantedJobs;
  if (excess <= 0) return;
  const live = [...state.slots.values()].filter((slot) => isLive(slot) && !slot.expiring);
  const coordinatorLast = (a: Slot, b: Slot) =>
    Number(isCoordinatorSlot(state, a)) - Number(isCoordinatorSlot(state, b));
  for (const slot of live
    .sort((a, b) => coordinatorLast(a, b) || compareForRemoval(a, b))
    .slice(0, excess)) {
    if (slot.phase === "up") drain(turn, slot, "unwanted");
    else cancel(turn, slot, "unwanted");
  }
}

/** Cancels pending jobs above the maximum. A new coordinator may inherit one, such as its predecessor's standby. */
function cancelAboveMaximum(turn: StepContext): void {
  const { servesMap, adapting, slots } = turn.state;
  if (!servesMap || adapting === null) return;
  const excess = countSlots(slots, countsTowardTarget) - adapting.rules.maximumJobs;
  if (excess <= 0) return;
  const pendingSlots = [...slots.values()].filter(
    (slot) => isLive(slot) && slot.phase === "queued" && slot.status !== null,
  );
  for (const slot of pendingSlots.sort(compareForRemoval).slice(0, excess))
    cancel(turn, slot, "unwanted");
}

function compareForRemoval(a: Slot, b: Slot): number {
  const phase = removalOrder.indexOf(a.phase) - removalOrder.indexOf(b.phase);
  if (phase !== 0) return phase;
  if (a.phase !== "up") return b.id - a.id;
  return retireCostS(a) - retireCostS(b) || b.id - a.id;
}

/** Estimates the seconds needed to retire a job: its remaining work, plus moving its data at 100 MB/s. */
const retireCostS = ({ members }: Slot): number =>
  members.reduce((sum, { occupancyS, storedBytes }) => sum + occupancyS + storedBytes / 1e8, 0);
