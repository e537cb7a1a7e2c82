// Limits for the HTML report of a run.

/** Of the report of a run. Its table, logs and previews together stay below 20 MB. */
export const reportLimits = Object.freeze({
  /** Beyond either, the table is a sample. */
  rows: 100_000,
  tableBytes: 12_000_000,
  /** The part of a sample that failed calls may take. */
  failedShare: 0.5,
  /** A sample has so many of the lowest and of the highest values of each numeric column. */
  extremes: 10,
  /** Columns of inputs, and of results. */
  columns: 100,
  /** Characters of an input or result, and of an error. */
  cellChars: 300,
  errorChars: 1_000,
  /** Calls whose logs are read, characters from the end of each, and bytes of all. */
  logs: 2_000,
  logChars: 8_000,
  logsBytes: 2_500_000,
  /** Calls whose arrays are shown, arrays of each, and bytes of all previews. */
  previewCalls: 200,
  previewArrays: 8,
  previewsBytes: 3_000_000,
  /** Bytes of one result, and of all, that are read for previews. */
  resultBytes: 128 * 2 ** 20,
  resultsBytes: 512 * 2 ** 20,
  /** Points of a curve, and pixels of each side of an image. */
  curvePoints: 240,
  imagePixels: 64,
  /** Causes of failures that are listed, and calls that are named for each. */
  causes: 50,
  causeCalls: 20,
  /** A cause is said to go with some values of an input if it has at most so many. */
  commonValues: 3,
  /** Nor is that said if chance alone would give it more often than this. */
  chance: 0.05,
  /** Starts of the run, and source files, that are listed. */
  starts: 10,
  sourceFiles: 20,
});
