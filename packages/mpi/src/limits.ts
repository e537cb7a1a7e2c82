// The timeouts and limits of this package. A "team" is a group of MPI processes ("members") that run calls
// together and appear to the scheduler as one worker.
const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const mpiLimits = Object.freeze({
  /** Maximum bytes per MPI call, whose counts are signed 32-bit integers. */
  pieceBytes: 256 * MiB,
  /** A call's frames up to this size are broadcast together in one message. */
  combinedFrameBytes: 64 * KiB,
  /**
   * Result frames up to this size are cloned to the main thread, which copies them twice. Larger frames are
   * copied once and then transferred.
   */
  clonedBytes: 64 * MiB,
  /** The slowest network speed that deadlock detection allows for. */
  slowBytesPerMs: 10_000,
  /** Interval between a member's heartbeats. */
  heartbeatMs: 1_000,
  /** How long a call's remaining members have to finish after one has failed or the call is cancelled. */
  graceMs: 3_000,
  /** A member that sends no heartbeat for this long is considered dead. */
  heartbeatTimeoutMs: 5_000,
  /** A call is considered deadlocked once all its members have been blocked in MPI for this long. */
  stuckMs: 4_000,
  /** How long a team has from the start of its first process until its worker must be registered. */
  startMs: 60_000,
  /** How long a retiring team's worker has to hand over the results that only it holds. */
  retireMs: 30_000,
  /** The handover time for a broken team. It is short because the launcher may kill all members within a second. */
  brokenRetireMs: 2_000,
  /** The handover time for a team whose cluster has closed or disappeared. */
  closeMs: 500,
  /** How long members have to exit after being told to leave, before they are killed. */
  endMs: 3_000,
  /** How long a launcher has to exit before it is sent a stronger signal. */
  launcherEndMs: 5_000,
  /** Delay before a team is replaced. It doubles with each consecutive failed start. */
  restartMs: 200,
  /** Teams are no longer replaced after this many consecutive failed starts. */
  failedStarts: 3,
  /** How much of a launcher's last output is quoted when its team fails to start. */
  tailCharacters: 2_000,
  /** Interval between checks of the memory use of a team's worker. */
  memoryProbeMs: 1_000,
  /** How many times to probe for unreceived messages before freeing a communicator. */
  finalProbes: 10,
  /** The highest tag that every MPI implementation supports. */
  tag: 32_767,
});
