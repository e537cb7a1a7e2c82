// Implements `readTable`, which reads spreadsheets and files such as BIDS's participants.tsv as inputs for
// a map. This file finds the header and names the columns; column-values.ts determines their types.

import { type ValueType, valueTypes } from "@acme/config";
import { ArgumentError, checkOptions, expectKind } from "@acme/protocol";
import { pluralize, shortenMiddle } from "@acme/runtime/text";
import { rememberAmbiguities } from "./ambiguities.js";
import { type ColumnRef, columnNumbers, readColumn, type TableReader } from "./column-values.js";
import { differsOnlyInDigits, headerNote } from "./header-search.js";
import { tableLimits } from "./limits.js";
import { findStrayLines } from "./stray-rows.js";
import {
  type Ambiguity,
  type Line,
  type ReadCallbacks,
  TableError,
  type TableFile,
} from "./table-cells.js";
import { openTableFile } from "./table-file.js";

/** One table row, with a field per column. */
export type TableRow = Record<string, string | number | null>;

/** Options of {@link readTable}. */
export interface ReadTableOptions {
  /** Whether to keep all values as text. By default numeric columns become numbers. */
  readonly texts?: boolean | undefined;
  /** Explicit column types by name, such as `{ sample: "text", ok: "boolean" }`. */
  readonly types?: Readonly<Record<string, ValueType>> | undefined;
  /** Receives warnings about ambiguous values; default: a process warning. */
  readonly onWarning?: ((message: string) => void) | undefined;
  /**
   * Whether a column will be used; default: all are. Ambiguous values, and a workbook's formulas without
   * a stored value, are errors only in used columns.
   */
  readonly usesColumn?: ((name: string) => boolean) | undefined;
  /** Whether warnings suggest API options (`"program"`, the default) or flags of `acme map` (`"shell"`). */
  readonly advice?: "program" | "shell" | undefined;
}

const optionNames = Object.keys({
  texts: true,
  types: true,
  onWarning: true,
  usesColumn: true,
  advice: true,
} satisfies Record<keyof ReadTableOptions, true>);

/**
 * Reads a CSV, TSV or `.xlsx` table with a header line into one object per row. Text files may use tabs, semicolons or
 * commas, in UTF-8, UTF-16 or Windows-1252; of a workbook, the first visible sheet is read, or the one named as in
 * `book.xlsx#Sheet`. Empty rows and columns are skipped.
 * Row names from R and pandas become the column `index`, unless they only number the rows.
 *
 * A column is numeric if all its values convert without loss: `007`, or `1.10` next to `1.1`, keep it text. With
 * semicolons, `12,5` is a number. Missing values (`n/a`, `NA`, `NaN`, empty) are NaN in numeric columns; elsewhere
 * `n/a` is null. Tables from `acme results --table` keep their types, and their formula escapes are removed.
 *
 * Values that are ambiguous, such as `FALSE` or a typo among numbers, and lines that look like a total, units or a
 * comment, get a warning here, and the program's maps then throw an `AmbiguityError`. Give `types`, or add `#all-rows`
 * to the path if every line is meant.
 *
 * @throws TableError with file and line; file system errors
 * @example
 * ```ts
 * const subjects = readTable("participants.tsv"); // [{ participant_id: "sub-01", age: 34 }, …]
 * await new ParallelMap(({ participant_id, age }) => fit(participant_id, age), subjects).compute();
 * ```
 */
export function readTable<Row extends object = TableRow>(
  path: string,
  options: ReadTableOptions = {},
): Row[] {
  const ambiguities: Ambiguity[] = [];
  const onAmbiguity = (ambiguity: Ambiguity) => {
    ambiguities.push(ambiguity);
    (options.onWarning ?? warn)(ambiguity.text);
  };
  const rows = readInputTable(path, options, { isPython: false, onAmbiguity });
  rememberAmbiguities(path, ambiguities);
  return rows as Row[];
}

