// Local clusters that are scaled, restarted, forgotten, or lose the program that started them.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { availableParallelism } from "node:os";
import { join, parse } from "node:path";
import { Client, LocalCluster } from "@acme/client";
import { execa } from "execa";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { needsProc } from "../skip-with-reason.js";
import { expectFasterInSoak, firstInCi, itInSoak } from "../soak-mode.js";
import { ask, processesWith, TestFolder } from "./processes.js";

beforeEach(needsProc);

const small = { threadsPerWorker: 1, logLevel: "silent" } as const;
const alive = (pid: number) => existsSync(`/proc/${pid}`);

it("scales up and down in request order, and refuses invalid sizes", async () => {
  const cluster = await LocalCluster.start({ ...small, nWorkers: 1 });
  await using client = await Client.connect(cluster);
  await Promise.all([cluster.scale(3), cluster.scale(2)]);
  expect(cluster.nWorkers).toBe(2);
  await expect.poll(async () => (await client.ncores()).size, { timeout: 20_000 }).toBe(2);
  await expect(cluster.scale(-1)).rejects.toMatchObject({ code: "LOCAL_CLUSTER" });
  await expect(cluster.scale(0.5)).rejects.toMatchObject({ code: "LOCAL_CLUSTER" });
  const pids = cluster.workerPids;
  await cluster.close();
  await cluster.close();
  await expect(cluster.scale(1)).rejects.toThrow(/closed/);
  expect(pids.filter(alive)).toEqual([]);
});

itInSoak("can be closed before its last worker has started", async () => {
  const nWorkers = availableParallelism() + 1;
  // The last one waits only briefly for the first, so a busy machine may never close before it starts.
  let wasEarly = false;
  for (let attempt = 0; attempt < 10 && !wasEarly; attempt++) {
    const cluster = await LocalCluster.start({ ...small, nWorkers });
    const startedMs = performance.now();
    expect(cluster.nWorkers).toBe(nWorkers);
    const pids = cluster.workerPids;
    wasEarly = pids.length < nWorkers;
    await cluster.close();
    expectFasterInSoak(performance.now() - startedMs, 5_000);
    expect([...pids, ...cluster.workerPids].filter(alive)).toEqual([]);
  }
});

it("starts with a warning if credentials cannot be kept private", async () => {
  using folder = new TestFolder();
  mkdirSync(folder.file("clusters"));
  chmodSync(folder.file("clusters"), 0o777);
  vi.stubEnv("ACME_HOME", folder.file(""));
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => {
    warn.mockRestore();
    vi.unstubAllEnvs();
  });
  await using _cluster = await LocalCluster.start({ ...small, nWorkers: 0 });
  await expect
    .poll(() => warn.mock.calls.join())
    .toMatch(/acme top will not find .* set ACME_HOME/s);
});

it("keeps results when workers are scaled away", async () => {
  await using cluster = await LocalCluster.start({ ...small, nWorkers: 2 });
  await using client = await Client.connect(cluster);
  await client.waitForWorkers(2);
  const large = (n: number) => new Float64Array(50_000).fill(n);
  const futures = client.map(large, [[1, 2, 3, 4]]);
  await client.gather(futures);
  await cluster.scale(1);
  const values = (await client.gather(futures)) as Float64Array[];
  expect(values.map((value) => value[7])).toEqual([1, 2, 3, 4]);
});

it("restarts its worker processes when a client asks for it", async () => {
  await using cluster = await LocalCluster.start({ ...small, nWorkers: 2 });
  await using client = await Client.connect(cluster);
  await client.waitForWorkers(2);
  const before = cluster.workerPids;
  const pending = client.submit((x: number) => x, [1]);
  await pending.result();
  await client.restart();
  expect(cluster.workerPids).toHaveLength(2);
  expect(cluster.workerPids.filter((pid) => before.includes(pid))).toEqual([]);
  expect(await client.submit((x: number) => x + 1, [2]).result()).toBe(3);
});

it("shuts down completely when its scheduler is stopped externally", async () => {
  const cluster = await LocalCluster.start({ ...small, nWorkers: 2 });
  const client = await Client.connect(cluster);
  await client.waitForWorkers(2);
  const pids = cluster.workerPids;
  await client.close();
  await ask(cluster.schedulerAddress, { op: "terminate" }, cluster.security);
  await expect.poll(() => pids.filter(alive), { timeout: 5_000 }).toEqual([]);
  await expect.poll(() => cluster.nWorkers).toBe(0);
  await cluster.close();
});

