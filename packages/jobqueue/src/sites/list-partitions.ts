// Asks SLURM for its partitions and their limits. What is answered is read in partitions.ts.
// Must not know what is wanted of them.

import { asksForWholeNodes } from "../drivers/sbatch-options.js";
import { CommandError } from "../errors.js";
import type { Commands } from "../shell/commands.js";
import type { PartitionLimits } from "./memory-request.js";
import { parseNodes, type SlurmNode } from "./nodes.js";
import { type Partition, parsePartitions, parseQosMemory, sinfoFormat } from "./partitions.js";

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

/** The nodes of a partition if jobs with these directives get whole ones, else none. */
export async function wholeNodesOf(
  partition: Partition,
  directives: readonly string[],
  commands: Commands,
): Promise<SlurmNode[]> {
  // Some sites hide these from users.
  const show = (...what: string[]) =>
    commands.run({ argv: ["scontrol", ...what] }).catch((error: unknown) => {
      if (error instanceof CommandError && !error.transient) return "";
      throw error;
    });
  const isWhole =
    partition.isExclusive ||
    asksForWholeNodes(directives) ||
    /^SelectType\s*=\s*select\/linear/m.test(await show("show", "config"));
  if (!isWhole) return [];
  const nodes = parseNodes(await show("--oneliner", "--all", "show", "node"), partition.name);
  const { nodeCpus: cpus, nodeMemoryMib: memoryMib } = partition;
  if (nodes.length > 0 || cpus === null || memoryMib === null) return nodes;
  return [{ cpus, cores: cpus, memoryMib, gpus: 0, features: [] }];
}
