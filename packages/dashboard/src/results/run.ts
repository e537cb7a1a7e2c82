// The data model of a results report. `Run` wraps the data embedded in the page: a table with one row per call.
// Each `Column` derives what plots and filters need from its values, such as numbers and distinct values.
import type { Cell, PageColumn, ResultsPage } from "@acme/protocol/dashboard";
import { inputText, roundedText } from "@acme/runtime/text";
import { compareKeys, groupBy, numberIn, toSortKey } from "@acme/runtime/values";

/** Shows the details of the call in a row. */
export type OpenCall = (row: number) => void;

export const cellText = (cell: Cell | undefined): string =>
  typeof cell === "number" ? roundedText(cell) : String(cell ?? "");

/** Reads a boolean in the spelling of JavaScript, Python or R. */
export function booleanIn(cell: Cell | undefined): boolean | undefined {
  if (typeof cell !== "string") return typeof cell === "boolean" ? cell : undefined;
  return /^(?:true|false)$/i.test(cell) ? cell.toLowerCase() === "true" : undefined;
}

/** Matches a month, a day or a time in ISO 8601. */
export const datePattern = /^\d{4}-\d\d(?:-\d\d(?:T\d\d(?::\d\d.*)?)?)?$/;

export const isMissingWord = (word: string): boolean => /^(?:null|None|)$/.test(word);

/** A column of the table. Its values never change, so derived lists are computed on first use and cached. */
export class Column implements PageColumn {
  readonly name: string;
  readonly role: PageColumn["role"];
  readonly detail: PageColumn["detail"];
  readonly values: readonly Cell[];
  readonly isFloat: PageColumn["isFloat"];
  readonly varies: boolean;
  #numbers: Float64Array | null | undefined;
  #levels: readonly Cell[] | undefined;
  #texts: ReadonlySet<string> | undefined;
  #countByRounded: ReadonlyMap<string, number> | undefined;

  constructor({ name, role, detail, values, isFloat }: PageColumn) {
    this.isFloat = isFloat;
    this.detail = detail;
    this.name = name;
    this.role = role;
    this.values = values;
    // Ignore the missing results of failed calls when deciding whether a column varies.
    const first = values.find((one) => one !== null);
    this.varies = values.some((one) => one !== first && (one !== null || role === "input"));
  }

  /** The values as numbers, with NaN for missing values. Null if the column is not purely numeric. */
  get numbers(): Float64Array | null {
    if (this.#numbers !== undefined) return this.#numbers;
    const { values, role } = this;
    // Treat boolean results as 0 and 1, so that their mean is a rate.
    const toNumber = (cell: Cell) =>
      typeof cell === "boolean" && role === "result" ? Number(cell) : numberIn(cell);
    const nonNullCells = values.filter((cell) => cell !== null);
    const isNumeric =
      nonNullCells.length > 0 && nonNullCells.every((cell) => toNumber(cell) !== undefined);
    this.#numbers = isNumeric ? Float64Array.from(values, (cell) => toNumber(cell) ?? NaN) : null;
    return this.#numbers;
  }

  /** The column's distinct values. Named inputs keep the order in which they were given; others are sorted. */
  get levels(): readonly Cell[] {
    if (this.role === "input" && this.numbers === null) this.#levels ??= [...new Set(this.values)];
    this.#levels ??= [...new Set(this.values)]
      .map((cell) => ({ cell, key: toSortKey(cell) }))
      .sort((a, b) => compareKeys(a.key, b.key))
      .map(({ cell }) => cell);
    return this.#levels;
  }

  /** Whether the column can be compared with a number. That includes one without any value. */
  get hasNumbers(): boolean {
    const { values } = this;
    return (
      values.some((cell) => numberIn(cell) !== undefined) || values.every((cell) => cell === null)
    );
  }

  get hasDates(): boolean {
    return this.texts.size > 0 && [...this.texts].every((text) => datePattern.test(text));
  }

  /** What a filter's `=` is compared with: the cell, or each category of a call's warnings. */
  partsAt(row: number): readonly Cell[] {
    const cell = this.values[row] ?? null;
    return this.detail === "warnings" && typeof cell === "string" ? cell.split(", ") : [cell];
  }

  /** The distinct texts that a filter can name without quotes. */
  get texts(): ReadonlySet<string> {
    this.#texts ??= new Set([
      ...this.values.flatMap((_, row) =>
        this.partsAt(row).filter((cell) => typeof cell === "string"),
      ),
      ...(this.name === "status" ? ["done", "failed", "missing"] : []),
    ]);
    return this.#texts;
  }

  /** Whether a word is of a kind that the column holds: one of its texts, a number, a boolean or nothing. */
  isValue(word: string): boolean {
    if (this.texts.has(word) || isMissingWord(word)) return true;
    if (booleanIn(word) !== undefined)
      return this.values.some((cell) => booleanIn(cell) !== undefined);
    return numberIn(word) !== undefined && this.hasNumbers;
  }

  /** Formats a cell. An input is rounded only if no other value of the column then looks the same. */
  textAt(row: number): string {
    const cell = this.values[row];
    const text = cellText(cell);
    if (this.role !== "input" || typeof cell !== "number") return text;
    this.#countByRounded ??= new Map(
      [...groupBy(this.levels, cellText)].map(([rounded, cells]) => [rounded, cells.length]),
    );
    return this.#countByRounded.get(text) === 1 ? text : String(cell);
  }
}

