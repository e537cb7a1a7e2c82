// Formats the rows of a run's table as text.
import { type CsvCell, csvLine, escapeFormula } from "@acme/runtime/text";
import { isWholeFloat } from "@acme/runtime/values";
import { jsonText } from "../inputs/json-text.js";

/** Text formats of a run's results table. */
export type TableFormat = "csv" | "tsv" | "jsonl";

export const tableFormats: readonly TableFormat[] = ["csv", "tsv", "jsonl"];

/** Returns the header line, or an empty string for JSON Lines. */
export const headerLine = (columns: readonly string[], format: TableFormat): string =>
  format === "jsonl" ? "" : rowLine(columns, columns, format);

/** @param cells - in the order of the columns; null is a missing value */
export function rowLine(
  columns: readonly string[],
  cells: readonly unknown[],
  format: TableFormat,
): string {
  if (format !== "jsonl") return csvLine(cells.map(toCsvCell), format === "csv" ? "," : "\t");
  const fields = cells.map((cell, k) => `${JSON.stringify(columns[k])}:${jsonText(cell)}`);
  return `{${fields.join(",")}}\n`;
}

/** Formats rows for Python's `json` module, which also reads NaN. Cells that are undefined are left out. */
export function pythonRowFormat(columns: readonly string[]): (cells: readonly unknown[]) => string {
  const keys = columns.map((name) => `${JSON.stringify(name)}:`);
  return (cells) => {
    let fields = "";
    for (let k = 0; k < cells.length; k++) {
      const cell = cells[k];
      if (cell !== undefined) fields += `${fields && ","}${keys[k]}${pythonCell(cell)}`;
    }
    return `{${fields}}`;
  };
}

function pythonCell(cell: unknown): string {
  if (cell === null || Number.isFinite(cell) || Number.isNaN(cell)) return String(cell);
  return typeof cell === "string" ? JSON.stringify(cell) : jsonText(cell);
}

const toCsvCell = (cell: unknown): CsvCell =>
  typeof cell !== "object" || cell === null || isWholeFloat(cell)
    ? (cell as CsvCell)
    : jsonText(cell);

/** Whether CSV and TSV change the cell's text, to keep spreadsheets from running it. */
export const isGuarded = (cell: unknown): boolean =>
  typeof cell === "string" && escapeFormula(cell) !== cell;
