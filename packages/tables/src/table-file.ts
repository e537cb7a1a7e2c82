// Reads the cells of a table from a text file or a workbook, with the line of each row. `openTableFile` detects the
// format and passes workbooks on to workbook.ts. The rest of this file parses CSV and TSV. What the cells mean is
// decided in read-table.ts.
import { existsSync, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { decodeText, type ValueType } from "@acme/config";
import { isResultsTable, namesAsInputs } from "@acme/runs";
import { unescapeFormula } from "@acme/runtime/text";
import { findHeader } from "./header-search.js";
import { tableLimits } from "./limits.js";
import { sheetSource } from "./sheet-table.js";
import { type Line, TableError, type TableFile, type TableSource } from "./table-cells.js";
import { readSheet } from "./workbook.js";

/**
 * @param path - a file path, optionally with a sheet name as in `book.xlsx#Sheet`
 * @throws TableError, ConfigError; errors of the file system
 */
export function openTableFile(path: string, onWarning: (message: string) => void): TableSource {
  const [, file = path, sheet] = (!existsSync(path) && /^(.+?\.xls[xm])#(.*)$/is.exec(path)) || [];
  if (statSync(file).size > tableLimits.fileBytes) {
    const limit = `${tableLimits.fileBytes / 2 ** 20} MiB`;
    const reason = `a table may have ${limit} at most: split it, or leave out columns that calls do not need`;
    throw new TableError(path, undefined, reason);
  }
  const bytes = readFileSync(file);
  const signature = bytes.toString("latin1", 0, 100);
  const [, unsupportedReason] =
    unsupportedFormats.find(([pattern]) => pattern.test(signature)) ?? [];
  if (unsupportedReason !== undefined) throw new TableError(path, undefined, unsupportedReason);
  if (/\.xls[xm]$/i.test(file) || signature.startsWith("PK\x03\x04")) {
    const sheetData = readSheet(bytes, path, sheet);
    if (sheetData.warning !== undefined) onWarning(`${path}: ${sheetData.warning}`);
    return sheetSource(sheetData, path);
  }
  const { text, doubt } = decodeText(bytes, path);
  if (doubt !== undefined) onWarning(doubt);
  // Excel treats a first line such as `sep=;` as a hidden declaration of the separator.
  const [, declaredSeparator] = /^sep=(.)[\r\n]/i.exec(text) ?? [];
  return {
    read: (firstLine) => readText(blankLinesBefore(firstLine, text), path, declaredSeparator),
    findHeader: () => findTextHeader(text, path, declaredSeparator),
  };
}

/** Signatures of unsupported formats, which would yield nonsense or an encoding error if read as text. */
const unsupportedFormats: readonly (readonly [RegExp, string])[] = [
  [
    /^\xd0\xcf.\xe0\xa1\xb1/s,
    "this is an .xls workbook, or one with a password: save it as .xlsx without a password, or as CSV",
  ],
  [/^PK.*mimetype.*opendocument/s, "this is an OpenDocument file: save it as .xlsx or CSV"],
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the signature of gzip has one
  [/^\x1f\x8b/, "this file is compressed: unpack it with gunzip"],
  [
    /^\{\s*"[^"]*"\s*:/,
    "this is JSON, not CSV: parse it with JSON.parse(), or give acme map --input NAME.jsonl#rows",
  ],
];

// The library is loaded on demand: most programs read no table.
const require = createRequire(import.meta.url);

const hasValues = ({ cells }: Line): boolean => cells.some((cell) => cell !== "");

/** In order of precedence. */
const separators = ["\t", ";", ","];

const normalizeText = (text: string): string =>
  text.replaceAll(/\r\n?/g, "\n").replace(/^sep=.\n/i, "\n");

/** Empties the first lines instead of removing them, so that the others keep their numbers. */
function blankLinesBefore(line: number, text: string): string {
  const leadingLines = new RegExp(String.raw`^(?:[^\r\n]*(?:\r\n?|\n)){${line - 1}}`);
  return text.replace(leadingLines, (lines) => lines.replaceAll(/[^\r\n]/g, ""));
}

/** Tries each separator, because the punctuation of a title says nothing about the table below it. */
function findTextHeader(text: string, path: string, declaredSeparator?: string): Line | undefined {
  // Quotation marks in a comment need not be paired.
  const content = normalizeText(text).replaceAll(/^# .*/gm, (line) => line.replaceAll('"', "'"));
  const candidates = declaredSeparator === undefined ? separators : [declaredSeparator];
  for (const separator of candidates.filter((each) => content.includes(each))) {
    try {
      const header = findHeader(parse(path, content, separator).filter(hasValues));
      if (header === undefined) continue;
      if (
        separator === (declaredSeparator ?? detectSeparator(blankLinesBefore(header.line, content)))
      )
        return header;
    } catch (error) {
      // Quoted cells cannot be parsed with the wrong separator.
      if (!(error instanceof TableError)) throw error;
    }
  }
  return undefined;
}

function readText(text: string, path: string, declaredSeparator?: string): TableFile {
  const content = normalizeText(text);
  const separator = declaredSeparator ?? detectSeparator(content);
  const lines = parse(path, content, separator).filter(hasValues);
  const [header, ...rows] = lines;
  if (header && isResultsTable(header.cells)) {
    // Use the original text if possible, to preserve line breaks inside cells.
    return readResultsTable(path, declaredSeparator === undefined ? text : content, separator);
  }
  // R's write.table quotes the header, and omits the header cell for the row names.
  const isShifted = rows.every(({ cells }) => cells.length === (header?.cells.length ?? 0) + 1);
  if (header && rows.length > 0 && isShifted && separator === "\t" && content.startsWith('"')) {
    lines[0] = { ...header, cells: ["", ...header.cells] };
  }
  return { lines, hasCommas: separator === ";", storedTypes: [] };
}

/** Reads a run's results table. Undoes its formula escapes, and keeps quoted values as text. */
function readResultsTable(path: string, text: string, separator: string): TableFile {
  const quotedColumns = new Set<number>();
  let hasBareText = false;
  const records = parse(path, text, separator, (cell, { quoting, index, records: row }) => {
    if (quoting && row > 0) quotedColumns.add(index);
    hasBareText ||= !quoting && /^(?:done|failed|missing)$/.test(cell);
    return unescapeFormula(cell);
  });
  const lines = records
    .filter(hasValues)
    .map((line, row) => (row === 0 ? { ...line, cells: [...namesAsInputs(line.cells)] } : line));
  const storedTypes = (lines[0]?.cells ?? []).map((_, at): ValueType | undefined => {
    // Quotes mark a column as text only if other text is unquoted. Another program may have resaved the
    // table with every cell quoted.
    if (hasBareText && quotedColumns.has(at)) return "text";
    const presentCells = lines.slice(1).flatMap(({ cells }) => cells[at] || []);
    const areBooleans =
      presentCells.length > 0 && presentCells.every((cell) => /^(?:true|false)$/i.test(cell));
    return areBooleans ? "boolean" : undefined;
  });
  return { lines, hasCommas: separator === ";", storedTypes };
}

const quotedPattern = /"(?:[^"]|"")*"/g;

/** Detects the separator from the header, or from the whole file if the first line has none, as a title would. */
function detectSeparator(text: string): string {
  const stripped = text.replaceAll(quotedPattern, "x").trim();
  const [header = ""] = stripped.split("\n", 1);
  return (
    separators.find((each) => header.includes(each)) ??
    separators.find((each) => stripped.includes(each)) ??
    ","
  );
}

/** A cell's position, and whether it is quoted. */
interface CellPosition {
  readonly quoting: boolean;
  readonly index: number;
  readonly records: number;
}

function parse(
  path: string,
  text: string,
  delimiter: string,
  mapCell = (cell: string, _: CellPosition): string => cell,
): Line[] {
  const csv = require("csv-parse/sync") as typeof import("csv-parse/sync");
  try {
    const records = csv.parse(text, {
      delimiter,
      info: true,
      // csv-parse treats tabs as whitespace, so trimming would remove tab separators.
      trim: delimiter !== "\t",
      cast: (cell, location) => mapCell(location.quoting ? cell : cell.trim(), location),
      skip_empty_lines: true,
      relax_column_count: true,
      // Allow literal quotes, such as inch marks, inside unquoted cells.
      relax_quotes: true,
    }) as unknown as { info: { lines: number }; record: string[] }[];
    return records.map(({ info, record }) => {
      return { line: info.lines - record.join("").split("\n").length + 1, cells: record };
    });
  } catch (cause) {
    const { code, lines, message } = cause as Error & { code?: string; lines?: number };
    if (code !== "CSV_QUOTE_NOT_CLOSED") throw new TableError(path, lines, message, cause);
    const quoteIndex = text
      .replaceAll(quotedPattern, (part) => part.replaceAll(/[^\n]/g, " "))
      .indexOf('"');
    const line = text.slice(0, quoteIndex).split("\n").length;
    throw new TableError(path, line, 'a quotation mark " opens here and never ends', cause);
  }
}
