// `localSize` sizes a local cluster so that the calls running at once fit the machine's CPUs, memory and GPUs.
// `thisMachine` measures those.
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import type { LocalClusterOptions } from "@acme/cluster";
import { listedGpus, machineMemoryBytes } from "@acme/runtime";
import { formatBytes, pluralize } from "@acme/runtime/text";
import { NoClusterError } from "../errors.js";
import { workerOverheadBytes } from "../limits.js";
import { callsPerGpu, type ProvideOptions } from "./provide-options.js";

export interface Machine {
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The GPU ids, named as by `listedGpus`. */
  readonly gpus: readonly string[];
}

export function thisMachine(): Machine {
  // CUDA counts the devices that it may open from 0, whatever their files are called.
  const listGpuDevices = () => readdirSync("/dev").filter((name) => /^nvidia\d+$/.test(name));
  const gpus = listedGpus(process.env) ?? listGpuDevices().map((_, k) => `${k}`);
  return { cpus: availableParallelism(), memoryBytes: machineMemoryBytes(), gpus };
}

/** @internal The worker resources that limit calls of different sizes: memory, and concurrent calls. */
export const localResources = { memory: "call-memory", calls: "calls" } as const;

/** @throws NoClusterError if not even one call fits */
export function localSize(clusterRequest: ProvideOptions, machine: Machine): LocalClusterOptions {
  const { workers: requestedWorkers, memPerWorker, needs = {} } = clusterRequest;
  const { cpus = 1, gpus = 0 } = needs;
  const amounts = [
    [needs.cpus, machine.cpus, (count: number) => pluralize(count, "CPU"), ""],
    [needs.memoryBytes, machine.memoryBytes, formatBytes, ""],
    [
      needs.gpus,
      machine.gpus.length,
      (count: number) => pluralize(count, "GPU"),
      ", name them in CUDA_VISIBLE_DEVICES (AMD: ROCR_VISIBLE_DEVICES, Intel: ZE_AFFINITY_MASK),",
    ],
  ] as const;
  let maxCalls = Number.POSITIVE_INFINITY;
  for (const [needed, available, format, hint] of amounts) {
    if (!needed) continue;
    // Only GPUs have shares, and a call never gets parts of two.
    const fitting = needed < 1 ? available * callsPerGpu(needed) : Math.floor(available / needed);
    maxCalls = Math.min(maxCalls, fitting);
    if (maxCalls > 0) continue;
    const purpose =
      clusterRequest.neededBy === undefined ? "" : `, too little for ${clusterRequest.neededBy}`;
    throw new NoClusterError(
      `a call needs ${format(needed)}, and this machine has ${format(available)}${purpose}: ask for less${hint} ` +
        "or run the map where there is a batch system",
    );
  }
  if (clusterRequest.callsDiffer && memPerWorker === undefined)
    return singleWorkerOptions(clusterRequest, machine);
  const nWorkers = Math.min(maxCalls, requestedWorkers ?? machine.cpus);
  const devices = (k: number) => {
    const first = gpus < 1 ? k % machine.gpus.length : k * gpus;
    return machine.gpus.slice(first, first + Math.ceil(gpus));
  };
  // What a call has asked for is its own, so no other call may take it.
  const isDivided = needs.memoryBytes && (memPerWorker ?? "auto") === "auto";
  return {
    nWorkers,
    threadsPerWorker: cpus,
    memoryLimit: isDivided ? Math.floor(machine.memoryBytes / Math.max(nWorkers, 1)) : memPerWorker,
    gpus: gpus === 0 ? undefined : Array.from({ length: nWorkers }, (_, k) => devices(k)),
    ...(gpus > 0 && gpus < 1 && { resources: { GPU: gpus } }),
  };
}

/** Uses one worker for calls of different sizes, since any fixed split of the machine would waste capacity. */
function singleWorkerOptions(
  { workers, needs }: ProvideOptions,
  machine: Machine,
): LocalClusterOptions {
  const slots = needs?.cpus === undefined ? (workers ?? machine.cpus) : machine.cpus;
  return {
    nWorkers: 1,
    threadsPerWorker: slots,
    memoryLimit: needs?.memoryBytes ? machine.memoryBytes : undefined,
    gpus: needs?.gpus ? [[...machine.gpus]] : undefined,
    resources: {
      [localResources.memory]: machine.memoryBytes - workerOverheadBytes,
      [localResources.calls]: workers ?? slots,
    },
  };
}
