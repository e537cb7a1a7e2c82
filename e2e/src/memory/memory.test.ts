// Workers keep to a memory limit without losing data. Uses real workers with small limits; the soak
// repeats this with large ones.
import { Client, LocalCluster } from "@acme/client";
import { beforeEach, expect, it } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";
import { pauseAndResume, pauseTasks } from "./pause-and-resume.js";
import { residentBytes } from "./real-memory.js";
import { innocentTasks, runTaskAway } from "./run-away.js";
import { spillAndGather } from "./spill-and-gather.js";

beforeEach(needsProc);

const MB = 1_000_000;

it("spills results beyond the limit, restores them intact, and leaves no file behind", async () => {
  const [values, valueBytes] = [60, 8 * MB];
  const figures = await spillAndGather({
    memoryLimit: "256 MB",
    values,
    valueBytes,
    gatherAtOnce: values,
  });
  console.info("spilling", figures);
  expect(figures.right).toBe(values);
  expect(figures.workerProcesses).toBe(1);
  expect(figures.peakWorkerBytes).toBeLessThan(256 * MB);
  expect(figures.peakSpilledBytes).toBeGreaterThan(values * valueBytes - 256 * MB);
  expect(figures.leftBehind).toEqual([]);
});

it("pauses a worker near its memory limit, and resumes it later", async () => {
  const figures = await pauseAndResume(512 * MB, 3_000);
  console.info("pausing", figures);
  expect(figures.statuses).toEqual(["running", "paused", "running"]);
  expect(figures.endedWhilePaused).toBe(0);
  expect(figures.right).toBe(pauseTasks);
  expect(figures.workerProcesses).toBe(1);
});

it("fails only the task whose memory grows without bound", async () => {
  const figures = await runTaskAway(400 * MB);
  console.info("running away", figures);
  expect(figures.guilty).toBe("KilledWorker");
  expect(figures.right).toBe(innocentTasks);
  expect(figures.others).toEqual([]);
});

itInSoak("frees unreferenced results and arguments, even without a memory limit", async () => {
  await using cluster = await LocalCluster.start({
    nWorkers: 1,
    threadsPerWorker: 1,
    memoryLimit: 0,
  });
  await using client = await Client.connect(cluster);
  const answer = (given: Buffer, i: number) => Buffer.alloc(given.length, i);
  const given = (i: number) => Buffer.alloc(MB, i);
  let [next, right, peakBytes] = [0, 0, 0];
  const request = async () => {
    while (next < 800) {
      const i = next++;
      const future = client.submit(answer, [given(i), i]);
      if ((await future.result()).equals(given(i))) right += 1;
      future.release();
      peakBytes = Math.max(peakBytes, residentBytes(cluster.workerPids[0] ?? 0));
    }
  };
  await Promise.all(Array.from({ length: 10 }, request));
  console.info("released", { peakBytes });
  expect(right).toBe(800);
  expect(peakBytes).toBeLessThan(600 * MB);
});
