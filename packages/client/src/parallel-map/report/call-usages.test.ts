// The advice at the end of a map.
import { expect, test } from "vitest";
import { CallUsages } from "./call-usages.js";

function usagesOf(gigabytes: Readonly<Record<number, number>>, ms = 60_000) {
  const usages = new CallUsages();
  for (const [id, size] of Object.entries(gigabytes)) {
    usages.set(Number(id), { ms, cpuMs: 1.9 * ms, peakBytes: size * 1e9 });
  }
  return usages;
}
const usages = usagesOf({ 3: 0.9, 4: 1.1, 17: 3.2 });

test("names the largest call, and the memory that suffices", () => {
  expect(usages.advice({ memPerCall: "8GB", advice: "shell" })).toBe(
    "memory: median 1.1 GB, max 3.2 GB (call 17), requested 8 GB; next time --mem-per-call 4GB",
  );
  expect(usages.advice({ memPerCall: "3.3GB" })).toContain('next time memPerCall: "4GB"');
  expect(usages.advice({ memPerCall: "5GB" })).not.toContain("next time");
});

test("says when half of the CPUs or more were idle", () => {
  expect(usages.advice({ cpusPerCall: 8 })).toMatch(/1.9 of 8 CPUs .* cpusPerCall: 2$/);
  expect(usages.advice({ cpusPerCall: 3 })).not.toContain("CPUs");
});

test("says nothing of short calls that asked for nothing, or of calls that were not measured", () => {
  expect(usagesOf({ 0: 1 }, 5).advice({})).toBeUndefined();
  expect(usagesOf({ 0: Number.NaN }).advice({ memPerCall: "1GB" })).toBeUndefined();
});
