// What options become in a script: directives as each batch system reads them, and thread limits as a
// shell on the node makes them, with what the user has set.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadConfig } from "@acme/config";
import { exportScriptJob } from "@acme/runtime/values";
import { describe, expect, it, onTestFinished } from "vitest";
import type { JobOptions } from "../options/job-options.js";
import { resolveJob } from "../options/resolve-job.js";
import { siteDriver } from "../shell/local-driver.js";
import type { BatchSystem } from "./driver.js";
import { drivers } from "./drivers.js";

function jobOf(options: JobOptions, system: BatchSystem) {
  const config = loadConfig({ env: {}, homeDir: "/nowhere" });
  const paths = { nodePath: "/node", logDirectory: "/logs", homeDir: "/home/ada" };
  const context = { system, config, ...paths };
  return resolveJob({ cores: 4, memory: "8 GiB", ...options }, context);
}

const scriptOf = (options: JobOptions, workerCommand = "worker", system: BatchSystem = "slurm") =>
  drivers[system].script(jobOf(options, system), { tag: "acme:x", workerCommand });

describe("threads of numeric libraries", () => {
  const seen = (options: JobOptions, env: Record<string, string> = {}): string => {
    const script = scriptOf(options, "printenv OMP_NUM_THREADS MKL_NUM_THREADS");
    const path = process.env.PATH as string;
    return execFileSync("bash", { input: script, env: { PATH: path, ...env }, encoding: "utf8" });
  };

  it("use the cores that tasks leave free", () => {
    expect(seen({ cores: 2, processes: 2, jobCpu: 8 })).toBe("4\n4\n");
    expect(seen({ cores: 3, nanny: false })).toBe("1\n1\n");
  });

  it("keep any value that the user has set", () => {
    const options = { cores: 1, jobCpu: 8 };
    expect(seen(options, { OMP_NUM_THREADS: "3" })).toBe("3\n8\n");
    expect(seen({ ...options, env: { OMP_NUM_THREADS: "5" } })).toBe("5\n8\n");
    expect(seen({ ...options, jobScriptPrologue: ["export MKL_NUM_THREADS=2"] })).toBe("8\n2\n");
  });

  it("are left to the nanny if there is one core per task", () => {
    expect(scriptOf({ cores: 4 })).not.toContain("NUM_THREADS");
  });
});

it.each([
  ["slurm", "\n#SBATCH --gres=gpu:2\n"],
  ["pbs", "\n#PBS -l select=1:ncpus=4:ngpus=2:mem="],
  ["sge", "\n#$ -l gpu=2\n"],
] as const)("asks %s for GPUs", (system, text) => {
  expect(scriptOf({ gpus: 2 }, "worker", system)).toContain(text);
  expect(scriptOf({}, "worker", system)).not.toContain("gpu");
});

it.each([
  ["90 min", "01:30:00"],
  ["2h", "02:00:00"],
  [90, "00:01:30"],
  ["1-12:00", "36:00:00", "1-12:00"],
])("formats %j for each batch system", (walltime, text, slurm = text) => {
  expect(scriptOf({ walltime })).toContain(`\n#SBATCH -t ${slurm}\n`);
  expect(scriptOf({ walltime }, "worker", "pbs")).toContain(`\n#PBS -l walltime=${text}\n`);
  expect(scriptOf({ walltime }, "worker", "sge")).toContain(`\n#$ -l h_rt=${text}\n`);
});

it("quotes names and folders with spaces, and expands the home folder", () => {
  const options = { jobName: "my job", logDirectory: "~/it's mine" };
  expect(scriptOf(options)).toContain("\n#SBATCH -J 'my job'\n");
  expect(scriptOf(options)).toContain("\n#SBATCH -o '/home/ada/it'\\''s mine/%A_%a.out'\n");
  expect(scriptOf(options, "worker", "pbs")).toContain("\n#PBS -o '/home/ada/it'\\''s mine/'\n");
});

it("takes a directive that has its prefix already", () => {
  const script = scriptOf({ jobExtraDirectives: ["#SBATCH --exclusive"] });
  expect(script).toContain("\n#SBATCH --exclusive\n");
});

it("unsets variables that would override a script's sbatch directives", () => {
  const script = scriptOf({ queue: "short" });
  const { unset } = drivers.slurm.submit(script, 1, {} as never);
  expect(unset).toContain("SBATCH_PARTITION");
  expect(unset).not.toContain("SBATCH_ACCOUNT");
});

it("hides all of sbatch's variables from the job of a batch script, and sets no thread limits", () => {
  const script = scriptOf({ nanny: false, jobScriptPrologue: [exportScriptJob(1, 2)] });
  expect(drivers.slurm.submit(script, 1, {} as never).unset).toEqual(["SBATCH_*"]);
  expect(script).not.toContain("OMP_NUM_THREADS");
});

it("hides the open mode of the worker's log from srun, unless the user has chosen it", () => {
  const unset = "\nunset SLURM_OPEN_MODE\n";
  expect(scriptOf({})).toContain(unset);
  expect(scriptOf({ jobExtraDirectives: ["--open-mode=append"] })).not.toContain(unset);
});

it("never has two memory options in a script for sbatch", () => {
  const jobExtraDirectives = ["--mem 3G --nice", "--mem-per-cpu=2G", "--mem-bind=local"];
  expect(scriptOf({ jobExtraDirectives }).match(/--(mem|nice).*/g)).toEqual([
    "--nice",
    "--mem-per-cpu=2G",
    "--mem-bind=local",
  ]);
});

it("keeps SLURM from filling in a pattern in the name of the log folder", () => {
  expect(scriptOf({ logDirectory: "/a%jb" })).toContain("\n#SBATCH -o /a%%jb/%A_%a.out\n");
});

it.each([
  ["slurm", "a\\b %j", { SLURM_ARRAY_JOB_ID: "7", SLURM_ARRAY_TASK_ID: "1" }],
  ["lsf", "%J", { LSB_JOBID: "7", LSB_JOBINDEX: "1" }],
  ["sge", "a:b,'c\"", { JOB_ID: "7", SGE_TASK_ID: "1" }],
  ["pbs", "^array_index^", { PBS_JOBID: "7[1].server", PBS_ARRAY_INDEX: "1" }],
] as const)("opens the log itself where %s would misread %s", (system, name, variables) => {
  const folder = mkdtempSync(join(tmpdir(), name));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const job = jobOf({ logDirectory: folder }, system);
  const driver = siteDriver(drivers[system], job);
  const input = driver.script(job, { tag: "acme:x", workerCommand: "echo here" });
  execFileSync("bash", { input, env: { PATH: process.env.PATH, ...variables } });
  expect(input).toContain("-o /dev/null\n");
  expect(readFileSync(driver.logFile(job, { jobId: "7", index: 1 }) ?? "", "utf8")).toBe("here\n");
});
