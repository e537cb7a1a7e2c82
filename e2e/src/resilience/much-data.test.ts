// Goal: a program may hand a worker more data than its memory holds, bit by bit, whichever way it takes.
// Method: twice the limit of a real worker; it must give right results and stay the same process.
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster, ParallelMap } from "@acme/client";
import { expect, it } from "vitest";

const MB = 1_000_000;
const one = {
  nWorkers: 1,
  threadsPerWorker: 1,
  memoryLimit: 300 * MB,
  logLevel: "silent",
} as const;
const upTo = (length: number) => Array.from({ length }, (_, i) => i);
const rounds = upTo(100);
const dataOf = (round: number) => new Uint8Array(6 * MB).fill(round);
const last = (data: Uint8Array) => data.at(-1);

async function expectRounds(
  program: (client: Client) => Promise<unknown[]>,
  directToWorkers = true,
): Promise<void> {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster, { directToWorkers });
  await client.waitForWorkers(1);
  const { workerPids } = cluster;
  expect(await program(client)).toEqual(rounds);
  expect(cluster.workerPids).toEqual(workerPids);
}

const ways: Record<string, (client: Client, data: Uint8Array) => Promise<unknown>> = {
  "an argument that calls share": async (client, data) => {
    const at = (i: number, shared: Uint8Array) => shared[i];
    return (await client.gather(client.map(at, [[0, 1]], { args: [data] })))[1];
  },
  "a captured variable": async (client, data) => {
    const map = new ParallelMap((i: number) => data[i], [0, 1]);
    return (await map.compute({ client, output: "memory", verbose: false, progress: false }))[1];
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

it("runs tasks that each have a future and a large argument", () =>
  expectRounds((client) => {
    const pauses = client.map((i: number) => 20 + (i % 2), [rounds]);
    const slowly = (ms: number, data: Uint8Array) => sleep(ms, last(data));
    return client.gather(client.map(slowly, [pauses, rounds.map(dataOf)]));
  }));

it.each([true, false])("takes many scatters at once; directToWorkers: %s", (isDirect) =>
  expectRounds(async (client) => {
    const futures = await Promise.all(rounds.map((i) => client.scatter(dataOf(i))));
    return client.gather(client.map(last, [futures]));
  }, isDirect),
);

it("takes a long list in parts, with values that are in several of them", () =>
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

it("scatters more values than a call can have arguments", async () => {
  await using cluster = await LocalCluster.start({ nWorkers: 1 });
  await using client = await Client.connect(cluster);
  const futures = await client.scatter(upTo(150_000));
  expect(await futures.at(-1)!.result()).toBe(149_999);
});

it("keeps what large functions have counted while their calls take turns", async () => {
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
