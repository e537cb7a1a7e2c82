// Decides whether a call that was cut off by its job's time limit is too long for any job of that size. A
// detached run saves these findings, since a job often ends while no process is coordinating the run.
// Elapsed time alone never fails a call: the batch system must report that the job has ended.
import type { JobTime, RunJob } from "@acme/futures";
import { dispatchLimits } from "../limits.js";

/** A call that is running at the end of its job. Stored records may lack `job`, `endMs` and `count`. */
export interface TimeLimitCutoff extends JobTime {
  readonly worker: string;
  /** In how many jobs the call has run until the end, including this one. */
  readonly count: number;
  /** True if no job of this size could give the call more time. */
  readonly isFinal: boolean;
  /** How many attempts the call has lost at the time limit, under all coordinators. */
  readonly lostAttempts?: number | undefined;
}

/** Counts a final cutoff as a lost attempt. Clears `isFinal`, which must not apply to the next attempt. */
export const countAsAttempt = (cutoff: TimeLimitCutoff): TimeLimitCutoff => ({
  ...cutoff,
  isFinal: false,
  lostAttempts: (cutoff.lostAttempts ?? 0) + 1,
});

export const isNearEnd = ({ endMs, walltimeMs }: JobTime, nowMs: number): boolean =>
  nowMs >= endMs - dispatchLimits.jobStartMs - dispatchLimits.jobEdgeShare * walltimeMs;

/**
 * Determines what happened to a call that has no result and was last seen near the end of its job.
 *
 * @param job - undefined if the batch system no longer lists the job
 */
export function outcomeAtJobEnd(job: RunJob | undefined): "may-run" | "timed-out" | "interrupted" {
  if (job === undefined || job.mayHaveTimedOut) return "timed-out";
  // A job that is pending again was requeued.
  return job.state === "ended" || job.state === "pending" ? "interrupted" : "may-run";
}

/**
 * Decides whether a call that was cut off needs a longer job. A call that started late may fit into a fresh
 * job, as it would in a job array. Each further cut tolerates a later start, so that a call is not retried
 * forever where jobs start slowly.
 *
 * @param previousCutoff - the previous finding for the same call
 */
export function assessCutoff(
  previousCutoff: TimeLimitCutoff | undefined,
  { worker, startedMs }: { readonly worker: string; readonly startedMs: number },
  { job, startMs, readyMs = startMs, endMs, walltimeMs }: JobTime,
): TimeLimitCutoff {
  const times = { job, startMs, endMs, walltimeMs };
  if (previousCutoff?.worker === worker) return { ...previousCutoff, ...times };
  const count = (previousCutoff?.count ?? 0) + 1;
  const { jobStartMs, jobStartShare, jobEdgeShare, slowStartMs } = dispatchLimits;
  const share = count === 1 ? jobStartShare : jobEdgeShare;
  const maxStartDelayMs = jobStartMs + share * walltimeMs + (count > 2 ? slowStartMs : 0);
  return {
    ...times,
    worker,
    count,
    lostAttempts: previousCutoff?.lostAttempts,
    isFinal: startedMs - Math.max(startMs, readyMs) <= maxStartDelayMs,
  };
}
