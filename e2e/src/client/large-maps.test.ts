// Large maps, and what programs do just after they have submitted one.
import { setImmediate as nextTurn } from "node:timers/promises";
import { Client, fireAndForget, LocalCluster, wait } from "@acme/client";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { itInSoak } from "../soak-mode.js";

const numbers = Array.from({ length: 20_000 }, (_, i) => i);
const double = (x: number) => 2 * x;

let cluster: LocalCluster;

beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1, logLevel: "error" });
});

afterAll(() => cluster?.close());

/** A client whose worker has loaded `double`, so that a map of it is packed at once. */
async function connect(options = {}) {
  const client = await Client.connect(cluster, options);
  await client.submit(double, [0]).result();
  return client;
}

const twoTurns = () => nextTurn().then(() => nextTurn());

itInSoak("calls with identical content share one task", async () => {
  await using client = await connect();
  const inputs = numbers.map((i) => i % 3_000);
  const futures = client.map(double, [inputs], { pure: true });
  expect(await client.gather(futures)).toEqual(inputs.map(double));
  expect(new Set(futures.map(({ key }) => key)).size).toBe(3_000);
  for (const future of futures.slice(0, 3_000)) future.release();
  expect(await futures[3_001]!.result()).toBe(2);
});

itInSoak("a task can depend on early and late calls of a large map", async () => {
  await using client = await connect();
  const futures = client.map(double, [numbers]);
  await twoTurns();
  const sum = client.submit((a: number, b: number) => a + b, [futures[1]!, futures.at(-1)!]);
  for (const future of futures) future.release();
  expect(await sum.result()).toBe(40_000);
  const held = async () => [...(await client.hasWhat()).values()].flat();
  await vi.waitFor(async () => expect(await held()).not.toContain(futures[1]!.key), 20_000);
});

test("calls count once for maxPending", async () => {
  await using client = await connect({ maxPending: numbers.length + 1 });
  const futures = client.map(double, [numbers]);
  await twoTurns();
  expect(() => client.map(double, [numbers])).toThrow(/maxPending/);
  expect(await client.submit(double, [4]).result()).toBe(8);
  await wait(futures);
  expect(await client.gather(client.map(double, [[...numbers, 1]]))).toHaveLength(20_001);
  expect(() => client.map(double, [[...numbers, 1, 2]])).toThrow(/maxPending/);
});

test("reports a fire-and-forget call that fails at once", async () => {
  const onLog = vi.fn();
  await using client = await connect({ onLog });
  const checked = (x: number) => {
    if (x === 0) throw new RangeError("nothing to do for 0");
  };
  fireAndForget(client.map(checked, [numbers])[0]!);
  const warning = expect.objectContaining({ message: expect.stringContaining("to do for 0") });
  await vi.waitFor(() => expect(onLog).toHaveBeenCalledWith(warning), 20_000);
});

test.each(["cancel", "abort", "close"])("%s during submission cancels all calls", async (how) => {
  await using client = await connect();
  const stop = new AbortController();
  const slow = (x: number) => new Promise((resolve) => setTimeout(resolve, 1_000, x));
  const futures = client.map(slow, [numbers], { signal: stop.signal });
  await futures[0]!.submitted();
  await twoTurns();
  if (how === "cancel") await client.cancel(futures);
  else if (how === "abort") stop.abort();
  else await client.close();
  await vi.waitFor(() => expect(futures.every(({ isDone }) => isDone)).toBe(true), 20_000);
  expect(futures.at(-1)!.status).toBe("cancelled");
});
