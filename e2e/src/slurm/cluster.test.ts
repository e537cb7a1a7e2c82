// Clusters whose workers are jobs of a real SLURM: they scale, lose jobs and close without losing
// results. Every test leaves an empty queue.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, ParallelMap } from "@acme/client";
import { type JobQueueOptions, SLURMCluster } from "@acme/jobqueue";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { expectFasterInSoak, itInSoak } from "../soak-mode.js";
import { type SlurmFarm, slurmFarm } from "./farm.js";

let farm: SlurmFarm;
let cluster: SLURMCluster | undefined;

beforeEach(async (context) => {
  farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
});

afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
  vi.unstubAllEnvs();
});

const small: JobQueueOptions = { cores: 1, memory: "400 MB", queue: "8GBXS", logLevel: "silent" };

async function start(options: JobQueueOptions = {}): Promise<SLURMCluster> {
  cluster = await SLURMCluster.start({ ...small, ...options });
  return cluster;
}

async function queued(): Promise<string[]> {
  const over = ["COMPLETED", "CANCELLED", "FAILED", "NODE_FAIL", "TIMEOUT"];
  return (await farm.squeue()).filter(({ state }) => !over.includes(state)).map(({ id }) => id);
}

/** In front of the real one: allows three jobs, or as many as stand in a file beside it. */
const strictSbatch = `#!/bin/bash
here=$(dirname "$0")
PATH=$\{PATH#"$here":}
last=$(grep -oP -- '--array=0-\\K[0-9]+' <<<"$*")
there=$(squeue --me --array --noheader | wc -l)
if [ $((there + last + 1)) -gt "$(cat "$here/allowed" 2>/dev/null || echo 3)" ]; then
  echo 'sbatch: error: QOSMaxSubmitJobPerUserLimit' >&2
  exit 1
fi
exec sbatch "$@"
`;

const live = (jobs: SLURMCluster) => jobs.jobs().filter(({ phase }) => phase !== "over");

async function until(what: () => boolean | Promise<boolean>, timeoutMs: number): Promise<void> {
  const end = Date.now() + timeoutMs;
  while (!(await what())) {
    if (Date.now() > end) throw new Error(`not within ${timeoutMs} ms`);
    await sleep(100);
  }
}

it("runs a map on one array of jobs, and leaves an empty queue and no files", async () => {
  const jobs = await start();
  await jobs.scale(4);
  expect(new Set(jobs.jobs().map(({ ref }) => ref?.jobId)).size).toBe(1);
  await jobs.waitForWorkers(4, { timeoutMs: 60_000 });
  const client = await Client.connect(jobs);
  const map = new ParallelMap((x: number) => x * x, [1, 2, 3, 4, 5, 6, 7, 8]);
  const values = await map.compute({ client, output: "memory" });
  expect(values).toEqual([1, 4, 9, 16, 25, 36, 49, 64]);
  await client.close();
  await jobs.close();
  expect(await queued()).toEqual([]);
  const home = farm.env.ACME_HOME as string;
  const { name } = jobs;
  for (const folder of ["clusters", "logs"]) {
    expect(readdirSync(join(home, folder))).not.toContain(name);
  }
});

it("submits exactly the script that it shows", async () => {
  const jobs = await start();
  await jobs.scale(1);
  const [job] = jobs.jobs();
  const id = `${job?.ref?.jobId}_${job?.ref?.index}`;
  const script = await farm.run("scontrol", ["write", "batch_script", id, "-"]);
  expect(script.trimEnd()).toBe(jobs.jobScript().trimEnd());
});

itInSoak("runs several worker processes in one job", async () => {
  const jobs = await start({ cores: 2, processes: 2 });
  await jobs.scale({ workers: 3 });
  expect(live(jobs)).toHaveLength(2);
  await jobs.waitForWorkers(4, { timeoutMs: 60_000 });
  const client = await Client.connect(jobs);
  const { workers } = await client.schedulerInfo();
  const names = Object.values(workers).map(({ name }) => name);
  const expected = live(jobs).flatMap(({ name }) => [`${name}-0`, `${name}-1`]);
  expect(names.sort()).toEqual(expected.sort());
  await client.close();
});

it("fails at once if SLURM refuses a job, with SLURM's message and the script", async () => {
  const jobs = await start({ queue: "no-such-partition" });
  await expect(jobs.scale(2)).rejects.toMatchObject({
    code: "SUBMIT_FAILED",
    exitCode: 1,
    stderr: expect.stringContaining("invalid partition"),
    script: jobs.jobScript(),
  });
});

itInSoak("runs with as many jobs as the site allows at once", async () => {
  const folder = join(farm.shared, "strict-site");
  // A farm that was up before may have it from an earlier run.
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "sbatch"), strictSbatch, { mode: 0o755 });
  vi.stubEnv("PATH", `${folder}:${process.env.PATH}`);
  const output: string[] = [];
  const jobs = await start();
  jobs.on("log", ({ text }) => output.push(text));
  await jobs.scale(8);
  expect(await queued()).toHaveLength(3);
  expect(output.join("\n")).toContain("3 of 8 jobs are in the queue");
  await jobs.waitForWorkers(3, { timeoutMs: 60_000 });
  writeFileSync(join(folder, "allowed"), "8");
  await jobs.scale(8);
  expect(await queued()).toHaveLength(8);
});

