// Limits for the options of a map, and their defaults.

export const optionLimits = Object.freeze({
  /** Wait before the second attempt of a call, how it grows, and how far. */
  backoffMs: 500,
  backoffFactor: 2,
  backoffMaxMs: 60_000,
  /** How much more memory is asked for after an attempt died for want of it. */
  memoryFactor: 2,
  /** What a worker and its nanny take beside the memory of a call. */
  workerBytes: 200 * 1024 ** 2,
  /** Less memory for a call is a size whose unit was forgotten. */
  leastCallBytes: 1_000_000,
  /** Longest time limit of a call: what a timer can wait. */
  timeLimitMaxMs: 2 ** 31 - 1,
});
