// Clusters of jobs on each version of SLURM that e2e/systems names: their life cycle, the cases
// that take a minute, and the messages while jobs are pending.
import { setTimeout as sleep } from "node:timers/promises";
import { Client, ParallelMap } from "@acme/client";
import { SLURMCluster } from "@acme/jobqueue";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { liveOnQueue, rightLife } from "../batch-systems/scenario.js";
import { slurm } from "../batch-systems/systems.js";
import { type SlurmFarm, slurmFarm } from "../slurm/farm.js";
import { allOver, inQueue, small, survives } from "../slurm/survival.js";
import { runUserProgram } from "../slurm/user-program.js";

let farm: SlurmFarm;

beforeEach(async (context) => {
  farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
});

afterEach(() => vi.unstubAllEnvs());

it("refuses, starts, maps, replaces a killed job, shrinks and closes", async () => {
  const queue = slurm(farm);
  const figures = await liveOnQueue(queue, 4);
  expect(figures.refusedWith).toMatch(queue.refusal);
  expect(figures).toMatchObject({ ...rightLife, arrays: 1 });
});

it("replaces jobs that are cut short at their time limit", { timeout: 300_000 }, async () => {
  await survives(farm, { walltime: "00:01:00", nWorkers: 4 }, async (cluster) => {
    const ended = allOver(cluster, 150_000);
    const client = await Client.connect(cluster);
    const takeTooLong = (_: number) => new Promise((resolve) => setTimeout(resolve, 600_000));
    const tasks = client.map(takeTooLong, [[1, 2, 3, 4]]);
    expect([...(await ended)]).toEqual(["timeout"]);
    await client.cancel(tasks);
    await client.close();
  });
});

it("reports to every waiter why no job will ever run", async () => {
  // Longer than the partition allows.
  const request = { ...small, queue: "16GBS", walltime: "10:00:00", nWorkers: 2 };
  const cluster = await SLURMCluster.start(request);
  const beginMs = performance.now();
  const output: string[] = [];
  const onLog = ({ message }: { message: string }) => void output.push(message);
  const client = await Client.connect({ name: cluster.name }, { onLog });
  const stop = new AbortController();
  const map = new ParallelMap((x: number) => x, [1]);
  const running = map.compute({ client, output: "memory", signal: stop.signal }).catch(() => {});
  const why = expect.stringContaining(
    "PartitionTimeLimit: the job exceeds the partition's time limit",
  );
  const refusal = { code: "WORKERS_NOT_STARTED", message: why };
  await expect(cluster.waitForWorkers(1)).rejects.toMatchObject(refusal);
  await expect(client.waitForWorkers(1)).rejects.toMatchObject(refusal);
  await vi.waitFor(() => expect(output).toContainEqual(why), 15_000);
  expect(performance.now() - beginMs).toBeLessThan(15_000);
  stop.abort();
  await running;
  await client.close();
  await cluster.close();
  expect(await inQueue(farm)).toEqual([]);
});

it("a map waits for a slow controller", { timeout: 120_000 }, async () => {
  await farm.freezeController();
  const body = `
    const where = () => process.env.SLURM_JOB_ID ?? "here";
    console.log((await ParallelMap.times(1, where).compute({ output: "memory" }))[0]);
  `;
  const running = runUserProgram(farm, "ParallelMap", body);
  // Longer than a map waits for SLURM without a word, and less than SLURM's commands do.
  await sleep(8_000);
  await farm.thawController();
  const { stdout, stderr } = await running;
  expect([stdout, stderr]).toEqual([
    expect.stringMatching(/^\d+$/),
    expect.stringContaining("waiting for SLURM"),
  ]);
});
