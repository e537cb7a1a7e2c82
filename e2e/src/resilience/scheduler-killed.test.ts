// A scheduler that dies during work restarts automatically, its workers and clients continue, and
// nothing is left behind. Uses real processes with kill -9, and a thread that dies.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "@acme/client";
import { execa } from "execa";
import { afterEach, beforeEach, expect, it } from "vitest";
import {
  childrenOf,
  command,
  contactIn,
  processesWith,
  type Running,
  startMs,
  TestFolder,
} from "../cluster-processes/processes.js";
import { pythonSite } from "../python/site.js";
import { needsProc } from "../skip-with-reason.js";
import { expectFasterInSoak, firstInCi, itInSoak } from "../soak-mode.js";

beforeEach(needsProc);

const running: Running[] = [];
afterEach(async () => {
  for (const one of running) one.kill("SIGTERM");
  await Promise.all(running.splice(0));
});

function started(name: "scheduler" | "worker", ...args: string[]) {
  const one = command(name, args);
  running.push(one);
  return one;
}

const contactOf = (cluster: string) =>
  contactIn(join(process.env.ACME_HOME ?? "", "clusters", cluster, "scheduler.json"));

async function schedulerOf(cluster: string) {
  const watcher = started("scheduler", "--name", cluster, "--port", "0", "--no-dashboard");
  await expect.poll(() => contactOf(cluster), { timeout: startMs }).toBeDefined();
  return { watcher, pid: watcher.pid as number };
}

function killScheduler(watcher: number): void {
  for (const pid of childrenOf(watcher)) process.kill(pid, "SIGKILL");
}

const slowSquare = async (x: number) => {
  await new Promise((resolve) => setTimeout(resolve, 20));
  return x * x;
};

it("a killed scheduler restarts at its address, and its client and workers continue", async () => {
  const { watcher, pid } = await schedulerOf("killed");
  started("worker", "--cluster", "killed", "--nworkers", "2", "--nthreads", "1");
  await using client = await Client.connect({ name: "killed" });
  const known = client.submit((x: number) => x + 1, [0]);
  expect(await known.result()).toBe(1);
  const before = contactOf("killed");
  for (let kill = 0; kill < 3; kill++) {
    const inputs = Array.from({ length: 200 }, (_, i) => 1_000 * kill + i);
    const futures = client.map(slowSquare, [inputs]);
    await futures[20]?.result();
    killScheduler(pid);
    expect(await client.gather(futures)).toEqual(inputs.map((x) => x ** 2));
  }
  killScheduler(pid);
  const killedMs = performance.now();
  expect(await client.submit((x: number) => x + 1, [known]).result()).toBe(2);
  const tookMs = Math.round(performance.now() - killedMs);
  console.info(`a result ${tookMs} ms after the scheduler was killed`);
  // One second on a machine that does nothing else.
  expectFasterInSoak(tookMs, 10_000);
  const { address, pid: reported } = contactOf("killed") ?? {};
  expect([address, reported]).toEqual([before?.address, pid]);
  watcher.kill("SIGTERM");
  expect((await watcher).exitCode).toBe(0);
  expect(contactOf("killed")).toBeUndefined();
});

itInSoak(
  "a killed scheduler restarts although a preload has used its supervisor's channel",
  async () => {
    using folder = new TestFolder();
    const preload = folder.file("reports.cjs");
    writeFileSync(preload, "setInterval(() => process.send?.({ required: 1 }), 20).unref();");
    const flags = ["--name", "reported", "--port", "0", "--no-dashboard"];
    const watcher = command("scheduler", flags, ["--require", preload]);
    running.push(watcher);
    await using client = await Client.connect({ name: "reported" }, { timeoutMs: startMs });
    const { id, address } = await client.schedulerInfo();
    killScheduler(watcher.pid as number);
    const now = () => client.schedulerInfo().catch(() => ({ id }));
    await expect.poll(now).not.toMatchObject({ id });
    expect(contactOf("reported")?.address).toBe(address);
  },
);

it("scheduler and worker restart although their working directory is gone", async () => {
  const folder = new TestFolder();
  const place = { cwd: folder.path };
  const flags = ["--name", "homeless", "--port", "0", "--no-dashboard"];
  const watcher = command("scheduler", flags, [], place);
  const nanny = command("worker", ["--cluster", "homeless", "--nworkers", "1"], [], place);
  running.push(nanny, watcher);
  await using client = await Client.connect({ name: "homeless" }, { timeoutMs: startMs });
  await client.waitForWorkers(1);
  folder[Symbol.dispose]();
  const children = [watcher, nanny].flatMap(({ pid }) => childrenOf(pid as number));
  for (const pid of children) process.kill(pid, "SIGKILL");
  expect(await client.submit(() => process.cwd(), []).result({ timeoutMs: startMs })).toBe("/");
});

