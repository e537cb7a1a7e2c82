// The ways in which the job-queue core ends a job: `drain` lets its workers finish first, `cancel` has the batch
// system kill it, and `awaitExit` gives it time to exit by itself. `recordFailure` delays submissions after a job
// has failed. `recordEnd` and `logEndedJobs` log how jobs ended, combining many identical endings into one line.
// See state.ts for slots, detached runs and coordinators.
import { getOrInsert } from "@acme/runtime/values";
import { isCoordinatorSlot } from "./detached.js";
import { isSuspended } from "./job-states.js";
import type { ErrorCode } from "./outbox.js";
import {
  type EndGroup,
  enterPhase,
  type LeaveReason,
  type ReconcileState,
  type Slot,
  type StepContext,
  slotName,
} from "./state.js";

export function recordEnd(
  turn: StepContext,
  name: string,
  endText: string,
  level: EndGroup["level"],
): void {
  getOrInsert(turn.endings, endText, () => ({ level, names: [] })).names.push(name);
}

/** Logs the jobs that ended in this step, ahead of any messages about the consequences. */
export function logEndedJobs({ endings, out }: StepContext): void {
  const lines = [...endings].flatMap(([endText, { level, names }]) =>
    names.length <= maxSeparateLines
      ? names.map((name) => ({ level, text: `job ${name} ended: ${endText}` }))
      : [{ level, text: `${names.length} jobs ended: ${endText} (${abbreviateNames(names)})` }],
  );
  out.log.unshift(...lines);
}

/**
 * Records a failure and delays the next submission with exponential backoff. Gives up after repeated
 * failures, since those are unlikely to be caused by one bad node.
 *
 * @param slot - the failed job, or null if its submission failed
 */
export function recordFailure(turn: StepContext, slot: Slot | null, text: string): void {
  const { state, out, nowMs } = turn;
  const { limits } = state;
  state.failures = state.failures.filter((one) => one.atMs > nowMs - limits.failureWindowMs);
  const ref = slot?.ref ?? null;
  state.failures.push({ atMs: nowMs, slot: ref === null ? null : (slot?.id ?? null), text });
  const count = state.failures.length;
  const backoffMs = limits.respawnBackoffMs * 2 ** (count - 1);
  state.submitAfterMs = nowMs + Math.min(backoffMs, limits.respawnBackoffMaxMs);
  // After giving up, fetch no more job logs. They would repeat the first few.
  if (state.isBroken) return;
  if (slot !== null && ref !== null) {
    out.tail.push({ slot: slot.id, ref });
    state.tails.add(slot.id);
  }
  // A detached run ignores this limit. It gives up after too many replacements without progress
  // (detached.ts).
  if (count < limits.failures || state.detached !== null) return;
  const summary = `${count} jobs failed within ${limits.failureWindowMs / 1000} s`;
  stopSubmitting(turn, "JOBS_FAILED", `${summary}, the last one: ${text}`);
}

/** Stops submitting jobs until the next `scale()` or `adapt()`, and reports why. */
export function stopSubmitting(
  { state, out }: StepContext,
  code: ErrorCode,
  message: string,
): void {
  state.isBroken = true;
  const resumeHint = "no more are submitted until the next scale() or adapt()";
  out.log.push({ level: "error", text: `${message}; ${resumeHint}` });
  out.notifications.push({ type: "error", code, message });
}

/** Adds the end of a failed job's output to its failure record, and logs it. */
export function onLogTail({ state, out }: StepContext, slot: number, text: string): void {
  state.tails.delete(slot);
  const at = state.failures.findIndex((one) => one.slot === slot);
  const failure = state.failures[at];
  if (text === "" || failure === undefined) return;
  state.failures[at] = { ...failure, text: `${failure.text}\n${text}` };
  out.log.push({ level: "warn", text });
}

export const jobName = ({ ref }: Slot): string => (ref === null ? "?" : slotName(ref));

/** Cancels a job. If it is still being submitted, it is cancelled as soon as it has an id. */
export function cancel(turn: StepContext, slot: Slot, reason: LeaveReason): void {
  const { state, out, nowMs } = turn;
  const isGraceful = state.closing !== null || (slot.phase === "draining" && reason !== "failed");
  if (isGraceful && isCoordinatorSlot(state, slot)) {
    untrackJob(turn, slot);
    return;
  }
  slot.leaveReason = reason;
  turn.touched.add(slot.id);
  if (slot.ref === null) return;
  enterPhase(slot, "cancelling", nowMs);
  slot.deadlineMs = nowMs + state.limits.cancelMs;
  out.cancel.push(slot.ref);
  state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
}

/** Whether a job will end without being cancelled once the scheduler has closed. */
export function endsWithoutCancel(state: ReconcileState, slot: Slot): boolean {
  if (isCoordinatorSlot(state, slot) || isSuspended(slot.status)) return false;
  // The job of the previous coordinator has no worker any more, and is about to exit.
  if (slot.ref !== null && slotName(slot.ref) === state.detached?.previousJob) return true;
  return slot.phase === "up" || slot.phase === "silent" || slot.phase === "draining";
}

/** Gives a job time to exit, so that the accounting shows it as completed and not as cancelled. */
export function awaitExit({ state, nowMs, touched }: StepContext, slot: Slot): void {
  slot.leaveReason = "unwanted";
  enterPhase(slot, "draining", nowMs);
  slot.deadlineMs = nowMs + state.limits.exitMs;
  touched.add(slot.id);
  state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
}

/** Stops tracking the coordinator's job without cancelling it, since it may still have to write the results file. */
function untrackJob({ state }: StepContext, slot: Slot): void {
  state.slots.delete(slot.id);
  state.nonWorkerJobs = [...state.nonWorkerJobs, jobName(slot)];
  if (state.detached !== null) state.detached.keepsStandby = false;
}

/** Lets a job's workers finish their tasks and hand over their results, after which the job exits by itself. */
export function drain(turn: StepContext, slot: Slot, reason: LeaveReason): void {
  if (slot.workers.length === 0) {
    cancel(turn, slot, reason);
    return;
  }
  const { state, out, nowMs } = turn;
  slot.leaveReason = reason;
  enterPhase(slot, "draining", nowMs);
  // The tasks of an expiring job may run until the batch system enforces its time limit.
  const endMs = reason === "expired" ? (slot.status?.endMs ?? 0) : 0;
  slot.deadlineMs = Math.max(nowMs + state.limits.drainMs, endMs);
  turn.touched.add(slot.id);
  const workers = slot.members.map(({ address }) => address);
  const withinMs = slot.deadlineMs - nowMs;
  // A closing cluster drops its results. An expiring job waits for its replacement to take them.
  const orphanResults = state.closing !== null ? "drop" : reason === "expired" ? "wait" : "stay";
  out.retire.push({ slot: slot.id, workers, withinMs, orphanResults });
}

/** Up to this many jobs with the same ending get a log line each. More than that share one line. */
const maxSeparateLines = 3;

function abbreviateNames(names: readonly string[]): string {
  return `${names.slice(0, maxSeparateLines).join(", ")} and ${names.length - maxSeparateLines} more`;
}
