// Defines a map's resource and cluster options (`MapClusterOptions`). `taskResources` converts them to task options,
// and `toClusterRequest` to a request for a cluster. `clusterNotes` tells the user which of them have no effect.
import { InProcessCluster, LocalCluster } from "@acme/cluster";
import { parseBytes } from "@acme/config";
import type {
  CallNeeds,
  ClusterHandle,
  MapJobOptions,
  ProvideOptions,
  TaskOptions,
} from "@acme/futures";
import { workerOverheadBytes } from "@acme/futures";
import { ArgumentError } from "@acme/protocol";
import { computeOptionNames, type Frontend, spellingFor } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";

/**
 * Resource requirements of a map's calls, and options of the cluster that is started for it.
 *
 * @example
 * ```ts
 * await map.compute({ cpusPerCall: 4, memPerCall: "8 GB", walltime: "2:00:00", prologue: "module load fsl" });
 * ```
 */
export interface MapClusterOptions extends MapJobOptions {
  /** Number of CPUs per call. Sets `slots`, `OMP_NUM_THREADS` and similar variables. */
  readonly cpusPerCall?: number | undefined;
  /** Memory per call, in bytes or such as `"8 GB"`. Sets `memoryBytes`. */
  readonly memPerCall?: string | number | undefined;
  /** Upper limit for retrying out-of-memory calls in batch jobs with double the memory. */
  readonly maxMem?: string | number | undefined;
  /** GPUs per call, or a share of one such as 0.25. Sets `resources.GPU` and the call's `CUDA_VISIBLE_DEVICES`. */
  readonly gpusPerCall?: number | undefined;
  /**
   * Number of workers to start; locally, each runs one call at a time. Default: one per core locally; on a batch system
   * one per call, up to 100.
   */
  readonly nWorkers?: number | undefined;
  /** Whether to start a local cluster even if SLURM or a current client is available. */
  readonly local?: boolean | undefined;
  /** Partition (queue) to submit the jobs to; `"auto"` picks the smallest that fits. */
  readonly partition?: string | undefined;
  /** Memory per worker, shared by its calls, such as `"8 GB"`. */
  readonly memPerWorker?: string | number | undefined;
  /** Seconds to wait for the first worker to start. */
  readonly setupTimeout?: number | undefined;
}

/** The cluster options, together with the other map options that affect the cluster. */
export interface ResourceOptions
  extends MapClusterOptions,
    Pick<TaskOptions, "slots" | "memoryBytes" | "resources"> {
  readonly parallelism?: number | undefined;
  readonly interactive?: boolean | undefined;
  readonly progress?: boolean | undefined;
  readonly advice?: Frontend;
}

/** @throws ArgumentError */
export function rejectConflicts(options: MapClusterOptions): void {
  const pairs = [
    ["memPerCall", "memPerWorker"],
    ["batchSystem", "local"],
    ["allocation", "local"],
    ["allocation", "batchSystem"],
  ] as const;
  for (const [one, other] of pairs) {
    if (!options[one] || !options[other]) continue;
    throw new ArgumentError(
      (spell) => `${spell(one)} and ${spell(other)} contradict each other: leave one out`,
    );
  }
}

/** Converts a call's resource requirements to task options. */
export function taskResources(options: ResourceOptions) {
  const { cpusPerCall, memPerCall, gpusPerCall, resources } = options;
  // A task that asks for 0 GPUs would still wait for a worker that has the resource.
  const { GPU, ...otherResources } = resources ?? {};
  const withGpus: ResourceOptions["resources"] = gpusPerCall
    ? { ...otherResources, GPU: gpusPerCall }
    : otherResources;
  return {
    slots: cpusPerCall ?? options.slots,
    memoryBytes: memPerCall === undefined ? options.memoryBytes : parseBytes(memPerCall),
    resources: gpusPerCall === undefined ? resources : withGpus,
  } satisfies TaskOptions;
}

