// The interactive task stream, which shows when each thread ran each task. It follows the current time
// until the user pans away. Drawing is in picture.ts and raster.ts.
import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useColours } from "../shell/colours.js";
import { count, duration } from "../shell/formats.js";
import { useWidth } from "../shell/parts.js";
import { linkTo } from "../shell/views.js";
import type { StreamBars } from "./bars.js";
import { useGestures } from "./gestures.js";
import { Minimap } from "./minimap.js";
import { StreamRenderer } from "./picture.js";
import { arrangeRows, type Row, type Rows } from "./rows.js";
import { type HoverTarget, StreamTip } from "./tip.js";
import { panView, recentView, type TimeView, visibleWindow, wholeRun, zoomView } from "./window.js";

interface StreamProps {
  readonly bars: StreamBars;
  /** The current time in ms since the scheduler started, or the end of the last run if the cluster is idle. */
  readonly endMs: number;
  readonly nameOf: (address: string) => string;
  /** The height in pixels available for the rows. */
  readonly availableHeight?: number;
  /** If set, only these workers are shown. */
  readonly workers?: ReadonlySet<string> | null;
}

const narrowWidth = 700;
const gutterWidth = 120;
/** The pointer hits a bar within this distance. */
const slackPixels = 3;

export function TaskStream({
  bars,
  endMs,
  nameOf,
  availableHeight = 360,
  workers = null,
}: StreamProps) {
  const plot = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const [view, setView] = useState<TimeView>(recentView);
  const [workerFilter, setWorkerFilter] = useState(workers);
  const [hovered, setHovered] = useState<HoverTarget | null>(null);
  const width = useWidth(plot);
  const gutter = width < narrowWidth ? 0 : gutterWidth;
  const run = { fromMs: bars.firstMs, toMs: endMs, recentMs: bars.recentMs };
  const window = visibleWindow(view, run);
  const { lanes } = bars.header;
  // Lanes are only appended, so their count suffices to detect a change.
  const rows = useMemo(
    () => arrangeRows(lanes, availableHeight, workerFilter),
    [lanes.length, availableHeight, workerFilter],
  );
  const mergedBars = usePicture(canvas, { bars, rows, window, width, gutter, nameOf });

  const spanMs = window.toMs - window.fromMs;
  const note = groupingNote(rows, { mergedBars, msPerPixel: spanMs / Math.max(1, width - gutter) });
  const msAt = (x: number) => window.fromMs + ((x - gutter) / (width - gutter)) * spanMs;
  const zoom = (factor: number, atMs = msAt(width)) =>
    setView((now) => zoomView(now, factor, atMs, run));
  const pan = (byMs: number) => setView((now) => panView(now, byMs, run));
  const hitTest = ({ x, y }: { x: number; y: number }): HoverTarget | null => {
    const row = rows.rows.find(({ top, height }) => y >= top && y <= top + height);
    if (row === undefined || x < gutter) return null;
    const slackMs = (slackPixels * spanMs) / (width - gutter);
    const bar = row.lane < 0 ? null : bars.at(row.lane, msAt(x), slackMs);
    return { x, y, atMs: msAt(x), row, bar };
  };
  useGestures(canvas, {
    pan: (pixels) => pan((pixels / (width - gutter)) * spanMs),
    zoom: (factor, x) => zoom(factor, msAt(x)),
    hover: (at) => setHovered(at === null ? null : hitTest(at)),
    click: (at) => {
      const target = hitTest(at);
      if (target === null) return;
      if (target.row.lane < 0) setWorkerFilter(new Set(target.row.workers));
      else if (target.bar?.canOpen) location.hash = linkTo("task", target.bar.query);
      else setHovered(target);
    },
  });
  useShortcuts({ zoom, pan: (share) => pan(share * spanMs), show: setView });
  return (
    <div class="stream">
      <div class="tools">
        <button
          type="button"
          aria-pressed={view.spanMs === "recent"}
          title="Follow live (n)"
          onClick={() => setView(recentView)}
        >
          Now
        </button>
        <button
          type="button"
          aria-pressed={view === wholeRun}
          title="Show the whole run (w)"
          onClick={() => setView(wholeRun)}
        >
          Whole run
        </button>
        <button type="button" title="Zoom in (+)" onClick={() => zoom(2)}>
          +
        </button>
        <button type="button" title="Zoom out (−)" onClick={() => zoom(1 / 2)}>
          −
        </button>
        {workerFilter === workers ? null : (
          <button type="button" onClick={() => setWorkerFilter(workers)}>
            ✕ {count(workerFilter?.size, "worker")} only
          </button>
        )}
        <span class="soft" title={note}>
          {note}
        </span>
      </div>
      <div class="plot" ref={plot}>
        <canvas
          ref={canvas}
          role="img"
          aria-label={`Task stream of ${count(rows.rows.length, "row")}, ${duration(spanMs)} long`}
        />
        {hovered === null ? null : <StreamTip {...{ hovered, bars, rows, nameOf, width }} />}
      </div>
      <Minimap {...{ bars, run, window, gutter, width, show: setView }} />
    </div>
  );
}

