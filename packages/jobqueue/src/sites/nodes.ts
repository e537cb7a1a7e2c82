// What SLURM says of its nodes, as data: what a job that has a whole node can use of it.
// Must not know how the commands are run, nor what is asked for.
import { fieldsOf } from "./partitions.js";

/** A node, without the cores and memory that the site keeps for the system. */
export interface SlurmNode {
  /** As SLURM counts them: hardware threads at most sites that have them. */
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
    const fields = fieldsOf(line);
    if (!fields.get("Partitions")?.split(",").includes(partition)) return [];
    const number = (name: string) => Number(fields.get(name)) || 0;
    const all = number("CPUTot");
    const cpus = number("CPUEfctv") || all;
    const physical = number("Sockets") * number("CoresPerSocket") || all;
    const node = {
      cpus,
      cores: Math.min(cpus, Math.floor((physical * cpus) / all)),
      memoryMib: number("RealMemory") - number("MemSpecLimit"),
      gpus: gpusIn(fields.get("Gres") ?? ""),
      features: fields.get("AvailableFeatures")?.split(",") ?? [],
    };
    return all > 0 ? [node] : [];
  });
}

/** From a list such as `gpu:a100:4(S:0-1),shard:16`. */
function gpusIn(gres: string): number {
  const entries = gres.replace(/\(.*?\)/g, "").split(",");
  const counts = entries.map((entry) => /^gpu(?::.+)?:(\d+)$/.exec(entry)?.[1] ?? 0);
  return counts.reduce<number>((sum, count) => sum + Number(count), 0);
}

/** The nodes with these features; all of them if none has, as for an expression that is not understood. */
export function meeting(nodes: readonly SlurmNode[], constraint: string | undefined) {
  const alternatives = constraint?.split("|").map((one) => one.split(/[&,]/)) ?? [];
  const chosen = nodes.filter(({ features }) =>
    alternatives.some((wanted) => wanted.every((feature) => features.includes(feature))),
  );
  return chosen.length > 0 ? chosen : nodes;
}
