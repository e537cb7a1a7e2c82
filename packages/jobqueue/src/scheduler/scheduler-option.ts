// Where a cluster's scheduler lives, as users say it.
// Must not know how it gets there.
import type { KeptCluster } from "@acme/client";
import type { JobRef } from "../drivers/driver.js";
import type { JobOptions, ResolvedJob } from "../options/job-options.js";

/** A scheduler in a job of its own; options of that job that differ from those of the workers. */
export interface SchedulerInJob extends Omit<JobOptions, "processes" | "gpus" | "requeue"> {
  readonly in: "job";
  /** Name of the cluster, under which clients and `acme status` find it; default: a fresh one. */
  readonly name?: string | undefined;
  /** Ends by itself, and its workers with it, when nothing happened for so long, such as `"2h"`. */
  readonly idleTimeout?: string | undefined;
}

/**
 * `{ in: "process" }` (default): a thread of this process. `{ in: "job" }`: a job of its own, which
 * a cluster that is to go on without this process needs, see {@link JobQueueCluster.detach}.
 * `{ address }` or `{ contact }`: one that somebody else started, by its address, or by the name of
 * its cluster, the cluster's directory or a contact file; it stays when this cluster is closed.
 */
export type SchedulerOption =
  | { readonly in: "process" /** @internal */; readonly kept?: KeptCluster | undefined }
  | SchedulerInJob
  | { readonly address: string }
  | { readonly contact: string };

export interface HeldScheduler {
  readonly place: "process" | "job" | "elsewhere";
  readonly address: string;
  /** Opens its dashboard on this machine; null: it is on another one, or has none. */
  readonly dashboardLink: string | null;
  /** Its job. */
  readonly ref: JobRef | null;
  /** The job that follows when the time of its own is up; null or undefined: none does. */
  readonly next?: { readonly script: string; readonly job: ResolvedJob } | null;
  /** Hears of each job that is submitted for it from now on. */
  onSubmitted?: (ref: JobRef) => void;
  /**
   * Resolves when it has ended, or cannot be reached any more; or `who` else has, without whom the
   * cluster cannot be.
   */
  readonly ended: Promise<{ readonly reason: string; readonly who?: string | undefined }>;
  /** The process may end although it is there. */
  unref(): void;
  /** Ends it, unless it is somebody else's. */
  close(reason: string): Promise<void>;
  /** Leaves it to itself. */
  release(): Promise<void>;
}
