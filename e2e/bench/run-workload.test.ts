// Benchmarked systems alternate. Disturbed and failed repetitions are repeated and reported.
import { expect, it } from "vitest";
import type { SystemName } from "./repetition.js";
import { takeTurns } from "./run-workload.js";

const wanted = (counts: Partial<Record<SystemName, number>>) =>
  new Map(Object.entries(counts) as [SystemName, number][]);

it("alternates the systems for the requested repetitions, and takes medians", async () => {
  const order: string[] = [];
  const { figures, notes } = await takeTurns(
    wanted({ acme: 2, before: 2, dask: 1 }),
    async (system) => ({ sample: { "time (s)": order.push(system) }, foreignShare: 0 }),
  );
  expect(order).toEqual(["acme", "before", "dask", "before", "acme"]);
  expect(figures["time (s)"]?.acme).toEqual({ median: 3, min: 1, max: 5, count: 2 });
  expect(notes).toEqual([]);
});

it("drops disturbed repetitions if enough others remain, and reports them otherwise", async () => {
  const shares = { acme: [0.9, 0], dask: [0.9, 0.9] } as Record<string, number[]>;
  const { figures, notes } = await takeTurns(wanted({ acme: 1, dask: 1 }), async (system) => {
    const foreignShare = shares[system]!.shift()!;
    return { sample: { "time (s)": 1 + foreignShare }, foreignShare };
  });
  expect(figures["time (s)"]).toMatchObject({ acme: { median: 1 }, dask: { count: 2 } });
  expect(notes).toEqual(["dask: other programs disturbed 2 of 2 repetitions"]);
});

it("reports a failure in one line", async () => {
  const fails = () => Promise.reject(new Error("it fell\n\nover a stone"));
  const result = await takeTurns(wanted({ dask: 1 }), fails, { repeatsDisturbed: false });
  expect(result).toMatchObject({ figures: {}, failures: ["dask: it fell | over a stone"] });
});
