// When a call that continues from its checkpoints starts again, and when it is warned.
import { expect, test } from "vitest";
import { startLimits } from "../../limits.js";
import {
  isOver,
  missedResult,
  openSeries,
  refusalOf,
  type StartRecord,
  totalMs,
  warningAtMs,
} from "./start-rules.js";

const hourMs = 3_600_000;
const jobTime = { limitMs: hourMs, endMs: hourMs };

/** By default an observed start that had a whole job of an hour. */
const start = (found: string, fields: Partial<StartRecord> = {}): StartRecord => ({
  ...{ revision: 0, startMs: 10_000, aliveMs: hourMs, host: "node1", pid: 1, jobTime },
  ...{ found, written: [], isObserved: true },
  ...fields,
});

test("a call goes on while its files change, and fails after two whole jobs without a change", () => {
  expect(refusalOf([], "a")).toBeUndefined();
  expect(refusalOf([start("a")], "a")).toBeUndefined();
  expect(refusalOf([start("a"), start("a")], "b")).toBeUndefined();
  expect(refusalOf([start("a"), start("a"), start("b")], "b")).toBeUndefined();
  expect(refusalOf([start("a"), start("a")], "a")).toBe("no-progress");
  expect(refusalOf([start("a"), start("b"), start("b")], "b")).toBe("no-progress");
});

test("a start that ends on the warning had a whole job", () => {
  const warned = start("a", { aliveMs: warningAtMs(0, jobTime) });
  expect(refusalOf([warned, warned], "a")).toBe("no-progress");
});

test.for([
  ["was preempted", { aliveMs: hourMs / 2 }],
  ["began late", { startMs: hourMs / 2 }],
  ["was not observed", { isObserved: false }],
  ["had no known limit", { jobTime: undefined }],
] as const)("a start that %s says nothing about progress", ([, fields]) => {
  const unknown = start("a", fields);
  expect(refusalOf([start("a"), unknown, unknown], "a")).toBeUndefined();
  expect(refusalOf([start("a"), unknown, start("a")], "a")).toBe("no-progress");
});

test("the limit on all starts ends a call that changes its files for ever", () => {
  const series = Array.from({ length: startLimits.starts }, (_, at) => start(`${at}`));
  expect(refusalOf(series.slice(1), "new")).toBeUndefined();
  expect(refusalOf(series, "new")).toBe("too-many");
});

test("an outcome and an update each begin a new series", () => {
  const [stopped, finished] = [start("a", { end: "stopped" }), start("b", { end: "finished" })];
  expect(openSeries([stopped, finished], 0)).toEqual([]);
  expect(openSeries([finished, stopped, start("c")], 0)).toHaveLength(2);
  expect(openSeries([stopped], 1)).toEqual([]);
  expect(totalMs([stopped, finished])).toBe(2 * (hourMs - 10_000));
});

test("a result counts as missed only if it is younger than the plan", () => {
  const starts = [start("a"), start("b", { end: "finished", result: "stored" })];
  expect(missedResult(starts, { revision: 0, lookedMs: hourMs - 1 })).toBe("stored");
  expect(missedResult(starts, { revision: 0, lookedMs: hourMs + 1 })).toBeUndefined();
  expect(missedResult(starts, { revision: 1, lookedMs: 0 })).toBeUndefined();
});

test("the warning leaves time to save, and time to work", () => {
  expect(warningAtMs(0, jobTime)).toBe(hourMs - 120_000);
  expect(warningAtMs(0, { limitMs: 60_000, endMs: 60_000 })).toBe(45_000);
  expect(warningAtMs(hourMs - 100_000, jobTime)).toBe(hourMs - 50_000);
});

test.for([
  ["TIMEOUT", 0, true],
  ["PREEMPTED", 0, true],
  ["RUNNING", 30_000, false],
  ["COMPLETING", 30_000, false],
  ["NODE_FAIL", 30_000, false],
  ["NODE_FAIL", 70_000, true],
  [undefined, 30_000, false],
  [undefined, 70_000, true],
  ["SUSPENDED", hourMs, false],
] as const)("in a job that is %s, after %i ms of silence, a start is over: %s", (row) => {
  const [jobState, silentMs, expected] = row;
  expect(isOver({ jobState, silentMs, isOnThisHost: false, graceMs: 5_000 })).toBe(expected);
});
