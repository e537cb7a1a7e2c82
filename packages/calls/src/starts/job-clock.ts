// `jobTime` returns when this worker's SLURM job reaches its time limit, so that a call with `checkpoints` can be
// warned before. The answer is cached, to spare SLURM.
import { queryJobTime } from "../command/slurm-queries.js";
import { startLimits } from "../limits.js";
import type { JobTime } from "./core/start-rules.js";

let cachedTime: JobTime | undefined;
let lastQueryMs = Number.NEGATIVE_INFINITY;

/**
 * Returns undefined outside of a job, without a limit, and until SLURM has answered.
 *
 * @param maxAgeMs - an older answer is renewed, since the job may have been extended or suspended
 */
export async function jobTime(
  maxAgeMs: number = startLimits.jobTimeMs,
): Promise<JobTime | undefined> {
  if (process.env.SLURM_JOB_ID === undefined || Date.now() - lastQueryMs < maxAgeMs)
    return cachedTime;
  lastQueryMs = Date.now();
  const answer = await queryJobTime();
  if (answer === undefined) lastQueryMs -= startLimits.jobTimeMs - startLimits.silentMs;
  else {
    const { limitMs, remainingMs } = answer;
    cachedTime = Number.isFinite(limitMs)
      ? { limitMs, endMs: Date.now() + remainingMs }
      : undefined;
  }
  return cachedTime;
}
