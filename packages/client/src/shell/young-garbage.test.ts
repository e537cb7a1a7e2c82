// What V8 collects after large arrays were moved, as it tells itself.
import { constants, PerformanceObserver } from "node:perf_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { clientLimits } from "../limits.js";
import { YoungGarbage } from "./garbage.js";

it("has V8 collect what is young each time that so many bytes were moved", async () => {
  const garbage = new YoungGarbage();
  const [times, half] = [20, clientLimits.youngGarbageBytes / 2];
  // V8 collects a few times by itself, whatever is done here.
  expect(await youngCollections(times, () => garbage.moved(1))).toBeLessThan(times / 2);
  const collected = await youngCollections(2 * times, () => garbage.moved(half));
  expect(collected).toBeGreaterThanOrEqual(times);
  expect(collected).toBeLessThan(1.5 * times);
});

async function youngCollections(times: number, moved: () => void): Promise<number> {
  let count = 0;
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as typeof entry & { detail: { kind: number } }).detail;
      if (kind === constants.NODE_PERFORMANCE_GC_MINOR) count += 1;
    }
  });
  observer.observe({ entryTypes: ["gc"] });
  for (let i = 0; i < times; i++) {
    moved();
    await sleep(1);
  }
  await sleep(10);
  observer.disconnect();
  return count;
}
