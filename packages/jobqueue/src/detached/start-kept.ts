// Starts a cluster of a detached run, a map that continues without the user's process. A new cluster
// submits its jobs and records its options. If this process takes over the run from another, it waits for
// the existing workers to reconnect.
import { setTimeout as sleep } from "node:timers/promises";
import type { KeptCluster } from "@acme/futures";
import type { JobQueueOptions } from "../cluster-options.js";
import type { ClusterSetup, DetachedSetup } from "../cluster-setup.js";
import { type JobReport, slotName } from "../core/index.js";
import type { JobStatus } from "../drivers/driver.js";
import { WorkersNotStartedError } from "../errors.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { shellLimits } from "../shell/limits.js";
import { QueuePoll } from "../shell/queue-poll.js";
import { recordedOptions, recordOptions } from "./job-records.js";

/** @throws SubmitError if the first jobs are rejected; WorkersNotStartedError if they can never run */
export async function startDetached(
  cluster: JobQueueCluster,
  setup: ClusterSetup,
  options: JobQueueOptions,
): Promise<void> {
  const { runProcess, returning, running } = setup.detached as DetachedSetup;
  const run = (options.scheduler as { readonly kept: KeptCluster }).kept;
  const isNew = recordedOptions(run) === undefined;
  if (isNew || !runProcess.coordinates) await cluster.scale(options.nWorkers ?? 0);
  if (isNew) {
    await rejectImpossibleJobs(cluster, setup);
    recordOptions(run, options);
  }
  // Wait for returning workers, or their running calls would be started again elsewhere. Also wait for the
  // first poll, which is needed to reserve the calls of the other running jobs.
  const isAwaited = ({ name, phase, workers, batchState }: JobReport) =>
    phase !== "over" &&
    workers === 0 &&
    (batchState === "" ? running : returning).includes(name ?? "");
  const deadlineMs = performance.now() + (running.length === 0 ? 0 : shellLimits.reconnectGraceMs);
  while (performance.now() < deadlineMs) {
    await sleep(shellLimits.schedulerFileMs);
    if (!cluster.jobs().some(isAwaited)) return;
  }
}

async function rejectImpossibleJobs(cluster: JobQueueCluster, setup: ClusterSetup): Promise<void> {
  const refs = cluster.jobs().flatMap(({ ref }) => ref ?? []);
  const names = new Set(refs.map(slotName));
  const poll = new QueuePoll(setup.driver, setup.commands);
  // If the poll fails, keep the jobs. The run's status will show why they are pending.
  const queryStatuses = async () =>
    (await poll.query(refs).catch(() => [])).filter(({ ref }) => names.has(slotName(ref)));
  // Give SLURM time to examine the new jobs, since this is the only chance to reject an impossible request.
  const deadlineMs =
    performance.now() + (setup.driver.system === "slurm" ? shellLimits.examinedMs : 0);
  const isUnexamined = ({ state, reason }: JobStatus) => state === "pending" && reason === "";
  let statuses = await queryStatuses();
  while (statuses.length > 0 && statuses.every(isUnexamined) && performance.now() < deadlineMs) {
    await sleep(shellLimits.schedulerPollMs);
    statuses = await queryStatuses();
  }
  const impossibleJob = statuses.find(({ isHopeless }) => isHopeless);
  if (impossibleJob === undefined) return;
  throw new WorkersNotStartedError(
    `its jobs can never run: the queue says ${impossibleJob.reason}`,
  );
}
