// What SLURM's commands say of its partitions, as data: limits, sizes of nodes, quality of service.
// Must not know how the commands are run, nor what is asked for.

import { parseBytes } from "@acme/config";
import { BatchOutputError, CommandError, JobOptionError } from "../errors.js";
import { parseOption } from "../options/settings.js";
import type { Commands } from "../shell/commands.js";

/** A part of a cluster, as far as requests of memory and cores are concerned. */
export interface Partition {
  readonly name: string;
  readonly isDefault: boolean;
  readonly isUp: boolean;
  /** What a job gets per core if it does not ask; null: SLURM is not told. */
  readonly defMemPerCpuMib: number | null;
  /** Asking for more per core makes SLURM allot more cores. */
  readonly maxMemPerCpuMib: number | null;
  readonly maxMemPerNodeMib: number | null;
  readonly qos: string | null;
  /** Memory of its largest node; null: unknown. */
  readonly nodeMemoryMib: number | null;
  /** Cores of that node. */
  readonly nodeCpus: number | null;
}

/** One kind of node: its partition and default mark, state, cores, memory. */
const sinfoFormat = "%P|%a|%c|%m";

interface NodeKind {
  readonly memoryMib: number;
  readonly cpus: number;
  readonly isUp: boolean;
}

/**
 * @param scontrol - output of `scontrol --oneliner show partition`
 * @param sinfo - output of `sinfo --noheader --exact` in {@link sinfoFormat}
 * @throws BatchOutputError
 */
export function parsePartitions(scontrol: string, sinfo: string): Partition[] {
  const kinds = parseNodeKinds(sinfo);
  const lines = scontrol.split("\n").filter((line) => line.trim() !== "");
  return lines.map((line) => {
    const fields = fieldsOf(line);
    const name = fields.get("PartitionName");
    if (name === undefined) {
      throw new BatchOutputError("scontrol show partition", line, "a line names no partition");
    }
    const largest = kinds.get(name);
    return {
      name,
      isDefault: fields.get("Default") === "YES",
      isUp: fields.get("State") === "UP" && largest?.isUp !== false,
      defMemPerCpuMib: limitOf(fields.get("DefMemPerCPU")),
      maxMemPerCpuMib: limitOf(fields.get("MaxMemPerCPU")),
      maxMemPerNodeMib: limitOf(fields.get("MaxMemPerNode")),
      qos: qosOf(fields.get("QoS")),
      nodeMemoryMib: largest?.memoryMib ?? null,
      nodeCpus: largest?.cpus ?? null,
    };
  });
}

/**
 * The memory that one job of a quality of service may have, in MiB; null: no limit.
 *
 * @param sacctmgr - output of `sacctmgr --parsable2 --noheader show qos ... format=MaxTRES`
 */
export function parseQosMemory(sacctmgr: string): number | null {
  const match = /(?:^|[,|\n])mem=([\d.]+)([KMGTP]?)/i.exec(sacctmgr);
  if (match === null) return null;
  const [, amount = "", unit = ""] = match;
  const power = ["K", "M", "G", "T", "P"].indexOf(unit.toUpperCase() || "M") - 1;
  return Math.floor(Number(amount) * 1024 ** power);
}

function parseNodeKinds(sinfo: string): Map<string, NodeKind> {
  const kinds = new Map<string, NodeKind>();
  for (const line of sinfo.split("\n")) {
    if (line.trim() === "") continue;
    const [marked = "", state = "", cpus = "", memory = ""] = line.split("|");
    const name = marked.trim().replace(/\*$/, "");
    const kind = {
      memoryMib: Number.parseInt(memory, 10),
      cpus: Number.parseInt(cpus, 10),
      isUp: state.trim() === "up",
    };
    if (name === "" || Number.isNaN(kind.memoryMib) || Number.isNaN(kind.cpus)) {
      throw new BatchOutputError("sinfo", line, "a line has other fields than those asked for");
    }
    if ((kinds.get(name)?.memoryMib ?? -1) < kind.memoryMib) kinds.set(name, kind);
  }
  return kinds;
}

const fieldsOf = (line: string): Map<string, string> =>
  new Map([...line.matchAll(/(\S+?)=(\S*)/g)].map(([, name = "", value = ""]) => [name, value]));

