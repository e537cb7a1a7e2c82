// Every bound of this package by name, with its unit: sizes that Python's answers and pickles may
// have, and times that its processes may take.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const pythonLimits = Object.freeze({
  /** Pieces in one answer of Python: a head and buffers of one slab of tasks. */
  pieces: 1_000_000,
  /** For what a process printed before it died, such as the trace of a crash. */
  lastWordsMs: 50,
  /** Bytes of one answer: a slab with the buffers that are new in it. */
  answerBytes: 16_384 * MiB,
  /** Bytes of the graph of one task that is read without Python. */
  quickBytes: 64 * 1024,
  /** For a helper process to import dask; a cold disk is slow. */
  helperStartMs: 120_000,
  /** For it to give one answer: a large graph is unfolded as a whole before the first. */
  helperAnswerMs: 900_000,
  /** Starts within so much time, above which it is left alone. */
  helperDeaths: 10,
  helperDeathsMs: 300_000,
  /** Before it is started again after it could not be. */
  helperRetryMs: 20_000,
  /** Characters kept of what it writes to standard error. */
  lastWords: 4096,
});

/**
 * Bounds on pickles and on the values made from them. They come from peers: what exceeds a bound is refused
 * before memory is spent on it.
 */
export const pickleLimits = Object.freeze({
  /** Bytes of one pickle, its out-of-band buffers not included. */
  pickleBytes: 512 * MiB,
  /** Values in one pickle: an empty tuple of one byte takes 50 in memory. */
  nodes: 2 ** 24,
  /** Open marks while reading: collections that are being filled inside each other. */
  openMarks: 2 ** 16,
  /** Bytes of one whole number; reading one takes longer than its length. */
  integerBytes: 64 * KiB,
  /** Nested collections and objects that are written, or turned into values. */
  depth: 512,
  /** Of one array; NumPy 2 allows as many. */
  dimensions: 64,
  /** Bytes from which memory goes beside a pickle of values instead of into it. */
  outOfBandBytes: 4 * KiB,
});
