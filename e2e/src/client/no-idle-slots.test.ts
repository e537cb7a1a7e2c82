// Tasks that wait for a resource or an input, and suspended processes, do not block other work.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster, type LocalClusterOptions } from "@acme/client";
import { expect, onTestFinished, test, vi } from "vitest";
import { command, contactIn, startMs, TestFolder } from "../cluster-processes/processes.js";

const timeoutMs = 15_000;

async function start(options: LocalClusterOptions) {
  const cluster = await LocalCluster.start({ logLevel: "error", ...options });
  const client = await Client.connect(cluster);
  onTestFinished(async () => {
    await client.close();
    await cluster.close();
  });
  return { cluster, client };
}

test("tasks that wait for a GPU occupy no thread, and run when a GPU worker joins", async () => {
  const { cluster, client } = await start({
    nWorkers: 1,
    threadsPerWorker: 4,
    resources: { GPU: 1 },
  });
  const folder = mkdtempSync(join(tmpdir(), "acme-gpu-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const train = async (name: string): Promise<number> => {
    writeFileSync(join(folder, name), "");
    while (!existsSync(join(folder, "end"))) await sleep(20);
    return process.pid;
  };
  const hasBegun = (name: string) => existsSync(join(folder, name));
  const gpu = { resources: { GPU: 1 } };
  const input = client.submit((name: string) => name, ["third"]);
  await input.wait();

  const queued = client.map(train, [["first", "second", "a", "b"]], gpu);
  await expect.poll(() => hasBegun("first"), { timeout: timeoutMs }).toBe(true);
  expect(await client.submit((x: number) => 2 * x, [4]).result({ timeoutMs })).toBe(8);

  await cluster.scale(2);
  await expect.poll(() => hasBegun("second"), { timeout: timeoutMs }).toBe(true);

  // With an input it is not queued: it has to be taken from the worker that got it.
  await client.cancel(queued.slice(2));
  const placed = client.submit(train, [input], gpu);
  await cluster.scale(3);
  await expect.poll(() => hasBegun("third"), { timeout: timeoutMs }).toBe(true);

  writeFileSync(join(folder, "end"), "");
  expect(new Set(await client.gather([...queued.slice(0, 2), placed])).size).toBe(3);
});

test("a worker runs other tasks while one task waits for a suspended peer", async () => {
  const { client } = await start({ nWorkers: 2, threadsPerWorker: 1 });
  await client.waitForWorkers(2, { timeoutMs });
  const [holder, reader] = Object.keys((await client.schedulerInfo()).workers);
  const input = client.submit(() => process.pid, [], { workers: holder });
  const pid = await input.result();
  process.kill(pid, "SIGSTOP");
  // A function of a name that has never run fills a slot.
  const pass = (x: number) => x;
  const waiting = client.submit(pass, [input], { workers: reader });
  try {
    await expect.poll(() => client.explain(waiting)).toMatch(/Sent to/);
    const other = client.submit((x: number) => 2 * x, [4], { workers: reader });
    expect(await other.result({ timeoutMs: 5_000 })).toBe(8);
    expect(await client.explain(waiting)).toMatch(/fetching an input stalled/);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  expect(await waiting.result({ timeoutMs })).toBe(pid);
});

test("a client stops waiting for a suspended worker that the scheduler has removed", async () => {
  vi.stubEnv("DASK_DISTRIBUTED__SCHEDULER__WORKER_TTL", "3s");
  onTestFinished(() => void vi.unstubAllEnvs());
  const { client } = await start({ nWorkers: 2, threadsPerWorker: 1, logLevel: "silent" });
  await client.waitForWorkers(2, { timeoutMs });
  // Too large to come with the news of its end.
  const future = client.submit(() => new Float64Array(100_000).fill(process.pid), []);
  const pid = (await future.result())[0] as number;
  process.kill(pid, "SIGSTOP");
  try {
    const scattered = client.scatter(7, { broadcast: true });
    expect((await future.result({ timeoutMs: 2 * timeoutMs }))[0]).not.toBe(pid);
    expect(await (await scattered).result()).toBe(7);
  } finally {
    // Its nanny may have ended it by now.
    spawnSync("kill", ["-KILL", `${pid}`]);
  }
}, 60_000);

test("reports the other workers' versions while one worker is suspended", async () => {
  const { client } = await start({ nWorkers: 2, threadsPerWorker: 1 });
  await client.waitForWorkers(2, { timeoutMs });
  const [stopped, other] = Object.keys((await client.schedulerInfo()).workers);
  const pid = await client.submit(() => process.pid, [], { workers: stopped }).result();
  process.kill(pid, "SIGSTOP");
  try {
    const { workers } = await client.getVersions();
    expect([...(workers as Map<string, unknown>).keys()]).toEqual([other]);
  } finally {
    process.kill(pid, "SIGCONT");
  }
}, 60_000);

test("a restart with a timeout returns although the scheduler is suspended", async () => {
  using folder = new TestFolder();
  const contact = folder.file("scheduler.json");
  const flags = ["--host", "127.0.0.1", "--port", "0", "--no-dashboard", "--no-restart"];
  const scheduler = command("scheduler", [...flags, "--scheduler-file", contact]);
  onTestFinished(async () => {
    scheduler.kill("SIGCONT");
    scheduler.kill();
    await scheduler;
  });
  await expect.poll(() => contactIn(contact), { timeout: startMs }).toBeDefined();
  await using client = await Client.connect({ schedulerFile: contact }, { onLog: () => {} });
  await client.whoHas([]);
  scheduler.kill("SIGSTOP");
  // The signal takes effect only when each thread runs again, and one of them could still answer.
  const words = ["-L", "-o", "state=", "-p", String(scheduler.pid)];
  await expect
    .poll(() => spawnSync("ps", words, { encoding: "utf8" }).stdout)
    .toMatch(/^(?:T\n)+$/);
  await expect(client.restart({ timeoutMs: 100 })).rejects.toMatchObject({ code: "RPC_TIMEOUT" });
}, 60_000);

test("quick tasks are spread over workers if their inputs take long to read", async () => {
  const { client } = await start({ nWorkers: 2, threadsPerWorker: 1 });
  await client.waitForWorkers(2, { timeoutMs });
  const workers = [...(await client.ncores()).keys()].slice(0, 1);
  const table = (id: number) => Array.from({ length: 100_000 }, (_, i) => ({ id, i }));
  const tables = client.map(table, [[1, 2, 3, 4, 5]], { workers });
  const getPid = (_: unknown) => process.pid;
  for (const _ of [1, 2]) await client.gather(client.map(getPid, [tables], { workers }));

  const inputs = Array.from({ length: 100 }, (_, i) => tables[i % 5]!);
  const pids = await client.gather(client.map(getPid, [inputs]));
  const onFirst = pids.filter((pid) => pid === pids[0]).length;
  expect(Math.min(onFirst, 100 - onFirst)).toBeGreaterThan(20);
});
