// Adaptive scaling. Sets the number of jobs from the scheduler's target (its "wish"), the user's bounds and the
// state of the queue. Scaling up is immediate, and scaling down is delayed. The scheduler chooses which workers to
// retire, and a job is always retired as a whole, after its workers have handed over their results. See state.ts
// for slots, detached runs and coordinators. Each round has up to three steps: `requestTarget` asks the scheduler,
// `scaleToTarget` acts on its answer, and `drainSurplusJobs` retires the workers that it has chosen.

import { isCoordinatorSlot } from "./detached.js";
import { cancel, drain, stopSubmitting } from "./job-ends.js";
import { isSuspended } from "./job-states.js";
import type { AdaptRules } from "./limits.js";
import {
  type AdaptiveState,
  countSlots,
  countsTowardTarget,
  isBusyFinishing,
  isLive,
  type ReconcileState,
  type Slot,
  type StepContext,
  setTarget,
  slotName,
} from "./state.js";

export function beginAdapting(turn: StepContext, rules: AdaptRules | null): void {
  const { state, nowMs } = turn;
  state.adapting = null;
  if (rules === null) return;
  const [recentTargets, surplus, awaitsRetireChoice] = [[], null, false];
  const lastGrowthMs = Number.NEGATIVE_INFINITY;
  state.adapting = {
    rules,
    nextRequestMs: nowMs,
    recentTargets,
    unclampedTarget: Number.POSITIVE_INFINITY,
    lastGrowthMs,
    surplus,
    awaitsRetireChoice,
  };
  state.isBroken = false;
  state.failures = [];
  state.submitAfterMs = 0;
}

/** Requests the scheduler's target number of workers, if the interval has passed. */
export function requestTarget({ state, out, nowMs }: StepContext): void {
  const { adapting } = state;
  if (adapting === null || nowMs < adapting.nextRequestMs) return;
  if (isShuttingDown(state)) {
    adapting.nextRequestMs = nowMs + adapting.rules.intervalMs;
    return;
  }
  adapting.nextRequestMs = Number.POSITIVE_INFINITY;
  out.targetRequestMs = adapting.rules.targetDurationMs;
}

/**
 * Scales towards the scheduler's target.
 *
 * @param workers - null if the scheduler did not answer
 */
export function scaleToTarget(turn: StepContext, workers: number | null, pythonWorkers = 0): void {
  const { state, nowMs } = turn;
  const { adapting } = state;
  if (adapting === null) return;
  const { rules, recentTargets } = adapting;
  adapting.nextRequestMs = nowMs + rules.intervalMs;
  if (workers === null || isShuttingDown(state)) return;
  const pythonJobs = state.pythonProcesses === 0 ? 0 : pythonWorkers / state.pythonProcesses;
  const jobs = Math.ceil(Math.max(workers / state.processes, pythonJobs));
  const targetJobs = Math.max(rules.minimumJobs, Math.min(jobs, rules.maximumJobs));
  adapting.unclampedTarget = jobs;
  recentTargets.push(targetJobs);
  if (recentTargets.length > rules.waitCount) recentTargets.shift();
  // Once submissions have been given up, the target cannot exceed the jobs that exist.
  if (state.isBroken) state.wantedJobs = Math.min(state.wantedJobs, countJobs(turn).live);
  if (state.servesMap) dropUnreplaced(turn, rules);
  // Add the jobs that are finishing calls near their time limit, as the scheduler's target excludes those
  // calls.
  const finishingCount = state.servesMap ? countSlots(state.slots, isBusyFinishing) : 0;
  const total = Math.max(targetJobs, Math.min(jobs + finishingCount, rules.maximumJobs));
  if (total >= state.wantedJobs) growTo(turn, adapting, total);
  else shrinkTowards(turn, adapting, targetJobs);
}

/**
 * Lowers the target by the jobs that have ended and that the maximum forbids replacing. They would otherwise
 * count against the map's limit on workers forever, and its clusters of other job sizes would get none.
 */
function dropUnreplaced(turn: StepContext, { maximumJobs }: AdaptRules): void {
  const maxTarget = Math.max(maximumJobs, countSlots(turn.state.slots, countsTowardTarget));
  if (turn.state.wantedJobs > maxTarget) setTarget(turn, maxTarget, "adapt");
}

function growTo(turn: StepContext, adapting: AdaptiveState, targetJobs: number): void {
  const { state, nowMs } = turn;
  adapting.surplus = null;
  if (targetJobs === state.wantedJobs || state.isBroken) return;
  // Do not grow while the queue is slow: new jobs would only wait behind our pending ones. Detached runs
  // are exempt, since they can afford to wait and must regain their size after a change of coordinator.
  const isQueueLong = countJobs(turn).waitingSinceMs + adapting.rules.patienceMs < nowMs;
  if (isQueueLong && state.detached === null) return;
  adapting.lastGrowthMs = nowMs;
  setTarget(turn, targetJobs, "adapt");
}

