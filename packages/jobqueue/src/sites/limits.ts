// Limits on what a map requests from a batch system by default. Limits for commands and retries are in
// shell/limits.ts and core/limits.ts.

export const siteLimits = Object.freeze({
  /** The default maximum number of workers. It may be exceeded to fill the last node. */
  defaultMaxWorkers: 100,
  /** Extra time added to the `--time` of a user's batch script, so that a job can start more than one call. */
  scriptExtraMs: 600_000,
  /** The maximum number of queued jobs for a user's batch script. It matches SLURM's default array size limit. */
  scriptJobs: 1_000,
  /** The default maximum number of whole nodes, however few calls fit on each. */
  defaultMaxNodes: 10,
  /** The minimum memory per worker when a whole node is divided among workers. */
  leastWorkerMib: 250,
  /** Timeout for querying the accounting database. After it, jobs are submitted without knowing the limits. */
  accountingAnswerMs: 5_000,
  /** Timeout for `sbatch --test-only`. After it, jobs are sized without knowing where they go. */
  testAnswerMs: 15_000,
  /** For how long `sinfo` is not asked again after it has found that this machine has no configuration for SLURM. */
  unconfiguredMs: 10_000,
  /** Older PBS releases reject longer job names. */
  pbsNameLength: 15,
  nameLength: 64,
});
