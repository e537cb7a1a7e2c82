// Submits and retires jobs to match the target number, and handles the results of submissions. A scale
// request is answered once all the jobs that it needs are in the queue. See state.ts for slots, detached
// runs, coordinators and standby jobs.
import type { JobRef } from "../drivers/driver.js";
import {
  coordinatorSlot,
  forgetPause,
  isCoordinatorSlot,
  jobsBlockingSuccessor,
  lacksStandby,
  nextMark,
  recordAccepted,
  retryLater,
} from "./detached.js";
import { cancel, drain, fail } from "./job-ends.js";
import type { Phase, ReconcileEvent, Submission } from "./outbox.js";
import { quotaRemaining, recordQuotaAccepted, recordQuotaFull } from "./quota.js";
import {
  countSlots,
  countsTowardTarget,
  type DetachedState,
  enter,
  isLive,
  neededJobs,
  type ReconcileState,
  Slot,
  type Turn,
} from "./state.js";

/** Submits the missing jobs, and answers the scale requests whose submissions have completed. */
export function grow(turn: Turn): void {
  const { state } = turn;
  const { limits, slots, detached } = state;
  if (detached !== null)
    for (const slot of jobsBlockingSuccessor(state, detached)) cancel(turn, slot, "unwanted");
  let missing = Math.min(missingJobs(state), limits.queuedJobs - slots.size);
  while (missing > 0 && maySubmit(turn)) {
    const count = Math.min(missing, state.jobsAtOnce, quotaRemaining(turn));
    const mark = detached === null ? null : nextMark(turn, detached);
    if (mark === undefined) break;
    submit(turn, { count, ...(mark && { mark }) });
    missing -= count;
  }
  if (missing <= 0) state.isFull = false;
  if (missing <= 0 && detached !== null) ensureStandby(turn, detached);
  if (state.scaling.size === 0) return;
  const { kind = "unanswered" } = detached?.obstacle ?? {};
  const isHeldUp = state.isBroken || state.isFull || kind !== "unanswered";
  const open = new Set<number>();
  for (const { phase, submission } of slots.values())
    if (phase === "submitting") open.add(submission);
  for (const [requestId, waited] of state.scaling) {
    for (const submission of open) waited.add(submission);
    for (const submission of waited) if (!open.has(submission)) waited.delete(submission);
    if (waited.size > 0 || (missing > 0 && !isHeldUp)) continue;
    state.scaling.delete(requestId);
    turn.out.replies.push({ requestId, type: "done" });
  }
}

function missingJobs(state: ReconcileState): number {
  const { slots, servesMap, adapting, detached } = state;
  const missing = neededJobs(state) - countSlots(slots, countsTowardTarget);
  if (!servesMap) return missing;
  // A new coordinator does not know how many jobs are needed until it has sent its calls.
  if (adapting === null) return detached?.ownJob && state.scaling.size === 0 ? 0 : missing;
  return Math.min(missing, adapting.rules.maximumJobs - countSlots(slots, mayRunCalls));
}

/** Whether a job may be running calls. This includes a draining job, which may be in the middle of a call. */
const mayRunCalls = (slot: Slot): boolean =>
  countsTowardTarget(slot) ||
  (slot.phase === "draining" && slot.workers.length > 0 && !slot.expiring);

function ensureStandby(turn: Turn, detached: DetachedState): void {
  forgetPause(detached);
  if (!lacksStandby(turn.state, detached) || !maySubmit(turn)) return;
  const mark = nextMark(turn, detached, coordinatorSlot(turn.state));
  if (mark !== undefined) submit(turn, { count: 1, mark, isStandby: true });
}

