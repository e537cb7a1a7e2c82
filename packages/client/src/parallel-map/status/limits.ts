// Limits for listing runs and following their logs.

/** `acme log --follow` looks at its run this often, in at most this share of the time. */
export const followLimits = Object.freeze({ lookMs: 250, lookShare: 0.2 });

/** Of the list of a user's recent runs. */
export const runListLimits = Object.freeze({
  /** Runs that are remembered, and how many more there may be before the oldest are forgotten. */
  remembered: 500,
  surplus: 50,
  /** Runs that are listed unless another number is asked for. */
  listed: 20,
  /** Run folders that are read at the same time. */
  readAtOnce: 8,
});
