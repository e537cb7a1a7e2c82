// From SLURM's description of an allocation to the workers of each node.
import { expect, it } from "vitest";
import { expandHostList, parseAllocation, withNodeMemory } from "./nodes.js";
import { fewerWorkersWarning, placeWorkers } from "./placement.js";
import { stepCommand, stepEnvironment } from "./step-command.js";

const MiB = 2 ** 20;

/** As `scontrol --details show job` prints the last job of an array: with the others. */
const output = `JobId=8 ArrayJobId=7 ArrayTaskId=0 JobName=other
   JobState=COMPLETED Reason=None Dependency=(null)
     Nodes=n01 CPU_IDs=0 Mem=500 GRES=

JobId=7 ArrayJobId=7 ArrayTaskId=1 JobName=fit
   JobState=RUNNING Reason=None Dependency=(null)
   NodeList=gpu7,n[09-10]
   NumNodes=3 NumCPUs=16 NumTasks=16 CPUs/Task=1 ReqB:S:C:T=0:0:*:*
   JOB_GRES=gpu:a100:3
     Nodes=gpu7 CPU_IDs=0-3,8-11 Mem=4000 GRES=gpu:a100:2(IDX:0,2),gpu:1(IDX:3),nic:1
     Nodes=n[09-10] CPU_IDs=0-3 Mem=8000 GRES=
`;
const { state, nodes } = parseAllocation(output, "7", {});

const placed = (request: Parameters<typeof placeWorkers>[1]) =>
  placeWorkers(nodes, request).map(({ node, count }) => `${count} on ${node.name}`);

it("reads what the allocation has on each node", () => {
  expect(state).toBe("RUNNING");
  expect(nodes).toMatchObject([
    {
      name: "gpu7",
      jobId: "7",
      component: null,
      cpus: 8,
      memoryBytes: 4000 * MiB,
      gpus: 3,
      otherGres: ["nic:1"],
    },
    { name: "n09", jobId: "7", component: null, cpus: 4, memoryBytes: 8000 * MiB, gpus: 0 },
    { name: "n10", jobId: "7", component: null, cpus: 4, memoryBytes: 8000 * MiB, gpus: 0 },
  ]);
  const cores = parseAllocation(output, "7", { SLURM_JOB_CPUS_PER_NODE: "4,2(x2)" });
  expect(cores.nodes.map(({ cpus }) => cpus)).toEqual([4, 2, 2]);
  expect(() => parseAllocation(output, "9", {})).toThrow("names no nodes of job 9");
  expect(expandHostList("a,r[1-2]n[09,11]")).toEqual(["a", "r1n09", "r1n11", "r2n09", "r2n11"]);
});

it("starts as many workers as calls fit on each node", () => {
  expect(placed({})).toEqual(["8 on gpu7", "4 on n09", "4 on n10"]);
  expect(placed({ needs: { cpus: 3 } })).toEqual(["2 on gpu7", "1 on n09", "1 on n10"]);
  expect(placed({ needs: { memoryBytes: 4001 * MiB } })).toEqual(["1 on n09", "1 on n10"]);
  expect(placed({ needs: { gpus: 2 } })).toEqual(["1 on gpu7"]);
  expect(placed({ memPerWorker: "4000 MiB" })).toEqual(["1 on gpu7", "2 on n09", "2 on n10"]);
});

it("spreads a limited number over the nodes, whose memory they share", () => {
  expect(placed({ workers: 14 })).toEqual(["6 on gpu7", "4 on n09", "4 on n10"]);
  expect(placed({ workers: 99, calls: 2 })).toEqual(["1 on gpu7", "1 on n09"]);
  const memory = placeWorkers(nodes, { workers: 4 }).map(({ memoryBytes }) => memoryBytes);
  expect(memory).toEqual([2000 * MiB, 8000 * MiB, 8000 * MiB]);
});

