// Tables as people keep them, for maps over their rows: participants.tsv of BIDS, and what spreadsheets
// save. Names the columns and gives them types; what is ambiguous is reported, never guessed in silence.

import {
  convertText,
  findSameNumber,
  isMissingText,
  looksLikeFalse,
  looksLikeName,
  parseInputNumber,
  type ValueType,
  valueTypes,
} from "@acme/config";
import { checkOptions, expectKind } from "@acme/protocol";
import { counted, shortenMiddle } from "@acme/runtime/text";
import { ArgumentError } from "../errors.js";
import type { All } from "../known-options.js";
import { tableLimits } from "../limits.js";
import { looksLikeNumber, withoutGrouping, withPoint } from "./number-spellings.js";
import { type Line, TableError } from "./table-cells.js";
import { readTableFile } from "./table-file.js";
import { endsWithTotal } from "./total-row.js";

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
   * Whether a column will be used; default: all are. A workbook's formula without a stored value is an
   * error in a used column, and a warning in the others.
   */
  readonly usesColumn?: ((name: string) => boolean) | undefined;
  /** Whether warnings suggest API options (`"program"`, the default) or flags of `acme map` (`"shell"`). */
  readonly advice?: "program" | "shell" | undefined;
}

const tableNames = Object.keys({
  texts: true,
  types: true,
  onWarning: true,
  usesColumn: true,
  advice: true,
} satisfies All<ReadTableOptions>);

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
  expectKind(["the file of readTable()", path], "text", 'readTable("subjects.csv")');
  checkOptions(tableNames, options);
  const { texts = false, types = {}, onWarning = warn, usesColumn = () => true, advice } = options;
  const stated = new Map(Object.entries(types));
  for (const [name, type] of stated) {
    if (valueTypes.includes(type)) continue;
    throw new ArgumentError(`the type of ${name} is ${type}: give ${valueTypes.join(", ")}`);
  }
  const { lines, hasCommas, storedTypes } = readTableFile(path, { onWarning, usesColumn });
  const [header, ...rows] = lines;
  if (header === undefined) throw new TableError(path, undefined, "the file is empty");
  const reader = { path, rows, texts, onWarning, hasCommas, advice };
  const columns = [...rowNames(header, reader), ...columnsOf(path, header, rows)];
  // On the command line a type may be meant for another input.
  const unknown = [...stated.keys()].find((name) => !columns.some((one) => one.name === name));
  if (unknown !== undefined && advice !== "shell") {
    const names = columns.map(({ name }) => name).join(", ");
    throw new TableError(path, header.line, `types names ${unknown}, but the columns are ${names}`);
  }
  const read = columns.map((column) => {
    const type = stated.get(column.name) ?? (texts ? undefined : storedTypes[column.at]);
    return type === undefined ? readColumn(column, reader) : readAs(type, column, reader);
  });
  tellOfTotal(columns, reader);
  return rows.map((_, row) => {
    return Object.fromEntries(columns.map(({ name }, at) => [name, read[at]?.[row]])) as Row;
  });
}

const warn = (message: string): void => process.emitWarning(message, "AcmeWarning");

interface ColumnPlace {
  readonly name: string;
  readonly at: number;
}

/** R and pandas write row names as a first column without a name. */
function rowNames({ cells: names }: Line, { path, rows, onWarning }: TableReader): ColumnPlace[] {
  const counts = (from: number) => rows.every(({ cells }, at) => cells[0] === String(from + at));
  const isEmpty = rows.every(({ cells }) => cells[0] === "");
  if (names[0] !== "" || isEmpty || counts(0) || counts(1)) return [];
  let name = "index";
  while (names.includes(name)) name += "_";
  onWarning(`${path}: the first column has no name, and is called ${name}`);
  return [{ name, at: 0 }];
}

function columnsOf(path: string, header: Line, rows: readonly Line[]): ColumnPlace[] {
  const { cells: names, line } = header;
  const places = names.map((name, at) => ({ name, at })).filter(({ name }) => name !== "");
  for (const { line: at, cells } of rows) {
    const isLonger = cells.slice(names.length).some((cell) => cell !== "");
    if (cells.length >= names.length && !isLonger) continue;
    const why =
      `${counted(cells.length, "value")}, where line ${line} names ` +
      `${counted(names.length, "column")}: ${names.join(", ")}`;
    const isTitle = isLonger && places.length === 1;
    throw new TableError(path, at, isTitle ? `${why}. Remove any lines above the header` : why);
  }
  // A title above the table leaves all columns but the first without a name.
  const nameless = names.findIndex(
    (name, at) => at > 0 && name === "" && rows.some(({ cells }) => cells[at] !== ""),
  );
  if (nameless > 0) {
    const why = `column ${nameless + 1} has values and no name: give it one, or remove any lines above the header`;
    throw new TableError(path, line, why);
  }
  const twice = places.find(({ name, at }) => names.indexOf(name) !== at);
  if (twice !== undefined) {
    const at = `${names.indexOf(twice.name) + 1} and ${twice.at + 1}`;
    throw new TableError(path, line, `columns ${at} are both named ${twice.name}`);
  }
  const [first] = rows;
  if (first !== undefined && places.every(({ name, at }) => isLike(name, first.cells[at]))) {
    throw new TableError(
      path,
      line,
      `the first line must name the columns, but ${JSON.stringify(places[0]?.name)} looks like the ` +
        "values below: add a line with names",
    );
  }
  return places;
}

/** `sub-01` and `sub-02`, 3 and 17. */
function isLike(name: string, value = ""): boolean {
  const shape = (text: string) => text.replaceAll(/\d+/g, "0");
  return /\d/.test(name) && shape(name) === shape(value);
}

