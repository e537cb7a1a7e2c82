// Where a cluster's scheduler lives, as users say it.
// Must not know how it gets there.
import type { KeptCluster } from "@acme/client";
import type { JobRef } from "../drivers/driver.js";
import type { JobOptions, ResolvedJob } from "../options/job-options.js";

/** Runs the scheduler as its own batch job, with options that override those of the worker jobs. */
export interface SchedulerInJob extends Omit<JobOptions, "processes" | "gpus" | "requeue"> {
  /** Selects a batch job as the place for the scheduler. */
  readonly in: "job";
  /** Name of the cluster, under which clients and `acme status` find it; default: a fresh one. */
  readonly name?: string | undefined;
  /** Idle time after which the scheduler and its workers shut down, such as `"2h"`. */
  readonly idleTimeout?: string | undefined;
}

/**
 * Where a cluster's scheduler runs. `{ in: "process" }` (default): in a thread of this process. `{ in: "job" }`: in its
 * own job, as {@link JobQueueCluster.detach} requires. `{ address }` or `{ contact }` (a cluster name, directory or
 * scheduler file): an existing scheduler, which keeps running when this cluster closes.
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
