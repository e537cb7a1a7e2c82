// The size limits of pickles and Python's answers, and the timeouts of Python processes. The helper is the
// process that materializes Dask graphs for the scheduler. It returns tasks in blocks called
// slabs.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const pythonLimits = Object.freeze({
  /** The maximum pieces in one answer from Python: a header and the buffers of one slab of tasks. */
  pieces: 1_000_000,
  /** How long to wait for a dead process's last output, such as a crash trace. */
  finalOutputMs: 50,
  /**
   * The answers of quick calls collect in their pipe for up to `restMs`. A pipe holds some 250 writes or 200 kB, so the
   * rest is expected to see at most `restCalls` answers and `restBytes`.
   */
  restMs: 8,
  restCalls: 128,
  restBytes: 64 * KiB,
  /** After this many messages of a line within `lineRestMs`, further ones collect for that long. */
  lineRushMessages: 8,
  lineRestMs: 1,
  /** Processes are held up while this much of their lines waits for the program. */
  lineQueueBytes: 4 * MiB,
  /** The pause before the lines of a map are connected to its scheduler again. */
  lineRetryMs: 100,
  /** Output without a line break is held back for this long, and up to this size. */
  unfinishedLineMs: 50,
  unfinishedLineBytes: 16 * MiB,
  /** The largest write that a pipe never splits. */
  atomicPipeBytes: 4 * KiB,
  /** Python gets the layouts of this many following calls with that of a result. */
  layoutsAhead: 64,
  /** Smaller pieces of a request are joined, since each write has a cost of its own. */
  joinedBytes: 16 * KiB,
  /** The maximum size of one answer: a slab and its new buffers. */
  answerBytes: 16_384 * MiB,
  /** The largest single-task graph that is materialized without Python. */
  quickBytes: 64 * 1024,
  /** The timeout for a helper process to import Dask, which is slow with a cold disk cache. */
  helperStartMs: 120_000,
  /** The timeout for one answer from the helper, which materializes a whole graph before it first answers. */
  helperAnswerMs: 900_000,
  /** The helper is not restarted while it has died this many times within `helperDeathsMs`. */
  helperDeaths: 10,
  helperDeathsMs: 300_000,
  /** The delay before retrying a helper that failed to start. */
  helperRetryMs: 20_000,
  /** How many trailing characters of the helper's stderr are kept. */
  stderrTailChars: 4096,
});

/** Limits on pickles and their values. Pickles come from peers, so these are checked before allocating. */
export const pickleLimits = Object.freeze({
  /** Bytes of one pickle, its out-of-band buffers not included. */
  pickleBytes: 512 * MiB,
  /** Values in one pickle: an empty tuple of one byte takes 50 in memory. */
  nodes: 2 ** 24,
  /** The maximum number of open MARK opcodes while reading, which limits nesting. */
  openMarks: 2 ** 16,
  /** The maximum size of an integer, since parsing takes more than linear time. */
  integerBytes: 64 * KiB,
  /** The maximum nesting depth when writing a pickle or converting it to values. */
  depth: 512,
  /** The maximum dimensions of an array, as in NumPy 2. */
  dimensions: 64,
  /** Buffers of at least this size are written out of band. */
  outOfBandBytes: 4 * KiB,
});
