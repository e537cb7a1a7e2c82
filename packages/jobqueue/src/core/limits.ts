// Every number that bounds what this core waits for, asks for or tries again.
// What bounds single commands belongs to the shell.

export const reconcileLimits = {
  /** Between two polls while a job waits or starts. */
  pollWaitingMs: 5_000,
  /** Between two polls when all is as it should be. */
  pollSteadyMs: 30_000,
  /** Before a poll that follows something we did. */
  pollSoonMs: 1_000,
  /** Between polls while the batch system does not answer, at most. */
  pollBackoffMs: 60_000,
  /** A job that runs must have all its workers registered within this time. */
  startMs: 120_000,
  /** Workers may be away for so long before their job is given up. */
  silentMs: 10_000,
  /** For tasks to end and results to move before a job is cancelled. */
  drainMs: 600_000,
  /** For the job to end by itself after its workers have left. */
  exitMs: 10_000,
  /** A cancelled job is cancelled again after this time. */
  cancelMs: 15_000,
  /** A job that the queue shows as completing for longer than this is assumed to have no processes left. */
  endingMs: 600_000,
  /** A job that ends within this time of its limit, for no reason that the queue names, was ended by the limit. */
  atLimitMs: 10_000,
  /** A submitted job may be unknown to the batch system for so long. */
  unknownMs: 20_000,
  /** A replacement is asked for so long before a job's time is up. */
  replaceLeadMs: 120_000,
  /** Workers of a job whose time is up are told to leave so long before. */
  drainLeadMs: 50_000,
  /** A worker that has come is left alone for so long, however little time its job has. */
  settleMs: 5_000,
  /** Failures within `failureWindowMs` after which nothing is submitted any more. */
  failures: 4,
  failureWindowMs: 300_000,
  /** After the first failure; doubled with each further one. */
  respawnBackoffMs: 2_000,
  respawnBackoffMaxMs: 120_000,
  /** After a submission failed for a reason that may pass. */
  submitBackoffMs: 5_000,
  /** A controller that answers again takes so long for what it was sent before. */
  catchUpMs: 3_000,
  /** Jobs of such a submission may turn up in the queue for so long. */
  strayMs: 600_000,
  /** Until another job is tried when the user's quota is full; doubled with each refusal. */
  fullBackoffMs: 30_000,
  /** The longest such pause while some of our jobs are in the queue. The end of one of them cuts it short. */
  fullBackoffMaxMs: 900_000,
  /** A quota that an earlier coordinator has found counts as this many refusals, so that the pauses stay long. */
  inheritedRefusals: 5,
  /** Whether waiting for room applies to a cluster without jobs too, as others of its map may have them all. */
  sharesQuota: false,
  /**
   * Of a detached run: how long after a job that made no progress its replacement may be submitted, by round.
   * After the last round none is.
   */
  roundPausesMs: [0, 15_000, 60_000, 240_000, 960_000] as readonly number[],
  /** While each waiting task has a job in the queue, a job needs time for so many average tasks to begin one. */
  safeTasks: 3,
  /** Of a detached run: between two attempts to submit, at most; if they are refused outright, longer. */
  retryPauseMaxMs: 120_000,
  refusedPauseMaxMs: 600_000,
  /** Elements of one array. */
  arraySize: 1_000,
  /** Jobs of ours that may be in the queue at once. */
  queuedJobs: 10_000,
};

export type ReconcileLimits = typeof reconcileLimits;

export interface AdaptRules {
  readonly minimumJobs: number;
  readonly maximumJobs: number;
  /** Between two questions to the scheduler. */
  readonly intervalMs: number;
  /** So many answers in a row must wish for fewer jobs before any that run leave. */
  readonly waitCount: number;
  /** The work at hand should be done in about this time. */
  readonly targetDurationMs: number;
  /** After growing nothing that runs leaves for so long. */
  readonly cooldownMs: number;
  /**
   * Jobs may wait in the queue for so long before it counts as slow, when no more are submitted;
   * and so long they stay there after they seem to be needed no more.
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
