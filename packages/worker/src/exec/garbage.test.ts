// Goal: memory that only garbage holds is given back when it is needed, and collecting never takes
// over. Method: drop real shared buffers and look at the real size of this process.
import { constants, type PerformanceEntry, PerformanceObserver } from "node:perf_hooks";
import { expect, it, vi } from "vitest";
import { GarbageWatch } from "./garbage.js";

const MiB = 2 ** 20;

/** As large values do: weightless for V8, heavy for the machine. */
function dropShared(count: number, bytes: number): void {
  for (let i = 0; i < count; i++) new Uint8Array(new SharedArrayBuffer(bytes)).fill(1);
}

it.each([
  ["under a limit", 2 ** 30],
  ["however large the machine is", undefined],
])("frees dropped buffers once enough have accumulated, %s", (_, limitBytes) => {
  const beforeBytes = process.memoryUsage.rss();
  const watch = new GarbageWatch(limitBytes);
  // Larger than what the allocator of any libc keeps for itself.
  dropShared(8, 40 * MiB);
  expect(process.memoryUsage.rss()).toBeGreaterThan(beforeBytes + 200 * MiB);
  expect(watch.recordTraffic(320 * MiB)).toBe(true);
  // What was shared is unmapped by V8's own threads, when they get to it.
  const gone = () => expect(process.memoryUsage.rss()).toBeLessThan(beforeBytes + 100 * MiB);
  return vi.waitFor(gone, { timeout: 15_000, interval: 50 });
});

it("collects after a large result was written, and not after a small one", () => {
  const watch = new GarbageWatch(undefined);
  const collect = vi.spyOn(watch, "collect");
  for (const bytes of [4 * MiB, 50 * MiB]) watch.onResultDropped(bytes);
  expect(collect).toHaveBeenCalledOnce();
});

it("checks process memory only after enough bytes have moved", () => {
  const watch = new GarbageWatch(undefined);
  expect([MiB, 32 * MiB, 32 * MiB, MiB].map((bytes) => watch.recordTraffic(bytes))).toEqual([
    false,
    true,
    true,
    false,
  ]);
});

it.each([
  ["never while the process has room and has not grown", 100, 0],
  ["each time when the process is close to its limit", 1.1, 5],
])("collects moved buffers %s", (_, limitFactor, collections) => {
  const limitBytes = process.memoryUsage.rss() * limitFactor;
  // Collecting must not take the process out of the danger in which it is to be.
  const keptAlive = new Uint8Array(process.memoryUsage.rss()).fill(1);
  const watch = new GarbageWatch(limitBytes);
  const collect = vi.spyOn(watch, "collect");
  for (let i = 0; i < 5; i++) watch.recordTraffic(limitBytes / 10);
  expect(collect.mock.results.filter(({ value }) => value === true)).toHaveLength(collections);
  expect(keptAlive[0]).toBe(1);
});

it("collects a quarter of the time at most", async () => {
  const watch = new GarbageWatch(undefined);
  const keptAlive = Array.from({ length: 300_000 }, (_, i) => ({ i }));
  // V8's own word: a pause of this thread on a busy machine is no collection.
  const durationMs: number[] = [];
  const note = (entries: readonly PerformanceEntry[]) => {
    for (const entry of entries) {
      const { kind } = (entry as unknown as { detail: { kind: number } }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MAJOR) durationMs.push(entry.duration);
    }
  };
  const observer = new PerformanceObserver((list) => note(list.getEntries()));
  observer.observe({ entryTypes: ["gc"] });
  const startedMs = performance.now();
  while (performance.now() - startedMs < 500) watch.collect();
  const elapsedMs = performance.now() - startedMs;
  await vi.waitFor(() => expect(durationMs.length).toBeGreaterThan(0), { timeout: 5_000 });
  note(observer.takeRecords());
  observer.disconnect();
  expect(keptAlive.length).toBe(300_000);
  const collectingMs = durationMs.reduce((sum, one) => sum + one, 0);
  expect(collectingMs).toBeLessThan(elapsedMs * 0.25 + 2 * Math.max(...durationMs));
});
