// Limits for the options of a map, and their defaults.

export const optionLimits = Object.freeze({
  /** A call's first retry waits `backoffMs`. The delay then grows by `backoffFactor`, up to `backoffMaxMs`. */
  backoffMs: 500,
  backoffFactor: 2,
  backoffMaxMs: 60_000,
  /** The factor by which a call's memory request grows after an out-of-memory failure. */
  memoryFactor: 2,
  /** The minimum memory per call. A smaller value probably means that the user forgot the unit. */
  leastCallBytes: 1_000_000,
  /** The maximum time limit of a call, which is the longest delay that `setTimeout` supports. */
  timeLimitMaxMs: 2 ** 31 - 1,
});
