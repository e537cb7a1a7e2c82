// What a run prints of itself when it begins, and when it is left.

import { hostname } from "node:os";
import { commandText } from "@acme/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { repeatInputs } from "../inputs/inputs.js";
import { RunPrinter } from "./run-printer.js";
import { MapReportBuilder } from "./run-report.js";

function printed(print: (printer: RunPrinter) => void): string {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  print(new RunPrinter("f", new MapReportBuilder(3), { prints: true }));
  return write.mock.calls.map(([text]) => text).join("");
}

test("prints no description of inputs for calls without arguments", () => {
  const text = printed((printer) => {
    const calls = repeatInputs(3, () => 1, []);
    printer.begin(calls, { where: "a cluster", notes: [], known: 0 });
    printer.end();
  });
  expect(text).toMatch(/^acme: 3 calls of f on a cluster\nacme: 0\/3 .*\n$/);
});

test("redirected output shows the dashboard link without its token", () => {
  const link = "http://127.0.0.1:4711/status?token=secret";
  const cluster = { address: "tls://127.0.0.1:1", dashboard: { link, machine: hostname() } };
  vi.stubEnv("SSH_CONNECTION", undefined);
  const text = printed((printer) => {
    const calls = repeatInputs(3, () => 1, []);
    printer.begin(calls, { where: "a cluster", cluster, notes: [], known: 0 });
    printer.end();
  });
  const how = `${commandText("acme")} status tls://127.0.0.1:1 prints the link with the token`;
  expect(text).toContain(`acme: dashboard: http://127.0.0.1:4711/status (${how})\n`);
});

test("on exit, prints only the counts if there is no advice on resuming", () => {
  const text = printed((printer) => printer.leaving({ done: 2, failed: 1 }, ""));
  expect(text).toBe("acme: 2 of 3 calls of f are done, 1 failed\n");
});
