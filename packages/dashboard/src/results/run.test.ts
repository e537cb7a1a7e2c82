// What the report makes of odd values: NaN, missing inputs, very large integers, and filters as people type them.

import type { Cell, ResultsPage } from "@acme/protocol/dashboard";
import { expect, test } from "vitest";
import { colourRange } from "./charts/colour-scale.js";
import { toCsv } from "./csv-text.js";
import { filterRepetitions, filterRows } from "./filter/row-filter.js";
import { extremeRows, Run } from "./run.js";

const column = (name: string, role: string, values: Cell[]) => ({ name, role, values });
const run = new Run({
  columns: [
    column("call", "fixed", [0, 1, 2, 3]),
    column("reg", "input", [null, "", 0.5, 0.5]),
    column("loss", "result", ["NaN", 0.25, null, 2]),
    column("val loss", "result", [1, 2, 3, 4]),
    column(
      "big",
      "result",
      [0, 3, 2, 1].map((more) => String(2n ** 60n + BigInt(more))),
    ),
    column("status", "fixed", ["done", "done", "done", "done"]),
  ],
} as unknown as ResultsPage);

test("extremes skip NaN and missing values, and are exact for large integers", () => {
  expect(extremeRows(run.column("loss"), run.rows)).toEqual([1, 3]);
  expect(extremeRows(run.column("big"), run.rows)).toEqual([0, 1]);
});

test("colours ignore a diverged value, and are logarithmic over a wide range", () => {
  expect(colourRange([0.2, 0.3, 0.35, 0.4, 0.5, 4100])).toMatchObject({
    type: "linear",
    domain: [0.2, 0.5],
    isClipped: true,
  });
  expect(colourRange([1e-5, 1e-4, 1e-3, 0.01, 0.1, 1])).toMatchObject({
    type: "log",
    domain: [1e-5, 1],
  });
  expect(colourRange([0, 0, 0, 0, 0, 1]).domain).toEqual([0, 1]);
});

test("a missing input and an empty string are distinguishable", () => {
  expect([0, 1].map((row) => run.inputsText(row))).toEqual(["reg = null", 'reg = ""']);
});

test.each([
  ["loss < 1", [1]],
  ["val loss>2", [2, 3]],
  ["loss ≥ 0.25 and reg = 0.5", [3]],
  ["reg != 0.5, done", [0, 1]],
])("the filter %s selects the expected rows", (text, rows) => {
  expect(filterRows(run, { text, status: "" }).rows).toEqual(rows);
});

// These are the values of `numpy.logspace(-6, -1, 6)[:3]` and `numpy.logspace(-4, 0, 9)[2:5]`.
const logGrid = new Run({
  columns: [
    column("call", "fixed", [0, 1, 2]),
    column("decay", "input", [1e-6, 9.999999999999999e-6, 1e-4]),
    column("lr", "input", [0.001, 0.0031622776601683794, 0.01]),
    column("status", "fixed", ["done", "done", "done"]),
  ],
} as unknown as ResultsPage);

test.each([
  ["decay = 1e-5", [1]],
  ["decay != 1e-5", [0, 2]],
  ["decay >= 1e-5", [1, 2]],
  ["decay < 1e-5", [0]],
  ["lr = 0.00316228", [1]],
  ["lr = 0.0031622776601683794", [1]],
  ["lr > 0.00316227", [1, 2]],
])("the filter %s agrees with the rounded numbers in the table", (text, rows) => {
  expect(filterRows(logGrid, { text, status: "" }).rows).toEqual(rows);
});

const nearLimit = new Run({
  columns: [
    column("call", "fixed", [0, 1, 2]),
    column("p", "result", [0.049999999, 0.05, 0.050000001]),
    column("status", "fixed", ["done", "done", "done"]),
  ],
} as unknown as ResultsPage);

test.each([
  ["p < 0.05", [0]],
  ["p <= 0.05", [0, 1]],
  ["p = 0.05", [1]],
  ["p != 0.05", [0, 2]],
  ["p > 0.05", [2]],
])("the filter %s handles results that are all shown as 0.05", (text, rows) => {
  expect(filterRows(nearLimit, { text, status: "" }).rows).toEqual(rows);
});

test("the CSV of filtered rows has their unrounded results", () => {
  const rows = filterRows(nearLimit, { text: "p < 0.05", status: "" }).rows;
  expect(toCsv(nearLimit.columns, rows)).toBe("call,p,status\n0,0.049999999,done\n");
});

function meansAfter(text: string, callsPerSetting = 2) {
  const seeds = new Run({
    columns: [
      column("call", "fixed", [0, 1, 2, 3, 4, 5]),
      column("model", "input", ["svm", "svm", "lda", "lda", "knn", "knn"]),
      column("seed", "input", [0, 1, 0, 1, 0, 1]),
      column("loss", "result", [1, 9, 3, 5, 6, 8]),
      column("status", "fixed", Array(6).fill("done")),
    ],
    repetitions: {
      over: ["seed"],
      inputs: [column("model", "input", ["svm", "lda", "knn"])],
      calls: Array(3).fill(callsPerSetting),
      results: [{ name: "loss", means: [{ mean: 5 }, { mean: 4 }, { mean: 7 }] }],
    },
  } as unknown as ResultsPage);
  const kept = filterRepetitions(seeds, filterRows(seeds, { text, status: "" }).rows);
  return kept?.results[0]?.means
    .map(({ mean }, at) => [kept.inputs[0]?.values[at], mean])
    .join(" ");
}

test.each([
  ["", "svm,5 lda,4 knn,7"],
  ["model != svm", "lda,4 knn,7"],
  ["knn", "knn,7"],
  ["seed = 0", undefined],
  ["loss < 6", undefined],
  ["no such word", undefined],
])("the filter %j keeps the means %s", (text, means) => {
  expect(meansAfter(text)).toBe(means);
});

test("the means of a sampled table are shown only without a filter", () => {
  expect(meansAfter("", 50)).toBe("svm,5 lda,4 knn,7");
  expect(meansAfter("knn", 50)).toBeUndefined();
});
