// Types that a detached run passes to the map in its coordinator process. A run has one coordinator at a
// time, and another takes over if that process exits.
import type { Dashboard } from "@acme/credentials/dashboard-link";
import type { KeptCluster, RunJob } from "@acme/futures";
import type { Ownership } from "@acme/runs";

/** Describes the previous coordinator's job, which was killed for exceeding its memory limit. */
export interface MemoryKill {
  readonly job: string;
  readonly cluster: string;
  /** The numbers of the calls that were started last in that job. */
  readonly taskIds: readonly number[];
}

export interface Coordinator {
  /** An id that all coordinators of the run share. */
  readonly id: string;
  readonly kept: KeptCluster;
  /** The coordinator's ownership of the run folder. The coordinator releases it, not the map. */
  readonly owner: Ownership;
  /** The batch system that was detected at submission. Undefined if the run is local. */
  readonly batchSystem: string | undefined;
  /** The session that submitted the run, and its command line. */
  readonly session: number;
  readonly command: readonly string[];
  readonly memoryKill: MemoryKill | undefined;
  /** Lists the run's jobs that are in the batch queue. */
  listJobs(): Promise<readonly RunJob[]>;
  /** Called when the cluster has started, before calls are submitted. */
  onBegin(dashboard: Dashboard | null): Promise<void>;
  /** Called when a full disk stops the map, before its calls and jobs are cancelled. */
  onFullDisk(): Promise<void>;
}
