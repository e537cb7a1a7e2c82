// Two services for `acme sbatch`. `submitAfterRun` queues a submission until the active run in its folder has
// ended. `submissionOutcome` returns how a submission has ended. It is called by the outcome job, the extra job
// that `--parsable` prints for other jobs to depend on.
import { findRun, type RunPaths } from "@acme/runs";
import { isAlive } from "../core/run-jobs.js";
import { earlierEndPath, type RunEnd, readJson, readRecord } from "../status/records.js";
import { getDetachedStatus, getRunJobs, hasEnded } from "../status/status.js";
import { findSubmission } from "../status/submission.js";
import { addWaiting, listWaiting, type WaitingSubmission } from "../status/waiting-submissions.js";
import { cancelRun, endRun, pendingOutcome, toRunEnd } from "./end-run.js";
import { runWaitingSubmissions } from "./start-waiting.js";

const findRunPaths = async (folder: string): Promise<RunPaths> => (await findRun(folder, {})).paths;

/** @internal Whether this user's detached run has not ended, and a submission can wait for it. */
export async function acceptsWaitingSubmissions(folder: string): Promise<boolean> {
  const run = findSubmission(await findRunPaths(folder));
  if (!run?.startsWaiting || run.otherOwner !== undefined) return false;
  if (hasEnded(await getDetachedStatus(run))) return false;
  // That query may be the first to show that the user has just cancelled the run's outcome job.
  if (pendingOutcome(run)?.state !== "cancelled" || listWaiting(run).length > 0) return true;
  await cancelRun(folder);
  return false;
}

/** @internal Lets a submission wait until the run has ended. Its outcome job waits too. */
export async function submitAfterRun(folder: string, submission: WaitingSubmission): Promise<void> {
  const paths = await findRunPaths(folder);
  await addWaiting(paths, submission);
  const run = findSubmission(paths);
  const jobs = run && submission.outcomeJob !== undefined ? getRunJobs(run) : undefined;
  jobs?.addOutcomeJob(submission.outcomeJob as string, { isOwn: false });
  await jobs?.list().catch(() => {});
  // The run may have ended before the submission was stored.
  await runWaitingSubmissions(paths);
}

/** @internal How a submission has ended, or else the names of the jobs that are working for it. */
export type SubmissionOutcome =
  RunEnd | { readonly state: "open"; readonly jobs: readonly string[] };

/** @internal Returns the outcome of the submission for which a job stands. Ends the run if it has died. */
export async function submissionOutcome(folder: string, jobId: string): Promise<SubmissionOutcome> {
  const paths = await findRunPaths(folder);
  const isThisSubmission = ({ outcomeJob }: { readonly outcomeJob?: string | undefined }) =>
    outcomeJob?.split(";")[0] === jobId;
  // A submission moves from the waiting ones to the current one, and then to the earlier ones. So look in
  // that order.
  const isWaiting = listWaiting(paths).some(isThisSubmission);
  const run = findSubmission(paths);
  const isCurrent = run !== undefined && isThisSubmission(run);
  if (!isWaiting && !isCurrent) {
    const cause = "its submission was refused or cancelled, or the run was replaced";
    return readJson<RunEnd>(earlierEndPath(paths, jobId)) ?? { state: "died", cause };
  }
  const status = run && (await getDetachedStatus(run));
  if (run !== undefined && status !== undefined && !hasEnded(status)) {
    const jobs =
      (await getRunJobs(run)
        ?.list()
        .catch(() => undefined)) ?? [];
    return { state: "open", jobs: jobs.filter(isAlive).map(({ name }) => name) };
  }
  // The next submission may have replaced the records in the meantime.
  if (readRecord(paths, "")?.id !== run?.id) return { state: "open", jobs: [] };
  if (run && status && readRecord(run, "-end") === undefined) await endRun(run, toRunEnd(status));
  if (isCurrent && status) return toRunEnd(status);
  await runWaitingSubmissions(paths);
  return { state: "open", jobs: [] };
}

/** @internal Whether the run has been submitted again since a submission of this outcome job has ended. */
export async function isJobReused(folder: string, jobId: string): Promise<boolean> {
  return readJson(earlierEndPath(await findRunPaths(folder), jobId)) !== undefined;
}
