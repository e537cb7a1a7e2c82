// The entry point of the job-queue core, the state machine that manages a cluster's jobs without doing I/O.
// A step applies a batch of events, compares the target with the existing jobs, and puts the necessary
// commands and requests in the outbox for the caller to carry out.
//
// - Every worker job has a record, called a slot, from before its submit command runs until the job has
//   ended.
// - After an unanswered submission, nothing is submitted until the queue has been polled.
// - Nothing is submitted while the cluster is closing or detaching.
//
// For example, `scale` to 2 jobs creates two `submitting` slots and one submission. The event `submitted`
// makes them `queued` and answers the request. A slot becomes `starting` when `polled` shows its job as
// running, and `up` when `workers` lists all its workers.

import { assertNever } from "@acme/protocol";
import { beginAdapting, drainSurplusJobs, requestTarget, scaleToTarget } from "./adapt.js";
import { reportDemand } from "./detached.js";
import { grow, onSubmitFailed, onSubmitted, shrink } from "./grow.js";
import {
  awaitExit,
  cancel,
  drain,
  endsWithoutCancel,
  logEndedJobs,
  onLogTail,
} from "./job-ends.js";
import type { AdoptedJob, Phase, ReconcileEvent, ReconcileOutbox, RequestId } from "./outbox.js";
import { adoptJob, onPoll, onPollFailed, planPoll } from "./polls.js";
import { type ReconcileState, type StepContext, setTarget, toJobReport } from "./state.js";
import { replaceExpiring } from "./time-limits.js";
import { answerWaiters, forgetRequest, reportForecast } from "./waiters.js";
import { onRetired, updateWorkers, watchSlots } from "./watch.js";

export function step(
  state: ReconcileState,
  events: readonly ReconcileEvent[],
  nowMs: number,
  out: ReconcileOutbox,
): void {
  const turn: StepContext = { state, out, nowMs, touched: new Set(), endings: new Map() };
  for (const event of events) handleEvent(turn, event);
  watchSlots(turn);
  replaceExpiring(turn);
  requestTarget(turn);
  if (state.closing === null && state.detaching === null) {
    shrink(turn);
    grow(turn);
  }
  if (state.detached !== null) reportDemand(turn, state.detached);
  answerWaiters(turn);
  // The forecast scans all jobs, so compute it only after a change.
  if (turn.touched.size > 0 || events.some(({ type }) => type in forecastEventTypes))
    reportForecast(turn);
  endDetaching(turn);
  endClosing(turn);
  planPoll(turn);
  logEndedJobs(turn);
  for (const id of turn.touched) {
    const slot = state.slots.get(id);
    if (slot !== undefined) out.changed.push(toJobReport(slot));
  }
  out.wakeAtMs = nextWakeMs(state, nowMs);
}

const forecastEventTypes = { polled: true, "submit-failed": true, "log-tail": true, scale: true };

function handleEvent(turn: StepContext, event: ReconcileEvent): void {
  switch (event.type) {
    case "scale":
      scale(turn, event.requestId, event.jobs);
      return;
    case "adapt":
      beginAdapting(turn, event.rules);
      return;
    case "wished":
      scaleToTarget(turn, event.workers, event.pythonWorkers);
      return;
    case "who-goes":
      drainSurplusJobs(turn, event.workers);
      return;
    case "submitted":
      onSubmitted(turn, event.submission, event.refs);
      return;
    case "submit-failed":
      onSubmitFailed(turn, event);
      return;
    case "polled":
      onPoll(turn, event);
      return;
    case "poll-failed":
      onPollFailed(turn, event.message);
      return;
    case "workers":
      turn.state.nextTaskMs = event.nextTaskMs ?? 0;
      updateWorkers(turn, event.bySlot, event.isFresh ?? false);
      return;
    case "retired":
      onRetired(turn, event.slot, event.ok, event.isLost);
      return;
    case "log-tail":
      onLogTail(turn, event.slot, event.text);
      return;
    case "wait":
      turn.state.waiters.push({
        requestId: event.requestId,
        workers: event.workers,
        deadlineMs:
          event.timeoutMs === null ? Number.POSITIVE_INFINITY : turn.nowMs + event.timeoutMs,
      });
      return;
    case "request-gone":
      forgetRequest(turn.state, event.requestId);
      return;
    case "other-job":
      turn.state.nonWorkerJobs = [...turn.state.nonWorkerJobs, event.name];
      return;
    case "adopt":
      adopt(turn, event.jobs, event.found);
      return;
    case "progress":
      if (turn.state.detached === null) return;
      turn.state.detached.endedCalls = event.endedCalls;
      turn.state.detached.isSupervised = event.isSupervised;
      return;
    case "serve-map":
      turn.state.servesMap = true;
      return;
    case "detach":
      beginDetaching(turn, event.requestId);
      return;
    case "close":
      closeAll(turn, event);
      return;
    default:
      assertNever(event);
  }
}

