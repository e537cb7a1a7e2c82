// With the `checkpoints` option, a call may be started several times, in successive jobs. `runAsStart` wraps the
// task of such a call. It waits until the previous start is over, runs the task as the next `CallStart`, and
// reschedules it if it is interrupted.
import { dirname } from "node:path";
import { isAcmeError } from "@acme/protocol";
import { runningTask } from "@acme/runtime/task";
import { programLimits } from "../command/command-errors.js";
import { missedResult } from "../starts/core/start-rules.js";
import { jobTime } from "../starts/job-clock.js";
import { startsFolder } from "../starts/start-files.js";
import { takeTurn } from "../starts/take-turn.js";
import type { CallJob, SentCalls } from "./call-job.js";
import { CallStart } from "./call-start.js";
import type { CallsReport } from "./calls-report.js";
import { usageOfStarts } from "./missed-usage.js";

/** @param sent - has one call */
export async function runAsStart<Job extends CallJob>(
  job: Job,
  sent: SentCalls,
  run: (job: Job, missedResult?: unknown) => Promise<CallsReport>,
): Promise<CallsReport> {
  const { watch, context } = job;
  const id = sent.rows[0]?.[0];
  if (watch === undefined || context === undefined || id === undefined) return run(job);
  const graceMs = context.gracePeriodMs ?? programLimits.gracePeriodMs;
  const time = await jobTime();
  const turn = await takeTurn(startsFolder(dirname(watch.folder)), id, graceMs);
  let start: CallStart | undefined;
  try {
    start = new CallStart(turn, watch.revision, time);
    const startJob = { ...job, context: { ...context, start } };
    const report = await start.finish(await run(startJob, missedResult(turn.earlier, watch)));
    const usage = report.usages[0] === "found" && usageOfStarts(turn.earlier, watch.revision);
    if (!usage) return report;
    const where = { worker: "", host: usage.host, jobId: usage.job ?? "" };
    return { ...report, where, durationsMs: [usage.ms], usages: [null] };
  } catch (error) {
    await (start?.stop() ?? turn.file.close());
    // The map would count the interruption, whereas these calls go on for as long as they make progress.
    if (isAcmeError(error, "CALL_INTERRUPTED")) runningTask()?.reschedule?.();
    throw error;
  }
}
