// Backends on a cluster that the program has, as those of Spark are given.
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type BroadcastValue, openBackend } from "@acme/acme";
import { LocalCluster } from "@acme/client";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { afterAll, expect, it } from "vitest";
import { temporaryFolder } from "../map/fixtures/map-site.js";

const cluster = await LocalCluster.start({ nWorkers: 3 });
afterAll(() => cluster.close());

// One after the other on one cluster, which each backend has to leave open.
it.for([
  { ofBackend: 2, ofList: undefined, size: 2, atATime: 2 },
  { ofBackend: 2, ofList: 1, size: 2, atATime: 1 },
  { ofBackend: undefined, ofList: 3, size: 3, atATime: 3 },
])(
  "computes $atATime items at a time with a parallelism of $ofBackend, and $ofList for the list",
  async ({ ofBackend, ofList, size, atATime }) => {
    const begun = temporaryFolder();
    const untilMs = Date.now() + 20_000;
    // The first calls wait for each other: on a busy machine one worker may else do all before another begins.
    const busy = async (item: number) => {
      const from = Date.now();
      writeFileSync(join(begun, `${item}`), "");
      while (readdirSync(begun).length < atATime && Date.now() < untilMs) await sleep(5);
      await sleep(30);
      return { from, to: Date.now() };
    };
    await using backend = await openBackend({ spark: cluster, parallelism: ofBackend });
    expect(backend.size).toBe(size);
    const data = backend.parallelize(Array(24).keys(), { parallelism: ofList });
    const calls = await backend.collect(backend.map(busy, data));
    expect(calls).toHaveLength(24);
    const running = ({ from }: { from: number }) =>
      calls.filter((other) => other.from <= from && from < other.to).length;
    expect(Math.max(...calls.map(running))).toBe(atATime);
  },
);

it("keeps a broadcast value for a map, although the program has replaced it before it collects", async () => {
  await using backend = await openBackend({ spark: cluster });
  const model: { weight?: BroadcastValue<number> } = {};
  const maps = [];
  for (const weight of [1, 10, 100]) {
    model.weight = await backend.broadcast(weight);
    maps.push(backend.map((x) => x * model.weight!.value(), backend.parallelize([1, 2])));
  }
  await sleep(10);
  garbageCollector()();
  await sleep(500);
  const results = await Promise.all(maps.map((map) => backend.collect(map)));
  expect(results.flat()).toEqual([1, 2, 10, 20, 100, 200]);
});
