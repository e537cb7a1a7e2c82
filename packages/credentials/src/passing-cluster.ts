// Directories of clusters that nobody named: they go with their process, and what a killed process
// left is swept by the next one.

import { cleanUpSync } from "@acme/runtime/files";
import {
  type ClusterDirectory,
  type CreateOptions,
  createClusterDirectory,
} from "./cluster-directory.js";
import { clustersFolder } from "./places.js";
import { nameForProcess, removeLeftovers } from "./process-space.js";

const kinds = ["local", "scheduler", "jobqueue", "mpi"] as const;

/** A cluster directory for as long as this process lives. */
export interface PassingCluster extends ClusterDirectory {
  /** Safe to call again. */
  remove(): void;
}

/**
 * Makes a cluster directory that is called after this process, and begins to remove those of
 * processes that are gone.
 *
 * @param kind - first word of its name
 * @param options - `pid`: of another process that it goes with
 * @throws CredentialsError if it cannot be written
 */
export function createPassingCluster(
  kind: (typeof kinds)[number],
  options: CreateOptions & { readonly pid?: number | undefined } = {},
): PassingCluster {
  const directory = createClusterDirectory(nameForProcess(kind, options.pid), options);
  void removeLeftovers(clustersFolder(), kinds);
  return { ...directory, remove: () => removePassingCluster(directory) };
}

/** Best effort: the next process that starts tries again. Safe to call again. */
export function removePassingCluster({ folder }: Pick<ClusterDirectory, "folder">): void {
  try {
    cleanUpSync(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
}
