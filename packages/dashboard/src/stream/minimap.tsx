// A one-line overview of the whole run below the task stream. It marks the visible window, which clicking
// or dragging moves.
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { useColours } from "../shell/colours.js";
import { currentStyles, toImageData } from "./bar-styles.js";
import type { StreamBars } from "./bars.js";
import { Raster } from "./raster.js";
import { singleRow } from "./rows.js";
import { clampView, type Run, type TimeView, type TimeWindow } from "./window.js";

interface MinimapProps {
  readonly bars: StreamBars;
  readonly run: Run;
  readonly window: TimeWindow;
  readonly gutter: number;
  readonly width: number;
  readonly show: (view: TimeView) => void;
}

const height = 24;

export function Minimap({ bars, run, window, gutter, width, show }: MinimapProps) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const raster = useMemo(() => new Raster(), []);
  const plotWidth = Math.max(1, width - gutter);
  const { isDark } = useColours();
  const runMs = Math.max(1, run.toMs - run.fromMs);
  // The effect depends on `lastMs` to detect new bars, and on `isDark` to detect new colours.
  useLayoutEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (context == null || run.toMs <= 0) return;
    const rows = singleRow(bars.header.lanes, height);
    const frame = {
      rows,
      fromMs: run.fromMs,
      toMs: run.toMs,
      width: plotWidth,
      scale: 1,
      across: 1,
    };
    const { pixels } = raster.paint(bars, currentStyles(), frame);
    context.putImageData(toImageData(pixels, plotWidth), 0, 0);
  }, [bars.lastMs, plotWidth, isDark]);
  const spanMs = window.toMs - window.fromMs;
  const moveWindow = (event: PointerEvent) => {
    if (event.buttons !== 1) return;
    const { left } = (event.currentTarget as Element).getBoundingClientRect();
    const atMs = run.fromMs + ((event.clientX - left) / plotWidth) * runMs;
    show(clampView(atMs - spanMs / 2, spanMs, run));
  };
  const toPercent = (ms: number) => `${Math.min(100, (100 * ms) / runMs)}%`;
  return (
    <div
      class="minimap"
      style={{ marginLeft: `${gutter}px` }}
      onPointerDown={moveWindow}
      onPointerMove={moveWindow}
    >
      <canvas ref={canvas} width={plotWidth} height={height} />
      <i style={{ left: toPercent(window.fromMs - run.fromMs), width: toPercent(spanMs) }} />
    </div>
  );
}
