// Every bound of this package's shell by name; those of the reconcile loop are in core/limits.ts.
// What a user may set is an option instead.

export const shellLimits = Object.freeze({
  /** Between two turns of the timer that only keeps the process alive. */
  awakeMs: 3_600_000,
  /** For one command of the batch system: longer than any site lets SLURM wait for its controller. */
  commandTimeoutMs: 150_000,
  /** Until a map says that it waits for SLURM to answer. */
  isThereMs: 3_000,
  /** Commands that run at the same time. */
  commandsAtOnce: 2,
  /** One more command may start each so often, ... */
  commandSpacingMs: 250,
  /** ... and this many may start at once after a pause. */
  commandBurst: 2,
  /** Between commands while the batch system is too busy, at most; doubled with each failure. */
  busySpacingMaxMs: 16_000,
  /** Between two questions whether jobs that wait can run at all, where the queue does not say it. */
  prospectsMs: 60_000,
  /** Of what a command may print: the whole queue of a large site, as JSON. */
  commandOutputBytes: 256 * 1024 * 1024,
  /** Between two looks at the workers while some are expected. */
  lookWaitingMs: 1_000,
  /** The same when all are there. */
  lookSteadyMs: 3_000,
  lookTimeoutMs: 10_000,
  /** Until the dashboard is told of jobs that have changed; how many it is told of, and of those that are over. */
  jobReportMs: 1_000,
  jobsPerReport: 1_000,
  pastJobsPerReport: 20,
  /** Of a cluster's events, for a reader who is slower than they come. */
  eventsWaiting: 10_000,
  /** Between two looks whether a scheduler outside this process is there, ... */
  schedulerLookMs: 5_000,
  /** ... and until one that does not answer is given up. */
  schedulerLostMs: 60_000,
  /** Between two looks for the contact file of a scheduler's job, ... */
  schedulerFileMs: 250,
  /** ... so many looks before the first at the queue, ... */
  schedulerFirstPoll: 8,
  /** ... and so many between two. */
  schedulerPollLooks: 20,
  /** A scheduler's job may be unknown to the queue for so long after it was submitted. */
  schedulerUnknownMs: 20_000,
  /** Between two looks at the queue while a scheduler's job leaves it. */
  schedulerPollMs: 1_000,
  /** Output of jobs that was kept since some of them failed. */
  logsKeptMs: 30 * 24 * 3_600_000,
  /** Of a job's output, for an error. */
  tailBytes: 4_096,
  /** A job that has not ended this long after its worker was lost did not take it along. */
  jobEndMs: 300_000,
  /** Workers whose jobs are remembered. */
  workersKept: 20_000,
  /** The workers of an earlier coordinator have this long to come back, before their calls go to others. */
  comeBackMs: 45_000,
  /** SLURM usually gives a new job its pending reason within this time (`batch_sched_delay` is 3 s). */
  examinedMs: 4_000,
  /** Idle workers of a detached run wait at least this long for the next coordinator. */
  nextCoordinatorMs: 300_000,
  /** For all jobs to be out of the queue when a cluster is closed. */
  closeMs: 60_000,
  /** The same on top of the time for draining. */
  closeExtraMs: 30_000,
  /** Between two looks at the queue after the client has died. */
  watchdogPollMs: 5_000,
  /** Between two looks whether a cluster without its client is still there. */
  watchdogGuardMs: 5_000,
  /** Its scheduler may be away for so long before what is left is cancelled. */
  watchdogOrphanMs: 120_000,
  /** The same when it has said that it ends. */
  watchdogGoneMs: 20_000,
  /** For its machine to accept a connection. */
  watchdogReachMs: 5_000,
  /** A submission that was under way then may take effect for so long. */
  watchdogLateMs: 160_000,
  /** After that it is given up: the queue does not answer. */
  watchdogGiveUpMs: 24 * 3_600_000,
});