/** Ends the path of a table in which every line below the first is meant as a row. */
const allRowsSuffix = "#all-rows";

/** @internal For `acme map`: the rows of {@link readTable}. With `isPython`, `1.0` stays a float. */
export function readInputTable(
  source: string,
  options: ReadTableOptions,
  { isPython, onAmbiguity }: Pick<TableReader, "isPython" | "onAmbiguity">,
): object[] {
  expectKind(["the file of readTable()", source], "text", 'readTable("subjects.csv")');
  checkOptions(optionNames, options);
  const { texts = false, types = {}, onWarning = warn, usesColumn = () => true, advice } = options;
  const explicitTypes = new Map(Object.entries(types));
  for (const [name, type] of explicitTypes) {
    if (valueTypes.includes(type)) continue;
    throw new ArgumentError(`the type of ${name} is ${type}: give ${valueTypes.join(", ")}`);
  }
  const takesAllRows = source.endsWith(allRowsSuffix);
  const path = takesAllRows ? source.slice(0, -allRowsSuffix.length) : source;
  const { header, rows, named, format } = readLayout(path, { onWarning, onAmbiguity, usesColumn });
  const reader = { ...format, path, rows, texts, onWarning, onAmbiguity, advice, isPython };
  const columns = [...rowNameColumns(header, reader), ...named];
  // Allow unknown column names on the command line, where `--type` may refer to another input.
  const unknownName = [...explicitTypes.keys()].find(
    (name) => !columns.some((one) => one.name === name),
  );
  if (unknownName !== undefined && advice !== "shell") {
    const names = columns.map(({ name }) => name).join(", ");
    throw new TableError(
      path,
      header.line,
      `types names ${unknownName}, but the columns are ${names}`,
    );
  }
  const stray = takesAllRows ? undefined : strayLinesText(header, columns, reader);
  if (stray !== undefined) onAmbiguity({ text: stray });
  const columnValues = columns.map((column) => {
    // Stray lines have words among the numbers, which need no message of their own.
    const isSilent = stray !== undefined || !usesColumn(column.name);
    const columnReader = isSilent ? { ...reader, onAmbiguity: () => {} } : reader;
    return readColumn(column, explicitTypes.get(column.name), columnReader);
  });
  return rows.map((_, row) => {
    return Object.fromEntries(columns.map(({ name }, at) => [name, columnValues[at]?.[row]]));
  });
}

function strayLinesText(header: Line, columns: readonly ColumnRef[], reader: TableReader) {
  const { path, rows } = reader;
  const lines = findStrayLines(header, rows, (some) =>
    columns.map((column) => columnNumbers(column, { ...reader, rows: some })),
  );
  if (lines.length === 0) return undefined;
  const findings = lines.slice(0, tableLimits.listedLines).map(({ line, cells, kind }) => {
    const preview = shortenMiddle(cells.filter(Boolean).join(", "), tableLimits.rowChars);
    return `line ${line} (${preview}) looks like ${kind}`;
  });
  if (lines.length > findings.length) findings.push(`and ${lines.length - findings.length} more`);
  const role = lines[0]?.line === header.line ? "the header" : "data";
  return (
    `${path}: ${findings.join(", ")}. Delete ${lines.length === 1 ? "that line" : "those lines"}; or, if ` +
    `meant as ${role}, give the table as ${JSON.stringify(path + allRowsSuffix)}`
  );
}

/** A table whose rows fit its header. */
interface Layout {
  readonly header: Line;
  readonly rows: readonly Line[];
  readonly named: readonly ColumnRef[];
  readonly format: Omit<TableFile, "lines">;
}

