// Which errors of batch systems are transient.
import { expect, it } from "vitest";
import { isTooMany, isTransient } from "./transient.js";

it.each([
  "sbatch: error: Batch job submission failed: Socket timed out on send/recv operation",
  "sbatch: error: Batch job submission failed: Resource temporarily unavailable",
  "slurm_load_jobs error: Unable to contact slurm controller (connect failure)",
  "qsub: cannot connect to server head (errno=111) Connection refused",
  'error: unable to send message to qmaster using port 6444 on host "head"',
  "ERROR: Can't find address of local schedd",
  "# Error: cannot connect to executor localhost:6666. Job is killed.",
  "Error: Can't find address for schedd localhost\n\nExtra Info: You probably saw this error because",
])("is transient: %s", (stderr) => expect(isTransient(stderr)).toBe(true));

it.each([
  "",
  "sbatch: error: invalid partition specified: nope",
  "slurm_load_jobs error: Invalid job id specified",
  "qsub: Unknown queue",
])("is permanent: %s", (stderr) => expect(isTransient(stderr)).toBe(false));

it.each([
  "sbatch: error: QOSMaxSubmitJobPerUserLimit",
  "sbatch: error: AssocGrpSubmitJobsLimit",
  "sbatch: error: Batch job submission failed: Invalid job array specification",
  "qsub: would exceed queue generic's per-user limit",
  "qsub: Maximum number of jobs already in queue for user",
  "Unable to run job: job rejected: only 100 jobs are allowed per user (current job count: 100).",
  "Unable to run job: job rejected: only 5000 jobs are allowed per cluster.",
  "ERROR: Failed to create proc\nNumber of submitted jobs would exceed MAX_JOBS_PER_OWNER",
  "Unable to run job: job rejected: you tried to submit a job with more than 75000 tasks.",
])("means too many jobs: %s", (stderr) => {
  expect(isTooMany(stderr)).toBe(true);
  expect(isTransient(stderr)).toBe(false);
});

it("does not treat other rejections as too many jobs", () => {
  expect(isTooMany("sbatch: error: invalid partition specified: nope")).toBe(false);
  const policy =
    "Job violates accounting/QOS policy (job submit limit, user's size and/or time limits)";
  expect(isTooMany(`sbatch: error: QOSMaxWallDurationPerJobLimit\n${policy}`)).toBe(false);
  expect(isTooMany(`sbatch: error: QOSMaxSubmitJobPerUserLimit\n${policy}`)).toBe(true);
});
