// The `scheduler` option, which selects where a cluster's scheduler runs, and the common interface to all
// such schedulers.
import type { KeptCluster } from "@acme/futures";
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

/** A cluster's hold on its running scheduler. own-scheduler.ts, scheduler-of-jobs.ts and elsewhere.ts implement it. */
export interface SchedulerHandle {
  readonly place: "process" | "job" | "elsewhere";
  readonly address: string;
  /** URL of the dashboard. Null if there is none on this machine. */
  readonly dashboardLink: string | null;
  /** The scheduler's job, if it runs in one. */
  readonly ref: JobRef | null;
  /** The job that replaces the scheduler's job at its time limit, if any. */
  readonly next?: { readonly script: string; readonly job: ResolvedJob } | null;
  /** Called for each replacement job that is submitted. */
  onSubmitted?: (ref: JobRef) => void;
  /**
   * Resolves when the scheduler has ended or become unreachable. If another essential component has ended
   * instead, `who` names it.
   */
  readonly ended: Promise<{ readonly reason: string; readonly who?: string | undefined }>;
  /** Lets the process exit while the scheduler is running. */
  unref(): void;
  /** Shuts the scheduler down, unless it was started separately. */
  close(reason: string): Promise<void>;
  /** Stops managing the scheduler. One outside this process keeps running. */
  release(): Promise<void>;
}
