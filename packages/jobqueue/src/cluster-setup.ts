// Defines `ClusterSetup`, the parts from which a job-queue cluster is constructed: its driver, job script,
// scheduler, directory and so on. Starting a cluster and attaching to one both produce it. `DetachedSetup` adds the
// parts for a detached run, a map that a coordinator process continues without the user's process.

import type { Security } from "@acme/comm";
import type { RunProcess } from "@acme/futures";
import type { JobQueueOptions } from "./cluster-options.js";
import type { Submission } from "./core/index.js";
import type { Takeover } from "./detached/found-jobs.js";
import type { BatchDriver, JobRef, JobStatus } from "./drivers/driver.js";
import type { ResolvedJob } from "./options/job-options.js";
import type { SchedulerHandle } from "./scheduler/scheduler-option.js";
import type { CommandRunner } from "./shell/commands.js";
import type { JobWatch } from "./shell/watchdog.js";
import type { StartGate } from "./start-gate.js";

export interface ClusterIdentity {
  readonly name: string;
  /** The cluster directory. Null if only the scheduler's address is known. */
  readonly folder: string | null;
  /** Removes the directory if this cluster owns it. Safe to call twice. */
  remove(): void;
}

/** Jobs taken over from an earlier process. */
export interface AdoptedJobs {
  readonly wantedJobs: number;
  readonly refs: readonly JobRef[];
}

/** Additional setup for the clusters of a detached run. */
export interface DetachedSetup extends Takeover {
  readonly runProcess: RunProcess;
  /** The script of the standby job, which waits for the coordinator's job to end. */
  readonly standbyScript: string;
  /** Records submitted jobs, so that later processes can find them. */
  submitted(refs: readonly JobRef[], submission: Submission): void;
  cancelling(refs: readonly JobRef[]): void;
  /** Receives each answer of the queue. */
  readonly listed: (statuses: readonly JobStatus[]) => void;
}

export interface ClusterSetup {
  readonly driver: BatchDriver;
  readonly job: ResolvedJob;
  readonly script: string;
  /** Undefined unless the script has a begin time or a dependency. */
  readonly startGate?: StartGate | undefined;
  /** The tag that identifies this cluster's jobs in the queue. */
  readonly tag: string;
  readonly commands: CommandRunner;
  readonly watchdog: JobWatch;
  readonly scheduler: SchedulerHandle;
  readonly directory: ClusterIdentity;
  readonly security: Security | undefined;
  /** A log folder to remove with the cluster. Null if the user chose the folder, or there is none. */
  readonly ownLogs: string | null;
  readonly options: JobQueueOptions;
  readonly adopted: AdoptedJobs | null;
  readonly detached?: DetachedSetup | undefined;
}
