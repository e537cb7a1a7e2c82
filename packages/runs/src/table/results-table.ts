// Formats a run's table as text, escaping strings that could be mistaken for formulas or numbers. Also lets
// `readTable` recognize such a table by its fixed columns, and undo the escapes.
import { isMissingText } from "@acme/config";
import { escapeFormula, isNumberText } from "@acme/runtime/text";
import { formatFloat, isWholeFloat } from "@acme/runtime/values";
import { jsonText } from "../inputs/json-text.js";

/** The first column of every table. `statusColumns` come last. */
export const callColumn = "call";
const requiredColumns = ["status", "error", "seconds", "host"] as const;
export const statusColumns = [...requiredColumns, "cpu_seconds", "peak_bytes"] as const;

/** Text formats of a run's results table. */
export type TableFormat = "csv" | "tsv" | "jsonl";

export const tableFormats: readonly TableFormat[] = ["csv", "tsv", "jsonl"];

/** Whether a header is that of a results table, even if another program has added or reordered columns. */
export const isResultsTable = (header: readonly string[]): boolean =>
  [callColumn, ...requiredColumns].every((name) => header.includes(name));

/** Returns the header line, or an empty string for JSON Lines. */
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
  if (isWholeFloat(cell)) return formatFloat(cell);
  const rawText = typeof cell === "string" ? cell : jsonText(cell);
  const text = escapeFormula(rawText);
  return needsQuotes(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Removes the escape that keeps spreadsheets from treating a cell as a formula. */
export const unescaped = (text: string): string =>
  text.startsWith("'") && escapeFormula(text.slice(1)) === text ? text.slice(1) : text;

/** Quotes also mark a text that would otherwise be read as another type. */
const needsQuotes = (text: string): boolean =>
  /[",;\t\r\n]|^\s|\s$|^(?:true|false|[-+]?inf(?:inity)?)$/i.test(text) ||
  isNumberText(text) ||
  isMissingText(text);
