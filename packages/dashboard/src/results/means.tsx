// A map may repeat each combination of inputs (a "setting") several times. The component `Means` shows a result's
// mean for each setting: the lowest and highest, and a chart with confidence intervals. `meansChart` chooses
// between curves, a heat map and a ranking. The means were computed over all calls when the report was written.
import type { Mean, Repetitions } from "@acme/protocol/dashboard";
import { shortenMiddle } from "@acme/runtime/text";
import * as Plot from "@observablehq/plot";
import { useMemo } from "preact/hooks";
import { count } from "../shell/formats.js";
import { Chart } from "./chart.js";
import { isGrid } from "./plot-choice.js";
import {
  charPx,
  colourByColumn,
  gridChart,
  levelAxis,
  numberAxis,
  tickText,
} from "./result-charts.js";
import { Column, cellText, inputsText } from "./run.js";

/** With more values of the second input, a heat map is easier to read than a curve for each. */
const maxCurves = 5;
/** A ranking shows this many settings from each end. */
const maxRanks = 12;

/** The means of the result `name`. Each column in `inputs` has one value per setting, at the setting's index `at`. */
export interface Summary {
  readonly name: string;
  readonly inputs: readonly Column[];
  readonly settings: readonly ReturnType<typeof describeSetting>[];
}

/** Rounds a mean to the second significant digit of its margin, since further digits are noise. */
function roundToMargin(mean: number, margin: number | null): number {
  if (!margin || mean === 0) return mean;
  const exponentOf = (value: number) => Math.floor(Math.log10(Math.abs(value)));
  const digits = exponentOf(mean) - exponentOf(margin) + 2;
  return Number(mean.toPrecision(Math.min(Math.max(digits, 2), 15)));
}

function describeSetting(
  { mean, margin, count: valueCount }: Mean,
  at: number,
  callCount: number,
  label: string,
) {
  const value = mean ?? Number.NaN;
  const interval = margin === null ? "" : ` ± ${tickText(Number(margin.toPrecision(2)))}`;
  const text = mean === null ? "no value" : cellText(roundToMargin(mean, margin)) + interval;
  const basis = `${valueCount < callCount ? `only ${valueCount} of ` : ""}${count(callCount, "call")}`;
  const [low, high] = [value - (margin ?? 0), value + (margin ?? 0)];
  return {
    at,
    label,
    value,
    low,
    high,
    text,
    basis,
    note: valueCount < callCount ? "*" : "",
    title: `${label}\n${text} (${basis})`,
  };
}

export function Means({ of, name }: { of: Repetitions; name: string }) {
  const summary = useMemo((): Summary => {
    const inputs = of.inputs.map((column) => new Column(column));
    const { means = [] } = of.results.find((one) => one.name === name) ?? {};
    return {
      name,
      inputs,
      settings: means.map((mean, at) =>
        describeSetting(mean, at, of.calls[at] ?? 0, inputsText(inputs, at)),
      ),
    };
  }, [of, name]);
  const { inputs, settings } = summary;
  const sorted = rankSettings(summary);
  const extremes =
    inputs.length === 0
      ? { Mean: sorted[0] }
      : { "Lowest mean": sorted[0], "Highest mean": sorted.at(-1) };
  const incompleteCount = settings.filter(({ note }) => note !== "").length;
  return (
    <>
      <ul class="extremes">
        {Object.entries(extremes).map(
          ([title, one]) =>
            one && (
              <li key={title}>
                {title} {name}: <b>{one.text}</b> {one.label && `with ${one.label} `}({one.basis})
                {tiesText(sorted.filter(({ value }) => value === one.value).length, "setting")}
              </li>
            ),
        )}
      </ul>
      {inputs.length === 0 ? null : (
        <div class="one-chart">
          <Chart
            label={`mean ${name} of each setting`}
            options={(width) => meansChart(summary, width)}
            of={[summary]}
          />
        </div>
      )}
      <p class="soft">
        Intervals are 95 % confidence intervals of the mean, if the repetitions are independent.
        {incompleteCount > 0 &&
          inputs.length > 0 &&
          ` * marks ${count(incompleteCount, "setting")} with calls that failed, ` +
            "are unfinished, or gave NaN or infinity. The mean leaves those out."}
      </p>
    </>
  );
}

export const tiesText = (tiedCount: number, noun: string): string =>
  tiedCount > 1 ? `, tied with ${count(tiedCount - 1, `other ${noun}`)}` : "";

const rankSettings = ({ settings }: Summary) =>
  settings.filter(({ value }) => !Number.isNaN(value)).sort((a, b) => a.value - b.value);