it("refuses invalid options, and leaves nothing behind", async () => {
  await expect(LocalCluster.start({ nWorkers: -2 })).rejects.toThrow(/^nWorkers/);
  await expect(LocalCluster.start({ memoryLimit: "lots" })).rejects.toThrow(/^memoryLimit/);
  using folder = new TestFolder();
  writeFileSync(folder.file("file"), "");
  const localDirectory = folder.file("file/below");
  const start = LocalCluster.start({ ...small, nWorkers: 1, localDirectory });
  await expect(start).rejects.toMatchObject({ code: "WORK_FOLDER" });
});

/** Runs a program that starts a cluster in this folder, prints its workers' pids, then this. */
function program(folder: TestFolder, then: string, execArgv: string[] = []) {
  const code = `
    import { Client, LocalCluster } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
    const cluster = await LocalCluster.start({
      nWorkers: 2, threadsPerWorker: 1, localDirectory: ${JSON.stringify(folder.path)},
    });
    const client = await Client.connect(cluster);
    await client.waitForWorkers(2);
    console.log(cluster.workerPids.join(" "));
    ${then}`;
  const file = folder.file("program.mjs");
  writeFileSync(file, code);
  return execa(process.execPath, [...execArgv, file], { cwd: folder.path, reject: false });
}

const executors = ["process-main", "thread-main"];

it.each(
  firstInCi(1, [
    { options: [], loadedBy: [...executors, "program"] },
    {
      options: ["--no-warnings"],
      loadedBy: [...executors, "program", "scheduler-thread", "worker-process"],
    },
  ]),
)("with tsx and $options, loads tsx in $loadedBy", async ({ options, loadedBy }) => {
  using folder = new TestFolder();
  // In the place of tsx, one that tells who loads it; the tests of packages have the real one.
  mkdirSync(folder.file("node_modules/tsx"), { recursive: true });
  const recordLoad = `require("node:fs").appendFileSync("loaded", process.argv[1] + "\\n");`;
  writeFileSync(folder.file("node_modules/tsx/index.js"), recordLoad);
  const calls = `
    await client.submit(() => 1, []).result();
    await client.submit(() => 2, [], { executor: "process" }).result();
    await client.close();
    await cluster.close();`;
  const { exitCode, stderr } = await program(folder, calls, ["--import", "tsx", ...options]);
  expect(exitCode, stderr).toBe(0);
  const files = readFileSync(folder.file("loaded"), "utf8").trim().split("\n");
  expect(new Set(files.map((file) => parse(file).name))).toEqual(new Set(loadedBy));
});

it.each(
  firstInCi(1, [
    ["is killed", 'process.kill(process.pid, "SIGKILL");'],
    ["forgets to close and exits", "process.exit(3);"],
    ["dies of an error", 'setTimeout(() => { throw new Error("mine") });'],
    [
      "is killed while tasks never end",
      `client.map(() => { for (;;); }, [[1, 2]], { pure: false });
     setTimeout(() => process.kill(process.pid, "SIGKILL"), 500);`,
    ],
  ]),
)("leaves no process behind when its program %s", async (_, then) => {
  using folder = new TestFolder();
  const { stdout } = await program(folder, then);
  const pids = stdout.trim().split(" ").map(Number);
  expect(pids).toHaveLength(2);
  await expect.poll(() => pids.filter(alive), { timeout: 10_000 }).toEqual([]);
  expect(processesWith(folder.path)).toEqual([]);
});

itInSoak("removes its folder, and those that killed programs left", async () => {
  using folder = new TestFolder();
  await program(folder, 'process.kill(process.pid, "SIGKILL");');
  const left = readdirSync(folder.path).filter((name) => name.startsWith("cluster-"));
  expect(left).toHaveLength(1);
  mkdirSync(join(folder.path, left[0] as string, "deep"), { recursive: true });
  const cluster = await LocalCluster.start({ ...small, nWorkers: 1, localDirectory: folder.path });
  await expect.poll(() => existsSync(join(folder.path, left[0] as string))).toBe(false);
  await cluster.close();
  expect(readdirSync(folder.path)).toEqual(["program.mjs"]);
});
