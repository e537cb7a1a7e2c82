// Converts the cells of a table column to typed values, and warns whenever their type is ambiguous.
import {
  convertText,
  findSameNumber,
  isMissingText,
  looksLikeFalse,
  looksLikeName,
  looksLikePythonConstant,
  parseInputNumber,
  pythonNumber,
  type ValueType,
} from "@acme/config";
import { shortenMiddle } from "@acme/runtime/text";
import { tableLimits } from "./limits.js";
import { looksLikeNumber, withoutGrouping, withPoint } from "./number-spellings.js";
import { type Line, TableError, type TableFile } from "./table-cells.js";
import { endsWithTotal } from "./total-row.js";

export interface ColumnRef {
  readonly name: string;
  readonly at: number;
}

/** The rows below the header, and how they are to be read. */
export interface TableReader extends Omit<TableFile, "lines"> {
  readonly path: string;
  readonly rows: readonly Line[];
  readonly texts: boolean;
  readonly onWarning: (message: string) => void;
  readonly advice: "program" | "shell" | undefined;
  /** The values are for a Python function, for which `1.0` is a float and `1` an int. */
  readonly isPython: boolean;
}

/**
 * Converts a column to one value per row.
 *
 * @throws TableError if a cell does not have the stated type
 */
export function readColumn(
  column: ColumnRef,
  stated: ValueType | undefined,
  reader: TableReader,
): unknown[] {
  if (stated !== undefined) return readAs(stated, column, reader);
  if (reader.texts) return numberCells(column, reader) ?? writtenCells(column, reader);
  const stored = reader.storedTypes[column.at];
  if (stored === "text" && reader.isWorkbook) warnOfNumbersAsText(column, reader);
  return stored === undefined ? readInferred(column, reader) : readAs(stored, column, reader);
}

const writtenCells = ({ at }: ColumnRef, { rows }: TableReader): string[] =>
  rows.map(({ cells }) => cells[at] as string);

const hasDecimalComma = (cells: readonly string[], { hasCommas }: TableReader): boolean =>
  hasCommas && cells.some((cell) => cell.includes(","));

