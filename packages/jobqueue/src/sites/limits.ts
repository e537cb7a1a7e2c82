// Limits on what a map requests from a batch system by default. Command and retry limits are in the shell
// and the core.

export const siteLimits = Object.freeze({
  /** The default maximum number of workers. It may be exceeded to fill the last node. */
  workersUnasked: 100,
  /** The time that is added to the `--time` of a batch script, during which further calls may start in its job. */
  scriptExtraMs: 600_000,
  /** The most jobs that a batch script has in the queue, which is SLURM's default size limit for arrays. */
  scriptJobs: 1_000,
  /** The default maximum number of whole nodes, however few calls fit on each. */
  nodesUnasked: 10,
  /** The minimum memory per worker when a whole node is divided among workers. */
  leastWorkerMib: 250,
  /** Timeout for querying the accounting database. After it, jobs are submitted without knowing the limits. */
  accountingAnswerMs: 5_000,
  /** Older PBS releases reject longer job names. */
  pbsNameLength: 15,
  nameLength: 64,
});
