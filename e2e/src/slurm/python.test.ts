// Workers of Python in jobs, with work that lasts longer than their job or that of the scheduler.
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { Client, ParallelMap, python } from "@acme/client";
import { type JobQueueOptions, SLURMCluster } from "@acme/jobqueue";
import { expect, it, type TestContext, vi } from "vitest";
import { pythonFor } from "../python/site.js";
import { slurmFarm } from "./farm.js";
import { small } from "./survival.js";

const slow = python.source<(x: number, ledger: string) => number>(
  `
import time
def slow(x, ledger):
    with open(ledger, "a") as file:
        file.write("x")
    time.sleep(4)
    return x
`,
  "slow",
);

const numbers = Array.from({ length: 32 }, (_, i) => i);

async function start(context: TestContext, options: JobQueueOptions) {
  const workers = { workers: 1, executable: pythonFor(context) };
  const farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
  const cluster = await SLURMCluster.start({ ...small, python: workers, nWorkers: 2, ...options });
  const client = await Client.connect(cluster);
  const ledger = join(farm.shared, `python-${process.pid}`);
  context.onTestFinished(async () => {
    await client.close();
    await cluster.close();
    rmSync(ledger, { force: true });
    vi.unstubAllEnvs();
  });
  return { cluster, client, ledger };
}

it("no call runs twice although its job reaches its walltime", {
  timeout: 180_000,
}, async (context) => {
  const { cluster, client, ledger } = await start(context, { walltime: "00:01:00" });
  expect(await client.gather(client.map(slow, [numbers], { args: [ledger] }))).toEqual(numbers);
  expect(readFileSync(ledger)).toHaveLength(numbers.length);
  const outcomes = cluster.jobs().map(({ outcome }) => outcome);
  expect(outcomes).not.toContain("timeout");
  expect(outcomes).toContain("completed");
  // Unlike most, this SLURM would let them outlive their job, and so hide the loss.
  const names = Object.values((await client.schedulerInfo()).workers).map(({ name }) => name);
  for (const { name, outcome } of cluster.jobs()) {
    if (outcome !== null) expect(names).not.toContain(`python-${name}`);
  }
});

it("a map continues under the successor of its scheduler", {
  timeout: 180_000,
}, async (context) => {
  const scheduler = { in: "job", walltime: "00:01:00" } as const;
  const { cluster, client, ledger } = await start(context, { scheduler });
  const first = cluster.schedulerAddress;
  const map = new ParallelMap(slow, numbers, ledger);
  expect(await map.compute({ client, output: "memory", verbose: false })).toEqual(numbers);
  expect(cluster.schedulerAddress).not.toBe(first);
});
