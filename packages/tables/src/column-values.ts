// Converts the cells of a table column to typed values, and reports whenever their type is ambiguous.
//
// The entry point is `readColumn`. It uses the type that the user or the file states (`readAs`), or else infers one
// (`readInferred`). The second half of the file produces the messages.
import {
  convertText,
  findSameNumber,
  looksLikeFalse,
  looksLikeName,
  looksLikePythonConstant,
  looksLikeTuple,
  parseInputNumber,
  pythonNumber,
  type ValueType,
} from "@acme/config";
import { isMissingText } from "@acme/runtime/text";
import {
  looksLikeNumber,
  toDecimalPoint,
  withoutCommaGroups,
  withoutGrouping,
} from "./number-spellings.js";
import { type Line, type ReadCallbacks, TableError, type TableFile } from "./table-cells.js";

export interface ColumnRef {
  readonly name: string;
  readonly at: number;
}

/** The rows below the header, and how they are to be read. */
export interface TableReader extends Omit<TableFile, "lines">, Omit<ReadCallbacks, "usesColumn"> {
  readonly path: string;
  readonly rows: readonly Line[];
  readonly texts: boolean;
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
  reportSheetError(column, reader);
  if (reader.texts) return numberCells(column, reader) ?? rawCells(column, reader);
  const storedType = reader.storedTypes[column.at];
  if (storedType === "text" && reader.isWorkbook) reportStoredText(column, reader);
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
  const hasThousands = type === "int" && findThousands(column, reader) !== undefined;
  return cells.map(
    hasThousands || hasDecimalComma(cells, reader) ? toDecimalPoint : withoutGrouping,
  );
}

/** Returns a column as numbers, with NaN for other cells. */
export const columnNumbers = (column: ColumnRef, reader: TableReader): number[] =>
  normalizedCells("number", column, reader).map((cell) => parseInputNumber(cell) ?? Number.NaN);

const fitsType = (type: ValueType, column: ColumnRef, reader: TableReader): boolean =>
  normalizedCells(type, column, reader).every((cell) => convertText(cell, type) !== undefined);

function readAs(type: ValueType, column: ColumnRef, reader: TableReader): unknown[] {
  const { path, rows, isPython } = reader;
  const cells = normalizedCells(type, column, reader);
  return cells.map((cell, at) => {
    const value = convertText(cell, type, isPython);
    if (value !== undefined) return value;
    const quotedCell = JSON.stringify(rows[at]?.cells[column.at]);
    const reason = `${column.name} must be ${type === "int" ? "an" : "a"} ${type}, but is ${quotedCell}`;
    throw new TableError(path, rows[at]?.line, reason);
  });
}

