// Serves `acme sbatch`: queues a submission behind a run that has not ended, and tells an outcome job how its
// submission has ended.
import { findRun, type RunPaths } from "@acme/runs";
import { isAlive } from "../core/run-jobs.js";
import { earlierEndPath, type RunEnd, read, readJson } from "../status/records.js";
import { hasEnded, jobsOf, statusOf } from "../status/status.js";
import { submissionIn } from "../status/submission.js";
import { addWaiting, type WaitingSubmission, waitingFor } from "../status/waiting-submissions.js";
import { cancelRun, endOf, endRun, pendingOutcome } from "./end-run.js";
import { startWaiting } from "./start-waiting.js";

const pathsIn = async (folder: string): Promise<RunPaths> => (await findRun(folder, {})).paths;

/** @internal Whether this user's detached run has not ended, and a submission can wait for it. */
export async function acceptsWaitingSubmissions(folder: string): Promise<boolean> {
  const run = submissionIn(await pathsIn(folder));
  if (!run?.startsWaiting || run.otherOwner !== undefined) return false;
  if (hasEnded(await statusOf(run))) return false;
  // That query may be the first to show that the user has just cancelled the run's outcome job.
  if (pendingOutcome(run)?.state !== "cancelled" || waitingFor(run).length > 0) return true;
  await cancelRun(folder);
  return false;
}

/** @internal Lets a submission wait until the run has ended. Its outcome job waits too. */
export async function submitAfterRun(folder: string, submission: WaitingSubmission): Promise<void> {
  const paths = await pathsIn(folder);
  await addWaiting(paths, submission);
  const run = submissionIn(paths);
  const jobs = run && submission.outcomeJob !== undefined ? jobsOf(run) : undefined;
  jobs?.addOutcomeJob(submission.outcomeJob as string, { isOwn: false });
  await jobs?.list().catch(() => {});
  // The run may have ended before the submission was stored.
  await startWaiting(paths);
}

/** @internal How a submission has ended, or else the names of the jobs that are working for it. */
export type SubmissionOutcome =
  RunEnd | { readonly state: "open"; readonly jobs: readonly string[] };

/** @internal Returns the outcome of the submission for which a job stands. Ends the run if it has died. */
export async function submissionOutcome(folder: string, jobId: string): Promise<SubmissionOutcome> {
  const paths = await pathsIn(folder);
  const isThisSubmission = ({ outcomeJob }: { readonly outcomeJob?: string | undefined }) =>
    outcomeJob?.split(";")[0] === jobId;
  // A submission moves from the waiting ones to the current one, and then to the earlier ones. So look in
  // that order.
  const isWaiting = waitingFor(paths).some(isThisSubmission);
  const run = submissionIn(paths);
  const isCurrent = run !== undefined && isThisSubmission(run);
  if (!isWaiting && !isCurrent) {
    const cause = "its submission was refused or cancelled, or the run was replaced";
    return readJson<RunEnd>(earlierEndPath(paths, jobId)) ?? { state: "died", cause };
  }
  const status = run && (await statusOf(run));
  if (run !== undefined && status !== undefined && !hasEnded(status)) {
    const jobs =
      (await jobsOf(run)
        ?.list()
        .catch(() => undefined)) ?? [];
    return { state: "open", jobs: jobs.filter(isAlive).map(({ name }) => name) };
  }
  // The next submission may have replaced the records in the meantime.
  if (read(paths, "")?.id !== run?.id) return { state: "open", jobs: [] };
  if (run && status && read(run, "-end") === undefined) await endRun(run, endOf(status));
  if (isCurrent && status) return endOf(status);
  await startWaiting(paths);
  return { state: "open", jobs: [] };
}

/** @internal Whether the run has been submitted again since a submission of this outcome job has ended. */
export async function isJobReused(folder: string, jobId: string): Promise<boolean> {
  return readJson(earlierEndPath(await pathsIn(folder), jobId)) !== undefined;
}
