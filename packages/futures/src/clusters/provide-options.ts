// The options with which a cluster is requested from a cluster provider.
import type { ScriptJobShape } from "@acme/calls";
import type { Frontend } from "@acme/runtime/text";
import type { AllOptions } from "../known-options.js";
import type { KeptCluster } from "./kept-cluster.js";

/** The resources that one call requires. */
export interface CallNeeds {
  /** Number of CPUs. */
  readonly cpus?: number | undefined;
  /** Memory in bytes, including the worker's own overhead. */
  readonly memoryBytes?: number | undefined;
  /** Number of GPUs, or a share of one such as 0.25. */
  readonly gpus?: number | undefined;
}

/** Options for the batch jobs that a map submits. */
export interface MapJobOptions {
  /**
   * Batch system: `"slurm"`, `"pbs"`, `"sge"`, `"lsf"`, `"moab"`, `"htcondor"`, `"oar"` or the name of a registered
   * provider. Default: SLURM if available, else the local machine.
   */
  readonly batchSystem?: string | undefined;
  /** Whether to run on the nodes of the SLURM allocation that this process is in, and submit no job. */
  readonly allocation?: boolean | undefined;
  /** Time limit of each job, such as `"2:00:00"` or `"90 min"`, or seconds; default: the queue's own. */
  readonly walltime?: string | number | undefined;
  /** Upper limit for retrying calls that hit the walltime in jobs with double the time. */
  readonly maxWalltime?: string | number | undefined;
  /** Account to charge the jobs to. */
  readonly account?: string | undefined;
  /** Shell lines that run in each job before its worker, such as `"module load fsl"`. */
  readonly prologue?: string | readonly string[] | undefined;
  /** Extra job directives, such as `"--constraint=avx512"`. */
  readonly jobOptions?: string | readonly string[] | undefined;
}

/** The request passed to {@link ClusterProvider.start}. */
export interface ProvideOptions extends MapJobOptions {
  /** Resources that each worker must have; undefined for the provider's default. */
  readonly needs?: CallNeeds | undefined;
  /** Number of workers; undefined leaves it to the provider. */
  readonly workers?: number | undefined;
  /** @internal The maximum number of workers, if `workers` is not given. */
  readonly mostWorkers?: number | undefined;
  /** Number of calls to run, and so the most workers that are useful. */
  readonly calls?: number | undefined;
  /** If calls are submitted while the map runs, the number for which the first jobs are requested. */
  readonly firstCalls?: number | undefined;
  /** Partition (queue) to use; ignored by systems that have none. */
  readonly partition?: string | undefined;
  /** Memory of one worker, such as `"8 GB"`. */
  readonly memPerWorker?: string | number | undefined;
  /** Name or address of this machine, as workers on others know it. */
  readonly host?: string | undefined;
  /** Network interface between the machines, such as `"ib0"`. */
  readonly interface?: string | undefined;
  /** Seconds to wait for the first worker; undefined waits as long as its job is pending. */
  readonly setupTimeout?: number | undefined;
  /** Whether to prompt on a terminal when workers are late. */
  readonly interactive?: boolean | undefined;
  /** Estimates a worker's memory need by running a few calls locally, if that is possible. */
  readonly estimateMemory?: (() => Promise<number | undefined>) | undefined;
  /** The default job name: the mapped function's name. The user or the configuration can override it. */
  readonly jobName?: string | undefined;
  /** @internal Set if the calls run a batch script, whose directives in `jobOptions` describe the jobs. */
  readonly script?: ScriptJobShape | undefined;
  /** @internal The number of MPI processes that share the CPUs of a call. */
  readonly ranks?: number | undefined;
  /** @internal */
  readonly kept?: KeptCluster | undefined;
  /** @internal Memory to add to each job's request, which its workers may not use. */
  readonly coordinatorBytes?: number | undefined;
  /** Whether the cluster will be closed immediately, so that its jobs need not be waited for. */
  readonly isTrial?: boolean | undefined;
  /**
   * @internal Whether the map has other clusters too. If so, the provider does not wait for a worker, and
   * `workers: 0` submits no job.
   */
  readonly isOneOfSeveral?: boolean | undefined;
  /** @internal Records, for all clusters of a map, that the jobs' start time or dependency has been reached. */
  readonly delayedStart?: { hasCome: boolean } | undefined;
  /** @internal Whether calls differ in size. If so, `needs` describes the largest call. */
  readonly callsDiffer?: boolean | undefined;
  /** @internal Whether calls continue from their checkpoints, and so may outlast their jobs. */
  readonly continuesCalls?: boolean | undefined;
  /** @internal For errors: the calls that `needs` come from, such as `row 4 (64 GB)`. */
  readonly neededBy?: string | undefined;
  /** @internal The request for a provider without batch jobs, whose one cluster has to run calls of all sizes. */
  readonly singleClusterRequest?: ProvideOptions | undefined;
  /** @internal How messages spell the options that they name. */
  readonly optionStyle?: Frontend;
  /** Whether to suppress startup messages. */
  readonly isQuiet?: boolean | undefined;
  /** Aborts the start of the cluster. */
  readonly signal?: AbortSignal | undefined;
}

export const provideNames = Object.keys({
  needs: true,
  batchSystem: true,
  allocation: true,
  jobName: true,
  script: true,
  ranks: true,
  walltime: true,
  maxWalltime: true,
  kept: true,
  coordinatorBytes: true,
  isTrial: true,
  account: true,
  prologue: true,
  jobOptions: true,
  workers: true,
  mostWorkers: true,
  calls: true,
  firstCalls: true,
  partition: true,
  memPerWorker: true,
  host: true,
  interface: true,
  setupTimeout: true,
  interactive: true,
  estimateMemory: true,
  isOneOfSeveral: true,
  delayedStart: true,
  callsDiffer: true,
  continuesCalls: true,
  neededBy: true,
  singleClusterRequest: true,
  optionStyle: true,
  isQuiet: true,
  signal: true,
} satisfies AllOptions<ProvideOptions>);

/** @internal How many calls run on one GPU. The tolerance keeps 1 / (1 / 93) from being 92. */
export const callsPerGpu = (gpus = 1): number => Math.max(1, Math.floor(1 / (gpus || 1) + 1e-9));
