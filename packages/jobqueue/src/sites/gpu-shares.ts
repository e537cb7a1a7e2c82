// Batch systems give out whole GPUs. If a call needs a share of one, a job gets one GPU and as many workers as can
// share it. `jobNeeds` turns the needs of one call into those of such a job.
import { callsPerGpu, type ProvideOptions } from "@acme/futures";
import { mib, parseMemory } from "./memory-request.js";
import { workersWithinLimit } from "./partitions/whole-nodes.js";

/** What one of a map's jobs asks for. Undefined amounts are left to the site. */
export interface JobNeeds {
  readonly workers: number;
  readonly cpus: number;
  readonly memory: string | number | undefined;
}

export function jobNeeds(request: ProvideOptions): JobNeeds {
  const { cpus = 1, gpus, memoryBytes: memory = request.memPerWorker } = request.needs ?? {};
  const limit = request.mostWorkers ?? request.workers;
  const workers = limit ? workersWithinLimit(limit, callsPerGpu(gpus)) : callsPerGpu(gpus);
  const memoryMib = workers > 1 && memory !== undefined ? parseMemory(memory) : null;
  return { workers, cpus: workers * cpus, memory: memoryMib ? workers * memoryMib * mib : memory };
}

/** What a worker offers if it shares its GPU with others. Undefined for one that has whole GPUs. */
export const gpuShareResource = (gpus = 0): { GPU: number } | undefined =>
  gpus > 0 && gpus < 1 ? { GPU: gpus } : undefined;

/** Returns the end of a message such as "2 cores, 1 GPU each", or "… for every 4" if four workers share a GPU. */
export const eachText = (workers: number): string =>
  workers > 1 ? `for every ${workers}` : "each";
