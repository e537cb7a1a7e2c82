// Computes the task stream's visible time window. A `TimeView` is what the user has chosen by zooming and panning,
// and `visibleWindow` resolves it to a `TimeWindow`. `ticks` and `tickLabel` produce the time axis. Times are
// relative to the scheduler's start, except those of ticks, which are epoch milliseconds.

export interface TimeWindow {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The whole time axis: from the first task to the present, or to the end of the last task if the cluster is idle.
 * Unrelated to the run of a map.
 */
export interface Run extends TimeWindow {
  /** The start of the latest period of continuous activity. */
  readonly recentMs: number;
}

export interface TimeView {
  /** The window's length. `recent` covers the latest period of activity, up to ten minutes. */
  readonly spanMs: number | "recent";
  /** Null if the window follows the current time. */
  readonly fromMs: number | null;
}

const minSpanMs = 2;
export const maxRecentMs = 600_000;

export const recentView: TimeView = { spanMs: "recent", fromMs: null };
export const wholeRun: TimeView = { spanMs: Number.POSITIVE_INFINITY, fromMs: null };

const durationMs = ({ fromMs, toMs }: TimeWindow): number => Math.max(minSpanMs, toMs - fromMs);

export function visibleWindow({ spanMs, fromMs }: TimeView, run: Run): TimeWindow {
  const requestedMs = spanMs === "recent" ? Math.min(maxRecentMs, run.toMs - run.recentMs) : spanMs;
  const span = Math.max(minSpanMs, Math.min(requestedMs, durationMs(run)));
  const from = fromMs ?? run.toMs - span;
  return { fromMs: from, toMs: from + span };
}

/** Zooms around `atMs`. A factor above 1 zooms in. */
export function zoomView(view: TimeView, factor: number, atMs: number, run: Run): TimeView {
  const { fromMs, toMs } = visibleWindow(view, run);
  const spanMs = Math.max(minSpanMs, Math.min(durationMs(run), (toMs - fromMs) / factor));
  const share = (atMs - fromMs) / (toMs - fromMs);
  return clampView(atMs - share * spanMs, spanMs, run);
}

export function panView(view: TimeView, byMs: number, run: Run): TimeView {
  const { fromMs, toMs } = visibleWindow(view, run);
  return clampView(fromMs + byMs, toMs - fromMs, run);
}

/**
 * Positions the window. A window at the end of the run follows the current time again, and a window that
 * covers the whole run grows with the run.
 */
export function clampView(fromMs: number, spanMs: number, run: Run): TimeView {
  if (spanMs >= durationMs(run)) return wholeRun;
  if (fromMs >= run.toMs - spanMs - spanMs / 500) return { spanMs, fromMs: null };
  return { spanMs, fromMs: Math.max(run.fromMs, fromMs) };
}

const tickStepsMs = [
  ...[1, 2, 5, 10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 15, 30].map((s) => s * 1000),
  ...[1, 2, 5, 10, 15, 30].map((min) => min * 60_000),
  ...[1, 2, 3, 6, 12, 24, 48, 96, 168].map((h) => h * 3_600_000),
];

/** Returns about `maxTicks` or fewer ticks at round local times, and the step between them. */
export function ticks(fromMs: number, toMs: number, maxTicks: number): readonly [number[], number] {
  const spanMs = toMs - fromMs;
  const stepMs = tickStepsMs.find((step) => spanMs / step <= maxTicks) ?? spanMs;
  const zoneMs = new Date(fromMs).getTimezoneOffset() * 60_000;
  const tickTimes: number[] = [];
  const first = Math.ceil((fromMs - zoneMs) / stepMs) * stepMs + zoneMs;
  for (let ms = first; ms <= toMs; ms += stepMs) tickTimes.push(ms);
  return [tickTimes, stepMs];
}

/** Formats a tick with the precision of its step: `14:03`, `14:03:05` or `14:03:05.120`. */
export function tickLabel(ms: number, stepMs: number): string {
  const date = new Date(ms);
  if (stepMs >= 24 * 3_600_000) {
    return date.toLocaleDateString("en-GB", { day: "numeric", month: "short" });
  }
  const [hours, minutes, seconds] = date.toLocaleTimeString("en-GB").split(":");
  if (stepMs >= 60_000) return `${hours}:${minutes}`;
  if (stepMs >= 1000) return `${hours}:${minutes}:${seconds}`;
  return `${hours}:${minutes}:${seconds}.${String(date.getMilliseconds()).padStart(3, "0")}`;
}
