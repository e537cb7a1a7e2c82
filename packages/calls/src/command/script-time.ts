// Many calls of a batch script share one job, so the worker has to enforce each call's `--time`
// (`waitForTimeLimit`) and `--signal` (`waitForWarning`) itself. It counts a call's time as SLURM counts that of a
// job:
//
// - Time during which the job is suspended does not count.
// - Whatever is added to the job's time limit is added to the call's, and so is the site's `OverTimeLimit`.
// - In a job, a call is killed only after SLURM has answered. Without an answer, the job's own limit ends it.
//
// Example: a call has `--time=60` in a job of 70 minutes, which is then extended to 100. After 60 minutes of
// running, the worker learns of the extension, and asks again 30 minutes later.
import { setTimeout as delay } from "node:timers/promises";
import { batchScriptLimits } from "../limits.js";
import { queryJobTime, queryOvertimeLimitMs } from "./slurm-queries.js";

/**
 * Waits until this process has run for the given time. SLURM stops all processes of a suspended job, so a
 * suspension shows as a late tick. Asking SLURM for the job's run time would take a query at the start of
 * every call.
 */
async function waitForRunTime(ms: number, signal: AbortSignal): Promise<void> {
  const { tickMs, lateTickMs } = batchScriptLimits;
  for (let leftMs = ms; leftMs > 0; ) {
    const stepMs = Math.min(leftMs, tickMs);
    const beforeMs = performance.now();
    await delay(stepMs, undefined, { signal });
    const elapsedMs = performance.now() - beforeMs;
    leftMs -= elapsedMs > stepMs + lateTickMs ? stepMs : elapsedMs;
  }
}

/**
 * Waits until a call's time is up, and returns how much it has had.
 *
 * @param jobLimitMs - the limit with which its job was submitted, or undefined outside of a job
 * @throws when the signal is aborted
 */
export async function waitForTimeLimit(
  callLimitMs: number,
  jobLimitMs: number | undefined,
  signal: AbortSignal,
): Promise<number> {
  let [usedMs, limitMs] = [0, callLimitMs];
  while (usedMs < limitMs) {
    await waitForRunTime(limitMs - usedMs, signal);
    usedMs = limitMs;
    if (jobLimitMs === undefined) break;
    const job = await queryJobTime();
    limitMs = job
      ? callLimitMs +
        Math.max(job.limitMs - jobLimitMs, 0) +
        (await queryOvertimeLimitMs(job.partition))
      : usedMs + batchScriptLimits.queryRetryMs;
  }
  signal.throwIfAborted();
  return usedMs;
}

/**
 * Waits until the signal of `--signal` is due. The job may have another limit than was requested, because of
 * `--time-min` or a later change.
 *
 * @param expectedLeftMs - the job's remaining time if SLURM does not answer
 * @throws when the signal is aborted
 */
export async function waitForWarning(
  leadMs: number,
  expectedLeftMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { trapMs, queryMs, warningPollMs } = batchScriptLimits;
  // A slow query must not make the signal late. SLURM itself sends it up to a minute early.
  const dueMs = leadMs + queryMs;
  let [leftMs, waitMs]: [number, number] = [expectedLeftMs, trapMs];
  do {
    await waitForRunTime(waitMs, signal);
    leftMs = (await queryJobTime())?.remainingMs ?? leftMs - waitMs;
    waitMs = Math.min(leftMs - dueMs, warningPollMs);
  } while (waitMs > 0);
  signal.throwIfAborted();
}
