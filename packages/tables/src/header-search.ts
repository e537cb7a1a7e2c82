// Finds the header below a title, comments or metadata, by one rule for text files and sheets.
//
// - The search runs only if the first line was refused as the header, so it never changes a valid table.
// - The header is a full row of names above a numeric column.
// - No line above it may look like a part of a table. In doubt there is no header, and the file is refused.
//
// In `Pilot study` / `id,age` / `s1,34`, the header is line 2. In `name,city` / `Ada,London,unknown` /
// `Bob,Paris,34` there is none: line 1 may be a header that lacks a name, and Ada's row would be lost.
import { parseInputNumber } from "@acme/config";
import { isMissingText, shortenMiddle } from "@acme/runtime/text";
import { tableLimits } from "./limits.js";
import { looksLikeNumber } from "./number-spellings.js";
import type { Line } from "./table-cells.js";

/** Returns the header if it is unmistakable and is not the first of these non-empty lines. */
export function findHeader(lines: readonly Line[]): Line | undefined {
  const headerIndex = lines
    .slice(0, tableLimits.linesAboveHeader + 1)
    .findIndex((line, index) => hasOnlyNames(line) && isHeaderOf(line, lines.slice(index + 1)));
  const header = lines[headerIndex];
  if (header === undefined || headerIndex === 0) return undefined;
  return arePreamble(lines.slice(0, headerIndex), header, lines.slice(headerIndex + 1))
    ? header
    : undefined;
}

/** Says in one line which header was chosen. */
export function headerNote(header: Line): string {
  const names = shortenMiddle(
    nonEmptyCells(header).join(", ").replaceAll(/\s+/g, " "),
    tableLimits.rowChars,
  );
  const skippedLines = header.line === 2 ? "line 1 is" : `lines 1 to ${header.line - 1} are`;
  return `line ${header.line} (${names}) is read as the header, and ${skippedLines} skipped`;
}

/** Whether two cells differ only in their digits, like `sub-01` and `sub-02`, or 3 and 17. */
export function differsOnlyInDigits(name: string, value = ""): boolean {
  const maskDigits = (text: string) => text.replaceAll(/\d+/g, "0");
  return /\d/.test(name) && maskDigits(name) === maskDigits(value);
}

const nonEmptyCells = ({ cells }: Line): string[] => cells.filter((cell) => cell !== "");

export const isNumber = (cell: string): boolean =>
  !isMissingText(cell) && (parseInputNumber(cell) !== undefined || looksLikeNumber(cell));

/** Matches `# comment` and `Key:,value`. A `#` by itself is a common name for a column of row numbers. */
function isCommentLine(line: Line): boolean {
  const [first = "", ...rest] = nonEmptyCells(line);
  return /^#./s.test(first) || (rest.length === 1 && /[:=]$/.test(first));
}

/** `-`, `[kg]` and `(years)` belong to a row of units. */
export const isName = (cell: string): boolean =>
  !isMissingText(cell) && !isNumber(cell) && !/^(?:[-–?.]+|\[.*\]|\(.*\))$/.test(cell);

const hasOnlyNames = (line: Line): boolean =>
  nonEmptyCells(line).length > 1 && nonEmptyCells(line).every(isName) && !isCommentLine(line);

export function isNumericColumn(rows: readonly Line[], at: number): boolean {
  const hasNumber = ({ cells }: Line) => isNumber(cells[at] ?? "");
  return (
    rows.every((row) => hasNumber(row) || isMissingText(row.cells[at] ?? "")) &&
    rows.some(hasNumber)
  );
}

const occursIn = (rows: readonly Line[], cell: string, at: number): boolean =>
  cell !== "" &&
  rows.some(({ cells }) => cells[at] === cell || differsOnlyInDigits(cell, cells[at]));

function isHeaderOf({ cells: names }: Line, rows: readonly Line[]): boolean {
  // Only the first row has to fit, so that a malformed row further down is reported with its own line.
  const coversFirstRow =
    rows[0]?.cells.every((cell, at) => cell === "" || Boolean(names[at])) ?? false;
  return (
    coversFirstRow &&
    names.some((name, at) => name !== "" && isNumericColumn(rows, at)) &&
    !names.some((name, at) => occursIn(rows, name, at)) &&
    !beginsWithUnits(rows)
  );
}

function beginsWithUnits([first, ...rest]: readonly Line[]): boolean {
  if (first === undefined || first.cells.some(isNumber)) return false;
  return first.cells.some((cell, at) => !isMissingText(cell) && isNumericColumn(rest, at));
}

/** Whether the lines above a header are all titles, comments or metadata. */
function arePreamble(linesAbove: readonly Line[], header: Line, rows: readonly Line[]): boolean {
  const uncommented = linesAbove.filter((line) => !isCommentLine(line));
  const isRow = ({ cells }: Line) => {
    const at = cells.findIndex((cell) => cell !== "");
    return occursIn([header, ...rows], cells[at] as string, at);
  };
  if (uncommented.some(isRow)) return false;
  const multiCellLines = uncommented.filter((line) => nonEmptyCells(line).length > 1);
  const [first, ...others] = multiCellLines;
  if (first === undefined) return true;
  // `Author,Ada` could also be an incomplete header, or the beginning of another table.
  const last = linesAbove.at(-1) as Line;
  const hasGap = header.line > last.line + last.cells.join("").split("\n").length;
  const areNarrower =
    nonEmptyCells(header).length > 2 &&
    multiCellLines.every((line) => nonEmptyCells(line).length === 2);
  return hasGap && areNarrower && !(hasOnlyNames(first) && isHeaderOf(first, others));
}
