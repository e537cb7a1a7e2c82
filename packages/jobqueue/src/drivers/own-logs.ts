// Output of jobs in a folder whose name the batch system would misread, since it has characters that mean
// something in its patterns and cannot be escaped. The job's shell opens the file instead.
import { shellQuote } from "@acme/runtime/text";
import type { ResolvedJob } from "../options/job-options.js";
import type { BatchDriver } from "./driver.js";

/** All but what every system takes in a path. `$` stays: PBS and Grid Engine fill in variables. */
const usuallyMisread = /[^\p{L}\p{N}_./+@=~${}-]/u;

/** The batch system's own remarks on a job's end are lost this way, so it is not used for every folder. */
export function withOwnLogs(driver: BatchDriver, folder: string | null): BatchDriver {
  if (folder === null || !(driver.misreadInPaths ?? usuallyMisread).test(folder)) return driver;
  const redirect = `exec >>${shellQuote(folder)}/"${driver.slotExpression}.out" 2>&1`;
  const unlogged = (job: ResolvedJob) => ({ ...job, logDirectory: null });
  return {
    ...driver,
    script: (job, context) =>
      driver.script({ ...unlogged(job), prologue: [redirect, ...job.prologue] }, context),
    submit: (script, count, job) => driver.submit(script, count, unlogged(job)),
    logFile: (_, { jobId, index }) => `${folder}/${jobId}_${index ?? 0}.out`,
  };
}
