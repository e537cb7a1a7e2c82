// Calls of different sizes on shared workers: each requests enough resources that only calls that
// fit together run at once.

import { localSize } from "@acme/futures";
import { expect, it } from "vitest";
import { placeCall, type WorkerShape } from "./call-placement.js";

const needs = (slots: number, gigabytes: number, GPU?: number) => {
  return { slots, memoryBytes: gigabytes * 1e9, resources: GPU ? { GPU } : undefined };
};
const node: WorkerShape = { slots: 8, memoryBytes: 32e9, resources: {} };

it.each([
  [needs(1, 1), 1],
  [needs(3, 1), 3],
  [needs(1, 17), 5],
  [needs(1, 32), 8],
  [needs(9, 1), undefined],
  [needs(1, 33), undefined],
  [needs(1, 1, 1), undefined],
])("gives %j its share of a worker's slots: %s", (call, slots) => {
  expect(placeCall(call, [node])?.slots).toBe(slots);
});

it("keeps a call off the workers that are too small for it", () => {
  const large = { ...node, memoryBytes: 128e9 };
  expect(placeCall(needs(1, 40), [node, large])).toMatchObject({ slots: 3, memoryBytes: 128e9 });
});

it("counts memory by itself on the worker of a local map", () => {
  const machine = { cpus: 16, memoryBytes: 32e9, gpus: ["4", "5"] };
  const clusterRequest = {
    needs: { cpus: 9, memoryBytes: 20e9, gpus: 1 },
    callsDiffer: true,
    workers: 3,
  };
  const { resources, ...size } = localSize(clusterRequest, machine);
  expect(size).toEqual({
    nWorkers: 1,
    threadsPerWorker: 16,
    memoryLimit: 32e9,
    gpus: [["4", "5"]],
  });
  expect(resources?.calls).toBe(3);
  const worker = { slots: 16, memoryBytes: 32e9, resources: { ...resources, GPU: 2 } };
  expect(placeCall(needs(1, 19.95, 1), [worker])).toEqual({
    slots: 1,
    resources: { GPU: 1, calls: 1, "call-memory": 20e9 },
  });
});
