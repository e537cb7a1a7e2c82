// Knows when the SLURM job of this worker reaches its time limit.
import { queryJobTime } from "../command/slurm-queries.js";
import { startLimits } from "../limits.js";
import type { JobTime } from "./core/start-rules.js";

let known: JobTime | undefined;
let askedMs = Number.NEGATIVE_INFINITY;

/**
 * Returns undefined outside of a job, without a limit, and until SLURM has answered.
 *
 * @param maxAgeMs - an older answer is renewed, since the job may have been extended or suspended
 */
export async function jobTime(
  maxAgeMs: number = startLimits.jobTimeMs,
): Promise<JobTime | undefined> {
  if (process.env.SLURM_JOB_ID === undefined || Date.now() - askedMs < maxAgeMs) return known;
  askedMs = Date.now();
  const answer = await queryJobTime();
  if (answer === undefined) askedMs -= startLimits.jobTimeMs - startLimits.silentMs;
  else {
    const { limitMs, remainingMs } = answer;
    known = Number.isFinite(limitMs) ? { limitMs, endMs: Date.now() + remainingMs } : undefined;
  }
  return known;
}
