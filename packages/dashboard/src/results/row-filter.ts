// Filters and sorts the rows of a report, and writes them as CSV.
import type { Cell } from "@acme/protocol/dashboard";
import { withoutFormula } from "@acme/runtime/text";
import { compareKeys, sortKeyOf } from "@acme/runtime/values";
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
  const plain = text.replaceAll("≥", ">=").replaceAll("≤", "<=");
  const rest = plain.replace(comparison, (_, name: string, sign: string, value: string) => {
    if (value !== "") tests.push(comparing(run.column(name), sign, value));
    return "";
  });
  for (const word of rest
    .toLowerCase()
    .split(/\s+/)
    .filter((one) => one !== "" && one !== "and")) {
    const has = (cell: Cell | undefined) =>
      String(cell ?? "")
        .toLowerCase()
        .includes(word);
    tests.push((row) => run.columns.some(({ values }) => has(values[row])));
  }
  return tests.length === 0 ? run.rows : run.rows.filter((row) => tests.every((test) => test(row)));
}

function comparing({ values }: Column, sign: string, value: string): (row: number) => boolean {
  const wanted = sortKeyOf(value);
  return (row) => {
    const key = sortKeyOf(values[row]);
    if (key === null || (typeof key === "string") !== (typeof wanted === "string"))
      return sign === "!=";
    return comparisons[sign]?.(compareKeys(key, wanted)) === true;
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
    .map((row) => ({ row, key: sortKeyOf(values[row]), last: Number(isLast(row)) }))
    .sort((a, b) => a.last - b.last || compareKeys(a.key, b.key, descends))
    .map(({ row }) => row);
}

export function csvOf(columns: readonly Column[], rows: readonly number[]): string {
  const field = (cell: Cell | undefined) =>
    typeof cell === "string"
      ? `"${withoutFormula(cell).replaceAll('"', '""')}"`
      : String(cell ?? "");
  const lines = rows.map((row) => columns.map(({ values }) => field(values[row])).join(","));
  return `${[columns.map(({ name }) => field(name)).join(","), ...lines].join("\n")}\n`;
}
