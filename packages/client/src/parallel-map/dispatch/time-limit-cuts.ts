// Decides whether a call that runs until its job's time limit is too long for any job of that size. The
// coordinators of a detached run save these findings, since a job often ends between two of them. No call fails
// because of the clock: the queue must report that its job has ended.
import type { RunJob } from "../../kept-cluster.js";
import type { JobTime } from "../../target.js";
import { dispatchLimits } from "./limits.js";

/** A call that is running at the end of its job. Those saved by earlier releases lack `job`, `endMs` and `count`. */
export interface TimeLimitCut extends JobTime {
  readonly worker: string;
  /** In how many jobs the call has run until the end, including this one. */
  readonly count: number;
  /** No job of this size could give it more time. */
  readonly isFinal: boolean;
}

export const isNearEnd = ({ endMs, walltimeMs }: JobTime, nowMs: number): boolean =>
  nowMs >= endMs - dispatchLimits.jobStartMs - dispatchLimits.jobEdgeShare * walltimeMs;

/**
 * What has become of a call that has no result and was last seen near the end of its job.
 *
 * @param job - undefined if the queue has forgotten it
 */
export function fateOf(job: RunJob | undefined): "may-run" | "timed-out" | "interrupted" {
  if (job === undefined || job.mayHaveTimedOut) return "timed-out";
  // A job that is pending again was requeued.
  return job.state === "ended" || job.state === "pending" ? "interrupted" : "may-run";
}

/**
 * A call that began late in its job may well fit into the next one, as it would in a job array. Each further
 * cut allows a later start, so that a call is not tried for ever where jobs are slow to start.
 *
 * @param earlier - what was last found for the same call
 */
export function judgeCut(
  earlier: TimeLimitCut | undefined,
  { worker, beganMs }: { readonly worker: string; readonly beganMs: number },
  { job, startMs, readyMs = startMs, endMs, walltimeMs }: JobTime,
): TimeLimitCut {
  const times = { job, startMs, endMs, walltimeMs };
  if (earlier?.worker === worker) return { ...earlier, ...times };
  const count = (earlier?.count ?? 0) + 1;
  const { jobStartMs, jobStartShare, jobEdgeShare, slowStartMs } = dispatchLimits;
  const share = count === 1 ? jobStartShare : jobEdgeShare;
  const lateMs = jobStartMs + share * walltimeMs + (count > 2 ? slowStartMs : 0);
  return { ...times, worker, count, isFinal: beganMs - Math.max(startMs, readyMs) <= lateMs };
}
