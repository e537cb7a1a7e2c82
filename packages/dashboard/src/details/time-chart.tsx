// A line chart of a metric over time. The heading shows the value at the cursor, or else the latest value.
import type { History } from "@acme/protocol/dashboard";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { toneColour, useColours } from "../shell/colours.js";
import { clock } from "../shell/formats.js";

interface TimeChartProps {
  readonly title: string;
  readonly history: History;
  readonly column: string;
  readonly format: (value: number | null) => string;
  /** The y axis extends at least to this value. */
  readonly most: number;
  /** The distances that ticks may have. Default: round whole numbers. */
  readonly steps?: readonly number[];
}

const heightPx = 110;

/** The formats round, so a tick at 2.5 threads would be labelled 3. */
const decimalSteps = Array.from({ length: 10 }, (_, k) =>
  [1, 2, 5].map((step) => step * 10 ** k),
).flat();
export const byteSteps = Array.from({ length: 56 }, (_, k) => 2 ** k);

export function TimeChart(props: TimeChartProps) {
  const { title, history, column, format, most, steps = decimalSteps } = props;
  const containerRef = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [cursorIndex, setCursorIndex] = useState<number | null>(null);
  const { isDark } = useColours();
  const { atMs } = history;
  const values = history.columns[column] ?? [];
  useEffect(() => {
    const target = containerRef.current as HTMLDivElement;
    const style = { format, most, steps, onPoint: setCursorIndex };
    const chart = new uPlot(chartOptions(target.clientWidth, style), undefined, target);
    plot.current = chart;
    const observer = new ResizeObserver(() => {
      chart.setSize({ width: target.clientWidth, height: heightPx });
    });
    observer.observe(target);
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [format, most, isDark]);
  useEffect(() => {
    plot.current?.setData([atMs.map((ms) => ms / 1000), [...values]]);
  }, [history, format, most, isDark]);
  const shownIndex =
    cursorIndex !== null && cursorIndex < atMs.length ? cursorIndex : atMs.length - 1;
  return (
    <div class="time-chart">
      <h3>
        {title}: {format(values[shownIndex] ?? null)}
        {cursorIndex === null ? "" : ` at ${clock(atMs[shownIndex])}`}
      </h3>
      <div ref={containerRef} />
    </div>
  );
}

interface ChartStyle extends Required<Pick<TimeChartProps, "format" | "most" | "steps">> {
  readonly onPoint: (target: number | null) => void;
}

function chartOptions(width: number, { format, most, steps, onPoint }: ChartStyle): uPlot.Options {
  const grid = { stroke: toneColour("line"), width: 1 };
  const font = "11px system-ui";
  const axis = { stroke: toneColour("soft"), grid, ticks: { show: false }, font };
  const colour = toneColour("done");
  return {
    width,
    height: heightPx,
    legend: { show: false },
    cursor: { y: false, drag: { setScale: false } },
    scales: { y: { range: (_, _least, top) => [0, Math.max(1.1 * top, most)] } },
    axes: [
      {
        ...axis,
        values: (_, seconds) => seconds.map((at) => clock(at * 1000)),
        space: 90,
        size: 24,
      },
      {
        ...axis,
        values: (_, tickValues) => tickValues.map((value) => format(value)),
        incrs: [...steps],
        space: 24,
        size: 64,
      },
    ],
    series: [{}, { stroke: colour, fill: `${colour}22`, width: 1.5, points: { show: false } }],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}
