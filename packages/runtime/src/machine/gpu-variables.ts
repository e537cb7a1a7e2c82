// Reads and narrows the variables by which the runtimes of NVIDIA, AMD and Intel select GPUs.
//
// Each is a list of devices, except that AMD's runtimes apply two in turn: first `ROCR_VISIBLE_DEVICES`, and then a
// list of positions in that. HIP takes the positions from `HIP_VISIBLE_DEVICES` or else from `CUDA_VISIBLE_DEVICES`,
// and OpenCL from `GPU_DEVICE_ORDINAL`. Unless a site has configured its vendor, SLURM sets all but HIP's to the same
// list, so the variables alone do not always tell the vendor.
import { existsSync } from "node:fs";

type Environment = Readonly<Record<string, string | undefined>>;

export const gpuVariableNames: readonly string[] = [
  "CUDA_VISIBLE_DEVICES",
  "ROCR_VISIBLE_DEVICES",
  "HIP_VISIBLE_DEVICES",
  "GPU_DEVICE_ORDINAL",
  "ZE_AFFINITY_MASK",
];

const hasOnlyAmdDriver = existsSync("/dev/kfd") && !existsSync("/dev/nvidiactl");

/** A negative number is the usual way to hide all devices. */
const devicesIn = (text: string | undefined): string[] | undefined =>
  text?.split(/[\s,]+/).filter((name) => !/^(?:-\d+)?$/.test(name));

/** Returns undefined unless all entries are positions in `devices`. */
function atPositions(entries: readonly string[], devices: readonly string[]): string[] | undefined {
  const found = entries.flatMap((at) => devices[Number(at)] ?? []);
  return found.length === entries.length ? found : undefined;
}

/** Whether `CUDA_VISIBLE_DEVICES` may be meant for NVIDIA, and so names devices although ROCR has a list. */
function namesDevices(env: Environment, rocr: readonly string[]): boolean {
  const cuda = devicesIn(env.CUDA_VISIBLE_DEVICES);
  if (cuda === undefined || hasOnlyAmdDriver) return false;
  return cuda.every((name) => rocr.includes(name)) || atPositions(cuda, rocr) === undefined;
}

/** Returns the GPUs that an environment shows. Undefined if it has no list. */
export function listedGpus(env: Environment): string[] | undefined {
  const { HIP_VISIBLE_DEVICES: hip, CUDA_VISIBLE_DEVICES: cuda, GPU_DEVICE_ORDINAL: openCl } = env;
  const chosen = devicesIn(hip || (cuda ?? openCl));
  const rocr = devicesIn(env.ROCR_VISIBLE_DEVICES);
  if (rocr === undefined || chosen === undefined)
    return rocr ?? chosen ?? devicesIn(env.ZE_AFFINITY_MASK);
  if (!hip && namesDevices(env, rocr)) return chosen;
  return atPositions(chosen, rocr) ?? chosen;
}

/**
 * Returns the variables to set in an environment, so that it shows these GPUs and no others.
 *
 * @param devices - named as by `listedGpus`
 */
export function gpuVariables(env: Environment, devices: readonly string[]): Record<string, string> {
  const rocr = devicesIn(env.ROCR_VISIBLE_DEVICES);
  const names = devices.join(",");
  const positions = rocr === undefined ? names : [...devices.keys()].join(",");
  const cuda = rocr !== undefined && namesDevices(env, rocr) ? names : positions;
  // Some runtimes take an empty list for all devices.
  const narrowed = Object.entries({
    ROCR_VISIBLE_DEVICES: names,
    HIP_VISIBLE_DEVICES: positions || "-1",
    GPU_DEVICE_ORDINAL: positions || "-1",
    ZE_AFFINITY_MASK: names || "-1",
  });
  return {
    ...Object.fromEntries(narrowed.filter(([name]) => env[name] !== undefined)),
    CUDA_VISIBLE_DEVICES: cuda,
    // HIP would take CUDA's names for positions.
    ...(cuda !== positions && { HIP_VISIBLE_DEVICES: positions }),
  };
}
