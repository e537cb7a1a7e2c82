// `sizeJobs` computes the size and number of the SLURM jobs for a `Setup` (the options of a setup function or a
// map), and the message that describes them to the user. Normally each job asks for what its workers need
// (`sizeAsRequested`). If SLURM gives each of a map's jobs a whole node anyway, the node is filled with workers
// (`sizeForWholeNodes`).
import { pluralize } from "@acme/runtime/text";
import type { JobQueueOptions } from "../cluster-options.js";
import { directedMib, lastValue, requestedGpus } from "../drivers/slurm/sbatch-options.js";
import { eachText } from "./gpu-shares.js";
import { siteLimits } from "./limits.js";
import {
  coordinatorText,
  type JobRequest,
  memoryLimitMib,
  type PartitionLimits,
  parseMemory,
  requiredCores,
  resolveRequest,
  withCoordinator,
} from "./memory-request.js";
import { nodesMatching, type SlurmNode } from "./partitions/nodes.js";
import { type Demand, fillNodes } from "./partitions/whole-nodes.js";
import { requestWarnings } from "./request-warnings.js";
import { memoryOptions, type Setup } from "./setup-options.js";

export interface JobSize {
  readonly options: JobQueueOptions & { readonly nWorkers: number };
  /** A description of the request, which follows "asking for". */
  readonly text: string;
  readonly warnings: readonly string[];
}

export interface SizingContext extends PartitionLimits {
  /** The partition's nodes if each job gets a whole node, and otherwise empty. */
  readonly wholeNodes: readonly SlurmNode[];
  readonly memFromQos?: boolean | undefined;
  /** Whether the site's configuration omits `--mem` from job scripts. */
  readonly skipsMemory: boolean;
  /** Whether SLURM kills a whole job when one of its processes runs out of memory (`OOMKillStep`). */
  readonly endsJobsOnOom?: boolean;
  /** Whether the partition or the cluster sets `DefCpuPerGPU` or `DefMemPerGPU`. */
  readonly hasGpuDefaults?: boolean;
  /** True if the jobs may go to another partition than the one that sizes them. */
  readonly isGuess?: boolean | undefined;
}

export const partitionText = ({ partition, isGuess }: SizingContext): string =>
  isGuess ? "" : ` in ${partition.name}`;

/** Returns the part of a job's request that is known before its partition, for asking SLURM where the job would go. */
export function workerRequest(setup: Setup): JobQueueOptions {
  const memoryMib = parseMemory(setup.memPerWorker);
  const cores = Math.max(setup.coresPerWorker ?? 1, setup.processes);
  const jobMib = memoryMib && memoryMib + (setup.coordinatorMib ?? 0);
  return {
    ...memoryOptions(memoryMib, jobMib),
    cores,
    processes: 1,
    ...mpiTaskOptions(setup, cores),
  };
}

/** @throws JobOptionError */
export function sizeJobs(setup: Setup, context: SizingContext): JobSize {
  const request = resolveRequest({ ...setup, memFromQos: context.memFromQos }, context);
  const { warnings } = request;
  const { demand, cluster } = setup;
  if (demand === undefined || context.wholeNodes.length === 0) {
    const size = sizeAsRequested(setup, request, context);
    return { ...size, warnings: [...warnings, ...size.warnings] };
  }
  // If only a raw directive requests GPUs, we do not know how many calls can share them.
  const hasRawGpuRequest =
    !cluster.gpus && Boolean(requestedGpus(cluster.jobExtraDirectives ?? []));
  const wholeNodeSize = hasRawGpuRequest
    ? undefined
    : sizeForWholeNodes(setup, demand, request, context);
  if (wholeNodeSize !== undefined) return { ...wholeNodeSize, warnings };
  const nWorkers = Math.min(setup.nWorkers, demand.workers ?? siteLimits.defaultMaxNodes);
  const advice = hasRawGpuRequest
    ? ": give the GPUs per call instead of a job option to fill it"
    : "";
  return {
    ...sizeAsRequested({ ...setup, nWorkers }, request, context),
    warnings: [...warnings, `each worker takes a whole node${advice}`],
  };
}

