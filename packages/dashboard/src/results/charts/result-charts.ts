// Builds the charts of a results report, as options for Observable Plot. `pointsChart` plots a result against one
// input, and `heatMap` over a grid of two. The helpers for axes, colours and grids also serve other charts.

import { inputText, shortenMiddle } from "@acme/runtime/text";
import { groupBy } from "@acme/runtime/values";
import * as Plot from "@observablehq/plot";
import { type Column, cellText, type Run } from "../run.js";
import { colourRange } from "./colour-scale.js";
import { numberAxis, rampOptions } from "./number-scales.js";
import { downsample } from "./plot-choice.js";

export interface ChartInput {
  readonly run: Run;
  readonly rows: readonly number[];
  /** Must be a numeric column. */
  readonly result: Column;
  readonly x: Column;
  readonly second?: Column | undefined;
  readonly width: number;
}

const labelChars = 32;
/** The approximate width of a character in an axis label. */
export const charPx = 6.5;
/** Above this many distinct values, colours use a continuous scale instead of categories. */
export const maxColourLevels = 10;

export const tickText = (value: unknown): string =>
  typeof value === "number"
    ? cellText(Number.isInteger(value) ? value : Number(value.toPrecision(4)))
    : shortenMiddle(inputText(value), labelChars);

/** Formats the labels of an axis or legend. Fractions get the fewest digits that keep all labels distinct. */
function labelFormat(labels: readonly string[]): (label: string) => string {
  const rounded = (label: string, digits: number) => {
    const isFraction = String(Number(label)) === label && Math.abs(Number(label) % 1) > 0;
    if (!isFraction) return tickText(label);
    const value = Number(Number(label).toPrecision(digits));
    return Math.abs(value) < 1e-3 ? value.toExponential() : String(value);
  };
  const areDistinct = (digits: number) =>
    new Set(labels.map((label) => rounded(label, digits))).size === labels.length;
  const digits = [3, 4, 6, 10].find(areDistinct) ?? 17;
  return (label) => rounded(label, digits);
}

const meanOf = (rows: readonly number[], numbers: Float64Array): number =>
  rows.reduce((sum, row) => sum + (numbers[row] as number), 0) / rows.length;

const failedRows = ({ run, rows }: ChartInput): number[] => {
  const { values } = run.column("status");
  return rows.filter((row) => values[row] === "failed");
};

function tipText({ run, result }: ChartInput, row: number): string {
  const value = result.values[row];
  const outcomeText =
    value === null ? run.column("status").values[row] : `${result.name} = ${cellText(value)}`;
  return `${run.callName(row)}: ${outcomeText}\n${run.inputsText(row)}`;
}

/** Returns a categorical axis with as many labels as fit. */
export function levelAxis(labels: readonly string[], roomPx: number, isVertical = false) {
  const tickFormat = labelFormat(labels);
  const longestPx =
    charPx * labels.reduce((most, one) => Math.max(most, tickFormat(one).length), 0);
  const isRotated = !isVertical && labels.length * (longestPx + 8) > roomPx;
  const tickStep = Math.ceil((labels.length * 18) / roomPx);
  const ticks = labels.filter((_, at) => at % tickStep === 0);
  const axis = { domain: labels, ticks, tickFormat, tickRotate: isRotated ? -40 : 0 };
  // A turned label extends to the left of its tick, so the first one needs a margin.
  const firstPx = charPx * tickFormat(labels[0] ?? "").length;
  const overhangPx = isRotated ? 0.8 * firstPx - roomPx / labels.length / 2 : 0;
  return {
    axis,
    overhangPx,
    marginPx: isVertical ? longestPx + 30 : 42 + (isRotated ? 0.65 * longestPx : 0),
  };
}

const labelAt = ({ values }: Column, row: number): string => String(values[row]);