/** Returns the resources that a worker needs to run one call, or undefined if there are no requirements. */
function callNeeds(options: ResourceOptions): CallNeeds | undefined {
  const { slots, memoryBytes, resources } = taskResources(options);
  // If the user set the worker size, assume that it already allows for `slots` and `memoryBytes`.
  const hasWorkerSize = options.memPerWorker !== undefined;
  const gpus = resources?.GPU ?? 0;
  const needs = definedOnly({
    cpus: hasWorkerSize ? options.cpusPerCall : slots,
    memoryBytes: hasWorkerSize || !memoryBytes ? undefined : memoryBytes + workerOverheadBytes,
    gpus: (gpus < 1 ? gpus : Math.ceil(gpus)) || undefined,
  });
  return Object.keys(needs).length === 0 ? undefined : needs;
}

/** Describes the cluster that a map should start for the given number of calls. */
export function toClusterRequest(
  options: ResourceOptions,
  calls: number,
  estimateMemory: ProvideOptions["estimateMemory"],
): ProvideOptions {
  const { nWorkers: workers, partition, memPerWorker, setupTimeout, interactive } = options;
  const { batchSystem, allocation, walltime, maxWalltime, account, prologue, jobOptions } = options;
  return {
    workers,
    calls,
    partition,
    memPerWorker,
    needs: callNeeds(options),
    estimateMemory,
    batchSystem,
    allocation,
    walltime,
    maxWalltime,
    account,
    prologue,
    jobOptions,
    setupTimeout,
    interactive,
    optionStyle: options.advice,
    isQuiet: options.progress === false,
  };
}

/**
 * Options that are reported as ignored on a local cluster. `partition` is ignored silently, so that the
 * same script runs anywhere.
 */
const jobOptionNames = computeOptionNames(
  ({ scope }) => scope === "jobs" || scope === "submission",
).filter((name) => name !== "partition");

/** Options for the jobs that a map submits. They have no effect inside an allocation. */
export const submissionOptionNames = computeOptionNames(({ scope }) => scope === "submission");

/** Options for a cluster that the map starts itself. */
export const ownedClusterOptions = computeOptionNames(({ scope }) => scope !== undefined);

/**
 * Returns messages about options that this cluster ignores, or whose effect may surprise the user.
 *
 * @param existingCluster - a description of the existing cluster; undefined if the map started the cluster
 */
export function clusterNotes(
  options: ResourceOptions,
  cluster: ClusterHandle | undefined,
  existingCluster?: string,
): string[] {
  const spell = spellingFor(options.advice);
  const ignoredNotes = (names: readonly string[], reason: string) => {
    const givenNames = names
      .filter((name) => Reflect.get(options, name) !== undefined)
      .map((name) => spell(name));
    return givenNames.length === 0 ? [] : [`ignored, since ${reason}: ${givenNames.join(", ")}`];
  };
  if (existingCluster !== undefined)
    return ignoredNotes(ownedClusterOptions, `${existingCluster} has its workers already`);
  const isLocal = cluster instanceof LocalCluster || cluster instanceof InProcessCluster;
  const notes = isLocal ? ignoredNotes(jobOptionNames, "there are no batch jobs") : [];
  if (options.allocation)
    notes.push(...ignoredNotes(submissionOptionNames, "the map submits no jobs"));
  const customResources = Object.keys(options.resources ?? {}).filter((name) => name !== "GPU");
  if (customResources.length > 0) {
    notes.push(
      `the calls wait for workers with ${customResources.join(", ")}, which those that a map starts have only if ` +
        "the configuration says so: otherwise start a cluster with these resources, and give its client",
    );
  }
  const { memPerWorker = "auto", parallelism = Number.POSITIVE_INFINITY } = options;
  const callsPerWorker = Math.floor(
    (cluster?.threadsPerWorker ?? 1) / (taskResources(options).slots ?? 1),
  );
  const concurrentCalls = Math.min(callsPerWorker, parallelism);
  if (!memPerWorker || memPerWorker === "auto" || concurrentCalls < 2) return notes;
  return [
    ...notes,
    `${concurrentCalls} calls run at once on each worker and share its ${spell("memPerWorker")} ${memPerWorker}; ` +
      `${spell("memPerCall")} gives each call that much`,
  ];
}
