// A detached run uses many batch jobs, but a user's next job needs a single id to depend on. So a submission can
// have an "outcome job", which waits for the run's jobs and then ends with the submission's outcome. It makes no
// calls, and does not keep the run alive. `OutcomeJobs` keeps these jobs up to date:
//
// - An outcome job depends on every job of the run that is in the queue. If an update of that list is lost, the job
//   starts too early, and repairs its dependency itself.
// - SLURM holds a requeued job back for two minutes. That delay is removed once the job waits for others.
// - If the user cancels the run's own outcome job, that is recorded, and the run is cancelled.
// - All this uses the answers to polls that are made anyway. Nothing is concluded from a failed poll.
import type { KeptCluster } from "@acme/futures";
import type { BatchDriver, JobRef, JobStatus } from "../drivers/driver.js";
import type { CommandRunner } from "../shell/commands.js";
import {
  hasOutcomeEvent,
  type OutcomeJob,
  recordedJobs,
  recordedOutcomeJobs,
  recordOutcomeEvent,
  recordOutcomeJob,
} from "./job-records.js";

/** @param job - as `sbatch --parsable` prints it */
export function outcomeRef(job: string): JobRef {
  const [jobId = "", cluster] = job.split(";");
  return { jobId, index: null, ...(cluster !== undefined && { cluster }) };
}

export class OutcomeJobs {
  readonly #run: KeptCluster;
  readonly #driver: BatchDriver;
  readonly #commands: CommandRunner;
  /** The ids of the run's jobs that may still be in the queue. */
  #liveJobIds = new Set<string>();

  constructor(run: KeptCluster, driver: BatchDriver, commands: CommandRunner) {
    this.#run = run;
    this.#driver = driver;
    this.#commands = commands;
  }

  onSubmitted(refs: readonly JobRef[]): Promise<void> {
    for (const { jobId } of refs) this.#liveJobIds.add(jobId);
    return this.#forEach((job) => this.#updateDependency(job));
  }

  onListed(statuses: readonly JobStatus[]): Promise<void> {
    return this.#forEach(async (job) => {
      const recordedIds = new Set(recordedJobs(this.#run.folder).map(({ ref }) => ref.jobId));
      const runStatuses = statuses.filter(
        ({ ref, comment }) => recordedIds.has(ref.jobId) || comment.includes(this.#run.name),
      );
      this.#liveJobIds = new Set(
        runStatuses.flatMap(({ ref, state }) => (state === "ended" ? [] : ref.jobId)),
      );
      const status = statuses.find(({ ref }) => ref.jobId === job.ref.jobId);
      // An answer without any of our jobs may be about another cluster.
      if (job.isOwn && (status !== undefined || runStatuses.length > 0)) this.#recordStatus(status);
      if (status?.state === "pending" || status?.state === "held")
        await this.#updateDependency(job, status.restarts);
    });
  }

  /** Never rejects: the run goes on if its files or the batch system are unavailable for a while. */
  async #forEach(action: (job: OutcomeJob) => Promise<void>): Promise<void> {
    try {
      for (const job of recordedOutcomeJobs(this.#run.folder)) await action(job);
    } catch {
      // The next poll tries again.
    }
  }

  /** @param status - undefined if the queue does not list the job any more */
  #recordStatus(status: JobStatus | undefined): void {
    const { folder } = this.#run;
    const hasStarted = hasOutcomeEvent(folder, "started");
    // A job that has started may have failed, and the queue forgets ended jobs after some minutes.
    if (status === undefined ? !hasStarted : status.outcome === "cancelled") {
      recordOutcomeEvent(folder, "cancelled");
    } else if (!hasStarted && (status?.state === "running" || status?.state === "ended")) {
      recordOutcomeEvent(folder, "started");
    }
  }

  async #updateDependency(job: OutcomeJob, restarts = job.restarts ?? 0): Promise<void> {
    const after = [...this.#liveJobIds];
    // With no job to wait for, it would start at once and requeue itself again.
    const dropsBeginTime = restarts > (job.restarts ?? 0) && after.length > 0;
    const command = this.#driver.waitFor?.(job.ref, after, { dropsBeginTime });
    const isCurrent = !dropsBeginTime && after.every((id) => job.after?.includes(id));
    if (command === undefined || isCurrent) return;
    // Record it first, so that a site which refuses the update is not asked again at every poll.
    recordOutcomeJob(this.#run.folder, { ...job, after, restarts });
    await this.#commands.run(command).catch(() => {});
  }
}
