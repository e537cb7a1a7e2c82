// The HTML report of a large run has room for only a sample of its calls. `rowsByPriority` ranks the rows by
// importance, and `rowsThatFit` cuts that list at the report's size limit.
import type { Cell } from "@acme/protocol/dashboard";
import { numberIn } from "@acme/runtime/values";
import { reportLimits } from "./limits.js";
import type { PageTable } from "./page-table.js";

/**
 * Orders all rows: one example of each failure cause; the extremes of results, time and memory; further
 * failures up to `failedShare`; then the rest, ordered so that any prefix samples the run evenly.
 *
 * @param causes - the rows of the failed calls, by cause
 */
export function rowsByPriority(table: PageTable, causes: readonly (readonly number[])[]): number[] {
  const measuredColumns = [
    ...table.varyingColumns("result").map(({ values }) => values),
    ...["seconds", "peak_bytes"].map((name) => table.standardColumn(name)),
  ];
  const extremes = measuredColumns.map(extremeRows);
  // The lowest and highest of every column come before the second lowest of any.
  const byRank = Array.from({ length: 2 * reportLimits.extremes }, (_, rank) =>
    extremes.flatMap((rows) => rows[rank] ?? []),
  );
  const allRows = goldenRatioOrder(table.count);
  const status = table.standardColumn("status");
  const failedRows = allRows.filter((row) => status[row] === "failed");
  const examples = causes.slice(0, reportLimits.causes).map(([first]) => first as number);
  const failedSample = rowsThatFit(table, failedRows, reportLimits.failedShare);
  return [...new Set([...examples, ...byRank.flat(), ...failedSample, ...allRows])];
}

/** Returns the longest prefix of `rows` that fits into the given fraction of the report's table. */
export function rowsThatFit(table: PageTable, rows: readonly number[], fraction = 1): number[] {
  let bytes = 0;
  const end = rows.findIndex((row, count) => {
    bytes += table.bytesAt(row);
    return count >= fraction * reportLimits.rows || bytes > fraction * reportLimits.tableBytes;
  });
  return rows.slice(0, end < 0 ? rows.length : end);
}

/** Returns the rows with extreme values: lowest, highest, second lowest, and so on. */
function extremeRows(values: readonly Cell[]): number[] {
  const numbers = Float64Array.from(values, (cell) => numberIn(cell) ?? Number.NaN);
  const [lowest, highest] = [1, -1].map((sign) => {
    const best: { readonly row: number; readonly value: number }[] = [];
    for (let row = 0; row < numbers.length; row++) {
      const value = sign * (numbers[row] as number);
      if (Number.isNaN(value) || value >= (best[reportLimits.extremes - 1]?.value ?? NaN)) continue;
      best.splice(best.findLastIndex((one) => one.value <= value) + 1, 0, { row, value });
      best.splice(reportLimits.extremes);
    }
    return best.map(({ row }) => row);
  }) as [number[], number[]];
  return lowest.flatMap((row, rank) => [row, highest[rank] as number]);
}

/**
 * Permutes the rows with a golden-ratio stride. A stride such as 10 might hit only one value of a grid's
 * last input.
 */
function goldenRatioOrder(count: number): number[] {
  const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));
  let step = Math.max(1, Math.round((count * (Math.sqrt(5) - 1)) / 2));
  while (gcd(step, count) > 1) step += 1;
  return Array.from({ length: count }, (_, k) => (k * step) % count);
}
