// Moves each job through its phases, such as `queued`, `starting` and `up`. `applyStatus` applies what the batch
// system reports, and `updateWorkers` what the scheduler reports. `watchSlots` enforces the deadlines for workers
// to connect, reconnect and retire, and for cancelled jobs to leave the queue. A slot is our record of one job; see
// state.ts.
import { assertNever } from "@acme/protocol";
import type { BatchOutcome, JobStatus } from "../drivers/driver.js";
import { cancelImpossibleJob } from "./adapt.js";
import { isCoordinatorSlot, recordEndedJob } from "./detached.js";
import { cancel, drain, jobName, recordEnd, recordFailure } from "./job-ends.js";
import { isBlocked, isSuspended } from "./job-states.js";
import type { JobReport, WorkerView } from "./outbox.js";
import {
  enterPhase,
  isFinishing,
  maxEndedJobs,
  type Slot,
  type StepContext,
  slotName,
  toJobReport,
} from "./state.js";

export function watchSlots(turn: StepContext): void {
  const seesWorkers = turn.state.detached?.coordinates !== false;
  for (const slot of turn.state.slots.values()) {
    if (!seesWorkers) slot.deadlineMs = Number.POSITIVE_INFINITY;
    if (turn.nowMs < slot.deadlineMs) continue;
    // A suspended job cannot answer. It gets a new deadline when it is resumed.
    const isExempt = isSuspended(slot.status) && turn.state.closing === null;
    if (isExempt && slot.phase !== "cancelling") slot.deadlineMs = Number.POSITIVE_INFINITY;
    else handleOverdue(turn, slot);
  }
}

function handleOverdue(turn: StepContext, slot: Slot): void {
  const { limits } = turn.state;
  const name = jobName(slot);
  switch (slot.phase) {
    case "starting":
      recordFailure(
        turn,
        slot,
        `job ${name} is running, but its workers did not connect within ${limits.startMs / 1000} s`,
      );
      cancel(turn, slot, "failed");
      return;
    case "silent":
      // Do not count this as a job failure, since the node or the network is probably at fault.
      turn.out.log.push({
        level: "warn",
        text: `job ${name} stopped responding and is being replaced`,
      });
      // Let any remaining workers hand over their results first.
      drain(turn, slot, "failed");
      return;
    case "draining":
      // The workers may hold the only copies of results, so ask them to retire again instead of cancelling.
      if (slot.leaveReason === "idle" || mayOverrun(turn, slot))
        drain(turn, slot, slot.leaveReason ?? "idle");
      else cancel(turn, slot, slot.leaveReason ?? "unwanted");
      return;
    case "cancelling":
      cancel(turn, slot, slot.leaveReason ?? "unwanted");
      return;
    case "submitting":
    case "queued":
    case "up":
      slot.deadlineMs = Number.POSITIVE_INFINITY;
      return;
    default:
      assertNever(slot.phase);
  }
}

/**
 * Whether a draining job may run past its deadline, until the batch system ends it. This is allowed for a
 * job near its time limit, and for a job that runs the calls of a map.
 */
function mayOverrun({ state }: StepContext, slot: Slot): boolean {
  if (state.closing !== null || state.detaching !== null || slot.workers.length === 0) return false;
  return slot.leaveReason === "expired" || (state.servesMap && slot.leaveReason === "unwanted");
}

/** Handles the result of a request to retire a job's workers. */
export function onRetired(turn: StepContext, id: number, ok: boolean, isLost = false): void {
  const { state, nowMs } = turn;
  const slot = state.slots.get(id);
  if (slot?.phase !== "draining") return;
  if (!ok && slot.leaveReason === "idle") {
    const isLeaving = slot.workers.some(({ status }) => status === "closing_gracefully");
    if (isLeaving) slot.deadlineMs = nowMs + state.limits.exitMs;
    else returnToService(turn, slot);
    return;
  }
  if (!ok) {
    if (mayOverrun(turn, slot)) slot.deadlineMs = nowMs + state.limits.exitMs;
    else cancel(turn, slot, slot.leaveReason ?? "unwanted");
    return;
  }
  slot.hasWork &&= isLost;
  // The coordinator's job does not end with its workers.
  slot.deadlineMs =
    nowMs + (isCoordinatorSlot(state, slot) ? state.limits.pollAfterChangeMs : state.limits.exitMs);
  state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
}

