// Writes the lines of CSV and TSV files, for `acme results --table` and for the report's downloads.
import { formatFloat, isWholeFloat, type WholeFloat } from "../values/whole-float.js";
import { escapeFormula, isMissingText, isNumberText } from "./cells.js";

/** Null is a missing value. */
export type CsvCell = string | number | bigint | boolean | WholeFloat | null;

/** Formats one row, escaping texts that could be mistaken for formulas or for other types. */
export const csvLine = (cells: readonly CsvCell[], separator: "," | "\t" = ","): string =>
  `${cells.map(cellText).join(separator)}\n`;

function cellText(cell: CsvCell): string {
  if (cell === null) return "";
  if (typeof cell === "number") return String(cell).replace("Infinity", "Inf");
  if (typeof cell === "bigint") return String(cell);
  // R, pandas and spreadsheets all read this spelling as a boolean.
  if (typeof cell === "boolean") return cell ? "TRUE" : "FALSE";
  if (isWholeFloat(cell)) return formatFloat(cell);
  const text = escapeFormula(cell);
  return needsQuotes(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

/** Quotes also mark a text that would otherwise be read as another type. */
const needsQuotes = (text: string): boolean =>
  /[",;\t\r\n]|^\s|\s$|^(?:true|false|[-+]?inf(?:inity)?)$/i.test(text) ||
  isNumberText(text) ||
  isMissingText(text);
