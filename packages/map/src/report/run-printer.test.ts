// What a run prints when it starts, and when the program exits early.

import { hostname } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { repeatInputs, zipInputs } from "../inputs/inputs.js";
import { each } from "../inputs/markers.js";
import { messageLimits } from "./limits.js";
import { RunPrinter } from "./run-printer.js";
import { MapReportBuilder } from "./run-report.js";

function printed(print: (printer: RunPrinter) => void, verbose?: boolean): string {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  write.mockClear();
  onTestFinished(() => write.mockRestore());
  print(new RunPrinter("f", new MapReportBuilder(3), { prints: true, verbose }));
  return write.mock.calls.map(([text]) => text).join("");
}

const add = (x: number, y: number) => x + y;
const start = {
  location: "a cluster",
  cluster: {
    address: "tls://127.0.0.1:1",
    dashboard: { link: "http://127.0.0.1:4711/status?token=secret", machine: hostname() },
  },
  notes: [],
  storedResults: 0,
};

const wholeRun =
  (inputs = repeatInputs(3, () => 1, []), inJobs = false) =>
  (printer: RunPrinter) => {
    printer.begin(inputs, { ...start, inJobs });
    printer.end();
    printer.printResourceAdvice("memory: 1 GB");
  };

test("a local map prints only its progress, unless it is verbose", () => {
  expect(printed(wholeRun())).toMatch(/^acme: 0\/3 .*\n$/);
  const verbose = printed(wholeRun(), true);
  expect(verbose).toMatch(/3 calls of f on a cluster\n.*tls:.*memory: 1 GB/s);
  expect(verbose).not.toContain("secret");
});

test("a map in batch jobs reports where it runs, and what to request", () => {
  expect(printed(wholeRun(undefined, true))).toMatch(
    /^acme: 3 calls of f on a cluster\nacme: 0\/3 .*\nacme: memory: 1 GB\n$/,
  );
});

test("reports how arguments were spread only if that was inferred", () => {
  const spread = "acme: x: one per call (3) · y: same for all calls\n";
  expect(printed(wholeRun(zipInputs(add, [[1, 2, 3], 4])))).toContain(spread);
  expect(printed(wholeRun(zipInputs(add, [each([1, 2, 3]), 4])))).not.toContain(spread);
});

test("offers the dashboard after a while, and never writes its link to a file", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const text = printed((printer) => {
    printer.begin(zipInputs(add, [[1], 4]), start);
    vi.advanceTimersByTime(messageLimits.dashboardAfterMs - 1);
    expect(printer.dashboard).toBeNull();
    vi.advanceTimersByTime(1);
    expect(printer.dashboard).toBe(start.cluster.dashboard);
    printer.end();
  });
  expect(text).not.toContain("http");
});

test("on exit, prints only the counts if there is no advice on resuming", () => {
  const text = printed((printer) => printer.printFinalCounts({ done: 2, failed: 1 }, ""));
  expect(text).toBe("acme: 2 of 3 calls of f are done, 1 failed\n");
});
