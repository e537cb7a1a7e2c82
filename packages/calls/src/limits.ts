// Limits for calls on workers: their logs, Python processes and scripts.

export const callLimits = Object.freeze({
  /** A timer that is this late shows that its thread was blocked. */
  blockedMs: 10,
  /** How often a task that waits for a call checks whether that holds back others. */
  flushMs: 50,
  /** If a call runs this long beyond its task's time, the task reports the calls before it and returns the others. */
  heldUpMs: 200,
  /** Only an executor's first calls of a function are watched for draws, so that tiny calls stay fast. */
  callsWithWatchedGenerators: 20,
  /** A generator with this many large numbers has a table, as the 624 of a Mersenne Twister. */
  twisterNumbers: 600,
  /** How long a cancelled call may keep running before its worker terminates it, plus a margin. */
  cancelledMs: 750,
  /**
   * Maximum size of one attempt's log. `logTailChars` limits the excerpt in reports, and `logShownChars`
   * the excerpt on the terminal.
   */
  logBytes: 1_000_000,
  logTailChars: 4_000,
  logShownChars: 64_000,
  /** How many files an error names. */
  pathsShown: 20,
  /** Exclusive upper bound of a run's integer seed. */
  seeds: 2 ** 32,
});

/** Limits for the Python processes in which acme workers run calls. */
export const pythonProcessLimits = Object.freeze({
  /** How many calls have their argument names checked against the function's parameters before a map starts. */
  checkedCalls: 1_000,
  /** Time allowed for a file's imports, in addition to the call's time limit. */
  importMs: 600_000,
  /** An idle process exits after this long. A thread keeps up to `idlePerThread` of them, for maps that alternate. */
  idleMs: 10_000,
  idlePerThread: 2,
  /** It keeps this many if they hold no GPU, and together use at most `keptShare` of a call's memory. */
  smallIdlePerThread: 8,
  /** How many maps a thread remembers having served. */
  knownMaps: 64,
  /** How long a kept process waits for the next map. */
  keptMs: 300_000,
  /** Such a process is replaced if it still uses this fraction of the memory allowed per call. */
  keptShare: 0.5,
  /**
   * The minimum growth since its first call before a process may be replaced, as a fraction of the memory
   * allowed per call.
   */
  grownShare: 0.1,
  /** A grown process is replaced if its next call would bring memory use above this fraction of the allowance. */
  fullShare: 0.85,
  /** The worker's own memory counts towards `fullShare`, up to this fraction of the allowance. */
  workerShare: 0.4,
  /** How many calls have their random states compared. A shared seed already shows in the first calls. */
  comparedDraws: 1_000,
});

/** Limits for watching the scripts that a program consists of. */
export const scriptLimits = Object.freeze({
  /** How long calls wait for an edit of a script to be undone before the run stops. */
  waitMs: 10 * 60_000,
  /** How often a run or a waiting call checks the scripts. */
  scriptCheckMs: 1_000,
  /**
   * How many times in a row a call is repeated because a script was saved, unchanged, while it ran. After
   * that, the program is assumed to be saving the script itself.
   */
  repeatsAfterSaving: 2,
});

/** Limits for observing the files of programs. */
export const observerLimits = Object.freeze({
  /** Timeout for compiling the library, and for each check that it loads. */
  commandMs: 60_000,
  /** The size of one call's records, which is about 400,000 of them. */
  recordBytes: 64 * 2 ** 20,
  /**
   * Plans hold all entries in memory. Each call may store an equal share of `entriesPerRun`, but at least
   * `leastEntriesPerCall`. A thread has `spareEntries` more for the calls that need them.
   */
  entriesPerRun: 2_000_000,
  leastEntriesPerCall: 100,
  spareEntries: 250_000,
  /** A list with more entries or names than this is stored once for all calls of a thread that have it. */
  sharedEntries: 32,
  /** How many files that were opened for update are checked again after each call of their process. */
  openFiles: 32,
  /** For how many sessions a thread remembers what it has recorded. */
  cachedSessions: 8,
  /** How many programs have their classification cached. */
  cachedPrograms: 1_000,
  /** Record files that a killed worker has left are deleted after this long. */
  abandonedMs: 24 * 60 * 60_000,
});

/** Limits for noticing that calls disturb each other through files. */
export const overwriteLimits = Object.freeze({
  /** A file that was last changed this long before the session began is no call's. */
  clockMarginMs: 60_000,
  /** How many notes after a call's write are examined. */
  notesRead: 64,
  /** How many files of a tree that JavaScript removes get a note. */
  notedRemovals: 100,
  /** How many of its own files a thread remembers, which it can change without a note. */
  writtenKeys: 1_000,
  /** How many writes that it has read back a call stores. */
  storedWrites: 32,
  /** How many files under its job's id are tracked for one call. */
  jobFiles: 1_000,
});

/** Limits for observing JavaScript functions. */
export const nodeObserverLimits = Object.freeze({
  /** The size of one call's records, and of those that wait outside calls for the next task of a map. */
  callChars: 64 * 2 ** 20,
  outsideChars: 16 * 2 ** 20,
  /** How many stack frames are examined to find a caller: first a few, and more only if those do not tell. */
  firstFrames: 2,
  mostFrames: 30,
  /**
   * After libraries have read an environment variable this often in one call, only every `sampledReads`-th
   * read of it is examined.
   */
  examinedReads: 200,
  sampledReads: 101,
  /** How deep in a cloned value `process.env` is searched for. */
  clonedDepth: 4,
});

export const batchScriptLimits = Object.freeze({
  /** How long a call may exceed its `--time`. SLURM checks its own time limits at this interval. */
  overTimeMs: 30_000,
  /**
   * A job that has already run a call starts another only if the job's remaining time exceeds the call's
   * time limit by this much.
   */
  jobEndMs: 60_000,
  /** The time that a script gets to set its trap before the signal of `--signal` is sent. */
  trapMs: 2_000,
  /** A call's time is counted in ticks. One that is this late means that the job was suspended. */
  tickMs: 1_000,
  lateTickMs: 2_000,
  /** Timeout for a query to SLURM, and the delay after a failed one when a call's time seems to be up. */
  queryMs: 10_000,
  queryRetryMs: 30_000,
  /** How often a call with `--signal` checks whether its job's time limit has been lowered. */
  warningPollMs: 10 * 60_000,
  /** How often the script's logs are copied to the call's log, and how much at a time. */
  copyMs: 2_000,
  copiedBytes: 256 * 2 ** 10,
});

/** Limits for the starts of calls that continue from their checkpoints. */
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
  /** How often a start looks at the time. */
  tickMs: 500,
  /** Progress is looked for in the latest so many files. Larger ones are compared by size and time. */
  comparedFiles: 1_000,
  comparedBytes: 1_000_000,
  /** How long the job's time limit is taken as known, and how often a map looks for new starts. */
  jobTimeMs: 600_000,
  pollMs: 5_000,
  /** The step that waits for a preemption is started again this long after it has ended or failed. */
  idleStepPauseMs: 300_000,
});

/** Limits for recording the files of a call while it still runs. */
export const runningRecordLimits = Object.freeze({
  /** Without `checkpoints`, recording begins at this age of a call. */
  quietMs: 1_000,
  tickMs: 500,
  /** Evaluating the records may take `allowedMs` plus `allowedShare` of a call's time. */
  allowedMs: 500,
  allowedShare: 0.02,
  /** In a longer trail, reads are written only along with the next change. `native/trail.h` has the same limit. */
  eagerTrailChars: 256 * 1024,
});
