// A cluster that was left has one taker, and stays when the taker could not use it.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import {
  claimCluster,
  findStateFile,
  readSavedSystem,
  type SavedCluster,
  saveCluster,
} from "./detached-file.js";

function left() {
  const folder = mkdtempSync(join(tmpdir(), "detached-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const contact = { system: "slurm", name: "a", folder, address: "tls://h:1", tag: "acme:a" };
  const saved = { format: 1, contact, wantedJobs: 2, refs: [] } as unknown as SavedCluster;
  return { folder, saved, marker: saveCluster(saved) };
}

it("is found in its directory and taken once", () => {
  const { folder, saved, marker } = left();
  expect(findStateFile(folder)).toBe(marker);
  expect(readSavedSystem(marker)).toBe("slurm");
  const taken = claimCluster(marker);
  expect(taken.saved).toEqual(saved);
  expect(() => claimCluster(marker)).toThrow(expect.objectContaining({ code: "DETACH" }));
  expect(() => findStateFile(folder)).toThrow(/no detached cluster/);
  taken.restore();
  claimCluster(marker).commit();
  expect(readdirSync(folder)).toEqual([]);
});

it("is not taken when another version wrote it", () => {
  const { folder, saved } = left();
  const marker = saveCluster({ ...saved, format: 2 } as unknown as SavedCluster);
  expect(() => claimCluster(marker)).toThrow(/another version/);
  expect(readdirSync(folder)).toHaveLength(1);
});

it("preserves infinite timeouts", () => {
  const options = { startTimeoutMs: Number.POSITIVE_INFINITY, drainTimeoutMs: 5 };
  const { saved } = claimCluster(saveCluster({ ...left().saved, options }));
  expect(saved.options).toEqual({ startTimeoutMs: Number.MAX_SAFE_INTEGER, drainTimeoutMs: 5 });
});
