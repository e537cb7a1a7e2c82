// A map's messages about its enclosing allocation, and when a resumed run stays in one.
import { expect, test } from "vitest";
import { ParallelMap } from "../parallel-map.js";
import { idleAllocationWarning } from "../report/idle-allocation.js";
import { clusterNotes } from "./cluster-options.js";
import { resumedOptions } from "./earlier-options.js";

test("a resumed run stays in an allocation only if it is in one and describes no jobs", () => {
  const earlier = { allocation: true, partition: "long", nWorkers: 4 };
  const resumed = (given: object, inAllocation: boolean, before: object = earlier) =>
    resumedOptions(before, given, { inAllocation }).options;
  expect(resumed({}, true)).toEqual({ allocation: true, nWorkers: 4 });
  expect(resumed({}, false)).toEqual({ partition: "long", nWorkers: 4 });
  expect(resumed({ partition: "gpu" }, true)).toEqual({ partition: "gpu", nWorkers: 4 });
  expect(resumed({ local: true }, true)).toEqual({ local: true });
  expect(resumed({ allocation: false }, true)).toEqual({ ...earlier, allocation: false });
  for (const before of [{ local: true, nWorkers: 2 }, { batchSystem: "slurm" }]) {
    expect(resumed({ allocation: true }, true, before)).toEqual({ allocation: true });
  }
});

test("options that describe jobs are named as ignored, and detaching is refused", async () => {
  const options = {
    allocation: true,
    walltime: "1:00:00",
    prologue: "true",
    advice: "shell",
  } as const;
  expect(clusterNotes(options, undefined)).toEqual([
    "ignored, since the map submits no jobs: --walltime",
  ]);
  const map = new ParallelMap((x: number) => x, [1]);
  await expect(map.detach({ allocation: true })).rejects.toThrow("submits its own jobs");
});

test("a map warns only about an unused allocation", () => {
  const login = { SLURM_JOB_ID: "7", SLURM_JOB_NUM_NODES: "1" };
  const node = { ...login, SLURMD_NODENAME: "n1" };
  const text = (local: boolean, env: Record<string, string>) =>
    idleAllocationWarning({ local, advice: "shell" }, env);
  expect(text(false, node)).toMatch(/1 node of SLURM allocation 7 idle.*give --allocation$/);
  expect(text(true, login)).toMatch(/--allocation instead of --local$/);
  expect(text(true, { ...node, SLURM_JOB_NUM_NODES: "3" })).toContain("2 other nodes");
  expect(text(true, node)).toBeUndefined();
  expect(text(false, {})).toBeUndefined();
  expect(text(false, { ...node, ACME_WORKER_JOB: "7" })).toBeUndefined();
  expect(text(false, { ...node, ACME_WORKER_JOB: "6" })).toBeDefined();
  expect(text(true, { ...login, SLURM_STEP_NUM_TASKS: "4" })).toBeUndefined();
});