function readInferred(column: ColumnRef, reader: TableReader): unknown[] {
  const rawTexts = rawCells(column, reader);
  const cells = numberCells(column, reader);
  if (cells === undefined) {
    const message = literalText(column, reader) ?? mostlyNumbersText(column, reader);
    if (message !== undefined) report(column, message, reader);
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
  reportThousands(column, reader);
  return cells.map((cell) => {
    const value = parseInputNumber(cell) ?? Number.NaN;
    return reader.isPython ? pythonNumber(value, cell) : value;
  });
}

const warn = ({ name }: ColumnRef, message: string, { path, onWarning }: TableReader): void =>
  onWarning(`${path}: ${name} ${message}`);

const report = ({ name }: ColumnRef, message: string, { path, onAmbiguity }: TableReader): void =>
  onAmbiguity({ text: `${path}: ${name} ${message}`, column: name });

function typeAdvice(type: ValueType, { name }: ColumnRef, { advice }: TableReader): string {
  const assignment = `${name}=${type}`;
  const flag = `--type ${/^[\w=.-]+$/.test(assignment) ? assignment : JSON.stringify(assignment)}`;
  const option = `types: { ${JSON.stringify(name)}: "${type}" }`;
  return `for ${type} values give ${advice === "shell" ? flag : option}`;
}

/** A sheet that is saved as text keeps its errors. */
function reportSheetError(column: ColumnRef, reader: TableReader): void {
  const pattern = /^#(?:DIV\/0!|VALUE!|REF!|NUM!|NULL!|NAME\?)$/;
  const row = reader.rows.find(({ cells }) => pattern.test(cells[column.at] as string));
  if (row === undefined) return;
  const advice = "correct it, or clear it if the value is missing";
  report(column, `shows ${row.cells[column.at]} in line ${row.line}: ${advice}`, reader);
}

const literalText = (column: ColumnRef, reader: TableReader): string | undefined =>
  (reader.isPython ? pythonLiteralText : javaScriptLiteralText)(column, reader);

function javaScriptLiteralText(column: ColumnRef, reader: TableReader): string | undefined {
  const falseText = rawCells(column, reader).find(looksLikeFalse);
  const advice = `${typeAdvice("boolean", column, reader)}, ${typeAdvice("text", column, reader)}`;
  return falseText && `has the text ${falseText}, which is truthy in JavaScript; ${advice}`;
}

/**
 * Describes text that looks like a Python value. `None`, `True` and `False` are not converted, because
 * existing functions compare them as strings.
 */
function pythonLiteralText(column: ColumnRef, reader: TableReader): string | undefined {
  const cells = rawCells(column, reader);
  const textAdvice = typeAdvice("text", column, reader);
  const tuple = cells.find(looksLikeTuple);
  if (tuple !== undefined) {
    const hint =
      "give the rows as JSON Lines (--input rows.jsonl#rows), with lists such as [64,64]";
    return `has ${tuple}, which arrives as text and not as a tuple; ${hint}; ${textAdvice}`;
  }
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

/** Reports numbers stored as text. They look almost the same in a spreadsheet, and imports often produce them. */
function reportStoredText(column: ColumnRef, reader: TableReader): void {
  const literal = literalText(column, reader);
  const presentCells = rawCells(column, reader).filter((cell) => !isMissingText(cell));
  // `007` and `1.10` are stored as text in order to keep their digits.
  const isIntended = (cell: string) =>
    /^\d+(?:\.\d+)?$/.test(cell) && String(Number(cell)) !== cell;
  const areNumbers =
    presentCells.length > 0 &&
    presentCells.every(looksLikeNumber) &&
    !presentCells.some(isIntended);
  if (literal !== undefined) report(column, literal, reader);
  else if (areNumbers) {
    const hint = fitsType("number", column, reader)
      ? typeAdvice("number", column, reader)
      : "convert the cells to numbers there";
    const message = `stays text, since the workbook stores ${presentCells[0]} as text`;
    report(column, `${message}; ${hint}; ${typeAdvice("text", column, reader)}`, reader);
  }
}

/** Returns a cell such as `1.234`, if the file may have decimal commas and all points of the column may be groups. */
function findThousands(column: ColumnRef, reader: TableReader): string | undefined {
  if (!reader.hasCommas) return undefined;
  const presentCells = rawCells(column, reader).filter((cell) => !isMissingText(cell));
  const mayBeGrouped = presentCells.every((cell) => /^-?(?:0|[1-9]\d{0,2}(\.\d{3})?)$/.test(cell));
  return mayBeGrouped ? presentCells.find((cell) => cell.includes(".")) : undefined;
}

function reportThousands(column: ColumnRef, reader: TableReader): void {
  const example = findThousands(column, reader);
  if (example === undefined) return;
  const has = (pattern: RegExp) =>
    reader.rows.some(({ cells }) => cells.some((cell) => pattern.test(cell)));
  // Another column may show that the file has decimal points.
  if (has(/^-?(?:0\.\d+|\d+\.(?:\d\d?|\d{4,}))$/) && !has(/^-?[\d.]+,\d+$/)) return;
  const advice = `${typeAdvice("float", column, reader)}, ${typeAdvice("int", column, reader)}`;
  report(
    column,
    `has ${example}, which may be a fraction or ${example.replace(".", "")}; ${advice}`,
    reader,
  );
}

/** Describes a mostly numeric column that stays text. One typo can cause that, and `"34" + 1` is then `"341"`. */
function mostlyNumbersText(column: ColumnRef, reader: TableReader): string | undefined {
  const getCell = ({ cells }: Line) => cells[column.at] as string;
  const presentRows = reader.rows.filter((row) => !isMissingText(getCell(row)));
  const unparsedRows = presentRows.filter((row) => parseInputNumber(getCell(row)) === undefined);
  const textRows = unparsedRows.filter((row) => !looksLikeNumber(getCell(row)));
  // Ids are meant to be text.
  const areIds = unparsedRows.every((row) => /^\d+$/.test(getCell(row)));
  const [first = unparsedRows[0]] = textRows;
  if (first === undefined || textRows.length > presentRows.length / 2 || areIds) return undefined;
  const advice =
    textRows.length > 0
      ? mixedAdvice(column, reader)
      : ". Save it as plain numbers, such as -1250.5";
  const location = `line ${first.line} says ${JSON.stringify(getCell(first))}`;
  return `stays text, though most of it is numbers: ${location}${advice}; ${typeAdvice("text", column, reader)}`;
}

/**
 * Advises how to mix words and numbers in one input, such as scikit-learn's `max_features`. A table column
 * cannot do that, because it has only one type.
 */
function mixedAdvice({ name }: ColumnRef, { advice }: TableReader): string {
  if (advice !== "shell") return ". Correct that cell";
  const input = /^[A-Za-z_]\w*$/.test(name) ? name : "NAME";
  return (
    ". Correct that cell; or, to mix numbers and text, give the rows as JSON Lines " +
    `(--input rows.jsonl#rows) or the values as a list (--input ${input}=auto,0.5)`
  );
}
