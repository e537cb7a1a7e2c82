// The fixed timeouts and limits of the code that runs batch commands and talks to the scheduler. Limits for
// decisions about jobs are in core/limits.ts. The watchdog is a process that cancels jobs if their client
// dies.

export const shellLimits = Object.freeze({
  /** Interval of the timer whose only purpose is to keep the process alive. */
  keepAliveMs: 3_600_000,
  /** Timeout for a batch system command. It exceeds any site's timeout for SLURM's controller. */
  commandTimeoutMs: 150_000,
  /** Delay before a map reports that it is waiting for SLURM to answer. */
  slowAnswerMs: 3_000,
  /** Maximum number of concurrent commands. */
  commandsAtOnce: 2,
  /** Minimum average interval between the starts of commands. */
  commandSpacingMs: 250,
  /** How many commands may start at once after an idle period. */
  commandBurst: 2,
  /** Maximum interval between commands while the batch system is busy. The interval doubles with each failure. */
  busySpacingMaxMs: 16_000,
  /** Interval between checks whether pending jobs can ever run, if the queue listing does not show that. */
  feasibilityCheckMs: 60_000,
  /** Maximum output of a command. It must fit the whole queue of a large site as JSON. */
  commandOutputBytes: 256 * 1024 * 1024,
  /** Interval between queries for the scheduler's workers while changes are expected. */
  workerPollWaitingMs: 1_000,
  /** Interval between those queries while all workers are connected. */
  workerPollSteadyMs: 3_000,
  workerPollTimeoutMs: 10_000,
  /** The delay before job changes are sent to the dashboard. The next two fields limit the size of a report. */
  jobReportMs: 1_000,
  jobsPerReport: 1_000,
  pastJobsPerReport: 20,
  /** Maximum number of cluster events buffered for a slow reader. */
  eventsWaiting: 10_000,
  /** Interval between health checks of a scheduler in another process. */
  schedulerCheckMs: 5_000,
  /** A scheduler that has not answered for this long is considered lost. */
  schedulerLostMs: 60_000,
  /** Interval between checks for the contact file of a scheduler job. */
  schedulerFileMs: 250,
  /** Number of those checks before the queue is first polled. */
  schedulerFirstPoll: 8,
  /** Number of those checks between later polls. */
  schedulerChecksPerPoll: 20,
  /** How long a newly submitted scheduler job may be missing from the queue listing. */
  schedulerUnknownMs: 20_000,
  /** Poll interval while waiting for a scheduler job to leave the queue. */
  schedulerPollMs: 1_000,
  /** How long the logs of a cluster with failed jobs are kept. */
  logRetentionMs: 30 * 24 * 3_600_000,
  /** How much of a job's output is quoted in an error. */
  tailBytes: 4_096,
  /** If a job is still running this long after its worker was lost, the job's end was not the cause. */
  jobEndMs: 300_000,
  /** Maximum number of workers whose jobs are remembered. */
  maxRememberedWorkers: 20_000,
  /** How long a previous coordinator's workers have to reconnect before their calls may be reassigned. */
  reconnectGraceMs: 45_000,
  /** SLURM usually gives a new job its pending reason within this time (`batch_sched_delay` is 3 s). */
  examinedMs: 4_000,
  /** Idle workers of a detached run wait at least this long for the next coordinator. */
  nextCoordinatorMs: 300_000,
  /** How long a closing cluster waits for its jobs to leave the queue. */
  closeMs: 60_000,
  /** When closing with `drain`, how long to wait in addition to the drain timeout. */
  closeExtraMs: 30_000,
  /** The watchdog's poll interval after the client has died. */
  watchdogPollMs: 5_000,
  /** Interval at which the watchdog checks on a detached cluster. */
  watchdogGuardMs: 5_000,
  /** How long a detached cluster's scheduler may be unreachable before its jobs are cancelled. */
  watchdogOrphanMs: 120_000,
  /** Replaces `watchdogOrphanMs` if the scheduler has removed its contact file. */
  watchdogNoContactMs: 20_000,
  /** The watchdog's timeout for connecting to the scheduler. */
  watchdogReachMs: 5_000,
  /** How long the watchdog waits for the jobs of a submission that was in progress when the client died. */
  watchdogLateJobsMs: 160_000,
  /** The watchdog exits after this time, even if the queue never answers. */
  watchdogGiveUpMs: 24 * 3_600_000,
});
