// The means of repeated settings. The expected intervals are those of `scipy.stats.t.interval`.
import type { Cell } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { PageTable } from "./page-table.js";
import { summarizeRepetitions } from "./repetitions.js";

const summaryOf = (inputs: Record<string, Cell[]>, loss: Cell[]) =>
  summarizeRepetitions(
    new PageTable([
      { name: "call", role: "fixed", values: [...loss.keys()] },
      ...Object.entries(inputs).map(([name, values]) => ({ name, role: "input" as const, values })),
      { name: "loss", role: "result", values: loss },
    ]),
  );

it("averages each setting over its seeds, and counts the calls that have a value", () => {
  const summary = summaryOf({ model: [..."bbbaaa"], seed: [0, 1, 2, 0, 1, 2] }, [
    1,
    2,
    6,
    null,
    "NaN",
    5,
  ]);
  expect(summary).toMatchObject({
    over: ["seed"],
    inputs: [{ values: ["b", "a"] }],
    calls: [3, 3],
  });
  expect(summary?.results[0]?.means).toEqual([
    { mean: 3, margin: expect.closeTo(6.5724, 3), count: 3 },
    { mean: 5, margin: null, count: 1, leftOut: { empty: 1, nan: 1 } },
  ]);
});

it("treats calls with equal inputs as repetitions", () => {
  expect(summaryOf({}, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9])?.results[0]?.means[0]?.margin).toBeCloseTo(
    2.1659,
    3,
  );
});

it.each([{ seed: [0.5, 1] }, { seeds: [0, 1] }, { seed: [0, 1], rate: [3, 4] }])(
  "finds no repetitions in %j",
  (inputs) => {
    expect(summaryOf(inputs, [1, 2])).toBeUndefined();
  },
);
