// What the jobs of a map ask other batch systems than SLURM for.
import { expect, it } from "vitest";
import { batchOptionsFor } from "./batch-providers.js";

const needs = { cpus: 4, memoryBytes: 2 * 1024 ** 3, gpus: 1 };

it("sizes a job for one call", () => {
  const wish = { calls: 7, needs, partition: "long", walltime: "2:00:00", account: "lab" };
  expect(batchOptionsFor("pbs", { ...wish, prologue: "module load fsl" })).toEqual({
    ...{ nWorkers: 7, cores: 4, processes: 1, memory: 2 * 1024 ** 3, gpus: 1, queue: "long" },
    ...{ walltime: "2:00:00", account: "lab", jobScriptPrologue: ["module load fsl"] },
  });
});

it("leaves to the configuration what the map does not say", () => {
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
