// Parses SLURM's node list into the resources that a whole-node job can use.
import { parseFields } from "./partitions.js";

/** A node, without the cores and memory that the site keeps for the system. */
export interface SlurmNode {
  /** CPUs as SLURM counts them, which at most sites means hardware threads. */
  readonly cpus: number;
  /** Physical cores. */
  readonly cores: number;
  readonly memoryMib: number;
  readonly gpus: number;
  readonly features: readonly string[];
}

/** @param scontrol - output of `scontrol --oneliner show node` */
export function parseNodes(scontrol: string, partition: string): SlurmNode[] {
  return scontrol.split("\n").flatMap((line) => {
    const fields = parseFields(line);
    if (!fields.get("Partitions")?.split(",").includes(partition)) return [];
    const number = (name: string) => Number(fields.get(name)) || 0;
    const totalCpus = number("CPUTot");
    const cpus = number("CPUEfctv") || totalCpus;
    const physicalCores = number("Sockets") * number("CoresPerSocket") || totalCpus;
    const node = {
      cpus,
      cores: Math.min(cpus, Math.floor((physicalCores * cpus) / totalCpus)),
      memoryMib: number("RealMemory") - number("MemSpecLimit"),
      gpus: countGpus(fields.get("Gres") ?? ""),
      features: fields.get("AvailableFeatures")?.split(",") ?? [],
    };
    return totalCpus > 0 ? [node] : [];
  });
}

/** Counts the GPUs in a list such as `gpu:a100:4(S:0-1),shard:16`. */
function countGpus(gres: string): number {
  const entries = gres.replace(/\(.*?\)/g, "").split(",");
  const counts = entries.map((entry) => /^gpu(?::.+)?:(\d+)$/.exec(entry)?.[1] ?? 0);
  return counts.reduce<number>((sum, count) => sum + Number(count), 0);
}

/** Returns the nodes that meet a `--constraint`. If none does, as with unsupported syntax, returns all nodes. */
export function nodesMatching(nodes: readonly SlurmNode[], constraint: string | undefined) {
  const alternatives = constraint?.split("|").map((one) => one.split(/[&,]/)) ?? [];
  const matching = nodes.filter(({ features }) =>
    alternatives.some((wanted) => wanted.every((feature) => features.includes(feature))),
  );
  return matching.length > 0 ? matching : nodes;
}
