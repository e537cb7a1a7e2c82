// The operations on a report's table, whose rows are passed around as indexes. `filterRows` applies the user's
// filter, which filter-parser.ts parses. `filterRepetitions` applies it to the means of each setting (a combination
// of inputs that was run several times). `sortRows` orders the rows.
import type { Cell, PageColumn, Repetitions } from "@acme/protocol/dashboard";
import { roundedText } from "@acme/runtime/text";
import { compareKeys, groupBy, numberIn, toSortKey } from "@acme/runtime/values";
import { booleanIn, type Column, isMissingWord, type Run } from "../run.js";
import type { Condition, Operator, RowTest } from "./filter-conditions.js";
import { doubtAbout, wordTest } from "./filter-doubts.js";
import { parseFilter } from "./filter-parser.js";

export interface Filter {
  /** Words that a row must contain, and comparisons such as `loss < 0.1`. */
  readonly text: string;
  /** An empty string matches any status. */
  readonly status: string;
}

export const noFilter: Filter = { text: "", status: "" };

export interface Selection {
  /** Empty if there is a problem. */
  readonly rows: readonly number[];
  /** Why the filter was not understood. */
  readonly problem?: string;
}

type CellTest = (cell: Cell) => boolean;

export function filterRows(run: Run, { text, status }: Filter): Selection {
  const parsed = parseFilter(text, run.columns);
  if ("problem" in parsed) return { rows: [], problem: frameProblem(run, text) ?? parsed.problem };
  const { conditions } = parsed;
  const tests = conditions.map((condition) => rowTest(run, condition));
  const problem = doubtAbout(run, conditions, tests);
  if (problem !== undefined) return { rows: [], problem };
  const statuses = run.column("status").values;
  if (status !== "") tests.push((row) => statuses[row] === status);
  return {
    rows:
      tests.length === 0 ? run.rows : run.rows.filter((row) => tests.every((test) => test(row))),
  };
}

/** People try the columns of a long table, which is on the same page. */
function frameProblem({ page, columns }: Run, text: string): string | undefined {
  const names = Array.from(text.matchAll(/([^\s,<>=!≤≥≠]+)\s*[<>=!≤≥≠]/g), ([, name]) => name);
  const column = (page.frames ?? [])
    .flatMap((frame) => frame.columns)
    .find(({ name }) => names.includes(name) && !columns.some((one) => one.name === name));
  return (
    column &&
    `${column.name} is a column of the frames, but the filter chooses whole calls; ` +
      "download the table to filter its rows"
  );
}

function rowTest(run: Run, condition: Condition): RowTest {
  if ("word" in condition) return wordTest(run, condition.word);
  const { column, operator, operands } = condition;
  if (operator !== "=" && operator !== "!=")
    return orderTest(column, operator, operands[0] as string);
  const tests = operands.map((operand) => equalityTest(column, operand));
  return (row) =>
    column.partsAt(row).some((cell) => tests.some((test) => test(cell))) === (operator === "=");
}

const isShownAs = (cell: Cell, number: number): boolean =>
  typeof cell === "number" && Number(roundedText(cell)) === number;

/**
 * Returns the test for `column = operand`. Tries the operand as a text of the column, a missing value, a boolean
 * and a number, in that order.
 */
function equalityTest({ texts, values }: Column, operand: string): CellTest {
  if (texts.has(operand)) return (cell) => cell === operand;
  if (isMissingWord(operand)) return (cell) => cell === null;
  const boolean = booleanIn(operand);
  if (boolean !== undefined) return (cell) => booleanIn(cell) === boolean;
  const number = numberIn(operand);
  if (number === undefined) return () => false;
  if (Number.isNaN(number)) return (cell) => Number.isNaN(numberIn(cell));
  const key = toSortKey(operand);
  const isExact: CellTest = (cell) =>
    numberIn(cell) === number && compareKeys(toSortKey(cell), key) === 0;
  // People type what they see: NumPy's `logspace` gives 9.999999999999999e-6, which is shown as 1e-5.
  return values.some(isExact) ? isExact : (cell) => isShownAs(cell, number);
}

function orderTest(
  column: Column,
  operator: Exclude<Operator, "=" | "!=">,
  operand: string,
): RowTest {
  const operandKey = toSortKey(operand);
  // Results are compared unrounded: `p < 0.05` must keep 0.04999999, although it is shown as 0.05.
  const isEqual = column.role === "input" ? equalityTest(column, operand) : () => false;
  const sign = operator.startsWith("<") ? -1 : 1;
  const { hasDates } = column;
  return (row) => {
    const cell = column.values[row] ?? null;
    // `<= 2024-01` includes all of January.
    const key = toSortKey(
      hasDates && typeof cell === "string" ? cell.slice(0, operand.length) : cell,
    );
    if (key === null || (typeof key === "string") !== (typeof operandKey === "string"))
      return false;
    const order = isEqual(cell) ? 0 : compareKeys(key, operandKey);
    return order === 0 ? operator.endsWith("=") : Math.sign(order) === sign;
  };
}

/**
 * Returns the means of the settings that the filtered rows belong to. Means cover all calls of a setting, so
 * the result is undefined if the filter keeps only some of those, or if the table is a sample.
 */
export function filterRepetitions(run: Run, rows: readonly number[]): Repetitions | undefined {
  const { repetitions } = run.page;
  if (repetitions === undefined || rows === run.rows) return repetitions;
  const { over, inputs, calls, results } = repetitions;
  const isSample = run.rows.length < calls.reduce((sum, count) => sum + count, 0);
  if (isSample || rows.length === 0) return undefined;
  const settingAt = (columns: readonly PageColumn[], at: number) =>
    JSON.stringify(columns.map(({ values }) => values[at]));
  const columns = inputs.map(({ name }) => run.column(name));
  const rowsBySetting = groupBy(rows, (row) => settingAt(columns, row));
  const keptCounts = calls.map((_, at) => rowsBySetting.get(settingAt(inputs, at))?.length ?? 0);
  if (keptCounts.some((count, at) => count > 0 && count !== calls[at])) return undefined;
  const filterKept = <T>(all: readonly T[]): T[] => all.filter((_, at) => keptCounts[at] !== 0);
  return {
    over,
    inputs: inputs.map((column) => ({ ...column, values: filterKept(column.values) })),
    calls: filterKept(calls),
    results: results.map(({ name, means }) => ({ name, means: filterKept(means) })),
  };
}

export interface Order {
  readonly name: string;
  readonly descends: boolean;
}

/** Calls that are not done come last, unless the order is by number or status. */
export function sortRows(run: Run, rows: readonly number[], { name, descends }: Order): number[] {
  const { values } = run.column(name);
  const statuses = run.column("status").values;
  const isLast = (row: number) =>
    name !== run.calls.name && name !== "status" && statuses[row] !== "done";
  return rows
    .map((row) => ({ row, key: toSortKey(values[row]), last: Number(isLast(row)) }))
    .sort((a, b) => a.last - b.last || compareKeys(a.key, b.key, descends))
    .map(({ row }) => row);
}
