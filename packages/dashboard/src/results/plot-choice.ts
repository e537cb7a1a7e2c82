// Chooses what a report plots, and on which scales, from the columns of its table.
// Draws nothing.
import { type Column, extremesOf, type Run } from "./run.js";

/** A heat map has at most so many values on a side. */
const gridSide = 100;
/** Small plots, one per input. */
export const plotsShown = 12;
/** Of one plot; a page with more is slow to open. */
export const pointsShown = 1_500;

/** The columns whose values can be plotted, the most telling first. */
export function plottable(run: Run): Column[] {
  // Functions often return an input beside their results.
  const isInput = ({ values }: Column) =>
    run.inputs.some((input) =>
      values.every((one, row) => one === null || one === input.values[row]),
    );
  const results = run.columns.filter(({ role, numbers }) => role === "result" && numbers !== null);
  const telling = results.filter((column) => column.varies && !isInput(column));
  const used = ["seconds", "cpu_seconds", "peak_bytes"].map((name) => run.column(name));
  return [...new Set([...telling, ...results, ...used.filter(({ numbers }) => numbers !== null)])];
}

/** Whether calls have been made for at least half of the combinations of two columns. */
export function isGrid(x: Column, y: Column): boolean {
  const [width, height] = [x.levels.length, y.levels.length];
  if (width > gridSide || height > gridSide) return false;
  const pairs = new Set(x.values.map((value, row) => JSON.stringify([value, y.values[row]])));
  return pairs.size > Math.max(width, height) && 2 * pairs.size >= width * height;
}

/** One plot, against one column or two. */
export type Axes = readonly [x: Column, second?: Column];

export function usualAxes({ inputs, ...run }: Pick<Run, "inputs" | "columns">): Axes[] {
  const [first = run.columns[0] as Column, second] = inputs;
  if (second === undefined) return [[first]];
  if (inputs.length === 2 && isGrid(first, second)) return [[first, second]];
  return inputs.slice(0, plotsShown).map((input) => [input]);
}

/** Positive values that span a factor of 100, most of them near the low end. */
export function isLogarithmic(values: readonly number[]): boolean {
  const sorted = Float64Array.from(values.filter(Number.isFinite)).sort();
  const [least = 0, median = 0, most = 0] = [0, (sorted.length - 1) >> 1, -1].map((at) =>
    sorted.at(at),
  );
  return sorted.length > 2 && least > 0 && most >= 100 * least && median < 0.15 * most;
}

/** A sample without a period, which keeps the lowest and the highest value. */
export function thinned(rows: readonly number[], column: Column): readonly number[] {
  if (rows.length <= pointsShown) return rows;
  const extremes = extremesOf(column, rows) ?? [];
  const isDrawn = (at: number) => ((at * (Math.sqrt(5) - 1)) / 2) % 1 < pointsShown / rows.length;
  return rows.filter((row, at) => isDrawn(at) || row === extremes[0] || row === extremes[1]);
}
