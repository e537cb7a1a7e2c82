// An abandoned wait leaks no memory, however often a program polls. Compares this process's live
// heap before and after thousands of waits for a task that cannot run.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { asCompleted, Client, type Future, LocalCluster, wait } from "@acme/client";
import { afterAll, beforeAll, expect, it } from "vitest";

let cluster: LocalCluster;
let client: Client;
beforeAll(async () => {
  cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1, logLevel: "silent" });
  client = await Client.connect(cluster, { onLog: () => {} });
});
afterAll(async () => {
  await client.close();
  await cluster.close();
});

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;
function liveBytes(): number {
  collect();
  return process.memoryUsage().heapUsed;
}

const soon = { timeoutMs: 0 };
const polls: Record<string, (future: Future) => () => Promise<unknown>> = {
  result: (future) => () => future.result(soon),
  exception: (future) => () => future.exception(soon),
  "Future.wait": (future) => () => future.wait(soon),
  wait: (future) => () => wait([future], soon),
  gather: (future) => () => client.gather([future], soon),
  asCompleted: (future) => {
    const order = asCompleted([future], soon);
    return () => order.next();
  },
};

it.each(Object.entries(polls))("%s leaks nothing for timed-out waits", async (_, polling) => {
  const future = client.submit(() => 1, [], { workers: ["nobody"] });
  const poll = polling(future);
  const codes = new Set();
  const note = (error: { code: string }) => codes.add(error.code);
  const thousand = async () => {
    for (let i = 0; i < 20; i++) {
      await Promise.all(
        Array.from({ length: 50 }, () => poll().then(() => codes.add("none"), note)),
      );
    }
  };
  await thousand();
  const before = liveBytes();
  for (let i = 0; i < 4; i++) await thousand();
  expect(liveBytes() - before).toBeLessThan(2e6);
  expect([...codes]).toEqual(["TIMEOUT"]);
  await future.cancel();
});

it("delivers the value to remaining waiters after others have given up", async () => {
  const large = async () => {
    await new Promise((resolve) => setTimeout(resolve, 200));
    return new Uint8Array(1e6).fill(7);
  };
  const future = client.submit(large, []);
  const patient = [future.result(), client.gather(future)];
  await expect(future.result(soon)).rejects.toMatchObject({ code: "TIMEOUT" });
  await expect(client.gather(future, soon)).rejects.toMatchObject({ code: "TIMEOUT" });
  for (const value of await Promise.all(patient)) expect(value.at(-1)).toBe(7);
  await expect(future.result({ signal: AbortSignal.abort() })).rejects.toThrow("aborted");
  expect((await future.result()).at(-1)).toBe(7);
});

it("connect rejects at once if its signal is already aborted", async () => {
  await expect(Client.connect(cluster, { signal: AbortSignal.abort() })).rejects.toThrow("signal");
});
