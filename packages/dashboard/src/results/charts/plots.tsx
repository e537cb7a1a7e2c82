// Plots a result against the inputs or against columns that the user selects, and lists its extremes. Only rows
// that pass the table's filter are included. `Plots` is the panel. This file holds its controls and captions;
// result-charts.ts builds the charts.

import { useMemo, useState } from "preact/hooks";
import { count, number } from "../../shell/formats.js";
import { Panel } from "../../shell/parts.js";
import { CallLink } from "../call-link.js";
import { filterRepetitions } from "../filter/row-filter.js";
import { type Column, cellText, extremeRows, type OpenCall, type Run } from "../run.js";
import { Means, tiesText } from "../settings/means.js";
import { SearchResults } from "../settings/search-results.js";
import { Chart } from "./chart.js";
import {
  type Axes,
  defaultAxes,
  isGrid,
  maxPlots,
  maxPoints,
  plottableColumns,
} from "./plot-choice.js";
import { heatMap, pointsChart } from "./result-charts.js";

interface Props {
  readonly run: Run;
  readonly rows: readonly number[];
  readonly open: OpenCall;
}

/** For a parameter search, shows the candidates first, and plots the single calls ("fits") only on request. */
export function Plots(props: Props) {
  const [wantsFits, setWantsFits] = useState(false);
  const { search } = props.run.page;
  if (search === undefined) return <ResultPlots {...props} />;
  return (
    <>
      <Panel title="Search" class="search-results" aside={filteredText(props.run, props.rows)}>
        <SearchResults {...props} search={search} />
        <button type="button" class="link" onClick={() => setWantsFits(!wantsFits)}>
          {wantsFits ? "Hide single fits" : "Plot single fits"}
        </button>
      </Panel>
      {wantsFits && <ResultPlots {...props} />}
    </>
  );
}

function ResultPlots({ run, rows, open }: Props) {
  const results = useMemo(() => plottableColumns(run), [run]);
  const [result, setResult] = useState(results[0]);
  const [x, setX] = useState<Column>();
  const [second, setSecond] = useState<Column>();
  const [wantsCalls, setWantsCalls] = useState(false);
  const axes = useMemo(
    (): Axes[] => (x ? [second ? [x, second] : [x]] : defaultAxes(run)),
    [run, x, second],
  );
  const filteredRepetitions = useMemo(() => filterRepetitions(run, rows), [run, rows]);
  const hasResults = results[0]?.role === "result";
  // Without numeric results, this panel would only push the arrays or failures down the page.
  const shouldShow = hasResults || (run.page.previews.length === 0 && run.page.counts.done > 0);
  if (result === undefined || !shouldShow) return null;
  const axisColumns = run.columns.filter(({ varies, name }) => varies && name !== "error");
  const hasMeans = result.role === "result" && !x && run.page.repetitions !== undefined;
  const repetitions = hasMeans ? filteredRepetitions : undefined;
  const means = wantsCalls ? undefined : repetitions;
  return (
    <Panel
      title={hasResults ? "Results" : "Time by input"}
      class="plots"
      aside={filteredText(run, rows)}
    >
      <div class="tools">
        <ColumnSelect label="Plot" of={results} chosen={result} onChange={setResult} />
        <ColumnSelect
          label="against"
          of={axisColumns}
          chosen={x}
          none="the inputs"
          onChange={setX}
        />
        {x ? (
          <ColumnSelect
            label="and"
            of={axisColumns}
            chosen={second}
            none="nothing"
            onChange={setSecond}
          />
        ) : null}
      </div>
      {repetitions && (
        <p class="soft">
          acme has guessed that calls{" "}
          {repetitions.over.length === 0
            ? "with the same inputs"
            : `that differ only in ${repetitions.over.join(" and ")}`}{" "}
          are repetitions.{" "}
          <button type="button" class="link" onClick={() => setWantsCalls(!wantsCalls)}>
            {means ? "Show single calls" : "Show means"}
          </button>
        </p>
      )}
      {hasMeans && !repetitions && (
        <p class="soft">These are single calls. Clear the filter to see the means.</p>
      )}
      {means ? (
        <Means of={means} name={result.name} />
      ) : (
        <Extremes run={run} rows={rows} open={open} result={result} />
      )}
      {means?.inputs.length ? null : (
        <CallCharts run={run} rows={rows} open={open} result={result} axes={axes} />
      )}
    </Panel>
  );
}

