// Accumulates the bars of the task stream from the scheduler's incremental responses, and looks them up by
// time and lane. A lane holds the bars of one worker thread, or a worker's transfers or waiting tasks.
// Finished bars arrive in numbered blocks called parts. Bars that can still change arrive anew in each
// response: "running" bars, and "growing" bars, into which further short runs may be merged.
import {
  BarColumns,
  barKinds,
  type Timeline,
  type TimelinePart,
  timelinePartsPerResponse,
} from "@acme/protocol/dashboard";
import type { Row, Rows } from "./rows.js";
import { maxRecentMs } from "./window.js";

/** A block of bars in columnar form, with the time range that they cover. */
export interface BarBlock {
  readonly columns: BarColumns;
  readonly length: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** Where these bars came from. `/task.json` identifies a bar by its index within a part, or else by its lane. */
  readonly source: { readonly part: number } | "growing" | "running";
}

/** One task run, or several consecutive short runs. */
export interface Bar {
  readonly lane: number;
  readonly startMs: number;
  readonly durationMs: number;
  readonly function: number;
  readonly kind: (typeof barKinds)[number];
  readonly count: number;
  readonly failed: number;
  readonly isRunning: boolean;
  /** Whether the bar is a single run, for which the scheduler can provide details. */
  readonly canOpen: boolean;
  /** The query that identifies the bar to `/task.json`. */
  readonly query: Readonly<Record<string, string>>;
}

type TimelineHeader = Pick<
  Timeline,
  "startMs" | "resolutionMs" | "functions" | "submitters" | "lanes" | "spent" | "leftOut"
>;

const longPauseSeconds = 30;

/** All bars received so far. feed.ts keeps one instance for the page, and calls `update` on it with each poll. */
export class StreamBars {
  header: TimelineHeader = {
    startMs: 0,
    resolutionMs: 1,
    leftOut: 0,
    functions: [],
    submitters: [],
    lanes: [],
    spent: [],
  };
  /** `firstMs` is the start of the first bar, and `lastMs` the end of the latest. */
  firstMs = 0;
  lastMs = 0;
  /** The start of the latest period of activity, ignoring short pauses. */
  recentMs = 0;
  /** Incremented with each response. */
  revision = 0;
  /** The scheduler's version of the parts. When it changes, all parts are replaced. −1 before the first response. */
  #epoch = -1;
  #parts: BarBlock[] = [];
  /** The growing and running bars, which each response replaces. */
  #liveBlocks: BarBlock[] = [];

  /** Whether more parts remain to be fetched. */
  isPart = false;

  /** Fetches the new bars. `fetchTimeline` must request `/timeline.json`. */
  async update(fetchTimeline: (query: Record<string, string>) => Promise<Timeline>): Promise<void> {
    const response = await fetchTimeline(this.#nextQuery());
    this.applyResponse(response);
    this.isPart = response.parts.length >= timelinePartsPerResponse;
  }

  applyResponse(response: Timeline): void {
    if (response.epoch !== this.#epoch) this.#parts = [];
    this.#epoch = response.epoch;
    this.header = response;
    for (const part of response.parts) {
      this.#parts[part.index] = decodeBlock(part, { part: part.index });
    }
    this.#liveBlocks = [
      ...response.growing.map((part) => decodeBlock(part, "growing")),
      ...response.running.map((part) => decodeBlock(part, "running")),
    ];
    this.revision += 1;
    const allBlocks = [...this.blocks()];
    this.lastMs = Math.max(0, ...allBlocks.map(({ toMs }) => toMs));
    this.firstMs = Math.min(this.lastMs, ...allBlocks.map(({ fromMs }) => fromMs));
    this.recentMs = this.#findActivityStart();
  }

  /** Finds the end of the last long pause, searching back second by second for up to `maxRecentMs`. */
  #findActivityStart(): number {
    const { lastMs, firstMs } = this;
    const beginMs = Math.max(firstMs, lastMs - maxRecentMs);
    const busy = new Uint8Array(Math.ceil((lastMs - beginMs) / 1000) + 1);
    for (const { columns, length } of this.blocks(beginMs)) {
      for (let i = 0; i < length; i++) {
        const from = ((columns.startMs[i] as number) - beginMs) / 1000;
        const to = from + (columns.durationMs[i] as number) / 1000;
        if (to >= 0) busy.fill(1, Math.max(0, Math.floor(from)), Math.floor(to) + 1);
      }
    }
    let earliestBusy = busy.length - 1;
    for (
      let second = earliestBusy;
      second >= 0 && earliestBusy - second < longPauseSeconds;
      second--
    ) {
      if (busy[second] === 1) earliestBusy = second;
    }
    return beginMs + earliestBusy * 1000;
  }

