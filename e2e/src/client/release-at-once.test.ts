// A future that is released right after it was given to a task, as `using` does: the task gets its
// value, and the value is freed afterwards.
import { Client, delayed, type Future, LocalCluster } from "@acme/client";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";

const inc = (x: number) => x + 1;
const add = (a: number, b: number) => a + b;

let cluster: LocalCluster;
let client: Client;

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1, logLevel: "error" });
  client = await Client.connect(cluster);
});

afterAll(async () => {
  await client?.close();
  await cluster?.close();
});

const held = async () => [...(await client.hasWhat()).values()].flat();
const freed = ({ key }: Future) =>
  vi.waitFor(async () => expect(await held()).not.toContain(key), 10_000);

const uses: Record<string, (x: Future<number>) => Future | undefined> = {
  submit: (x) => client.submit(inc, [x]),
  "a function that captures it": (x) => client.submit(() => Number(x) + 1, []),
  map: (x) => client.map(inc, [[x]])[0],
  "all calls of a map": (x) => client.map(add, [[1]], { args: [x] })[0],
  "a delayed call": (x) => client.compute(delayed(add)(0, delayed(inc)(x))),
  "a graph": (x) => client.compute({ y: [inc, x] }).y,
};

describe.each(Object.entries(uses))("a future released after being passed to %s", (_, use) => {
  test.each(["being packed", "done", "scattered"])("delivers its value if %s", async (when) => {
    const x = when === "scattered" ? (await client.scatter([2]))[0]! : client.submit(inc, [1]);
    if (when === "done") await x.wait();
    using y = use(x)!;
    x.release();
    expect(await y.result()).toBe(3);
    await freed(x);
  });
});

test("a loop keeps only its latest state", async () => {
  const states = [client.submit(inc, [0])];
  for (let i = 0; i < 200; i++) {
    using state = states[i]!;
    states.push(client.submit(inc, [state]));
    if (i % 7 === 0) await new Promise(setImmediate);
  }
  using last = states[200]!;
  expect(await last.result()).toBe(201);
  await vi.waitFor(async () => expect(await held()).toEqual([last.key]), 10_000);
});

test("only calls submitted before the release get the value, which is then freed", async () => {
  const x = client.submit(inc, [1]);
  await x.wait();
  const broken = client.submit((a: number, _: unknown) => a, [x, new WeakMap()]);
  const before = client.submit(inc, [x]);
  x.release();
  await expect(client.submit(inc, [x]).result()).rejects.toMatchObject({ code: "FUTURE_USE" });
  await expect(broken.result()).rejects.toThrow(/weak collection/);
  expect(await before.result()).toBe(3);
  await freed(x);
});
