// Every bound of a cluster inside an allocation, by name.
// Those of commands and logs are in shell/limits.ts.

export const allocationLimits = Object.freeze({
  /** Between the starts of two steps, each of which is a request to SLURM's controller. */
  stepSpacingMs: 20,
  /** For the first worker, unless `setupTimeout` is given. The nodes are there, but a prologue may be slow. */
  firstWorkerMs: 600_000,
  /** For the other workers after the first, so that a short map uses all nodes. */
  otherWorkersMs: 10_000,
  /** The same for calls of different sizes, which are checked against the workers that are there. */
  allSizesMs: 120_000,
  /** How often the workers of a node are started again in a row, and the pause before it. */
  restarts: 3,
  restartPauseMs: 1_000,
  /** Workers that have run this long begin a new row. */
  steadyMs: 600_000,
  /** For a step to end by itself when the cluster closes, and then for each signal to srun. */
  stepEndMs: 5_000,
});
