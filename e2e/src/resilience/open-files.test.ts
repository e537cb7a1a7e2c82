// A worker needs few file descriptors, however many values it has spilled and whatever its tasks
// open. The tests lower the limit of real workers from outside.
import { closeSync, openSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster, wait } from "@acme/client";
import { execa } from "execa";
import { expect, it } from "vitest";
import { type SkippableContext, skipWithReason } from "../skip-with-reason.js";

const MB = 1_000_000;
const one = {
  nWorkers: 1,
  threadsPerWorker: 1,
  memoryLimit: 400 * MB,
  logLevel: "silent",
} as const;
const upTo = (length: number) => Array.from({ length }, (_, i) => i);

/** @returns the process of the worker */
async function limitFiles(context: SkippableContext, client: Client): Promise<number> {
  const pid = await pidOfWorker(client);
  await execa("prlimit", [`--pid=${pid}`, "--nofile=256"]).catch((error) =>
    skipWithReason(context, "prlimit is not installed", error),
  );
  return pid;
}

const pidOfWorker = (client: Client) =>
  client.submit(() => process.pid, [], { pure: false }).result();

/** Sends all that the worker has to its disk. */
async function crowdOut(client: Client): Promise<void> {
  const large = client.map((i: number) => new Uint8Array(5 * MB).fill(i), [upTo(60)]);
  await wait(large);
  for (const future of large) future.release();
}

function openAll(): number[] {
  const descriptors: number[] = [];
  try {
    for (;;) descriptors.push(openSync("/dev/null", "r"));
  } catch {
    return descriptors;
  }
}

/** Goes on opening, lest the worker finds one that it has closed itself. */
async function holdAll(ms: number): Promise<void> {
  const descriptors: number[] = [];
  for (const untilMs = Date.now() + ms; Date.now() < untilMs; await sleep(5))
    descriptors.push(...openAll());
  for (const descriptor of descriptors) closeSync(descriptor);
}

it("runs a task on thousands of small values that are spilled", async (context) => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const pid = await limitFiles(context, client);
  const parts = client.map((i: number) => new Float64Array(250).fill(i), [upTo(5_000)]);
  await wait(parts);
  await crowdOut(client);
  const lasts = client.submit((all: Float64Array[]) => all.map((part) => part.at(-1)), [parts]);
  expect(await lasts.result()).toEqual(upTo(5_000));
  expect(await pidOfWorker(client)).toBe(pid);
});

it("waits while a task holds all descriptors, and keeps its values", async (context) => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const pid = await limitFiles(context, client);
  const given = Buffer.alloc(MB, 7);
  // Nobody could compute this again.
  const scattered = await client.scatter(given);
  await crowdOut(client);
  const holding = client.submit(holdAll, [3_000]);
  await sleep(1_000);
  const other = client.submit(() => closeSync(openSync("/dev/null", "r")), []);
  await expect.poll(() => client.explain(other)).toContain("Too many open files");
  expect(given.equals(await scattered.result())).toBe(true);
  await client.gather([holding, other]);
  expect(await pidOfWorker(client)).toBe(pid);
});

it("replaces a worker whose descriptors stay exhausted", async (context) => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const pid = await limitFiles(context, client);
  const leak = () => void setInterval(openAll, 5);
  const leaking = client.submit(leak, []);
  await leaking.wait();
  leaking.release();
  await sleep(1_000);
  expect(await pidOfWorker(client)).not.toBe(pid);
});
