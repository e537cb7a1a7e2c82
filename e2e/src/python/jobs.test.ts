// Jobs with Python workers beside ours are started for work that they can run, and retire without
// losing results.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, ParallelMap, python } from "@acme/client";
import { type JobQueueOptions, LocalJobCluster } from "@acme/jobqueue";
import { expect, it, onTestFinished } from "vitest";
import { pythonFor } from "./site.js";

const eager = { intervalMs: 100, cooldownMs: 0 };
const patient = { timeout: 30_000, interval: 100 };

const nap = python.source<(seconds: number, ledger: string) => number>(
  `
import os, time
def nap(seconds, ledger):
    with open(ledger, "a") as file:
        file.write("x")
    time.sleep(seconds)
    return os.getpid()
`,
  "nap",
);

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), "acme-python-jobs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function start(options: JobQueueOptions = {}) {
  const ledger = join(newFolder(), "ledger");
  const small = { cores: 1, memory: "400 MB", logLevel: "silent" } as const;
  const cluster = await LocalJobCluster.start({ ...small, ...options });
  const client = await Client.connect(cluster);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
  });
  const begun = () => (existsSync(ledger) ? readFileSync(ledger).length : 0);
  const live = () => cluster.jobs().flatMap(({ phase, name }) => (phase === "over" ? [] : [name]));
  return { cluster, client, ledger, begun, live };
}

it("a retiring job finishes its Python calls, and hands over their results", async (context) => {
  const executable = pythonFor(context);
  const { cluster, client, ledger, begun, live } = await start({
    python: { workers: 1, executable },
  });
  await cluster.scale({ jobs: 2 });
  await client.waitForWorkers(4);
  const futures = client.map(nap, [[0, 0, 3, 3, 0, 0]], { args: [ledger] });
  await expect.poll(begun, patient).toBeGreaterThanOrEqual(4);
  await cluster.scale({ jobs: 1 });
  await expect.poll(live, patient).toHaveLength(1);
  expect(new Set(await client.gather(futures)).size).toBe(2);
  expect(begun()).toBe(6);
  expect(await client.ncores()).toHaveLength(2);
});

it("an adaptive cluster keeps jobs that run a Python call or hold its result", async (context) => {
  const executable = pythonFor(context);
  const { cluster, client, ledger, begun, live } = await start({
    python: { workers: 2, executable },
  });
  await cluster.scale({ jobs: 2 });
  await client.waitForWorkers(6);
  const [first] = live();
  const place = { workers: `python-${first}-1`, allowOtherWorkers: true };
  const future = client.submit(nap, [4, ledger], place);
  await expect.poll(begun, patient).toBe(1);
  cluster.adapt({ ...eager, maximumJobs: 2 });
  await expect.poll(live, patient).toEqual([first]);
  await future.result();
  await sleep(1_500);
  expect([live(), begun()]).toEqual([[first], 1]);
  future.release();
  await expect.poll(live, patient).toEqual([]);
  await client.submit(nap, [0, ledger]).result();
  expect(begun()).toBe(2);
});

it("scales up at once for quick Python calls, although the scheduler has only a few", async (context) => {
  const executable = pythonFor(context);
  const shape = { cores: 8, processes: 1, python: { workers: 1, executable } };
  const { cluster, client, ledger, begun } = await start(shape);
  await cluster.scale({ jobs: 1 });
  await client.waitForWorkers(2);
  const stop = new AbortController();
  const map = new ParallelMap(nap, Array(800).fill(0.03), ledger);
  const run = map.compute({ client, output: "none", verbose: false, signal: stop.signal });
  await expect.poll(begun, patient).toBeGreaterThan(80);
  cluster.adapt({ intervalMs: 60_000, maximumJobs: 3 });
  await expect.poll(() => cluster.jobs()).toHaveLength(3);
  stop.abort();
  await expect(run).rejects.toThrow();
});

it("does not start jobs without Python for Python calls", async () => {
  const { cluster, client, ledger } = await start();
  const waiting = client.submit(nap, [1, ledger]);
  cluster.adapt({ ...eager, maximumJobs: 3 });
  await sleep(1_000);
  expect(cluster.jobs()).toEqual([]);
  expect(await client.submit(() => 1, []).result()).toBe(1);
  await waiting.cancel();
});

it("starts jobs whose prologue starts Python workers, and keeps them while calls run", async (context) => {
  const executable = pythonFor(context);
  const address = join(newFolder(), "address");
  const worker = "-m distributed.cli.dask_worker --nthreads 1 --no-dashboard --host 127.0.0.1";
  const { cluster, client, ledger, begun, live } = await start({
    security: false,
    host: "127.0.0.1",
    jobScriptPrologue: [`'${executable}' ${worker} "$(cat '${address}')" &`],
  });
  writeFileSync(address, cluster.schedulerAddress);
  cluster.adapt({ ...eager, maximumJobs: 3 });
  const future = client.submit(nap, [2, ledger]);
  await expect.poll(begun, patient).toBe(1);
  await future.result();
  expect([cluster.jobs().length, begun()]).toEqual([1, 1]);
  future.release();
  await expect.poll(live, patient).toEqual([]);
});