function scale(turn: StepContext, requestId: RequestId, jobs: number): void {
  const { state } = turn;
  state.adapting = null;
  setTarget(turn, jobs, "scale");
  state.isBroken = false;
  state.failures = [];
  state.submitAfterMs = 0;
  state.jobsAtOnce = state.limits.arraySize;
  state.quotaProbeMs = turn.nowMs;
  state.scaling.set(requestId, new Set());
}

function nextWakeMs(state: ReconcileState, nowMs: number): number | null {
  let next = state.isPolling ? Number.POSITIVE_INFINITY : state.pollAtMs;
  for (const slot of state.slots.values()) next = Math.min(next, slot.deadlineMs);
  for (const { deadlineMs } of state.waiters) next = Math.min(next, deadlineMs);
  if (state.adapting !== null) next = Math.min(next, state.adapting.nextRequestMs);
  if (state.submitAfterMs > nowMs) next = Math.min(next, state.submitAfterMs);
  if ((state.quotaProbeMs ?? 0) > nowMs) next = Math.min(next, state.quotaProbeMs as number);
  const retryAtMs = state.detached?.obstacle?.retryAtMs ?? 0;
  if (retryAtMs > nowMs) next = Math.min(next, retryAtMs);
  return Number.isFinite(next) ? Math.max(next, nowMs) : null;
}

type CloseEvent = Extract<ReconcileEvent, { type: "close" }>;

function closeAll(turn: StepContext, { requestId, drain: drains, stopsWorkers }: CloseEvent): void {
  const { state, out } = turn;
  const isFirstClose = state.closing === null;
  if (!isFirstClose) out.replies.push({ requestId: state.closing as RequestId, type: "done" });
  state.closing = requestId;
  state.wantedJobs = 0;
  rejectAllRequests(turn);
  for (const slot of state.slots.values()) {
    if (slot.phase === "cancelling") continue;
    // Include jobs that are already draining, so that they stop waiting for a worker to take their results.
    if (drains && slot.workers.length > 0 && (slot.phase === "up" || slot.phase === "draining"))
      drain(turn, slot, "unwanted");
    else if (stopsWorkers && endsWithoutCancel(state, slot)) awaitExit(turn, slot);
    else cancel(turn, slot, "unwanted");
  }
}

function rejectAllRequests({ state, out }: StepContext): void {
  const message = "the cluster is being closed";
  const requests = [...state.scaling.keys(), ...state.waiters.map(({ requestId }) => requestId)];
  for (const requestId of requests) {
    out.replies.push({ requestId, type: "failed", code: "CLOSED", message });
  }
  state.scaling.clear();
  state.waiters = [];
}

function endClosing({ state, out }: StepContext): void {
  if (state.closing === null || state.slots.size > 0) return;
  // An unanswered submission may have created jobs. Wait for a poll to find them, unless polls are failing.
  if (state.unconfirmedSubmitMs !== null && state.pollFailures === 0) return;
  out.replies.push({ requestId: state.closing, type: "done" });
  out.finished = true;
}

function adopt(turn: StepContext, jobs: number, adoptedJobs: readonly AdoptedJob[]): void {
  const { state, nowMs } = turn;
  state.wantedJobs = jobs;
  for (const { ref, mark = null, isStandby = false } of adoptedJobs) {
    Object.assign(adoptJob(turn, ref), { mark, isStandby });
  }
  state.nextSubmission += 1;
  // Poll at once, because decisions depend on the state of the adopted jobs.
  state.pollAtMs = nowMs;
}

/** Stops scaling in preparation for detaching. */
function beginDetaching({ state, out }: StepContext, requestId: RequestId): void {
  if (state.closing === null && state.detaching === null) {
    state.detaching = requestId;
    return;
  }
  const message = "the cluster is being closed";
  out.replies.push({ requestId, type: "failed", code: "CLOSED", message });
}

const transitionalPhases = new Set<Phase>(["submitting", "draining", "cancelling"]);

/** Answers the detach request once no job is being submitted, drained or cancelled. */
function endDetaching({ state, out }: StepContext): void {
  const requestId = state.detaching;
  if (requestId === null || state.hasDetached) return;
  if ([...state.slots.values()].some(({ phase }) => transitionalPhases.has(phase))) return;
  state.hasDetached = true;
  out.replies.push({ requestId, type: "done" });
}
