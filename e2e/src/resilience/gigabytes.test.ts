// The other ways of much-data.test.ts to hand a worker more data than its memory holds, and the
// largest arguments and lists.
import { totalmem } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, grid, LocalCluster, ParallelMap } from "@acme/client";
import { expect, it } from "vitest";
import { skipWithReason } from "../skip-with-reason.js";
import { dataOf, expectRounds, MB, one, quietly, rounds, upTo } from "./rounds.js";

const last = (data: Uint8Array) => data.at(-1);

const ways: Record<string, (client: Client, data: Uint8Array) => Promise<unknown>> = {
  "an argument that calls share": async (client, data) => {
    const at = (i: number, shared: Uint8Array) => shared[i];
    return (await client.gather(client.map(at, [[0, 1]], { args: [data] })))[1];
  },
  "a captured variable": async (client, data) => {
    const map = new ParallelMap((i: number) => data[i], [0, 1]);
    return (await map.compute({ client, ...quietly }))[1];
  },
  "a captured future": async (client, data) => {
    const future = await client.scatter(data);
    const reading = client.submit(() => last(future as unknown as Uint8Array), []);
    return reading.result().finally(() => future.release());
  },
  "what a class has captured": (client, data) => {
    class Model {
      predict() {
        return last(data);
      }
    }
    return client.submit(() => new Model().predict(), []).result();
  },
};

it.each(Object.entries(ways))("runs a loop with new data in each round as %s", (_, round) =>
  expectRounds(async (client) => {
    const results: unknown[] = [];
    for (const i of rounds) results.push(await round(client, dataOf(i)));
    return results;
  }),
);

/** Calls before those of the rounds, from which a map learns that all is quick and small. */
const early = 3_000;

const largeResults: Record<string, (round: number) => Uint8Array | string> = {
  arrays: dataOf,
  texts: (round) => String.fromCharCode(round).repeat(3 * MB),
};

it.each(Object.entries(largeResults))("runs a map whose results become large %s", (_, make) =>
  expectRounds(async (client) => {
    const map = new ParallelMap(
      (i: number) => (i < early ? "" : make(i - early)),
      upTo(early + 100),
    );
    const values = await map.compute({ client, ...quietly });
    return values.slice(early).map((value) => last(Buffer.from(value)));
  }),
);

it("sweeps over large texts without a copy for every call at once", async () => {
  // A local map sends four tasks for each slot, which here would exceed its limit on bytes.
  await using cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 12 });
  await using client = await Client.connect(cluster);
  const genomes = ["a", "c"].map((base) => base.repeat(10 * MB));
  const map = new ParallelMap(
    (text: string, i: number) => sleep(1_000, text[i]),
    grid(genomes, upTo(40)),
  );
  let tasks = 0;
  const bases: unknown[] = [];
  for await (const call of map.run({ client, ...quietly })) {
    if (call.status === "done") bases[call.index] = call.value;
    tasks = Math.max(tasks, (await client.whoHas()).size);
  }
  expect(bases.join("")).toBe("a".repeat(40) + "c".repeat(40));
  expect(tasks).toBeGreaterThan(10);
  expect(tasks).toBeLessThan(40);
});

it("runs tasks that each have a future and a large argument", () =>
  expectRounds((client) => {
    const pauses = client.map((i: number) => 20 + (i % 2), [rounds]);
    const slowly = (ms: number, data: Uint8Array) => sleep(ms, last(data));
    return client.gather(client.map(slowly, [pauses, rounds.map(dataOf)]));
  }));

it("sends a long list in parts, with values that several parts share", () =>
  expectRounds(async (client) => {
    const list = rounds.map(dataOf).flatMap((data, i) => (i < 10 ? [data, data] : [data]));
    const futures = await client.scatter(list, { hash: true });
    return [...new Set(await client.gather(client.map(last, [futures])))];
  }));

it("keeps no part of a list whose scatter is aborted", async () => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const held = async () => [...(await client.hasWhat()).values()].flat().length;
  const stop = new AbortController();
  const scattering = client.scatter(rounds.map(dataOf), { signal: stop.signal });
  await expect.poll(held, { interval: 5 }).toBeGreaterThan(10);
  stop.abort(new Error("enough"));
  await expect(scattering).rejects.toThrow("enough");
  await expect.poll(held).toBe(0);
});

it("keeps its connections while more than a gigabyte of arguments waits in them", async (context) => {
  if (totalmem() < 8_000 * MB) skipWithReason(context, "it needs 8 GB of memory");
  const warnings: string[] = [];
  const onLog = ({ message }: { message: string }) => void warnings.push(message);
  const large = { ...one, threadsPerWorker: 2, memoryLimit: "20 GB" };
  await using cluster = await LocalCluster.start({ ...large, logLevel: "warn", onLog });
  await using client = await Client.connect(cluster);
  await client.waitForWorkers(1);
  const { connectionChanges } = client.session;
  const others = await client.scatter(upTo(10_000));
  let isDone = false;
  const result = client
    .submit(last, [new Uint8Array(1_300 * MB).fill(7)])
    .result()
    .finally(() => {
      isDone = true;
    });
  // A queue is looked at when the next message joins it, and a release goes through both.
  for (; !isDone; await sleep(10)) others.pop()?.release();
  expect(await result).toBe(7);
  expect(client.session.connectionChanges).toBe(connectionChanges);
  expect(warnings.filter((text) => text.includes("queuedBytes"))).toEqual([]);
});

it("copies an array that a loop submits only when it has changed, and each task may write to it", async () => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const data = dataOf(0);
  const takeLast = (own: Uint8Array) => own[own.length - 1]!++;
  const before = process.memoryUsage().arrayBuffers;
  const futures = rounds.map((i) => {
    if (i === 50) data[data.length - 1] = 9;
    return client.submit(takeLast, [data], { pure: false });
  });
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(5 * data.length);
  data.fill(7);
  expect(await client.gather(futures)).toEqual(rounds.map((i) => (i < 50 ? 0 : 9)));
});

it("scatters more values than a call can have arguments", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1 });
  await using client = await Client.connect(cluster);
  const futures = await client.scatter(upTo(150_000));
  expect(await futures.at(-1)!.result()).toBe(149_999);
});

it("large functions keep their captured state when their calls alternate", async () => {
  await using cluster = await LocalCluster.start({ ...one, memoryLimit: "4 GB" });
  await using client = await Client.connect(cluster);
  const counters = upTo(4).map((i) => {
    const data = dataOf(i);
    return () => ++data[0]!;
  });
  const counts: number[] = [];
  for (const count of [...counters, ...counters])
    counts.push(await client.submit(count, [], { pure: false }).result());
  expect(counts).toEqual([1, 2, 3, 4, 2, 3, 4, 5]);
});
