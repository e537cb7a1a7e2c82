// `resolveRequest` computes the memory and cores that one SLURM job requests: the user's values within the
// partition's limits, or a fair share of a node by default. `withCoordinator` then adds memory for the coordinator
// of a detached run. The other exports parse sizes, look up single limits and word the messages.

import { parseBytes } from "@acme/config";
import { pluralize, type Spelling } from "@acme/runtime/text";
import { JobOptionError } from "../errors.js";
import { parseOption } from "../options/settings.js";
import type { AccountingLimits } from "./partitions/accounting-limits.js";
import type { Partition } from "./partitions/partitions.js";

export const mib = 1024 ** 2;

/** The memory that the user requested for one call, excluding the worker's own overhead. */
export interface CallMemory {
  readonly memoryMib: number;
  /** Formats option names in advice for the user's interface: code or command line. */
  readonly spell: Spelling;
}

/** Formats advice such as `--mem-per-call 1700MiB or less`. */
export function atMostText(callMib: number, spell: Spelling): string {
  const size = `${callMib}MiB`;
  return `${spell(`memPerCall: "${size}"`, `--mem-per-call ${size}`)} or less`;
}

export interface MemoryRequestOptions {
  /** A size, or `"auto"` to derive it from the partition. */
  readonly memPerWorker: string | number;
  /** If null, the number of cores is derived from the memory. */
  readonly coresPerWorker: number | null;
  /** Whether a single call needs this memory. If so, cores are added as necessary and it is never reduced. */
  readonly isForOneCall?: boolean;
  /** Set for a map that specifies its memory per call. */
  readonly call?: CallMemory | undefined;
  /** A safety margin below the memory limit, for processes other than the worker. */
  readonly marginMib: number;
  /** Whether the site intends the memory limit of a partition's QOS as the default job size. */
  readonly memFromQos?: boolean | undefined;
}

export interface JobRequest {
  /** Null if no size is known, in which case no memory is requested. */
  readonly memoryMib: number | null;
  readonly cores: number;
  readonly warnings: readonly string[];
}

/** The limits of one partition. Those of its QOS take precedence over its own. */
export interface PartitionLimits {
  readonly partition: Partition;
  readonly qosMemoryMib: number | null;
  /** The cluster-wide `MaxMemPerCPU`, which applies to partitions without their own memory limit. */
  readonly clusterMemPerCpuMib?: number | null;
  readonly accounting?: AccountingLimits;
}

/** The memory per core above which SLURM gives a job more cores; null if there is no such limit. */
export function memoryPerCoreLimit(limits: PartitionLimits): number | null {
  const { maxMemPerCpuMib, maxMemPerNodeMib } = limits.partition;
  return maxMemPerCpuMib ?? (maxMemPerNodeMib === null ? limits.clusterMemPerCpuMib : null) ?? null;
}

/** A smaller `DefMemPerCPU` is probably not deliberate, and is raised to this value. */
const minMemPerCpuMib = 1000;

/** @throws JobOptionError */
export function resolveRequest(options: MemoryRequestOptions, limits: PartitionLimits): JobRequest {
  const requested = parseMemory(options.memPerWorker);
  const memoryMib = requested ?? withinAccounting(defaultMemoryMib(options, limits), limits);
  const minCores =
    options.isForOneCall && requested !== null
      ? requiredCores(requested + options.marginMib, limits)
      : 1;
  const cores = Math.max(minCores, options.coresPerWorker ?? coresFor(memoryMib, limits));
  const limit = memoryLimitMib(cores, limits);
  const maxMib = limit === null ? null : Math.max(1, limit - options.marginMib);
  if (memoryMib === null || maxMib === null || memoryMib <= maxMib) {
    return { memoryMib, cores, warnings: [] };
  }
  const location = `partition ${limits.partition.name}`;
  if (options.isForOneCall && requested !== null) {
    const reason = `a call and its worker need ${memoryMib} MiB, and a job in ${location} can have ${maxMib} MiB`;
    const { call } = options;
    const maxCallMib = maxMib - memoryMib + (call?.memoryMib ?? 0);
    const fittingHint =
      call && maxCallMib > 0 ? ` (${atMostText(maxCallMib, call.spell)} fits)` : "";
    throw new JobOptionError(
      "partition",
      `${reason}: ask for less, or name another partition${fittingHint}`,
    );
  }
  const warning = `${location} does not allow ${memoryMib} MiB for ${pluralize(cores, "core")}: using ${maxMib} MiB`;
  return { memoryMib: maxMib, cores, warnings: requested === null ? [] : [warning] };
}

/**
 * Adds memory for a detached run's coordinator to a request, as far as the limits allow without more cores.
 *
 * @returns the total and the added memory. `jobMib` is null if no memory is requested.
 */
