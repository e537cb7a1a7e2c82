// Bounds of this package by name; the units are in the names. What users may change is an option of
// openBackend().

export const backendLimits = Object.freeze({
  /** A broadcast value on its way to an executor is given up when no byte has moved for so long. */
  transferStallMs: 120_000,
  /** For all ranks to come, from the first one on; file systems show new files late. */
  meetMs: 60_000,
  /** For one more of the workers that a cluster has asked for; it may have no room for them. */
  nextWorkerMs: 10_000,
  /** Between two looks for the file through which ranks meet. */
  lookMs: 100,
  /** For an answer of the scheduler that such a file names: it may be of an earlier run. */
  aliveMs: 2_000,
  /** Ranks whose scheduler is gone end after this time. */
  lostMs: 3_000,
  /** Between the end of a rank and the word of the scheduler, which says what it did. */
  deathWordMs: 500,
  /** Between two looks of a rank whether its launcher is there. */
  parentMs: 1_000,
  /** For the ranks to end when the program has. */
  closeMs: 5_000,
});
