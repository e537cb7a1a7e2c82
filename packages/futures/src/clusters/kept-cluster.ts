// The interfaces between a detached run and `@acme/jobqueue`. A detached run's jobs outlive the process
// that submitted them. One process at a time, the coordinator, runs the scheduler and sends the calls. A
// job's first process, the launcher, starts its worker and, when needed, a coordinator.

/** @internal A cluster whose jobs outlive this process. The next process to use the name adopts them. */
export interface KeptCluster {
  readonly name: string;
  /** Where its jobs are recorded. */
  readonly folder: string;
  /** The process that starts the cluster. This field is never stored. */
  readonly runProcess?: RunProcess | undefined;
}

/** @internal The process that started a detached run's cluster, as the cluster sees it. */
export interface RunProcess {
  /** Name of the run, and of its first cluster. */
  readonly runName: string;
  /** Whether this process coordinates. If not, it only submits missing jobs and starts no scheduler. */
  readonly coordinates: boolean;
  /** The Node arguments that precede a job's name and worker command. Undefined if jobs only run workers. */
  readonly launcher: readonly string[] | undefined;
  /** The memory that a job with a launcher needs in addition to its worker's. */
  readonly coordinatorBytes?: number | undefined;
  /** The job in which this process runs. Undefined on the submitting machine. */
  readonly ownJob?: { readonly name: string; readonly hasWorker: boolean } | undefined;
  /** The previous coordinator, if any. `hasWorker` is true if its job's worker kept running after it exited. */
  readonly predecessor?:
    | { readonly job: string | undefined; readonly hasWorker?: boolean | undefined }
    | undefined;
  /** Returns the last `JobDemand.quota` that an earlier process recorded for a cluster. */
  earlierQuota?(cluster: string): number | undefined;
  /** Whether the run's background process is alive. */
  isSupervised?(): boolean;
  /** How many calls of the run have ended. */
  endedCalls(): number;
  /** Exits this process if another process has taken over the run. */
  exitIfDisplaced(): void;
  /** False once the run is ending. */
  maySubmit(): boolean;
  onDemand(cluster: string, demand: JobDemand): void;
}

/** @internal How many jobs a cluster needs and has, and why more cannot be submitted. */
export interface JobDemand {
  readonly wanted: number;
  /** `live` counts the pending and running jobs, and `working` the jobs that have workers. */
  readonly live: number;
  readonly working: number;
  readonly obstacle: SubmitObstacle | null;
  /** How many jobs the cluster had when a submission was last rejected by a quota. */
  readonly quota?: number | undefined;
}

/** @internal Why no job is being submitted. */
export interface SubmitObstacle {
  /** `failing` means that jobs ended without progress and are retried after a pause; `given-up` ends retries. */
  readonly kind: "quota" | "unanswered" | "refused" | "failing" | "given-up";
  /** What the batch system said, or how the last job ended. */
  readonly text: string;
  readonly sinceMs: number;
  readonly retryAtMs: number | null;
}

/** @internal One batch job of a detached run. */
export interface RunJob {
  readonly name: string;
  /** Undefined for a job without a worker. */
  readonly cluster: string | undefined;
  readonly mayCoordinate: boolean;
  /** `held` includes suspended jobs. `running` includes jobs that are starting or completing. */
  readonly state: "pending" | "held" | "running" | "ended";
  /** Whether the job waits for a condition that can never be met. */
  readonly isHopeless: boolean;
  /** Whether current limits or permissions keep the job from starting. An administrator may change them. */
  readonly isBlocked?: boolean | undefined;
  /** Whether the job has ended and the queue reports no cause other than its time limit. */
  readonly mayHaveTimedOut?: boolean | undefined;
  /** The job that must end before this job starts. */
  readonly after: string | undefined;
  /** Who cancelled the job. Undefined if it was not cancelled. */
  readonly cancelledBy: "run" | "user" | undefined;
  readonly submittedMs: number | undefined;
  /** The latest time at which the job will end. */
  readonly endMs: number | undefined;
  /** A description of the job's state and the reason for it. */
  readonly text: string;
}

/** @internal The batch jobs of one detached run. */
export interface RunJobs {
  /** Whether jobs can act as coordinators, which requires shell scripts and job dependencies. */
  readonly mayCoordinate: boolean;
  /** Submits a job that runs only the launcher. @returns its name */
  submitCandidate(job: CandidateJob): Promise<string>;
  /** Submits jobs until the cluster has the given number, and reports the outcome to the run's process. */
  replenish(cluster: string, jobs: number, runProcess: RunProcess): Promise<void>;
  /** Lists the run's jobs that are known to the queue. */
  list(): Promise<readonly RunJob[]>;
  /** Cancels the matching jobs, and resolves when they have left the queue. */
  cancel(which: (job: RunJob) => boolean): Promise<void>;
  /**
   * Keeps a job waiting until the run's jobs have ended. It ends with the outcome of this submission
   * (`isOwn`), or of one that waits for it.
   */
  addOutcomeJob(job: string, details: { readonly isOwn: boolean }): void;
  /** Whether an answer of the queue has shown that the user cancelled the run's own outcome job. */
  isOutcomeJobCancelled(): boolean;
  cancelOutcomeJob(job: string): Promise<void>;
  /** Returns the job's cluster if the job was killed for exceeding its memory, and otherwise undefined. */
  killedForMemory(job: string): Promise<string | undefined>;
}

/** @internal A job that has no worker and exists only to run a coordinator. */
export interface CandidateJob {
  readonly launcher: readonly string[];
  readonly memoryBytes: number;
  readonly partition?: string | undefined;
  readonly walltime?: string | number | undefined;
  readonly account?: string | undefined;
  readonly jobOptions?: string | readonly string[] | undefined;
}
