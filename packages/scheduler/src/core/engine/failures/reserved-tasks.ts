// Tasks that may still be running in a batch job whose worker is not connected, because the job is suspended or
// cannot be reached. A second attempt would write the same files, so such a task waits in `no-worker` until
// the worker returns with it, the worker returns without it, or the queue reports that the job has ended.
//
// `recordRunningJobs` and `reserveIfUnresponsive` reserve such tasks, placement checks `isReserved`, and
// `releaseReserved` ends the wait.
import { jobOfWorker, type TaskKey, taskKey } from "@acme/protocol";
import type { CoreRequest } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { Task, WorkerState } from "../model.js";
import { flag } from "../task-flags.js";
import { recommend } from "../task-states.js";
import { runTransitions } from "../transitions.js";
import { type Turn, wakeBy } from "../turn.js";

type RunningJobs = Extract<CoreRequest, { op: "running_jobs" }>;

export const isReserved = ({ state }: Turn, task: Task): boolean =>
  state.reserved.size > 0 && state.reserved.has(task.key);

export function recordRunningJobs(turn: Turn, { jobs, job, started = [] }: RunningJobs): void {
  turn.state.runningJobs = new Set(jobs);
  if (job !== undefined) reserve(turn, job, started.map(taskKey));
}

/**
 * Holds back the started tasks of a worker that was removed for missing heartbeats. A worker that was heard
 * from recently has died instead, so its tasks can be retried at once.
 */
export function reserveIfUnresponsive(
  turn: Turn,
  worker: WorkerState,
  startedTasks: readonly Task[],
): void {
  if (turn.nowMs - worker.lastSeenMs < coreLimits.probeAfterMs) return;
  const keys = startedTasks.map(({ key }) => key);
  reserve(turn, jobOfWorker(String(worker.name)), keys);
}

function reserve({ state }: Turn, job: string, keys: readonly TaskKey[]): void {
  if (!state.runningJobs.has(job)) return;
  for (const key of keys) state.reserved.set(key, { job, untilMs: Number.POSITIVE_INFINITY });
}

/** Sets a deadline on a job's reservations, now that one of its workers has registered again. */
export function onJobReconnected({ state, nowMs }: Turn, worker: WorkerState): void {
  if (state.reserved.size === 0) return;
  const job = jobOfWorker(String(worker.name));
  for (const reservation of state.reserved.values()) {
    if (reservation.job !== job) continue;
    reservation.untilMs = Math.min(reservation.untilMs, nowMs + coreLimits.reservedTasksMs);
  }
  for (const key of worker.runningAtRegistration) {
    // The task did not kill its worker after all. Clear the suspect flag, or the task would be restarted in
    // isolation instead of continuing.
    const task = state.reserved.has(key) ? state.tasks.get(key) : undefined;
    if (task?.state === "no-worker") task.flags &= ~flag.suspect;
  }
}

/** Reschedules reserved tasks once their earlier attempt is known to have ended. */
export function releaseReserved(turn: Turn): void {
  const { reserved, runningJobs, tasks } = turn.state;
  if (reserved.size === 0) return;
  for (const [key, { job, untilMs }] of reserved) {
    if (runningJobs.has(job) && turn.nowMs < untilMs) {
      if (Number.isFinite(untilMs)) wakeBy(turn, untilMs);
      continue;
    }
    reserved.delete(key);
    const task = tasks.get(key);
    if (task?.state === "no-worker") recommend(turn, task, "released");
  }
  runTransitions(turn);
}