/** `UNLIMITED` and 0 mean that there is none. */
function limitOf(text: string | undefined): number | null {
  const limit = Number(text);
  return Number.isFinite(limit) && limit > 0 ? limit : null;
}

const qosOf = (text: string | undefined): string | null =>
  text === undefined || /^(N\/A|\(null\)|)$/.test(text) ? null : text;

// Which partition a cluster of workers goes to: the one that is named, or the smallest that suffices.
// Must not know how partitions are found out.

export interface PartitionChoice {
  /** A name, or `"auto"`. */
  readonly wanted: string;
  /** Of one worker; null: nothing is known, so the default partition is as good as any. */
  readonly needMib: number | null;
  /** Never chosen, and refused when named. */
  readonly excluded: readonly string[];
  /** The size in a name: its first group is gigabytes; null: names say nothing. */
  readonly sizeInName: RegExp | null;
  readonly cushionMib: number;
}

/** @throws JobOptionError with the names there are */
export function choosePartition(all: readonly Partition[], choice: PartitionChoice): Partition {
  const allowed = all.filter(({ name }) => !choice.excluded.includes(name));
  if (choice.wanted === "auto") return smallestSufficient(allowed, choice);
  const named = allowed.find(({ name }) => name === choice.wanted);
  if (named !== undefined) return named;
  const names = allowed.map(({ name }) => name).join(", ");
  throw new JobOptionError("partition", `there is no ${choice.wanted}; there are ${names}`);
}

function smallestSufficient(all: readonly Partition[], choice: PartitionChoice): Partition {
  const up = all.filter(({ isUp }) => isUp);
  const { needMib, cushionMib } = choice;
  const first = up.find(({ isDefault }) => isDefault) ?? up[0];
  if (first === undefined) throw new JobOptionError("partition", "no partition is up");
  if (needMib === null) return first;
  const sized = up.map((partition) => ({ partition, size: sizeOf(partition, choice) }));
  const enough = sized.filter(({ size }) => size - cushionMib >= needMib);
  // Among equals the default one, then SLURM's own order: the sort keeps it.
  enough.sort(
    (a, b) => a.size - b.size || Number(b.partition.isDefault) - Number(a.partition.isDefault),
  );
  const best = enough[0];
  if (best !== undefined) return best.partition;
  const most = Math.max(...sized.map(({ size }) => size - cushionMib));
  const why = `a worker needs ${needMib} MiB, and no partition has more than ${most} MiB for one`;
  throw new JobOptionError("partition", why);
}

/** What one worker can have there at most, in MiB. */
function sizeOf(partition: Partition, { sizeInName }: PartitionChoice): number {
  const gigabytes = sizeInName?.exec(partition.name)?.[1];
  const named = gigabytes === undefined ? null : (Number(gigabytes) * 1e9) / mib;
  const limits = [named, partition.maxMemPerNodeMib, partition.nodeMemoryMib];
  return Math.floor(Math.min(...limits.filter((limit) => limit !== null)));
}

// Asks SLURM for its partitions and their limits. What is answered is read in partitions.ts.
// Must not know what is wanted of them.

/**
 * @param isNamed - somebody has named one: it may be hidden, and is there all the same
 * @returns null: there is no SLURM on this machine
 * @throws CommandError, BatchOutputError
 */
export async function listPartitions(
  commands: Commands,
  isNamed: boolean,
): Promise<Partition[] | null> {
  const all = isNamed ? ["--all"] : [];
  const sinfo = ["sinfo", "--noheader", "--exact", ...all, `--format=${sinfoFormat}`];
  try {
    // One after the other: where the first fails, the second may wait for long.
    const kinds = await commands.run({ argv: sinfo, unset: ["SINFO_*"] });
    const argv = ["scontrol", "--oneliner", ...all, "show", "partition"];
    const partitions = await commands.run({ argv });
    return parsePartitions(partitions, kinds);
  } catch (error) {
    if (error instanceof CommandError && error.isMissing) return null;
    throw error;
  }
}

/** Without accounting there are no qualities of service, and so no limits of theirs. */
export async function limitsOf(partition: Partition, commands: Commands): Promise<PartitionLimits> {
  const { qos } = partition;
  if (qos === null) return { partition, qosMemoryMib: null };
  const which = ["show", "qos", `name=${qos}`, "format=MaxTRES"];
  const argv = ["sacctmgr", "--parsable2", "--noheader", ...which];
  try {
    return { partition, qosMemoryMib: parseQosMemory(await commands.run({ argv })) };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { partition, qosMemoryMib: null };
  }
}

