// Public API of this package: clusters whose workers are jobs of a batch system. Nothing else is
// reachable from outside. Whoever imports it gets maps that find SLURM by themselves.
import { registerClusterProvider } from "@acme/client";
import { allocationProvider } from "./allocation/allocation-provider.js";
import { continueCluster, isRecorded, type KeptSystem } from "./detached/kept-cluster.js";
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
  const system = provider.name as KeptSystem;
  registerClusterProvider({
    ...provider,
    isAvailable: (wish) => isRecorded(wish) || provider.isAvailable(wish),
    start(wish) {
      if (isRecorded(wish)) return continueCluster(system, wish);
      // Checked now, and not when the first call has been killed.
      readWalltime(
        { name: "maxWalltime", value: wish.maxWalltime ?? null },
        drivers[system].timeForm,
      );
      return provider.start({ ...wish, coordinatorBytes: wish.kept?.keeper?.coordinatorBytes });
    },
    detaching: { module: import.meta.url, jobsOf: (run) => new BatchRunJobs(system, run) },
  });
}
// Asked before SLURM, which would submit jobs.
registerClusterProvider(allocationProvider);
// Asked first: who hands a program to Spark wants it to compute there.
registerClusterProvider(sparkProvider);
