// Stores the bars of the dashboard's task stream in fixed-size chunks ("parts"), which are immutable once
// full. A bar shows one task run in a "lane", a row that usually stands for one worker thread. Short runs
// in a lane are merged, so that a history of any length fits. timeline.ts maps the lane and function
// numbers to names.
//
// `Bars.add` is the entry point. When there are too many parts, a `Compaction` rebuilds them at a coarser
// resolution.
import { ownKey, type TaskKey } from "@acme/protocol";
import { BarColumns, barKinds } from "@acme/protocol/dashboard";

export const barKindCodes = Object.fromEntries(
  barKinds.map((name, kind) => [name, kind]),
) as Readonly<Record<(typeof barKinds)[number], number>>;

/** One run, or several merged runs. Times are in milliseconds. */
export interface Bar {
  lane: number;
  startMs: number;
  stopMs: number;
  /** The time spent running, excluding gaps between merged runs. */
  busyMs: number;
  function: number;
  kind: number;
  count: number;
  failed: number;
  /** The task's key. Empty for merged runs, and for bars without a task. */
  key: TaskKey;
}

/** All columns of one part, and the keys of its bars. */
export class BarPart {
  readonly columns = new BarColumns();
  length = 0;
  /** Joined into one string when the part is full, to save memory. */
  #keys: TaskKey[] | { readonly text: string; readonly ends: Uint32Array } = [];

  add(bar: Bar): void {
    const keys = this.#keys as TaskKey[];
    keys.push(bar.key);
    this.addWithoutKey(bar);
    if (this.length < BarColumns.capacity) return;
    let end = 0;
    const ends = Uint32Array.from(keys, (key) => {
      end += key.length;
      return end;
    });
    this.#keys = { text: keys.join(""), ends };
  }

  /** Appends a bar without its key, for parts that are only displayed. */
  addWithoutKey(bar: Bar): void {
    const { columns, length: at } = this;
    columns.lane[at] = bar.lane;
    columns.startMs[at] = bar.startMs;
    columns.durationMs[at] = bar.stopMs - bar.startMs;
    columns.busyMs[at] = bar.busyMs;
    columns.function[at] = bar.function;
    columns.kind[at] = bar.kind;
    columns.count[at] = bar.count;
    columns.failed[at] = bar.failed;
    this.length += 1;
  }

  /** Returns a bar's key, or an empty string if it has none. */
  keyAt(bar: number): TaskKey {
    const keys = this.#keys;
    if (Array.isArray(keys)) return keys[bar] ?? ("" as TaskKey);
    return keys.text.slice(keys.ends[bar - 1] ?? 0, keys.ends[bar] ?? 0) as TaskKey;
  }

  /** Yields each bar as a new object. */
  *bars(): Generator<Bar> {
    const { columns, length } = this;
    for (let at = 0; at < length; at++) {
      const startMs = columns.startMs[at] as number;
      yield {
        lane: columns.lane[at] as number,
        startMs,
        stopMs: startMs + (columns.durationMs[at] as number),
        busyMs: columns.busyMs[at] as number,
        function: columns.function[at] as number,
        kind: columns.kind[at] as number,
        count: columns.count[at] as number,
        failed: columns.failed[at] as number,
        key: this.keyAt(at),
      };
    }
  }
}

/** All bars at one resolution. Runs and gaps shorter than `resolutionMs` may be merged. */
export class Bars {
  readonly resolutionMs: number;
  /** Only the last part can be incomplete. */
  readonly parts: BarPart[] = [];
  /** The latest bar of each lane, which may still grow. Indexed by lane. */
  readonly growing: (Bar | undefined)[] = [];

  constructor(resolutionMs: number) {
    this.resolutionMs = resolutionMs;
  }

  /** Adds a bar, and takes ownership of the object. A lane's bars must be added in time order. */
  add(bar: Bar): void {
    const last = this.growing[bar.lane];
    if (last !== undefined && this.#shouldMerge(last, bar)) {
      mergeInto(last, bar);
      return;
    }
    if (last !== undefined) writablePart(this.parts).add(last);
    // Copy the key, which may be a slice that retains a whole message.
    if (bar.key !== "") bar.key = ownKey(bar.key);
    this.growing[bar.lane] = bar;
  }