interface TableReader extends Pick<ReadTableOptions, "advice"> {
  readonly path: string;
  readonly rows: readonly Line[];
  readonly texts: boolean;
  readonly onWarning: (message: string) => void;
  /** Values are not separated by commas, so that numbers may have one. */
  readonly hasCommas: boolean;
}

/** The cells of a column, with a decimal point if they are all numbers with a decimal comma. */
function cellsOf({ at }: ColumnPlace, { rows, hasCommas }: TableReader): string[] {
  const cells = rows.map((row) => row.cells[at] as string);
  if (!hasCommas) return cells;
  const hasComma = cells.some((cell) => cell.includes(","));
  // Without a decimal comma, `123 456` with an ordinary space may as well be a phone number.
  if (!hasComma && !cells.some((cell) => /[\u00a0\u202f\u2009\u2212'’]/.test(cell))) return cells;
  const spelled = cells.map(hasComma ? withPoint : withoutGrouping);
  return areNumbers(spelled) ? spelled : cells;
}

function areNumbers(cells: readonly string[]): boolean {
  const given = cells.filter((cell) => !isMissingText(cell));
  return given.length > 0 && given.every((cell) => parseInputNumber(cell) !== undefined);
}

/** @throws TableError for a cell that is not of that type */
function readAs(type: ValueType, column: ColumnPlace, reader: TableReader): unknown[] {
  const { path, rows } = reader;
  const written = rows.map(({ cells }) => cells[column.at] as string);
  const cells = type === "number" ? cellsOf(column, reader).map(withoutGrouping) : written;
  return cells.map((cell, at) => {
    const value = convertText(cell, type);
    if (value !== undefined) return value;
    const why = `${column.name} must be a ${type}, but is ${JSON.stringify(cell)}`;
    throw new TableError(path, rows[at]?.line, why);
  });
}

function readColumn(column: ColumnPlace, reader: TableReader): unknown[] {
  const { name, at } = column;
  const { path, rows, advice } = reader;
  const cells = cellsOf(column, reader);
  if (reader.texts) return cells;
  const written = rows.map((row) => row.cells[at] as string);
  const doubt = (what: string, type: ValueType) => {
    const [word, key] = [`${name}=${type}`, JSON.stringify(name)];
    const flag = `--type ${/^[\w=.-]+$/.test(word) ? word : JSON.stringify(word)}`;
    const how = advice === "shell" ? flag : `types: { ${key}: "${type}" }`;
    reader.onWarning(`${path}: ${name} ${what}; for ${type} values give ${how}`);
  };
  if (!areNumbers(cells)) {
    const no = cells.find(looksLikeFalse);
    if (no === undefined) tellOfText(name, at, rows, reader);
    else doubt(`stays text, and the text ${no} is truthy in JavaScript`, "boolean");
    return written.map((cell) => (cell === "n/a" ? null : cell));
  }
  const same = findSameNumber(cells);
  if (same !== undefined) {
    doubt(`stays text, since ${same.join(" and ")} would become one number`, "number");
    return written;
  }
  const sample = cells.find(looksLikeName);
  if (sample !== undefined) doubt(`has ${sample}, which was read as ${Number(sample)}`, "text");
  if (reader.hasCommas && !written.some((cell) => cell.includes(","))) {
    tellOfThousands(
      name,
      written.filter((cell) => !isMissingText(cell)),
      reader,
    );
  }
  return cells.map((cell) => parseInputNumber(cell) ?? Number.NaN);
}

function tellOfThousands(name: string, given: readonly string[], reader: TableReader): void {
  const example = given.find((cell) => cell.includes("."));
  if (example === undefined || !given.every((cell) => /^-?[1-9]\d{0,2}(\.\d{3})?$/.test(cell))) {
    return;
  }
  reader.onWarning(
    `${reader.path}: ${name} has ${example}, which was read as a fraction. If it is ` +
      `${example.replace(".", "")}, save the column without thousands separators`,
  );
}

/** One typing error makes text of a column of numbers, and `"34" + 1` is `"341"`. */
function tellOfText(
  name: string,
  at: number,
  rows: readonly Line[],
  { path, onWarning }: TableReader,
): void {
  const given = rows.filter(({ cells }) => !isMissingText(cells[at] as string));
  const others = given.filter(({ cells }) => parseInputNumber(cells[at] as string) === undefined);
  const words = others.filter(({ cells }) => !looksLikeNumber(cells[at] as string));
  // Ids are meant to be text.
  const areIds = others.every(({ cells }) => /^\d+$/.test(cells[at] as string));
  const [first = others[0]] = words;
  if (first === undefined || words.length > given.length / 2 || areIds) return;
  const advice = words.length > 0 ? "" : ". Save it as plain numbers, such as -1250.5";
  onWarning(
    `${path}: ${name} stays text, though most of it is numbers: line ${first.line} says ` +
      `${JSON.stringify(first.cells[at])}${advice}`,
  );
}

function tellOfTotal(columns: readonly ColumnPlace[], reader: TableReader): void {
  const { path, rows, onWarning } = reader;
  const numbers = () =>
    columns.map((column) => cellsOf(column, reader).map((cell) => parseInputNumber(cell) ?? NaN));
  if (!endsWithTotal(rows, numbers)) return;
  const { line, cells } = rows.at(-1) as Line;
  const shown = shortenMiddle(cells.filter((cell) => cell !== "").join(", "), tableLimits.rowChars);
  onWarning(
    `${path}: line ${line} (${shown}) looks like a total, but is read as a row like the others; ` +
      "delete it if it is one",
  );
}
