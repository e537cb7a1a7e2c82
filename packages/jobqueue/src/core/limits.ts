// The timeouts, retry limits and other bounds for managing a cluster's jobs. Limits of single commands are
// in shell/limits.ts. See state.ts for detached runs and coordinators.

export const reconcileLimits = {
  /** Poll interval while a job is pending or starting. */
  pollWaitingMs: 5_000,
  /** Poll interval while no change is expected. */
  pollSteadyMs: 30_000,
  /** Delay before the poll that follows a submission or cancellation. */
  pollAfterChangeMs: 1_000,
  /** Maximum poll interval while the batch system is not answering. */
  pollBackoffMs: 60_000,
  /** A job that runs must have all its workers registered within this time. */
  startMs: 120_000,
  /** How long a job's workers may be disconnected before the job counts as failed. */
  silentMs: 10_000,
  /** How long a draining job has to finish its tasks and hand over its results before it is cancelled. */
  drainMs: 600_000,
  /** How long a job has to exit after its workers have left. */
  exitMs: 10_000,
  /** A cancelled job is cancelled again after this time. */
  cancelMs: 15_000,
  /** A job that the queue shows as completing for longer than this is assumed to have no processes left. */
  completingTimeoutMs: 600_000,
  /** A job that ends this close to its time limit, with no reported reason, is assumed to have timed out. */
  atLimitMs: 10_000,
  /** How long a newly submitted job may be missing from the queue listing. */
  unknownMs: 20_000,
  /** How long before a job's time limit its replacement is submitted. */
  replaceLeadMs: 120_000,
  /** How long before a job's time limit its workers are retired. */
  drainLeadMs: 50_000,
  /** How long new workers may take tasks, even if their job seems to have too little time left for them. */
  settleMs: 5_000,
  /** Submissions stop after this many failures within `failureWindowMs`. */
  failures: 4,
  failureWindowMs: 300_000,
  /** Delay before replacing a failed job. It doubles with each further failure. */
  respawnBackoffMs: 2_000,
  respawnBackoffMaxMs: 120_000,
  /** Delay before retrying a submission after a temporary error. */
  submitBackoffMs: 5_000,
  /** How long a controller that has recovered may need to process its backlog of requests. */
  catchUpMs: 3_000,
  /** How long the jobs of an unanswered submission may take to appear in the queue. */
  lateJobMs: 600_000,
  /** Delay before trying another job when the user's quota is full. It doubles with each rejection. */
  fullBackoffMs: 30_000,
  /** The maximum of that delay while we have jobs in the queue. A job that ends is still replaced at once. */
  fullBackoffMaxMs: 900_000,
  /** The rejection count to start from if an earlier coordinator found the quota full. It keeps the delays long. */
  inheritedRefusals: 5,
  /** Whether to wait for quota even with no jobs in the queue, since the map's other clusters may be using it. */
  sharesQuota: false,
  /** Whether tasks continue from their checkpoints in further jobs, so that a time limit loses no work. */
  continuesCalls: false,
  /**
   * In a detached run, the minimum time between submitting a job and submitting its replacement. The index
   * is the number of consecutive replacements without progress. Past the last entry, jobs are no longer
   * replaced.
   */
  roundPausesMs: [0, 15_000, 60_000, 240_000, 960_000] as readonly number[],
  /**
   * If there are enough jobs to give every task its own, a running job starts another task only if its
   * remaining time is this many times the task's expected duration.
   */
  safeTasks: 3,
  /** Maximum delay between submission attempts of a detached run. The longer one applies after a rejection. */
  retryPauseMaxMs: 120_000,
  refusedPauseMaxMs: 600_000,
  /** Maximum size of a job array. */
  arraySize: 1_000,
  /** Maximum number of our jobs in the queue. */
  queuedJobs: 10_000,
};

export type ReconcileLimits = typeof reconcileLimits;

export interface AdaptRules {
  readonly minimumJobs: number;
  readonly maximumJobs: number;
  /** Interval between requests for the scheduler's target. */
  readonly intervalMs: number;
  /** Running jobs are retired only after this many consecutive targets below the current size. */
  readonly waitCount: number;
  /** Target time for completing the current work. */
  readonly targetDurationMs: number;
  /** No running job is retired for this long after scaling up. */
  readonly cooldownMs: number;
  /**
   * If a job has been pending this long, the queue counts as slow and scaling up pauses. Pending jobs are
   * also kept this long after they become unnecessary.
   */
  readonly patienceMs: number;
}

export const adaptDefaults: AdaptRules = Object.freeze({
  minimumJobs: 0,
  maximumJobs: Number.POSITIVE_INFINITY,
  intervalMs: 1_000,
  waitCount: 3,
  targetDurationMs: 5_000,
  cooldownMs: 10_000,
  patienceMs: 60_000,
});
