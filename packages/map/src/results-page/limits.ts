// Limits for the HTML report of a run.

/** These limits keep the table, logs and previews together below 20 MB. */
export const reportLimits = Object.freeze({
  /** The largest summary of repetitions. */
  repetitionsBytes: 1_500_000,
  /** The number of a search's best candidates that are listed. */
  candidates: 2_000,
  /** A table that exceeds either limit is sampled. */
  rows: 100_000,
  tableBytes: 12_000_000,
  /** The fraction of a sample in which failed calls have priority. */
  failedShare: 0.5,
  /** A sample includes this many of the lowest and of the highest values of each numeric column. */
  extremes: 10,
  /** The maximum number of input columns, and likewise of result columns. */
  columns: 100,
  /** The maximum length of an input or result cell, and of an error. */
  cellChars: 300,
  errorChars: 1_000,
  /** Logs: the number of calls, the characters read from the end of each log, and the total size. */
  logs: 2_000,
  logChars: 8_000,
  logsBytes: 2_500_000,
  /** What is read of a log with a progress bar, which shrinks to its last state, and of all such logs. */
  redrawnLogBytes: 2 ** 20,
  redrawnLogsBytes: 32 * 2 ** 20,
  /** The length of a stack trace, which counts towards `logsBytes`. A Python traceback always fits. */
  stackChars: 40_000,
  /** Array previews: the number of calls, the arrays per call, and the total size. */
  previewCalls: 200,
  previewArrays: 8,
  previewsBytes: 3_000_000,
  /** Whole long tables, which also count towards `tableBytes`. Of a larger one, each preview has the first rows. */
  framesBytes: 6_000_000,
  frameHeadRows: 10,
  /** The bytes that may be read for previews, per result and in total. */
  resultBytes: 128 * 2 ** 20,
  resultsBytes: 512 * 2 ** 20,
  /** The points in a curve, and the pixels along each side of an image. */
  curvePoints: 240,
  imagePixels: 64,
  /** The number of failure causes listed. */
  causes: 50,
  /** The input values shared by a group of failures are listed only if there are at most this many. */
  commonValues: 3,
  /** A pattern in the inputs of failed calls is significant if the probability of a coincidence is below this. */
  significanceLevel: 0.05,
  /** The number of session commands and of source files that are listed. */
  starts: 10,
  sourceFiles: 20,
});
