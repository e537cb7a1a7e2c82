// The inputs and outputs of the job-queue core, the state machine that decides which jobs to submit and cancel.
// Events are plain data, and are the only way to change its state. The outbox lists the actions for the shell, the
// code that performs I/O. See state.ts for slots and detached runs. The two main types are `ReconcileEvent` and
// `ReconcileOutbox`.
import type { JobDemand } from "@acme/futures";
import type { BatchOutcome, JobRef, JobStatus } from "../drivers/driver.js";
import type { AdaptRules } from "./limits.js";

export type RequestId = number;

/** Why a submission failed: `busy` may succeed later, `too-many` with fewer jobs, and `refused` never. */
export type SubmitFailure = "busy" | "too-many" | "refused";

/** The progress of a detached run at the time when a job was submitted. */
export interface JobMark {
  /** How many times in a row jobs were replaced without progress before this one. */
  readonly round: number;
  /** How many calls had ended. */
  readonly endedCalls: number;
  readonly atMs: number;
}

/** A job that was submitted by another process. */
export interface AdoptedJob {
  readonly ref: JobRef;
  readonly mark?: JobMark | undefined;
  /** Whether the job waits for the end of the job in which this process runs. */
  readonly isStandby?: boolean | undefined;
}

/** Jobs to be submitted by one command. */
export interface Submission {
  readonly submission: number;
  readonly count: number;
  /** Set only in a detached run. */
  readonly mark?: JobMark | undefined;
  readonly isStandby?: boolean | undefined;
}

export type ReconcileEvent =
  /** Sets the target number of jobs. Answered once they are submitted. */
  | { type: "scale"; requestId: RequestId; jobs: number }
  /** Starts adaptive scaling, or stops it if `rules` is null. */
  | { type: "adapt"; rules: AdaptRules | null }
  /** The scheduler's target number of workers, which is null if it did not answer. */
  | { type: "wished"; workers: number | null; pythonWorkers?: number }
  /** Addresses of the workers that the scheduler can spare, least useful first. */
  | { type: "who-goes"; workers: readonly string[] }
  | { type: "submitted"; submission: number; refs: readonly JobRef[] }
  | {
      type: "submit-failed";
      submission: number;
      why: SubmitFailure;
      message: string;
    }
  /** The result of a queue poll that was started at `askedMs`. */
  | { type: "polled"; askedMs: number; statuses: readonly JobStatus[] }
  | { type: "poll-failed"; message: string }
  /** The scheduler's workers by the name of their slot. */
  | {
      type: "workers";
      bySlot: ReadonlyMap<string, readonly WorkerView[]>;
      /** Whether the workers' load figures are current. Otherwise they may be older than the list of workers. */
      isFresh?: boolean;
      /** A lower bound on the duration of the waiting tasks, or 0 if none is waiting. */
      nextTaskMs?: number;
    }
  /** Retiring a job's workers has completed. `isLost` means that some disappeared before handing over. */
  | { type: "retired"; slot: number; ok: boolean; isLost?: boolean }
  | { type: "wait"; requestId: RequestId; workers: number; timeoutMs: number | null }
  | { type: "request-gone"; requestId: RequestId }
  | { type: "log-tail"; slot: number; text: string }
  /** A job has our tag but is not a worker job, so it must not be adopted. */
  | { type: "other-job"; name: string }
  /** Takes over the jobs of an earlier process, and sets the target number to `jobs`. */
  | { type: "adopt"; jobs: number; found: readonly AdoptedJob[] }
  /** Reports how many calls of a detached run have ended. */
  | { type: "progress"; endedCalls: number; isSupervised?: boolean | undefined }
  /** From now on the jobs belong to one map. */
  | { type: "serve-map" }
  /** Prepares for another process to take over. Answered once no job is being submitted, drained or cancelled. */
  | { type: "detach"; requestId: RequestId }
  /** Ends all jobs. `stopsWorkers` means that the scheduler is closing too, and will tell its workers to exit. */
  | { type: "close"; requestId: RequestId; drain: boolean; stopsWorkers?: boolean };

