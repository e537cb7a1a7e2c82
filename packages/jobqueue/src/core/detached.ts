// A detached run is a map that continues without the user's process. Its coordinator is the process that
// runs the scheduler and sends the calls, often inside one of the jobs. A slot is our record of one job.
//
// Such a run must recover from problems without the user, so its jobs follow extra rules:
// - Unless another job is pending, a standby job waits for the coordinator's job to end (`lacksStandby`).
// - Failed submissions are retried with backoff (`retryLater`), and `reportDemand` says what blocks them.
// - Jobs that finish no call are replaced ever later, in rounds (`nextMark`). Each job has a mark with its round
//   and the number of calls that had ended when it was submitted. If no call has ended since, its
//   replacement is in the next round.
//
// For example, a job in round 1 fails before any further call ends. Its replacement is in round 2, and is
// submitted at least 15 s after the failed job was (`roundPausesMs[1]`). Once a call ends, rounds restart
// at 0.
import type { JobDemand, SubmitObstacle } from "@acme/futures";
import type { JobMark, SubmitFailure } from "./outbox.js";
import { recordQuotaFull } from "./quota.js";
import {
  countSlots,
  countsTowardTarget,
  type DetachedState,
  isBusyFinishing,
  neededJobs,
  type ReconcileState,
  type Slot,
  type StepContext,
  slotName,
  someSlot,
} from "./state.js";

/** Whether a slot is the job in which this coordinator runs. */
export const isCoordinatorSlot = ({ detached }: ReconcileState, { ref }: Slot): boolean =>
  ref !== null && slotName(ref) === detached?.ownJob;

export const coordinatorSlot = (state: ReconcileState): Slot | undefined =>
  [...state.slots.values()].find((slot) => isCoordinatorSlot(state, slot));

/** Returns the later of two marks, comparing by ended calls, then by round, and then by time. */
export function laterMark(a: JobMark | null, b: JobMark | null): JobMark | null {
  if (a === null || b === null) return a ?? b;
  const order = a.endedCalls - b.endedCalls || a.round - b.round || a.atMs - b.atMs;
  return order >= 0 ? a : b;
}

/**
 * Returns the mark for a job submitted now. Its round is one higher than that of the jobs it replaces, or 0
 * if calls have ended since those were submitted.
 *
 * @param awaitedJob - for a standby job, the job that it waits for
 * @returns undefined if the job may not be submitted. Except for a standby, `detached.obstacle` then says
 *   whether and when to retry.
 */
export function nextMark(
  turn: StepContext,
  detached: DetachedState,
  awaitedJob?: Slot,
): JobMark | undefined {
  const { state, nowMs } = turn;
  const { endedCalls } = detached;
  let latestMark = laterMark(detached.lastUsedRound, awaitedJob?.mark ?? null);
  for (const slot of state.slots.values())
    if (slot.expiring) latestMark = laterMark(latestMark, slot.mark);
  if (latestMark === null || latestMark.endedCalls < endedCalls)
    return { round: 0, endedCalls, atMs: nowMs };
  const round = latestMark.round + 1;
  const pauseMs = state.limits.roundPausesMs[latestMark.round];
  if (pauseMs !== undefined && nowMs >= latestMark.atMs + pauseMs)
    return { round, endedCalls, atMs: nowMs };
  const retryAtMs = pauseMs === undefined ? null : latestMark.atMs + pauseMs;
  if (awaitedJob === undefined) {
    const text = state.failures.at(-1)?.text ?? detached.lastEnd;
    recordObstacle(turn, detached, {
      kind: retryAtMs === null ? "given-up" : "failing",
      text,
      retryAtMs,
    });
  }
  return undefined;
}

function recordObstacle(
  { nowMs }: StepContext,
  detached: DetachedState,
  obstacle: Omit<SubmitObstacle, "sinceMs">,
): void {
  const previous = detached.obstacle;
  const sinceMs = previous?.kind === obstacle.kind ? previous.sinceMs : nowMs;
  detached.obstacle = { ...obstacle, sinceMs };
}

/**
 * Clears an obstacle caused by failed jobs. Called once no job is missing. An obstacle caused by a
 * submission error stays, because submitting the standby job would hit the same error.
 */
export function clearFailureObstacle(detached: DetachedState): void {
  const { kind } = detached.obstacle ?? {};
  if (kind === "failing" || kind === "given-up") detached.obstacle = null;
}

/** Whether the run would have no job in the queue if the running ones were lost. */
export function lacksStandby(state: ReconcileState, detached: DetachedState): boolean {
  if (!detached.keepsStandby) return false;
  const coordinator = coordinatorSlot(state);
  if (coordinator !== undefined && !countsTowardTarget(coordinator)) return false;
  return !someSlot(state.slots, isWaiting);
}