/** Normalizes cells to decimal points without thousands separators. Returns undefined unless all are numbers. */
function numberCells(column: ColumnRef, reader: TableReader): string[] | undefined {
  let cells = writtenCells(column, reader);
  if (hasDecimalComma(cells, reader)) cells = cells.map(withPoint);
  // Without a decimal comma, `123 456` with an ordinary space could be a phone number, so it is not
  // converted.
  else if (reader.hasCommas && cells.some((cell) => /[\u00a0\u202f\u2009\u2212'’]/.test(cell))) {
    cells = cells.map(withoutGrouping);
  }
  const given = cells.filter((cell) => !isMissingText(cell));
  const areNumbers = given.every((cell) => parseInputNumber(cell) !== undefined);
  return given.length > 0 && areNumbers ? cells : undefined;
}

/** Returns a column's cells, normalized for `convertText` to parse as the given type. */
function cellsFor(type: ValueType, column: ColumnRef, reader: TableReader): string[] {
  const written = writtenCells(column, reader);
  if (type === "text" || type === "boolean") return written;
  return written.map(hasDecimalComma(written, reader) ? withPoint : withoutGrouping);
}

const fitsType = (type: ValueType, column: ColumnRef, reader: TableReader): boolean =>
  cellsFor(type, column, reader).every((cell) => convertText(cell, type) !== undefined);

function readAs(type: ValueType, column: ColumnRef, reader: TableReader): unknown[] {
  const { path, rows, isPython } = reader;
  const cells = cellsFor(type, column, reader);
  const values = cells.map((cell, at) => {
    const value = convertText(cell, type, isPython);
    if (value !== undefined) return value;
    const written = JSON.stringify(rows[at]?.cells[column.at]);
    const reason = `${column.name} must be ${type === "int" ? "an" : "a"} ${type}, but is ${written}`;
    throw new TableError(path, rows[at]?.line, reason);
  });
  if (type !== "text") warnOfThousands(column, reader);
  return values;
}

function readInferred(column: ColumnRef, reader: TableReader): unknown[] {
  const written = writtenCells(column, reader);
  const cells = numberCells(column, reader);
  if (cells === undefined) {
    const doubt = reader.isPython
      ? pythonLiteralWarning(column, reader)
      : javaScriptLiteralWarning(column, reader);
    if (doubt === undefined) warnOfTextColumn(column, reader);
    else warn(column, doubt, reader);
    return written.map((cell) => (cell === "n/a" ? null : cell));
  }
  const same = findSameNumber(cells, reader.isPython);
  if (same !== undefined) {
    const what = `stays text, since ${same.join(" and ")} would become one number`;
    warn(column, `${what}; ${typeAdvice("number", column, reader)}`, reader);
    return written;
  }
  const sample = cells.find(looksLikeName);
  if (sample !== undefined) {
    const what = `has ${sample}, which was read as ${Number(sample)}`;
    warn(column, `${what}; ${typeAdvice("text", column, reader)}`, reader);
  }
  warnOfThousands(column, reader);
  return cells.map((cell) => {
    const value = parseInputNumber(cell) ?? Number.NaN;
    return reader.isPython ? pythonNumber(value, cell) : value;
  });
}

const warn = ({ name }: ColumnRef, what: string, { path, onWarning }: TableReader): void =>
  onWarning(`${path}: ${name} ${what}`);

function typeAdvice(type: ValueType, { name }: ColumnRef, { advice }: TableReader): string {
  const word = `${name}=${type}`;
  const flag = `--type ${/^[\w=.-]+$/.test(word) ? word : JSON.stringify(word)}`;
  const option = `types: { ${JSON.stringify(name)}: "${type}" }`;
  return `for ${type} values give ${advice === "shell" ? flag : option}`;
}

function javaScriptLiteralWarning(column: ColumnRef, reader: TableReader): string | undefined {
  const no = writtenCells(column, reader).find(looksLikeFalse);
  const advice = typeAdvice("boolean", column, reader);
  return no && `stays text, and the text ${no} is truthy in JavaScript; ${advice}`;
}

/**
 * Returns a warning about text that looks like a Python value. `None`, `True` and `False` are not
 * converted, because existing functions compare them as strings.
 */
function pythonLiteralWarning(column: ColumnRef, reader: TableReader): string | undefined {
  const cells = writtenCells(column, reader);
  const keep = typeAdvice("text", column, reader);
  const constant = cells.find(looksLikePythonConstant);
  if (constant === undefined) {
    const long = cells.find((cell) => /^-?[1-9]\d*$/.test(cell) && !Number.isSafeInteger(+cell));
    if (long === undefined || !fitsType("int", column, reader)) return undefined;
    return `stays text, since ${long} is taken for an id; ${typeAdvice("int", column, reader)}, ${keep}`;
  }
  const type = (["number", "boolean"] as const).find((each) => fitsType(each, column, reader));
  const isNone = /^n/i.test(constant);
  let hint = "to mix it with text, give the rows as JSON, which has null, true and false";
  if (type !== undefined) hint = `${typeAdvice(type, column, reader)}, which converts it`;
  else if (isNone && !reader.isWorkbook) hint = "for Python's None write n/a in the cell";
  return `has ${constant}, which arrives as the text '${constant}'; ${hint}; ${keep}`;
}

/** Warns about numbers stored as text. They look almost the same in a spreadsheet, and imports often produce them. */
function warnOfNumbersAsText(column: ColumnRef, reader: TableReader): void {
  const doubt = reader.isPython ? pythonLiteralWarning(column, reader) : undefined;
  const given = writtenCells(column, reader).filter((cell) => !isMissingText(cell));
  // `007` and `1.10` are stored as text in order to keep their digits.
  const isIntended = (cell: string) =>
    /^\d+(?:\.\d+)?$/.test(cell) && String(Number(cell)) !== cell;
  const areNumbers = given.length > 0 && given.every(looksLikeNumber) && !given.some(isIntended);
  if (doubt !== undefined) warn(column, doubt, reader);
  else if (areNumbers) {
    const hint = fitsType("number", column, reader)
      ? typeAdvice("number", column, reader)
      : "convert the cells to numbers there";
    const what = `stays text, since the workbook stores ${given[0]} as text`;
    warn(column, `${what}; ${hint}; ${typeAdvice("text", column, reader)}`, reader);
  }
}

/** Warns that `1.234` may mean 1234 in a file that uses decimal commas. */
function warnOfThousands(column: ColumnRef, reader: TableReader): void {
  if (!reader.hasCommas) return;
  const given = writtenCells(column, reader).filter((cell) => !isMissingText(cell));
  const example = given.find((cell) => cell.includes("."));
  if (example === undefined || !given.every((cell) => /^-?[1-9]\d{0,2}(\.\d{3})?$/.test(cell))) {
    return;
  }
  const what =
    `has ${example}, which was read as a fraction. If it is ${example.replace(".", "")}, ` +
    "save the column without thousands separators";
  warn(column, what, reader);
}

/** Warns if a mostly numeric column stays text. One typo can cause that, and `"34" + 1` is then `"341"`. */
function warnOfTextColumn(column: ColumnRef, reader: TableReader): void {
  const cellOf = ({ cells }: Line) => cells[column.at] as string;
  const given = reader.rows.filter((row) => !isMissingText(cellOf(row)));
  const others = given.filter((row) => parseInputNumber(cellOf(row)) === undefined);
  const words = others.filter((row) => !looksLikeNumber(cellOf(row)));
  // Ids are meant to be text.
  const areIds = others.every((row) => /^\d+$/.test(cellOf(row)));
  const [first = others[0]] = words;
  if (first === undefined || words.length > given.length / 2 || areIds) return;
  const advice =
    words.length > 0 ? mixedAdvice(column, reader) : ". Save it as plain numbers, such as -1250.5";
  const location = `line ${first.line} says ${JSON.stringify(cellOf(first))}`;
  warn(column, `stays text, though most of it is numbers: ${location}${advice}`, reader);
}

/**
 * Advises how to mix words and numbers in one input, such as scikit-learn's `max_features`. A table column
 * cannot do that, because it has only one type.
 */
function mixedAdvice({ name }: ColumnRef, { advice }: TableReader): string {
  if (advice !== "shell") return "";
  const input = /^[A-Za-z_]\w*$/.test(name) ? name : "NAME";
  return (
    ". Correct that cell; or, to mix numbers and text, give the rows as JSON Lines " +
    `(--input rows.jsonl#rows) or the values as a list (--input ${input}=auto,0.5)`
  );
}

/** Warns if the last row seems to sum up the others. */
export function warnOfTotalRow(columns: readonly ColumnRef[], reader: TableReader): void {
  const { path, rows, onWarning } = reader;
  const numbersOf = (column: ColumnRef) =>
    cellsFor("number", column, reader).map((cell) => parseInputNumber(cell) ?? Number.NaN);
  if (!endsWithTotal(rows, () => columns.map(numbersOf))) return;
  const { line, cells } = rows.at(-1) as Line;
  const shown = shortenMiddle(cells.filter((cell) => cell !== "").join(", "), tableLimits.rowChars);
  onWarning(
    `${path}: line ${line} (${shown}) looks like a total, but is read as a row like the others; ` +
      "delete it if it is one",
  );
}
