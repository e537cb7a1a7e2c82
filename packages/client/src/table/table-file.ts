// Reads the cells of a table from a text file or a workbook, with the line of each row.
// What the cells mean is decided in read-table.ts.
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { createRequire } from "node:module";
import { readTextFile, type ValueType } from "@acme/config";
import { AcmeError } from "@acme/protocol";
import { tableLimits } from "../limits.js";
import { isResultsTable, unescaped } from "./results-table.js";

/** Thrown when a file cannot be parsed as a table. */
export class TableError extends AcmeError {
  readonly code = "TABLE";
  /** Path of the file. */
  readonly file: string;
  /** Line number of the problem, starting at 1. */
  readonly line: number | undefined;

  constructor(file: string, line: number | undefined, why: string, cause?: unknown) {
    super(`${file}${line === undefined ? "" : `, line ${line}`}: ${why}`, { cause });
    this.file = file;
    this.line = line;
  }
}

/** One record, and the line that it begins in. */
export interface Line {
  readonly line: number;
  readonly cells: readonly string[];
}

/** The rows of a file that are not empty, the header first. */
export interface TableFile {
  readonly lines: readonly Line[];
  /** Values are separated by semicolons, so numbers may have a decimal comma. */
  readonly hasCommas: boolean;
  /** By position: the type of each column whose cells are stored as text or as booleans. */
  readonly storedTypes: readonly (ValueType | undefined)[];
}

/** @throws TableError, ConfigError; errors of the file system */
export function readTableFile(path: string, onWarning: (message: string) => void): TableFile {
  if (statSync(path).size > tableLimits.fileBytes) {
    const limit = `${tableLimits.fileBytes / 2 ** 20} MiB`;
    const why = `a table may have ${limit} at most: split it, or leave out columns that calls do not need`;
    throw new TableError(path, undefined, why);
  }
  return /\.xlsx$/i.test(path) ? readWorkbook(path) : readText(path, onWarning);
}

// The libraries are loaded on demand: most programs read no table.
const require = createRequire(import.meta.url);

const hasValues = ({ cells }: Line): boolean => cells.some((cell) => cell !== "");

function readText(path: string, onWarning: (message: string) => void): TableFile {
  const { text, doubt } = readTextFile(path);
  if (doubt !== undefined) onWarning(doubt);
  // Excel reads such a first line, and does not show it.
  const [, declared] = /^sep=(.)[\r\n]/i.exec(text) ?? [];
  const content = text.replaceAll(/\r\n?/g, "\n").replace(/^sep=.\n/i, "\n");
  const separator = declared ?? separatorOf(content);
  const lines = parse(path, content, separator).filter(hasValues);
  const [header, ...rows] = lines;
  if (header && isResultsTable(header.cells)) {
    // Line breaks inside its texts are as they were.
    return readResultsTable(path, declared === undefined ? text : content, separator);
  }
  // R's write.table quotes the names, and writes none above the row names.
  const isShifted = rows.every(({ cells }) => cells.length === (header?.cells.length ?? 0) + 1);
  if (header && rows.length > 0 && isShifted && separator === "\t" && content.startsWith('"')) {
    lines[0] = { ...header, cells: ["", ...header.cells] };
  }
  return { lines, hasCommas: separator === ";", storedTypes: [] };
}

/** The table of a run: its escapes are undone, and quotes mark texts that look like something else. */
function readResultsTable(path: string, text: string, separator: string): TableFile {
  const quotedColumns = new Set<number>();
  let hasBareText = false;
  const records = parse(path, text, separator, (cell, { quoting, index, records: row }) => {
    if (quoting && row > 0) quotedColumns.add(index);
    hasBareText ||= !quoting && /^(?:done|failed|missing)$/.test(cell);
    return unescaped(cell);
  });
  const lines = records.filter(hasValues);
  const storedTypes = (lines[0]?.cells ?? []).map((_, at): ValueType | undefined => {
    // Quotes mean nothing if another program has saved it again with all cells quoted.
    if (hasBareText && quotedColumns.has(at)) return "text";
    const given = lines.slice(1).flatMap(({ cells }) => cells[at] || []);
    const areBooleans = given.length > 0 && given.every((cell) => /^(?:true|false)$/i.test(cell));
    return areBooleans ? "boolean" : undefined;
  });
  return { lines, hasCommas: separator === ";", storedTypes };
}

