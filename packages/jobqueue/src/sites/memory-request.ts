// How much memory and how many cores one job asks for: the user's wish within the partition's
// limits, and a good share where nothing is wished. Must not know where the limits come from.

import { parseBytes } from "@acme/config";
import { counted, type Spelling } from "@acme/runtime/text";
import { JobOptionError } from "../errors.js";
import { parseOption } from "../options/settings.js";
import type { AccountingLimits } from "./accounting-limits.js";
import type { Partition } from "./partitions.js";

export const mib = 1024 ** 2;

/** The user's own request for the memory of a call, without what its worker needs. */
export interface CallMemory {
  readonly memoryMib: number;
  /** For advice that names the option. */
  readonly spell: Spelling;
}

/** Such as `--mem-per-call 1700MiB or less`. */
export function atMostText(callMib: number, spell: Spelling): string {
  const size = `${callMib}MiB`;
  return `${spell(`memPerCall: "${size}"`, `--mem-per-call ${size}`)} or less`;
}

export interface RequestWish {
  /** `"auto"`: as much as the partition has for a worker. */
  readonly memPerWorker: string | number;
  /** Null: as many as go with the memory. */
  readonly coresPerWorker: number | null;
  /** The memory is what one call needs: the job gets more cores for it, and never less of it. */
  readonly isForOneCall?: boolean;
  /** Of a map whose calls have said how much memory they need. */
  readonly call?: CallMemory | undefined;
  /** What is left of a limit for all that is not the worker itself. */
  readonly cushionMib: number;
  /** The site means the limit of a partition's quality of service as the size of a job. */
  readonly memFromQos?: boolean | undefined;
}

export interface JobRequest {
  /** Null: nothing is known, so nothing is asked for. */
  readonly memoryMib: number | null;
  readonly cores: number;
  /** What the user should know. */
  readonly warnings: readonly string[];
}

/** Limits of one partition; the quality of service counts before the partition's own. */
export interface PartitionLimits {
  readonly partition: Partition;
  readonly qosMemoryMib: number | null;
  /** `MaxMemPerCPU` of the whole cluster, which counts for partitions without a memory limit of their own. */
  readonly clusterMemPerCpuMib?: number | null;
  readonly accounting?: AccountingLimits;
}

/** The memory per core above which SLURM gives a job more cores; null if there is no such limit. */
export function memoryPerCoreLimit(limits: PartitionLimits): number | null {
  const { maxMemPerCpuMib, maxMemPerNodeMib } = limits.partition;
  return maxMemPerCpuMib ?? (maxMemPerNodeMib === null ? limits.clusterMemPerCpuMib : null) ?? null;
}

/** Less per core is a default that nobody has thought about. */
const leastMemPerCpuMib = 1000;

/** @throws JobOptionError */
export function resolveRequest(wish: RequestWish, limits: PartitionLimits): JobRequest {
  const wished = parseMemory(wish.memPerWorker);
  const memoryMib = wished ?? withinAccounting(shareOf(wish, limits), limits);
  const forced =
    wish.isForOneCall && wished !== null ? forcedCores(wished + wish.cushionMib, limits) : 1;
  const cores = Math.max(forced, wish.coresPerWorker ?? coresFor(memoryMib, limits));
  const limit = limitFor(cores, limits);
  const most = limit === null ? null : Math.max(1, limit - wish.cushionMib);
  if (memoryMib === null || most === null || memoryMib <= most) {
    return { memoryMib, cores, warnings: [] };
  }
  const where = `partition ${limits.partition.name}`;
  if (wish.isForOneCall && wished !== null) {
    const why = `a call and its worker need ${memoryMib} MiB, and a job in ${where} can have ${most} MiB`;
    const { call } = wish;
    const mostForCall = most - memoryMib + (call?.memoryMib ?? 0);
    const less = call && mostForCall > 0 ? ` (${atMostText(mostForCall, call.spell)} fits)` : "";
    throw new JobOptionError("partition", `${why}: ask for less, or name another partition${less}`);
  }
  const warning = `${where} does not allow ${memoryMib} MiB for ${counted(cores, "core")}: using ${most} MiB`;
  return { memoryMib: most, cores, warnings: wished === null ? [] : [warning] };
}

/**
 * The request with room for the coordinator of a detached run, as far as the limits allow it without
 * more cores.
 *
 * @returns `jobMib` null: no memory is asked for
 */