/** The maximum number of inputs in the one-line description of a call. */
const maxInputsShown = 6;

/**
 * The report's data, created once per page. A `row` is an index into the columns. It can differ from the call's
 * number, since a large report has only a sample of the calls; `callAt` and `rowOf` convert between the two.
 */
export class Run {
  readonly page: ResultsPage;
  readonly columns: readonly Column[];
  readonly rows: readonly number[];
  /** The input columns that vary between calls. */
  readonly inputs: readonly Column[];
  #hasMoved: boolean | undefined;
  #rowByCall: ReadonlyMap<Cell, number> | undefined;

  constructor(page: ResultsPage) {
    this.page = page;
    this.columns = page.columns.map((column) => new Column(column));
    this.rows = Array.from(this.calls.values.keys());
    this.inputs = this.columns.filter(({ role, varies }) => role === "input" && varies);
  }

  /** Returns the named column, which must exist. */
  column(name: string): Column {
    return this.columns.find((column) => column.name === name) as Column;
  }

  /** Finds a column of details, such as the seed, by its kind, since its name may have a prefix. */
  detail(kind: NonNullable<PageColumn["detail"]>): Column | undefined {
    return this.columns.find(({ detail }) => detail === kind);
  }

  /** The column with the calls' numbers. */
  get calls(): Column {
    return this.columns[0] as Column;
  }

  /** Names a call by its number, and also by its place in the list of results if an update has moved calls. */
  callName(row: number): string {
    if (this.page.isScript) return `index ${this.#indexAt(row)}`;
    const positions = this.detail("position")?.values ?? [];
    this.#hasMoved ??= positions.some((position, at) => position !== this.callAt(at));
    return `${this.calls.name} ${this.callAt(row)}${this.#hasMoved ? ` at results[${positions[row]}]` : ""}`;
  }

  /** The words that select a row's call in `acme log` and `acme debug`. */
  callSelector(row: number): string {
    return this.page.isScript ? `--index ${this.#indexAt(row)}` : `${this.callAt(row)}`;
  }

  #indexAt(row: number): Cell | undefined {
    return this.column("index").values[row];
  }

  callAt(row: number): number {
    return this.calls.values[row] as number;
  }

  /** Returns the row of a call, or undefined if the call is not among those sampled for the report. */
  rowOf(call: number): number | undefined {
    this.#rowByCall ??= new Map(this.calls.values.map((one, row) => [one, row]));
    return this.#rowByCall.get(call);
  }

  /** Formats a row's inputs, as in `lr = 0.1, depth = 3`. */
  inputsText(row: number): string {
    return inputsText(this.inputs, row);
  }
}

/** Formats one input as a condition that the filter reads, such as `lr = 0.1`. */
export function inputCondition(column: Column, row: number): string {
  const cell = column.values[row];
  return `${column.name} = ${typeof cell === "number" ? column.textAt(row) : inputText(cell)}`;
}

export function inputsText(inputs: readonly Column[], row: number): string {
  const shownInputs = inputs.slice(0, maxInputsShown);
  const texts = shownInputs.map((column) => inputCondition(column, row));
  return [...texts, ...(shownInputs.length < inputs.length ? ["…"] : [])].join(", ");
}

/** The rows with the lowest and the highest value; undefined if none has a number. */
export function extremeRows(
  column: Column,
  rows: readonly number[],
): readonly [lowest: number, highest: number] | undefined {
  const numbers = column.numbers as Float64Array;
  const numericRows = rows.filter((row) => !Number.isNaN(numbers[row]));
  if (numericRows.length === 0) return undefined;
  // Break ties exactly, because different large integers can be equal as doubles.
  const exactKey = (row: number) => toSortKey(column.values[row]);
  const compare = (a: number, b: number) =>
    (numbers[a] as number) - (numbers[b] as number) || compareKeys(exactKey(a), exactKey(b));
  const extremeRow = (sign: number) =>
    numericRows.reduce((a, b) => (sign * compare(b, a) < 0 ? b : a));
  return [extremeRow(1), extremeRow(-1)];
}
