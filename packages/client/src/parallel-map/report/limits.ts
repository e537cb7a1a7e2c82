// Limits for what a map prints and reports: failures, advice, progress and prompts.

export const messageLimits = Object.freeze({
  /** The number of failures kept with their errors. For further failures, only the position is kept. */
  failuresKept: 100,
  /** The maximum number of failures in `failures.json`. */
  failuresWritten: 10_000,
  /** The number of calls listed when several failed with the same error. */
  indexesTold: 10,
  /** The number of stack lines shown for a failure. */
  stackLines: 12,
  /** The advised memory as a multiple of the highest measured peak. */
  memoryMargin: 1.2,
  /** A local map that asked for no resources gets advice only if a call took this long. */
  advisedMs: 1_000,
  /**
   * Dashboard updates: their interval and timeout, the failures and kinds of failure per update, and the
   * length of a text.
   */
  newsMs: 1_000,
  newsTimeoutMs: 10_000,
  failuresInNews: 1_000,
  kindsInNews: 10,
  newsChars: 4_000,
  /**
   * The redraw interval of the progress bar, the interval between progress lines without a terminal, and
   * the bar's maximum width.
   */
  barMs: 100,
  lineMs: 10_000,
  barColumnsMax: 100,
  /** How long a prompt waits before it uses its default answer. */
  answerMs: 120_000,
});