function CallCharts({
  run,
  rows,
  open,
  result,
  axes,
}: Props & { result: Column; axes: readonly Axes[] }) {
  return (
    <>
      <div class={axes.length > 1 ? "small-charts" : "one-chart"}>
        {axes.map((one) => (
          <ResultChart
            key={one[0].name}
            run={run}
            rows={rows}
            open={open}
            result={result}
            axes={one}
          />
        ))}
      </div>
      <p class="soft">{legendText({ run, rows }, axes, result)}</p>
    </>
  );
}

/** Returns a panel's note on how many calls pass the filter, or undefined if no filter is set. */
export const filteredText = (run: Run, rows: readonly number[]): string | undefined =>
  rows === run.rows
    ? undefined
    : `${number(rows.length)} of ${number(run.rows.length)} calls, by the filter`;

const isHeatMap = ([x, second]: Axes): boolean => second !== undefined && isGrid(x, second);

function legendText(
  { run, rows }: Omit<Props, "open">,
  axes: readonly Axes[],
  result: Column,
): string {
  const [first] = axes as [Axes];
  const showsHeatMap = isHeatMap(first);
  const cellCount = first[0].levels.length * (first[1]?.levels.length ?? 1);
  const hasMeans = !first[1] && axes.some(([x]) => 2 * x.levels.length <= x.values.length);
  const statuses = run.column("status").values;
  const undrawn = rows.filter(
    (row) => statuses[row] === "done" && !Number.isFinite(result.numbers?.[row]),
  );
  return [
    undrawn.length > 0 &&
      `${showsHeatMap ? "Grey, or marked with *" : "Not drawn"}: ${count(undrawn.length, "call")} ` +
        `whose ${result.name} is NaN, infinite or missing.`,
    showsHeatMap && cellCount < run.rows.length && "A cell is the mean of its calls.",
    hasMeans && "Lines and diamonds are means of the calls with the same value.",
    run.page.counts.failed > 0 && "× marks failed calls.",
    !showsHeatMap &&
      rows.length > maxPoints &&
      `About ${number(maxPoints)} calls are drawn, the extremes included.`,
    axes.length === maxPlots &&
      run.inputs.length > maxPlots &&
      `The first ${maxPlots} inputs are shown.`,
  ]
    .filter(Boolean)
    .join(" ");
}

function ResultChart({ run, rows, open, result, axes }: Props & { result: Column; axes: Axes }) {
  const [x, second] = axes;
  const options = (width: number) => {
    const chartInput = { run, rows, result, x, second, width };
    return second && isHeatMap(axes) ? heatMap({ ...chartInput, second }) : pointsChart(chartInput);
  };
  const label = `${result.name} against ${axes.map((column) => column?.name).join(" and ")}`;
  return <Chart label={label} options={options} of={[rows, result, axes]} open={open} />;
}

/** Shows both the lowest and the highest value, since either could be the best. */
function Extremes({ run, rows, open, result }: Props & { result: Column }) {
  const extremes = extremeRows(result, rows) ?? [];
  return (
    <ul class="extremes">
      {extremes.map((row, at) => (
        <li key={at}>
          {at === 0 ? "Lowest" : "Highest"} {result.name}: <b>{cellText(result.values[row])}</b> in{" "}
          <CallLink run={run} row={row} open={open} />
          {tiesText(
            rows.filter((other) => result.values[other] === result.values[row]).length,
            "call",
          )}
        </li>
      ))}
    </ul>
  );
}

export function ColumnSelect(props: {
  label: string;
  of: readonly Column[];
  chosen: Column | undefined;
  /** The label of the option that selects no column. If omitted, there is no such option. */
  none?: string;
  onChange: (column: Column | undefined) => void;
}) {
  const { label, of, chosen, none, onChange } = props;
  return (
    <label>
      {label}{" "}
      <select
        aria-label={label}
        value={chosen ? of.indexOf(chosen) : -1}
        onChange={({ currentTarget }) => onChange(of[Number(currentTarget.value)])}
      >
        {none === undefined ? null : <option value={-1}>{none}</option>}
        {of.map(({ name }, at) => (
          <option key={name} value={at}>
            {name}
          </option>
        ))}
      </select>
    </label>
  );
}
