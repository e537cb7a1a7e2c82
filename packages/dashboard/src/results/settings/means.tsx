// A map may repeat each combination of inputs (a "setting") several times. The component `Means` shows a result's
// mean for each setting: the lowest and highest, a chart with confidence intervals if one or two inputs vary, and the
// ranking. The means were computed over all calls when the report was written.
import type { Repetitions } from "@acme/protocol/dashboard";
import * as Plot from "@observablehq/plot";
import { useMemo } from "preact/hooks";
import { count } from "../../shell/formats.js";
import { Chart } from "../charts/chart.js";
import { numberAxis } from "../charts/number-scales.js";
import { isGrid, isLogarithmic } from "../charts/plot-choice.js";
import {
  charPx,
  colourByColumn,
  colourChannel,
  gridChart,
  levelAxis,
} from "../charts/result-charts.js";
import { Column } from "../run.js";
import { Ranking } from "./ranking.js";
import { describeSettings, type Setting, sortSettings } from "./settings.js";

/** With more values of the second input, a heat map is easier to read than a curve for each. */
const maxCurves = 5;
/** Up to this many long names get a row each. */
const maxRows = 24;

/** The means of the result `name`. Each column in `inputs` has one value per setting, at the setting's index `at`. */
export interface Summary {
  readonly name: string;
  readonly inputs: readonly Column[];
  readonly settings: readonly Pick<Setting, "at" | "value" | "low" | "high" | "note" | "title">[];
}

export function Means({ of, name }: { of: Repetitions; name: string }) {
  const summary = useMemo(() => {
    const inputs = of.inputs.map((column) => new Column(column));
    return { name, inputs, settings: describeSettings(of, inputs, name) };
  }, [of, name]);
  const { inputs, settings } = summary;
  const incompleteCount = settings.filter(({ isComplete }) => !isComplete).length;
  return (
    <>
      <ul class="extremes">
        {inputs.length === 0 ? (
          <li>
            Mean {name}: <b>{settings[0]?.text}</b> ({settings[0]?.basis})
          </li>
        ) : (
          <ExtremeMeans name={name} settings={settings} />
        )}
      </ul>
      {hasChart(inputs) && (
        <div class="one-chart">
          <Chart
            label={`mean ${name} of each setting`}
            options={(width) => meansChart(summary, width)}
            of={[summary]}
          />
        </div>
      )}
      {inputs.length > 0 && <Ranking {...summary} />}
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

/** Names the lowest and highest of the complete settings, and any other that would have taken their place. */
function ExtremeMeans({ name, settings }: { name: string; settings: readonly Setting[] }) {
  if (!settings.some(({ isComplete }) => isComplete))
    return <li>No setting has a value of {name} for all its calls, so none is named or ranked.</li>;
  return (["lowest", "highest"] as const).map((end) => {
    const { ranked, unranked } = sortSettings(settings, end);
    const [first, other] = [ranked[0] as Setting, unranked[0]];
    const isBeyond = other && (other.value - first.value) * (end === "lowest" ? -1 : 1) > 0;
    return (
      <li key={end}>
        {end === "lowest" ? "Lowest" : "Highest"} mean {name}: <b>{first.text}</b> with{" "}
        {first.label} ({first.basis})
        {tiesText(ranked.filter(({ value }) => value === first.value).length, "setting")}
        {isBeyond && (
          <span class="passed-over warn">
            Not counted: {other.text} with {other.label}, since {other.basis}.
          </span>
        )}
      </li>
    );
  });
}

export const tiesText = (tiedCount: number, noun: string): string =>
  tiedCount > 1 ? `, tied with ${count(tiedCount - 1, `other ${noun}`)}` : "";

/** The filter may leave an input with a single value. The input with the most values comes first. */
const varyingInputs = (inputs: readonly Column[]): Column[] =>
  inputs.filter(({ varies }) => varies).sort((a, b) => b.levels.length - a.levels.length);

/** Whether one input, or a grid of two, tells the settings apart. */
export function hasChart(inputs: readonly Column[]): boolean {
  const [x, y, third] = varyingInputs(inputs);
  return x !== undefined && third === undefined && (y === undefined || isGrid(x, y));
}

/** Chooses between curves, rows and a heat map, for inputs that pass `hasChart`. */
export function meansChart(summary: Summary, width: number): Plot.PlotOptions {
  const [x, y] = varyingInputs(summary.inputs) as [Column, Column?];
  if (y === undefined && hasLongNames(x, width)) return rowsChart(forLogScale(summary), x, width);
  if (y === undefined || y.levels.length <= maxCurves)
    return curvesChart(forLogScale(summary), x, y, width);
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
  levels.length <= maxRows &&
  levelAxis(levels.map(String), width - 80).axis.tickRotate !== 0;

const meanAxis = ({ name, settings }: Summary): Plot.ScaleOptions => ({
  ...{ label: `mean ${name}`, labelArrow: false, grid: true, inset: 12 },
  ...numberAxis(settings.flatMap(({ low, high }) => [low, high])),
});

/**
 * The interval of one diverged setting reaches far below 0, and would rule out the log scale on which the others can
 * be told apart. It then ends at the bottom of that scale.
 */
function forLogScale(summary: Summary): Summary {
  const { settings } = summary;
  if (!isLogarithmic(settings.map(({ value }) => value))) return summary;
  const ends = settings.flatMap(({ low, value }) => [low, value]).filter((one) => one > 0);
  const bottom = Math.min(...ends) / 2;
  const cut = settings.map((one) => (one.low <= 0 ? { ...one, low: bottom } : one));
  const isLog = isLogarithmic(cut.flatMap(({ low, high }) => [low, high]));
  return isLog ? { ...summary, settings: cut } : summary;
}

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
  const stroke = colour ? colourChannel : "var(--done)";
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

/** Draws one row for each setting. Names are wrapped, since shortened ones could look alike. */
function rowsChart(summary: Summary, input: Column, width: number): Plot.PlotOptions {
  const shown = summary.settings.map((one) => ({ ...one, y: String(input.values[one.at]) }));
  const channels = { x: "value", y: "y" };
  const longest = Math.max(...shown.map(({ y }) => y.length));
  const chars = Math.min(Math.floor(width / 2 / charPx), longest);
  const lineBreaks = new RegExp(`.{${chars}}(?=.)`, "gu");
  return {
    height: 70 + shown.length * (8 + 12 * Math.ceil(longest / chars)),
    marginLeft: chars * charPx + 16,
    marginBottom: 42,
    x: meanAxis(summary),
    y: {
      label: null,
      domain: shown.map(({ y }) => y),
      tickFormat: (label: string) => label.replace(lineBreaks, "$&\n"),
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
