// Determines how much memory this process may use, and how much of that is free.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join, relative } from "node:path";
import { orElse } from "../values/objects.js";

/**
 * Returns the machine's memory in bytes, or the limit of a batch system or container if that is lower.
 *
 * @param root - the directory that contains `proc` and the cgroup mounts
 * @example
 * ```ts
 * const bytesPerWorker = machineMemoryBytes() / 4;
 * ```
 */
export function machineMemoryBytes(root = "/"): number {
  const ofCgroups = Array.from(limitedCgroups(root), ({ bytes }) => bytes);
  return Math.min(totalmem(), process.constrainedMemory() || totalmem(), ...ofCgroups);
}

/** Measures how much memory can still be allocated on the machine, and within the limits of this process's cgroups. */
export class FreeMemory {
  readonly totalBytes: number;
  readonly #root: string;
  readonly #cgroups: readonly Cgroup[];

  /** @param root - the directory that contains `proc` and the cgroup mounts */
  constructor(root = "/") {
    this.totalBytes = machineMemoryBytes(root);
    this.#root = root;
    this.#cgroups = [...limitedCgroups(root)].filter(({ bytes }) => bytes < totalmem());
  }

  /** The machine's swap space and the cache of files count as free. Infinite without /proc. */
  measure(): number {
    const machine = readOrEmpty(join(this.#root, "proc/meminfo"));
    const kibibytes = sumOfFields(machine, /^(?:MemAvailable|SwapFree):\s*(\d+)/gm);
    const inCgroups = this.#cgroups.map(({ folder, bytes, isV1 }) => {
      const used = readOrEmpty(join(folder, isV1 ? "memory.usage_in_bytes" : "memory.current"));
      const cached = isV1
        ? /^total_(?:in)?active_file (\d+)/gm
        : /^(?:(?:in)?active_file|slab_reclaimable) (\d+)/gm;
      return bytes - Number(used) + sumOfFields(readOrEmpty(join(folder, "memory.stat")), cached);
    });
    const onMachine = machine.includes("MemAvailable")
      ? 1024 * kibibytes
      : Number.POSITIVE_INFINITY;
    return Math.min(onMachine, ...inCgroups);
  }
}

const sumOfFields = (text: string, pattern: RegExp): number =>
  Array.from(text.matchAll(pattern)).reduce((sum, [, digits]) => sum + Number(digits), 0);

interface Cgroup {
  readonly folder: string;
  readonly bytes: number;
  readonly isV1: boolean;
}

/**
 * Yields the memory limits of this process's cgroup and its ancestors. Node reads only the process's own
 * cgroup, but SLURM sets its limit on an ancestor.
 */
function* limitedCgroups(root: string): Generator<Cgroup> {
  const groups = readOrEmpty(join(root, "proc/self/cgroup"));
  const v1Group = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(groups)?.[1];
  const group = v1Group ?? /^0::(.*)$/m.exec(groups)?.[1];
  const isV1 = v1Group !== undefined;
  const mountPattern = isV1 ? / - cgroup \S+ \S*\bmemory\b/ : / - cgroup2 /;
  const files = isV1 ? ["memory.limit_in_bytes"] : ["memory.max", "memory.high"];
  for (const mount of readOrEmpty(join(root, "proc/self/mountinfo")).split("\n")) {
    if (group === undefined || !mountPattern.test(mount)) continue;
    // A container mounts only a subtree of the cgroup hierarchy.
    const [, , , mountRoot = "/", mountPoint = ""] = mount.split(" ");
    for (let path = relative(mountRoot, group); !path.startsWith(".."); path = dirname(path)) {
      const folder = join(root, mountPoint, path);
      const limits = files.map((file) => Number(readOrEmpty(join(folder, file))));
      // Ignore NaN (from "max") and 0 (from a missing file).
      yield* limits.filter((bytes) => bytes > 0).map((bytes) => ({ folder, bytes, isV1 }));
      if (path === ".") break;
    }
  }
}

function readOrEmpty(path: string): string {
  return orElse(() => readFileSync(path, "utf8"), "");
}
