// Python workers of a local cluster: missing requirements are reported before anything waits, and
// no process outlives the cluster.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, LocalCluster, ParallelMap, python } from "@acme/client";
import { expect, it, onTestFinished } from "vitest";
import { pythonFor, pythonSite } from "./site.js";

/** Whether anything is left of what that process has started. */
const isAlive = (pid: number): boolean => {
  try {
    return process.kill(-pid, 0);
  } catch {
    return false;
  }
};

it("names an interpreter that lacks Dask, and what to install", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-bare-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const executable = join(folder, "python");
  // A real one, that sees no packages.
  writeFileSync(executable, '#!/bin/sh\nexec python3 -S "$@"\n');
  chmodSync(executable, 0o700);
  const start = (name: string) =>
    LocalCluster.start({ nWorkers: 1, python: { workers: 1, executable: name } });
  await expect(start(executable)).rejects.toThrow(
    new RegExp(`need dask and distributed.*\\n?.*${executable} -m pip install`, "s"),
  );
  await expect(start(join(folder, "missing"))).rejects.toThrow(/cannot start.*python\.executable/);
  await expect(start("true")).rejects.toThrow("true is not a Python");
});

it("a cluster closes quickly with all its processes, even busy ones", async (context) => {
  const executable = pythonFor(context);
  const cluster = await LocalCluster.start({ nWorkers: 1, python: { workers: 2, executable } });
  const client = await Client.connect(cluster);
  await client.waitForWorkers(3);
  const pid = cluster.pythonPid as number;
  const busy = client.submit(python("time:sleep"), [60]);
  busy.result().catch(() => {});
  await sleep(500);
  await client.close();
  const startMs = performance.now();
  await cluster.close();
  expect(performance.now() - startMs).toBeLessThan(2_000);
  // The system takes a moment to forget who has ended.
  await expect.poll(() => isAlive(pid)).toBe(false);
});

it("Python workers end with a program that is killed", async (context) => {
  const executable = pythonFor(context);
  const program = `
    import { LocalCluster } from ${JSON.stringify(import.meta.resolve("@acme/client"))};
    const python = { workers: 1, executable: ${JSON.stringify(executable)} };
    console.log((await LocalCluster.start({ nWorkers: 0, python })).pythonPid);
  `;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program]);
  const [line] = await once(child.stdout, "data");
  const pid = Number(line);
  expect(isAlive(pid)).toBe(true);
  await sleep(500);
  child.kill("SIGKILL");
  await expect.poll(() => isAlive(pid), { timeout: 20_000 }).toBe(false);
});

const waits = `
import operator, time, warnings
from distributed import Client

if __name__ == "__main__":
    told = []
    warnings.simplefilter("always")
    warnings.showwarning = lambda message, *rest, **more: told.append(str(message))
    client = Client(timeout="20s")
    future = client.submit(operator.methodcaller("__js__", "/nowhere.mjs#f"), 1)
    for _ in range(300):
        if told:
            break
        time.sleep(0.1)
    print(told, future.status)
`;

it("a Python client is warned that its JavaScript tasks have no worker", async (context) => {
  await using site = await pythonSite(context);
  await site.startWorkers(1, { nanny: false });
  expect(await site.run(waits)).toMatch(
    /waits for a JavaScript worker, but none is connected.* pending$/,
  );
});

it("a map fails with the reason once its Python workers are given up", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "acme-broken-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "tornado.py"), "import a_dependency_that_is_missing\n");
  const workers = { workers: 1, executable: pythonFor(context), env: { PYTHONPATH: folder } };
  const cluster = await LocalCluster.start({ nWorkers: 1, python: workers });
  await using client = await Client.connect(cluster, { closesCluster: true });
  const map = new ParallelMap(python("math:sqrt"), [4]);
  await expect(map.compute({ client, output: "memory", progress: false })).rejects.toThrow(
    /not restarted again.*a_dependency_that_is_missing/s,
  );
});