/** Returns a note that explains grouped rows and merged bars, if there are any. */
function groupingNote(
  rows: Rows,
  { mergedBars, msPerPixel }: { mergedBars: number; msPerPixel: number },
): string {
  const { workersPerRow } = rows;
  const group = workersPerRow === 1 ? "one worker" : count(workersPerRow, "worker");
  const parts = [
    workersPerRow > 0
      ? `Each row is ${group}, filled by its share of busy threads: click to expand.`
      : "",
    mergedBars > 0
      ? `${count(mergedBars, "bar")} shorter than a pixel (${duration(msPerPixel)}) ` +
        `${mergedBars === 1 ? "is" : "are"} merged with others.`
      : "",
  ];
  return parts.filter((part) => part !== "").join(" ");
}

type Scene = Omit<Parameters<StreamRenderer["draw"]>[1], "nameOf"> & Pick<StreamProps, "nameOf">;

/** Redraws closer together than this count as movement, and use a lower resolution for speed. */
const movingMs = 120;

/** Redraws after visible changes, at most once per frame. Returns the number of merged bars. */
function usePicture(canvas: RefObject<HTMLCanvasElement | null>, scene: Scene): number {
  const picture = useMemo(() => new StreamRenderer(), []);
  const lastDrawMs = useRef(0);
  const [mergedCount, setMergedCount] = useState(0);
  const { isDark } = useColours();
  const { bars, rows, window, width, gutter, nameOf } = scene;
  const spanMs = window.toMs - window.fromMs;
  const toPixel = Math.round((window.toMs / spanMs) * (width - gutter) * devicePixelRatio);
  // A theme change invalidates all colours.
  useLayoutEffect(() => picture.clearColourCache(), [isDark, picture]);
  // Depends on `toPixel`, so that movements of less than a pixel cause no redraw.
  useLayoutEffect(() => {
    const draw = (isMoving: boolean) => {
      if (canvas.current === null || width === 0) return;
      const rowLabel = ({ workers }: Row) => {
        const [first = ""] = workers;
        return nameOf(first) + (workers.length > 1 ? ` + ${workers.length - 1}` : "");
      };
      setMergedCount(picture.draw(canvas.current, { ...scene, nameOf: rowLabel }, isMoving));
      lastDrawMs.current = performance.now();
    };
    const isMoving = performance.now() - lastDrawMs.current < movingMs;
    const request = requestAnimationFrame(() => draw(isMoving));
    const settleTimer = isMoving ? setTimeout(draw, movingMs, false) : undefined;
    return () => {
      cancelAnimationFrame(request);
      clearTimeout(settleTimer);
    };
  }, [bars.revision, rows, width, gutter, nameOf, isDark, spanMs, toPixel]);
  return mergedCount;
}

interface ShortcutHandlers {
  zoom(factor: number): void;
  /** Pans by a fraction of the visible window. */
  pan(share: number): void;
  show(view: TimeView): void;
}

/** Installs page-wide shortcuts, which are ignored while a form field or the details have the focus. */
function useShortcuts({ zoom, pan, show }: ShortcutHandlers): void {
  useEffect(() => {
    const actions: Readonly<Record<string, () => void>> = {
      "+": () => zoom(2),
      "=": () => zoom(2),
      "-": () => zoom(1 / 2),
      ArrowLeft: () => pan(-0.2),
      ArrowRight: () => pan(0.2),
      w: () => show(wholeRun),
      n: () => show(recentView),
    };
    const onKeyDown = (event: KeyboardEvent) => {
      const action = actions[event.key];
      if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
      if ((event.target as Element).closest?.("input, select, textarea, pre, aside")) return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  });
}
