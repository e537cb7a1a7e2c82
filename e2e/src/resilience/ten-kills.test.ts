// Killing a scheduler repeatedly costs its clients a few seconds, and no result. Runs six thousand
// short tasks on real processes with kill -9, and records every computation.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, type Future } from "@acme/client";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import {
  childrenOf,
  command,
  contactIn,
  startMs,
  TestFolder,
} from "../cluster-processes/processes.js";
import { needsProc } from "../skip-with-reason.js";

beforeEach(needsProc);

const shape = { tasks: 6_000, taskMs: 20, kills: 10, workers: 2, nthreads: 2 } as const;
const slots = shape.workers * shape.nthreads;

/** Takes its time, and writes down that it was computed. */
const add = async (x: number, y: number, ms: number, path: string) => {
  const { appendFileSync } = await import("node:fs");
  await new Promise((resolve) => setTimeout(resolve, ms));
  appendFileSync(path, `${x} ${y}\n`);
  return x + y;
};

async function startCluster(name: string) {
  const contactFile = join(process.env.ACME_HOME ?? "", `clusters/${name}/scheduler.json`);
  const idOf = () => (contactIn(contactFile) as { id?: string } | undefined)?.id;
  const scheduler = command("scheduler", ["--name", name, "--port", "0", "--no-dashboard"]);
  await expect.poll(idOf, { timeout: startMs }).toBeDefined();
  const size = ["--nworkers", `${shape.workers}`, "--nthreads", `${shape.nthreads}`];
  const worker = command("worker", ["--cluster", name, ...size]);
  const client = await Client.connect({ name });
  onTestFinished(async () => {
    await client.close();
    scheduler.kill("SIGTERM");
    await Promise.all([scheduler, worker]);
  });
  await client.waitForWorkers(shape.workers);
  /** Resolves when the next one listens. */
  const killScheduler = async () => {
    const before = idOf();
    for (const pid of childrenOf(scheduler.pid as number)) process.kill(pid, "SIGKILL");
    while (idOf() === before || idOf() === undefined) await sleep(5);
  };
  return { client, killScheduler };
}

it("repeated scheduler kills lose no result, and repeat almost no task", async () => {
  using folder = new TestFolder();
  const { client, killScheduler } = await startCluster("ten-kills");
  const computed = folder.file("computed");
  const inputs = Array.from({ length: shape.tasks / 2 }, (_, i) => i);
  const first = client.map(add, [inputs, inputs.map(() => -1)], { args: [shape.taskMs, computed] });
  const second = first.map((x, i) => client.submit(add, [x, i, shape.taskMs, computed]));
  let finished = 0;
  const ends = Promise.allSettled(
    [...first, ...second].map(async (future: Future<number>) => {
      const value = await future.result();
      finished += 1;
      return value;
    }),
  );
  const goesOn = async () => {
    const before = finished;
    await expect.poll(() => finished, { interval: 5 }).toBeGreaterThan(before);
  };

  const backMs: number[] = [];
  await goesOn();
  for (let kill = 0; kill < shape.kills; kill++) {
    await sleep(1_000);
    await killScheduler();
    const listensMs = performance.now();
    await goesOn();
    backMs.push(Math.round(performance.now() - listensMs));
  }
  const results = await ends;
  const times = readFileSync(computed, "utf8").trim().split("\n").length;
  console.info(`${times - shape.tasks} computed twice; tasks finish again after ms: ${backMs}`);
  const right = [...inputs.map((i) => i - 1), ...inputs.map((i) => 2 * i - 1)];
  const wrong = results.filter((end, at) => {
    return end.status === "rejected" || end.value !== right[at];
  });
  expect(wrong).toEqual([]);
  expect(times - shape.tasks).toBeLessThanOrEqual(slots * shape.kills);
  // The longest depends on what else the machine does.
  expect(backMs.sort((a, b) => a - b)[shape.kills / 2]).toBeLessThan(2_000);
}, 300_000);

it("a restarted scheduler recovers 100,000 pending tasks", async () => {
  const { client, killScheduler } = await startCluster("many-pending");
  const numbers = Array.from({ length: 100_000 }, (_, i) => i);
  const slow = async (x: number) => {
    await new Promise((resolve) => setTimeout(resolve, 20));
    return x;
  };
  const futures = client.map(slow, [numbers]);
  expect(await futures[100]?.result()).toBe(100);
  await killScheduler();
  const listensMs = performance.now();
  const soon = futures.slice(101, 2_000).map((future) => future.result());
  await Promise.any(soon);
  const backMs = Math.round(performance.now() - listensMs);
  console.info(`after ${backMs} ms another of 100,000 tasks is done`);
  expect(await soon[1_000]).toBe(1_101);
  expect(futures.at(-1)?.status).toBe("pending");
  for (const future of futures) future.release();
  await Promise.allSettled(soon);
  expect(backMs).toBeLessThan(10_000);
}, 120_000);
