// A cluster's life cycle on a real Grid Engine, and on SLURM's wrappers for the PBS commands.
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { ExecaError, execa } from "execa";
import { afterAll, afterEach, expect, it, type TestContext, vi } from "vitest";
import { AcmeCommand } from "../harness/acme-command.js";
import { skipWithReason } from "../skip-with-reason.js";
import { slurmFarm } from "../slurm/farm.js";
import { itInSoak } from "../soak-mode.js";
import { cannotCode, endGrid, startGrid } from "./grid.js";
import { liveOnQueue, type QueueUnderTest, rightLife } from "./scenario.js";
import { gridEngine, slurmQsub } from "./systems.js";

afterEach(() => void vi.unstubAllEnvs());
afterAll(endGrid);

function enter(env: Readonly<Record<string, string>>, shared: string): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  mkdirSync(shared, { recursive: true });
}

async function expectWholeLife(queue: QueueUnderTest, arrays: number): Promise<void> {
  const figures = await liveOnQueue(queue, 4);
  expect(figures.refusedWith).toMatch(queue.refusal);
  expect(figures).toMatchObject({ ...rightLife, arrays });
}

async function enterGrid(context: TestContext): Promise<QueueUnderTest> {
  try {
    const grid = await startGrid();
    enter(grid.env, grid.shared);
    return gridEngine(grid);
  } catch (error) {
    if (!(error instanceof ExecaError) || error.exitCode !== cannotCode) throw error;
    skipWithReason(context, String(error.stderr), error);
    throw error;
  }
}

it("a cluster completes its life cycle on Grid Engine", async (context) => {
  await expectWholeLife(await enterGrid(context), 1);
});

it("a detached map outlives its coordinator on Grid Engine", async (context) => {
  await enterGrid(context);
  const acme = new AcmeCommand(mkdtempSync(`${process.env.ACME_GRID_SHARED}/detach-`), {});
  const call = "sh -c 'echo {0} >> began; until [ -e go ]; do sleep 0.2; done; echo {0}'";
  const words = ["-c", call, "--reads", "json", "-i", "0:3", "-w", "2", "--batch-system", "sge"];
  await acme.run("map", ...words, "-o", "out", "--detach");
  const soon = { timeout: 60_000, interval: 500 };
  await expect.poll(() => acme.lines("began").length, soon).toBe(2);
  const { job } = JSON.parse(acme.lines("out/.acme/detached-state.json").join(""));
  await execa("qdel", [job.replace("_", ".")]);
  const log = () => acme.lines("out/.acme/coordinator.log").filter((l) => /3 calls of/.test(l));
  await expect.poll(() => log().length, soon).toBe(2);
  writeFileSync(`${acme.cwd}/go`, "");
  expect((await acme.run("results", "out", "--wait")).exitCode).toBe(0);
  expect((await acme.table("out")).map((row) => row.result_0)).toEqual([0, 1, 2]);
  // The call of the deleted job begins again, unless it has ended in the job's last seconds.
  expect(acme.lines("began").length).toBeLessThanOrEqual(4);
  await expect.poll(async () => (await execa("qstat")).stdout, soon).toBe("");
});

itInSoak("acme map submits Grid Engine jobs on request", async (context) => {
  const queue = await enterGrid(context);
  const acme = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));
  const call = ["-c", "sh -c 'echo $0 $NSLOTS $OMP_NUM_THREADS $FSLDIR'", "--times", "1"];
  const needs = ["--cpus-per-call", "2", "--mem-per-call", "100MB"];
  const jobs = [
    "--batch-system",
    "sge",
    "--walltime",
    "0:10:00",
    "--prologue",
    "export FSLDIR=/fsl",
  ];
  const words = [acme, "map", ...call, ...needs, ...jobs, "--output", "memory"];
  const env = { DASK_JOBQUEUE__SGE__SCHEDULER_OPTIONS__HOST: process.env.ACME_GRID_HOST };
  const { stdout } = await execa(process.execPath, words, {
    cwd: process.env.ACME_GRID_SHARED as string,
    env,
  });
  expect(JSON.parse(stdout).trim()).toBe("sh 2 2 /fsl");
  await expect.poll(queue.queued).toEqual([]);
});

it("a cluster completes its life cycle through SLURM's PBS wrappers", async (context) => {
  const farm = await slurmFarm(context);
  await farm.installPbs(context);
  enter(farm.env, farm.shared);
  await expectWholeLife(slurmQsub(farm), 4);
});
