// Builds task stream responses. Task runs are drawn as bars, which are stored in chunks called "parts". The
// "epoch" changes whenever all parts are rebuilt. The dashboard gets the parts that it lacks and the bars
// that are still changing, and a report gets all bars since a given time. Bars keep their in-memory column
// format.
//
// `timelineView` serves the dashboard, `timelineSince` serves reports, and `keyOfBar` finds the task behind a bar.

import type { TaskKey } from "@acme/protocol";
import {
  type Timeline as Answer,
  type BarKind,
  barKinds,
  type TimeSpent,
  timelinePartsPerResponse,
} from "@acme/protocol/dashboard";
import type { EngineState } from "../../engine/state.js";
import { functionIndexOf, type Timeline } from "./timeline.js";
import { type Bar, type BarPart, barKindCodes, writablePart } from "./timeline-bars.js";

type State = EngineState & { readonly timeline: Timeline };

/** Parts as raw buffers, which the sender encodes as base64. */
type Parts = readonly { index: number; length: number; memory: ArrayBuffer }[];

type PartLists = "parts" | "growing" | "running";

export type TimelineView = Omit<Answer, PartLists> & Readonly<Record<PartLists, Parts>>;

export interface TimelineQuery {
  /** The epoch of the previous response. */
  readonly epoch?: number | undefined;
  /** The first part to return. If the epoch has changed, the response starts at part 0. */
  readonly part?: number | undefined;
  /** The maximum number of parts. A page that draws no bars requests 0. */
  readonly most?: number | undefined;
}

export function timelineView(state: State, query: TimelineQuery = {}): TimelineView {
  const { bars, epoch } = state.timeline;
  const first = query.epoch === epoch ? (query.part ?? 0) : 0;
  const maxParts = Math.min(query.most ?? timelinePartsPerResponse, timelinePartsPerResponse);
  const parts = bars.parts.slice(first, first + maxParts);
  return {
    ...commonFields(state),
    parts: parts.map((part, i) => partView(part, first + i)),
    growing: packBars(bars.growing),
    spent: summarizeTimeSpent(state.timeline),
  };
}

/** Collects the bars that ended after a time, for a report. The caller may pause at each yield. */
export function* timelineSince(state: State, sinceMs: number): Generator<undefined, TimelineView> {
  const { timeline, settings } = state;
  const { bars } = timeline;
  if (sinceMs <= settings.startedMs) {
    const parts = bars.parts.map(partView);
    return {
      ...commonFields(state),
      parts,
      growing: packBars(bars.growing),
      spent: summarizeTimeSpent(timeline),
    };
  }
  const counts = timeline.counts.map(() => 0);
  const spentMs = timeline.counts.map(() => 0);
  const isSelected = (bar: Bar | undefined): bar is Bar => {
    if (bar === undefined || bar.stopMs <= sinceMs - settings.startedMs) return false;
    const slot = bar.function * barKinds.length + bar.kind;
    // Count the failed runs within a merged bar as failures.
    const failed = bar.kind === barKindCodes.compute ? bar.failed : 0;
    counts[slot] = (counts[slot] as number) + bar.count - failed;
    counts[slot + barKindCodes.failed] = (counts[slot + barKindCodes.failed] ?? 0) + failed;
    spentMs[slot] = (spentMs[slot] as number) + bar.busyMs;
    return true;
  };
  const parts: BarPart[] = [];
  for (const part of [...bars.parts]) {
    for (const bar of part.bars()) if (isSelected(bar)) writablePart(parts).addWithoutKey(bar);
    yield;
  }
  const growing = packBars(bars.growing.filter(isSelected));
  const spent = summarizeTimeSpent({ counts, spentMs });
  return { ...commonFields(state), parts: parts.map(partView), growing, spent };
}

/** Returns the response fields that do not depend on the requested parts. */
function commonFields(state: State): Omit<TimelineView, "parts" | "growing" | "spent"> {
  const { timeline, settings, nowMs } = state;
  const { bars, functions, lanes, submitters, epoch, leftOut } = timeline;
  return {
    epoch,
    startMs: settings.startedMs,
    resolutionMs: bars.resolutionMs,
    functions: [...functions.keys()],
    submitters: submitters.map((index) => (index < 0 ? null : index)),
    lanes,
    running: packBars(runningBars(timeline, nowMs - settings.startedMs)),
    leftOut,
  };
}

const partView = ({ length, columns }: BarPart, index: number): Parts[number] => ({
  index,
  length,
  memory: columns.memory,
});

function packBars(bars: Iterable<Bar | undefined>): Parts {
  const parts: BarPart[] = [];
  for (const bar of bars) if (bar !== undefined) writablePart(parts).addWithoutKey(bar);
  return parts.map(partView);
}

/** Yields bars for the running tasks, skipping any that have ended since the last heartbeat. */
function* runningBars(timeline: Timeline, untilMs: number): Generator<Bar> {
  for (const { address, running } of timeline.workers.values()) {
    for (const { lane, task, startMs } of running) {
      const { processing, group, key } = task;
      if (processing?.worker.address !== address) continue;
      const stopMs = Math.max(startMs, untilMs);
      const kind = processing.longRunning ? barKindCodes.waiting : barKindCodes.compute;
      const index = functionIndexOf(timeline, group.prefix.name);
      const span = { startMs, stopMs, busyMs: stopMs - startMs };
      yield { lane, ...span, function: index, kind, count: 0, failed: 0, key };
    }
  }
}

function summarizeTimeSpent({
  counts,
  spentMs,
}: Pick<Timeline, "counts" | "spentMs">): TimeSpent[] {
  return counts.flatMap((count, i) => {
    if (count === 0) return [];
    const kind = barKinds[i % barKinds.length] as BarKind;
    const index = Math.floor(i / barKinds.length);
    return [{ function: index, kind, count, ms: spentMs[i] as number }];
  });
}

/**
 * Identifies a bar that the user has selected in the task stream. A growing or running bar is named by a time
 * within it, since its lane may have newer bars than the page knows.
 */
export type BarQuery = { readonly epoch: number } & (
  | { readonly part: number; readonly bar: number }
  | { readonly lane: number; readonly atMs: number }
);

/** Returns a bar's task key, or null if the bar is merged or the epoch has changed. */
export function keyOfBar({ timeline }: State, query: BarQuery): TaskKey | null {
  if (query.epoch !== timeline.epoch) return null;
  const { parts, growing } = timeline.bars;
  if ("part" in query) return parts[query.part]?.keyAt(query.bar) || null;
  const { lane, atMs } = query;
  const latest = growing[lane];
  if (latest !== undefined && atMs <= latest.stopMs)
    return (atMs >= latest.startMs ? latest.key : keyInParts(parts, lane, atMs)) || null;
  const running = [...timeline.workers.values()].flatMap((worker) => worker.running);
  return running.find((one) => one.lane === lane && one.startMs <= atMs)?.task.key ?? null;
}

function keyInParts(parts: readonly BarPart[], lane: number, atMs: number): TaskKey | null {
  for (const part of parts.toReversed()) {
    const { columns } = part;
    for (let at = part.length - 1; at >= 0; at--) {
      const sinceStartMs = atMs - (columns.startMs[at] as number);
      if (columns.lane[at] !== lane || sinceStartMs < 0) continue;
      return sinceStartMs <= (columns.durationMs[at] as number) ? part.keyAt(at) : null;
    }
  }
  return null;
}
