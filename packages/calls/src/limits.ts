// Limits for calls on workers: their logs, Python processes and scripts.

export const callLimits = Object.freeze({
  /** How long calls that are cancelled may go on before their workers end them, and a little. */
  cancelledMs: 750,
  /** Bytes of the log of one attempt of a call, and characters of it in reports and on terminals. */
  logBytes: 1_000_000,
  logTailChars: 4_000,
  logShownChars: 64_000,
  /** Seeds of runs are whole numbers below this. */
  seeds: 2 ** 32,
});

/** Of the Python processes in which our workers make the calls of a map. */
export const pythonProcessLimits = Object.freeze({
  /** For an interpreter to say which it is, from a slow file server or out of a container. */
  checkMs: 120_000,
  /** Calls whose names are compared with a function's parameters before a map begins. */
  checkedCalls: 1_000,
  /** What the imports of a file may take besides the time limit of a call. */
  importMs: 600_000,
  /** How often a task that waits for a call checks whether earlier results are due to be flushed. */
  flushMs: 50,
  /** A process without a call ends after this long; a thread keeps so many, for maps that take turns. */
  idleMs: 10_000,
  idlePerThread: 2,
  /** A process is replaced once it has grown by this part of a call's memory since its first call, … */
  grownShare: 0.1,
  /** … and another call would fill this part, … */
  fullShare: 0.85,
  /** … together with the worker itself, which counts for at most this part. */
  workerShare: 0.4,
  /** Calls whose random generators are remembered; processes that share a seed do so from the first. */
  comparedDraws: 1_000,
});

/** Of the scripts that a program consists of. */
export const scriptLimits = Object.freeze({
  /** Files that are followed from one command; each call looks at all of them. */
  followedFiles: 1_000,
  /** A larger script is watched, but not searched for the names of others. */
  readBytes: 2 * 2 ** 20,
  /** So much is read to find the interpreter of a file, and the arguments of a call in a script. */
  firstLineBytes: 256,
  argumentChars: 2_000,
  /** Calls wait so long for an edit of a script to be undone; then the run stops. */
  waitMs: 10 * 60_000,
  /** How often a run, and a call that waits, look at the scripts. */
  lookMs: 1_000,
  /** A script that is saved unchanged during more attempts of a call is saved by the program itself. */
  repeatsAfterSaving: 2,
});
