// Converts a sheet's cells to a table: drops empty rows and columns, fills merged ranges, and reports cells
// without a usable value.
import type { ValueType } from "@acme/config";
import { pluralize } from "@acme/runtime/text";
import { findHeader } from "./header-search.js";
import { tableLimits } from "./limits.js";
import {
  type Line,
  type ReadCallbacks,
  TableError,
  type TableFile,
  type TableSource,
} from "./table-cells.js";
import { formatCellAddress, type Sheet, type SheetCell } from "./workbook.js";

/** The numbers of a sheet's non-empty rows and columns, and their cells. */
interface Grid {
  readonly rows: readonly number[];
  readonly columns: readonly number[];
  readonly cells: (SheetCell | undefined)[][];
}

/** @param file - the file's path, for messages */
export function sheetSource(sheet: Sheet, file: string): TableSource {
  return {
    read: (firstLine, callbacks) => {
      const cells = sheet.cells.filter(({ row }) => row >= firstLine);
      return sheetToTable({ ...sheet, cells }, file, callbacks);
    },
    // Merged ranges are not filled here, so that a merged title is one cell, as in the sheet's CSV export.
    findHeader: () => findHeader(gridToLines(buildGrid(sheet.cells.filter(hasValue), file))),
  };
}

const gridToLines = ({ rows, cells }: Grid): Line[] =>
  rows.map((line, at) => ({ line, cells: (cells[at] ?? []).map((cell) => cell?.text ?? "") }));

function sheetToTable(sheet: Sheet, file: string, callbacks: ReadCallbacks): TableFile {
  const grid = buildGrid(sheet.cells.filter(hasValue), file);
  fillMerged(grid, sheet, file);
  rejectUnnamedColumns(grid, file);
  reportMissingValues(grid, sheet, file, callbacks);
  const hiddenRowNumbers = grid.rows.filter((row) => sheet.hiddenRows.has(row));
  if (hiddenRowNumbers.length > 0) {
    callbacks.onWarning(
      `${file}: rows that are hidden or filtered out are read too (${pluralize(hiddenRowNumbers.length, "row")}, ` +
        `first row ${hiddenRowNumbers[0]}); delete them to leave them out`,
    );
  }
  const body = grid.cells.slice(1);
  const storedTypes = grid.columns.map((_, at): ValueType | undefined => {
    const allHaveKind = (kind: string) => body.every((row) => (row[at]?.kind ?? kind) === kind);
    if (allHaveKind("text")) return "text";
    return allHaveKind("boolean") ? "boolean" : undefined;
  });
  return { lines: gridToLines(grid), hasCommas: false, storedTypes, isWorkbook: true };
}

const hasValue = ({ kind }: SheetCell): boolean => kind !== "error" && kind !== "uncomputed";

function buildGrid(sheetCells: readonly SheetCell[], file: string): Grid {
  const sortUnique = (numbers: number[]) => [...new Set(numbers)].sort((a, b) => a - b);
  const rows = sortUnique(sheetCells.map(({ row }) => row));
  const columns = sortUnique(sheetCells.map(({ column }) => column));
  if (rows.length * columns.length > tableLimits.sheetCells) {
    const reason =
      `a sheet may have ${tableLimits.sheetCells} cells at most, but this one has values in ` +
      `${rows.length} rows and ${columns.length} columns: split it, or delete stray cells`;
    throw new TableError(file, undefined, reason);
  }
  const cells = rows.map(() => new Array<SheetCell | undefined>(columns.length).fill(undefined));
  for (const cell of sheetCells) {
    (cells[lowerBound(rows, cell.row)] as SheetCell[])[lowerBound(columns, cell.column)] = cell;
  }
  return { rows, columns, cells };
}

/** Returns the index of the first number that is at least `target`, by binary search. */
function lowerBound(numbers: readonly number[], target: number): number {
  let low = 0;
  let high = numbers.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((numbers[middle] as number) < target) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Copies the value of each merged range to all its cells. The workbook stores it only in the first. */
function fillMerged({ rows, columns, cells }: Grid, { merges }: Sheet, file: string): void {
  let filledCount = 0;
  for (const [first, last] of merges) {
    const top = lowerBound(rows, first.row);
    const bottom = lowerBound(rows, last.row + 1);
    const left = lowerBound(columns, first.column);
    const right = lowerBound(columns, last.column + 1);
    const cell = cells[top]?.[left];
    if (cell?.row !== first.row || cell.column !== first.column) continue;
    if (top === 0 && right - left > 1) {
      const reason =
        `the first row must name each column, but ${formatCellAddress(first)}:${formatCellAddress(last)} is merged: ` +
        "remove any rows above the header, or give each column a name of its own";
      throw new TableError(file, first.row, reason);
    }
    filledCount += (bottom - top) * (right - left);
    if (filledCount > rows.length * columns.length) {
      throw new TableError(file, first.row, "merged ranges overlap: unmerge them, or save as CSV");
    }
    for (const row of cells.slice(top, bottom)) row.fill(cell, left, right);
  }
}

/** Throws if a column has values but no name. The first is exempt, because R and pandas write row names there. */
function rejectUnnamedColumns({ rows, cells }: Grid, file: string): void {
  const at = cells[0]?.indexOf(undefined, 1) ?? -1;
  const cell = at < 0 ? undefined : cells.find((row) => row[at] !== undefined)?.[at];
  if (cell === undefined) return;
  const reason =
    `cell ${formatCellAddress(cell)} has a value, but its column has no name: give it one, clear the cell, ` +
    "or remove any rows above the header";
  throw new TableError(file, rows[0], reason);
}

/** Reports formulas without a result and errors such as `#DIV/0!`, once per column and kind. */
function reportMissingValues(
  grid: Grid,
  sheet: Sheet,
  file: string,
  callbacks: ReadCallbacks,
): void {
  const names = new Map(grid.columns.map((column, at) => [column, grid.cells[0]?.[at]?.text]));
  const reported = new Set<string>();
  for (const cell of sheet.cells) {
    if (hasValue(cell) || reported.has(`${cell.kind} ${cell.column}`)) continue;
    reported.add(`${cell.kind} ${cell.column}`);
    const name = names.get(cell.column);
    const location = `cell ${formatCellAddress(cell)}${name === undefined ? "" : ` (${name})`}`;
    const isUsed = name !== undefined && callbacks.usesColumn(name);
    if (cell.kind === "error") {
      const text = `${file}: ${location} shows ${cell.text}: correct it, or clear it if the value is missing`;
      if (isUsed) callbacks.onAmbiguity({ text, column: name });
      continue;
    }
    const problem = `${location} has a formula without a stored value`;
    const isInHeader = cell.row <= (grid.rows[0] ?? cell.row);
    if (isUsed || isInHeader) {
      const advice = "open the workbook in a spreadsheet program, recalculate it and save it";
      throw new TableError(file, cell.row, `${problem}: ${advice}`);
    }
    callbacks.onWarning(
      `${file}: ${problem}; no call uses that column, so the cell is read as empty`,
    );
  }
}
