// The overview fits terminals of all sizes, and shows what it omits.
import type { Failures, Status } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { overviewLines } from "./top-text.js";

const status: Status = {
  ...{ id: "S", atMs: 700_000, startedMs: 0, clients: 1, threads: 8, busyThreads: 8 },
  ...{ workerCount: 300, functionCount: 2, timeLeftMs: 90_000, notices: [] },
  tasks: { waiting: 3, processing: 8, memory: 2 },
  ended: { finished: 1_204, erred: 1 },
  totals: { done: 1_204, failed: 1, skipped: 0, open: 11 },
  outcomes: [],
  longest: [],
  memory: { usedBytes: 2 ** 30, heldBytes: 0, spilledBytes: 0, limitBytes: 2 ** 32 },
  loop: { busyMs: 0, longestStepMs: 0 },
  functions: [
    {
      name: "simulate",
      states: { processing: 8 },
      made: 20,
      failed: 1,
      open: 11,
      durationMs: 1_500,
    },
    { name: "load", states: {}, made: 2, failed: 0, open: 0, durationMs: null },
  ],
  workers: Array.from({ length: 100 }, (_, i) => ({
    ...{ address: `tls://w:${i}`, name: `w${i}`, status: "running", threads: 1, processing: 3 },
    ...{ executing: 1, ready: 2, cpuPercent: 99.6, memoryBytes: 2 ** 20, memoryLimitBytes: null },
    ...{ heldBytes: 0, spilledBytes: 0, lastSeenMs: 0 },
  })),
  maps: [],
  jobs: [
    {
      ...{ cluster: "c", id: "7_1", name: "acme", state: "PENDING", reason: "Priority" },
      ...{ expectedStartMs: 760_000, workers: 0 },
    },
  ],
};
const failure = {
  ...{ atMs: 0, key: "k", function: "simulate", worker: "", traceback: "", arguments: null },
  error: "RangeError: row 7 is empty\nand more",
};
const failures: Failures = { count: 30, failures: [failure, failure] };
const overview = { name: "lab", status, failures };

it("shows the totals, and how many entries each truncated table has", () => {
  const lines = overviewLines(overview);
  expect(lines.slice(0, 3)).toEqual([
    "lab, up 11m 40s",
    "300 workers, 8 of 8 threads busy, 1.00 GiB of 4.00 GiB used, 1 client",
    "tasks: 1,204 done, 1 failed, 11 remaining, about 90.00 s left",
  ]);
  expect(lines).toContain("simulate   [####......]  8/20  8        1       1.50 s");
  expect(lines).toContain("FAILURES (2 of 30)");
  expect(lines).toContain("2 x simulate: RangeError: row 7 is empty");
  expect(lines.join("\n")).toMatch(/^7_1 +PENDING \(Priority\) .*\(in 60 s\) +0 +acme$/m);
  expect(lines).toContain("WORKERS (50 of 300)  CPU    MEMORY    RUNNING  WAITING  STATE");
  expect(lines).toContain("w0                   100 %  1.00 MiB  1        2        running");
});

it("names an overdue call and failed calls with the ends of their paths", () => {
  const inputs = `'/${"long/".repeat(30)}sub-119.nii'`;
  const run = { key: "k", function: "fit", call: 19, inputs, worker: "w", isOverdue: true };
  const call = { index: 4, error: "Error: row 4", traceback: "", inputs, worker: "", output: "" };
  const map = {
    ...{ id: "m", name: "fit", state: "running" as const, calls: 99, done: 61, failed: 37 },
    ...{ startedMs: 0, endedMs: null, folder: null, container: null, reportCommand: null },
    ...{ reused: 0, callMs: null, hasProfile: true },
    failures: [{ ...call, atMs: 1, attempt: 1, log: null }],
    kinds: [{ kind: "Error: row …", count: 37, firstMs: 1, lastMs: 2 }],
  };
  const late = {
    ...{ ...status, timeLeftMs: null, maps: [map] },
    totals: { done: 61, failed: 37, skipped: 0, open: 1 },
    longest: [{ ...run, runningMs: 15_000, usualMs: 100 }],
  };
  const none = { count: 0, failures: [], callCount: 37 };
  const size = { columns: 80, rows: 40 };
  const text = overviewLines({ name: "lab", status: late, failures: none }, size).join("\n");
  expect(text).toContain("tasks: 61 done, 37 failed, 1 remaining, overdue\n");
  expect(text).toMatch(/^fit call 19: '\/long.*….*sub-119.nii' +15.00 s +100.00 ms$/m);
  expect(text).toMatch(/^FAILURES\n37 x fit: Error: row …\n {2}call 4: .*sub-119.nii'$/m);
});

it.each([
  [80, 24],
  [40, 10],
  [200, 100],
  [10, 3],
  [1, 1],
])("fits %i columns and %i rows", (columns, rows) => {
  const lines = overviewLines(overview, { columns, rows });
  expect(lines.length).toBeLessThanOrEqual(rows);
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(columns);
  if (rows >= 24)
    for (const title of [/^FUNC/m, /^FAIL/m, /^JOBS/m, /^WORK/m]) {
      expect(lines.join("\n")).toMatch(title);
    }
});
