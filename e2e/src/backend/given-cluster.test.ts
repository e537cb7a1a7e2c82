// Backends on a cluster that the program passes in, as it does on Spark.
import { existsSync, readdirSync, writeFileSync } from "node:fs";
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

it("keeps a map's broadcast value if the program replaces it before collecting", async () => {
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

it("reruns a failed map each time it is collected or mapped over", async () => {
  await using backend = await openBackend({ spark: cluster });
  const mended = join(temporaryFolder(), "mended");
  const simulate = (x: number) => {
    if (x === 2 && !existsSync(mended)) throw new RangeError("diverged");
    return x;
  };
  const simulated = backend.map(simulate, backend.parallelize([1, 2, 3]));
  const doubled = backend.map((x) => 2 * x, simulated);
  for (const data of [simulated, simulated, doubled, doubled]) {
    await expect(backend.collect(data)).rejects.toThrow(new RangeError("diverged"));
  }
  writeFileSync(mended, "");
  expect(await backend.collect(doubled)).toEqual([2, 4, 6]);
  expect(await backend.collect(simulated)).toEqual([1, 2, 3]);
});

it("keeps a default in the place of the context, or asks what the parameter is for", async () => {
  await using backend = await openBackend({ spark: cluster });
  const noisy = (x: number, sigma: unknown = 1) => [x, sigma];
  const scaled = (by: number, x: number, settings: unknown = {}) => [by, x, settings];
  const harmless = [
    (x: number, { seed } = { seed: 0 }) => x + seed,
    (x: number, context: unknown = null) => [x, context],
    (x: number, _call: unknown, sigma = 1) => x * sigma,
    Math.sqrt,
  ];
  const mapped = (model: (x: number, context: never) => unknown) =>
    backend.map<number, unknown>(model as never, backend.parallelize([2]));
  for (const model of harmless) mapped(model);
  expect(await backend.collect(mapped(noisy))).toEqual([[2, 1]]);
  expect(() => mapped(scaled.bind(null, 2))).toThrow('to bound scaled as "settings"');
  expect(await backend.collect(mapped((x) => scaled(3, x)))).toEqual([[3, 2, {}]]);
});
