// What the jobs of a map request from the batch system.
import { afterEach, expect, it, vi } from "vitest";
import { batchOptionsFor } from "./batch-providers.js";
import { readSetup } from "./setup-options.js";
import { genericSite } from "./site.js";
import { toSetupOptions } from "./slurm-provider.js";

afterEach(() => vi.unstubAllEnvs());

const needs = { cpus: 4, memoryBytes: 2 * 1024 ** 3, gpus: 1 };

it("sizes a job for one call", () => {
  const request = { calls: 7, needs, partition: "long", walltime: "2:00:00", account: "lab" };
  expect(batchOptionsFor("pbs", { ...request, prologue: "module load fsl" })).toEqual({
    ...{ nWorkers: 7, cores: 4, processes: 1, memory: 2 * 1024 ** 3, gpus: 1, queue: "long" },
    ...{ walltime: "2:00:00", account: "lab", jobScriptPrologue: ["module load fsl"] },
  });
});

it("leaves unspecified options to the configuration", () => {
  expect(batchOptionsFor("lsf", { calls: 2 })).toStrictEqual({
    nWorkers: 2,
    cores: 1,
    processes: 1,
  });
});

it("asks Grid Engine by the usual names, unless the site's are given", () => {
  const directives = (jobOptions?: string[]) =>
    batchOptionsFor("sge", { needs, jobOptions }).jobExtraDirectives;
  expect(directives()).toEqual(["-pe smp 4", "-l mem_free=2048M"]);
  const own = ["-pe openmp 4", "-l m_mem_free=1G"];
  expect(directives(own)).toEqual(own);
});

it("adds a map's prologue and job options to the configured ones", () => {
  for (const system of ["SLURM", "SGE"]) {
    vi.stubEnv(`DASK_JOBQUEUE__${system}__JOB_SCRIPT_PROLOGUE`, '["module load nodejs"]');
  }
  vi.stubEnv("DASK_JOBQUEUE__SLURM__JOB_EXTRA_DIRECTIVES", '["--qos=lab"]');
  vi.stubEnv("DASK_JOBQUEUE__SGE__JOB_EXTRA_DIRECTIVES", '["-pe openmp 4"]');
  const onSlurm = (request: object) => readSetup(toSetupOptions(request), genericSite).cluster;
  const prologue = "module load fsl";
  const jobScriptPrologue = ["module load nodejs", prologue];
  expect(onSlurm({}).jobExtraDirectives).toEqual(["--qos=lab"]);
  expect(onSlurm({ prologue, jobOptions: "--constraint=avx512" })).toMatchObject({
    jobScriptPrologue,
    jobExtraDirectives: ["--qos=lab", "--constraint=avx512"],
  });
  expect(batchOptionsFor("sge", { needs, prologue, jobOptions: "-l arch=lx" })).toMatchObject({
    jobScriptPrologue,
    jobExtraDirectives: ["-l mem_free=2048M", "-pe openmp 4", "-l arch=lx"],
  });
});

it("keeps the directives of a site", () => {
  const site = { ...genericSite, options: { jobExtraDirectives: ["--qos=site"] } };
  const { cluster } = readSetup({ jobExtra: ["--nice"] }, site);
  expect(cluster.jobExtraDirectives).toEqual(["--qos=site", "--nice"]);
});

it("adds memory for a coordinator unless the request is fixed", () => {
  const request = { needs, coordinatorBytes: 300 * 1024 ** 2 };
  const { coordinatorBytes } = request;
  expect(batchOptionsFor("pbs", request)).toMatchObject({
    memory: needs.memoryBytes,
    coordinatorBytes,
  });
  expect(batchOptionsFor("sge", request).jobExtraDirectives).toContain("-l mem_free=2348M");
  expect(batchOptionsFor("lsf", { coordinatorBytes }).coordinatorBytes).toBeUndefined();
});

it.each([
  ["lsf", "fit größe[1]", "fit_gro_e_1"],
  ["sge", "3dSkullStrip", "acme_3dSkullStrip"],
  ["sge", "all", "acme_all"],
  ["pbs", "estimate_connectome", "estimate_connec"],
  ["oar", "recon-all.sh", "recon_all_sh"],
  ["htcondor", "$", undefined],
] as const)("on %s names the jobs of %s %s", (system, jobName, name) => {
  expect(batchOptionsFor(system, { jobName }).jobName).toBe(name);
});

it("leaves jobs their configured name", () => {
  expect(toSetupOptions({ jobName: "fit" }).jobName).toBe("fit");
  vi.stubEnv("DASK_JOBQUEUE__SLURM__NAME", "mine");
  expect(toSetupOptions({ jobName: "fit" }).jobName).toBeUndefined();
});
