// What a map asks of partitions whose jobs get whole nodes, and of directives that request memory.
import type { ProvideOptions } from "@acme/futures";
import { expect, it } from "vitest";
import { sizeJobs } from "./job-size.js";
import { parseNodes } from "./partitions/nodes.js";
import { type Partition, parsePartitions } from "./partitions/partitions.js";
import { readSetup } from "./setup-options.js";
import { genericSite } from "./site.js";
import { toSetupOptions } from "./slurm-provider.js";

const node = (cores: number, more = "") =>
  `NodeName=n CoresPerSocket=${cores} Sockets=1 CPUTot=${cores} RealMemory=${cores * 2000} Partitions=q,p ${more}`;
const gib = 1024 ** 3;

function sized(
  request: ProvideOptions,
  nodes: readonly string[],
  coordinatorMib = 0,
  endsJobsOnOom = false,
) {
  const [partition] = parsePartitions("PartitionName=p", "p|up|128|256000") as [Partition];
  const setup = readSetup(toSetupOptions(request), genericSite);
  return sizeJobs(
    { ...setup, isForOneCall: request.needs !== undefined, coordinatorMib, demand: request },
    {
      partition,
      qosMemoryMib: null,
      wholeNodes: parseNodes(nodes.join("\n"), "p"),
      skipsMemory: false,
      endsJobsOnOom,
    },
  );
}

it.each([
  ["OverSubscribe=EXCLUSIVE", true],
  ["Exclusive=NODE OverSubscribe=NO", true],
  ["Exclusive=USER OverSubscribe=NO", false],
  ["ExclusiveUser=YES OverSubscribe=FORCE:4", false],
])("a partition with %s gives whole nodes: %s", (fields, isExclusive) => {
  expect(parsePartitions(`PartitionName=p ${fields}`, "")).toMatchObject([{ isExclusive }]);
});

it.each<[string, ProvideOptions, string[], [nodes: number, workers: number]]>([
  ["a plain map", { calls: 5000 }, [node(128)], [1, 128]],
  ["few calls", { calls: 9 }, [node(4)], [3, 4]],
  ["calls that need a node each", { calls: 500, needs: { cpus: 128 } }, [node(128)], [10, 1]],
  ["a limit", { calls: 5000, workers: 300 }, [node(128)], [3, 100]],
  ["a limit just above a node", { calls: 5000, workers: 129 }, [node(128)], [1, 128]],
  ["a limit above the calls", { calls: 100, workers: 512 }, [node(128)], [1, 128]],
  ["cores", { calls: 20, needs: { cpus: 10 } }, [node(128)], [2, 12]],
  ["memory", { calls: 7, needs: { memoryBytes: 32 * gib } }, [node(128)], [1, 7]],
  ["GPUs", { calls: 8, needs: { gpus: 1 } }, [node(64, "Gres=gpu:a100:4(S:0,1),shard:9")], [2, 4]],
  [
    "GPUs of a job option",
    { calls: 8, needs: { gpus: 1 }, jobOptions: "--gres=gpu:a100:2" },
    [node(64, "Gres=gpu:4")],
    [4, 2],
  ],
  [
    "GPUs that only a job option names",
    { calls: 500, jobOptions: "-G 1" },
    [node(64, "Gres=gpu:4")],
    [10, 1],
  ],
  ["nodes whose GPUs are unknown", { calls: 500, needs: { gpus: 1 } }, [node(64)], [10, 1]],
  ["hardware threads", { calls: 64 }, [node(64, "CPUTot=128")], [1, 64]],
  ["reserved cores", { calls: 56 }, [node(64, "CPUEfctv=56")], [1, 56]],
  ["one large node", { calls: 64 }, [node(32), node(32), node(32), node(64)], [2, 32]],
  ["one small node", { calls: 64 }, [node(8), node(64), node(64)], [1, 64]],
  [
    "a constraint",
    { calls: 16, jobOptions: "-C old" },
    [node(8, "AvailableFeatures=ib,old"), node(64)],
    [2, 8],
  ],
])("fills whole nodes for %s", (_, request, nodes, [jobs, processes]) => {
  expect(sized(request, nodes).options).toMatchObject({ nWorkers: jobs * processes, processes });
});

it("gives each worker what its call needs, and leaves room for the coordinator", () => {
  const needs = { cpus: 2, memoryBytes: 3950 * 1024 ** 2, gpus: 1 };
  expect(sized({ calls: 9, needs }, [node(8, "Gres=gpu:8")]).options.processes).toBe(4);
  const { options, text } = sized({ calls: 9, needs }, [node(8, "Gres=gpu:8")], 300);
  const memory = 3 * needs.memoryBytes;
  expect(options).toMatchObject({ cores: 6, gpus: 3, memory, jobMemory: "12150M" });
  expect(text).toBe(
    "3 whole nodes in p, with 3 workers per node: 2 cores, 3950 MiB, 1 GPU each, leaving 300 MiB for the coordinator",
  );
});

it("holds a worker to the memory that a directive requests, and adds nothing to it", () => {
  const request = { calls: 2, needs: { cpus: 2 }, jobOptions: "--mem-per-cpu=3G" };
  const { options, text } = sized(request, [], 300);
  expect(options.memory).toBe(6 * gib);
  expect(text).toMatch(/6144 MiB each; the coordinator's 300 MiB could not be added$/);
});

it("keeps one call's OOM kill from ending a whole node, where SLURM is set to do that", () => {
  const directivesWith = (endsJobsOnOom: boolean) =>
    sized({ calls: 9, jobOptions: "--qos=long" }, [node(4)], 0, endsJobsOnOom).options
      .jobExtraDirectives;
  expect(directivesWith(true)).toEqual(["--oom-kill-step=0", "--qos=long"]);
  expect(directivesWith(false)).toBeUndefined();
});
