// What the batch system says, and when to ask it again: often while something is about to happen,
// seldom when all is well, ever more seldom while it does not answer.
import type { JobRef, JobStatus } from "../drivers/driver.js";
import { noteAccepted } from "./detached.js";
import { cancel } from "./job-ends.js";
import type { ReconcileEvent } from "./outbox.js";
import { enter, isUnsettled, runningJobs, Slot, slotName, someSlot, type Turn } from "./state.js";
import { statusChanged, vanished } from "./watch.js";

type Polled = Extract<ReconcileEvent, { type: "polled" }>;

export function polled(turn: Turn, { askedMs, statuses }: Polled): void {
  const { state, nowMs } = turn;
  state.pollUnderWay = false;
  // As loud as the message that it did not.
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
      slot.wasNamed = true;
      statusChanged(turn, slot, status);
    } else if (mayBeGone(slot, askedMs, state.limits.unknownMs)) vanished(turn, slot);
  }
  adoptStrays(turn, statuses);
  tellRunning(turn);
  if (state.doubtMs !== null && askedMs > state.doubtMs) state.doubtMs = null;
}

/** The scheduler does not start a task again while its first attempt may be running in one of these jobs. */
function tellRunning({ state, out, nowMs }: Turn): void {
  const jobs = runningJobs(state, nowMs).join();
  out.tellRunning ||= jobs !== state.toldRunning;
  state.toldRunning = jobs;
}

// The answer may be older than the job, and a busy controller may not know a new one yet. What we
// have cancelled need not be seen once more.
function mayBeGone(slot: Slot, askedMs: number, unknownMs: number): boolean {
  if (askedMs <= slot.sinceMs && slot.phase !== "up") return false;
  const isExpected = slot.wasNamed || slot.phase === "cancelling";
  return askedMs > slot.namedMs + (isExpected ? 0 : unknownMs);
}

export function pollFailed(turn: Turn, message: string): void {
  const { state, out, nowMs } = turn;
  if (state.doubtMs !== null) state.doubtMs = nowMs + state.limits.catchUpMs;
  state.pollUnderWay = false;
  state.pollFailures += 1;
  if (state.pollFailures > 1) return;
  out.log.push({ level: "warn", text: `the batch system does not answer: ${message}` });
}

export function planPoll(turn: Turn): void {
  const { state, out, nowMs } = turn;
  const { slots } = state;
  if (state.pollUnderWay) return;
  const mayGetOthers = state.detached?.obstacle != null;
  if (state.doubtMs === null && !mayGetOthers && !someSlot(slots, ({ ref }) => ref !== null)) {
    state.pollAtMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (nowMs >= state.pollAtMs) {
    out.poll = true;
    state.pollUnderWay = true;
    state.pollAtMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (Number.isFinite(state.pollAtMs)) return;
  state.pollAtMs = nowMs + pauseMs(turn);
}

function pauseMs({ state }: Turn): number {
  const { limits, slots, pollFailures, doubtMs } = state;
  if (pollFailures > 0) {
    return Math.min(limits.pollWaitingMs * 2 ** (pollFailures - 1), limits.pollBackoffMs);
  }
  // Somebody waits for the end of it.
  if (state.closing !== null) return limits.pollSoonMs;
  const isBusy =
    doubtMs !== null || someSlot(slots, (slot) => slot.ref !== null && isUnsettled(slot));
  return isBusy ? limits.pollWaitingMs : limits.pollSteadyMs;
}

/**
 * Jobs with our mark that nobody here knows: the command that submitted them got no answer in time. They
 * count as those that were asked for; if others were submitted meanwhile, the last ones go. In a detached
 * run they may also come from its background process, at any time.
 */
function adoptStrays(turn: Turn, statuses: readonly JobStatus[]): void {
  const { state, out, nowMs } = turn;
  if ((nowMs > state.straysUntilMs && state.detached === null) || state.tag === null) return;
  // They may be those of a command that is still under way.
  if (someSlot(state.slots, ({ phase }) => phase === "submitting")) return;
  const known = new Set(state.others);
  for (const { ref } of state.slots.values()) if (ref !== null) known.add(slotName(ref));
  const strays = statuses.filter(
    ({ ref, comment, state: now }) =>
      comment === state.tag && now !== "ended" && now !== "ending" && !known.has(slotName(ref)),
  );
  if (strays.length === 0) return;
  for (const status of strays) {
    const slot = take(turn, status.ref);
    slot.mark = state.doubted?.mark ?? null;
    slot.isStandby = state.doubted?.isStandby === true;
    statusChanged(turn, slot, status);
    if (state.closing !== null) cancel(turn, slot, "unwanted");
  }
  state.nextSubmission += 1;
  state.doubted = null;
  if (state.detached !== null) noteAccepted(state.detached);
  const text = `${strays.length} jobs are in the queue although this process saw none submitted`;
  out.log.push({ level: "info", text });
}

export function take({ state, nowMs, touched }: Turn, ref: JobRef): Slot {
  const slot = new Slot(state.nextSlot, state.nextSubmission, nowMs);
  state.nextSlot += 1;
  slot.ref = ref;
  slot.wasNamed = true;
  enter(slot, "queued", nowMs);
  state.slots.set(slot.id, slot);
  touched.add(slot.id);
  return slot;
}
