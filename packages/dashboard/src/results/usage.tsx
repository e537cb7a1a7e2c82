// Shows the distributions of time and memory against the requested amounts, and the most expensive calls.
// The table's filter does not apply here.
import type { RequestedLimit } from "@acme/protocol/dashboard";
import { sizeText } from "@acme/runtime/text";
import * as Plot from "@observablehq/plot";
import { useMemo } from "preact/hooks";
import { duration } from "../shell/formats.js";
import { Panel } from "../shell/parts.js";
import { CallLink } from "./call-link.js";
import { Chart } from "./charts/chart.js";
import { powersOfTen } from "./charts/number-scales.js";
import type { OpenCall, Run } from "./run.js";

const binCount = 30;
const maxListedCalls = 5;
/** Values that span more than this factor get a logarithmic axis. */
const maxLinearRatio = 30;

interface Measure {
  readonly title: string;
  readonly column: string;
  /** The heading of the list of calls with the highest values. */
  readonly most: string;
  readonly format: (value: number) => string;
  readonly requested: RequestedLimit | undefined;
}

export function Usage({ run, open }: { run: Run; open: OpenCall }) {
  const { requests } = run.page;
  const formatSeconds = (seconds: number) => duration(1000 * seconds);
  const measures: Measure[] = [
    {
      title: "Time",
      column: "seconds",
      most: "Slowest calls",
      format: formatSeconds,
      requested: requests.seconds,
    },
    {
      title: "Peak memory",
      column: "peak_bytes",
      most: "Largest calls",
      format: sizeText,
      requested: requests.bytes,
    },
  ];
  return (
    <div class="columns">
      {measures.map((measure) => (
        <Distribution key={measure.column} run={run} open={open} measure={measure} />
      ))}
    </div>
  );
}

function Distribution({ run, open, measure }: { run: Run; open: OpenCall; measure: Measure }) {
  const { title, column, most, format, requested } = measure;
  const hosts = run.column("host");
  const valueAt = (row: number) => run.column(column).numbers?.[row] ?? 0;
  const rows = useMemo(() => {
    const numbers = run.column(column).numbers ?? [];
    const measured = run.rows.filter((row) => (numbers[row] as number) > 0);
    return measured.sort((a, b) => (numbers[b] as number) - (numbers[a] as number));
  }, [run, column]);
  if (rows.length === 0) return null;
  const options = () => {
    const { what = "", amount } = requested ?? {};
    if (typeof amount !== "object")
      return histogram(rows.map(valueAt), format, amount && [what, amount]);
    // Each call has its own request, so plot the percentage of it that the call used.
    const shares = rows.map((row) => (100 * valueAt(row)) / (amount[row] as number));
    const chart = histogram(
      shares.filter(Number.isFinite),
      (share) => `${Number(share.toPrecision(2))} %`,
      [what, 100],
    );
    return { ...chart, x: { ...chart.x, label: "of each call's own request" } };
  };
  const [upper, lower] = [(rows.length - 1) >> 1, rows.length >> 1].map((at) =>
    valueAt(rows[at] as number),
  );
  const median = format(((upper as number) + (lower as number)) / 2);
  return (
    <Panel title={title} class={`usage ${column}`} aside={`median ${median}`}>
      <Chart label={`${title} of the calls`} options={options} of={[rows]} />
      <h3>{most}</h3>
      <ol>
        {rows.slice(0, maxListedCalls).map((row) => (
          <li key={row}>
            <b>{format(valueAt(row))}</b>
            <span>
              <CallLink run={run} row={row} open={open} />
              {hosts.varies && ` on ${hosts.values[row]}`}
              {run.column("status").values[row] === "failed" ? (
                <span class="failed"> failed</span>
              ) : null}
            </span>{" "}
          </li>
        ))}
      </ol>
    </Panel>
  );
}

function histogram(
  values: readonly number[],
  format: (value: number) => string,
  limit: readonly [what: string, amount: number] | undefined | 0,
): Plot.PlotOptions {
  const min = values.reduce((a, b) => Math.min(a, b), limit ? limit[1] : Infinity);
  const max = 1.02 * values.reduce((a, b) => Math.max(a, b), limit ? limit[1] : 0);
  const isLog = max > maxLinearRatio * min;
  const edges = Array.from({ length: binCount + 1 }, (_, k) =>
    isLog ? min * (max / min) ** (k / binCount) : (max * k) / binCount,
  );
  const counts = new Array<number>(binCount).fill(0);
  const shareOf = (value: number) =>
    isLog ? Math.log(value / min) / Math.log(max / min) : value / max;
  for (const value of values) {
    const bin = Math.floor(shareOf(value) * binCount);
    counts[bin] = (counts[bin] ?? 0) + 1;
  }
  const bars = counts.map((calls, k) => ({ calls, from: edges[k], to: edges[k + 1] }));
  const highest = Math.max(...counts);
  return {
    height: 180,
    marginTop: 28,
    marginLeft: 48,
    marginRight: 28,
    marginBottom: 36,
    x: {
      type: isLog ? "log" : "linear",
      label: null,
      labelArrow: false,
      ticks: isLog ? powersOfTen(min, max) : 4,
      tickFormat: format,
    },
    y: {
      label: "calls",
      labelAnchor: "center",
      labelArrow: false,
      grid: true,
      ticks: Math.min(4, highest),
      tickFormat: ",d",
    },
    marks: [
      Plot.rectY(bars, { x1: "from", x2: "to", y: "calls", fill: "var(--done)", insetLeft: 1 }),
      limit ? Plot.ruleX([limit[1]], { stroke: "var(--warn)", strokeWidth: 2 }) : null,
      limit
        ? Plot.text([limit[1]], {
            x: (at) => at,
            text: () => `${limit[0]}: ${format(limit[1])}`,
            frameAnchor: "top",
            // A request that calls have exceeded may be near the left edge.
            textAnchor: shareOf(limit[1]) < 0.5 ? "start" : "end",
            dy: -14,
            fill: "var(--warn)",
          })
        : null,
    ],
  };
}