export function withCoordinator(
  { memoryMib, cores }: Pick<JobRequest, "memoryMib" | "cores">,
  coordinatorMib: number,
  limits: PartitionLimits,
): { readonly jobMib: number | null; readonly addedMib: number } {
  const baseMib = memoryMib ?? limits.partition.defMemPerNodeMib;
  if (baseMib === null) return { jobMib: null, addedMib: 0 };
  const perCore = memoryPerCoreLimit(limits) ?? Infinity;
  const most = Math.min(
    limitFor(cores, limits) ?? Infinity,
    perCore * Math.max(cores, Math.ceil(baseMib / perCore)),
    limits.accounting?.memoryMib?.amount ?? Infinity,
  );
  const addedMib = Math.max(0, Math.min(coordinatorMib, most - baseMib));
  return { jobMib: addedMib === 0 ? memoryMib : baseMib + addedMib, addedMib };
}

/** The end of the line that says what is asked for. */
export function coordinatorText(wantedMib: number, addedMib: number): string {
  if (wantedMib === 0) return "";
  if (addedMib === 0) return `; the coordinator's ${wantedMib} MiB could not be added`;
  const less = addedMib < wantedMib ? ` (it needs ${wantedMib} MiB, but no more is allowed)` : "";
  return `, plus ${addedMib} MiB for the coordinator${less}`;
}

/** Memory in MiB, rounded up; null for `"auto"`. @throws JobOptionError */
export function parseMemory(value: string | number): number | null {
  if (value === "auto") return null;
  const bytes = parseOption("memPerWorker", () => parseBytes(value));
  if (bytes > 0) return Math.ceil(bytes / mib);
  throw new JobOptionError("memPerWorker", "a worker's memory must be above 0");
}

/** The most that a job with so many cores may have, in MiB; null: unknown. */
export function limitFor(cores: number, limits: PartitionLimits): number | null {
  const { partition, qosMemoryMib } = limits;
  const perCore = partition.maxMemPerCpuMib;
  const known = [
    qosMemoryMib ?? (perCore === null ? null : perCore * cores),
    partition.maxMemPerNodeMib,
    partition.nodeMemoryMib,
  ].filter((limit) => limit !== null);
  return known.length === 0 ? null : Math.min(...known);
}

// What a worker gets that did not ask. Limits of whole nodes and jobs are no shares.
function shareOf(wish: RequestWish, { partition, qosMemoryMib }: PartitionLimits): number | null {
  const cores = wish.coresPerWorker ?? 1;
  const perCore = partition.maxMemPerCpuMib ?? perCoreMib(partition);
  const ofSite = wish.memFromQos ? qosMemoryMib : null;
  const share = ofSite ?? (perCore === null ? null : Math.floor(perCore * cores));
  return share === null ? null : Math.max(1, share - wish.cushionMib);
}

/** A share that nobody has asked for must not be the reason why a job is refused. */
const withinAccounting = (shareMib: number | null, { accounting }: PartitionLimits) =>
  shareMib && Math.min(shareMib, accounting?.memoryMib?.amount ?? Infinity);

function perCoreMib({ defMemPerCpuMib, nodeMemoryMib, nodeCpus }: Partition): number | null {
  if (defMemPerCpuMib !== null) return Math.max(leastMemPerCpuMib, defMemPerCpuMib);
  return nodeMemoryMib === null || nodeCpus === null ? null : nodeMemoryMib / nodeCpus;
}

// As many as SLURM would count for this memory, so that none lies idle beside its worker.
function coresFor(memoryMib: number | null, limits: PartitionLimits): number {
  const perCore = perCoreMib(limits.partition);
  if (memoryMib === null || perCore === null) return 1;
  const filling = Math.min(Math.floor(memoryMib / perCore), limits.partition.nodeCpus ?? Infinity);
  return Math.max(filling, forcedCores(memoryMib, limits));
}

/** The fewest that a job with so much memory may have. */
export function forcedCores(
  memoryMib: number,
  { partition, qosMemoryMib }: PartitionLimits,
): number {
  const { maxMemPerCpuMib, nodeCpus } = partition;
  if (maxMemPerCpuMib === null || qosMemoryMib !== null) return 1;
  return Math.min(Math.ceil(memoryMib / maxMemPerCpuMib), nodeCpus ?? Infinity);
}
