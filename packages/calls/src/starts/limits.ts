// Limits for the starts of calls that continue from their checkpoints.

export const startLimits = Object.freeze({
  /** A call fails after this many starts in a row that had a whole job and made no progress. */
  idleStarts: 2,
  /** A call fails after this many starts in all. */
  starts: 200,
  /** A start had a whole job if it began within `lateMs` plus `lateShare` of the limit, and ran to the end. */
  lateMs: 30_000,
  lateShare: 0.1,
  /** The warning comes this long before the job's limit, but no earlier than this share of the limit. */
  warningMs: 120_000,
  warningShare: 0.25,
  /** How much earlier than requested SLURM may send the signal of `--signal`. */
  earlySignalMs: 60_000,
  /** How often a start shows that it is alive, and after what silence another node takes it for lost. */
  beatMs: 5_000,
  silentMs: 60_000,
  /** How far the clocks of two nodes may differ. */
  clockSkewMs: 60_000,
  /** How often a start looks at the time and at its records. */
  tickMs: 500,
  /** Evaluating the records may take `recordingMs` plus `recordingShare` of a start's time. */
  recordingMs: 500,
  recordingShare: 0.02,
  /** Progress is looked for in the latest so many files. Larger ones are compared by size and time. */
  comparedFiles: 1_000,
  comparedBytes: 1_000_000,
  /** How long the job's time limit is taken as known, and how often a map looks for new starts. */
  jobTimeMs: 600_000,
  pollMs: 5_000,
});
