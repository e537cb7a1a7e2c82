// Supports log folders whose names contain characters that the batch system would interpret and that cannot
// be escaped. For such folders, the job's shell opens the log file itself.
import { shellQuote } from "@acme/runtime/text";
import type { ResolvedJob } from "../options/job-options.js";
import type { BatchDriver } from "./driver.js";

/** Matches characters that are unsafe in some batch system. `$` is allowed, as PBS and Grid Engine expand it. */
const defaultUnsafeChars = /[^\p{L}\p{N}_./+@=~${}-]/u;

/**
 * Wraps a driver so that the job opens its own log. This is done only if the folder's name requires it,
 * because the batch system's own messages are then missing from the log.
 */
export function withJobOpenedLogs(driver: BatchDriver, folder: string | null): BatchDriver {
  if (folder === null || !(driver.misreadInPaths ?? defaultUnsafeChars).test(folder)) return driver;
  const redirect = `exec >>${shellQuote(folder)}/"${driver.slotExpression}.out" 2>&1`;
  const withoutLog = (job: ResolvedJob) => ({ ...job, logDirectory: null });
  return {
    ...driver,
    script: (job, context) =>
      driver.script({ ...withoutLog(job), prologue: [redirect, ...job.prologue] }, context),
    submit: (script, count, job) => driver.submit(script, count, withoutLog(job)),
    logFile: (_, { jobId, index }) => `${folder}/${jobId}_${index ?? 0}.out`,
  };
}
