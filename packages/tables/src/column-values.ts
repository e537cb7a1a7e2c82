// Converts the cells of a table column to typed values, and warns whenever their type is ambiguous.
//
// The entry point is `readColumn`. It uses the type that the user or the file states (`readAs`), or else infers one
// (`readInferred`). The second half of the file produces the warnings.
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
import {
  looksLikeNumber,
  toDecimalPoint,
  withoutCommaGroups,
  withoutGrouping,
} from "./number-spellings.js";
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
  explicitType: ValueType | undefined,
  reader: TableReader,
): unknown[] {
  if (explicitType !== undefined) return readAs(explicitType, column, reader);
  if (reader.texts) return numberCells(column, reader) ?? rawCells(column, reader);
  const storedType = reader.storedTypes[column.at];
  if (storedType === "text" && reader.isWorkbook) warnOfNumbersAsText(column, reader);
  return storedType === undefined
    ? readInferred(column, reader)
    : readAs(storedType, column, reader);
}

const rawCells = ({ at }: ColumnRef, { rows }: TableReader): string[] =>
  rows.map(({ cells }) => cells[at] as string);

const hasDecimalComma = (cells: readonly string[], { hasCommas }: TableReader): boolean =>
  hasCommas && cells.some((cell) => cell.includes(","));

