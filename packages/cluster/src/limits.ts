// The timeouts and retry limits of local clusters. Limits within a scheduler or worker are in those
// packages.

export const clusterLimits = Object.freeze({
  /** How long a retiring worker has to finish its tasks and hand over the results that only it holds. */
  retireGraceMs: 30_000,
  /** Additional time after `retireGraceMs` before the nanny kills the worker. */
  retireExtraMs: 3_000,
  /** A new cluster starts its last workers when the first worker is ready, or at the latest after this long. */
  firstWorkerMs: 1_000,
  /** Attempts to start a worker that never registers. Kept low (2 to 3 s in total), because the user is waiting. */
  firstStarts: 5,
  /** Delay before a cluster registers itself in the user's cluster directory, to keep its start fast. */
  announceAfterMs: 300,
  /** How long workers have to exit when the whole cluster closes. */
  closeGraceMs: 500,
  /** Seconds after which a Python worker exits if it cannot reach the scheduler. */
  pythonDeathSeconds: 60,
  /** How long Python workers have to exit when the cluster closes, before they are killed. */
  pythonCloseMs: 500,
  /** How long to wait for the child processes of killed Python workers to exit. */
  pythonExitMs: 300,
  /** Timeout for querying a Python interpreter's packages, which is slow with a cold disk cache. */
  pythonAnswerMs: 60_000,
  /** Maximum consecutive restarts of Python workers that exit unexpectedly. */
  pythonRestarts: 3,
  /** Python workers that ran longer than this do not count towards `pythonRestarts`. */
  pythonStableMs: 60_000,
  /** Delay before Python workers are restarted. */
  pythonRestartPauseMs: 1_000,
  /** How much of the Python workers' last output is quoted when they exit. */
  pythonTailCharacters: 2_000,
});

/** When the memory guard looks at the free memory, and when it ends a call. */
export const guardLimits = Object.freeze({
  /** The share of the machine's memory that stays free, within these bounds. */
  reserveShare: 0.05,
  minReserveBytes: 96 * 2 ** 20,
  maxReserveBytes: 2 * 2 ** 30,
  /** Calls that have this share of the memory together are the cause of a shortage, even if they do not grow. */
  largeShare: 0.25,
  /** How long a killed process may take to release its memory. */
  releaseMs: 500,
  /** How fast a call is assumed to fill memory. */
  bytesPerMs: 4e6,
  minLookMs: 5,
  maxLookMs: 200,
  /** The largest fraction of time spent on looking. */
  lookShare: 0.2,
  /** The kernel chooses a victim as if each process of a call had this many thousandths of the memory more. */
  oomScore: 500,
  maxOomScore: 1_000,
  /** A call that the kernel kills more often than this, in this time and while it is alone, does not fit. */
  kernelKills: 3,
  kernelKillsMs: 600_000,
  /** The number of kills that are remembered. */
  kills: 1_000,
});
