// The files and messages through which the kernel and SLURM report a kill for memory.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { temporaryFolder } from "../map/fixtures/temporary-folder.js";
import { countMemoryKills, reportsMemoryKill } from "./memory-kills.js";

it.each([
  ["0::/slurmstepd.scope/job_7/step_batch/user/task_0", "slurmstepd.scope/job_7/memory.events", 2],
  [
    "4:memory:/slurm/job_7/step_batch/task_0\n0::/",
    "memory/slurm/job_7/step_batch/task_0/memory.oom_control",
    2,
  ],
  // Other jobs share this group.
  ["0::/slurmd.service", "slurmd.service/memory.events", 0],
])("counts the kills in %j", (groups, file, count) => {
  const root = temporaryFolder();
  const files = {
    "proc/self/cgroup": groups,
    [`sys/fs/cgroup/${file}`]: "oom_kill_disable 0\noom_kill 2",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), `${text}\n`);
  }
  expect(countMemoryKills(root)).toBe(count);
});

it.each([
  "Detected 1 oom-kill event(s) in StepId=71.0 cgroup.",
  "Detected 2 oom_kill events in StepId=71.3.",
  "StepId=71.0 exceeded memory limit (9 > 8), being killed",
])("attributes %j only to its own job", (line) => {
  expect(["71", "7"].map((job) => reportsMemoryKill(line, job))).toEqual([true, false]);
});
