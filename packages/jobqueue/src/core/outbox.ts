// All that can happen to a cluster of jobs. Every one is plain data; nothing else changes state.
// Must not know where an event comes from.
import type { JobDemand } from "@acme/client";
import type { BatchOutcome, JobRef, JobStatus } from "../drivers/driver.js";
import type { AdaptRules } from "./limits.js";

export type RequestId = number;

/** It may work in a moment, with fewer jobs, or never. */
export type SubmitFailure = "busy" | "too-many" | "refused";

/** What a detached run knew when it submitted a job. */
export interface JobMark {
  /** How many jobs in a row came before it without progress. */
  readonly round: number;
  /** How many calls had ended. */
  readonly endedCalls: number;
  readonly atMs: number;
}

/** A job that was submitted by another process. */
export interface AdoptedJob {
  readonly ref: JobRef;
  readonly mark?: JobMark | undefined;
  /** It waits for the end of the job that this process runs in. */
  readonly isStandby?: boolean | undefined;
}

/** Jobs to be submitted by one command. */
export interface Submission {
  readonly submission: number;
  readonly count: number;
  /** Only in a detached run. */
  readonly mark?: JobMark | undefined;
  readonly isStandby?: boolean | undefined;
}

export type ReconcileEvent =
  /** So many jobs are wanted; answered when they are submitted. */
  | { type: "scale"; requestId: RequestId; jobs: number }
  /** The number of jobs follows the work, within these bounds; null: it does not any more. */
  | { type: "adapt"; rules: AdaptRules | null }
  /** So many workers would do; null: the scheduler did not say. */
  | { type: "wished"; workers: number | null; pythonWorkers?: number }
  /** Addresses of workers that may go, the least missed first. */
  | { type: "who-goes"; workers: readonly string[] }
  | { type: "submitted"; submission: number; refs: readonly JobRef[] }
  | {
      type: "submit-failed";
      submission: number;
      why: SubmitFailure;
      message: string;
    }
  /** What the batch system said, asked at `askedMs`. */
  | { type: "polled"; askedMs: number; statuses: readonly JobStatus[] }
  | { type: "poll-failed"; message: string }
  /** The scheduler's workers by the name of their slot. */
  | {
      type: "workers";
      bySlot: ReadonlyMap<string, readonly WorkerSight[]>;
      /** What they have to do is as of now; otherwise it may be older than they are. */
      isFresh?: boolean;
      /** How long the shortest of the waiting tasks takes at least; 0 if nothing waits. */
      nextTaskMs?: number;
    }
  /** The workers of a slot have handed over what they held. */
  /** `isLost`: some were gone before they had finished and handed over. */
  | { type: "retired"; slot: number; ok: boolean; isLost?: boolean }
  | { type: "wait"; requestId: RequestId; workers: number; timeoutMs: number | null }
  | { type: "request-gone"; requestId: RequestId }
  | { type: "log-tail"; slot: number; text: string }
  /** A job has our mark and is no workers'. */
  | { type: "other-job"; name: string }
  /** These jobs were there before us, and so many are wanted. */
  | { type: "adopt"; jobs: number; found: readonly AdoptedJob[] }
  /** So many calls of a detached run have ended. */
  | { type: "progress"; endedCalls: number; isSupervised?: boolean | undefined }
  /** From now on the jobs belong to one map. */
  | { type: "serve-map" }
  /** Answered when nothing is under way, so that another process can take over. */
  | { type: "detach"; requestId: RequestId }
  /** `stopsWorkers`: the scheduler is being closed too, and tells its workers to exit. */
  | { type: "close"; requestId: RequestId; drain: boolean; stopsWorkers?: boolean };

type Reply =
  | { requestId: RequestId; type: "done" }
  | { requestId: RequestId; type: "failed"; code: ReplyCode; message: string };

type ReplyCode = "SUBMIT_FAILED" | "WORKERS_NOT_STARTED" | "CLOSED";

export type ErrorCode = "SUBMIT_FAILED" | "JOBS_FAILED" | "NEVER_RUNS";

/** What else happens, for who listens. */
export type Notification =
  | { type: "worker"; change: "added" | "removed"; job: string; address: string }
  | { type: "scale"; cause: "scale" | "adapt"; jobs: number; before: number }
  | { type: "error"; code: ErrorCode; message: string };