/** Takes the first line as the header, and looks for another only if the table is malformed with that one. */
function readLayout(path: string, callbacks: ReadCallbacks): Layout {
  const source = openTableFile(path, callbacks.onWarning);
  const readFrom = (firstLine: number, listeners: ReadCallbacks): Layout => {
    const { lines, ...format } = source.read(firstLine, listeners);
    const [header, ...rows] = lines;
    if (header === undefined) throw new TableError(path, undefined, "the file is empty");
    return { header, rows, named: validatedColumns(path, header, rows), format };
  };
  // Warnings are held back, because those of a refused attempt may name the wrong columns.
  const warnings: string[] = [];
  const ambiguities: Ambiguity[] = [];
  let layout: Layout;
  try {
    layout = readFrom(1, {
      ...callbacks,
      onWarning: (message) => warnings.push(message),
      onAmbiguity: (ambiguity) => ambiguities.push(ambiguity),
    });
  } catch (error) {
    const header = error instanceof TableError ? source.findHeader() : undefined;
    if (header === undefined) throw error;
    callbacks.onWarning(`${path}: ${headerNote(header)}`);
    return readFrom(header.line, callbacks);
  }
  for (const ambiguity of ambiguities) callbacks.onAmbiguity(ambiguity);
  for (const message of warnings) callbacks.onWarning(message);
  return layout;
}

const warn = (message: string): void => process.emitWarning(message, "AcmeWarning");

/** R and pandas write row names as a first column without a name. */
function rowNameColumns(
  { cells: names }: Line,
  { path, rows, onWarning }: TableReader,
): ColumnRef[] {
  const isNumberedFrom = (from: number) =>
    rows.every(({ cells }, at) => cells[0] === String(from + at));
  const isEmpty = rows.every(({ cells }) => cells[0] === "");
  if (names[0] !== "" || isEmpty || isNumberedFrom(0) || isNumberedFrom(1)) return [];
  let name = "index";
  while (names.includes(name)) name += "_";
  onWarning(`${path}: the first column has no name, and is called ${name}`);
  return [{ name, at: 0 }];
}

function validatedColumns(path: string, header: Line, rows: readonly Line[]): ColumnRef[] {
  const { cells: names, line } = header;
  const columns = names.map((name, at) => ({ name, at })).filter(({ name }) => name !== "");
  for (const { line: rowLine, cells } of rows) {
    const isLonger = cells.slice(names.length).some((cell) => cell !== "");
    if (cells.length >= names.length && !isLonger) continue;
    const reason =
      `${pluralize(cells.length, "value")}, where line ${line} names ` +
      `${pluralize(names.length, "column")}: ${names.join(", ")}`;
    const isUsualLength =
      rows.length > 1 && rows.slice(-2).every((row) => row.cells.length === cells.length);
    const isTitle =
      names[0]?.startsWith("#") || (isLonger && (columns.length === 1 || isUsualLength));
    throw new TableError(
      path,
      rowLine,
      isTitle ? `${reason}. Remove any lines above the header` : reason,
    );
  }
  // A title above the table leaves all columns but the first without a name.
  const unnamed = names.findIndex(
    (name, at) => at > 0 && name === "" && rows.some(({ cells }) => cells[at] !== ""),
  );
  if (unnamed > 0) {
    const reason = `column ${unnamed + 1} has values and no name: give it one, or remove any lines above the header`;
    throw new TableError(path, line, reason);
  }
  const duplicate = columns.find(({ name, at }) => names.indexOf(name) !== at);
  if (duplicate !== undefined) {
    const positions = `${names.indexOf(duplicate.name) + 1} and ${duplicate.at + 1}`;
    throw new TableError(path, line, `columns ${positions} are both named ${duplicate.name}`);
  }
  const [first] = rows;
  if (
    first !== undefined &&
    columns.every(({ name, at }) => differsOnlyInDigits(name, first.cells[at]))
  ) {
    throw new TableError(
      path,
      line,
      `the first line must name the columns, but ${JSON.stringify(columns[0]?.name)} looks like the ` +
        "values below: add a line with names",
    );
  }
  return columns;
}