  /** Yields the blocks that overlap a time range. */
  *blocks(fromMs = Number.NEGATIVE_INFINITY, toMs = Number.POSITIVE_INFINITY): Generator<BarBlock> {
    for (const blockList of [this.#parts, this.#liveBlocks]) {
      for (const block of blockList) {
        if (block.length > 0 && block.toMs >= fromMs && block.fromMs <= toMs) yield block;
      }
    }
  }

  /** Returns each function's total run time in milliseconds, including failed runs. */
  runTimeByFunction(): Map<string, number> {
    const { functions, spent } = this.header;
    const sums = new Map<string, number>();
    for (const { function: index, kind, ms } of spent) {
      if (kind !== "compute" && kind !== "failed") continue;
      const name = functions[index] ?? "";
      sums.set(name, (sums.get(name) ?? 0) + ms);
    }
    return sums;
  }

  /** Returns, by worker address, how many threads are running each function. */
  runningByWorker(): Map<string, Map<string, number>> {
    const workers = new Map<string, Map<string, number>>();
    for (const { source, columns, length } of this.#liveBlocks) {
      if (source !== "running") continue;
      for (let i = 0; i < length; i++) {
        const address = this.header.lanes[columns.lane[i] as number]?.worker ?? "";
        const name = this.header.functions[columns.function[i] as number] ?? "";
        const functions = workers.get(address) ?? new Map<string, number>();
        workers.set(address, functions.set(name, (functions.get(name) ?? 0) + 1));
      }
    }
    return workers;
  }

  /** Returns a lane's bar at the given time, or the nearest bar within `slackMs`. */
  at(lane: number, ms: number, slackMs: number): Bar | null {
    let best: readonly [BarBlock, number] | null = null;
    let bestMs = slackMs;
    for (const block of this.blocks(ms - slackMs, ms + slackMs)) {
      const { columns, length } = block;
      for (let i = 0; i < length; i++) {
        if (columns.lane[i] !== lane) continue;
        const startMs = columns.startMs[i] as number;
        const distanceMs = Math.max(
          startMs - ms,
          ms - startMs - (columns.durationMs[i] as number),
          0,
        );
        if (distanceMs > bestMs) continue;
        bestMs = distanceMs;
        best = [block, i];
      }
    }
    return best === null ? null : this.#readBar(...best);
  }

  /** Counts the threads of a row that ran each function at the given time, highest count first. */
  busyAt({ rows, rowOfLane }: Rows, row: Row, ms: number): readonly (readonly [string, number])[] {
    const index = rows.indexOf(row);
    const threadCounts = new Map<string, number>();
    for (const { columns, length } of this.blocks(ms, ms)) {
      for (let i = 0; i < length; i++) {
        const sinceStartMs = ms - (columns.startMs[i] as number);
        if (sinceStartMs < 0 || sinceStartMs > (columns.durationMs[i] as number)) continue;
        if (rowOfLane[columns.lane[i] as number] !== index) continue;
        const name = this.header.functions[columns.function[i] as number] ?? "";
        threadCounts.set(name, (threadCounts.get(name) ?? 0) + 1);
      }
    }
    return [...threadCounts].sort(([, a], [, b]) => b - a);
  }

  #readBar({ columns, source }: BarBlock, i: number): Bar {
    const lane = columns.lane[i] as number;
    const middleMs = (columns.startMs[i] as number) + (columns.durationMs[i] as number) / 2;
    const index: Record<string, number> =
      typeof source === "string"
        ? { lane, at: Math.max(0, middleMs) }
        : { part: source.part, bar: i };
    const query = { epoch: String(this.#epoch) } as Record<string, string>;
    for (const [name, value] of Object.entries(index)) query[name] = String(value);
    return {
      lane,
      startMs: columns.startMs[i] as number,
      durationMs: columns.durationMs[i] as number,
      function: columns.function[i] as number,
      kind: barKinds[columns.kind[i] as number] ?? "compute",
      count: columns.count[i] as number,
      failed: columns.failed[i] as number,
      isRunning: source === "running",
      canOpen: (columns.count[i] as number) <= 1,
      query,
    };
  }

  /** Returns the query for the next update, which fetches the last part again unless it is full. */
  #nextQuery(): Record<string, string> {
    if (this.#epoch < 0) return {};
    const last = this.#parts.at(-1);
    const isFull = last !== undefined && last.length === BarColumns.capacity;
    const part = this.#parts.length - (last === undefined || isFull ? 0 : 1);
    return { epoch: String(this.#epoch), part: String(part) };
  }
}

function decodeBlock({ bars, length }: TimelinePart, source: BarBlock["source"]): BarBlock {
  const text = atob(bars);
  const bytes = new Uint8Array(BarColumns.bytes);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(i);
  const columns = new BarColumns(bytes.buffer);
  let fromMs = Number.POSITIVE_INFINITY;
  let toMs = 0;
  for (let i = 0; i < length; i++) {
    const startMs = columns.startMs[i] as number;
    if (startMs < fromMs) fromMs = startMs;
    const stopMs = startMs + (columns.durationMs[i] as number);
    if (stopMs > toMs) toMs = stopMs;
  }
  return { columns, length, fromMs, toMs, source };
}
