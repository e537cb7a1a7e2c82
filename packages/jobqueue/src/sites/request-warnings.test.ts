// A map's request and warnings where the memory that it adds costs a core or exceeds a limit.
import { type ProvideOptions, workerOverheadBytes } from "@acme/futures";
import { expect, it } from "vitest";
import { type SizingContext, sizeJobs } from "./job-size.js";
import { requestedCallMemory } from "./map-jobs.js";
import { type BillingTarget, parseAccountingLimits } from "./partitions/accounting-limits.js";
import { type Partition, parsePartitions } from "./partitions/partitions.js";
import { readSetup } from "./setup-options.js";
import { genericSite } from "./site.js";
import { toSetupOptions } from "./slurm-provider.js";

const call = (mib: number, cpus = 1): ProvideOptions => ({
  needs: { cpus, memoryBytes: mib * 2 ** 20 + workerOverheadBytes },
  optionStyle: "shell",
});

/** As a detached run, whose jobs have room for a coordinator. */
function sized(request: ProvideOptions, fields: string, context: Partial<SizingContext> = {}) {
  const [partition] = parsePartitions(`PartitionName=p ${fields}`, "p|up|8|16000") as [Partition];
  const setup = { ...readSetup(toSetupOptions(request), genericSite), coordinatorMib: 300 };
  const { options, warnings } = sizeJobs(
    { ...setup, isForOneCall: request.needs !== undefined, call: requestedCallMemory(request) },
    { partition, qosMemoryMib: null, wholeNodes: [], skipsMemory: false, ...context },
  );
  return { cores: options.jobCpu ?? options.cores, memory: options.jobMemory, warnings };
}

/** As `sacctmgr` prints them. */
const accounting = {
  associations: [
    "here|lab|lab||normal|big,cpu2,mem1g,normal|mem=4G||",
    "here|lab|small|||normal|mem=3000M||cpu=6",
    "here|lab|small|gpu||normal|mem=2500M,gres/gpu=1||",
    "other|lab|lab|||normal|mem=1M||",
  ].join("\n"),
  qos: "normal|||||\nmem1g|DenyOnLimit|mem=1G|||\ncpu2|||||cpu=2\nbig|OverPartQOS|mem=8G|||\n",
};
const limitsFor = (charge: Partial<BillingTarget>) =>
  parseAccountingLimits(accounting, {
    ...{ cluster: "here", partition: "p", partitionQos: null, account: undefined, qos: undefined },
    ...charge,
  });

it.each<[Partial<BillingTarget>, number]>([
  [{}, 4096],
  [{ account: "Small" }, 3000],
  [{ account: "small", partition: "gpu" }, 2500],
  [{ qos: "mem1g" }, 1024],
  [{ partitionQos: "mem1g" }, 1024],
  [{ partitionQos: "mem1g", qos: "big" }, 8192],
])("finds the memory limit that counts for %j", (charge, amount) => {
  expect(limitsFor(charge).memoryMib?.amount).toBe(amount);
});

it("names the largest request that takes no further core", () => {
  const { cores, warnings } = sized(call(2000), "MaxMemPerCPU=2000");
  expect([cores, warnings]).toEqual([
    2,
    [expect.stringMatching(/2 cores instead of 1.*--mem-per-call 1700MiB or less/)],
  ]);
  const fitting = { cores: 1, memory: "2000M", warnings: [] };
  expect(sized(call(1700), "MaxMemPerCPU=2000")).toEqual(fitting);
  expect(sized(call(1701), "MaxMemPerCPU=2000").cores).toBe(2);
  expect(sized(call(8000, 4), "MaxMemPerCPU=2000").warnings[0]).toContain("7700MiB or less");
  expect(sized(call(3000), "MaxMemPerCPU=2000")).toMatchObject({ cores: 2, warnings: [] });
});

it("names the largest request under a cluster-wide limit, where SLURM adds the core", () => {
  const context = { clusterMemPerCpuMib: 2000 };
  expect(sized(call(2000), "", context).warnings[0]).toMatch(
    /2 cores instead of 1.*1800MiB or less/,
  );
  expect(sized(call(1800), "", context)).toEqual({ cores: 1, memory: "2000M", warnings: [] });
  expect(sized(call(2000), "MaxMemPerNode=9000", context).warnings).toEqual([]);
});

it("stays within a memory limit of the accounting, or names the largest request that does", () => {
  const context = { accounting: limitsFor({ qos: "mem1g" }) };
  const fitting = { cores: 1, memory: "1024M", warnings: [] };
  expect(sized(call(824), "", context)).toEqual(fitting);
  expect(sized({}, "MaxMemPerCPU=2000", context)).toEqual(fitting);
  expect(sized(call(1024), "", context).warnings).toEqual([
    expect.stringMatching(/mem1g allows 1024 MiB per job.*--mem-per-call 824MiB or less fits/),
  ]);
});

it("names the largest request that fits a node", () => {
  expect(() => sized(call(16000), "")).toThrow("--mem-per-call 15700MiB or less fits");
});

it("warns that a job above a per-user limit never starts", () => {
  const context = { accounting: limitsFor({ qos: "cpu2" }) };
  expect(sized(call(100, 2), "", context).warnings).toEqual([]);
  expect(sized(call(100, 4), "", context).warnings).toEqual([
    expect.stringMatching(/needs 4 cores.*cpu2 allows 2 cores per user: no job can start/),
  ]);
});
