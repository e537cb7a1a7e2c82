// A worker does not slow down user code, and still returns freed memory to the system. The tests
// count causes on real workers, because timings are unreliable on a busy machine.
import { setTimeout as sleep } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { Client, command, LocalCluster } from "@acme/client";
import { garbageCollector } from "@acme/comm/garbage-collector";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { needsProc, type SkippableContext, skipWithReason } from "../skip-with-reason.js";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { residentBytes } from "./real-memory.js";

beforeEach(needsProc);

const MB = 1_000_000;
const one = { nWorkers: 1, threadsPerWorker: 1, memoryLimit: "2 GB" };

afterEach(() => void vi.unstubAllEnvs());

function needGlibc(context: SkippableContext): void {
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  if (header.glibcVersionRuntime === undefined) skipWithReason(context, "this system has no glibc");
}

/** Makes and drops arrays of 100,000 pages in all. @returns how many pages were new to the process */
function newPages(): number {
  const before = process.resourceUsage().minorPageFault;
  for (let i = 0; i < 1_000; i++) new Uint8Array(409_600).fill(1);
  return process.resourceUsage().minorPageFault - before;
}

it("reuses the memory of dropped arrays for new ones", async (context) => {
  needGlibc(context);
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const pages = () => client.submit(newPages, [], { pure: false }).result();
  await expect.poll(pages).toBeLessThan(20_000);
});

itInSoak("falls back to fresh pages if no native addon can be loaded", async (context) => {
  needGlibc(context);
  vi.stubEnv("NODE_OPTIONS", "--no-addons");
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const pages = () => client.submit(newPages, [], { pure: false }).result();
  await pages();
  const { workerPids } = cluster;
  await sleep(1_000);
  expect(await pages()).toBeGreaterThan(20_000);
  expect(cluster.workerPids).toEqual(workerPids);
});

it.for(firstInCi(1, [50_000, MB]))(
  "returns freed arrays of %i bytes to the system around live ones",
  async (bytes, context) => {
    needGlibc(context);
    await using cluster = await LocalCluster.start(one);
    await using client = await Client.connect(cluster);
    const keepFew = async (size: number) => {
      newPages();
      await sleep(500);
      const arrays = Array.from({ length: (500 * MB) / size }, () => new Uint8Array(size).fill(1));
      Object.assign(globalThis, { few: arrays.filter((_, i) => i % 50 === 49) });
      return process.memoryUsage.rss();
    };
    const collect = () => garbageCollector()();
    expect(await client.submit(keepFew, [bytes]).result()).toBeGreaterThan(500 * MB);
    await client.submit(collect, []).result();
    await expect.poll(() => residentBytes(cluster.workerPids[0]!)).toBeLessThan(250 * MB);
  },
);

it.each([
  [undefined, []],
  ["65536", ["MALLOC_TRIM_THRESHOLD_=65536"]],
])("passes only the user's malloc threshold to programs: %s", async (threshold, seen) => {
  vi.stubEnv("MALLOC_TRIM_THRESHOLD_", threshold);
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const text = await client.submit(command("env", [], { output: "text" }), []).result();
  expect(text.split("\n").filter((line) => /MALLOC_(TRIM|DEFAULT)|hugetlb/.test(line))).toEqual(
    seen,
  );
});

// V8 drops the code of such a loop when its thread first gives a buffer away, and makes slower code then.
it("keeps a loop over a typed array optimized while values are transferred", async () => {
  await using cluster = await LocalCluster.start(one);
  await using client = await Client.connect(cluster);
  const inV8 = (code: string) => {
    setFlagsFromString("--allow-natives-syntax");
    return new Function(code)();
  };
  const run = (code: string) => client.submit(inV8, [code], { pure: false }).result();
  await run(`
    globalThis.sum = (array) => { let s = 0; for (let i = 0; i < 9; i++) s += array[i]; return s };
    %PrepareFunctionForOptimization(sum);
    sum(new Float64Array(9));
    %OptimizeFunctionOnNextCall(sum);
    sum(new Float64Array(9));`);
  const isOptimized = "sum(new Float64Array(9)); return %ActiveTierIsTurbofan(sum)";
  expect(await run(isOptimized)).toBe(true);
  for (const bytes of [10_000, MB]) {
    await client.submit((array: Uint8Array) => array, [new Uint8Array(bytes)]).result();
  }
  expect(await run(isOptimized)).toBe(true);
});
