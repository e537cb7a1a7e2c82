// Clusters of jobs on a real Grid Engine, of the version that e2e/systems names. It forgets jobs as soon as
// they have ended, whatever ended them.
import { Client } from "@acme/client";
import { afterAll, afterEach, beforeEach, expect, it, vi } from "vitest";
import { endGrid, startGrid } from "../batch-systems/grid.js";
import { liveOnQueue, type QueueUnderTest, rightLife } from "../batch-systems/scenario.js";
import { gridEngine } from "../batch-systems/systems.js";

let queue: QueueUnderTest;

beforeEach(async () => {
  const grid = await startGrid();
  for (const [name, value] of Object.entries(grid.env)) vi.stubEnv(name, value);
  queue = gridEngine(grid);
});

afterEach(() => void vi.unstubAllEnvs());
afterAll(endGrid);

const small = { cores: 1, memory: "400 MB", logLevel: "info" } as const;

it("refuses, starts, maps, replaces a killed job, shrinks and closes", async () => {
  const figures = await liveOnQueue(queue, 4);
  expect(figures.refusedWith).toMatch(queue.refusal);
  expect(figures).toMatchObject({ ...rightLife, arrays: 1 });
});

it("replaces jobs that are cut short at their time limit", { timeout: 300_000 }, async () => {
  const cluster = await queue.start({ ...small, walltime: "0:1:0", nWorkers: 4 });
  await cluster.waitForWorkers(4, { timeoutMs: 60_000 });
  const first = new Set(cluster.jobs().map(({ name }) => name));
  const client = await Client.connect(cluster);
  const takeTooLong = (_: number) => new Promise((resolve) => setTimeout(resolve, 600_000));
  const tasks = client.map(takeTooLong, [[1, 2, 3, 4]]);
  const theirs = () => cluster.jobs().filter(({ name }) => first.has(name));
  const areOver = () => expect(theirs().every(({ phase }) => phase === "over")).toBe(true);
  await vi.waitFor(areOver, { timeout: 120_000, interval: 500 });
  await client.cancel(tasks);
  await cluster.waitForWorkers(4, { timeoutMs: 60_000 });
  expect(await client.submit((x: number) => x + 1, [1]).result()).toBe(2);
  await client.close();
  await cluster.close();
  expect(await queue.queued()).toEqual([]);
});

it("survives a time limit that Grid Engine does not report", { timeout: 240_000 }, async () => {
  // As the limit of a queue is: no option names it, and a job that has reached it is gone.
  const limit = { jobExtraDirectives: ["-l h_rt=00:00:40"] };
  await using cluster = await queue.start({ ...small, ...limit, nWorkers: 4 });
  const errors: string[] = [];
  cluster.on("event", (event) => event.type === "error" && errors.push(event.message));
  await cluster.waitForWorkers(4, { timeoutMs: 60_000 });
  const first = cluster.jobs().map(({ name }) => name);
  const live = () => cluster.jobs().filter(({ phase }) => phase !== "over");
  await using client = await Client.connect(cluster);
  const slow = async (x: number) => {
    await new Promise((resolve) => setTimeout(resolve, 300));
    return x * x;
  };
  while (live().some(({ name }) => first.includes(name))) {
    expect(await client.gather(client.map(slow, [[1, 2, 3, 4]]))).toEqual([1, 4, 9, 16]);
  }
  await cluster.waitForWorkers(4, { timeoutMs: 60_000 });
  expect(await client.gather(client.map(slow, [[5, 6, 7, 8]]))).toEqual([25, 36, 49, 64]);
  expect([live().length, errors]).toEqual([4, []]);
});

it("reports a scheduler job that ended before it responded", async () => {
  const scheduler = { in: "job", jobScriptPrologue: ["sleep 60"] } as const;
  const outcome = queue
    .start({ ...small, scheduler })
    .then(String, (error: Error) => error.message);
  const [jobId = ""] = await vi.waitFor(async () => {
    const ids = await queue.queued();
    expect(ids).toHaveLength(1);
    return ids;
  }, 20_000);
  await queue.kill({ jobId, index: 1 });
  expect(await outcome).toMatch(/The scheduler did not start in job \d+_1: it is not in the queue/);
  expect(await queue.queued()).toEqual([]);
});