function maySubmit(turn: Turn): boolean {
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

function submit(turn: Turn, jobs: Omit<Submission, "submission">): void {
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

export function onSubmitted(turn: Turn, submission: number, refs: readonly JobRef[]): void {
  const { state, nowMs } = turn;
  const open = slotsOf(turn, submission);
  state.jobsAtOnce = Math.min(2 * state.jobsAtOnce, state.limits.arraySize);
  recordQuotaAccepted(turn);
  if (state.detached !== null) recordAccepted(state.detached);
  for (const [i, slot] of open.entries()) {
    slot.ref = refs[i] ?? null;
    slot.namedMs = nowMs;
    // If the job was cancelled during its submission, send the cancellation now that it has an id.
    if (slot.leaveReason === null) enter(slot, "queued", nowMs);
    else {
      enter(slot, "cancelling", nowMs);
      slot.deadlineMs = nowMs + state.limits.cancelMs;
      if (slot.ref !== null) turn.out.cancel.push(slot.ref);
    }
    turn.touched.add(slot.id);
  }
  state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
}

type SubmitFailed = Extract<ReconcileEvent, { type: "submit-failed" }>;

export function submitFailed(turn: Turn, { submission, why, message }: SubmitFailed): void {
  const { state, out, nowMs } = turn;
  const refused = slotsOf(turn, submission);
  for (const slot of refused) state.slots.delete(slot.id);
  if (why === "busy") {
    state.unconfirmedJob = refused[0] ?? null;
    state.unconfirmedSubmitMs = nowMs + state.limits.catchUpMs;
    state.lateJobsUntilMs = nowMs + state.limits.lateJobMs;
    state.pollAtMs = Math.min(state.pollAtMs, state.unconfirmedSubmitMs + 1);
  }
  // Sites limit the jobs per user and per array, and reveal those limits only by rejecting a submission. So
  // retry with half as many jobs, down to one.
  if (why === "too-many") state.jobsAtOnce = Math.max(1, Math.floor(refused.length / 2));
  if (why === "too-many" && refused.length > 1) return;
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
  fail(turn, null, message);
  out.log.push({ level: "warn", text: message });
  out.notifications.push({ type: "error", code: "SUBMIT_FAILED", message });
  for (const [requestId, waited] of state.scaling) {
    if (!waited.has(submission)) continue;
    state.scaling.delete(requestId);
    out.replies.push({ requestId, type: "failed", code: "SUBMIT_FAILED", message });
  }
}

/**
 * Continues with the jobs that fit in the user's quota. Returns false if no job was ever accepted, which
 * suggests that the request itself is at fault.
 */
function continueWithinQuota(turn: Turn, message: string): boolean {
  const { state, out } = turn;
  const live = countSlots(state.slots, countsTowardTarget);
  if (live === 0 && !state.limits.sharesQuota && !state.wasAccepted) return false;
  recordQuotaFull(turn);
  if (!state.isFull) {
    const rest = `${live} of ${state.wantedJobs} jobs are in the queue, others follow as they end`;
    out.log.push({ level: "warn", text: `no more jobs are allowed now: ${rest} (${message})` });
  }
  state.isFull = true;
  return true;
}

const slotsOf = ({ state }: Turn, submission: number): Slot[] =>
  [...state.slots.values()].filter((slot) => slot.submission === submission && slot.ref === null);

// The order in which jobs are removed when scaling down. Jobs that are not running yet go first, newest
// first. Then come those whose workers have the least work and data. Only whole jobs are removed.
const order: readonly Phase[] = ["submitting", "queued", "starting", "silent", "up"];

export function shrink(turn: Turn): void {
  const { state } = turn;
  if (state.detached?.coordinates === false) return;
  cancelAboveMaximum(turn);
  const excess = countSlots(state.slots, countsTowardTarget) - state.wantedJobs;
  if (excess <= 0) return;
  const live = [...state.slots.values()].filter((slot) => isLive(slot) && !slot.expiring);
  const ownLast = (a: Slot, b: Slot) =>
    Number(isCoordinatorSlot(state, a)) - Number(isCoordinatorSlot(state, b));
  for (const slot of live.sort((a, b) => ownLast(a, b) || compare(a, b)).slice(0, excess)) {
    if (slot.phase === "up") drain(turn, slot, "unwanted");
    else cancel(turn, slot, "unwanted");
  }
}

/** Cancels pending jobs above the maximum. A new coordinator may inherit one, such as its predecessor's standby. */
function cancelAboveMaximum(turn: Turn): void {
  const { servesMap, adapting, slots } = turn.state;
  if (!servesMap || adapting === null) return;
  const excess = countSlots(slots, countsTowardTarget) - adapting.rules.maximumJobs;
  if (excess <= 0) return;
  const waiting = [...slots.values()].filter(
    (slot) => isLive(slot) && slot.phase === "queued" && slot.status !== null,
  );
  for (const slot of waiting.sort(compare).slice(0, excess)) cancel(turn, slot, "unwanted");
}

function compare(a: Slot, b: Slot): number {
  const phase = order.indexOf(a.phase) - order.indexOf(b.phase);
  if (phase !== 0) return phase;
  if (a.phase !== "up") return b.id - a.id;
  return load(a) - load(b) || b.id - a.id;
}

/** Estimates the seconds needed to retire a job: its remaining work, plus moving its data at 100 MB/s. */
const load = ({ members }: Slot): number =>
  members.reduce((sum, { occupancyS, storedBytes }) => sum + occupancyS + storedBytes / 1e8, 0);