it("takes a share of each node's memory where SLURM allocates none", () => {
  const untracked = parseAllocation(output.replaceAll(/Mem=\d+/g, "Mem=0"), "7", {}).nodes;
  const sized = withNodeMemory(untracked, "gpu7 64000 16\nn09 16000 4\nn10 1 4\n");
  const workers = placeWorkers(sized, { needs: { memoryBytes: 9000 * MiB } });
  expect(workers.map(({ count }) => count)).toEqual([3, 1, 4]);
  expect(workers.slice(1).map(({ memoryBytes }) => memoryBytes)).toEqual([16000 * MiB, null]);
});

it("gives calls of different sizes one worker with all of each node", () => {
  const needs = { cpus: 6, memoryBytes: 5000 * MiB, gpus: 1 };
  const workers = placeWorkers(nodes, { needs, callsDiffer: true, workers: 5 });
  expect(workers).toMatchObject([
    { count: 1, cpus: 8, memoryBytes: 4000 * MiB, gpus: 3, resources: { calls: 2 } },
    { count: 1, cpus: 4, memoryBytes: 8000 * MiB, gpus: 0, resources: { calls: 2 } },
    { count: 1, cpus: 4, memoryBytes: 8000 * MiB, gpus: 0, resources: { calls: 1 } },
  ]);
  const large = { needs: { memoryBytes: 5000 * MiB }, callsDiffer: true };
  expect(placed({ ...large, workers: 1 })).toEqual(["1 on n09"]);
  expect(() => placed({ needs: { gpus: 4 }, callsDiffer: true })).toThrow("need 1 CPU, 4 GPUs");
});

it("refuses a call that fits no node, and lists the nodes' resources", () => {
  expect(() => placed({ needs: { cpus: 9, gpus: 1 } })).toThrow(
    "need 9 CPUs, 1 GPU on one node, and the allocation's nodes have 8 CPUs, 3 GPUs; or 4 CPUs, 0 GPUs",
  );
});

it("suggests the largest memory per call at which worker overhead costs no slot", () => {
  const call = (mib: number) =>
    ({ needs: { memoryBytes: (mib + 200) * MiB }, optionStyle: "shell" }) as const;
  const node = nodes.slice(1, 2);
  expect(fewerWorkersWarning(node, call(2000))).toMatch(
    /3 calls at once instead of 4.* 1800MiB or less/,
  );
  expect(fewerWorkersWarning(node, call(1800))).toBeUndefined();
  expect(fewerWorkersWarning(node, { ...call(2000), workers: 3 })).toBeUndefined();
  expect(() => placeWorkers(node, call(8000))).toThrow("--mem-per-call 7800MiB or less fits");
});

it("asks each step for exactly the generic resources of its node", () => {
  const gresOf = (listed: string) => {
    const allocation = parseAllocation(output.replace(/GRES=\n$/, `GRES=${listed}\n`), "7", {});
    const commands = placeWorkers(allocation.nodes, {}).map((one) => stepCommand(one, "fit", []));
    return commands.map(({ argv }) => argv.find((word) => word.startsWith("--gres")));
  };
  const [onGpus] = placeWorkers(nodes, {}).map((one) => stepCommand(one, "fit", []));
  expect(onGpus?.argv).toContain("--exclude=n[09-10]");
  expect(gresOf("")).toEqual(["--gres=gpu:3,nic:1", "--gres=none", "--gres=none"]);
  expect(gresOf("gpu:2(IDX:0-1),shard:8(4/4,4/4),tmp(CNT:500)")[1]).toBe("--gres=gpu:2,tmp:500");
});

it("gives a step the user's array index but not the job's sizes, and lets it survive a call's OOM kill", () => {
  const [command] = placeWorkers(nodes, {}).map((one) => stepCommand(one, "fit", []));
  const own = {
    SLURM_JOB_ID: "7",
    SLURM_GPUS: "4",
    SLURM_ARRAY_TASK_ID: "1",
    SLURM_OOM_KILL_STEP: "1",
  };
  expect(command && stepEnvironment(command, own)).toEqual({
    SLURM_ARRAY_TASK_ID: "1",
    SLURM_OOM_KILL_STEP: "0",
  });
});
