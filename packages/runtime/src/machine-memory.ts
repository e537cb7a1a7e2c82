// How much memory this process may use, for workers and the scheduler alike.
// Knows nothing of how it is shared out.

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join, relative } from "node:path";
import { orElse } from "./values/objects.js";

/**
 * Bytes of memory: the machine's, or what a batch system or container allows if that is less.
 *
 * @param root - below which `/proc` and the cgroups are
 * @example
 * ```ts
 * const bytesPerWorker = machineMemoryBytes() / 4;
 * ```
 */
export function machineMemoryBytes(root = "/"): number {
  const limits = [totalmem(), process.constrainedMemory() ?? 0, ...cgroupLimits(root)];
  // "max" and a missing file are NaN and 0.
  return Math.min(...limits.filter((bytes) => bytes > 0));
}

/** Node reads the process's own cgroup alone, but SLURM sets the limit of a job some levels above. */
function* cgroupLimits(root: string): Generator<number> {
  const groups = read(join(root, "proc/self/cgroup"));
  const v1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/m.exec(groups)?.[1];
  const group = v1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  const type = v1 === undefined ? / - cgroup2 / : / - cgroup \S+ \S*\bmemory\b/;
  const files = v1 === undefined ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"];
  for (const mount of read(join(root, "proc/self/mountinfo")).split("\n")) {
    if (group === undefined || !type.test(mount)) continue;
    // A container has only its own part of the tree.
    const [, , , part = "/", mountPoint = ""] = mount.split(" ");
    for (let path = relative(part, group); !path.startsWith(".."); path = dirname(path)) {
      for (const file of files) yield Number(read(join(root, mountPoint, path, file)));
      if (path === ".") break;
    }
  }
}

function read(path: string): string {
  return orElse(() => readFileSync(path, "utf8"), "");
}
