// Futures that a program drops without `release()` free their values, even if the program creates
// too little garbage to trigger V8's collector. No task is lost as a result.
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster } from "@acme/client";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";

const bytes = 32 * 2 ** 20;
const rounds = 16;
const shape = { nWorkers: 1, threadsPerWorker: 2, memoryLimit: "4 GB" };
const valuesOn = async (client: Client) => [...(await client.hasWhat()).values()].flat().length;

/** Well before V8 collects in a program that is idle. */
const expectFewValues = (client: Client) =>
  expect.poll(() => valuesOn(client), { timeout: 5_000 }).toBeLessThan(10);

it("frees the earlier states of a loop, and lets a dropped task finish", async () => {
  using folder = new TestFolder();
  await using cluster = await LocalCluster.start(shape);
  await using client = await Client.connect(cluster);
  const [go, saved] = [folder.file("go"), folder.file("saved")];
  const gate = client.submit(async () => {
    while (!existsSync(go)) await sleep(20);
  }, []);
  const step = (state: Uint8Array) => state.fill(state[0]! + 1);
  let state = client.submit(() => new Uint8Array(bytes), []);
  await state.wait();
  await client.submit((_) => writeFileSync(saved, ""), [gate]).submitted();
  for (let round = 0; round < rounds; round++) {
    state = client.submit(step, [state]) as typeof state;
    await state.wait();
    await expectFewValues(client);
  }
  expect((await state.result()).at(-1)).toBe(rounds);
  writeFileSync(go, "");
  await expect.poll(() => existsSync(saved)).toBe(true);
});

it("frees what a loop scatters", async () => {
  await using cluster = await LocalCluster.start(shape);
  await using client = await Client.connect(cluster);
  const weights = new Uint8Array(bytes);
  for (let round = 0; round < rounds; round++) {
    await client.scatter(weights.fill(round));
    await expectFewValues(client);
  }
});

it("dropping a closed client's futures frees their memory in one collection", async () => {
  await using cluster = await LocalCluster.start(shape);
  const liveBytes = () => {
    garbageCollector()();
    return process.memoryUsage().heapUsed;
  };
  let futures: unknown;
  const work = async () => {
    await using client = await Client.connect(cluster);
    futures = client.map((x: number) => x, [Array(20_000).fill(1)]);
    await client.gather(futures);
  };
  await work();
  await sleep(100);
  const before = liveBytes();
  futures = undefined;
  // The handles alone are 32 bytes each.
  expect((before - liveBytes()) / 20_000).toBeGreaterThan(300);
});

// In a process of its own, since the size of the heap decides too.
it.each(["maps", "graphs", "cancelled maps"])("frees the tasks of a loop of %s", async (kind) => {
  const program = `${import.meta.dirname}/fixtures/drops-futures.mjs`;
  const mostRounds = Number((await execa(process.execPath, [program, kind])).stdout);
  expect(mostRounds).toBeGreaterThan(0);
  expect(mostRounds).toBeLessThan(26);
});
