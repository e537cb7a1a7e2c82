// Limits for the workers and batch jobs to which a map sends its calls.

export const dispatchLimits = Object.freeze({
  /** How long the idle local workers of a Python kernel are kept for reuse. This matches loky. */
  warmMs: 300_000,
  /** If the Python processes of a map take longer than this to end, its workers are closed instead of kept. */
  renewMs: 10_000,
  /** Beside kept processes, spares start after this pause, so that their imports do not slow maps in a loop. */
  spareDelayMs: 250,
  /** The maximum number of job sizes for calls with different needs. */
  jobSizes: 5,
  /** The interval for redistributing a map's workers among its job sizes. */
  shareWorkersMs: 1_000,
  /** The worker limit of each pool of larger jobs for killed calls, unless `nWorkers` is set. */
  largerJobs: 100,
  /**
   * A call counts as having had its job's full walltime if it started within `jobStartMs` plus
   * `jobStartShare` of the walltime.
   */
  jobStartMs: 15_000,
  jobStartShare: 0.01,
  /**
   * A fraction of the walltime with two uses. It replaces `jobStartShare` for a call that was cut off
   * before, and a job counts as near its end when only this fraction remains.
   */
  jobEdgeShare: 0.1,
  /** Extra start-up time that is allowed for once a call is cut off for the third time. */
  slowStartMs: 120_000,
  /** A coordinator checks this often which calls are running at the end of their jobs. */
  jobEndPollMs: 5_000,
  /** The interval for checking whether a job that is past its end time has ended. */
  jobOverrunMs: 15_000,
  /** How late the end of a task may be reported, when deciding whether it ran before space was freed. */
  reportDelayMs: 2_000,
  /** The maximum number of distinct program warnings that a map prints. The call logs contain all of them. */
  programWarnings: 10,
  /**
   * A cluster's slots are counted every `slotsMs`, or every `firstSlotsMs` while workers are absent or
   * changing. The user is warned after `noWorkersMs` without a worker.
   */
  slotsMs: 10_000,
  firstSlotsMs: 500,
  noWorkersMs: 3_000,
  /** The combined size of the function and its shared arguments that triggers a warning. */
  sharedWarningBytes: 50_000_000,
});
