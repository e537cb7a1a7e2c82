// Invalid options are refused by name, with a suggestion, before anything is started or submitted.
import { loadConfig } from "@acme/config";
import { expect, it } from "vitest";
import { SLURMCluster } from "../batch-clusters.js";
import type { BatchSystem } from "../drivers/driver.js";
import { resolveJob } from "./resolve-job.js";

const paths = { nodePath: "/node", logDirectory: "/logs", homeDir: "/home/ada" };
const config = loadConfig({ env: {}, homeDir: "/nowhere" });
const resolve = (options: object) =>
  resolveJob({ cores: 1, ...options }, { system: "slurm", config, ...paths });

it.each([
  [{ partition: "short" }, "partition: here it is called queue"],
  [{ memory: 4 }, 'memory: 4 bytes are too few for a worker; write a unit, as in "4 GB"'],
  [{ env: { "A B": "1" } }, 'env: "A B" is not a valid variable name'],
  [{ env: { A: true } }, "env.A: true is not a text"],
])("refuses %j", (options, message) => {
  expect(() => resolve(options)).toThrow(message);
});

it("takes numbers as values of variables", () => {
  expect(resolve({ env: { OMP_NUM_THREADS: 4 } }).env).toEqual({ OMP_NUM_THREADS: "4" });
});

it.each([
  ["-o dask_job.%j.%N.out", "."],
  ["--output=/scratch/ada/%j.out", "/scratch/ada"],
  ["--output '/my logs/%j.out'", "/my logs"],
  ["--output=/runs/a=b/%x/%j.out", "/runs/a=b"],
  ["-o /dev/null", null],
])("finds output at the path given to sbatch: %s", (directive, logDirectory) => {
  const { directives, ...job } = resolve({ jobExtraDirectives: ["--qos=fast", directive] });
  expect([job.logDirectory, directives]).toEqual([logDirectory, ["--qos=fast"]]);
});

it.each([
  [{ nWorkers: "2" }, 'nWorkers: "2" is not a number'],
  [{ nWorkers: -1 }, "nWorkers: -1 is not a whole number of at least 0"],
  [{ startTimeoutMs: "2 min" }, 'startTimeoutMs: "2 min" is not milliseconds'],
  [{ logLevel: "debug" }, 'logLevel: "debug" is not one of info'],
  [{ scheduler: "job" }, 'scheduler: "job" is none of'],
  [{ scheduler: { in: "Job" } }, 'scheduler: {"in":"Job"} is none of'],
])("starts no cluster with %j", async (options, message) => {
  await expect(SLURMCluster.start({ cores: 1, ...options } as never)).rejects.toThrow(message);
});

// What dask-jobqueue writes for the same settings is compared in drivers/dask-scripts.test.ts.
const hour = 3_600_000;
const limitOf = (system: BatchSystem, options: object, settings: Record<string, unknown> = {}) => {
  const overrides = { [`jobqueue.${system}`]: settings };
  const config = loadConfig({ env: {}, homeDir: "/nowhere", overrides });
  const { walltime, walltimeMs } = resolveJob(
    { cores: 1, ...options },
    { system, config, ...paths },
  );
  return [walltime, walltimeMs];
};

it.each([
  ["slurm", "720", "720", 12 * hour],
  ["slurm", "12:00", "12:00", hour / 5],
  ["slurm", "1-12:00", "1-12:00", 36 * hour],
  ["slurm", "1-12", "1-12", 36 * hour],
  ["slurm", "UNLIMITED", "UNLIMITED", null],
  ["pbs", "720", "720", hour / 5],
  ["pbs", "12:00", "12:00", hour / 5],
  ["pbs", "1-12:00", null, 36 * hour],
  ["pbs", "1:12:00:00", null, 36 * hour],
  ["pbs", "unlimited", null, null],
  ["sge", "1-12:00", null, 36 * hour],
  ["sge", "2::", "2::", 2 * hour],
  ["sge", "infinity", "infinity", null],
  ["sge", "90 min", null, 1.5 * hour],
] as const)("takes a limit as %s does: %s", (system, walltime, written, ms) => {
  expect(limitOf(system, { walltime })).toEqual([written, ms]);
  expect(limitOf(system, {}, { walltime })).toEqual([written, ms]);
});

it("reads a number as seconds in code, and in the system's own unit in a file", () => {
  expect(limitOf("slurm", { walltime: 720 })).toEqual([null, hour / 5]);
  expect(limitOf("slurm", {}, { walltime: 720 })).toEqual(["720", 12 * hour]);
  expect(limitOf("pbs", {}, { walltime: 720 })).toEqual(["720", hour / 5]);
});

it("rejects an ambiguous limit that the system does not define", () => {
  const why = 'walltime: "12:00" could be hours or minutes: write HH:MM:SS';
  expect(() => limitOf("sge", { walltime: "12:00" })).toThrow(why);
});

it.each([
  ["pbs", { account: "a", project: "p" }, "b", "a"],
  ["pbs", { project: "p" }, "b", "b"],
  ["pbs", { project: "p" }, "", "p"],
  ["moab", {}, "b", "b"],
  ["slurm", { project: "p" }, "b", "p"],
  ["sge", { project: "p" }, "b", null],
] as const)(
  "finds the account of %s in %j and PBS_ACCOUNT=%j",
  (system, settings, ofShell, account) => {
    const overrides = { [`jobqueue.${system}`]: { cores: 1, ...settings } };
    const withSettings = loadConfig({ env: {}, homeDir: "/nowhere", overrides });
    const env = { PBS_ACCOUNT: ofShell };
    const job = resolveJob({}, { system, config: withSettings, env, ...paths });
    expect(job.account).toBe(account);
  },
);