type Reply =
  | { requestId: RequestId; type: "done" }
  | { requestId: RequestId; type: "failed"; code: ReplyCode; message: string };

type ReplyCode = "SUBMIT_FAILED" | "WORKERS_NOT_STARTED" | "CLOSED";

export type ErrorCode = "SUBMIT_FAILED" | "JOBS_FAILED" | "NEVER_RUNS";

/** Events for the cluster's listeners. */
export type Notification =
  | { type: "worker"; change: "added" | "removed"; job: string; address: string }
  | { type: "scale"; cause: "scale" | "adapt"; jobs: number; before: number }
  | { type: "error"; code: ErrorCode; message: string };

export type OrphanResultPolicy = "stay" | "wait" | "drop";

interface RetireRequest {
  readonly slot: number;
  readonly workers: readonly string[];
  readonly withinMs: number;
  /** What the workers do if no other worker can take their results: stay, wait for a worker, or drop the results. */
  readonly orphanResults: OrphanResultPolicy;
}

/** The outlook for missing workers. The scheduler passes it on to clients that are waiting for workers. */
export interface Forecast {
  /** Number of workers that may still arrive. */
  readonly coming: number;
  /** Why they are delayed. Empty if unknown. */
  readonly why: string;
  /** Whether some of the requested workers will never arrive. */
  readonly never: boolean;
}

/** The actions that a step requests. The step fills it in, and the shell then carries them out. */
export class ReconcileOutbox {
  submit: Submission[] = [];
  cancel: JobRef[] = [];
  retire: RetireRequest[] = [];
  /** Failed jobs whose last output should be read for the error message. */
  tail: { slot: number; ref: JobRef }[] = [];
  poll = false;
  /** Asks the scheduler how many workers are needed to finish the work in this many milliseconds. */
  targetRequestMs: number | null = null;
  /** Asks the scheduler to choose this many workers to retire, grouped by job. */
  workersToRetire: number | null = null;
  /** Null if the forecast has not changed. */
  forecast: Forecast | null = null;
  /** Whether `view.runningJobs` has changed and must be sent to the scheduler. */
  reportRunning = false;
  /** A detached run's demand for jobs. Null if it has not changed. */
  demand: JobDemand | null = null;
  replies: Reply[] = [];
  /** Jobs that changed in this step, for the cluster's listeners. */
  changed: JobReport[] = [];
  notifications: Notification[] = [];
  log: { level: "info" | "warn" | "error"; text: string }[] = [];
  wakeAtMs: number | null = null;
  /** Whether the cluster has closed and none of its jobs are left in the queue. */
  finished = false;
}

export const newOutbox = (): ReconcileOutbox => new ReconcileOutbox();

/** A worker as the scheduler knows it. */
export interface WorkerView {
  readonly address: string;
  readonly status: string;
  /** Estimated seconds of work assigned to the worker. */
  readonly occupancyS: number;
  readonly storedBytes: number;
  /** Whether this is a Python Dask worker, which does not count towards its job's worker processes. */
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
  /** @internal Whether the batch system ended the job at its time limit. */
  readonly isTimedOut?: true;
  /** @internal The job's time limit according to the queue. Known once the job has started. */
  readonly limitMs?: number;
  /** @internal Whether the job waits for the end of the job that coordinates a detached run. */
  readonly isStandby?: true;
  /** Exit code; null if there is none. */
  readonly exitCode: number | null;
  /** Number of the signal that killed the job, if any. */
  readonly signal: number | null;
  /** Number of times the job was requeued. */
  readonly restarts: number;
}

/**
 * The lifecycle of a job:
 *
 * - `submitting`: the submit command is running.
 * - `queued`: the job is pending.
 * - `starting`: the job is running, but not all its workers have connected.
 * - `up`: all its workers are connected.
 * - `silent`: its workers were connected, but have disconnected.
 * - `draining`: its workers are retiring.
 * - `cancelling`: the job has been cancelled, but is still in the queue.
 */
export type Phase =
  "submitting" | "queued" | "starting" | "up" | "silent" | "draining" | "cancelling";
