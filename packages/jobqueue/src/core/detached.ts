// What differs for the jobs of a detached run, which nobody watches: a standby job waits for the end of the
// coordinator's job, submissions are repeated instead of failing, and replacing jobs is bounded by rounds.
import type { JobDemand, SubmitObstacle } from "@acme/client";
import type { JobMark, SubmitFailure } from "./outbox.js";
import { noteFullQuota } from "./quota.js";
import {
  countSlots,
  type Detached,
  hasPlace,
  isBusyFinishing,
  neededJobs,
  type ReconcileState,
  type Slot,
  slotName,
  someSlot,
  type Turn,
} from "./state.js";

/** The job in which the coordinator runs. */
export const isOwn = ({ detached }: ReconcileState, { ref }: Slot): boolean =>
  ref !== null && slotName(ref) === detached?.ownJob;

export const ownSlot = (state: ReconcileState): Slot | undefined =>
  [...state.slots.values()].find((slot) => isOwn(state, slot));

/** Of two jobs, the one whose replacement comes in the later round, or later. */
export function laterMark(a: JobMark | null, b: JobMark | null): JobMark | null {
  if (a === null || b === null) return a ?? b;
  const order = a.endedCalls - b.endedCalls || a.round - b.round || a.atMs - b.atMs;
  return order >= 0 ? a : b;
}

/**
 * The mark of a job that is submitted now. Its round is one more than that of the jobs it replaces, unless
 * calls have ended since those were submitted.
 *
 * @param after - the job that a standby waits for
 * @returns undefined if it must not be submitted, now or ever; the obstacle says which
 */
export function nextMark(turn: Turn, detached: Detached, after?: Slot): JobMark | undefined {
  const { state, nowMs } = turn;
  const { endedCalls } = detached;
  let last = laterMark(detached.spent, after?.mark ?? null);
  for (const slot of state.slots.values()) if (slot.expiring) last = laterMark(last, slot.mark);
  if (last === null || last.endedCalls < endedCalls) return { round: 0, endedCalls, atMs: nowMs };
  const round = last.round + 1;
  const pauseMs = state.limits.roundPausesMs[last.round];
  if (pauseMs !== undefined && nowMs >= last.atMs + pauseMs)
    return { round, endedCalls, atMs: nowMs };
  const retryAtMs = pauseMs === undefined ? null : last.atMs + pauseMs;
  if (after === undefined) {
    const text = state.failures.at(-1)?.text ?? detached.lastEnd;
    holdUp(turn, detached, { kind: retryAtMs === null ? "given-up" : "failing", text, retryAtMs });
  }
  return undefined;
}

function holdUp(
  { nowMs }: Turn,
  detached: Detached,
  obstacle: Omit<SubmitObstacle, "sinceMs">,
): void {
  const before = detached.obstacle;
  const sinceMs = before?.kind === obstacle.kind ? before.sinceMs : nowMs;
  detached.obstacle = { ...obstacle, sinceMs };
}

/** No job is missing, so only what keeps a standby from being submitted still holds. */
export function forgetPause(detached: Detached): void {
  const { kind } = detached.obstacle ?? {};
  if (kind === "failing" || kind === "given-up") detached.obstacle = null;
}

/** Whether the run would have no job in the queue if the running ones were lost. */
export function lacksStandby(state: ReconcileState, detached: Detached): boolean {
  if (!detached.keepsStandby) return false;
  const own = ownSlot(state);
  if (own !== undefined && !hasPlace(own)) return false;
  return !someSlot(state.slots, isWaiting);
}

const isWaiting = ({ phase, leaving }: Slot): boolean =>
  leaving === null && (phase === "submitting" || phase === "queued");

/** Whether no task would wait longer than in an array if the running jobs began no more. */
export function hasJobForEachTask({ detached, adapting, slots }: ReconcileState): boolean {
  if (detached === null || adapting === null) return false;
  const tasks = adapting.unbounded + countSlots(slots, isBusyFinishing);
  return countSlots(slots, hasPlace) >= tasks && someSlot(slots, isWaitingForTask);
}

const isWaitingForTask = (slot: Slot): boolean => isWaiting(slot) && !slot.isStandby;

/** The jobs that the coordinator has to cancel now, because of what happens to its own. */
export function inTheWay(state: ReconcileState, detached: Detached): Slot[] {
  const own = ownSlot(state);
  if (own === undefined) return [];
  const slots = [...state.slots.values()];
  const standbys = slots.filter((slot) => slot.isStandby && slot.leaving === null);
  // Other jobs have all the work, and one of them will coordinate.
  if (own.leaving === "idle" || own.leaving === "unwanted") return standbys;
  if (!hasPlace(own)) {
    const places = countSlots(state.slots, hasPlace);
    if (places > 0 && places >= neededJobs(state)) return standbys;
    for (const standby of standbys) standby.isStandby = false;
  }
  // All jobs end together and fill the quota: one must make room for a successor while somebody can submit it.
  // That may cost a call, so it is left to the background process if there is one.
  if (detached.isSupervised || state.quota === null || slots.length < state.quota) return [];
  const isLast = slots.every((slot) => slot.expiring || slot.isNearLimit);
  if (!isLast || slots.some(({ phase }) => phase === "cancelling")) return [];
  return slots.filter((slot) => slot !== own).slice(0, 1);
}

/** Records a job that is over. */
export function noteSpent({ state }: Turn, slot: Slot, story: string): void {
  const { detached } = state;
  if (detached === null) return;
  detached.spent = laterMark(detached.spent, slot.mark);
  detached.lastEnd = story;
}

export function noteAccepted(detached: Detached): void {
  detached.obstacle = null;
  detached.refusals = 0;
  detached.isRefusalFinal = false;
}

/** Plans the next attempt after a submission of one job has failed. */
export function retryLater(turn: Turn, detached: Detached, why: SubmitFailure, text: string): void {
  const { state, out, nowMs } = turn;
  const { limits } = state;
  const kind = ({ busy: "unanswered", "too-many": "quota", refused: "refused" } as const)[why];
  const isNew = detached.obstacle?.kind !== kind;
  detached.refusals = isNew ? 1 : detached.refusals + 1;
  const longestMs = kind === "refused" ? limits.refusedPauseMaxMs : limits.retryPauseMaxMs;
  const pauseMs = Math.min(limits.submitBackoffMs * 2 ** (detached.refusals - 1), longestMs);
  if (kind !== "quota") state.submitAfterMs = nowMs + pauseMs;
  const retryAtMs = kind === "quota" ? noteFullQuota(turn) : state.submitAfterMs;
  holdUp(turn, detached, { kind, text, retryAtMs });
  if (isNew) out.log.push({ level: "warn", text: `a job will be submitted later: ${text}` });
}

/** Tells what has changed of the cluster's needs. */
export function tellDemand(turn: Turn, detached: Detached): void {
  const { state, out } = turn;
  const text = state.failures.at(-1)?.text ?? "";
  if (state.isBroken) holdUp(turn, detached, { kind: "given-up", text, retryAtMs: null });
  const demand: JobDemand = {
    wanted: neededJobs(state),
    live: countSlots(state.slots, (slot) => hasPlace(slot) || slot.workers.length > 0),
    working: countSlots(state.slots, (slot) => slot.workers.length > 0),
    obstacle: state.closing === null ? detached.obstacle : null,
    ...(state.quota ? { quota: state.quota } : {}),
  };
  const told = JSON.stringify(demand);
  if (told !== detached.told) out.demand = demand;
  detached.told = told;
}