function shrinkTowards(turn: StepContext, adapting: AdaptiveState, targetJobs: number): void {
  const { state, out, nowMs } = turn;
  const { rules, recentTargets } = adapting;
  adapting.surplus ??= { sinceMs: nowMs, most: targetJobs };
  adapting.surplus.most = Math.max(adapting.surplus.most, targetJobs);
  const { sinceMs, most } = adapting.surplus;
  // Cancel pending jobs only after `patienceMs`, since they cost nothing and would lose their queue
  // position. A detached run keeps one pending job for each remaining call, in case a running job times
  // out.
  const { live, up } = countJobs(turn);
  const unneeded = state.detached === null ? state.wantedJobs - most : live - up - most;
  if (nowMs - sinceMs >= rules.patienceMs) cancelPendingJobs(turn, unneeded);
  const isTooSoon =
    recentTargets.length < rules.waitCount || nowMs - adapting.lastGrowthMs < rules.cooldownMs;
  if (isTooSoon || adapting.awaitsRetireChoice) return;
  const excess = countJobs(turn).up - Math.max(...recentTargets);
  if (excess <= 0) return;
  adapting.awaitsRetireChoice = true;
  out.workersToRetire = excess * state.processes;
}

/** Cancels up to `maxCount` pending jobs, newest first. */
function cancelPendingJobs(turn: StepContext, maxCount: number): void {
  const pendingSlots = [...turn.state.slots.values()].filter(
    (slot) => isLive(slot) && (slot.phase === "queued" || slot.phase === "submitting"),
  );
  const cancelledSlots = pendingSlots.reverse().slice(0, Math.max(0, maxCount));
  for (const slot of cancelledSlots) cancel(turn, slot, "unwanted");
  setTarget(turn, turn.state.wantedJobs - cancelledSlots.length, "adapt");
}

/**
 * Drains surplus jobs if the scheduler can spare all their workers.
 *
 * @param workers - addresses of the workers that may be retired, least useful first
 */
export function drainSurplusJobs(turn: StepContext, workers: readonly string[]): void {
  const { state } = turn;
  const { adapting } = state;
  if (adapting === null) return;
  adapting.awaitsRetireChoice = false;
  // The target may have risen since the scheduler was asked.
  if (adapting.surplus === null || isShuttingDown(state)) return;
  const excess = countJobs(turn).up - Math.max(...adapting.recentTargets);
  const order = new Map(workers.map((address, at) => [address, at]));
  const retirableSlots = [...state.slots.values()].filter(
    (slot) => isUp(slot) && slot.workers.every(({ address }) => order.has(address)),
  );
  // Retire the coordinator's job last, because another job would have to take over.
  const retireRank = (slot: Slot): number =>
    isCoordinatorSlot(state, slot) ? order.size : (order.get(slot.workers[0]?.address ?? "") ?? 0);
  const retiringSlots = retirableSlots
    .sort((a, b) => retireRank(a) - retireRank(b))
    .slice(0, Math.max(0, excess));
  for (const slot of retiringSlots) drain(turn, slot, "idle");
  setTarget(turn, state.wantedJobs - retiringSlots.length, "adapt");
}

/** Whether the cluster is closing or detaching, so that no scaling may start. Detaching can still be aborted. */
const isShuttingDown = ({ closing, detaching }: ReconcileState): boolean =>
  closing !== null || detaching !== null;

const isUp = (slot: Slot): boolean => isLive(slot) && slot.phase === "up" && !slot.expiring;

/** Cancels a job whose request can never be met, and stops submitting, since all jobs make the same request. */
export function cancelImpossibleJob(turn: StepContext, slot: Slot): void {
  const { state, nowMs } = turn;
  if (state.adapting === null || slot.phase !== "queued" || slot.ref === null) return;
  const name = slotName(slot.ref);
  const text = `job ${name} can never run: the queue says ${slot.status?.reason}`;
  cancel(turn, slot, "failed");
  setTarget(turn, state.wantedJobs - 1, "adapt");
  if (state.isBroken) return;
  state.failures.push({ atMs: nowMs, slot: null, text });
  stopSubmitting(turn, "NEVER_RUNS", text);
}

interface JobCounts {
  live: number;
  up: number;
  /** When the oldest pending job was queued. */
  waitingSinceMs: number;
}

function countJobs({ state }: StepContext): JobCounts {
  const totals: JobCounts = { live: 0, up: 0, waitingSinceMs: Number.POSITIVE_INFINITY };
  for (const slot of state.slots.values()) {
    if (!isLive(slot) || slot.expiring) continue;
    totals.live += 1;
    // Count a suspended job as up. It keeps its task, so no other job needs to be kept for that task.
    if (slot.phase === "up" || isSuspended(slot.status)) totals.up += 1;
    if (slot.phase !== "queued") continue;
    totals.waitingSinceMs = Math.min(totals.waitingSinceMs, slot.sinceMs);
  }
  return totals;
}
