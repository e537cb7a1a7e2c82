// `parsePartitions` reads SLURM's partitions, with their limits, node sizes and quality of service (QOS), from the
// output of `scontrol` and `sinfo`. The other exports parse single values, and also serve SLURM's other listings.
import { slurm } from "../../drivers/slurm/slurm.js";
import { BatchOutputError } from "../../errors.js";
import { readWalltime } from "../../options/walltime.js";

/** The properties of a SLURM partition that affect requests for memory and cores. */
export interface Partition {
  readonly name: string;
  readonly isDefault: boolean;
  readonly isUp: boolean;
  /** Whether every job gets whole nodes, regardless of its request. */
  readonly isExclusive?: boolean;
  /** The default memory per CPU. Null if it is not configured. */
  readonly defMemPerCpuMib: number | null;
  /** The default memory per node, if the site has configured that instead. */
  readonly defMemPerNodeMib: number | null;
  /** Whether jobs get a default number of CPUs, or default memory, for each GPU. */
  readonly hasGpuDefaults?: boolean;
  /** Asking for more per core makes SLURM allot more cores. */
  readonly maxMemPerCpuMib: number | null;
  readonly maxMemPerNodeMib: number | null;
  /** Time limits of a job. Undefined if they are not set. */
  readonly defaultTimeMs?: number | undefined;
  readonly maxTimeMs?: number | undefined;
  readonly qos: string | null;
  /** The memory of the partition's largest node, or null if unknown. */
  readonly nodeMemoryMib: number | null;
  /** Cores of that node. */
  readonly nodeCpus: number | null;
}

/** The columns are the partition (with `*` for the default), its state, and a node type's CPUs and memory. */
export const sinfoFormat = "%P|%a|%c|%m";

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
    const fields = parseFields(line);
    const name = fields.get("PartitionName");
    if (name === undefined) {
      throw new BatchOutputError("scontrol show partition", line, "a line names no partition");
    }
    const largest = kinds.get(name);
    return {
      name,
      isDefault: fields.get("Default") === "YES",
      isUp: fields.get("State") === "UP" && largest?.isUp !== false,
      isExclusive:
        fields.get("OverSubscribe") === "EXCLUSIVE" ||
        /^(NODE|TOPO)$/.test(fields.get("Exclusive") ?? ""),
      defMemPerCpuMib: parseLimit(fields.get("DefMemPerCPU")),
      defMemPerNodeMib: parseLimit(fields.get("DefMemPerNode")),
      hasGpuDefaults: /PerGPU/i.test(fields.get("JobDefaults") ?? ""),
      maxMemPerCpuMib: parseLimit(fields.get("MaxMemPerCPU")),
      maxMemPerNodeMib: parseLimit(fields.get("MaxMemPerNode")),
      defaultTimeMs: parseTimeLimit(fields.get("DefaultTime")),
      maxTimeMs: parseTimeLimit(fields.get("MaxTime")),
      qos: parseQosName(fields.get("QoS")),
      nodeMemoryMib: largest?.memoryMib ?? null,
      nodeCpus: largest?.cpus ?? null,
    };
  });
}

/**
 * Returns a QOS's memory limit per job in MiB, or null if it has none.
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

/** Returns a time limit in milliseconds, Infinity for `UNLIMITED`, and undefined if none is set. */
export function parseTimeLimit(value: string | number | null | undefined): number | undefined {
  if (!value || !/^(?:\d|unlimited|infinite)/i.test(`${value}`)) return undefined;
  return (
    readWalltime({ name: "walltime", value }, slurm.timeForm).walltimeMs ?? Number.POSITIVE_INFINITY
  );
}

/** Returns each partition's kind of node with the most memory, by partition name. */
function parseNodeKinds(sinfo: string): Map<string, NodeKind> {
  const kinds = new Map<string, NodeKind>();
  for (const line of sinfo.split("\n")) {
    if (line.trim() === "") continue;
    const [starredName = "", state = "", cpus = "", memory = ""] = line.split("|");
    const name = starredName.trim().replace(/\*$/, "");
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

/** Parses a line of `Name=value` pairs, as `scontrol --oneliner` prints them. */
export const parseFields = (line: string): Map<string, string> =>
  new Map([...line.matchAll(/(\S+?)=(\S*)/g)].map(([, name = "", value = ""]) => [name, value]));

/** Parses a limit. Returns null for `UNLIMITED` and 0. */
function parseLimit(text: string | undefined): number | null {
  const limit = Number(text);
  return Number.isFinite(limit) && limit > 0 ? limit : null;
}

const parseQosName = (text: string | undefined): string | null =>
  text === undefined || /^(N\/A|\(null\)|)$/.test(text) ? null : text;
