// Asks SLURM for its partitions and their limits. What is answered is read in partitions.ts.
// Must not know what is wanted of them.

import { userInfo } from "node:os";
import { orElse } from "@acme/runtime/values";
import { asksForWholeNodes } from "../drivers/sbatch-options.js";
import { CommandError } from "../errors.js";
import type { Commands } from "../shell/commands.js";
import {
  type AccountingLimits,
  associationFormat,
  type Charge,
  parseAccountingLimits,
  qosFormat,
} from "./accounting-limits.js";
import { siteLimits } from "./limits.js";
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

/** The settings of the whole cluster by name; none where the site hides them. */
export async function clusterSettings(commands: Commands): Promise<Map<string, string>> {
  const lines = (await show(commands, "show", "config")).matchAll(/^(\w+)[ \t]*= *(.*?) *$/gm);
  return new Map([...lines].map(([, name = "", value = ""]) => [name, value]));
}

/** Empty for what the site hides from users. */
const show = (commands: Commands, ...what: string[]): Promise<string> =>
  commands.run({ argv: ["scontrol", ...what] }).catch((error: unknown) => {
    if (error instanceof CommandError && !error.transient) return "";
    throw error;
  });

/** None where they are not enforced, or the accounting's database does not tell them. */
export async function accountingLimitsOf(
  charge: Omit<Charge, "cluster">,
  settings: ReadonlyMap<string, string>,
  commands: Commands,
): Promise<AccountingLimits> {
  if (!/limits/.test(settings.get("AccountingStorageEnforce") ?? "")) return {};
  const ask = (...what: string[]) => {
    const argv = ["sacctmgr", "--parsable2", "--noheader", "show", ...what];
    return commands.run({ argv }, siteLimits.accountingAnswerMs);
  };
  const user = orElse(() => userInfo().username, process.env.USER);
  if (!user) return {};
  try {
    const [associations, qos] = await Promise.all([
      ask("user", `name=${user}`, "withassoc", `format=${associationFormat}`),
      ask("qos", `format=${qosFormat}`),
    ]);
    const cluster = settings.get("ClusterName") ?? "";
    return parseAccountingLimits({ associations, qos }, { ...charge, cluster });
  } catch (error) {
    if (error instanceof CommandError) return {};
    throw error;
  }
}

/** The nodes of a partition if jobs with these directives get whole ones, else none. */
export async function wholeNodesOf(
  partition: Partition,
  directives: readonly string[],
  settings: ReadonlyMap<string, string>,
  commands: Commands,
): Promise<SlurmNode[]> {
  const isWhole =
    partition.isExclusive ||
    asksForWholeNodes(directives) ||
    settings.get("SelectType") === "select/linear";
  if (!isWhole) return [];
  const listed = await show(commands, "--oneliner", "--all", "show", "node");
  const nodes = parseNodes(listed, partition.name);
  const { nodeCpus: cpus, nodeMemoryMib: memoryMib } = partition;
  if (nodes.length > 0 || cpus === null || memoryMib === null) return nodes;
  return [{ cpus, cores: cpus, memoryMib, gpus: 0, features: [] }];
}
