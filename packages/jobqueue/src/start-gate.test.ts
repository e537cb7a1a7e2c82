// When jobs are no longer submitted with the user's begin time or dependency, and which clusters
// and processes learn of that.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { JobReport } from "./core/index.js";
import { StartGate } from "./start-gate.js";

const job = (phase: JobReport["phase"], reason = "") => ({ phase, reason }) as JobReport;

it("stays closed while jobs wait for their time or dependency, or end without having started", () => {
  const gate = new StartGate({}, "");
  for (const reason of ["", "BeginTime", "Dependency"]) gate.observe(job("queued", reason));
  gate.observe(job("over"));
  expect(gate.isOpen).toBe(false);
});

it.each([job("starting"), job("up"), job("queued", "Priority")])(
  "opens for all clusters of a map with a job that is $phase $reason",
  (report) => {
    const options = { delayedStart: { hasCome: false } };
    const [first, second] = [new StartGate(options, ""), new StartGate(options, "")];
    first.observe(report);
    expect([second.isOpen, new StartGate({}, "").isOpen]).toEqual([true, false]);
  },
);

it("opens for the other processes of a detached run", () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-gate-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const gateOf = (name: string) =>
    new StartGate({ scheduler: { in: "process", kept: { name, folder } } }, "");
  const larger = gateOf("run-1-8GB");
  expect(larger.isOpen).toBe(false);
  gateOf("run-1").open();
  expect(larger.isOpen).toBe(true);
});
