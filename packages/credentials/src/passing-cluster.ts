// Creates temporary credential directories for unnamed clusters. A process removes its directory when it
// finishes. If it is killed, a later process removes the directory.

import { cleanUpSync } from "@acme/runtime/files";
import {
  type ClusterDirectory,
  type CreateOptions,
  createClusterDirectory,
} from "./cluster-directory.js";
import { clustersFolder } from "./places.js";
import { nameForProcess, removeLeftovers } from "./process-space.js";

const kinds = ["local", "scheduler", "jobqueue", "mpi"] as const;

/** A cluster directory that lasts only as long as its process. */
export interface PassingCluster extends ClusterDirectory {
  /** Removes the directory. Safe to call twice. */
  remove(): void;
}

/**
 * Creates a cluster directory named after this process, and starts removing those of dead processes.
 *
 * @param kind - the prefix of the directory's name
 * @param options - `pid`: the process that owns the directory; default: this one
 * @throws CredentialsError if the directory cannot be written
 */
export function createPassingCluster(
  kind: (typeof kinds)[number],
  options: CreateOptions & { readonly pid?: number | undefined } = {},
): PassingCluster {
  const directory = createClusterDirectory(nameForProcess(kind, options.pid), options);
  void removeLeftovers(clustersFolder(), kinds);
  return { ...directory, remove: () => removePassingCluster(directory) };
}

/** Removes the directory, ignoring file system errors, since the next process retries. Safe to call twice. */
export function removePassingCluster({ folder }: Pick<ClusterDirectory, "folder">): void {
  try {
    cleanUpSync(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
}
