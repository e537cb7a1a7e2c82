// Summarizes the failures of a run for its HTML report. `rowsByCause` groups the failed calls whose errors look
// alike. `describeCauses` then finds the inputs that each group has in common, such as `size ≥ 100`.
import type { Cell, FailureGroup, PageColumn } from "@acme/protocol/dashboard";
import { inputText } from "@acme/runtime/text";
import { groupBy, numberIn } from "@acme/runtime/values";
import { reportLimits } from "./limits.js";
import type { PageTable } from "./page-table.js";

/** For each row, the errors that led to its error, one per line. */
type InnerErrors = readonly (string | null)[];

/** The rows of the failed calls by cause, the most frequent first. */
export function rowsByCause(table: PageTable, innerErrors: InnerErrors = []): number[][] {
  const [errors, inputs] = [table.standardColumn<string>("error"), table.varyingColumns("input")];
  const failedRows = table
    .standardColumn("status")
    .flatMap((status, row) => (status === "failed" ? row : []));
  const callSpecificValues = (row: number) => [
    ...inputs.map(({ values }) => values[row]),
    table.standardColumn("host")[row],
  ];
  const groups = groupBy(failedRows, (row) =>
    [errors[row] ?? "", ...(innerErrors[row]?.split("\n") ?? [])]
      .map((error) => normalizeError(error, callSpecificValues(row)))
      .join("\n"),
  );
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/**
 * Removes call-specific details from an error. Keeps the first line and the last, where programs usually
 * state the problem.
 */
function normalizeError(error: string, failedValues: readonly (Cell | undefined)[]): string {
  let text = error;
  for (const value of failedValues) {
    if (typeof value !== "string" || numberIn(value) !== undefined || value === "") continue;
    const pattern = value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
    text = text.replace(new RegExp(`(?<![a-zA-Z0-9])${pattern}(?![a-zA-Z0-9])`, "g"), "#");
  }
  const lines = text.split("\n").filter((line) => /\S/.test(line) && !/^full log: /.test(line));
  text = `${lines[0]}\n${lines.at(-1)}`;
  // Mask all numbers except exit codes and error numbers, which distinguish causes.
  return text.replace(/(?<!(?:exit code|Errno) \d*)(?:0x[\da-f]+|-?\d[\d.]*(?:e[-+]?\d+)?)/gi, "#");
}

/** A statement about one input or the host, such as `size ≥ 100`, that may explain a group of failures. */
interface Condition {
  readonly text: string;
  readonly matches: (row: number) => boolean;
  /**
   * How many of the condition's parameters were derived from the failed calls. That many calls match by
   * construction, so they are not evidence for the condition.
   */
  readonly fittedParameters: number;
  readonly isOneValue?: boolean;
}

/** @param keptRows - the rows that the report has room for */
export function describeCauses(
  table: PageTable,
  causes: readonly number[][],
  keptRows: ReadonlySet<number>,
  innerErrors: InnerErrors = [],
): FailureGroup[] {
  const [calls, errors] = [
    table.standardColumn<number>("call"),
    table.standardColumn<string>("error"),
  ];
  const finishedRows = table
    .standardColumn("status")
    .flatMap((status, row) => (status === "missing" ? [] : row));
  const hosts = table.varyingColumns("fixed").filter(({ name }) => name === "host");
  const candidates = [...table.varyingColumns("input"), ...hosts];
  return causes.slice(0, reportLimits.causes).map((rows) => {
    const common = rows.length < 2 ? [] : commonConditions(candidates, rows, finishedRows);
    const first = rows[0] as number;
    return {
      isVerbatim: rows.every(
        (row) => errors[row] === errors[first] && innerErrors[row] === innerErrors[first],
      ),
      count: rows.length,
      calls: rows.filter((row) => keptRows.has(row)).map((row) => calls[row] as number),
      common: common.map(({ text }) => text),
      matching: finishedRows.filter((row) => common.every(({ matches }) => matches(row))).length,
    };
  });
}

/**
 * Finds conditions that all the failed rows meet, most selective first. Each further condition must narrow
 * the match.
 */
function commonConditions(
  columns: readonly PageColumn[],
  rows: readonly number[],
  finishedRows: readonly number[],
): Condition[] {
  const conditions = columns
    .flatMap((column) => fitCondition(column, rows, finishedRows) ?? [])
    .map((one) => ({ ...one, count: finishedRows.filter(one.matches).length }))
    .sort((a, b) => a.count - b.count);
  let matching = finishedRows;
  return conditions.filter(({ matches, fittedParameters, isOneValue }) => {
    const narrowed = matching.filter(matches);
    // Estimate the probability of a coincidence, since a few calls always share some range.
    const probability = (narrowed.length / matching.length) ** (rows.length - fittedParameters);
    const isExact = narrowed.length === rows.length && fittedParameters < rows.length;
    const isSignificant =
      narrowed.length < matching.length &&
      (isOneValue || isExact || probability < reportLimits.significanceLevel);
    if (isSignificant) matching = narrowed;
    return isSignificant;
  });
}

/** Returns a list of values or a range of one column that covers all the failed `rows`, or undefined if none fits. */
function fitCondition(
  { name, values }: PageColumn,
  rows: readonly number[],
  finishedRows: readonly number[],
): Condition | undefined {
  const failedValues = new Set(rows.map((row) => values[row]));
  const valuesCondition = {
    text: `${name} = ${[...failedValues].slice(0, reportLimits.commonValues).map(inputText).join(" or ")}`,
    matches: (row: number) => failedValues.has(values[row]),
    fittedParameters: failedValues.size,
    isOneValue: failedValues.size === 1,
  };
  if (failedValues.size === 1) return valuesCondition;
  const numberAt = (row: number) => numberIn(values[row]) ?? Number.NaN;
  const [minFailed, maxFailed] = minMax(rows.map(numberAt));
  const inRange = (row: number) => numberAt(row) >= minFailed && numberAt(row) <= maxFailed;
  const hasGaps =
    !(minFailed < maxFailed) ||
    finishedRows.some((row) => inRange(row) && !valuesCondition.matches(row));
  if (hasGaps && failedValues.size <= reportLimits.commonValues && failedValues.size < rows.length)
    return valuesCondition;
  if (!(minFailed < maxFailed)) return undefined;
  const [lowest, highest] = minMax(finishedRows.map(numberAt).filter((one) => !Number.isNaN(one)));
  if (maxFailed === highest)
    return { text: `${name} ≥ ${minFailed}`, matches: inRange, fittedParameters: 1 };
  if (minFailed === lowest)
    return { text: `${name} ≤ ${maxFailed}`, matches: inRange, fittedParameters: 1 };
  return { text: `${minFailed} ≤ ${name} ≤ ${maxFailed}`, matches: inRange, fittedParameters: 2 };
}

/** Returns the minimum and maximum, which are NaN if any number is NaN. */
const minMax = (numbers: readonly number[]): [number, number] => [
  numbers.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
  numbers.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY),
];
