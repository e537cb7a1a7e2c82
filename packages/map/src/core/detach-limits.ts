// Limits for detached runs. The coordinator is the process that sends a run's calls. A launcher is the
// first process of each job, and the supervisor is the background process on the submitting machine.

export const detachLimits = Object.freeze({
  /** A run is abandoned after this many consecutive coordinator crashes with no call finishing in between. */
  crashes: 3,
  /** Bytes that are set aside in the run folder, for recording its end on a full disk. */
  reserveBytes: 2 ** 16,
  /** The interval for polling the records of a run. Launchers poll less often, since every job has one. */
  pollMs: 500,
  launcherPollMs: 1_000,
  /** The minimum and maximum interval between queries to the batch system. */
  minQueryMs: 2_000,
  queueMs: 60_000,
  /** After this long without a heartbeat, the batch system is asked whether the coordinator's job has ended. */
  overdueMs: 5_000,
  /** After this long without a heartbeat, the run is shown as waiting for its next coordinator. */
  heartbeatGapMs: 30_000,
  /**
   * Jobs add a random delay of up to this value times the number of jobs, so that few query the batch
   * system at once.
   */
  spreadPerJobMs: 500,
  /** A coordinator whose job is suspended is replaced when it has been silent for this long. */
  suspendedMs: 15_000,
  /** A coordinator that is warned of its time limit hands over to a job that has at least this much time left. */
  successorMs: 90_000,
  /** The supervisor's longest pause between submissions while the job quota is full and the run still has jobs. */
  fullQuotaMs: 900_000,
  /** How long a coordinator without workers may keep its job running. */
  idleCoordinatorMs: 30_000,
  /**
   * The number of consecutive rejected submissions after which a run without jobs is abandoned, and the
   * longest pause between those submissions.
   */
  refusals: 14,
  refusedMs: 600_000,
  /**
   * Terms that estimate the peak memory of a launcher and its coordinator: a fixed base, an amount per
   * call, and a multiple of the input size.
   */
  baseBytes: 200 * 2 ** 20,
  bytesPerCall: 6_000,
  inputCopies: 4,
  /** A coordinator has this long to end a cancelled run, before its job is cancelled. */
  cancelMs: 60_000,
  /** How long a submission that has waited for the run may take, before it counts as lost. */
  submitMs: 30 * 60_000,
  /** How many lines of the coordinator's log are quoted to explain why a run died. */
  logLines: 5,
});
