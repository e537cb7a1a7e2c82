// Limits for what a map prints and reports: failures, advice, progress and prompts.

export const messageLimits = Object.freeze({
  /** The number of failures kept with their errors. For further failures, only the position is kept. */
  failuresKept: 100,
  /** The maximum number of failures in `failures.json`. */
  failuresWritten: 10_000,
  /** The number of calls listed when several failed with the same error. */
  indexesShown: 10,
  /** The number of stack lines shown for a JavaScript error. */
  stackLines: 12,
  /** The number of an error's causes that are kept, and the length of each. */
  causesKept: 5,
  causeChars: 300,
  /** The length of a stack in `failures.json`. The call's error file has all of it. */
  listedStackChars: 8_000,
  /** The line about calls that warned names this many categories, and this many calls for each. */
  warnedCategories: 5,
  warnedCalls: 3,
  /** It quotes this much of one warning, which it looks for in this much of the call's log. */
  warningChars: 160,
  warningLogBytes: 1_000_000,
  /** A stop shows this many inputs of each call that it names, and this much of each. */
  inputsOfCall: 3,
  inputChars: 40,
  /** The advised memory as a multiple of the highest measured peak. */
  memoryMargin: 1.2,
  /** A local map that asked for no resources gets advice only if a call took this long. */
  advisedMs: 1_000,
  /**
   * Updates are sent to the dashboard every `newsMs`, with a timeout of `newsTimeoutMs`. Each has at most
   * `failuresInNews` failures and `kindsInNews` kinds of failure. Its texts are cut at `newsChars`.
   */
  newsMs: 1_000,
  newsTimeoutMs: 10_000,
  failuresInNews: 1_000,
  kindsInNews: 10,
  newsChars: 4_000,
  /**
   * An update describes at most `tasksInNews` tasks, and `callsOfTask` calls of each. Formatting their inputs
   * may take `describingMs` plus `describingShare` of the map's time. Tasks that failed or have a call of
   * at least `slowCallMs` get twice as many places and twice as much time.
   */
  tasksInNews: 1_000,
  callsOfTask: 10,
  describingMs: 50,
  describingShare: 0.005,
  slowCallMs: 1_000,
  /**
   * `barMs` is the progress bar's redraw interval, and `barColumnsMax` its maximum width. Without a
   * terminal, a progress line is printed every `lineMs` instead.
   */
  barMs: 100,
  lineMs: 10_000,
  barColumnsMax: 100,
  /** How long a map runs before it shows its dashboard link. A shorter one is over before anyone can look. */
  dashboardAfterMs: 10_000,
  /** How long a prompt waits before it uses its default answer. */
  answerMs: 120_000,
});
