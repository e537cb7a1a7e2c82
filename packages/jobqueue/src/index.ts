// The public API of this package: clusters whose workers are batch jobs. Importing it also registers the
// providers through which maps detect batch systems automatically.
import { registerClusterProvider } from "@acme/futures";
import { allocationProvider } from "./allocation/allocation-provider.js";
import { continueCluster, type DetachableSystem, isRecorded } from "./detached/kept-cluster.js";
import { BatchRunJobs } from "./detached/run-jobs.js";
import { drivers } from "./drivers/drivers.js";
import { readWalltime } from "./options/walltime.js";
import { batchProviders } from "./sites/batch-providers.js";
import { slurmProvider } from "./sites/slurm-provider.js";
import { sparkProvider } from "./spark/spark-provider.js";

export { attachCluster } from "./attach-cluster.js";
export {
  HTCondorCluster,
  LocalJobCluster,
  LSFCluster,
  MoabCluster,
  OARCluster,
  PBSCluster,
  SGECluster,
  SLURMCluster,
} from "./batch-clusters.js";
export type { Adaptive, AdaptOptions, JobQueueOptions, ScaleTarget } from "./cluster-options.js";

export type { JobReport } from "./core/index.js";
export { explainPermanentReason } from "./drivers/slurm/squeue.js";
export {
  AllocationError,
  BatchOutputError,
  ClusterClosedError,
  CommandError,
  DetachError,
  JobClusterError,
  JobOptionError,
  NotUnderSrunError,
  RunnerTimeoutError,
  SchedulerAwayError,
  SchedulerJobError,
  SubmitError,
  WorkersNotStartedError,
  WorldTooSmallError,
} from "./errors.js";
export {
  JobQueueCluster,
  type JobQueueEvents,
  type LogsOptions,
  type WaitForWorkersOptions,
} from "./job-queue-cluster.js";
export type { JobOptions } from "./options/job-options.js";
export { cancelJobs, homeOfJobs, type QueuedJobs, queuedJobs } from "./queued-jobs.js";
export { type RunnerMain, SLURMRunner } from "./runner/slurm-runner.js";
export type { RunnerOptions, RunnerWorld } from "./runner/world.js";
export type { ClusterContact } from "./scheduler/detached-file.js";
export type { SchedulerInJob, SchedulerOption } from "./scheduler/scheduler-option.js";
export type { ClusterEvent } from "./shell/event-queue.js";
export {
  bicClusterSetup,
  type ClusterSetup,
  defineSite,
  esiClusterSetup,
  slurmClusterSetup,
} from "./sites/define-site.js";
export type { SetupOptions } from "./sites/setup-options.js";
export type { Site } from "./sites/site.js";
export { SparkStartError } from "./spark/errors.js";
export { sparkLauncherPath } from "./spark/launch-spark.js";
export { SparkCluster } from "./spark/spark-cluster.js";
export type { SparkOptions } from "./spark/spark-options.js";

for (const provider of [...batchProviders, slurmProvider]) {
  const system = provider.name as DetachableSystem;
  registerClusterProvider({
    ...provider,
    isAvailable: (request) => isRecorded(request) || provider.isAvailable(request),
    start(request) {
      if (isRecorded(request)) return continueCluster(system, request);
      // Validate `maxWalltime` now, rather than when a call first hits the time limit.
      readWalltime(
        { name: "maxWalltime", value: request.maxWalltime ?? null },
        drivers[system].timeForm,
      );
      return provider.start({
        ...request,
        coordinatorBytes: request.kept?.runProcess?.coordinatorBytes,
      });
    },
    detaching: { module: import.meta.url, jobsOf: (run) => new BatchRunJobs(system, run) },
  });
}
// Later providers are tried first. This one must precede SLURM's, which would submit new jobs.
registerClusterProvider(allocationProvider);
// Spark is tried first of all, since a program submitted to Spark should compute there.
registerClusterProvider(sparkProvider);
