// Runs the SLURM queries (`sinfo`, `scontrol`, `sacctmgr`) that setup.ts needs to place and size worker jobs.
// `listPartitions` comes first; the other functions fetch the settings, limits and nodes for the chosen partition.
// The parsers are in partitions.ts, nodes.ts and accounting-limits.ts.

import { userInfo } from "node:os";
import { orElse } from "@acme/runtime/values";
import { requestsWholeNodes } from "../../drivers/slurm/sbatch-options.js";
import { CommandError } from "../../errors.js";
import type { Commands } from "../../shell/commands.js";
import { siteLimits } from "../limits.js";
import type { PartitionLimits } from "../memory-request.js";
import {
  type AccountingLimits,
  associationFormat,
  type BillingTarget,
  parseAccountingLimits,
  qosFormat,
} from "./accounting-limits.js";
import { parseNodes, type SlurmNode } from "./nodes.js";
import { type Partition, parsePartitions, parseQosMemory, sinfoFormat } from "./partitions.js";

/**
 * Lists SLURM's partitions, or returns null if SLURM is not installed.
 *
 * @param isNamed - whether the user has named a partition, in which case hidden partitions are included
 * @throws CommandError, BatchOutputError
 */
export async function listPartitions(
  commands: Commands,
  isNamed: boolean,
): Promise<Partition[] | null> {
  const allFlag = isNamed ? ["--all"] : [];
  const sinfo = ["sinfo", "--noheader", "--exact", ...allFlag, `--format=${sinfoFormat}`];
  try {
    // Run these sequentially, because scontrol may hang for a long time in cases where sinfo fails.
    const sinfoOutput = await commands.run({ argv: sinfo, unset: ["SINFO_*"] });
    const argv = ["scontrol", "--oneliner", ...allFlag, "show", "partition"];
    const partitions = await commands.run({ argv });
    return parsePartitions(partitions, sinfoOutput);
  } catch (error) {
    if (error instanceof CommandError && error.isMissing) return null;
    throw error;
  }
}

/** Looks up the memory limit of a partition's QOS. Sites without accounting have no such limit. */
export async function queryPartitionLimits(
  partition: Partition,
  commands: Commands,
): Promise<PartitionLimits> {
  const { qos } = partition;
  if (qos === null) return { partition, qosMemoryMib: null };
  const qosArgs = ["show", "qos", `name=${qos}`, "format=MaxTRES"];
  const argv = ["sacctmgr", "--parsable2", "--noheader", ...qosArgs];
  try {
    return { partition, qosMemoryMib: parseQosMemory(await commands.run({ argv })) };
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return { partition, qosMemoryMib: null };
  }
}

/** Returns SLURM's cluster-wide settings by name. The map is empty if the site hides them. */
export async function clusterSettings(commands: Commands): Promise<Map<string, string>> {
  const lines = (await runScontrol(commands, "show", "config")).matchAll(
    /^(\w+)[ \t]*= *(.*?) *$/gm,
  );
  return new Map([...lines].map(([, name = "", value = ""]) => [name, value]));
}

/** Runs scontrol. Returns "" if the site hides the information from users. */
const runScontrol = (commands: Commands, ...args: string[]): Promise<string> =>
  commands.run({ argv: ["scontrol", ...args] }).catch((error: unknown) => {
    if (error instanceof CommandError && !error.transient) return "";
    throw error;
  });

/** Returns the user's accounting limits. They are empty if not enforced, or if the query fails. */
export async function queryAccountingLimits(
  charge: Omit<BillingTarget, "cluster">,
  settings: ReadonlyMap<string, string>,
  commands: Commands,
): Promise<AccountingLimits> {
  if (!/limits/.test(settings.get("AccountingStorageEnforce") ?? "")) return {};
  const runSacctmgr = (...args: string[]) => {
    const argv = ["sacctmgr", "--parsable2", "--noheader", "show", ...args];
    return commands.run({ argv }, siteLimits.accountingAnswerMs);
  };
  const user = orElse(() => userInfo().username, process.env.USER);
  if (!user) return {};
  try {
    const [associations, qos] = await Promise.all([
      runSacctmgr("user", `name=${user}`, "withassoc", `format=${associationFormat}`),
      runSacctmgr("qos", `format=${qosFormat}`),
    ]);
    const cluster = settings.get("ClusterName") ?? "";
    return parseAccountingLimits({ associations, qos }, { ...charge, cluster });
  } catch (error) {
    if (error instanceof CommandError) return {};
    throw error;
  }
}

/** Returns a partition's nodes if jobs with these directives get whole nodes, and otherwise an empty list. */
export async function queryWholeNodes(
  partition: Partition,
  directives: readonly string[],
  settings: ReadonlyMap<string, string>,
  commands: Commands,
): Promise<SlurmNode[]> {
  const getsWholeNodes =
    partition.isExclusive ||
    requestsWholeNodes(directives) ||
    settings.get("SelectType") === "select/linear";
  if (!getsWholeNodes) return [];
  const nodeOutput = await runScontrol(commands, "--oneliner", "--all", "show", "node");
  const nodes = parseNodes(nodeOutput, partition.name);
  const { nodeCpus: cpus, nodeMemoryMib: memoryMib } = partition;
  if (nodes.length > 0 || cpus === null || memoryMib === null) return nodes;
  return [{ cpus, cores: cpus, memoryMib, gpus: 0, features: [] }];
}
