// Detects that a process of this SLURM job was killed for memory, although the script around it carried on.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { orElse } from "@acme/runtime/values";

/**
 * Returns how many of the job's processes were OOM-killed, or 0 if the job has no cgroup of its own. With
 * cgroup v2, the count covers all steps on this node. With v1 it covers only the batch step, and `srun`
 * reports kills in other steps.
 *
 * @param root - the root of the file system
 */
export function countMemoryKills(root = "/"): number {
  const read = (...parts: string[]) => orElse(() => readFileSync(join(root, ...parts), "utf8"), "");
  const cgroups = read("proc/self/cgroup");
  const cgroupV1Path = /^\d+:memory:(.*\/step_.*)$/m.exec(cgroups)?.[1];
  const cgroupV2Path = /^0::(.*)\/step_/m.exec(cgroups)?.[1];
  let events = "";
  if (cgroupV1Path) events = read("sys/fs/cgroup/memory", cgroupV1Path, "memory.oom_control");
  else if (cgroupV2Path) events = read("sys/fs/cgroup", cgroupV2Path, "memory.events");
  return Number(/^oom_kill (\d+)$/m.exec(events)?.[1] ?? 0);
}

/** Whether a log has SLURM's message that a step of this job ran out of memory. Other jobs may share the log. */
export function reportsMemoryKill(log: string, jobId: string): boolean {
  const step = `(?:StepId=|[Ss]tep )${jobId}\\.\\w+`;
  return new RegExp(`oom.kill event\\S* in ${step}|${step} exceeded memory limit`).test(log);
}
