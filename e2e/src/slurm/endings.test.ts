// Jobs that end and commands that time out for external reasons. The cluster keeps the requested
// number of jobs, and leaves none behind. `pnpm test:all systems/slurm` runs this on other releases of
// SLURM too.
import { setTimeout as sleep } from "node:timers/promises";
import { SLURMCluster } from "@acme/jobqueue";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { allOver, inQueue, small, survives } from "./survival.js";

let farm: SlurmFarm;

beforeEach(async (context) => {
  farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
});

afterEach(() => vi.unstubAllEnvs());

it("replaces five jobs that are preempted at once", { timeout: 240_000 }, async () => {
  await survives(farm, { queue: "preempt", nWorkers: 5 }, async (cluster) => {
    const ended = allOver(cluster, 60_000);
    const nodes = (await farm.run("sinfo", ["--noheader", "--format=%D", "-p", "urgent"])).trim();
    await farm.sbatch("sleep 5", "--partition=urgent", "--exclusive", `--nodes=${nodes}`);
    // Before 24.05 a job that left in its time of grace had simply ended.
    expect([["preempted"], ["completed"]]).toContainEqual([...(await ended)]);
  });
});

it("does not resubmit jobs whose submission was answered too late", {
  timeout: 240_000,
}, async () => {
  await survives(farm, { nWorkers: 1 }, async (cluster) => {
    await farm.freezeController();
    const grown = cluster.scale(3);
    // Longer than sbatch waits here.
    await sleep(12_000);
    await farm.thawController();
    await grown;
    await cluster.waitForWorkers(3, { timeoutMs: 60_000 });
    const isOneEach = async () => expect(await inQueue(farm)).toHaveLength(3);
    await vi.waitFor(isOneEach, { timeout: 30_000 });
    await cluster.scale(1);
  });
});

it("reports a scheduler job that ended before it responded", async () => {
  const scheduler = { in: "job", jobScriptPrologue: ["sleep 60"] } as const;
  const starting = SLURMCluster.start({ ...small, scheduler });
  const outcome = starting.then(String, (error: Error) => error.message);
  await vi.waitFor(async () => expect(await inQueue(farm)).toHaveLength(1), 20_000);
  await farm.run("scancel", ["--me"]);
  expect(await outcome).toMatch(/The scheduler did not start in job \d+_0: it/);
  await vi.waitFor(async () => expect(await inQueue(farm)).toEqual([]), 20_000);
});

it("closes soon after its scheduler's job ends, and leaves nothing", async () => {
  const cluster = await SLURMCluster.start({ ...small, scheduler: { in: "job" }, nWorkers: 1 });
  await cluster.waitForWorkers(1, { timeoutMs: 60_000 });
  const why = new Promise<string>((resolve) => {
    cluster.on("event", (event) => {
      if (event.type === "error" && event.code === "SCHEDULER_ENDED") resolve(event.message);
    });
  });
  await farm.run("scancel", ["--me", "--name=acme-scheduler"]);
  expect(await why).toContain("its job has ended: cancelled");
  await cluster.close();
  expect(await inQueue(farm)).toEqual([]);
});
