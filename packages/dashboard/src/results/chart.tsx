// A chart of Observable Plot that follows its width.
// Knows nothing of what it shows.
import { type PlotOptions, plot } from "@observablehq/plot";
import { useEffect, useRef } from "preact/hooks";
import { useWidth } from "../shell/parts.js";
import type { Open } from "./run.js";

interface Props {
  /** What it shows, for screen readers. */
  readonly label: string;
  readonly options: (width: number) => PlotOptions;
  /** It is drawn again when one of these changes. */
  readonly of: readonly unknown[];
  /** Gets the `row` of the point that is clicked. */
  readonly open?: Open;
}

export function Chart({ label, options, of, open }: Props) {
  const host = useRef<HTMLDivElement>(null);
  const width = useWidth(host);
  useEffect(() => {
    if (width === 0) return;
    const chart = plot({ width, ariaLabel: label, style: { fontSize: "11px" }, ...options(width) });
    // Before Plot's own listener, which would pin the tooltip instead.
    const click = (event: Event) => {
      const row = (chart.value as { row?: number } | null)?.row;
      if (row === undefined || open === undefined) return;
      event.stopPropagation();
      if (event.type === "click") open(row);
    };
    for (const type of ["pointerdown", "click"]) chart.addEventListener(type, click, true);
    host.current?.append(chart);
    return () => chart.remove();
  }, [width, ...of]);
  return <div class="chart" ref={host} />;
}
