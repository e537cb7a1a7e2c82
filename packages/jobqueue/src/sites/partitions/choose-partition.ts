// Chooses the partition for a cluster: the one that the user names, or the smallest with enough memory.

import { JobOptionError } from "../../errors.js";
import { mib } from "../memory-request.js";
import type { Partition } from "./partitions.js";

export interface PartitionChoice {
  /** A name, or `"auto"`. */
  readonly wanted: string;
  /** The memory that one worker needs. If null, the default partition is used. */
  readonly needMib: number | null;
  /** Partitions that are never chosen, and are rejected if named. */
  readonly excluded: readonly string[];
  /** Captures the gigabytes in a partition's name. Null if the names do not contain sizes. */
  readonly sizeInName: RegExp | null;
  readonly marginMib: number;
}

/** @throws JobOptionError if the named partition is not available, or none is suitable */
export function choosePartition(
  partitions: readonly Partition[],
  choice: PartitionChoice,
): Partition {
  const allowed = partitions.filter(({ name }) => !choice.excluded.includes(name));
  if (choice.wanted === "auto") return smallestSufficient(allowed, choice);
  const namedPartition = allowed.find(({ name }) => name === choice.wanted);
  if (namedPartition !== undefined) return namedPartition;
  const names = allowed.map(({ name }) => name).join(", ");
  throw new JobOptionError("partition", `there is no ${choice.wanted}; there are ${names}`);
}

function smallestSufficient(partitions: readonly Partition[], choice: PartitionChoice): Partition {
  const upPartitions = partitions.filter(({ isUp }) => isUp);
  const { needMib, marginMib } = choice;
  const defaultPartition = upPartitions.find(({ isDefault }) => isDefault) ?? upPartitions[0];
  if (defaultPartition === undefined) throw new JobOptionError("partition", "no partition is up");
  if (needMib === null) return defaultPartition;
  const sized = upPartitions.map((partition) => ({
    partition,
    size: maxWorkerMib(partition, choice),
  }));
  const sufficient = sized.filter(({ size }) => size - marginMib >= needMib);
  // Break ties in favour of the default partition, and then by SLURM's order, since the sort is stable.
  sufficient.sort(
    (a, b) => a.size - b.size || Number(b.partition.isDefault) - Number(a.partition.isDefault),
  );
  const best = sufficient[0];
  if (best !== undefined) return best.partition;
  const maxMib = Math.max(...sized.map(({ size }) => size - marginMib));
  const reason = `a worker needs ${needMib} MiB, and no partition has more than ${maxMib} MiB for one`;
  throw new JobOptionError("partition", reason);
}

/** Returns the most memory that one worker can get in a partition, in MiB. */
function maxWorkerMib(partition: Partition, { sizeInName }: PartitionChoice): number {
  const gigabytes = sizeInName?.exec(partition.name)?.[1];
  const mibFromName = gigabytes === undefined ? null : (Number(gigabytes) * 1e9) / mib;
  const limits = [mibFromName, partition.maxMemPerNodeMib, partition.nodeMemoryMib];
  return Math.floor(Math.min(...limits.filter((limit) => limit !== null)));
}
