// What a map must know when it is one of the coordinators of a detached run, which follow each other.
// Only types, since both the map and the detached run need them.
import type { Dashboard } from "@acme/credentials/dashboard-link";
import type { Ownership } from "@acme/runs";
import type { KeptCluster, RunJob } from "../../kept-cluster.js";

/** The job of the coordinator before was killed for its memory. */
export interface MemoryKill {
  readonly job: string;
  readonly cluster: string;
  /** The numbers of the calls that were begun there last. */
  readonly taskIds: readonly number[];
}

export interface Coordinator {
  /** The same for all of them. */
  readonly id: string;
  readonly kept: KeptCluster;
  /** It has claimed the run folder, and releases it itself. */
  readonly owner: Ownership;
  /** As it was found at the submission; undefined: this machine. */
  readonly batchSystem: string | undefined;
  /** The session that submitted the run, and its command line. */
  readonly session: number;
  readonly command: readonly string[];
  readonly memoryKill: MemoryKill | undefined;
  /** The jobs of the run that the queue knows. */
  listJobs(): Promise<readonly RunJob[]>;
  /** The cluster is there, and calls are about to be sent. */
  onBegin(dashboard: Dashboard | null): Promise<void>;
}
