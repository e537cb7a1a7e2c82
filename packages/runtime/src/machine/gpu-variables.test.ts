// Each vendor's runtime finds exactly the chosen GPUs, whichever variables a site or a user has set.
import { expect, it } from "vitest";
import { gpuVariables, listedGpus } from "./gpu-variables.js";

type Environment = Record<string, string | undefined>;

const machine = ["0", "1", "2", "3"];
const pick = (from: string[], list: string | undefined) =>
  list === undefined ? from : list.split(",").flatMap((at) => (at && from[Number(at)]) || []);
const rocm = (env: Environment) => pick(machine, env.ROCR_VISIBLE_DEVICES);

const runtimes = {
  cuda: (env: Environment) => pick(machine, env.CUDA_VISIBLE_DEVICES),
  rocm,
  hip: (env: Environment) =>
    pick(rocm(env), env.HIP_VISIBLE_DEVICES || env.CUDA_VISIBLE_DEVICES || undefined),
  openCl: (env: Environment) => pick(rocm(env), env.GPU_DEVICE_ORDINAL || undefined),
  levelZero: (env: Environment) => pick(machine, env.ZE_AFFINITY_MASK || undefined),
};

const bySlurm = (list: string) => ({
  ...{ CUDA_VISIBLE_DEVICES: list, ROCR_VISIBLE_DEVICES: list },
  ...{ GPU_DEVICE_ORDINAL: list, ZE_AFFINITY_MASK: list },
});
const amd = ["rocm", "hip", "openCl"] as const;

it.each<[Environment, string, readonly (keyof typeof runtimes)[]]>([
  [{ CUDA_VISIBLE_DEVICES: "3, 1" }, "3,1", ["cuda"]],
  [{ ROCR_VISIBLE_DEVICES: "2,3" }, "2,3", amd],
  [{ ROCR_VISIBLE_DEVICES: "0,1" }, "0,1", amd],
  [{ ROCR_VISIBLE_DEVICES: "1,2,3", HIP_VISIBLE_DEVICES: "1,2" }, "2,3", amd],
  [{ ROCR_VISIBLE_DEVICES: "2,3", CUDA_VISIBLE_DEVICES: "0,1" }, "2,3", amd],
  [{ ROCR_VISIBLE_DEVICES: "2,3", GPU_DEVICE_ORDINAL: "2,3" }, "2,3", amd],
  [{ HIP_VISIBLE_DEVICES: "1,3" }, "1,3", ["hip"]],
  [{ GPU_DEVICE_ORDINAL: "1,3" }, "1,3", ["openCl"]],
  [{ ZE_AFFINITY_MASK: "1,2" }, "1,2", ["levelZero"]],
  [bySlurm("0,1"), "0,1", ["cuda", "levelZero", ...amd]],
  [bySlurm("2,3"), "2,3", ["cuda", "levelZero", ...amd]],
  [{ ...bySlurm("1,2,3"), CUDA_VISIBLE_DEVICES: "1,2" }, "1,2", ["cuda"]],
])("%j has the GPUs %s", (job, listed, names) => {
  const all = listed.split(",");
  expect(listedGpus(job)).toEqual(all);
  // A worker, its slot and a call narrow the list in turn, and a call may get all of the worker's back.
  let env = job;
  for (const devices of [all, all.slice(1), all.slice(0, 1), all, []]) {
    env = { ...env, ...gpuVariables(env, devices) };
    expect(listedGpus(env)).toEqual(devices);
    for (const name of names) expect([name, runtimes[name](env)]).toEqual([name, devices]);
  }
});

it("sets only CUDA's variable where no list is set", () => {
  expect(listedGpus({})).toBeUndefined();
  expect(gpuVariables({}, ["1"])).toEqual({ CUDA_VISIBLE_DEVICES: "1" });
});
