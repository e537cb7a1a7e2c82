// A line chart of a metric over time. The heading shows the value at the cursor, or else the latest value.
import type { History } from "@acme/protocol/dashboard";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { toneColour, useColours } from "../shell/colours.js";
import { clock } from "../shell/formats.js";

interface Line {
  readonly title: string;
  readonly history: History;
  readonly column: string;
  readonly format: (value: number | null) => string;
  /** The y axis extends at least to this value. */
  readonly most: number;
}

const heightPx = 110;

export function TimeChart({ title, history, column, format, most }: Line) {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const { isDark } = useColours();
  const { atMs } = history;
  const values = history.columns[column] ?? [];
  useEffect(() => {
    const target = host.current as HTMLDivElement;
    const style = { format, most, onPoint: setPointed };
    const chart = new uPlot(options(target.clientWidth, style), undefined, target);
    plot.current = chart;
    const sizes = new ResizeObserver(() => {
      chart.setSize({ width: target.clientWidth, height: heightPx });
    });
    sizes.observe(target);
    return () => {
      sizes.disconnect();
      chart.destroy();
    };
  }, [format, most, isDark]);
  useEffect(() => {
    plot.current?.setData([atMs.map((ms) => ms / 1000), [...values]]);
  }, [history, format, most, isDark]);
  const shown = pointed !== null && pointed < atMs.length ? pointed : atMs.length - 1;
  return (
    <div class="time-chart">
      <h3>
        {title}: {format(values[shown] ?? null)}
        {pointed === null ? "" : ` at ${clock(atMs[shown])}`}
      </h3>
      <div ref={host} />
    </div>
  );
}

interface ChartStyle extends Pick<Line, "format" | "most"> {
  readonly onPoint: (target: number | null) => void;
}

function options(width: number, { format, most, onPoint }: ChartStyle): uPlot.Options {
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
      { ...axis, values: (_, marks) => marks.map((value) => format(value)), space: 24, size: 64 },
    ],
    series: [{}, { stroke: colour, fill: `${colour}22`, width: 1.5, points: { show: false } }],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
  };
}
