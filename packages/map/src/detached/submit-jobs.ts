// `submitFirstJobs` submits the first jobs of a detached run, in every size that its calls need. On failure, the
// caller must cancel the jobs that were submitted.

import type { JobDemand, RunJob, RunJobs } from "@acme/futures";
import { NoClusterError, provideCluster } from "@acme/futures";
import { formatBytes } from "@acme/runtime/text";
import { detachLimits } from "../core/detach-limits.js";
import type { JobGroup } from "../dispatch/jobs/job-groups.js";
import {
  type DetachRequest,
  progressPath,
  type RunProgress,
  writeJson,
} from "../status/records.js";
import { countLaterStarts, launcherArgs, submittingProcess } from "./run-process.js";

/** Estimates the memory that a job needs for its launcher and a coordinator, based on measured peaks. */
export function coordinatorBytes(calls: number, inputBytes: number): number {
  const { baseBytes, bytesPerCall, inputCopies } = detachLimits;
  return baseBytes + calls * bytesPerCall + inputCopies * inputBytes;
}

interface FirstJobsOptions {
  readonly groups: readonly JobGroup[];
  /** The total number of calls. `done` counts the calls that already have a result. */
  readonly calls: number;
  readonly done: number;
  readonly print: (text: string) => unknown;
}

/** @returns the jobs that are in the queue @throws NoClusterError, SubmitError */
export async function submitFirstJobs(
  run: DetachRequest,
  jobs: RunJobs,
  { groups, calls, done, print }: FirstJobsOptions,
): Promise<readonly RunJob[]> {
  const demands: Record<string, JobDemand> = {};
  const runProcess = submittingProcess(run, {
    endedCalls: done + countLaterStarts(run),
    maySubmit: () => true,
    onDemand: (cluster, demand) => {
      demands[cluster] = demand;
    },
  });
  for (const { suffix, clusterRequest } of groups) {
    const kept = { name: run.kept.name + suffix, folder: run.kept.folder, runProcess };
    const provideOptions = { ...clusterRequest, kept, batchSystem: run.batchSystem, isTrial: true };
    await (await provideCluster(provideOptions)).cluster.close();
  }
  if (run.inJob && run.coordinatorOptions !== undefined) await submitCandidate(run, jobs, print);
  await writeJson(progressPath(run), { calls, done, failed: 0, demands } satisfies RunProgress);
  for (const { live, wanted, obstacle } of Object.values(demands)) {
    if (obstacle === null) continue;
    print(`only ${live} of ${wanted} jobs were accepted; the others follow when there is room`);
  }
  return jobs.list().catch(() => []);
}

/** Submits the job that `coordinatorOptions` asks for, which has no worker and only coordinates. */
async function submitCandidate(
  run: DetachRequest,
  jobs: RunJobs,
  print: FirstJobsOptions["print"],
): Promise<void> {
  const { options, coordinatorOptions: jobOptions, coordinatorBytes: memoryBytes = 0 } = run;
  const { partition, walltime, account } = options;
  const clusterRequest = {
    launcher: launcherArgs(run),
    memoryBytes,
    partition,
    walltime,
    account,
    jobOptions,
  };
  const name = await jobs.submitCandidate(clusterRequest);
  const job = (await jobs.list().catch(() => [])).find((one) => one.name === name);
  if (job?.isHopeless || job?.isBlocked)
    throw new NoClusterError(`the coordinator's job can never run: ${job.text}`);
  print(`job ${name} has no worker and may coordinate: 1 core, ${formatBytes(memoryBytes)}`);
}
