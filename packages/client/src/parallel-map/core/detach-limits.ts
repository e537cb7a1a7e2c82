// Limits for detached runs, shared by their cores and by the commands that observe them.

/** Bounds of detached runs. */
export const detachLimits = Object.freeze({
  /** Coordinator crashes in a row, without a call that ended, after which a run is given up. */
  crashes: 3,
  /** Bytes that are set aside in the run folder, for recording its end on a full disk. */
  reserveBytes: 2 ** 16,
  /** Between two looks at the records of the run; for a launcher, of which each job has one, longer. */
  lookMs: 500,
  launcherLookMs: 1_000,
  /** Between two questions to the queue, at least and at most. */
  soonMs: 2_000,
  queueMs: 60_000,
  /** The heartbeat of a coordinator is overdue after this, and the queue is asked whether its job has ended. */
  overdueMs: 5_000,
  /** A run whose coordinator has been silent for so long is shown as waiting for the next one. */
  silentMs: 30_000,
  /** Each job waits a random time longer, up to this for every job of the run, so that few ask at once. */
  spreadPerJobMs: 500,
  /** A coordinator whose job is suspended is replaced when it has been silent for this long. */
  suspendedMs: 15_000,
  /** A coordinator that is warned of its time limit hands over to a job that has at least this much time left. */
  successorMs: 90_000,
  /** Between two attempts of the background process to exceed a full quota, at most, while the run has jobs. */
  fullQuotaMs: 900_000,
  /** A job is held at most this long by a coordinator without workers. */
  idleCoordinatorMs: 30_000,
  /** Outright refusals in a row after which a run without jobs is given up, and the longest pause between two. */
  refusals: 14,
  refusedMs: 600_000,
  /** The peak memory of a launcher and its coordinator: at least, for each call, and for each byte of inputs. */
  baseBytes: 200 * 2 ** 20,
  bytesPerCall: 6_000,
  inputCopies: 4,
  /** A coordinator has this long to end a cancelled run, before its job is cancelled. */
  cancelMs: 60_000,
  /** Of the coordinator's output, for the cause of a death. */
  logLines: 5,
});
