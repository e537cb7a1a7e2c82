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

test("reports when at least half of the CPUs were idle", () => {
  expect(usages.advice({ cpusPerCall: 8 })).toMatch(/1.9 of 8 CPUs .* cpusPerCall: 2$/);
  expect(usages.advice({ cpusPerCall: 3 })).not.toContain("CPUs");
});

test("gives no advice for short calls without requests, or for unmeasured calls", () => {
  expect(usagesOf({ 0: 1 }, 5).advice({})).toBeUndefined();
  expect(usagesOf({ 0: Number.NaN }).advice({ memPerCall: "1GB" })).toBeUndefined();
});

const options = { memPerCall: "2GB", cpusPerCall: 8, advice: "shell" } as const;

test.each([
  "CallKilledError: the call was killed for using more memory than 2 GB: raise --mem-per-call",
  "CommandFailedError: fit on node1 was killed by SIGKILL, probably for lack of memory",
  "CommandFailedError: fit on node1 ended with exit code 137, where 0 means success",
  "ExecutorDiedError: task fit-3 (fit) died: the thread that ran it in slot 0 ran out of heap memory",
  "PythonCrashError: python3 was killed by SIGKILL: it has probably run out of memory",
])("advises more memory, and never less, after %s", (error) => {
  const run = usagesOf({ 0: 0.1 });
  run.kills.failed(1, error);
  expect(run.advice(options)).toMatch(
    /1 call that ran out of memory; next time --mem-per-call 4GB$/,
  );
  expect(run.advice({ advice: "shell" })).toMatch(/next time raise --mem-per-call$/);
  // A resume with more memory has made the call.
  run.set(1, { ms: 60_000, peakBytes: 0.5e9 });
  expect(run.advice(options)).toMatch(/requested 2 GB$/);
});

test("advises the size that killed calls were given, even if their samples show less", () => {
  const run = usagesOf({ 0: 0.1 });
  run.kills.grown(1, { memoryBytes: 4e9 });
  expect(run.advice(options)).toMatch(/next time --mem-per-call 8GB$/);
  run.set(1, { ms: 60_000, peakBytes: 0.5e9 });
  expect(run.advice(options)).toMatch(/2 GB; next time --mem-per-call 4GB$/);
});

test.each([
  ["CallKilledError: the call was killed at the time limit of its job", /requested 2 GB$/],
  ["CommandTimeoutError: fit took longer than 5 ms and was killed", /requested 2 GB$/],
  ["TypeError: memory is not a function", /--mem-per-call 200MB; .* --cpus-per-call 2$/],
])("after %s the advice matches %s", (error, advice) => {
  const run = usagesOf({ 0: 0.1 });
  run.kills.failed(1, error);
  expect(run.advice(options)).toMatch(advice);
});
