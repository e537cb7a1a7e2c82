// A program is killed for the memory that it really uses, and pages that its processes share count
// once. Runs Python under a real nanny, with a summed resident memory of twice the limit.
import { spawnSync } from "node:child_process";
import { Client, command, LocalCluster } from "@acme/client";
import { beforeEach, expect, it } from "vitest";
import { skipWithReason } from "../skip-with-reason.js";
import { itInSoak } from "../soak-mode.js";

beforeEach((context) => {
  const probe = "assert 'Pss_File' in open('/proc/self/smaps_rollup').read()";
  if (spawnSync("python3", ["-c", probe]).status !== 0)
    skipWithReason(context, "it needs python3, and a Linux that tells what processes share");
});

/** @returns what the program has printed, or its error; the worker must outlive it */
async function run(program: string): Promise<unknown> {
  const one = { nWorkers: 1, threadsPerWorker: 1, memoryLimit: "300 MB" };
  await using cluster = await LocalCluster.start({ ...one, logLevel: "silent" });
  await using client = await Client.connect(cluster);
  await client.waitForWorkers(1);
  const { workerPids } = cluster;
  const future = client.submit(command("python3", ["-c", program], { output: "json" }), []);
  const printed = await future.result().catch(String);
  expect(cluster.workerPids).toEqual(workerPids);
  return printed;
}

const killed = /SIGKILL .* out of memory/;

const forks = (then: string) => `
import os, time
data = bytearray(b"x") * 100_000_000
for _ in range(5):
    if os.fork() == 0:
        time.sleep(2)
        ${then}
        os._exit(0)
print([os.wait()[1] for _ in range(5)])`;

it("lets forked processes share their data", async () => {
  expect(await run(forks("pass"))).toEqual([0, 0, 0, 0, 0]);
});

itInSoak("kills forked processes that exceed the limit by copy-on-write", async () => {
  const writing = forks("data[::1000] = bytes(100_000); time.sleep(20)");
  expect(await run(writing)).toMatch(killed);
});

itInSoak("lets a program map a file that is larger than the limit", async () => {
  // Not in /tmp, which may be memory itself.
  const mapping = `
import mmap, tempfile, time
file = tempfile.TemporaryFile(dir="/var/tmp")
file.truncate(600_000_000)
data = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
print(len(data[::1000]))
time.sleep(2)`;
  expect(await run(mapping)).toBe(600_000);
});

it("kills a whole pool when one of its processes uses too much memory", async () => {
  const pool = `
import multiprocessing, time
def hungry():
    data = b"x" * 400_000_000
    time.sleep(20)
multiprocessing.get_context("fork").Pool(2).apply(hungry)`;
  expect(await run(pool)).toMatch(killed);
});
