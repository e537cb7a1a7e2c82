// How large the heap of a scheduler's thread may grow: a share of what this process may use, since
// Node's default is meant for small programs.
import { machineMemoryBytes } from "@acme/runtime";

const heapShare = 0.5;
const heapMbMin = 512;

/**
 * @param bytes - memory of the machine, or of the job
 * @returns MiB
 */
export function schedulerHeapMb(bytes: number = machineMemoryBytes()): number {
  return Math.max(heapMbMin, Math.floor((bytes * heapShare) / 2 ** 20));
}
