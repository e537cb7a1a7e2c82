// The parts of the task stream that need no browser: what is kept of answers, rows, time, and pixels.
import {
  BarColumns,
  type BarKind,
  barKinds,
  type Timeline,
  type TimelineLane,
} from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { StreamBars } from "./bars.js";
import { Raster } from "./raster.js";
import { arrangeRows } from "./rows.js";
import { panView, recentView, visibleWindow, wholeRun, zoomView } from "./window.js";

interface TestBar {
  startMs: number;
  durationMs: number;
  lane?: number;
  function?: number;
  kind?: BarKind;
  count?: number;
  failed?: number;
}

function part(index: number, bars: TestBar[]) {
  const columns = new BarColumns();
  for (const [i, bar] of bars.entries()) {
    const { startMs, durationMs, lane = 0, kind = "compute", count = 1, failed = 0 } = bar;
    columns.startMs[i] = startMs;
    columns.durationMs[i] = durationMs;
    columns.busyMs[i] = durationMs;
    columns.lane[i] = lane;
    columns.function[i] = bar.function ?? 0;
    columns.kind[i] = barKinds.indexOf(kind);
    columns.count[i] = count;
    columns.failed[i] = failed;
  }
  const text = Buffer.from(columns.memory).toString("base64");
  return { index, length: bars.length, bars: text };
}

const answer = (rest: Partial<Timeline>): Timeline => ({
  ...{ epoch: 1, startMs: 0, resolutionMs: 1, functions: ["f", "g"], submitters: [], spent: [] },
  ...{
    lanes: [{ worker: "w", name: "w", thread: 0 }],
    parts: [],
    growing: [],
    running: [],
    leftOut: 0,
  },
  ...rest,
});

function barsOf(rest: Partial<Timeline>) {
  const bars = new StreamBars();
  bars.applyResponse(answer(rest));
  return bars;
}

it("keeps received parts, and requests the part that is still growing", async () => {
  const asked: unknown[] = [];
  const answers = [
    answer({ parts: [part(0, [{ startMs: 10, durationMs: 5 }])] }),
    answer({ running: [part(0, [{ startMs: 30, durationMs: 9, count: 0 }])] }),
    answer({ epoch: 2, parts: [part(0, [{ startMs: 10, durationMs: 40, count: 3 }])] }),
  ];
  const ask = async (query: unknown) => {
    asked.push(query);
    return answers.shift() as Timeline;
  };
  const bars = new StreamBars();
  await bars.update(ask);
  await bars.update(ask);
  expect(asked).toEqual([{}, { epoch: "1", part: "0" }]);
  expect([bars.firstMs, bars.lastMs]).toEqual([10, 39]);
  expect(bars.at(0, 12, 0)).toMatchObject({ query: { epoch: "1", part: "0", bar: "0" } });
  expect(bars.at(0, 31, 0)).toMatchObject({
    isRunning: true,
    query: { epoch: "1", lane: "0", at: "34.5" },
  });
  expect(bars.at(0, 25, 1)).toBeNull();
  await bars.update(ask);
  expect(bars.at(0, 12, 0)).toMatchObject({ count: 3, canOpen: false });
  expect(bars.lastMs).toBe(50);
});

it("gives each thread a row while there is room, then groups of workers", () => {
  const lanes = (workers: number) =>
    Array.from({ length: workers * 2 }, (_, i) => ({
      worker: `w${i >> 1}`,
      name: "w",
      thread: i % 2,
    }));
  const few = arrangeRows(lanes(8), 350);
  expect([few.rows.length, few.workersPerRow]).toEqual([16, 0]);
  const many = arrangeRows(lanes(800), 350);
  expect([many.rows.length, many.workersPerRow]).toEqual([50, 16]);
  expect(many.rows[0]).toMatchObject({ threads: 32, lane: -1 });
  expect(many.rowOfLane.at(-1)).toBe(49);
  expect(many.height).toBeLessThanOrEqual(350);
  expect(arrangeRows(lanes(800), 350, new Set(["w3"])).rows).toHaveLength(2);
});