/** Returns a scatter plot. A line joins the points, or their means if several calls share an input value. */
export function pointsChart(chartInput: ChartInput): Plot.PlotOptions {
  const { rows, result, x, second, width } = chartInput;
  const numbers = result.numbers as Float64Array;
  const isNumeric =
    x.numbers !== null && !x.values.includes(null) && x.numbers.every(Number.isFinite);
  const xAt = (row: number) => (isNumeric ? (x.numbers?.[row] as number) : labelAt(x, row));
  const finiteRows = rows.filter((row) => Number.isFinite(numbers[row]));
  const [drawn, failed] = [
    downsample(finiteRows, result),
    downsample(failedRows(chartInput), result),
  ];
  const colour = second && colourByColumn(second);
  const points = drawn.map((row) => ({
    row,
    x: xAt(row),
    y: numbers[row],
    colour: colour?.at(row),
  }));
  const drawnXValues = new Set([...drawn, ...failed].map(xAt));
  const labels = isNumeric ? [] : x.levels.map(String).filter((label) => drawnXValues.has(label));
  const { axis, marginPx, overhangPx } = levelAxis(labels, width - 80);
  const isCrowded = drawn.length > 200;
  return {
    height: Math.min(300, 0.55 * width) + marginPx,
    marginLeft: Math.max(56, overhangPx),
    marginTop: 26,
    marginBottom: marginPx,
    x: {
      label: x.name,
      labelArrow: false,
      labelOffset: marginPx - 6,
      inset: 10,
      ...(isNumeric ? numberAxis(x.levels.map(Number)) : { type: "point", ...axis }),
    },
    y: {
      label: result.name,
      labelArrow: false,
      grid: true,
      insetTop: 6,
      insetBottom: 16,
      ...numberAxis(finiteRows.map((row) => numbers[row] as number)),
    },
    ...(colour && { color: colour.scale }),
    marks: [
      Plot.dot(points, {
        x: "x",
        y: "y",
        fill: colour ? colourChannel : "var(--done)",
        r: isCrowded ? 2 : 3.5,
        fillOpacity: isCrowded ? 0.5 : 0.9,
      }),
      colour ? null : meansMark(chartInput, { xAt, isNumeric }),
      Plot.dot(failed, {
        x: xAt,
        frameAnchor: "bottom",
        dy: -5,
        symbol: "times",
        stroke: "var(--failed)",
      }),
      Plot.tip(
        points,
        Plot.pointer({ x: "x", y: "y", title: ({ row }) => tipText(chartInput, row) }),
      ),
    ],
  };
}

/**
 * Marks the mean at each x: with a line on a numeric axis, and otherwise with diamonds. Returns null unless the
 * values of x repeat, or x is numeric and the only input.
 */
function meansMark(
  { run, rows: all, result, x }: ChartInput,
  { xAt, isNumeric }: { xAt: (row: number) => number | string; isNumeric: boolean },
): Plot.Markish {
  const numbers = result.numbers as Float64Array;
  const isRepeated = 2 * x.levels.length <= x.values.length;
  const isSweep = run.inputs.length === 1 && run.inputs[0] === x;
  if (x.levels.length > 500 || !(isRepeated || (isSweep && isNumeric))) return null;
  // Where no call has a value, the mean is NaN and the line has a gap.
  const hasFiniteValue = (row: number) => Number.isFinite(numbers[row]);
  const means = [...groupBy(all, xAt)].map(([at, rows]) => ({
    x: at,
    y: meanOf(rows.filter(hasFiniteValue), numbers),
  }));
  const style = {
    x: "x",
    y: "y",
    stroke: isRepeated ? "var(--text)" : "var(--done)",
    strokeWidth: 1.5,
  };
  if (!isNumeric) return Plot.dot(means, { ...style, symbol: "diamond2", r: 5 });
  return Plot.line(
    means.sort((a, b) => Number(a.x) - Number(b.x)),
    style,
  );
}

/** Without a named scale, Plot would take values such as `None` and `red` for CSS colours. */
export const colourChannel = { value: "colour", scale: "color" } as const;

/** Returns the scale and accessor for colouring points or curves by a column. */
export function colourByColumn(column: Column) {
  const { name, numbers, levels } = column;
  if (numbers !== null && levels.length > maxColourLevels) {
    const values = levels.map(Number).filter(Number.isFinite);
    const { type } = numberAxis(values);
    const scale: Plot.ScaleOptions = {
      legend: true,
      label: name,
      scheme: "viridis",
      range: [0.15, 0.9],
      type,
      ...rampOptions(type === "log", values),
    };
    return { scale, at: (row: number): number | string => numbers[row] as number };
  }
  const legend = levels.length <= maxColourLevels;
  const format = labelFormat(levels.map(String));
  const tickFormat = (label: string) => `${name} = ${format(label)}`;
  const scale: Plot.ScaleOptions = {
    type: "categorical",
    legend,
    domain: levels.map(String),
    tickFormat,
  };
  return { scale, at: (row: number): number | string => labelAt(column, row) };
}

