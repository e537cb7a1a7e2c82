// The updates that an outcome job gets when the queue is polled.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type JobStatus, statusDefaults } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import type { CommandRunner } from "../shell/commands.js";
import { recordOutcomeJob } from "./job-records.js";
import { OutcomeJobs, outcomeRef } from "./outcome-jobs.js";

it("drops the delay of a requeued job once, and only while it has a job to wait for", async () => {
  const folder = mkdtempSync(join(tmpdir(), "acme-outcome-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const updates: string[] = [];
  const run: CommandRunner["run"] = async ({ argv }) => `${updates.push(argv.slice(3).join(" "))}`;
  const jobs = new OutcomeJobs({ name: "run-1", folder }, drivers.slurm, { run } as CommandRunner);
  const pending = (id: string, details: Partial<JobStatus>) =>
    ({ ...statusDefaults, ref: outcomeRef(id), state: "pending", ...details }) as JobStatus;
  const worker = pending("8", { comment: "run-1" });
  recordOutcomeJob(folder, { ref: outcomeRef("7"), isOwn: true });
  await jobs.onListed([pending("7", {}), worker]);
  await jobs.onListed([pending("7", { restarts: 1 })]);
  expect(updates.splice(0)).toEqual(["Dependency=afterany:8"]);
  await jobs.onListed([pending("7", { restarts: 1 }), worker]);
  await jobs.onListed([pending("7", { restarts: 1 }), worker]);
  expect(updates).toEqual(["Dependency=afterany:8 StartTime=now"]);
});
