// Determines how much memory this process may use.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join, relative } from "node:path";
import { orElse } from "./values/objects.js";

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
  const limits = [totalmem(), process.constrainedMemory() ?? 0, ...cgroupLimits(root)];
  // Ignore NaN (from "max") and 0 (from a missing file).
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/**
 * Yields the memory limits of this process's cgroup and its ancestors. Node reads only the process's own
 * cgroup, but SLURM sets its limit on an ancestor.
 */
function* cgroupLimits(root: string): Generator<number> {
  const groups = readOrEmpty(join(root, "proc/self/cgroup"));
  const v1Group = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(groups)?.[1];
  const group = v1Group ?? /^0::(.*)$/m.exec(groups)?.[1];
  const mountPattern = v1Group === undefined ? / - cgroup2 / : / - cgroup \S+ \S*\bmemory\b/;
  const files = v1Group === undefined ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"];
  for (const mount of readOrEmpty(join(root, "proc/self/mountinfo")).split("\n")) {
    if (group === undefined || !mountPattern.test(mount)) continue;
    // A container mounts only a subtree of the cgroup hierarchy.
    const [, , , mountRoot = "/", mountPoint = ""] = mount.split(" ");
    for (let path = relative(mountRoot, group); !path.startsWith(".."); path = dirname(path)) {
      for (const file of files) yield Number(readOrEmpty(join(root, mountPoint, path, file)));
      if (path === ".") break;
    }
  }
}

function readOrEmpty(path: string): string {
  return orElse(() => readFileSync(path, "utf8"), "");
}
