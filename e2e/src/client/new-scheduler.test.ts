// A client continues with a scheduler that was killed and restarted, and keeps its earlier results.
// Uses real processes and kill -9.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Client, Event, Lock, ParallelMap, python, Queue, Semaphore, Variable } from "@acme/client";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { ChaosSite } from "../map/chaos-site.js";
import { expectFasterInSoak, itInSoak } from "../soak-mode.js";

let site: ChaosSite;
let client: Client;
const log: string[] = [];

beforeAll(async () => {
  site = await ChaosSite.start();
  client = await Client.connect(site.address, { onLog: ({ event }) => void log.push(event) });
});

afterAll(async () => {
  await client?.close();
  await site?.[Symbol.asyncDispose]();
});

// First of all: after a restart a free lock takes 30 s to get.
itInSoak(
  "a lock stays with its holder, and a waiter eventually acquires it",
  async () => {
    const other = await Client.connect(site.address, { onLog: () => {} });
    const [held, wanted] = [new Lock("one at a time", client), new Lock("one at a time", other)];
    await held.acquire();
    const waiting = wanted.acquire();
    await site.killScheduler();
    expect(await wanted.acquire({ timeoutMs: 8_000 })).toBe(false);
    await held.release();
    expect(await waiting).toBe(true);
    await wanted.release();
    await other.close();
  },
  60_000,
);

test("tasks and maps can depend on a small result that only the client holds", async () => {
  log.length = 0;
  const one = client.submit((x: number) => x + 1, [0]);
  const buffer = client.submit(() => new Uint8Array([1, 2, 3]), []);
  expect([await one.result(), await buffer.result()]).toEqual([1, new Uint8Array([1, 2, 3])]);
  await site.killScheduler();
  await vi.waitFor(() => expect(log).toContain("connection-lost"));
  // Sent as soon as there is a scheduler, before that can know what it lacks.
  const map = new ParallelMap((x: number, y: number) => x + y, [one, 2, 3], one).compute({
    client,
    output: "memory",
    progress: false,
    retries: 0,
  });
  await vi.waitFor(() => expect(log).toContain("reconnected"), { timeout: 30_000 });
  expect(await map).toEqual([2, 3, 4]);
  const last = client.submit(
    (bytes: Uint8Array, x: number) => (bytes.at(-1) ?? 0) + x,
    [buffer, one],
  );
  expect(await last.result()).toBe(4);
  expect(await one.result()).toBe(1);
});

test("running calls continue on their workers", async () => {
  using folder = new TestFolder();
  const begun = folder.file("begun");
  const slow = async (i: number, path: string) => {
    const { appendFileSync } = await import("node:fs");
    appendFileSync(path, `${i}\n`);
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    return i;
  };
  const map = new ParallelMap(slow, [0, 1], begun).compute({
    client,
    output: "memory",
    progress: false,
    retries: 0,
  });
  const calls = () => (existsSync(begun) ? readFileSync(begun, "utf8").trim().split("\n") : []);
  await vi.waitFor(() => expect(calls()).toHaveLength(2), { timeout: 20_000 });
  await site.killScheduler();
  expect(await map).toEqual([0, 1]);
  expect(calls().sort()).toEqual(["0", "1"]);
});

test("dependent tasks get correct results, and finished tasks do not rerun", async () => {
  using folder = new TestFolder();
  const runs = folder.file("runs");
  const note = async (i: number, path: string) => {
    const { appendFileSync } = await import("node:fs");
    appendFileSync(path, `${i}\n`);
    await new Promise((resolve) => setTimeout(resolve, 20));
    return i;
  };
  const count = 300;
  const numbers = Array.from({ length: count }, (_, i) => i);
  const inputs = client.map(note, [numbers, numbers.map(() => runs)]);
  const outputs = client.map((x: number) => new Uint8Array(100_000).fill(x), [inputs]);
  const failed = client.submit(() => {
    throw new Error("not again");
  }, []);
  await expect(failed.result()).rejects.toThrow("not again");
  const lines = () => (existsSync(runs) ? readFileSync(runs, "utf8").trim().split("\n") : []);
  for (const begun of [60, 160]) {
    await vi.waitFor(() => expect(lines().length).toBeGreaterThan(begun), { timeout: 30_000 });
    await site.killScheduler();
  }
  const values = await Promise.all(outputs.map((output) => output.result()));
  expect(values.map((value) => value.at(-1))).toEqual(numbers.map((i) => i % 256));
  expect(failed.status).toBe("error");
  console.info(`${lines().length - count} of ${count} tasks ran twice`);
  expect(lines().length).toBeLessThan(count * 1.1);
}, 60_000);

test("resends the source of a Python function to the new scheduler", async () => {
  using folder = new TestFolder();
  const file = folder.file("double.py");
  writeFileSync(file, "def double(x):\n    return 2 * x\n");
  const double = python<(x: number) => number>(`${file}:double`);
  const before = client.submit(double, [1]);
  expect(await client.submit((x: number) => x, [0]).result()).toBe(0);
  const losses = log.filter((event) => event === "connection-lost").length;
  await site.killScheduler();
  await vi.waitFor(() => {
    expect(log.filter((event) => event === "connection-lost")).toHaveLength(losses + 1);
  });
  const meanwhile = client.submit(double, [2]);
  expect(await client.submit((x: number) => x, [1]).result()).toBe(1);
  const after = client.submit(double, [3]);
  expect(await client.submit((x: number) => x, [2]).result()).toBe(2);
  // No worker here runs Python: all of them wait for one.
  const statuses = [before, meanwhile, after].map(({ status }) => status);
  expect(statuses).toEqual(["pending", "pending", "pending"]);
});

itInSoak("a lease stays with its holder even if the next request comes much later", async () => {
  await using other = await Client.connect(site.address, { onLog: () => {} });
  const options = { leaseTimeoutMs: 3_000 };
  const held = new Semaphore("asked for later", client, options);
  await held.acquire();
  await site.killScheduler();
  await new Event("there again", client).set();
  await delay(options.leaseTimeoutMs + 1_000);
  const wanted = new Semaphore("asked for later", other, options);
  expect(await wanted.acquire({ timeoutMs: 1_500 })).toBe(false);
  await held.release();
  expect(await wanted.acquire({ timeoutMs: 1_500 })).toBe(true);
  await wanted.release();
});

itInSoak("a scheduler restart does not reset the timeout of a wait", async () => {
  const timeoutMs = 4_000;
  const waiting = new Event("never set", client).wait({ timeoutMs });
  await delay(timeoutMs - 1_000);
  await site.killScheduler();
  await new Event("there again", client).set();
  const againMs = performance.now();
  expect(await waiting).toBe(false);
  expectFasterInSoak(performance.now() - againMs, timeoutMs - 1_000);
});

test("variables and queues are empty but usable after a scheduler restart", async () => {
  const [loss, jobs] = [new Variable("loss", client), new Queue("jobs", client)];
  await Promise.all([loss.set(0.5), jobs.put("first")]);
  await site.killScheduler();
  expect(await jobs.size()).toBe(0);
  await jobs.put("second");
  expect(await jobs.get()).toBe("second");
  const next = loss.get();
  await loss.set(0.25);
  expect(await next).toBe(0.25);
  jobs.close();
}, 60_000);
