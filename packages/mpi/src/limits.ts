// Every bound of this package by name.
// Those of workers and schedulers that teams belong to stand with them.
const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const mpiLimits = Object.freeze({
  /** Bytes that one call of MPI moves; it counts them in 31 bits. */
  pieceBytes: 256 * MiB,
  /** Pieces of a call up to this size go to all members in one. */
  togetherBytes: 64 * KiB,
  /** A result's frame leaves the thread that computes by two copies up to this size, else by one. */
  clonedBytes: 64 * MiB,
  /** Of the slowest network that members wait for, per millisecond. */
  slowBytesPerMs: 10_000,
  /** Between two signs of life of a member. */
  heartbeatMs: 1_000,
  /** For the other members of a call to end, once one has failed or nobody wants the call. */
  graceMs: 3_000,
  /** Without a sign of life, until a member is taken for dead. */
  silentMs: 5_000,
  /** In which members wait for nobody but each other, until their call is given up. */
  stuckMs: 4_000,
  /** From the start of a team's first process until its worker is registered. */
  startMs: 60_000,
  /** For the worker of a team that ends to hand over what only it holds. */
  leaveMs: 30_000,
  /** The same, of a team that is broken: its launcher may end all within a second. */
  brokenLeaveMs: 2_000,
  /** The same, of one whose cluster has been closed, or is gone. */
  closeMs: 500,
  /** For members to end after that, until they are killed. */
  endMs: 3_000,
  /** For a launcher that was asked to end. */
  launcherEndMs: 5_000,
  /** Before a team that has ended is started again; grows with each that did not get ready. */
  restartMs: 200,
  /** Teams in a row that end before they are ready, until no other is started. */
  failedStarts: 3,
  /** Of what a launcher said last, for the message that its team could not start. */
  tailCharacters: 2_000,
  /** Between two looks at the memory of a team's worker. */
  memoryProbeMs: 1_000,
  /** For values that nobody took, before their communicator is freed. */
  lastLooks: 10,
  /** Tags from 0 to this are there in every MPI. */
  tag: 32_767,
});
