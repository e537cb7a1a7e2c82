// What the report makes of odd values: NaN, missing inputs, very large integers, and filters as people type them.

import type { Cell, ResultsPage } from "@acme/protocol/dashboard";
import { expect, test } from "vitest";
import { colourRange } from "./colour-scale.js";
import { filterRows } from "./row-filter.js";
import { extremesOf, Run } from "./run.js";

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
  expect(extremesOf(run.column("loss"), run.rows)).toEqual([1, 3]);
  expect(extremesOf(run.column("big"), run.rows)).toEqual([0, 1]);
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

test("a missing input and an empty text can be told apart", () => {
  expect([0, 1].map((row) => run.inputsText(row))).toEqual(["reg = null", 'reg = ""']);
});

test.each([
  ["loss < 1", [1]],
  ["val loss>2", [2, 3]],
  ["loss ≥ 0.25 and reg = 0.5", [3]],
  ["reg != 0.5, done", [0, 1]],
  ["loss <", [0, 1, 2, 3]],
])("the filter %s", (text, rows) => {
  expect(filterRows(run, { text, status: "" })).toEqual(rows);
});