const quoted = /"(?:[^"]|"")*"/g;

/** The header tells; a file of one column has none, unless its first line is a title. */
function separatorOf(text: string): string {
  const bare = text.replaceAll(quoted, "x").trim();
  const [header = ""] = bare.split("\n", 1);
  const candidates = ["\t", ";", ","];
  return (
    candidates.find((each) => header.includes(each)) ??
    candidates.find((each) => bare.includes(each)) ??
    ","
  );
}

/** Where a cell stands, and whether it has quotes. */
interface CellPlace {
  readonly quoting: boolean;
  readonly index: number;
  readonly records: number;
}

function parse(
  path: string,
  text: string,
  delimiter: string,
  read = (cell: string, _: CellPlace): string => cell,
): Line[] {
  const csv = require("csv-parse/sync") as typeof import("csv-parse/sync");
  try {
    const records = csv.parse(text, {
      delimiter,
      info: true,
      // Tabs are blanks to it, and would be lost.
      trim: delimiter !== "\t",
      cast: (cell, place) => read(place.quoting ? cell : cell.trim(), place),
      skip_empty_lines: true,
      relax_column_count: true,
      // Inches, and words in quotation marks, in files that never quote.
      relax_quotes: true,
    }) as unknown as { info: { lines: number }; record: string[] }[];
    return records.map(({ info, record }) => {
      return { line: info.lines - record.join("").split("\n").length + 1, cells: record };
    });
  } catch (cause) {
    const { code, lines, message } = cause as Error & { code?: string; lines?: number };
    if (code !== "CSV_QUOTE_NOT_CLOSED") throw new TableError(path, lines, message, cause);
    const open = text.replaceAll(quoted, (part) => part.replaceAll(/[^\n]/g, " ")).indexOf('"');
    const line = text.slice(0, open).split("\n").length;
    throw new TableError(path, line, 'a quotation mark " opens here and never ends', cause);
  }
}

/** A cell after JSON, which has made text of dates. */
type Cell = string | number | boolean | null;

// The library is asynchronous and `readTable` is not, so a child process calls it.
const printFirstSheet = `require(process.argv[1]).readSheet(process.argv[2]).then(
  (rows) => console.log(JSON.stringify(rows)),
  (error) => { console.error(error.message); process.exitCode = 1; })`;

function readWorkbook(path: string): TableFile {
  const words = ["-e", printFirstSheet, "--", require.resolve("read-excel-file/node"), path];
  const { status, stdout, stderr, error } = spawnSync(process.execPath, words, {
    encoding: "utf8",
    maxBuffer: tableLimits.fileBytes,
    env: { ...process.env, NODE_OPTIONS: "" },
  });
  if (status !== 0) {
    const why = error?.message ?? stderr.trim().split("\n")[0];
    const advice = "save it again as .xlsx without a password, or as CSV";
    throw new TableError(
      path,
      undefined,
      `this workbook cannot be read (${why}): ${advice}`,
      error,
    );
  }
  const sheet = JSON.parse(stdout) as Cell[][];
  const lines = sheet.map((row, at) => ({ line: at + 1, cells: row.map(cellText) }));
  const rows = sheet.slice(lines.findIndex(hasValues) + 1);
  const storedTypes = (sheet[0] ?? []).map((_, at): ValueType | undefined => {
    const cells = rows.map((row) => row[at]).filter((cell) => cell !== null);
    if (cells.every((cell) => typeof cell === "string")) return "text";
    return cells.every((cell) => typeof cell === "boolean") ? "boolean" : undefined;
  });
  return { lines: lines.filter(hasValues), hasCommas: false, storedTypes };
}

/** As the spreadsheet shows it, but dates in ISO 8601 and without a time zone, which it has not. */
function cellText(cell: Cell): string {
  if (typeof cell === "boolean") return cell ? "TRUE" : "FALSE";
  return String(cell ?? "").replace(
    /^(\d{4}-\d\d-\d\d)(?:T00:00:00\.000|(T[\d:]{8})(?:\.000|(\.\d{3})))Z$/,
    "$1$2$3",
  );
}
