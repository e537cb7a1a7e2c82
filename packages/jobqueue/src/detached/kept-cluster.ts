// Starts a cluster of a detached run again, from the options that its first start has recorded. The site is not
// asked for its partitions: a compute node may get no answer, and the jobs must stay alike.
import type { KeptCluster, ProvideOptions } from "@acme/client";
import { clusterClasses } from "../attach-cluster.js";
import type { JobQueueOptions } from "../cluster-options.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { recordedOptions } from "./job-records.js";

export type KeptSystem = keyof typeof clusterClasses;

export function startRecorded(
  system: KeptSystem,
  kept: KeptCluster,
  options: JobQueueOptions,
): Promise<JobQueueCluster> {
  const scheduler = { in: "process", kept } as const;
  return clusterClasses[system].start({ ...options, logLevel: "warn", scheduler });
}

export const isRecorded = ({ kept }: ProvideOptions): boolean =>
  kept !== undefined && recordedOptions(kept) !== undefined;

/** For a coordinator. It takes over the jobs that are there; more are submitted once it has sent calls. */
export async function continueCluster(
  system: KeptSystem,
  { kept, isOneOfSeveral, signal }: ProvideOptions,
): Promise<JobQueueCluster> {
  const run = kept as KeptCluster;
  const cluster = await startRecorded(system, run, recordedOptions(run) ?? {});
  const { ownJob, runName } = run.keeper ?? {};
  // A job must never wait for another. Elsewhere the first worker shows whether nodes see the run folder.
  if (ownJob !== undefined || run.name !== runName || isOneOfSeveral) return cluster;
  try {
    if (cluster.nWorkers === 0) await cluster.scale(1);
    await cluster.waitForWorkers(1, { signal });
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
