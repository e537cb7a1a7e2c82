// A one-line overview of the whole run below the task stream. It marks the visible window, which clicking
// or dragging moves.
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import { useColours } from "../shell/colours.js";
import { currentStyles, imageOf } from "./bar-styles.js";
import type { StreamBars } from "./bars.js";
import { Raster } from "./raster.js";
import { inOneRow } from "./rows.js";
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
  const plot = Math.max(1, width - gutter);
  const { isDark } = useColours();
  const runMs = Math.max(1, run.toMs - run.fromMs);
  // The effect depends on `lastMs` to detect new bars, and on `isDark` to detect new colours.
  useLayoutEffect(() => {
    const context = canvas.current?.getContext("2d");
    if (context == null || run.toMs <= 0) return;
    const rows = inOneRow(bars.header.lanes, height);
    const frame = { rows, fromMs: run.fromMs, toMs: run.toMs, width: plot, scale: 1, across: 1 };
    const { pixels } = raster.paint(bars, currentStyles(), frame);
    context.putImageData(imageOf(pixels, plot), 0, 0);
  }, [bars.lastMs, plot, isDark]);
  const spanMs = window.toMs - window.fromMs;
  const go = (event: PointerEvent) => {
    if (event.buttons !== 1) return;
    const { left } = (event.currentTarget as Element).getBoundingClientRect();
    const atMs = run.fromMs + ((event.clientX - left) / plot) * runMs;
    show(clampView(atMs - spanMs / 2, spanMs, run));
  };
  const share = (ms: number) => `${Math.min(100, (100 * ms) / runMs)}%`;
  return (
    <div
      class="minimap"
      style={{ marginLeft: `${gutter}px` }}
      onPointerDown={go}
      onPointerMove={go}
    >
      <canvas ref={canvas} width={plot} height={height} />
      <i style={{ left: share(window.fromMs - run.fromMs), width: share(spanMs) }} />
    </div>
  );
}