it("follows the current time until the user pans away", () => {
  const run = { fromMs: 0, toMs: 3_600_000, recentMs: 3_500_000 };
  expect(visibleWindow(recentView, run)).toEqual({ fromMs: 3_500_000, toMs: 3_600_000 });
  expect(visibleWindow(wholeRun, run)).toEqual({ fromMs: 0, toMs: 3_600_000 });
  const closer = zoomView(wholeRun, 4, 1_800_000, run);
  expect(visibleWindow(closer, run)).toEqual({ fromMs: 1_350_000, toMs: 2_250_000 });
  const later = { ...run, toMs: 4_000_000 };
  expect(visibleWindow(closer, later)).toEqual(visibleWindow(closer, run));
  const back = panView(closer, 9_999_999, run);
  expect(visibleWindow(back, later).toMs).toBe(4_000_000);
  expect(zoomView(closer, 1 / 100, 0, run)).toBe(wholeRun);
});

it("finds where the latest work began", () => {
  const long = { startMs: 0, durationMs: 10_000 };
  const bars = barsOf({
    parts: [
      part(0, [long, { startMs: 200_000, durationMs: 5 }, { startMs: 220_000, durationMs: 5 }]),
    ],
  });
  expect(bars.recentMs).toBe(200_000);
});

const styles = {
  ...{ count: 3, functions: 2, ofKind: Int8Array.from(barKinds, (_, i) => (i === 0 ? -1 : 2)) },
  tiles: new Uint32Array(3 * 64).map((_, i) => 1 + Math.floor(i / 64)),
  functionStyle: (place: number) => place,
};

/** Looks by column, from above: 0 is nothing, 1 is `f`, 2 is `g`, 3 has failed. */
function paint(bars: StreamBars, lanes: TimelineLane[], width: number) {
  const rows = arrangeRows(lanes, 14);
  const frame = { rows, fromMs: 0, toMs: 100, width, scale: 1, across: 1 };
  const { pixels, mergedBars } = new Raster().paint(bars, styles, frame);
  const { height = 0 } = rows.rows[0] ?? {};
  const columns = Array.from({ length: width }, (_, x) =>
    Array.from({ length: height }, (_, y) => pixels[y * width + x]),
  );
  return { columns, joined: mergedBars, height };
}

it("draws sub-pixel bars by their share, and always draws failures", () => {
  const bars = barsOf({
    parts: [
      part(0, [
        { startMs: 0, durationMs: 5 },
        { startMs: 5, durationMs: 5, function: 1 },
        { startMs: 20, durationMs: 40 },
        { startMs: 80, durationMs: 0.01, kind: "failed", failed: 1 },
      ]),
    ],
  });
  const { columns, joined, height } = paint(bars, [{ worker: "w", name: "w", thread: 0 }], 10);
  const halfOf = (style: number) => columns[0]?.filter((one) => one === style).length ?? 0;
  expect(halfOf(1) + halfOf(2)).toBe(height);
  expect(Math.abs(halfOf(1) - halfOf(2))).toBeLessThanOrEqual(1);
  expect(columns[1]).toEqual(Array(height).fill(0));
  for (const column of columns.slice(2, 6)) expect(column).toEqual(Array(height).fill(1));
  expect(columns[8]).toEqual(Array(height).fill(3));
  expect(joined).toBe(3);
});

it("fills a grouped row by its share of busy threads", () => {
  const lanes = Array.from({ length: 12 }, (_, i) => ({ worker: `w${i}`, name: "w", thread: 0 }));
  const at = (lane: number) => ({ startMs: 0, durationMs: 100, lane });
  const { columns, height } = paint(
    barsOf({ lanes, parts: [part(0, [0, 1, 2].map(at))] }),
    lanes,
    4,
  );
  // Six workers have a row, and three of them work.
  for (const column of columns) {
    expect(column.filter((style) => style === 1)).toHaveLength(height / 2);
    expect(column.at(-1)).toBe(1);
  }
});
