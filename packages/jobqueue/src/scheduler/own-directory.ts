// `createOwnedDirectory` creates or opens the directory of a job-queue cluster, which holds its credentials and its
// scheduler's contact file. It is temporary, unless the scheduler runs in a job or the cluster belongs to a
// detached run.

import { randomBytes } from "node:crypto";
import type { Security } from "@acme/comm";
import {
  type Certificates,
  type ClusterDirectory,
  createClusterDirectory,
  createPassingCluster,
  listClusters,
  openClusterDirectory,
} from "@acme/credentials";
import { cleanUpSync } from "@acme/runtime/files";
import type { JobQueueOptions } from "../cluster-options.js";
import type { BatchSystem } from "../drivers/driver.js";

/** A directory that this cluster owns. */
export interface OwnedDirectory extends ClusterDirectory {
  /** Removes the directory. Safe to call twice. */
  remove(): void;
}

/** Returns the details of the detached run that this cluster belongs to, or undefined for an ordinary cluster. */
export const getDetachedRun = ({ scheduler }: JobQueueOptions) =>
  scheduler !== undefined && "kept" in scheduler ? scheduler.kept : undefined;

/** @throws CredentialsError, ClusterNameError */
export function createOwnedDirectory(
  system: BatchSystem,
  options: JobQueueOptions,
): OwnedDirectory {
  const { security, scheduler } = options;
  const userSecurity = typeof security === "object" ? (security as Security) : undefined;
  const certificates = userSecurity as Certificates | undefined;
  const detachedName = getDetachedRun(options)?.name;
  if (detachedName !== undefined) {
    const exists = listClusters().includes(detachedName);
    return markOwned(
      exists ? openClusterDirectory(detachedName) : createClusterDirectory(detachedName),
    );
  }
  if (scheduler === undefined || !("in" in scheduler) || scheduler.in === "process") {
    return createPassingCluster("jobqueue", { certificates });
  }
  const name = scheduler.name ?? `${system}-${randomBytes(4).toString("hex")}`;
  return markOwned(createClusterDirectory(name, { certificates }));
}

/** Marks an existing directory for removal with its cluster. */
export function markOwned(directory: ClusterDirectory): OwnedDirectory {
  const { folder } = directory;
  return { ...directory, remove: () => void cleanUpSync(folder) };
}
