// Restarts a cluster of a detached run from the options recorded at its first start. The partitions are not queried
// again, because that may fail on a compute node, and all jobs must stay identical. A detached run is a map that
// continues without the user's process, driven by a coordinator process. `continueCluster` is for a new
// coordinator, and `startFromRecord` also serves a process that only submits jobs. A "kept" cluster is one that
// belongs to such a run.
import type { KeptCluster, ProvideOptions } from "@acme/futures";
import { clusterClasses } from "../attach-cluster.js";
import type { JobQueueOptions } from "../cluster-options.js";
import type { JobQueueCluster } from "../job-queue-cluster.js";
import { recordedOptions } from "./job-records.js";

export type DetachableSystem = keyof typeof clusterClasses;

export function startFromRecord(
  system: DetachableSystem,
  kept: KeptCluster,
  options: JobQueueOptions,
): Promise<JobQueueCluster> {
  const scheduler = { in: "process", kept } as const;
  return clusterClasses[system].start({ ...options, logLevel: "warn", scheduler });
}

export const isRecorded = ({ kept }: ProvideOptions): boolean =>
  kept !== undefined && recordedOptions(kept) !== undefined;

/** Restarts a cluster for a new coordinator and adopts its jobs. More are submitted once calls have been sent. */
export async function continueCluster(
  system: DetachableSystem,
  { kept, isOneOfSeveral, signal }: ProvideOptions,
): Promise<JobQueueCluster> {
  const run = kept as KeptCluster;
  const cluster = await startFromRecord(system, run, recordedOptions(run) ?? {});
  const { ownJob, runName } = run.runProcess ?? {};
  // A coordinator inside a job must never wait for another job. Other coordinators wait for the first
  // worker, which shows whether the nodes can see the run folder.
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
