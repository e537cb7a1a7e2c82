// The limits of a cluster inside an allocation. Limits for commands and logs are in shell/limits.ts.

export const allocationLimits = Object.freeze({
  /** Delay between starting two job steps, since each is a request to SLURM's controller. */
  stepSpacingMs: 20,
  /** The default `setupTimeout` for the first worker. The nodes are allocated, but a prologue may be slow. */
  firstWorkerMs: 600_000,
  /** How long to wait for the remaining workers, so that even a short map uses all nodes. */
  otherWorkersMs: 10_000,
  /** Replaces `otherWorkersMs` if calls differ in size, since each call must fit one of the connected workers. */
  allSizesMs: 120_000,
  /** Maximum consecutive restarts of a node's workers, and the pause before each. */
  restarts: 3,
  restartPauseMs: 1_000,
  /** The restart count is reset when workers have run this long. */
  stableMs: 600_000,
  /** On close, how long to wait for a step to exit before sending SIGTERM, and again before SIGKILL. */
  stepEndMs: 5_000,
});
