// The limit of a job in cgroup trees as SLURM and containers lay them out.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { machineMemoryBytes } from "./machine-memory.js";

function limitWith(files: Readonly<Record<string, string>>): number {
  const root = mkdtempSync(join(tmpdir(), "cgroups-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  }
  return machineMemoryBytes(root);
}

const v2 = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate";
const v1 = (part: string) =>
  `40 30 0:35 ${part} /sys/fs/cgroup/memory rw,nosuid shared:17 - cgroup cgroup rw,memory`;

it("finds the limit of a SLURM job above the cgroup of its task, in version 2", () => {
  const job = "system.slice/slurmstepd.scope/job_7";
  const limit = limitWith({
    "proc/self/cgroup": `0::/${job}/step_batch/user/task_0`,
    "proc/self/mountinfo": v2,
    [`sys/fs/cgroup/${job}/step_batch/user/task_0/memory.max`]: "max",
    [`sys/fs/cgroup/${job}/step_batch/user/memory.max`]: "300000000",
    [`sys/fs/cgroup/${job}/memory.max`]: "200000000",
  });
  expect(limit).toBe(200_000_000);
});

it("finds the limit in version 1, beside a version 2 tree without memory", () => {
  const job = "slurm/uid_1000/job_7";
  const limit = limitWith({
    "proc/self/cgroup": `5:cpu,cpuacct:/\n4:memory:/${job}/step_batch/task_0\n0::/`,
    "proc/self/mountinfo": `${v2}\n${v1("/")}`,
    [`sys/fs/cgroup/memory/${job}/step_batch/task_0/memory.limit_in_bytes`]: "9223372036854771712",
    [`sys/fs/cgroup/memory/${job}/memory.limit_in_bytes`]: "200000000",
  });
  expect(limit).toBe(200_000_000);
});

it("finds the limit of a container, which mounts only a subtree", () => {
  const limit = limitWith({
    "proc/self/cgroup": "4:memory:/docker/abc",
    "proc/self/mountinfo": v1("/docker/abc"),
    "sys/fs/cgroup/memory/memory.limit_in_bytes": "100000000",
  });
  expect(limit).toBe(100_000_000);
});

it("takes no limit from cgroups that have none", () => {
  const limit = limitWith({
    "proc/self/cgroup": "0::/a",
    "proc/self/mountinfo": v2,
    "sys/fs/cgroup/a/memory.max": "max",
  });
  expect(limit).toBe(limitWith({}));
  expect(limit).toBeGreaterThan(300_000_000);
});