/** Returns a heat map with a cell for each combination of inputs, showing the mean of its calls. */
export function heatMap(chartInput: ChartInput & { readonly second: Column }): Plot.PlotOptions {
  const { rows, result, x, second: y, width } = chartInput;
  const numbers = result.numbers as Float64Array;
  const failed = new Set(failedRows(chartInput));
  const groups = groupBy(rows, (row) => JSON.stringify([x.values[row], y.values[row]]));
  const cells = [...groups.values()].map((all) => {
    const finiteRows = all.filter((row) => Number.isFinite(numbers[row]));
    const [row = all[0]] = finiteRows;
    const value = meanOf(finiteRows, numbers);
    const title =
      finiteRows.length > 1
        ? `mean of ${finiteRows.length} calls: ${cellText(value)}`
        : tipText(chartInput, row);
    const hasFailed = all.some((one) => failed.has(one));
    const nonFiniteValue = all
      .map((one) => result.values[one])
      .find((cell) => cell !== null && !Number.isFinite(Number(cell)));
    const note =
      finiteRows.length === 0 ? cellText(nonFiniteValue) : nonFiniteValue === undefined ? "" : "*";
    return { row, x: labelAt(x, row), y: labelAt(y, row), value, title, hasFailed, note };
  });
  const hasMeans = groups.size < rows.length;
  return gridChart(cells, { x, y, width, label: hasMeans ? `mean ${result.name}` : result.name });
}

interface GridCell {
  readonly x: string;
  readonly y: string;
  /** NaN if the cell has no value. */
  readonly value: number;
  readonly title: string;
  /** Follows the value, or stands in its place. */
  readonly note: string;
  readonly hasFailed?: boolean;
}

/** Formats a value so that it fits into a cell of a heat map. */
const valueText = (value: number): string =>
  Math.abs(value) >= 1e6 ? Number(value.toPrecision(3)).toExponential() : tickText(value);

/** Draws a heat map from cells whose values are already computed. */
export function gridChart(
  cells: readonly GridCell[],
  { x, y, width, label }: { x: Column; y: Column; width: number; label: string },
): Plot.PlotOptions {
  const filled = cells.filter(({ value }) => Number.isFinite(value));
  const plotPx = Math.min(420, Math.max(160, 40 * y.levels.length));
  const left = levelAxis(y.levels.map(String), plotPx, true);
  const bottom = levelAxis(x.levels.map(String), width - left.marginPx);
  const hasRoom = (width - left.marginPx) / x.levels.length > 50 && plotPx / y.levels.length > 16;
  const channels = { x: "x", y: "y" };
  const { type, domain, shareOf, isClipped } = colourRange(filled.map(({ value }) => value));
  const empty = cells.filter(({ value, note }) => !Number.isFinite(value) && note !== "");
  const text = ({ value, note }: GridCell) => (hasRoom ? valueText(value) : "") + note;
  const isLight = ({ value }: GridCell) => shareOf(value) > 0.5;
  return {
    height: plotPx + bottom.marginPx,
    marginLeft: Math.max(left.marginPx, bottom.overhangPx),
    marginBottom: bottom.marginPx,
    x: {
      type: "band",
      label: x.name,
      labelOffset: bottom.marginPx - 6,
      padding: 0.03,
      round: false,
      ...bottom.axis,
    },
    y: { type: "band", label: y.name, padding: 0.03, round: false, reverse: true, ...left.axis },
    color: {
      legend: filled.length > 0,
      label: isClipped ? `${label} (outliers are off the scale)` : label,
      scheme: "viridis",
      type,
      domain,
      clamp: true,
      ...rampOptions(type === "log", domain),
    },
    marks: [
      Plot.cell(filled, { ...channels, fill: "value" }),
      Plot.cell(empty, { ...channels, fill: "var(--line)" }),
      Plot.text(empty, { ...channels, text: hasRoom ? "note" : () => "?" }),
      Plot.text(filled.filter(isLight), { ...channels, text, fill: "black" }),
      Plot.text(
        filled.filter((cell) => !isLight(cell)),
        { ...channels, text, fill: "white" },
      ),
      Plot.dot(
        cells.filter((cell) => cell.hasFailed),
        { ...channels, symbol: "times", r: 5, stroke: "var(--failed)", strokeWidth: 2 },
      ),
      Plot.tip(cells, Plot.pointer({ ...channels, title: "title" })),
    ],
  };
}
