// The clusters of a detached run, whose jobs outlive the process that submitted them: what the run and the
// package for batch systems tell each other. Only types.

/** @internal A cluster whose jobs outlive this process, for the next one that starts it under this name. */
export interface KeptCluster {
  readonly name: string;
  /** Where its jobs are recorded. */
  readonly folder: string;
  /** The process that starts it; never stored. */
  readonly keeper?: JobKeeper | undefined;
}

/** @internal The process of a detached run that starts a cluster, as that cluster sees it. */
export interface JobKeeper {
  /** Name of the run, and of its first cluster. */
  readonly runName: string;
  /** False: it submits the jobs that are missing and starts no scheduler. */
  readonly coordinates: boolean;
  /** Arguments of Node that come before a job's name and its worker's command; undefined: jobs only compute. */
  readonly launcher: readonly string[] | undefined;
  /** What a job with a launcher needs besides the memory of its worker. */
  readonly coordinatorBytes?: number | undefined;
  /** The job that it runs in; undefined on the submitting machine. */
  readonly ownJob?: { readonly name: string; readonly hasWorker: boolean } | undefined;
  /** The coordinator before it, if there was one. `hasWorker`: it left while the worker of its job went on. */
  readonly predecessor?:
    | { readonly job: string | undefined; readonly hasWorker?: boolean | undefined }
    | undefined;
  /** The `quota` in the last demand that an earlier process has recorded for a cluster. */
  earlierQuota?(cluster: string): number | undefined;
  /** Whether the run's background process is alive. */
  isSupervised?(): boolean;
  /** How many calls of the run have ended. */
  endedCalls(): number;
  /** Ends this process if another one has taken the run over. */
  exitIfDisplaced(): void;
  /** False once the run is ending. */
  maySubmit(): boolean;
  onDemand(cluster: string, demand: JobDemand): void;
}

/** @internal How many jobs a cluster needs, and what keeps it from having them. */
export interface JobDemand {
  readonly wanted: number;
  /** Of its jobs, those that wait or run, and those that have workers. */
  readonly live: number;
  readonly working: number;
  readonly obstacle: SubmitObstacle | null;
  /** How many jobs it had when a full quota last refused one more. */
  readonly quota?: number | undefined;
}

/** @internal Why no job is being submitted. */
export interface SubmitObstacle {
  /** `failing`: jobs ended without progress, and the next ones follow after a pause; `given-up`: none follow. */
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
  /** `held`: also a job that is suspended. `running`: also one that is starting or completing. */
  readonly state: "pending" | "held" | "running" | "ended";
  /** It waits for something that will not come. */
  readonly isHopeless: boolean;
  /** It cannot start under the current limits or permissions, which an administrator may restore. */
  readonly isBlocked?: boolean | undefined;
  /** It has ended, and the queue names no other cause than its time limit. */
  readonly mayHaveTimedOut?: boolean | undefined;
  /** The job whose end it waits for. */
  readonly after: string | undefined;
  /** Undefined unless it was cancelled. */
  readonly cancelledBy: "run" | "user" | undefined;
  readonly submittedMs: number | undefined;
  /** When it ends at the latest. */
  readonly endMs: number | undefined;
  /** Its state, and why it waits or ended. */
  readonly text: string;
}

/** @internal The batch jobs of one detached run. */
export interface RunJobs {
  /** Jobs can coordinate: they run shell scripts, and one can wait for the end of another. */
  readonly mayCoordinate: boolean;
  /** Submits a job that runs only the launcher. @returns its name */
  submitCandidate(job: CandidateJob): Promise<string>;
  /** Submits what one of its clusters lacks of so many jobs; the keeper hears how that went. */
  replenish(cluster: string, jobs: number, keeper: JobKeeper): Promise<void>;
  /** Those that the queue knows. */
  list(): Promise<readonly RunJob[]>;
  /** Resolves when they have left the queue. */
  cancel(which: (job: RunJob) => boolean): Promise<void>;
  /** @returns the cluster of a job that the batch system has killed for its memory; else undefined */
  killedForMemory(job: string): Promise<string | undefined>;
}

/** @internal A job without a worker that may coordinate. */
export interface CandidateJob {
  readonly launcher: readonly string[];
  readonly memoryBytes: number;
  readonly partition?: string | undefined;
  readonly walltime?: string | number | undefined;
  readonly account?: string | undefined;
  readonly jobOptions?: string | readonly string[] | undefined;
}
