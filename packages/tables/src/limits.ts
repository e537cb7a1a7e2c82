// Limits for input tables.

const MiB = 2 ** 20;

export const tableLimits = Object.freeze({
  /** Maximum file size. All rows are held in memory, where they take about thirty times as much. */
  fileBytes: 128 * MiB,
  /** Maximum uncompressed size of one part of a workbook, such as a sheet. */
  unpackedBytes: 512 * MiB,
  /** Bytes of XML that are decoded at a time. */
  xmlChunkBytes: MiB,
  /** Maximum size of a sheet, as non-empty rows times non-empty columns. */
  sheetCells: 20_000_000,
  /** Maximum number of non-empty lines above a header. */
  linesAboveHeader: 1_000,
  /** Maximum number of rows of units below a header. */
  unitRows: 3,
  /** Maximum number of totals and other statistics below a table. */
  summaryRows: 20,
  /** Lines that a message about totals, units and comments names. */
  listedLines: 5,
  /** Characters of a row in a warning. */
  rowChars: 60,
});
