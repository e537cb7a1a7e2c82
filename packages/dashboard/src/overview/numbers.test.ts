// The numbers of the overview are consistent, whatever the scheduler reports.
import type { FunctionStatus, StateCounts, Status } from "@acme/protocol/dashboard";
import { expect, it } from "vitest";
import { clusterProgress, functionProgress, pastFunctions, tasksPerSecond } from "./numbers.js";

function of(name: string, states: StateCounts): FunctionStatus {
  const open = Object.values(states).reduce((sum, one) => sum + one, 0);
  return { name, states, made: open, failed: 0, open, durationMs: 10 };
}
const status = {
  id: "s",
  atMs: 5000,
  busyThreads: 8,
  tasks: { waiting: 10, queued: 4, processing: 20, "no-worker": 1, memory: 7, erred: 1 },
  totals: { done: 100, failed: 3, skipped: 0, open: 35 },
  outcomes: [],
  functions: [of("a", { processing: 15, queued: 4 }), of("b", { processing: 5, waiting: 10 })],
} as Partial<Status> as Status;

it("counts each task once", () => {
  const { done, running, waiting, failed, all } = clusterProgress(status);
  expect({ done, running, waiting, failed }).toEqual({
    done: 100,
    running: 8,
    waiting: 27,
    failed: 3,
  });
  expect(done + running + waiting + failed).toBe(all);
});

it("divides busy threads among functions", () => {
  const shares = functionProgress(status).map(({ running, waiting }) => [running, waiting]);
  expect(shares).toEqual([
    [6, 13],
    [2, 13],
  ]);
  const idle = functionProgress({ ...status, busyThreads: 0, tasks: {} });
  expect(idle.map(({ running }) => running)).toEqual([0, 0]);
});

it("computes no speed from one response, or across two schedulers", () => {
  const before = { ...status, atMs: 3000, totals: { ...status.totals, done: 90 } };
  expect(tasksPerSecond(before, status)).toBe(5);
  expect(tasksPerSecond(status, status)).toBeNull();
  expect(tasksPerSecond({ ...before, id: "other" }, status)).toBeNull();
});

it("lists functions that have no tasks any more, most time first", () => {
  const spent = [
    { function: 0, kind: "compute", count: 2, ms: 9 },
    { function: 1, kind: "compute", count: 2, ms: 3 },
    { function: 2, kind: "compute", count: 4, ms: 5 },
    { function: 2, kind: "failed", count: 1, ms: 2 },
    { function: 2, kind: "transfer", count: 9, ms: 100 },
    { function: 3, kind: "transfer", count: 9, ms: 100 },
  ] as const;
  expect(pastFunctions(status, { functions: ["a", "x", "y", "z"], spent })).toEqual([
    { name: "y", done: 4, failed: 1, spentMs: 7, durationMs: 1.4 },
    { name: "x", done: 2, failed: 0, spentMs: 3, durationMs: 1.5 },
  ]);
});
