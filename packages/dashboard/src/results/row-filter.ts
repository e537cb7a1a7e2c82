// Filters the rows of a report and the means of their settings, sorts the rows, and writes them as CSV.
import type { Cell, PageColumn, Repetitions } from "@acme/protocol/dashboard";
import { escapeFormula, roundedText } from "@acme/runtime/text";
import { compareKeys, groupBy, type SortKey, toSortKey } from "@acme/runtime/values";
import type { Column, Run } from "./run.js";

export interface Filter {
  /** Words that a row must contain, and comparisons such as `loss < 0.1`. */
  readonly text: string;
  /** An empty string matches any status. */
  readonly status: string;
}

export const noFilter: Filter = { text: "", status: "" };

const comparisons: Readonly<Record<string, (order: number) => boolean>> = {
  "<": (order) => order < 0,
  "<=": (order) => order <= 0,
  ">": (order) => order > 0,
  ">=": (order) => order >= 0,
  "=": (order) => order === 0,
  "==": (order) => order === 0,
  "!=": (order) => order !== 0,
};

export function filterRows(run: Run, { text, status }: Filter): readonly number[] {
  const tests: ((row: number) => boolean)[] = [];
  const statuses = run.column("status").values;
  if (status !== "") tests.push((row) => statuses[row] === status);
  // Try the longest names first, so that `val loss` is not mistaken for `loss`.
  const columns = run.columns.toSorted((a, b) => b.name.length - a.name.length);
  const names = columns.map(({ name }) => name.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  const comparison = new RegExp(`(?<=^|[\\s,])(${names})\\s*([<>=!]=|[<>=])\\s*([^\\s,]*),?`, "g");
  const asciiText = text.replaceAll("≥", ">=").replaceAll("≤", "<=");
  const rest = asciiText.replace(comparison, (_, name: string, operator: string, value: string) => {
    if (value !== "") tests.push(comparisonFilter(run.column(name), operator, value));
    return "";
  });
  for (const word of rest
    .toLowerCase()
    .split(/\s+/)
    .filter((one) => one !== "" && one !== "and")) {
    const typedKey = toSortKey(word);
    const containsWord = (cell: Cell | undefined) =>
      isShownAs(cell, typedKey) ||
      String(cell ?? "")
        .toLowerCase()
        .includes(word);
    tests.push((row) => run.columns.some(({ values }) => containsWord(values[row])));
  }
  return tests.length === 0 ? run.rows : run.rows.filter((row) => tests.every((test) => test(row)));
}

/**
 * Checks whether the table shows a cell as the number that was typed. People type the inputs that they see:
 * NumPy's `logspace` gives 9.999999999999999e-6, which is shown as 1e-5 and so must not count as less than that.
 */
const isShownAs = (cell: Cell | undefined, typedKey: SortKey): boolean =>
  typeof cell === "number" &&
  typeof typedKey === "number" &&
  Number(roundedText(cell)) === typedKey;

function comparisonFilter(
  { values, role }: Column,
  operator: string,
  value: string,
): (row: number) => boolean {
  const operandKey = toSortKey(value);
  return (row) => {
    const key = toSortKey(values[row]);
    if (key === null || (typeof key === "string") !== (typeof operandKey === "string"))
      return operator === "!=";
    // Results are compared unrounded: `p < 0.05` must keep 0.04999999, although it is shown as 0.05.
    const isEqual = role === "input" && isShownAs(values[row], operandKey);
    const order = isEqual ? 0 : compareKeys(key, operandKey);
    return comparisons[operator]?.(order) === true;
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

export function toCsv(columns: readonly Column[], rows: readonly number[]): string {
  const field = (cell: Cell | undefined) =>
    typeof cell === "string"
      ? `"${escapeFormula(cell).replaceAll('"', '""')}"`
      : String(cell ?? "");
  const lines = rows.map((row) => columns.map(({ values }) => field(values[row])).join(","));
  return `${[columns.map(({ name }) => field(name)).join(","), ...lines].join("\n")}\n`;
}
