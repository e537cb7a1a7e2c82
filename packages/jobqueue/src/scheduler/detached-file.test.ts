// A cluster that was left has one taker, and stays when the taker could not use it.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import {
  leaveCluster,
  markerIn,
  type SavedCluster,
  systemAt,
  takeCluster,
} from "./detached-file.js";

function left() {
  const folder = mkdtempSync(join(tmpdir(), "detached-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const contact = { system: "slurm", name: "a", folder, address: "tls://h:1", tag: "acme:a" };
  const saved = { format: 1, contact, wantedJobs: 2, refs: [] } as unknown as SavedCluster;
  return { folder, saved, marker: leaveCluster(saved) };
}

it("is found in its directory and taken once", () => {
  const { folder, saved, marker } = left();
  expect(markerIn(folder)).toBe(marker);
  expect(systemAt(marker)).toBe("slurm");
  const taken = takeCluster(marker);
  expect(taken.saved).toEqual(saved);
  expect(() => takeCluster(marker)).toThrow(expect.objectContaining({ code: "DETACH" }));
  expect(() => markerIn(folder)).toThrow(/no detached cluster/);
  taken.putBack();
  takeCluster(marker).keep();
  expect(readdirSync(folder)).toEqual([]);
});

it("is not taken when another version wrote it", () => {
  const { folder, saved } = left();
  const marker = leaveCluster({ ...saved, format: 2 } as unknown as SavedCluster);
  expect(() => takeCluster(marker)).toThrow(/another version/);
  expect(readdirSync(folder)).toHaveLength(1);
});

it("preserves infinite timeouts", () => {
  const options = { startTimeoutMs: Number.POSITIVE_INFINITY, drainTimeoutMs: 5 };
  const { saved } = takeCluster(leaveCluster({ ...left().saved, options }));
  expect(saved.options).toEqual({ startTimeoutMs: Number.MAX_SAFE_INTEGER, drainTimeoutMs: 5 });
});
