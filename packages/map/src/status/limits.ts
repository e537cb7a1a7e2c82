// Limits for listing runs and following their logs.

/**
 * `acme log --follow` polls every `pollMs`, or less often if polling would take more than `pollShare` of
 * the time.
 */
export const followLimits = Object.freeze({ pollMs: 250, pollShare: 0.2 });

/** Limits for the list of a user's recent runs. */
export const runListLimits = Object.freeze({
  /** The number of runs kept in the index, and how many more may accumulate before the oldest are removed. */
  maxIndexedRuns: 500,
  indexSlack: 50,
  /** The default number of runs listed. */
  defaultListedRuns: 20,
  /** The number of run folders read concurrently. */
  readAtOnce: 8,
});

export const previewLimits = Object.freeze({
  /** How many results the summary of a run shows. */
  rows: 5,
  /** The size of the largest result that is read for it. */
  resultBytes: 100e6,
});
