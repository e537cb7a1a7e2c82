// Keeps the job-queue core's records in line with the batch system's queue. `onPoll` applies a listing of the
// queue, and `planPoll` schedules the next. Polls are frequent while changes are expected, rare in a steady state,
// and back off while the batch system is not answering. See state.ts for slots, detached runs and the supervisor.
import type { JobRef, JobStatus } from "../drivers/driver.js";
import { recordAccepted } from "./detached.js";
import { cancel } from "./job-ends.js";
import type { ReconcileEvent } from "./outbox.js";
import {
  enterPhase,
  isUnsettled,
  runningJobs,
  Slot,
  type StepContext,
  slotName,
  someSlot,
} from "./state.js";
import { applyStatus, onVanished } from "./watch.js";

type PollEvent = Extract<ReconcileEvent, { type: "polled" }>;

export function onPoll(turn: StepContext, { askedMs, statuses }: PollEvent): void {
  const { state, nowMs } = turn;
  state.isPolling = false;
  // Log the recovery at the same level as the outage.
  if (state.pollFailures > 0)
    turn.out.log.push({ level: "warn", text: "the batch system is responding again" });
  state.pollFailures = 0;
  const byName = new Map<string, JobStatus>();
  for (const status of statuses) byName.set(slotName(status.ref), status);
  for (const slot of [...state.slots.values()]) {
    if (slot.ref === null) continue;
    const status = byName.get(slotName(slot.ref));
    if (status !== undefined) {
      slot.namedMs = nowMs;
      slot.wasListed = true;
      applyStatus(turn, slot, status);
    } else if (mayBeGone(slot, askedMs, state.limits.unknownMs)) onVanished(turn, slot);
  }
  adoptUnknownJobs(turn, statuses);
  reportRunning(turn);
  if (state.unconfirmedSubmitMs !== null && askedMs > state.unconfirmedSubmitMs)
    state.unconfirmedSubmitMs = null;
}

/** Sends the running jobs to the scheduler, so that it does not restart a task that may still run in one. */
function reportRunning({ state, out, nowMs }: StepContext): void {
  const jobs = runningJobs(state, nowMs).join();
  out.reportRunning ||= jobs !== state.reportedRunning;
  state.reportedRunning = jobs;
}

// Whether a job's absence from a poll means that it has ended. The poll may predate the job, and a busy
// controller may not list a new job yet. Jobs that were listed before or cancelled get no grace period.
function mayBeGone(slot: Slot, askedMs: number, unknownMs: number): boolean {
  if (askedMs <= slot.sinceMs && slot.phase !== "up") return false;
  const skipsGrace = slot.wasListed || slot.phase === "cancelling";
  return askedMs > slot.namedMs + (skipsGrace ? 0 : unknownMs);
}

export function onPollFailed(turn: StepContext, message: string): void {
  const { state, out, nowMs } = turn;
  if (state.unconfirmedSubmitMs !== null)
    state.unconfirmedSubmitMs = nowMs + state.limits.catchUpMs;
  state.isPolling = false;
  state.pollFailures += 1;
  if (state.pollFailures > 1) return;
  out.log.push({ level: "warn", text: `the batch system does not answer: ${message}` });
}

export function planPoll(turn: StepContext): void {
  const { state, out, nowMs } = turn;
  const { slots } = state;
  if (state.isPolling) return;
  const expectsOtherJobs = state.detached?.obstacle != null;
  if (
    state.unconfirmedSubmitMs === null &&
    !expectsOtherJobs &&
    !someSlot(slots, ({ ref }) => ref !== null)
  ) {
    state.pollAtMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (nowMs >= state.pollAtMs) {
    out.poll = true;
    state.isPolling = true;
    state.pollAtMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (Number.isFinite(state.pollAtMs)) return;
  state.pollAtMs = nowMs + pollIntervalMs(turn);
}

function pollIntervalMs({ state }: StepContext): number {
  const { limits, slots, pollFailures, unconfirmedSubmitMs } = state;
  if (pollFailures > 0) {
    return Math.min(limits.pollWaitingMs * 2 ** (pollFailures - 1), limits.pollBackoffMs);
  }
  // Poll quickly, because the caller of `close()` is waiting.
  if (state.closing !== null) return limits.pollAfterChangeMs;
  const expectsChanges =
    unconfirmedSubmitMs !== null ||
    someSlot(slots, (slot) => slot.ref !== null && isUnsettled(slot));
  return expectsChanges ? limits.pollWaitingMs : limits.pollSteadyMs;
}

/**
 * Adopts unknown jobs that have our tag. They come from a submit command that timed out or, in a detached
 * run, from the supervisor process. They count towards the target, so if replacements were submitted in the
 * meantime, the newest jobs are cancelled.
 */
function adoptUnknownJobs(turn: StepContext, statuses: readonly JobStatus[]): void {
  const { state, out, nowMs } = turn;
  if ((nowMs > state.lateJobsUntilMs && state.detached === null) || state.tag === null) return;
  // Unknown jobs may belong to a submit command that is still running.
  if (someSlot(state.slots, ({ phase }) => phase === "submitting")) return;
  const knownNames = new Set(state.nonWorkerJobs);
  for (const { ref } of state.slots.values()) if (ref !== null) knownNames.add(slotName(ref));
  const unknownJobs = statuses.filter(
    ({ ref, comment, state: now }) =>
      comment === state.tag &&
      now !== "ended" &&
      now !== "ending" &&
      !knownNames.has(slotName(ref)),
  );
  if (unknownJobs.length === 0) return;
  for (const status of unknownJobs) {
    const slot = adoptJob(turn, status.ref);
    slot.mark = state.unconfirmedJob?.mark ?? null;
    slot.isStandby = state.unconfirmedJob?.isStandby === true;
    applyStatus(turn, slot, status);
    if (state.closing !== null) cancel(turn, slot, "unwanted");
  }
  state.nextSubmission += 1;
  state.unconfirmedJob = null;
  if (state.detached !== null) recordAccepted(state.detached);
  const text = `${unknownJobs.length} jobs with this cluster's tag were found in the queue and adopted`;
  out.log.push({ level: "info", text });
}

export function adoptJob({ state, nowMs, touched }: StepContext, ref: JobRef): Slot {
  const slot = new Slot(state.nextSlot, state.nextSubmission, nowMs);
  state.nextSlot += 1;
  slot.ref = ref;
  slot.wasListed = true;
  enterPhase(slot, "queued", nowMs);
  state.slots.set(slot.id, slot);
  touched.add(slot.id);
  return slot;
}