/** Returns a job to service, because no other worker can take its results. */
function returnToService({ state, nowMs, touched }: StepContext, slot: Slot): void {
  slot.leaveReason = null;
  enterPhase(slot, "up", nowMs);
  slot.deadlineMs = Number.POSITIVE_INFINITY;
  touched.add(slot.id);
  if (state.adapting === null) return;
  state.wantedJobs += 1;
  state.adapting.lastGrowthMs = nowMs;
}

// Updates a slot from the batch system's status of its job. grow.ts decides whether an ended job is
// replaced.

export function applyStatus(turn: StepContext, slot: Slot, reported: JobStatus): void {
  if (reported.state === "ended" && reported.outcome === null) {
    onVanished(turn, slot);
    return;
  }
  const before = slot.status;
  const status = withEndTime(keepPendingIfAcceptedBefore(turn, reported), turn.state.walltimeMs);
  slot.status = status;
  recordTimes(turn, slot, before, status);
  if (turn.state.requeues && (status.isPreempted || endsEarlier(before, status))) {
    slot.isPreempted = true;
  }
  if (status.state === "ended") {
    onJobEnded(turn, slot, status.outcome);
    return;
  }
  if (status.isHopeless) cancelImpossibleJob(turn, slot);
  const hasChanged = before?.word !== status.word || before.reason !== status.reason;
  if (hasChanged) turn.touched.add(slot.id);
  if (status.state === "running") slot.isStandby = false;
  if (status.state === "running" && slot.phase === "queued") {
    enterPhase(slot, slot.workers.length > 0 ? "up" : "starting", turn.nowMs);
    slot.deadlineMs = turn.nowMs + turn.state.limits.startMs;
  }
  // The job was requeued after preemption or a node failure. It keeps its id and is pending again.
  const isWaiting = status.state === "pending" || status.state === "held";
  if (isWaiting && (slot.phase === "starting" || slot.phase === "up" || slot.phase === "silent")) {
    enterPhase(slot, "queued", turn.nowMs);
    slot.deadlineMs = Number.POSITIVE_INFINITY;
    slot.expiring = false;
    slot.isPreempted = false;
  }
}

/** Keeps a previously valid request pending when a limit is lowered, just as a job array would stay pending. */
function keepPendingIfAcceptedBefore({ state }: StepContext, status: JobStatus): JobStatus {
  if (state.wasAccepted && isBlocked(status)) return { ...status, isHopeless: false };
  // The batch system has not yet examined a pending job for which it gives no reason.
  const isExamined = status.state === "pending" ? status.reason !== "" : status.state === "running";
  state.wasAccepted ||= isExamined && !status.isHopeless;
  return status;
}

function recordTimes(
  turn: StepContext,
  slot: Slot,
  before: JobStatus | null,
  status: JobStatus,
): void {
  const { state, startMs, endMs, limitMs } = status;
  slot.completingSinceMs = state === "ending" ? (slot.completingSinceMs ?? turn.nowMs) : null;
  if (state === "running" && endMs !== null) {
    slot.limit = { ms: limitMs ?? endMs - (startMs ?? endMs), atMs: endMs };
  }
  const isResumed = isSuspended(before) && !isSuspended(status);
  if (isResumed && slot.phase !== "cancelling")
    slot.deadlineMs = turn.nowMs + turn.state.limits.startMs;
}

/** Derives a running job's end time from the requested walltime, if the queue reports none. */
function withEndTime(status: JobStatus, walltimeMs: number | null): JobStatus {
  const { state, startMs, endMs } = status;
  if (endMs !== null || startMs === null || walltimeMs === null || state !== "running")
    return status;
  return { ...status, endMs: startMs + walltimeMs };
}