export function withCoordinator(
  { memoryMib, cores }: Pick<JobRequest, "memoryMib" | "cores">,
  coordinatorMib: number,
  limits: PartitionLimits,
): { readonly jobMib: number | null; readonly addedMib: number } {
  const baseMib = memoryMib ?? limits.partition.defMemPerNodeMib;
  if (baseMib === null) return { jobMib: null, addedMib: 0 };
  const perCore = memoryPerCoreLimit(limits) ?? Infinity;
  const maxMib = Math.min(
    memoryLimitMib(cores, limits) ?? Infinity,
    perCore * Math.max(cores, Math.ceil(baseMib / perCore)),
    limits.accounting?.memoryMib?.amount ?? Infinity,
  );
  const addedMib = Math.max(0, Math.min(coordinatorMib, maxMib - baseMib));
  return { jobMib: addedMib === 0 ? memoryMib : baseMib + addedMib, addedMib };
}

/** Describes the coordinator's memory, for the end of the "asking for" message. */
export function coordinatorText(wantedMib: number, addedMib: number): string {
  if (wantedMib === 0) return "";
  if (addedMib === 0) return `; the coordinator's ${wantedMib} MiB could not be added`;
  const shortfallNote =
    addedMib < wantedMib ? ` (it needs ${wantedMib} MiB, but no more is allowed)` : "";
  return `, plus ${addedMib} MiB for the coordinator${shortfallNote}`;
}

/** Memory in MiB, rounded up; null for `"auto"`. @throws JobOptionError */
export function parseMemory(value: string | number): number | null {
  if (value === "auto") return null;
  const bytes = parseOption("memPerWorker", () => parseBytes(value));
  if (bytes > 0) return Math.ceil(bytes / mib);
  throw new JobOptionError("memPerWorker", "a worker's memory must be above 0");
}

/** Returns the maximum memory in MiB for a job with this many cores, or null if unknown. */
export function memoryLimitMib(cores: number, limits: PartitionLimits): number | null {
  const { partition, qosMemoryMib } = limits;
  const perCore = partition.maxMemPerCpuMib;
  const knownLimits = [
    qosMemoryMib ?? (perCore === null ? null : perCore * cores),
    partition.maxMemPerNodeMib,
    partition.nodeMemoryMib,
  ].filter((limit) => limit !== null);
  return knownLimits.length === 0 ? null : Math.min(...knownLimits);
}

// Returns a worker's default memory. Per-node and per-job limits are too large for that, unless
// `memFromQos` is set.
function defaultMemoryMib(
  options: MemoryRequestOptions,
  { partition, qosMemoryMib }: PartitionLimits,
): number | null {
  const cores = options.coresPerWorker ?? 1;
  const perCore = partition.maxMemPerCpuMib ?? perCoreMib(partition);
  const siteDefaultMib = options.memFromQos ? qosMemoryMib : null;
  const share = siteDefaultMib ?? (perCore === null ? null : Math.floor(perCore * cores));
  return share === null ? null : Math.max(1, share - options.marginMib);
}

/** Caps the default memory at the accounting limit, so that a default never gets a job rejected. */
const withinAccounting = (shareMib: number | null, { accounting }: PartitionLimits) =>
  shareMib && Math.min(shareMib, accounting?.memoryMib?.amount ?? Infinity);

function perCoreMib({ defMemPerCpuMib, nodeMemoryMib, nodeCpus }: Partition): number | null {
  if (defMemPerCpuMib !== null) return Math.max(minMemPerCpuMib, defMemPerCpuMib);
  return nodeMemoryMib === null || nodeCpus === null ? null : nodeMemoryMib / nodeCpus;
}

// Returns the number of cores that correspond to this much memory, so that none is left idle.
function coresFor(memoryMib: number | null, limits: PartitionLimits): number {
  const perCore = perCoreMib(limits.partition);
  if (memoryMib === null || perCore === null) return 1;
  const coresForMemory = Math.min(
    Math.floor(memoryMib / perCore),
    limits.partition.nodeCpus ?? Infinity,
  );
  return Math.max(coresForMemory, requiredCores(memoryMib, limits));
}

/** Returns the minimum number of cores that `MaxMemPerCPU` requires for this much memory. */
export function requiredCores(
  memoryMib: number,
  { partition, qosMemoryMib }: PartitionLimits,
): number {
  const { maxMemPerCpuMib, nodeCpus } = partition;
  if (maxMemPerCpuMib === null || qosMemoryMib !== null) return 1;
  return Math.min(Math.ceil(memoryMib / maxMemPerCpuMib), nodeCpus ?? Infinity);
}
