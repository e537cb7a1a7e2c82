// Limits for what a map prints and reports: failures, advice, progress and prompts.

export const messageLimits = Object.freeze({
  /** Failures whose errors are kept and attached; further ones are counted and numbered. */
  failuresKept: 100,
  /** Failures in failures.json. */
  failuresWritten: 10_000,
  /** Calls that are named where several failed with the same error. */
  indexesTold: 10,
  /** Lines of its stack. */
  stackLines: 12,
  /** The memory that is advised, over the most that a call used. */
  memoryMargin: 1.2,
  /** A local map that asked for no resources gets advice only if a call took this long. */
  advisedMs: 1_000,
  /** Between two messages that a map sends for the dashboard; failures and kinds in one, characters of a text. */
  newsMs: 1_000,
  newsTimeoutMs: 10_000,
  failuresInNews: 1_000,
  kindsInNews: 10,
  newsChars: 4_000,
  /** Redraws of the bar on a terminal, and lines of progress elsewhere. */
  barMs: 100,
  lineMs: 10_000,
  barColumnsMax: 100,
  /** For an answer on a terminal, after which the question answers itself. */
  answerMs: 120_000,
});
