// An Observable Plot chart that is redrawn when its width changes.
import { type PlotOptions, plot } from "@observablehq/plot";
import { useEffect, useRef } from "preact/hooks";
import { useWidth } from "../../shell/parts.js";
import type { OpenCall } from "../run.js";
import { labelOverflow, thinLabels } from "./tick-labels.js";

interface Props {
  /** A description for screen readers. */
  readonly label: string;
  readonly options: (width: number) => PlotOptions;
  /** The chart is redrawn when any of these values changes. */
  readonly of: readonly unknown[];
  /** Called with the `row` of the clicked point. */
  readonly open?: OpenCall;
}

export function Chart({ label, options, of, open }: Props) {
  const host = useRef<HTMLDivElement>(null);
  const width = useWidth(host);
  useEffect(() => {
    if (width === 0) return;
    const chart = drawFitted(host.current as HTMLElement, {
      width,
      ariaLabel: label,
      style: { fontSize: "11px" },
      ...options(width),
    });
    // Listen in the capture phase, before Plot's own listener pins the tooltip.
    const click = (event: Event) => {
      const row = (chart.value as { row?: number } | null)?.row;
      if (row === undefined || open === undefined) return;
      event.stopPropagation();
      if (event.type === "click") open(row);
    };
    for (const type of ["pointerdown", "click"]) chart.addEventListener(type, click, true);
    return () => chart.remove();
  }, [width, ...of]);
  return <div class="chart" ref={host} />;
}

/** Plot's own margins, in pixels. */
const [defaultLeft, defaultRight] = [40, 20];

/** Draws a chart, and draws it again with wider margins if labels stick out, where they would lose digits. */
function drawFitted(host: HTMLElement, options: PlotOptions) {
  let chart = host.appendChild(plot(options));
  const { left, right } = labelOverflow(chart);
  if (left + right > 0) {
    const { marginLeft = defaultLeft, marginRight = defaultRight } = options;
    chart.remove();
    chart = host.appendChild(
      plot({ ...options, marginLeft: marginLeft + left, marginRight: marginRight + right }),
    );
  }
  thinLabels(chart);
  return chart;
}
