// Calls that are stopped from outside: none counts as done, and programs get a grace period to
// clean up.
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, command, getTaskContext, LocalCluster, ParallelMap } from "@acme/client";
import { expect, onTestFinished, test } from "vitest";
import { itInSoak } from "../soak-mode.js";
import { mapSite, temporaryFolder } from "./fixtures/map-site.js";

const site = mapSite();
const { here } = site;

const script = (text: string) => command("sh", ["-c", text.replaceAll(/[{}]/g, "$&$&"), "{0}"]);

/** The numbers that a call writes when it is ready to be stopped. */
async function begun(folder: string): Promise<number[]> {
  const file = join(folder, "begun");
  const read = () => (existsSync(file) ? readFileSync(file, "utf8") : "");
  await expect.poll(read, { timeout: 30_000 }).toMatch(/\n$/);
  return read().trim().split(" ").map(Number);
}

/** The first time it waits, and ends with 0 on a signal; the second time it does all its work. */
const simulation = `cd "$0"; [ -e begun ] && { echo whole; exit; }
trap 'echo half; exit 0' TERM USR2; echo $PPID $$ > begun; while :; do sleep 0.05; done`;

const byItself = (folder: string) =>
  execFileSync("sh", ["-c", simulation, folder], { encoding: "utf8" }).trim();

async function listening(folder: string): Promise<string> {
  if (existsSync(join(folder, "begun"))) return "whole";
  const signalled = new Promise((done) => process.once("SIGTERM", done));
  writeFileSync(join(folder, "begun"), `${process.pid}\n`);
  await signalled;
  return "half";
}

test.each([
  ["a program", script(simulation), {}, "SIGUSR2"],
  ["a function with a child process", byItself, {}, "SIGUSR2"],
  ["a function that listens", listening, { executor: "process" }, "SIGTERM"],
] as const)("%s runs again after a signal to its job", async (_, fn, options, signal) => {
  const folder = temporaryFolder();
  const outputDir = join(folder, "out");
  const pmap = new ParallelMap(fn as (folder: string) => unknown, [folder]);
  const computing = pmap.compute({ ...here(), ...options, outputDir, output: "serialized" });
  for (const pid of await begun(folder)) process.kill(pid, signal);
  const [path = ""] = await computing;
  expect(readFileSync(path, "latin1")).toContain("whole");
  expect(readdirSync(outputDir).sort()).toEqual(
    [".acme", basename(path), "provenance.json"].sort(),
  );
});

itInSoak(
  "a task outside a map reruns too, even if its program is signalled before the worker",
  async () => {
    const folder = temporaryFolder();
    const future = site.client.submit(script(simulation), [folder]);
    const [worker = 0, program = 0] = await begun(folder);
    await sleep(10_000);
    process.kill(program, "SIGUSR2");
    // It notices within 50 ms, and its task then waits for 500 ms.
    await sleep(100);
    process.kill(worker, "SIGUSR2");
    expect(await future.result()).toBe("whole");
  },
);

test("a call that is interrupted every time fails, and names the time limit", async () => {
  const always = script("sleep 0.01; kill -s USR2 $PPID");
  const computing = new ParallelMap(always, [1]).compute({ ...here(), output: "memory" });
  await expect(computing).rejects.toThrow(/interrupted by SIGUSR2.*longer walltime/);
});

test("a cancelled function that returns early leaves no result", async () => {
  const folder = temporaryFolder();
  const heedful = async (to: string) => {
    const { signal } = getTaskContext();
    appendFileSync(join(to, "begun"), "0\n");
    await new Promise((done) => signal.addEventListener("abort", done));
    setTimeout(() => writeFileSync(join(to, "returned"), ""), 200);
    return 0.5;
  };
  const stop = new AbortController();
  const options = { ...here(), outputDir: join(folder, "out"), signal: stop.signal };
  const computing = new ParallelMap(heedful, [folder]).compute(options);
  await begun(folder);
  stop.abort(new Error("enough"));
  await expect(computing).rejects.toThrow("enough");
  await expect.poll(() => existsSync(join(folder, "returned")), { timeout: 20_000 }).toBe(true);
  expect(readdirSync(join(folder, "out", "heedful_payload"))).toEqual([]);
});

/** Takes longer to clean up than an executor is waited for, and says so on both streams. */
const tidy = script(`cd "$0"; trap 'sleep 1; echo bye; echo bye >&2; touch clean; exit 0' TERM
echo $PPID > begun; sleep 60 & wait`);

const isClean = (folder: string) => existsSync(join(folder, "clean"));

test("a program has cleaned up by the time its call fails with a timeout", async () => {
  const folder = temporaryFolder();
  const options = { ...here(), output: "memory", timeLimitMs: 1_500 } as const;
  await expect(new ParallelMap(tidy, [folder]).compute(options)).rejects.toThrow("time limit");
  expect(isClean(folder)).toBe(true);
});

test("a program has cleaned up when its cluster has closed", async () => {
  const folder = temporaryFolder();
  const cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "silent" });
  const client = await Client.connect(cluster);
  onTestFinished(() => client.close());
  client
    .submit(tidy, [folder])
    .result()
    .catch(() => {});
  await begun(folder);
  await cluster.close();
  expect(isClean(folder)).toBe(true);
});

itInSoak("a program cleans up when its worker is killed", async () => {
  const folder = temporaryFolder();
  const quiet = script(`cd "$0"; [ -e begun ] && exit; trap 'sleep 1; touch clean; exit' TERM
echo $PPID > begun; sleep 60 & wait`);
  // A cluster of its own: results of earlier tests would be lost with the worker and computed again.
  await using cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "silent" });
  await using client = await Client.connect(cluster);
  const future = client.submit(quiet, [folder]);
  const [worker = 0] = await begun(folder);
  await sleep(100);
  process.kill(worker, "SIGKILL");
  await expect.poll(() => isClean(folder), { timeout: 20_000 }).toBe(true);
  await future.result();
});

test("a program that finishes during a graceful worker shutdown counts as done", async () => {
  const folder = temporaryFolder();
  await using cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "silent" });
  await using client = await Client.connect(cluster);
  const future = client.submit(script('echo 0 > "$0/begun"; sleep 0.5; echo whole'), [folder]);
  await begun(folder);
  cluster.scale(0).catch(() => {});
  expect(await future.result()).toBe("whole");
});