export function meansChart(summary: Summary, width: number): Plot.PlotOptions {
  // The filter may leave an input with a single value.
  const [x, y, third] = summary.inputs
    .filter(({ varies }) => varies)
    .sort((a, b) => b.levels.length - a.levels.length);
  if (x === undefined || third !== undefined || (y && !isGrid(x, y)))
    return rankingChart(summary, width);
  if (y === undefined && hasLongNames(x, width)) {
    const rows = summary.settings.map((one) => ({ ...one, y: String(x.values[one.at]) }));
    return rowsChart(summary, rows, width);
  }
  if (y === undefined || y.levels.length <= maxCurves) return curvesChart(summary, x, y, width);
  const cells = summary.settings.map((one) => ({
    ...one,
    x: String(x.values[one.at]),
    y: String(y.values[one.at]),
  }));
  return gridChart(cells, { x, y, width, label: `mean ${summary.name}` });
}

/** Whether the names of an input do not fit side by side, and are few enough to get a row each. */
const hasLongNames = ({ numbers, levels }: Column, width: number): boolean =>
  numbers === null &&
  levels.length <= 2 * maxRanks &&
  levelAxis(levels.map(String), width - 80).axis.tickRotate !== 0;

const meanAxis = ({ name, settings }: Summary): Plot.ScaleOptions => ({
  ...{ label: `mean ${name}`, labelArrow: false, grid: true, inset: 12 },
  ...numberAxis(settings.flatMap(({ low, high }) => [low, high])),
});

const starStyle = { text: "note", fill: "var(--failed)", fontSize: 18 };

function curvesChart(
  summary: Summary,
  x: Column,
  second: Column | undefined,
  width: number,
): Plot.PlotOptions {
  const isNumeric = x.numbers?.every(Number.isFinite) === true;
  const colour = second && colourByColumn(second);
  const points = summary.settings.map((one) => ({
    ...one,
    x: isNumeric ? x.numbers?.[one.at] : String(x.values[one.at]),
    colour: colour?.at(one.at),
  }));
  const { axis, marginPx, overhangPx } = levelAxis(
    isNumeric ? [] : x.levels.map(String),
    width - 80,
  );
  const stroke = colour ? "colour" : "var(--done)";
  const marks = (second?.levels ?? [undefined]).flatMap((level, k, all) => {
    const levelPoints = points.filter(({ at }) => second?.values[at] === level);
    // Shift the curves a little, so that their intervals do not hide each other.
    const dx = 6 * (k - (all.length - 1) / 2);
    const channels = { x: "x", y: "value", dx };
    return [
      isNumeric ? Plot.line(levelPoints, { ...channels, stroke, sort: "x" }) : null,
      Plot.ruleX(levelPoints, { x: "x", y1: "low", y2: "high", dx, stroke, strokeWidth: 1.5 }),
      Plot.dot(levelPoints, { ...channels, fill: stroke, r: 3.5 }),
      Plot.text(levelPoints, { ...channels, ...starStyle, dx: dx + 9 }),
      Plot.text(
        levelPoints.filter(({ value }) => Number.isNaN(value)),
        { x: "x", dx, frameAnchor: "bottom", ...starStyle },
      ),
    ];
  });
  return {
    height: 300 + marginPx,
    marginLeft: Math.max(56, overhangPx),
    marginTop: 26,
    marginBottom: marginPx,
    x: {
      ...{ label: x.name, labelArrow: false, labelOffset: marginPx - 6, inset: 20 },
      ...(isNumeric ? numberAxis(x.levels.map(Number)) : { type: "point", ...axis }),
    },
    y: meanAxis(summary),
    ...(colour && { color: colour.scale }),
    marks: [...marks, Plot.tip(points, Plot.pointer({ x: "x", y: "value", title: "title" }))],
  };
}

function rankingChart(summary: Summary, width: number): Plot.PlotOptions {
  const ranked = rankSettings(summary).map((one, rank) => ({
    ...one,
    y: `${rank + 1}. ${one.label}`,
  }));
  const shown = ranked.filter((_, rank) => rank < maxRanks || rank >= ranked.length - maxRanks);
  return rowsChart(summary, shown, width);
}

/** Draws one row for each setting, with its label `y` on the left. */
function rowsChart(
  summary: Summary,
  shown: readonly (Summary["settings"][number] & { readonly y: string })[],
  width: number,
): Plot.PlotOptions {
  const channels = { x: "value", y: "y" };
  const chars = Math.min(
    Math.floor(width / 2 / charPx),
    Math.max(0, ...shown.map(({ y }) => y.length)),
  );
  return {
    marginLeft: chars * charPx + 16,
    marginBottom: 42,
    x: meanAxis(summary),
    y: {
      label: null,
      domain: shown.map(({ y }) => y),
      tickFormat: (label: string) => shortenMiddle(label, chars),
    },
    marks: [
      Plot.ruleY(shown, { y: "y", x1: "low", x2: "high", stroke: "var(--done)" }),
      Plot.dot(shown, { ...channels, fill: "var(--done)", r: 3.5 }),
      Plot.text(shown, { ...channels, ...starStyle, dx: 9 }),
      Plot.text(
        shown.filter(({ value }) => Number.isNaN(value)),
        { y: "y", frameAnchor: "left", ...starStyle },
      ),
      Plot.tip(shown, Plot.pointer({ ...channels, title: "title" })),
    ],
  };
}