/** Normalizes cells to decimal points without thousands separators. Returns undefined unless all are numbers. */
function numberCells(column: ColumnRef, reader: TableReader): string[] | undefined {
  let cells = withoutCommaGroups(rawCells(column, reader));
  if (hasDecimalComma(cells, reader)) cells = cells.map(toDecimalPoint);
  // Without a decimal comma, `123 456` with an ordinary space could be a phone number, so it is not
  // converted.
  else if (reader.hasCommas && cells.some((cell) => /[\u00a0\u202f\u2009\u2212'’]/.test(cell))) {
    cells = cells.map(withoutGrouping);
  }
  const presentCells = cells.filter((cell) => !isMissingText(cell));
  const areNumbers = presentCells.every((cell) => parseInputNumber(cell) !== undefined);
  return presentCells.length > 0 && areNumbers ? cells : undefined;
}

/** Returns a column's cells, normalized for `convertText` to parse as the given type. */
function normalizedCells(type: ValueType, column: ColumnRef, reader: TableReader): string[] {
  const rawTexts = rawCells(column, reader);
  if (type === "text" || type === "boolean") return rawTexts;
  const cells = withoutCommaGroups(rawTexts);
  return cells.map(hasDecimalComma(cells, reader) ? toDecimalPoint : withoutGrouping);
}

const fitsType = (type: ValueType, column: ColumnRef, reader: TableReader): boolean =>
  normalizedCells(type, column, reader).every((cell) => convertText(cell, type) !== undefined);

function readAs(type: ValueType, column: ColumnRef, reader: TableReader): unknown[] {
  const { path, rows, isPython } = reader;
  const cells = normalizedCells(type, column, reader);
  const values = cells.map((cell, at) => {
    const value = convertText(cell, type, isPython);
    if (value !== undefined) return value;
    const quotedCell = JSON.stringify(rows[at]?.cells[column.at]);
    const reason = `${column.name} must be ${type === "int" ? "an" : "a"} ${type}, but is ${quotedCell}`;
    throw new TableError(path, rows[at]?.line, reason);
  });
  if (type !== "text") warnOfThousands(column, reader);
  return values;
}

function readInferred(column: ColumnRef, reader: TableReader): unknown[] {
  const rawTexts = rawCells(column, reader);
  const cells = numberCells(column, reader);
  if (cells === undefined) {
    const warning = reader.isPython
      ? pythonLiteralWarning(column, reader)
      : javaScriptLiteralWarning(column, reader);
    if (warning === undefined) warnOfTextColumn(column, reader);
    else warn(column, warning, reader);
    return rawTexts.map((cell) => (cell === "n/a" ? null : cell));
  }
  const collidingCells = findSameNumber(cells, reader.isPython);
  if (collidingCells !== undefined) {
    const message = `stays text, since ${collidingCells.join(" and ")} would become one number`;
    warn(column, `${message}; ${typeAdvice("number", column, reader)}`, reader);
    return rawTexts;
  }
  const sample = cells.find(looksLikeName);
  if (sample !== undefined) {
    const message = `has ${sample}, which was read as ${Number(sample)}`;
    warn(column, `${message}; ${typeAdvice("text", column, reader)}`, reader);
  }
  warnOfThousands(column, reader);
  return cells.map((cell) => {
    const value = parseInputNumber(cell) ?? Number.NaN;
    return reader.isPython ? pythonNumber(value, cell) : value;
  });
}

const warn = ({ name }: ColumnRef, message: string, { path, onWarning }: TableReader): void =>
  onWarning(`${path}: ${name} ${message}`);

function typeAdvice(type: ValueType, { name }: ColumnRef, { advice }: TableReader): string {
  const assignment = `${name}=${type}`;
  const flag = `--type ${/^[\w=.-]+$/.test(assignment) ? assignment : JSON.stringify(assignment)}`;
  const option = `types: { ${JSON.stringify(name)}: "${type}" }`;
  return `for ${type} values give ${advice === "shell" ? flag : option}`;
}

function javaScriptLiteralWarning(column: ColumnRef, reader: TableReader): string | undefined {
  const falseText = rawCells(column, reader).find(looksLikeFalse);
  const advice = typeAdvice("boolean", column, reader);
  return falseText && `stays text, and the text ${falseText} is truthy in JavaScript; ${advice}`;
}

/**
 * Returns a warning about text that looks like a Python value. `None`, `True` and `False` are not
 * converted, because existing functions compare them as strings.
 */
function pythonLiteralWarning(column: ColumnRef, reader: TableReader): string | undefined {
  const cells = rawCells(column, reader);
  const textAdvice = typeAdvice("text", column, reader);
  const constant = cells.find(looksLikePythonConstant);
  if (constant === undefined) {
    const longInteger = cells.find(
      (cell) => /^-?[1-9]\d*$/.test(cell) && !Number.isSafeInteger(+cell),
    );
    if (longInteger === undefined || !fitsType("int", column, reader)) return undefined;
    return `stays text, since ${longInteger} is taken for an id; ${typeAdvice("int", column, reader)}, ${textAdvice}`;
  }
  const type = (["number", "boolean"] as const).find((each) => fitsType(each, column, reader));
  const isNone = /^n/i.test(constant);
  let hint = "to mix it with text, give the rows as JSON, which has null, true and false";
  if (type !== undefined) hint = `${typeAdvice(type, column, reader)}, which converts it`;
  else if (isNone && !reader.isWorkbook) hint = "for Python's None write n/a in the cell";
  return `has ${constant}, which arrives as the text '${constant}'; ${hint}; ${textAdvice}`;
}

/** Warns about numbers stored as text. They look almost the same in a spreadsheet, and imports often produce them. */
function warnOfNumbersAsText(column: ColumnRef, reader: TableReader): void {
  const warning = reader.isPython ? pythonLiteralWarning(column, reader) : undefined;
  const presentCells = rawCells(column, reader).filter((cell) => !isMissingText(cell));
  // `007` and `1.10` are stored as text in order to keep their digits.
  const isIntended = (cell: string) =>
    /^\d+(?:\.\d+)?$/.test(cell) && String(Number(cell)) !== cell;
  const areNumbers =
    presentCells.length > 0 &&
    presentCells.every(looksLikeNumber) &&
    !presentCells.some(isIntended);
  if (warning !== undefined) warn(column, warning, reader);
  else if (areNumbers) {
    const hint = fitsType("number", column, reader)
      ? typeAdvice("number", column, reader)
      : "convert the cells to numbers there";
    const message = `stays text, since the workbook stores ${presentCells[0]} as text`;
    warn(column, `${message}; ${hint}; ${typeAdvice("text", column, reader)}`, reader);
  }
}

/** Warns that `1.234` may mean 1234 in a file that uses decimal commas. */
function warnOfThousands(column: ColumnRef, reader: TableReader): void {
  if (!reader.hasCommas) return;
  const presentCells = rawCells(column, reader).filter((cell) => !isMissingText(cell));
  const example = presentCells.find((cell) => cell.includes("."));
  if (
    example === undefined ||
    !presentCells.every((cell) => /^-?[1-9]\d{0,2}(\.\d{3})?$/.test(cell))
  ) {
    return;
  }
  const message =
    `has ${example}, which was read as a fraction. If it is ${example.replace(".", "")}, ` +
    "save the column without thousands separators";
  warn(column, message, reader);
}

/** Warns if a mostly numeric column stays text. One typo can cause that, and `"34" + 1` is then `"341"`. */
function warnOfTextColumn(column: ColumnRef, reader: TableReader): void {
  const getCell = ({ cells }: Line) => cells[column.at] as string;
  const presentRows = reader.rows.filter((row) => !isMissingText(getCell(row)));
  const unparsedRows = presentRows.filter((row) => parseInputNumber(getCell(row)) === undefined);
  const textRows = unparsedRows.filter((row) => !looksLikeNumber(getCell(row)));
  // Ids are meant to be text.
  const areIds = unparsedRows.every((row) => /^\d+$/.test(getCell(row)));
  const [first = unparsedRows[0]] = textRows;
  if (first === undefined || textRows.length > presentRows.length / 2 || areIds) return;
  const advice =
    textRows.length > 0
      ? mixedAdvice(column, reader)
      : ". Save it as plain numbers, such as -1250.5";
  const location = `line ${first.line} says ${JSON.stringify(getCell(first))}`;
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
  const columnNumbers = (column: ColumnRef) =>
    normalizedCells("number", column, reader).map((cell) => parseInputNumber(cell) ?? Number.NaN);
  if (!endsWithTotal(rows, () => columns.map(columnNumbers))) return;
  const { line, cells } = rows.at(-1) as Line;
  const rowPreview = shortenMiddle(
    cells.filter((cell) => cell !== "").join(", "),
    tableLimits.rowChars,
  );
  onWarning(
    `${path}: line ${line} (${rowPreview}) looks like a total, but is read as a row like the others; ` +
      "delete it if it is one",
  );
}