const pythonProgram = `
import os, signal, sys, time
from distributed import Client

if __name__ == "__main__":
    client = Client(timeout="60s")
    held, running = client.submit(abs, -1), client.submit(time.sleep, 600)
    print(held.result())
    os.kill(int(sys.argv[1]), signal.SIGKILL)
    began = time.monotonic()
    while not held.cancelled() and time.monotonic() - began < 60:
        time.sleep(0.01)
    for future in held, running:
        try:
            future.result(timeout=60)
        except Exception as error:
            print(type(error).__name__, "lost the connection to the scheduler" in str(error))
    print(future.status, time.monotonic() - began < 10)
    client.wait_for_workers(1, timeout=120)
    print(client.submit(abs, -2).result(timeout=60))
    client.close()
`;

itInSoak(
  "a scheduler restart cancels the futures of a Python client, which stays usable",
  {
    timeout: 300_000,
  },
  async (context) => {
    // With TLS, Dask's client now and then reaches the port of the dying process, and then stops trying:
    // tornado raises a ValueError for that, and the client tries again only after an OSError.
    await using site = await pythonSite(context, { insecure: true });
    await site.startWorkers(1, { nanny: false });
    const [pid] = childrenOf(site.scheduler.pid as number);
    const output = site.run(pythonProgram, [`${pid}`]);
    // Workers of Dask end with their scheduler.
    await expect.poll(() => site.workers(), { timeout: startMs }).toEqual([]);
    await site.startWorkers(1, { nanny: false });
    const lost = "FutureCancelledError True";
    expect(await output).toBe(["1", lost, lost, "cancelled True", "2"].join("\n"));
  },
);

it("the scheduler exits with its supervisor", async () => {
  const { watcher, pid } = await schedulerOf("left-alone");
  const [scheduler] = childrenOf(pid);
  expect(scheduler).toBeDefined();
  watcher.kill("SIGKILL");
  await expect.poll(() => processesWith("left-alone"), { timeout: 5_000 }).toEqual([]);
});

itInSoak("a scheduler that keeps crashing is given up with a clear error", async () => {
  const { watcher, pid } = await schedulerOf("hopeless");
  const killing = setInterval(() => killScheduler(pid), 50);
  const { exitCode, stderr } = await watcher;
  clearInterval(killing);
  expect(exitCode).toBe(1);
  expect(stderr).toMatch(/the scheduler died: SIGKILL; it died 13 times within 10 minutes/);
});

it("a killed scheduler does not restart with --no-restart", async () => {
  const watcher = started("scheduler", "--name", "once", "--port", "0", "--no-restart");
  await expect.poll(() => contactOf("once"), { timeout: startMs }).toBeDefined();
  expect(childrenOf(watcher.pid as number)).toEqual([]);
});

/** Makes the scheduler's thread die once, when a file appears. */
const dying = (file: string, how: string) => `
  import { existsSync, rmSync } from "node:fs";
  import { isMainThread, workerData } from "node:worker_threads";
  // The smallest heap that a scheduler gets.
  if (isMainThread) process.constrainedMemory = () => 2 ** 30;
  else if (workerData?.listen) setInterval(() => {
    if (!existsSync(${JSON.stringify(file)})) return;
    rmSync(${JSON.stringify(file)});
    ${how}
  }, 20).unref();`;

it.each(
  firstInCi(1, [
    ["makes a mistake", 'throw new TypeError("a mistake");', /a mistake/],
    ["fills its heap", "for (const all = []; ; ) all.push(new Array(1e6).fill(0.5));", /memory/],
  ]),
)("a local cluster continues when its scheduler %s", async (_, how, why) => {
  using folder = new TestFolder();
  const preload = `data:text/javascript,${encodeURIComponent(dying(folder.file("die"), how))}`;
  const program = `
    import { writeFileSync } from "node:fs";
    import { Client, LocalCluster } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
    const cluster = await LocalCluster.start({ nWorkers: 2, threadsPerWorker: 1 });
    const back = new Promise((resolve) => { globalThis.isBack = resolve; });
    const onLog = ({ event }) => event === "reconnected" && globalThis.isBack();
    const client = await Client.connect(cluster, { onLog });
    await client.waitForWorkers(2);
    const { schedulerAddress, dashboardLink, workerPids } = cluster;
    const one = client.submit((x) => x + 1, [0]);
    await one.result();
    writeFileSync(${JSON.stringify(folder.file("die"))}, "");
    await back;
    await client.submit((x) => x, [0]).result();
    const two = await client.submit((x) => x + 1, [one]).result();
    const same = cluster.schedulerAddress === schedulerAddress;
    const page = (await fetch(dashboardLink)).status;
    const workers = String(cluster.workerPids) === String(workerPids);
    await client.close();
    await cluster.close();
    console.log(JSON.stringify({ two, same, page, workers }));`;
  writeFileSync(folder.file("program.mjs"), program);
  const args = [`--import=${preload}`, folder.file("program.mjs")];
  const { stdout, stderr, exitCode } = await execa(process.execPath, args, { reject: false });
  expect(exitCode, stderr).toBe(0);
  expect(JSON.parse(stdout)).toEqual({ two: 2, same: true, page: 200, workers: true });
  expect(stderr).toMatch(/The scheduler at \S+ crashed and is being restarted/);
  expect(stderr).toMatch(why);
});
