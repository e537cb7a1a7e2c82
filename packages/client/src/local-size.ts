// Sizes a local cluster so that the calls running at once fit the machine's CPUs, memory and GPUs.
import { readdirSync } from "node:fs";
import { availableParallelism } from "node:os";
import type { LocalClusterOptions } from "@acme/cluster";
import { machineMemoryBytes } from "@acme/runtime";
import { counted, formatBytes } from "@acme/runtime/text";
import { NoClusterError } from "./errors.js";
import { optionLimits } from "./parallel-map/options/limits.js";
import type { ProvideOptions } from "./provide-options.js";

export interface Machine {
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The GPU ids, as used in `CUDA_VISIBLE_DEVICES`. */
  readonly gpus: readonly string[];
}

export function thisMachine(): Machine {
  const named = process.env.CUDA_VISIBLE_DEVICES?.split(",").map((name) => name.trim());
  // CUDA counts the devices that it may open from 0, whatever their files are called.
  const found = () => readdirSync("/dev").filter((name) => /^nvidia\d+$/.test(name));
  const gpus = named?.filter((name) => !/^(-\d+)?$/.test(name)) ?? found().map((_, k) => `${k}`);
  return { cpus: availableParallelism(), memoryBytes: machineMemoryBytes(), gpus };
}

/** @internal The worker resources that limit calls of different sizes: memory, and concurrent calls. */
export const localResources = { memory: "call-memory", calls: "calls" } as const;

/** @throws NoClusterError if not even one call fits */
export function localSize(clusterRequest: ProvideOptions, machine: Machine): LocalClusterOptions {
  const { workers: wanted, memPerWorker, needs = {} } = clusterRequest;
  const { cpus = 1, gpus = 0 } = needs;
  const amounts = [
    [needs.cpus, machine.cpus, (count: number) => counted(count, "CPU"), ""],
    [needs.memoryBytes, machine.memoryBytes, formatBytes, ""],
    [
      needs.gpus,
      machine.gpus.length,
      (count: number) => counted(count, "GPU"),
      ", name them in CUDA_VISIBLE_DEVICES,",
    ],
  ] as const;
  let fit = Number.POSITIVE_INFINITY;
  for (const [needed, available, text, others] of amounts) {
    if (!needed) continue;
    fit = Math.min(fit, Math.floor(available / needed));
    if (fit > 0) continue;
    const which =
      clusterRequest.neededBy === undefined ? "" : `, too little for ${clusterRequest.neededBy}`;
    throw new NoClusterError(
      `a call needs ${text(needed)}, and this machine has ${text(available)}${which}: ask for less${others} ` +
        "or run the map where there is a batch system",
    );
  }
  if (clusterRequest.callsDiffer && memPerWorker === undefined)
    return wholeMachine(clusterRequest, machine);
  const calls = Math.min(fit, Math.max(wanted ?? 1, machine.cpus));
  const nWorkers = Math.min(wanted ?? calls, calls);
  // With GPUs, run one call per worker, because threads cannot be restricted to separate GPUs.
  const callsEach = gpus > 0 ? 1 : Math.max(1, Math.floor(calls / Math.max(1, nWorkers)));
  const devices = (k: number) => machine.gpus.slice(k * gpus, (k + 1) * gpus);
  return {
    nWorkers,
    threadsPerWorker: cpus * callsEach,
    memoryLimit: memPerWorker,
    gpus: gpus === 0 ? undefined : Array.from({ length: nWorkers }, (_, k) => devices(k)),
  };
}

/** Uses one worker for calls of different sizes, since any fixed split of the machine would waste capacity. */
function wholeMachine({ workers, needs }: ProvideOptions, machine: Machine): LocalClusterOptions {
  const slots = needs?.cpus === undefined ? (workers ?? machine.cpus) : machine.cpus;
  return {
    nWorkers: 1,
    threadsPerWorker: slots,
    memoryLimit: machine.memoryBytes,
    gpus: needs?.gpus ? [[...machine.gpus]] : undefined,
    resources: {
      [localResources.memory]: machine.memoryBytes - optionLimits.workerBytes,
      [localResources.calls]: workers ?? slots,
    },
  };
}
