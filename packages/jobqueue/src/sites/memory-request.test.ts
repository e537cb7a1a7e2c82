// Requests within the limits of partitions: with and without accounting, defaults and maxima.
import { describe, expect, it } from "vitest";
import { type MemoryRequestOptions, resolveRequest, withCoordinator } from "./memory-request.js";
import type { Partition } from "./partitions/partitions.js";

const bare: Partition = {
  name: "p",
  isDefault: true,
  isUp: true,
  defMemPerCpuMib: null,
  defMemPerNodeMib: null,
  maxMemPerCpuMib: null,
  maxMemPerNodeMib: null,
  qos: null,
  nodeMemoryMib: null,
  nodeCpus: null,
};

function resolve(
  options: Partial<MemoryRequestOptions>,
  partition: Partial<Partition>,
  qosMemoryMib: number | null = null,
) {
  const full = { memPerWorker: "auto", coresPerWorker: null, marginMib: 100, ...options };
  return resolveRequest(full, { partition: { ...bare, ...partition }, qosMemoryMib });
}

const node = { nodeMemoryMib: 64_000, nodeCpus: 16 };

describe("a worker without a memory request", () => {
  it("uses the QOS limit only as a ceiling", () => {
    const partition = { defMemPerCpuMib: 4000, ...node };
    expect(resolve({}, partition, 131_072)).toEqual({ memoryMib: 3900, cores: 1, warnings: [] });
    expect(resolve({}, partition, 2048)).toEqual({ memoryMib: 1948, cores: 1, warnings: [] });
    expect(resolve({}, {}, 131_072).memoryMib).toBeNull();
  });

  it("gets the QOS limit and matching cores at a site that opts in", () => {
    const request = resolve({ memFromQos: true }, { defMemPerCpuMib: 4000, ...node }, 8192);
    expect(request).toEqual({ memoryMib: 8092, cores: 2, warnings: [] });
  });

  it("gets the maximum per core if there is no accounting", () => {
    const partition = { defMemPerCpuMib: 500, maxMemPerCpuMib: 2000, ...node };
    expect(resolve({}, partition)).toMatchObject({ memoryMib: 1900, cores: 1 });
    expect(resolve({ coresPerWorker: 3 }, partition)).toMatchObject({ memoryMib: 5900, cores: 3 });
  });

  it("gets a core's share of a node where nothing is set", () => {
    expect(resolve({}, node)).toMatchObject({ memoryMib: 3900, cores: 1 });
    expect(resolve({ coresPerWorker: 4 }, node)).toMatchObject({ memoryMib: 15_900, cores: 4 });
  });

  it("asks for no memory where nothing is known", () => {
    expect(resolve({}, {})).toEqual({ memoryMib: null, cores: 1, warnings: [] });
  });

  it("stays below what a node has", () => {
    const small = { nodeMemoryMib: 4000, nodeCpus: 2 };
    expect(resolve({ memFromQos: true }, small, 8192)).toMatchObject({
      memoryMib: 3900,
      warnings: [],
    });
  });
});

describe("a worker with a memory request", () => {
  it("gets as many cores as SLURM would allot for its memory", () => {
    const partition = { defMemPerCpuMib: 500, maxMemPerCpuMib: 2000, ...node };
    const request = resolve({ memPerWorker: "5000 MiB", marginMib: 0 }, partition);
    expect(request).toEqual({ memoryMib: 5000, cores: 5, warnings: [] });
    const sparing = resolve(
      { memPerWorker: "5000 MiB", marginMib: 0 },
      { ...partition, ...{ defMemPerCpuMib: 9000 } },
    );
    expect(sparing.cores).toBe(3);
  });

  it("gets the maximum and a warning if it asks for too much", () => {
    const partition = { maxMemPerCpuMib: 2000, ...node };
    const request = resolve({ memPerWorker: "3 GB", coresPerWorker: 1 }, partition);
    expect(request.memoryMib).toBe(1900);
    expect(request.warnings).toEqual([expect.stringContaining("using 1900 MiB")]);
    expect(resolve({ memPerWorker: "1 TB" }, {}, 8192).memoryMib).toBe(8092);
  });

  it("gets just what it asks for where it fits", () => {
    const request = resolve({ memPerWorker: "1 GiB", coresPerWorker: 2 }, node);
    expect(request).toEqual({ memoryMib: 1024, cores: 2, warnings: [] });
  });

  it.each(["much", 0, -1, ""])("is refused when it asks for %j", (memPerWorker) => {
    expect(() => resolve({ memPerWorker }, node)).toThrow(
      expect.objectContaining({ code: "JOB_OPTION", option: "memPerWorker" }),
    );
  });
});

describe("a job for one call", () => {
  const partition = { ...node, defMemPerCpuMib: 1000, maxMemPerCpuMib: 8000 };
  const call = (memPerWorker: string, coresPerWorker: number) =>
    resolve({ memPerWorker, coresPerWorker, isForOneCall: true }, partition);

  it("has only the cores that the call needs, or that SLURM demands for its memory", () => {
    expect(call("6000 MiB", 1)).toEqual({ memoryMib: 6000, cores: 1, warnings: [] });
    expect(call("20000 MiB", 1)).toEqual({ memoryMib: 20_000, cores: 3, warnings: [] });
    expect(call("20000 MiB", 4)).toEqual({ memoryMib: 20_000, cores: 4, warnings: [] });
  });

  it("is refused instead of getting less memory", () => {
    expect(() => call("70000 MiB", 1)).toThrow(/need 70000 MiB.* 63900 MiB/);
  });
});

it.each([
  [1000, node, null, { jobMib: 1300, addedMib: 300 }],
  [1900, { maxMemPerCpuMib: 2000 }, null, { jobMib: 2000, addedMib: 100 }],
  [1900, { maxMemPerCpuMib: 2000 }, 8000, { jobMib: 2000, addedMib: 100 }],
  [1900, { maxMemPerNodeMib: 2100 }, null, { jobMib: 2100, addedMib: 200 }],
  [1900, node, 1900, { jobMib: 1900, addedMib: 0 }],
  [null, { defMemPerNodeMib: 700 }, null, { jobMib: 1000, addedMib: 300 }],
  [null, {}, null, { jobMib: null, addedMib: 0 }],
])("adds a coordinator to %j MiB in %j with a QOS of %j", (memoryMib, limits, qos, expected) => {
  const within = { partition: { ...bare, ...limits }, qosMemoryMib: qos };
  expect(withCoordinator({ memoryMib, cores: 1 }, 300, within)).toEqual(expected);
});
