// What a program of a job sees of the job's array, as a real shell runs it.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { withoutArrayVariables } from "./array-variables.js";
import type { BatchSystem } from "./drivers/driver.js";

function seen(system: BatchSystem, variables: object, env = {}, program = "/usr/bin/env") {
  const script = [...withoutArrayVariables(system, { env }, program), program].join(" ");
  const printed = execFileSync("sh", ["-c", script], { env: { ...variables }, encoding: "utf8" });
  return Object.keys(variables).filter((name) => printed.includes(`${name}=`));
}

it.each<[BatchSystem, string[], string]>([
  ["slurm", ["SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT", "PBS_ARRAY_INDEX"], "SLURM_JOB_ID"],
  ["pbs", ["PBS_ARRAY_INDEX", "PBS_ARRAYID", "SLURM_ARRAY_TASK_ID"], "PBS_JOBID"],
  ["moab", ["MOAB_JOBARRAYINDEX", "PBS_ARRAYID"], "MOAB_JOBID"],
  ["sge", ["SGE_TASK_ID", "SGE_TASK_LAST"], "JOB_ID"],
  ["lsf", ["LSB_JOBINDEX", "LSB_JOBINDEX_END"], "LSB_JOBID"],
  ["oar", ["OAR_ARRAY_INDEX", "OAR_ARRAY_ID"], "OAR_JOB_ID"],
])("hides the array of a job of %s, but not the job", (system, ofArray, ofJob) => {
  const variables = Object.fromEntries([...ofArray, ofJob].map((name) => [name, "1"]));
  expect(seen(system, variables)).toEqual([ofJob]);
});

it("keeps an index that the user has set", () => {
  expect(seen("slurm", { SGE_TASK_ID: "4" })).toEqual(["SGE_TASK_ID"]);
  expect(seen("slurm", { PBS_ARRAYID: "4" }, { PBS_ARRAYID: "4" })).toEqual(["PBS_ARRAYID"]);
  expect(seen("local", { SLURM_ARRAY_TASK_ID: "4" })).toEqual(["SLURM_ARRAY_TASK_ID"]);
});

it("starts a program whose path looks like an assignment", () => {
  const folder = mkdtempSync(join(tmpdir(), "node=20-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync("/bin/echo", join(folder, "echo"));
  const words = withoutArrayVariables("slurm", { env: {} }, join(folder, "echo"));
  const script = [...words, join(folder, "echo"), "started"].join(" ");
  expect(execFileSync("sh", ["-c", script], { encoding: "utf8" })).toBe("started\n");
});
