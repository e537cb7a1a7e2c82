// What submissions pass on to jobs, on every batch system, also from inside another job.
import { expect, it } from "vitest";
import type { BatchSystem } from "../drivers/driver.js";
import { drivers } from "../drivers/drivers.js";
import type { ResolvedJob } from "../options/job-options.js";
import { commandEnvironment } from "./command-environment.js";

const job = { jobName: "j", directives: [] } as unknown as ResolvedJob;
const submitted = (system: BatchSystem, env: Record<string, string>) =>
  commandEnvironment(drivers[system].submit("#!/bin/sh\n", 2, job), env);

const user = { LANG: "de_DE.UTF-8", SLURM_CONF: "/etc/s.conf", SLURM_TIME_FORMAT: "relative" };
const enclosing = {
  ...{ SLURM_JOB_ID: "7", SLURM_MEM_PER_CPU: "100", SLURM_CPU_BIND: "mask_cpu:0x1" },
  ...{ SLURMD_NODENAME: "n1", PMI_RANK: "0", SLURM_STEP_GPUS: "3", CUDA_VISIBLE_DEVICES: "3" },
};

it.each(Object.keys(drivers) as BatchSystem[])("%s submits with the user's variables", (system) => {
  expect(submitted(system, user)).toEqual(user);
});

it("leaves out the variables of an enclosing job, except for processes that run in it", () => {
  expect(submitted("slurm", { ...user, ...enclosing })).toEqual(user);
  expect(submitted("pbs", { ...user, PBS_ARRAY_INDEX: "4" })).toEqual(user);
  expect(submitted("local", enclosing)).toEqual(enclosing);
});

it("keeps such variables where the user has set them", () => {
  const outside = { SLURM_CPU_BIND: "cores", CUDA_VISIBLE_DEVICES: "0" };
  expect(submitted("slurm", outside)).toEqual(outside);
  expect(submitted("slurm", { SLURM_JOB_ID: "7", CUDA_VISIBLE_DEVICES: "" })).toEqual({
    CUDA_VISIBLE_DEVICES: "",
  });
});