/** Detects an unreported preemption by the job's end time moving earlier. */
function endsEarlier(before: JobStatus | null, { startMs, endMs, limitMs }: JobStatus): boolean {
  if (before === null || endMs === null || before.startMs !== startMs) return false;
  // A lowered time limit is not a preemption.
  if (limitMs !== before.limitMs) return false;
  return before.state === "running" && endMs < (before.endMs ?? Number.POSITIVE_INFINITY);
}

/** Handles a job that has disappeared from the queue, or has ended without a reported outcome. */
export function onVanished(turn: StepContext, slot: Slot): void {
  const { status } = slot;
  const wasRunning = status?.state === "running" && !isSuspended(status);
  const isTimeUp = wasRunning && turn.nowMs >= (status.endMs ?? Infinity);
  onJobEnded(
    turn,
    slot,
    status === null ? null : (status.outcome ?? (isTimeUp ? "timeout" : "lost")),
  );
}

/** Outcomes that are not the job's fault. */
const blamelessOutcomes = new Set<BatchOutcome | "lost" | null>([
  "timeout",
  "preempted",
  "node-failed",
]);

/** Outcomes that count as a failure only if the job's workers never connected. */
const mishapOutcomes = new Set<BatchOutcome | "lost" | null>([
  "cancelled",
  "out-of-memory",
  "lost",
  null,
]);

/** Whether a job's end does not count as a failure. */
const isBlameless = ({ phase }: Slot, outcome: BatchOutcome | "lost" | null): boolean =>
  blamelessOutcomes.has(outcome) ||
  (mishapOutcomes.has(outcome) && phase !== "queued" && phase !== "starting");

const expectedLimitText = "timeout, at its time limit";
const timeLimitText =
  `${expectedLimitText}. Running tasks were interrupted; one that takes longer than a job ` +
  "needs a longer walltime, unless it continues from checkpoints";

/** Whether a job hit its time limit. Also checks the time, since not all batch systems report the cause. */
function isTimedOut(turn: StepContext, slot: Slot, outcome: BatchOutcome | "lost" | null): boolean {
  if (outcome === "timeout") return true;
  if (slot.leaveReason !== "expired" || blamelessOutcomes.has(outcome) || slot.limit === null)
    return false;
  return turn.nowMs >= slot.limit.atMs - turn.state.limits.atLimitMs;
}

function onJobEnded(turn: StepContext, slot: Slot, outcome: BatchOutcome | "lost" | null): void {
  const { state, out, nowMs } = turn;
  state.slots.delete(slot.id);
  turn.touched.delete(slot.id);
  const isExpired =
    outcome === "timeout" || (slot.leaveReason === "expired" && outcome !== "node-failed");
  const expired = isExpired && { isExpired };
  const report: JobReport = {
    ...toJobReport(slot),
    phase: "over",
    sinceMs: nowMs,
    outcome,
    ...expired,
    ...(isTimedOut(turn, slot, outcome) && { isTimedOut: true }),
  };
  out.changed.push(report);
  for (const { address } of slot.workers) {
    out.notifications.push({ type: "worker", change: "removed", job: jobName(slot), address });
  }
  state.past.push(report);
  if (state.past.length > maxEndedJobs) state.past.shift();
  if (state.closing !== null) return;
  recordEndedJob(turn, slot, `job ${jobName(slot)} ended: ${describeEnd(slot, outcome)}`);
  // Workers also leave on the signal that announces the limit; their job then looks completed.
  const wasInterrupted = outcome === "timeout" || (slot.leaveReason === "expired" && slot.hasWork);
  if (wasInterrupted && (slot.leaveReason ?? "expired") === "expired") {
    if (state.limits.continuesCalls) recordEnd(turn, jobName(slot), expectedLimitText, "info");
    else recordEnd(turn, jobName(slot), timeLimitText, "warn");
    return;
  }
  if (slot.leaveReason !== null) return;
  const endText = describeEnd(slot, outcome);
  // Workers that get the warning signal may exit before they are asked to. The workers of a map may do so on
  // any signal. That need not count as a job failure, since the map limits how often a call is interrupted.
  const mayExit =
    slot.phase === "up" || (slot.phase === "silent" && (slot.isNearLimit || state.servesMap));
  const exitedNormally = mayExit && outcome === "completed";
  recordEnd(turn, jobName(slot), endText, exitedNormally ? "info" : "warn");
  if (exitedNormally || isBlameless(slot, outcome)) return;
  // One `scancel` also takes the jobs that still wait. Once jobs have proved to start, it counts as one failure.
  const isCounted = state.hasHadWorkers && state.failures.at(-1)?.atMs === nowMs;
  if (isCounted && outcome === "cancelled") return;
  recordFailure(turn, slot, `job ${jobName(slot)} ended: ${endText}`);
}