  /**
   * Checks whether two bars should be merged. Long runs never are. Short runs of different functions are
   * merged only if they fit within `resolutionMs` together, so a lane has just a few bars per interval of
   * that length.
   */
  #shouldMerge(last: Bar, next: Bar): boolean {
    const { resolutionMs } = this;
    if (next.startMs - last.stopMs >= resolutionMs) return false;
    if (next.busyMs >= resolutionMs * next.count) return false;
    if (last.busyMs >= resolutionMs * last.count) return false;
    return isMergeable(last, next) || next.stopMs - last.startMs < resolutionMs;
  }
}

/** Returns the last part, after appending a new one if it was full. */
export function writablePart(parts: BarPart[]): BarPart {
  const last = parts.at(-1);
  if (last === undefined || last.length === BarColumns.capacity) parts.push(new BarPart());
  return parts.at(-1) as BarPart;
}

/** Failed and successful runs can be merged, because the bar keeps a count of failures. */
const isMergeable = (a: Bar, b: Bar): boolean =>
  a.function === b.function &&
  (a.kind === b.kind || (a.kind <= barKindCodes.failed && b.kind <= barKindCodes.failed));

function mergeInto(last: Bar, next: Bar): void {
  if (next.busyMs > last.busyMs) last.function = next.function;
  last.count += next.count;
  last.failed += next.failed;
  last.kind = mergedKind(last, next);
  last.busyMs += next.busyMs;
  if (next.stopMs > last.stopMs) last.stopMs = next.stopMs;
  last.key = "" as TaskKey;
}

/** Returns a merged bar's kind, which is "failed" only if all its runs failed. */
function mergedKind(last: Bar, next: Bar): number {
  const kind = next.busyMs > last.busyMs ? next.kind : last.kind;
  if (kind > barKindCodes.failed) return kind;
  return last.failed === last.count ? barKindCodes.failed : barKindCodes.compute;
}

/**
 * Returns the next resolution, doubling it until it exceeds the median run time. With a finer resolution,
 * half of the bars could not be merged, and too little space would be freed.
 */
export function nextResolutionMs({ parts, resolutionMs }: Bars): number {
  const sample = parts.flatMap(({ columns: { busyMs, count } }) => {
    return sampleOffsets.map((at) => (busyMs[at] as number) / (count[at] as number));
  });
  const medianMs = sample.sort((a, b) => a - b)[sample.length >> 1] ?? 0;
  let nextMs = 2 * resolutionMs;
  while (nextMs <= medianMs) nextMs *= 2;
  return nextMs;
}

/** The positions at which each part is sampled. */
const sampleOffsets = Array.from({ length: 8 }, (_, i) => (i * BarColumns.capacity) / 8);

/** Rebuilds bars at a coarser resolution, a few parts at a time, while the source keeps growing. */
export class Compaction {
  readonly from: Bars;
  readonly to: Bars;
  /** Each lane's new index, or −1 if it is dropped. Null if all lanes are kept. */
  readonly lanes: Int32Array | null;
  /** The number of runs in dropped lanes. */
  leftOut = 0;
  #nextPart = 0;

  constructor(from: Bars, resolutionMs: number, lanes: Int32Array | null) {
    this.from = from;
    this.to = new Bars(resolutionMs);
    this.lanes = lanes;
  }

  /** Processes up to `maxParts` parts. Returns true when done, after which the source must not change. */
  advance(maxParts: number): boolean {
    const { parts: allParts, growing } = this.from;
    const fullCount = allParts.length - (allParts.at(-1)?.length === BarColumns.capacity ? 0 : 1);
    const end = Math.min(fullCount, this.#nextPart + maxParts);
    for (; this.#nextPart < end; this.#nextPart++)
      this.#addBars((allParts[this.#nextPart] as BarPart).bars());
    if (this.#nextPart < fullCount) return false;
    this.#addBars(allParts[fullCount]?.bars() ?? []);
    this.#addBars(growing);
    return true;
  }

  #addBars(bars: Iterable<Bar | undefined>): void {
    for (const bar of bars) {
      if (bar === undefined) continue;
      if (this.lanes !== null) bar.lane = this.lanes[bar.lane] as number;
      if (bar.lane >= 0) this.to.add(bar);
      else this.leftOut += bar.count;
    }
  }
}
