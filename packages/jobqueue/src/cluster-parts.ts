// All that has to be there before a cluster of jobs can be, whether it was started or attached to.
// Must not know how it came about.
import type { JobKeeper } from "@acme/client";
import type { Security } from "@acme/comm";
import type { JobQueueOptions } from "./cluster-options.js";
import type { Submission } from "./core/index.js";
import type { Takeover } from "./detached/found-jobs.js";
import type { BatchDriver, JobRef } from "./drivers/driver.js";
import type { ResolvedJob } from "./options/job-options.js";
import type { HeldScheduler } from "./scheduler/scheduler-option.js";
import type { CommandRunner } from "./shell/commands.js";
import type { JobWatch } from "./shell/watchdog.js";
import type { StartGate } from "./start-gate.js";

export interface ClusterPlace {
  readonly name: string;
  /** Null: its scheduler's address is all that is known. */
  readonly folder: string | null;
  /** Safe to call again; leaves a directory alone that is somebody else's. */
  remove(): void;
}

/** Jobs that were there before this process. */
export interface Adopted {
  readonly wantedJobs: number;
  readonly refs: readonly JobRef[];
}

/** What only the clusters of a detached run have. */
export interface KeptParts extends Takeover {
  readonly keeper: JobKeeper;
  /** Of the job that waits for the end of the keeper's. */
  readonly standbyScript: string;
  /** Records jobs for the processes that follow. */
  submitted(refs: readonly JobRef[], submission: Submission): void;
  cancelling(refs: readonly JobRef[]): void;
}

export interface ClusterParts {
  readonly driver: BatchDriver;
  readonly job: ResolvedJob;
  readonly script: string;
  /** Undefined unless the script has a begin time or a dependency. */
  readonly startGate?: StartGate | undefined;
  /** Marks its jobs. */
  readonly tag: string;
  readonly commands: CommandRunner;
  readonly watchdog: JobWatch;
  readonly scheduler: HeldScheduler;
  readonly directory: ClusterPlace;
  readonly security: Security | undefined;
  /** Folder of logs that goes with the cluster; null: the user's own, or none. */
  readonly ownLogs: string | null;
  readonly options: JobQueueOptions;
  readonly adopted: Adopted | null;
  readonly kept?: KeptParts | undefined;
}
