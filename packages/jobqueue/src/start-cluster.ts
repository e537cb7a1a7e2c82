// Starts or attaches to a cluster on any batch system, and submits its first jobs. A failed start cleans up
// after itself.
import { warnInTask } from "@acme/cluster";
import type { JobQueueOptions } from "./cluster-options.js";
import type { ClusterSetup } from "./cluster-setup.js";
import { startDetached } from "./detached/start-kept.js";
import type { BatchSystem } from "./drivers/driver.js";
import type { JobQueueCluster } from "./job-queue-cluster.js";
import { checkClusterOptions } from "./options/check-cluster-options.js";
import { type ClusterContact, expectContact } from "./scheduler/detached-file.js";

export async function startCluster<C extends JobQueueCluster>(
  system: BatchSystem,
  options: JobQueueOptions,
  createCluster: (setup: ClusterSetup) => C,
): Promise<C> {
  checkClusterOptions(options);
  warnInTask(`a cluster of ${system.toUpperCase()} jobs`);
  // Load this on demand, since many programs import this package without starting a cluster.
  const { setUpCluster } = await import("./set-up-cluster.js");
  const setup = await setUpCluster(system, options);
  const cluster = createCluster(setup);
  try {
    if (setup.detached !== undefined) await startDetached(cluster, setup, options);
    else if (options.nWorkers !== undefined) await cluster.scale(options.nWorkers);
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

export async function attachTo<C extends JobQueueCluster>(
  system: BatchSystem,
  contact: ClusterContact | string,
  createCluster: (setup: ClusterSetup) => C,
): Promise<C> {
  expectContact("attach()", contact);
  const { attachedSetup } = await import("./attached-setup.js");
  return createCluster(await attachedSetup(system, contact));
}
