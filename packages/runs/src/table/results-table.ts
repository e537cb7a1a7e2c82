// The table of a run as text, and how `readTable` knows it again: which columns it always has, and how
// its texts are kept from being taken for formulas or numbers. Reads and writes no files.
import { isMissingText } from "@acme/config";
import { isNumberText, withoutFormula } from "@acme/runtime/text";
import { floatText, isWholeFloat } from "@acme/runtime/values";
import { jsonText } from "../inputs/json-text.js";

/** The first column, and the last ones. */
export const callColumn = "call";
const ofEveryTable = ["status", "error", "seconds", "host"] as const;
export const statusColumns = [...ofEveryTable, "cpu_seconds", "peak_bytes"] as const;

/** Text formats of a run's results table. */
export type TableFormat = "csv" | "tsv" | "jsonl";

export const tableFormats: readonly TableFormat[] = ["csv", "tsv", "jsonl"];

/** Other programs may have added columns to it, or put them in another order. */
export const isResultsTable = (header: readonly string[]): boolean =>
  [callColumn, ...ofEveryTable].every((name) => header.includes(name));

/** The line with the names of the columns; empty where every row has them. */
export const headerLine = (columns: readonly string[], format: TableFormat): string =>
  format === "jsonl" ? "" : rowLine(columns, columns, format);

/** @param cells - in the order of the columns; null is a missing value */
export function rowLine(
  columns: readonly string[],
  cells: readonly unknown[],
  format: TableFormat,
): string {
  if (format !== "jsonl") return `${cells.map(cellText).join(format === "csv" ? "," : "\t")}\n`;
  const fields = cells.map((cell, k) => `${JSON.stringify(columns[k])}:${jsonText(cell)}`);
  return `{${fields.join(",")}}\n`;
}

/** A line for Python's `json` module, which also reads NaN. Cells that are undefined are left out. */
export function pythonRowLine(columns: readonly string[], cells: readonly unknown[]): string {
  const fields = cells.flatMap((cell, k) =>
    cell === undefined
      ? []
      : `${JSON.stringify(columns[k])}:${Number.isNaN(cell) ? "NaN" : jsonText(cell)}`,
  );
  return `{${fields.join(",")}}\n`;
}

function cellText(cell: unknown): string {
  if (cell === null) return "";
  if (typeof cell === "number") return String(cell).replace("Infinity", "Inf");
  if (typeof cell === "bigint" || typeof cell === "boolean") return String(cell);
  if (isWholeFloat(cell)) return floatText(cell);
  const given = typeof cell === "string" ? cell : jsonText(cell);
  const text = withoutFormula(given);
  return needsQuotes(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** The text of a cell of such a table, as it was before it was escaped for spreadsheets. */
export const unescaped = (text: string): string =>
  text.startsWith("'") && withoutFormula(text.slice(1)) === text ? text.slice(1) : text;

/** Quotes also mark a text that would otherwise be read as another type. */
const needsQuotes = (text: string): boolean =>
  /[",;\t\r\n]|^\s|\s$|^(?:true|false|[-+]?inf(?:inity)?)$/i.test(text) ||
  isNumberText(text) ||
  isMissingText(text);
