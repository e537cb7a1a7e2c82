// Attaches to a detached job-queue cluster, choosing the class that matches its batch system.
import { openClusterDirectory } from "@acme/credentials";
import {
  HTCondorCluster,
  LocalJobCluster,
  LSFCluster,
  MoabCluster,
  OARCluster,
  PBSCluster,
  SGECluster,
  SLURMCluster,
} from "./batch-clusters.js";
import type { BatchSystem } from "./drivers/driver.js";
import { DetachError } from "./errors.js";
import type { JobQueueCluster } from "./job-queue-cluster.js";
import {
  type ClusterContact,
  expectContact,
  findStateFile,
  readSavedSystem,
} from "./scheduler/detached-file.js";

export const clusterClasses = {
  slurm: SLURMCluster,
  pbs: PBSCluster,
  sge: SGECluster,
  lsf: LSFCluster,
  moab: MoabCluster,
  htcondor: HTCondorCluster,
  oar: OARCluster,
  local: LocalJobCluster,
} as const satisfies Record<Exclude<BatchSystem, "spark">, unknown>;

/**
 * Takes over a cluster that another process left running with {@link JobQueueCluster.detach}.
 *
 * @param contact - the return value of `detach()`, or the cluster's name or directory
 * @throws DetachError if it is not detached; SchedulerJobError or SchedulerAwayError if its scheduler is gone
 * @example
 * ```ts
 * const cluster = await attachCluster("analysis");
 * await cluster.close();
 * ```
 */
export function attachCluster(contact: ClusterContact | string): Promise<JobQueueCluster> {
  expectContact("attachCluster()", contact);
  const system = typeof contact === "string" ? readBatchSystem(contact) : contact.system;
  if (system === "spark") {
    throw new DetachError("A cluster on Spark ends with its program: there is none to attach to");
  }
  return clusterClasses[system].attach(contact);
}

const readBatchSystem = (name: string): BatchSystem =>
  readSavedSystem(findStateFile(openClusterDirectory(name).folder));
