// The table of a result: spreads, ratios in the right direction, and medians that can be read back.
import { expect, it } from "vitest";
import { format, medianIn, tableOf } from "./table.js";

const once = (median: number) => ({ median, min: median, max: median, count: 1 });

const table = tableOf({
  systems: ["acme", "before", "dask"],
  figures: {
    "speed (m/s)": {
      acme: { median: 3_000, min: 2_900, max: 3_100, count: 5 },
      before: once(2_000),
      dask: once(1_000),
    },
    "delay (ms)": { acme: once(4), dask: once(2) },
  },
});

it("has a row per figure, with spreads and acme's ratio to the peer", () => {
  expect(table.split("\n")).toEqual([
    "| figure      | acme                     | before    | dask      | × before | × dask |",
    "| ----------- | ------------------------ | --------- | --------- | -------- | ------ |",
    "| speed (m/s) | 3,000 [2,900..3,100] (5) | 2,000 (1) | 1,000 (1) | 1.5      | 3      |",
    "| delay (ms)  | 4 (1)                    |           | 2 (1)     |          | 0.5    |",
  ]);
});

it("parses its medians back, and returns none for unmeasured figures", () => {
  expect(medianIn(`Some text.\n\n${table}`, "speed (m/s)", "acme")).toBe(3_000);
  expect(medianIn(table, "delay (ms)", "dask")).toBe(2);
  expect(medianIn(table, "delay (ms)", "before")).toBeUndefined();
  expect(medianIn(table, "delay (ms)", "ray")).toBeUndefined();
  expect(medianIn(table, "weight (kg)", "acme")).toBeUndefined();
});

it("formats figures with at least three significant digits", () => {
  const texts = [0, 0.00123, 0.5, 9.876, 12.34, 1234.5].map(format);
  expect(texts).toEqual(["0", "0.00123", "0.5", "9.88", "12.3", "1,235"]);
});