function describeEnd({ status, phase }: Slot, outcome: BatchOutcome | "lost" | null): string {
  const exit =
    status?.signal != null
      ? `, signal ${status.signal}`
      : status?.exitCode != null
        ? `, exit code ${status.exitCode}`
        : "";
  const reason = status?.reason ? ` (${status.reason})` : "";
  const phaseText =
    phase === "queued" || phase === "starting" ? " before its workers connected" : "";
  return `${outcome ?? "unknown to the queue"}${reason}${exit}${phaseText}`;
}

// Updates each slot from the scheduler's list of workers.

export function updateWorkers(
  turn: StepContext,
  bySlot: ReadonlyMap<string, readonly WorkerView[]>,
  isFresh: boolean,
): void {
  for (const slot of turn.state.slots.values()) {
    if (slot.ref === null) continue;
    slot.members = bySlot.get(slotName(slot.ref)) ?? [];
    const workers = slot.members.filter(({ isPython }) => !isPython);
    if (workers.length > 0 || slot.workers.length > 0) reportWorkerChanges(turn, slot, workers);
    slot.workers = workers;
    turn.state.hasHadWorkers ||= workers.length > 0;
    const isIdle = isFresh && slot.members.every(({ occupancyS }) => occupancyS === 0);
    if (slot.members.length > 0) slot.hasWork = slot.members.some((one) => one.occupancyS > 0);
    slot.isDone = isFinishing(slot) && (isIdle || slot.isDone);
    updateWorkerPhase(turn, slot);
  }
}

function reportWorkerChanges(
  turn: StepContext,
  { id, ref, workers }: Slot,
  currentWorkers: readonly WorkerView[],
): void {
  if (currentWorkers.length !== workers.length) turn.touched.add(id);
  if (ref === null || areSameWorkers(currentWorkers, workers)) return;
  const job = slotName(ref);
  const { notifications } = turn.out;
  const [before, after] = [addressesOf(workers), addressesOf(currentWorkers)];
  for (const address of before) {
    if (!after.has(address))
      notifications.push({ type: "worker", change: "removed", job, address });
  }
  for (const address of after) {
    if (!before.has(address)) notifications.push({ type: "worker", change: "added", job, address });
  }
}

const areSameWorkers = (a: readonly WorkerView[], b: readonly WorkerView[]): boolean =>
  a.length === b.length && a.every(({ address }, at) => address === b[at]?.address);

const addressesOf = (workers: readonly WorkerView[]): Set<string> =>
  new Set(workers.map(({ address }) => address));

function updateWorkerPhase({ state, nowMs }: StepContext, slot: Slot): void {
  const hasAllWorkers = slot.workers.length >= state.processes;
  switch (slot.phase) {
    case "queued":
    case "starting":
    case "silent":
      if (!hasAllWorkers) return;
      enterPhase(slot, "up", nowMs);
      slot.deadlineMs = Number.POSITIVE_INFINITY;
      return;
    case "up":
      if (hasAllWorkers) return;
      enterPhase(slot, "silent", nowMs);
      slot.deadlineMs = nowMs + state.limits.silentMs;
      // Poll soon, since the queue may show why the workers disconnected.
      state.pollAtMs = Math.min(state.pollAtMs, nowMs + state.limits.pollAfterChangeMs);
      return;
    default:
      return;
  }
}
