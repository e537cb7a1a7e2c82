// Limits for input tables.

const MiB = 2 ** 20;

export const tableLimits = Object.freeze({
  /** Bytes of a table: its rows are held in memory, where they take some thirty times as much. */
  fileBytes: 128 * MiB,
  /** Bytes of one part of a workbook, such as a sheet, once it is unpacked. */
  unpackedBytes: 512 * MiB,
  /** Bytes of such a part that are decoded at a time. */
  xmlChunkBytes: MiB,
  /** Rows with values times columns with values of one sheet. */
  sheetCells: 20_000_000,
  /** Characters of a row in a warning. */
  rowChars: 60,
});
