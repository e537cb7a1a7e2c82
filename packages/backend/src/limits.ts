// The timeouts and intervals of this package. Those that users may change are options of `openBackend()`.

export const backendLimits = Object.freeze({
  /** The transfer of a broadcast value to an executor fails after this long without progress. */
  transferStallMs: 120_000,
  /** How long to wait for all ranks to connect. Shared file systems can be slow to show new files. */
  rendezvousMs: 60_000,
  /** How long to wait for the next requested worker. The cluster may not have room for all of them. */
  nextWorkerMs: 10_000,
  /** Interval between checks for the file through which ranks find rank 0. */
  pollMs: 100,
  /** How long to wait for the scheduler in rank 0's contact file, which may be left over from an earlier run. */
  aliveMs: 2_000,
  /** A rank exits this long after losing its scheduler. */
  lostMs: 3_000,
  /** How long to delay exit after a rank dies, so that the scheduler can report what it was running. */
  deathWordMs: 500,
  /** Interval at which a rank checks that its launcher is still alive. */
  parentMs: 1_000,
  /** How long to wait for the ranks to exit after the program has finished. */
  closeMs: 5_000,
});