export type Untaken = "stay" | "wait" | "drop";

interface Retire {
  readonly slot: number;
  readonly workers: readonly string[];
  readonly withinMs: number;
  /** If nobody can take what they hold they work on, wait for somebody, or drop it. */
  readonly untaken: Untaken;
}

/** What the scheduler is told of workers that are not here, for those who wait for them. */
export interface Forecast {
  /** So many may still come. */
  readonly coming: number;
  /** What keeps them; empty: nothing is known. */
  readonly why: string;
  /** Some that are wanted will never come. */
  readonly never: boolean;
}

export class ReconcileOutbox {
  submit: Submission[] = [];
  cancel: JobRef[] = [];
  retire: Retire[] = [];
  /** Asks for the end of a job's own output, for the error. */
  tail: { slot: number; ref: JobRef }[] = [];
  poll = false;
  /** Asks the scheduler how many workers get the work done in so many milliseconds. */
  wish: number | null = null;
  /** Asks the scheduler which workers go if so many have to, whole jobs of them. */
  whoGoes: number | null = null;
  /** Null: nothing new. */
  forecast: Forecast | null = null;
  /** The scheduler has to be told of a change in `view.runningJobs`. */
  tellRunning = false;
  /** Of a detached run; null: nothing new. */
  demand: JobDemand | null = null;
  replies: Reply[] = [];
  /** Jobs whose story has gone on, for who listens. */
  changed: JobReport[] = [];
  notifications: Notification[] = [];
  log: { level: "info" | "warn" | "error"; text: string }[] = [];
  wakeAtMs: number | null = null;
  /** Everything is over: nothing of ours is left in the queue. */
  finished = false;
}

export const newOutbox = (): ReconcileOutbox => new ReconcileOutbox();

/** A worker as the scheduler knows it. */
export interface WorkerSight {
  readonly address: string;
  readonly status: string;
  /** Seconds of work that it has. */
  readonly occupancyS: number;
  readonly storedBytes: number;
  /** It is dask's, and runs beside those by which its job is counted. */
  readonly isPython?: boolean;
}

/** The state of one worker job; see {@link JobQueueCluster.jobs}. */
export interface JobReport {
  /** The cluster's own number for the job. */
  readonly slot: number;
  /** Name of the job, as used for its workers; null until it is submitted. */
  readonly name: string | null;
  /** The job's id in the batch system; null until it is submitted. */
  readonly ref: JobRef | null;
  /** Lifecycle phase of the job. */
  readonly phase: Phase | "over";
  /** When the job entered this phase, in milliseconds. */
  readonly sinceMs: number;
  /** Job state as reported by the batch system. */
  readonly batchState: string;
  /** Why the job is pending, or why it ended. */
  readonly reason: string;
  /** Nodes allocated to the job; empty while it is pending. */
  readonly nodes: string;
  /** Actual or expected start time in epoch milliseconds; null if unknown. */
  readonly startMs: number | null;
  /** End time in epoch milliseconds; null if unknown. */
  readonly endMs: number | null;
  /** Number of the job's workers that are connected. */
  readonly workers: number;
  /** How the job ended; null while it has not. */
  readonly outcome: BatchOutcome | "lost" | null;
  /** Whether the job ended because of its walltime, even if its workers retired before the limit. */
  readonly isExpired?: true;
  /** @internal The batch system has ended it at its time limit. */
  readonly isTimedOut?: true;
  /** @internal Its time limit according to the queue, once it has run. */
  readonly limitMs?: number;
  /** @internal It waits for the end of the job that coordinates a detached run. */
  readonly isStandby?: true;
  /** Exit code; null if there is none. */
  readonly exitCode: number | null;
  /** Number of the signal that killed the job, if any. */
  readonly signal: number | null;
  /** Number of times the job was requeued. */
  readonly restarts: number;
}

/**
 * `submitting`: the command is under way. `queued`: submitted. `starting`: the batch system says
 * that it runs, its workers are not all here. `up`: they are. `silent`: they were, and are away.
 * `draining`: its workers are leaving. `cancelling`: we have cancelled it.
 */
export type Phase =
  "submitting" | "queued" | "starting" | "up" | "silent" | "draining" | "cancelling";