const isWaiting = ({ phase, leaveReason }: Slot): boolean =>
  leaveReason === null && (phase === "submitting" || phase === "queued");

/** Whether each task has a job, as in a job array, so that running jobs need not start further tasks. */
export function hasJobForEachTask({ detached, adapting, slots }: ReconcileState): boolean {
  if (detached === null || adapting === null) return false;
  const tasks = adapting.unclampedTarget + countSlots(slots, isBusyFinishing);
  return countSlots(slots, countsTowardTarget) >= tasks && someSlot(slots, isWaitingForTask);
}

const isWaitingForTask = (slot: Slot): boolean => isWaiting(slot) && !slot.isStandby;

/** Returns the jobs to cancel because the coordinator's own job is ending. */
export function jobsBlockingSuccessor(state: ReconcileState, detached: DetachedState): Slot[] {
  const coordinator = coordinatorSlot(state);
  if (coordinator === undefined) return [];
  const slots = [...state.slots.values()];
  const standbys = slots.filter((slot) => slot.isStandby && slot.leaveReason === null);
  // The standby is not needed: other jobs have all the work, and one of them will become the coordinator.
  if (coordinator.leaveReason === "idle" || coordinator.leaveReason === "unwanted") return standbys;
  if (!countsTowardTarget(coordinator)) {
    const activeCount = countSlots(state.slots, countsTowardTarget);
    if (activeCount > 0 && activeCount >= neededJobs(state)) return standbys;
    for (const standby of standbys) standby.isStandby = false;
  }
  // If all jobs are about to end and they fill the quota, cancel one, so that this coordinator can still
  // submit a successor. That may interrupt a call, so rely on the supervisor process instead if there is
  // one.
  if (detached.isSupervised || state.quota === null || slots.length < state.quota) return [];
  const allNearEnd = slots.every((slot) => slot.expiring || slot.isNearLimit);
  if (!allNearEnd || slots.some(({ phase }) => phase === "cancelling")) return [];
  return slots.filter((slot) => slot !== coordinator).slice(0, 1);
}

/** Records the mark and description of a job that has ended. */
export function recordEndedJob({ state }: StepContext, slot: Slot, endText: string): void {
  const { detached } = state;
  if (detached === null) return;
  detached.lastUsedRound = laterMark(detached.lastUsedRound, slot.mark);
  detached.lastEnd = endText;
}

/** Records that the batch system has accepted a submission. */
export function recordAccepted(detached: DetachedState): void {
  detached.obstacle = null;
  detached.refusals = 0;
  detached.isRefusalFinal = false;
}

/** Plans the next attempt after a submission of one job has failed. */
export function retryLater(
  turn: StepContext,
  detached: DetachedState,
  reason: SubmitFailure,
  text: string,
): void {
  const { state, out, nowMs } = turn;
  const { limits } = state;
  const kind = ({ busy: "unanswered", "too-many": "quota", refused: "refused" } as const)[reason];
  const isNewKind = detached.obstacle?.kind !== kind;
  detached.refusals = isNewKind ? 1 : detached.refusals + 1;
  const maxPauseMs = kind === "refused" ? limits.refusedPauseMaxMs : limits.retryPauseMaxMs;
  const pauseMs = Math.min(limits.submitBackoffMs * 2 ** (detached.refusals - 1), maxPauseMs);
  if (kind !== "quota") state.submitAfterMs = nowMs + pauseMs;
  const retryAtMs = kind === "quota" ? recordQuotaFull(turn) : state.submitAfterMs;
  recordObstacle(turn, detached, { kind, text, retryAtMs });
  if (isNewKind) out.log.push({ level: "warn", text: `a job will be submitted later: ${text}` });
}

/** Reports the cluster's demand for jobs, if it has changed. */
export function reportDemand(turn: StepContext, detached: DetachedState): void {
  const { state, out } = turn;
  const text = state.failures.at(-1)?.text ?? "";
  if (state.isBroken) recordObstacle(turn, detached, { kind: "given-up", text, retryAtMs: null });
  const demand: JobDemand = {
    wanted: neededJobs(state),
    live: countSlots(state.slots, (slot) => countsTowardTarget(slot) || slot.workers.length > 0),
    working: countSlots(state.slots, (slot) => slot.workers.length > 0),
    obstacle: state.closing === null ? detached.obstacle : null,
    ...(state.quota ? { quota: state.quota } : {}),
  };
  const demandJson = JSON.stringify(demand);
  if (demandJson !== detached.reportedDemand) out.demand = demand;
  detached.reportedDemand = demandJson;
}
