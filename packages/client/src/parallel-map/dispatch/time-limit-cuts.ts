// Decides whether a call that runs until its job's time limit is too long for any job of that size. The
// coordinators of a detached run save these findings, since a job often ends between two of them.
import { mapLimits } from "../../limits.js";
import type { JobTime } from "../../target.js";

/** A call that is running at the end of its job. */
export interface TimeLimitCut extends JobTime {
  readonly worker: string;
  /** No job of this size could give it more time. */
  readonly isFinal: boolean;
}

/** The time at either end of a job that starting and polling may take. */
const slackOf = ({ walltimeMs }: JobTime): number =>
  mapLimits.jobStartMs + mapLimits.jobStartShare * walltimeMs;

export const isNearEnd = (job: JobTime, nowMs: number): boolean =>
  nowMs >= job.startMs + job.walltimeMs - slackOf(job);

/** The job has ended by now, and the call has not finished in it. */
export const isTooLong = (cut: TimeLimitCut, nowMs: number): boolean =>
  cut.isFinal && nowMs > cut.startMs + cut.walltimeMs + mapLimits.jobOverrunMs;

/**
 * A call that began late in its job may well fit into the next one. That one was submitted ahead of time,
 * though, so a restarted call never gets its first minutes.
 *
 * @param earlier - what was last found for the same call
 */
export function judgeCut(
  earlier: TimeLimitCut | undefined,
  { worker, beganMs }: { readonly worker: string; readonly beganMs: number },
  job: JobTime,
): TimeLimitCut {
  if (earlier?.worker === worker) return earlier;
  const lateMs = slackOf(job) + (earlier === undefined ? 0 : mapLimits.replacementLeadMs);
  return { ...job, worker, isFinal: beganMs - job.startMs <= lateMs };
}
