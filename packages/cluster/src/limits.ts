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