itInSoak("reports quickly why a request can never run", async () => {
  const jobs = await start({ cores: 64, memory: false });
  const beginMs = performance.now();
  await jobs.scale(2);
  await expect(jobs.waitForWorkers()).rejects.toMatchObject({
    code: "WORKERS_NOT_STARTED",
    message: expect.stringContaining("PartitionConfig"),
  });
  expectFasterInSoak(performance.now() - beginMs, 10_000);
  // Whoever is connected to its scheduler waits for the same workers.
  const output: string[] = [];
  const client = await Client.connect(jobs, { onLog: ({ message }) => void output.push(message) });
  await expect(client.waitForWorkers(1)).rejects.toMatchObject({
    code: "WORKERS_NOT_STARTED",
    message: expect.stringContaining("PartitionConfig"),
  });
  const stop = new AbortController();
  const map = new ParallelMap((x: number) => x, [1]);
  const running = map.compute({ client, output: "memory", signal: stop.signal }).catch(() => {});
  await vi.waitFor(
    () => expect(output.join()).toMatch(/none will come: .*PartitionConfig/),
    10_000,
  );
  stop.abort();
  await running;
  await client.close();
});

it("replaces a job that was cancelled externally", async () => {
  const jobs = await start();
  await jobs.scale(2);
  await jobs.waitForWorkers(2, { timeoutMs: 60_000 });
  const [first] = live(jobs);
  await farm.run("scancel", [first?.name as string]);
  const isOver = () => !live(jobs).some(({ name }) => name === first?.name);
  await until(isOver, 30_000);
  await jobs.waitForWorkers(2, { timeoutMs: 30_000 });
  expect(live(jobs).filter(({ phase }) => phase === "up")).toHaveLength(2);
});

itInSoak("shrinks and grows again without computing anything twice", async () => {
  const jobs = await start();
  await jobs.scale(8);
  await jobs.waitForWorkers(8, { timeoutMs: 60_000 });
  const client = await Client.connect(jobs);
  const ledger = join(farm.shared, `ledger-${process.pid}`);
  const note = (i: number, path: string) => {
    process.getBuiltinModule("node:fs").appendFileSync(path, `${i}\n`);
    return new Float64Array(1000).fill(i);
  };
  const numbers = Array.from({ length: 40 }, (_, i) => i);
  const futures = client.map(note, [numbers], { args: [ledger] });
  await until(async () => {
    const values = await client.gather(futures);
    return values.length === 40;
  }, 30_000);
  await jobs.scale(2);
  await until(() => live(jobs).length === 2, 60_000);
  await jobs.scale(8);
  await jobs.waitForWorkers(8, { timeoutMs: 60_000 });
  const values = await client.gather(futures);
  expect(values.map((value) => value[999])).toEqual(numbers);
  expect(readFileSync(ledger, "utf8").trim().split("\n")).toHaveLength(40);
  rmSync(ledger);
  await client.close();
});

itInSoak("close with drain lets running tasks finish, even without another worker", async () => {
  const jobs = await start();
  await jobs.scale(1);
  const client = await Client.connect(jobs);
  const slow = async (x: number, ms: number) => {
    await new Promise((resolve) => setTimeout(resolve, ms));
    return x;
  };
  const held = client.submit(slow, [1, 0]);
  await held.result();
  const running = client.submit(slow, [2, 12_000]).result();
  const isRunning = async () => [...(await client.processing()).values()].flat().length > 0;
  await until(isRunning, 10_000);
  await jobs.close({ drain: true });
  expect(await running).toBe(2);
  expect(held.isDone).toBe(true);
  await client.close();
});

itInSoak("keeps its workers while the controller is down", async () => {
  const jobs = await start();
  await jobs.scale(2);
  await jobs.waitForWorkers(2, { timeoutMs: 60_000 });
  const names = live(jobs).map(({ name }) => name);
  const client = await Client.connect(jobs);
  await farm.stopController();
  try {
    const slow = async (x: number) => {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      return x + 1;
    };
    const futures = client.map(slow, [[1, 2, 3, 4, 5, 6]]);
    expect(await client.gather(futures)).toEqual([2, 3, 4, 5, 6, 7]);
  } finally {
    await farm.startController();
  }
  expect(live(jobs).map(({ name }) => name)).toEqual(names);
  await client.close();
});

itInSoak("gives up when every job fails, and shows the jobs' output", async () => {
  const jobs = await start({ nodePath: "/no/such/node" });
  await jobs.scale(4);
  await expect(jobs.waitForWorkers(4, { timeoutMs: 60_000 })).rejects.toMatchObject({
    code: "WORKERS_NOT_STARTED",
    message: expect.stringMatching(/\/no\/such\/node\W+No such file/),
  });
  const logs = await jobs.logs();
  expect([...logs.values()].every((text) => text.includes("/no/such/node"))).toBe(true);
  expect(logs.size).toBe(4);
});

itInSoak("finds the jobs' output at a path that the user has set", async () => {
  const folder = mkdtempSync(join(farm.env.ACME_HOME as string, "said here "));
  const jobExtraDirectives = [`--output="${folder}/%x-%j.out"`];
  const jobs = await start({ nodePath: "/no/such/node", jobExtraDirectives });
  await jobs.scale(2);
  await expect(jobs.waitForWorkers(2, { timeoutMs: 60_000 })).rejects.toThrow("/no/such/node");
  const logs = [...(await jobs.logs()).values()];
  expect(logs.length).toBeGreaterThanOrEqual(2);
  expect(logs.every((text) => text.includes("/no/such/node"))).toBe(true);
  expect(readdirSync(folder)).toHaveLength(logs.length);
});