function sizeAsRequested(setup: Setup, request: JobRequest, context: SizingContext) {
  const { nWorkers, processes, coordinatorMib = 0 } = setup;
  const cores = Math.max(request.cores, processes);
  const directiveMib = directedMib(setup.cluster.jobExtraDirectives ?? [], cores);
  const setsMemory = directiveMib === undefined && !context.skipsMemory;
  // Limit a worker to the memory that the directives request, unless the user has set `memPerWorker`.
  const memoryMib = (setup.memPerWorker === "auto" && directiveMib) || request.memoryMib;
  const extraMib = setsMemory ? coordinatorMib : 0;
  const { jobMib, addedMib } = withCoordinator({ memoryMib, cores }, extraMib, context);
  // Extra cores that are requested only to get enough memory must not run additional calls.
  const slots = setup.isForOneCall
    ? { cores: setup.coresPerWorker ?? 1, jobCpu: cores }
    : { cores };
  const each = eachText(setup.isForOneCall ? processes : 1);
  const workerSizeText = `${workerText(cores, memoryMib, setup)} ${each}${coordinatorText(coordinatorMib, addedMib)}`;
  const job = { cores, gpus: setup.cluster.gpus ?? 0, memoryMib: setsMemory ? memoryMib : null };
  return {
    options: {
      ...memoryOptions(memoryMib, jobMib),
      ...slots,
      ...mpiTaskOptions(setup, cores),
      processes,
      nWorkers,
    },
    text: `${pluralize(nWorkers, "worker")}${partitionText(context)}: ${workerSizeText}`,
    warnings: requestWarnings(setup, job, context),
  };
}

/** Requests one task for each MPI rank, if the job's cores can be divided among them. */
function mpiTaskOptions({ ranks = 1, cluster }: Setup, cores: number): JobQueueOptions {
  const { jobExtraDirectives: directives = [] } = cluster;
  const hasTasks = directives.some((line) => /(?:^|\s)(?:--ntasks|-n)/.test(line));
  if (ranks === 1 || cores % ranks !== 0 || hasTasks) return {};
  return {
    jobExtraDirectives: [`--ntasks=${ranks}`, `--cpus-per-task=${cores / ranks}`, ...directives],
  };
}

/** Fills whole nodes with workers of the usual size. Returns undefined if no known node fits a worker. */
function sizeForWholeNodes(
  setup: Setup,
  demand: Demand,
  request: JobRequest,
  context: SizingContext,
) {
  const { coordinatorMib = 0, marginMib } = setup;
  const { gpus = 0, jobExtraDirectives: directives = [] } = setup.cluster;
  const cores = setup.isForOneCall ? (setup.coresPerWorker ?? 1) : request.cores;
  const requestedMib = setup.memPerWorker === "auto" ? null : request.memoryMib;
  const worker = { cores, gpus, memoryMib: requestedMib ?? siteLimits.leastWorkerMib };
  const allowed = nodesMatching(context.wholeNodes, lastValue(directives, ["--constraint", "-C"]));
  const nodes = allowed.map((node) => {
    const limit =
      directedMib(directives, node.cpus) || (memoryLimitMib(node.cpus, context) ?? Infinity);
    const memoryMib = Math.min(node.memoryMib, limit) - marginMib - coordinatorMib;
    return { ...node, memoryMib, gpus: Math.min(node.gpus, requestedGpus(directives) ?? Infinity) };
  });
  // Workers that share a GPU are sized and placed as one.
  const sharing = setup.processes;
  const inGroups = (count: number | undefined) => count && Math.ceil(count / sharing);
  const groups = { workers: inGroups(demand.workers), calls: inGroups(demand.calls) };
  const filling = fillNodes(nodes, worker, groups);
  if (filling === undefined) return undefined;
  const { workers, smallest } = filling;
  // The default memory is per CPU, so scale it by the number of hardware threads per core.
  const defaultMib = ((request.memoryMib ?? Infinity) * smallest.cpus) / smallest.cores;
  const workerMib = requestedMib ?? Math.floor(Math.min(defaultMib, smallest.memoryMib / workers));
  const jobMib = workers * workerMib + coordinatorMib;
  const options = {
    ...memoryOptions(workers * workerMib, jobMib),
    cores: workers * cores,
    jobCpu: Math.max(workers * cores, requiredCores(jobMib, context)),
    allocatedCpus: smallest.cpus,
    ...(gpus > 0 && { gpus: workers * gpus }),
    // One call's OOM must not kill the node's other workers. Releases without `OOMKillStep` reject this
    // option.
    ...(context.endsJobsOnOom && { jobExtraDirectives: ["--oom-kill-step=0", ...directives] }),
    processes: workers * sharing,
    nWorkers: filling.nodes * workers * sharing,
  };
  const location = `${pluralize(filling.nodes, "whole node")}${partitionText(context)}`;
  const workerSizeText = `${workerText(cores, workerMib, setup)} ${eachText(sharing)}`;
  const reserveText =
    coordinatorMib === 0 ? "" : `, leaving ${coordinatorMib} MiB for the coordinator`;
  return {
    options,
    text: `${location}, with ${pluralize(workers * sharing, "worker")} per node: ${workerSizeText}${reserveText}`,
  };
}

function workerText(cores: number, memoryMib: number | null, { cluster }: Setup): string {
  const memory = memoryMib === null ? "" : `, ${memoryMib} MiB`;
  const gpus = cluster.gpus ? `, ${pluralize(cluster.gpus, "GPU")}` : "";
  return `${pluralize(cores, "core")}${memory}${gpus}`;
}
