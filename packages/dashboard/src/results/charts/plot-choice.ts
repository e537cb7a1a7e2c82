// Chooses a report's plots and scales from the columns of its table. `plottableColumns` lists what can be plotted,
// `defaultAxes` chooses what to plot it against, and `downsample` limits the number of points.
import { type Column, extremeRows, type Run } from "../run.js";

/** The maximum number of values on each axis of a heat map. */
const maxGridSide = 100;
/** The maximum number of small plots, each of which shows one input. */
export const maxPlots = 12;
/** The limit on points per plot. More would make the page slow to open. */
export const maxPoints = 1_500;

/** Returns the columns that can be plotted, most informative first. */
export function plottableColumns(run: Run): Column[] {
  // Detects a result column that merely repeats an input, as functions often return their inputs too.
  const repeatsInput = ({ values }: Column) =>
    run.inputs.some((input) =>
      values.every((one, row) => one === null || one === input.values[row]),
    );
  const results = run.columns.filter(({ role, numbers }) => role === "result" && numbers !== null);
  const varying = results.filter((column) => column.varies && !repeatsInput(column));
  const usageColumns = ["seconds", "cpu_seconds", "peak_bytes"].map((name) => run.column(name));
  return [
    ...new Set([...varying, ...results, ...usageColumns.filter(({ numbers }) => numbers !== null)]),
  ];
}

/** Whether calls have been made for at least half of the combinations of two columns. */
export function isGrid(x: Column, y: Column): boolean {
  const [width, height] = [x.levels.length, y.levels.length];
  if (width > maxGridSide || height > maxGridSide) return false;
  const pairs = new Set(x.values.map((value, row) => JSON.stringify([value, y.values[row]])));
  return pairs.size > Math.max(width, height) && 2 * pairs.size >= width * height;
}

/** The one or two columns that a result is plotted against. */
export type Axes = readonly [x: Column, second?: Column];

/** Returns the axes of each plot: one heat map if exactly two inputs form a grid, and otherwise a plot per input. */
export function defaultAxes({ inputs, ...run }: Pick<Run, "inputs" | "columns">): Axes[] {
  const [first = run.columns[0] as Column, second] = inputs;
  if (second === undefined) return [[first]];
  if (inputs.length === 2 && isGrid(first, second)) return [[first, second]];
  return inputs.slice(0, maxPlots).map((input) => [input]);
}

/** Whether a log scale fits: the values are positive, span a factor of 100, and are mostly near the low end. */
export function isLogarithmic(values: readonly number[]): boolean {
  const sorted = Float64Array.from(values.filter(Number.isFinite)).sort();
  const [min = 0, median = 0, max = 0] = [0, (sorted.length - 1) >> 1, -1].map((at) =>
    sorted.at(at),
  );
  return sorted.length > 2 && min > 0 && max >= 100 * min && median < 0.15 * max;
}

/** Samples the rows at irregular intervals, always keeping the lowest and highest value. */
export function downsample(rows: readonly number[], column: Column): readonly number[] {
  if (rows.length <= maxPoints) return rows;
  const extremes = extremeRows(column, rows) ?? [];
  // Multiples of the golden ratio spread evenly but have no period, which could coincide with that of an input.
  const isDrawn = (at: number) => ((at * (Math.sqrt(5) - 1)) / 2) % 1 < maxPoints / rows.length;
  return rows.filter((row, at) => isDrawn(at) || row === extremes[0] || row === extremes[1]);
}