// How much memory and how many cores one job asks for: the user's wish within the partition's
// limits, and a good share where nothing is wished. Must not know where the limits come from.

export const mib = 1024 ** 2;

export interface RequestWish {
  /** `"auto"`: as much as the partition has for a worker. */
  readonly memPerWorker: string | number;
  /** Null: as many as go with the memory. */
  readonly coresPerWorker: number | null;
  /** What is left of a limit for all that is not the worker itself. */
  readonly cushionMib: number;
}

interface JobRequest {
  /** Null: nothing is known, so nothing is asked for. */
  readonly memoryMib: number | null;
  readonly cores: number;
  /** What the user should know. */
  readonly warnings: readonly string[];
}

/** Limits of one partition; the quality of service counts before the partition's own. */
interface PartitionLimits {
  readonly partition: Partition;
  readonly qosMemoryMib: number | null;
}

/** Less per core is a default that nobody has thought about. */
const leastMemPerCpuMib = 1000;

/** @throws JobOptionError */
export function resolveRequest(wish: RequestWish, limits: PartitionLimits): JobRequest {
  const wished = parseMemory(wish.memPerWorker);
  const memoryMib = wished ?? shareOf(wish, limits);
  const cores = wish.coresPerWorker ?? coresFor(memoryMib, limits);
  const limit = limitFor(cores, limits);
  const most = limit === null ? null : Math.max(1, limit - wish.cushionMib);
  if (memoryMib === null || most === null || memoryMib <= most) {
    return { memoryMib, cores, warnings: [] };
  }
  const where = `partition ${limits.partition.name}`;
  const warning = `${where} has no ${memoryMib} MiB for ${cores} cores: using ${most} MiB`;
  return { memoryMib: most, cores, warnings: wished === null ? [] : [warning] };
}

/** Memory in MiB, rounded up; null for `"auto"`. @throws JobOptionError */
export function parseMemory(value: string | number): number | null {
  if (value === "auto") return null;
  const bytes = parseOption("memPerWorker", () => parseBytes(value));
  if (bytes > 0) return Math.ceil(bytes / mib);
  throw new JobOptionError("memPerWorker", "a worker needs more than no memory");
}

/** The most that a job with so many cores may have, in MiB; null: unknown. */
function limitFor(cores: number, limits: PartitionLimits): number | null {
  const { partition, qosMemoryMib } = limits;
  const perCore = partition.maxMemPerCpuMib;
  const known = [
    qosMemoryMib ?? (perCore === null ? null : perCore * cores),
    partition.maxMemPerNodeMib,
    partition.nodeMemoryMib,
  ].filter((limit) => limit !== null);
  return known.length === 0 ? null : Math.min(...known);
}

// What a worker gets that did not ask. Limits of whole nodes are no shares.
function shareOf(wish: RequestWish, { partition, qosMemoryMib }: PartitionLimits): number | null {
  const cores = wish.coresPerWorker ?? 1;
  const perCore = partition.maxMemPerCpuMib ?? perCoreMib(partition);
  const share = qosMemoryMib ?? (perCore === null ? null : Math.floor(perCore * cores));
  return share === null ? null : Math.max(1, share - wish.cushionMib);
}

function perCoreMib({ defMemPerCpuMib, nodeMemoryMib, nodeCpus }: Partition): number | null {
  if (defMemPerCpuMib !== null) return Math.max(leastMemPerCpuMib, defMemPerCpuMib);
  return nodeMemoryMib === null || nodeCpus === null ? null : nodeMemoryMib / nodeCpus;
}

// As many as SLURM would count for this memory, so that none lies idle beside its worker.
function coresFor(memoryMib: number | null, { partition, qosMemoryMib }: PartitionLimits): number {
  const perCore = perCoreMib(partition);
  if (memoryMib === null || perCore === null) return 1;
  const { maxMemPerCpuMib, nodeCpus } = partition;
  const forced =
    maxMemPerCpuMib === null || qosMemoryMib !== null ? 1 : Math.ceil(memoryMib / maxMemPerCpuMib);
  const cores = Math.max(1, Math.floor(memoryMib / perCore), forced);
  return nodeCpus === null ? cores : Math.min(cores, nodeCpus);
}
