// Answers requests that wait for workers, either when enough have connected or as soon as that becomes
// impossible. Also sends a forecast to the scheduler for clients that wait there.
import type { Forecast, RequestId } from "./outbox.js";
import {
  countRegistered,
  type ReconcileState,
  type StepContext,
  slotName,
  type Waiter,
} from "./state.js";

export function answerWaiters(turn: StepContext): void {
  const { state, out } = turn;
  if (state.waiters.length === 0) return;
  const connected = countRegistered(state);
  state.waiters = state.waiters.filter((waiter) => {
    const { requestId } = waiter;
    if (connected >= waiter.workers) {
      out.replies.push({ requestId, type: "done" });
      return false;
    }
    const message = waitFailure(turn, waiter, connected);
    if (message === null) return true;
    out.replies.push({ requestId, type: "failed", code: "WORKERS_NOT_STARTED", message });
    return false;
  });
}

/** Returns why a wait has failed, or null if the workers may still arrive. */
function waitFailure(
  { state, nowMs }: StepContext,
  { workers, deadlineMs }: Waiter,
  connected: number,
) {
  const progressText = `${connected} of ${workers} workers are connected`;
  // Wait for the failed jobs' output, which is quick to read and improves the message.
  if (state.isBroken && state.tails.size > 0 && nowMs < deadlineMs) return null;
  const obstacle = findObstacle(state);
  if (obstacle !== null && obstacle.possible < workers)
    return `${progressText}, and ${obstacle.why}`;
  if (nowMs < deadlineMs) return null;
  const failure = state.failures.at(-1);
  // Mention the last failure, since the state of the current jobs does not explain what went wrong earlier.
  const failureNote = failure === undefined ? "" : ` Before, ${failure.text}`;
  return `${progressText} after the timeout. ${describeQueue(state)}${failureNote}`;
}

/** Returns why some jobs can never run and how many workers are still possible, or null if all can run. */
function findObstacle(state: ReconcileState): { possible: number; why: string } | null {
  if (state.isBroken) {
    const lastFailureText = state.failures.at(-1)?.text ?? "jobs fail";
    return {
      possible: countRegistered(state),
      why: `no more jobs are submitted: ${lastFailureText}`,
    };
  }
  const impossibleJobs = [...state.slots.values()].filter(({ status }) => status?.isHopeless);
  const [first] = impossibleJobs;
  if (first === undefined) return null;
  const name = first.ref === null ? "" : ` (${slotName(first.ref)})`;
  const jobs = impossibleJobs.length === 1 ? "1 job" : `${impossibleJobs.length} jobs`;
  return {
    possible: (state.slots.size - impossibleJobs.length) * state.processes,
    why: `${jobs} can never run${name}: the queue says ${first.status?.reason}`,
  };
}

/** Sends the forecast to the scheduler if it has changed. */
export function reportForecast({ state, out }: StepContext): void {
  const forecast = computeForecast(state);
  const { coming, why, never } = state.forecast ?? {};
  if (forecast.coming === coming && forecast.why === why && forecast.never === never) return;
  state.forecast = forecast;
  out.forecast = forecast;
}

function computeForecast(state: ReconcileState): Forecast {
  const connected = countRegistered(state);
  const wantedWorkers = state.wantedJobs * state.processes;
  const isComplete = connected >= wantedWorkers && !state.isBroken;
  if (state.closing !== null || isComplete) return { coming: 0, why: "", never: false };
  const obstacle = findObstacle(state);
  if (obstacle === null)
    return { coming: wantedWorkers - connected, why: describeQueue(state), never: false };
  const { possible, why } = obstacle;
  return { coming: Math.max(0, possible - connected), why, never: true };
}

function describeQueue(state: ReconcileState): string {
  const reasons = new Map<string, number>();
  for (const { phase, status } of state.slots.values()) {
    if (phase === "up") continue;
    const reason =
      status === null ? phase : `${status.word}${status.reason && ` ${status.reason}`}`;
    reasons.set(reason, (reasons.get(reason) ?? 0) + 1);
  }
  const parts = Array.from(reasons, ([reason, count]) => `${count} × ${reason}`);
  return parts.length === 0 ? "No jobs are in the queue." : `In the queue: ${parts.join(", ")}.`;
}

export function forgetRequest(state: ReconcileState, requestId: RequestId): void {
  state.scaling.delete(requestId);
  if (state.detaching === requestId) state.detaching = null;
  state.waiters = state.waiters.filter((waiter) => waiter.requestId !== requestId);
}
