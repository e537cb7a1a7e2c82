// As many calls run at once as fit on the machine.
import { expect, it } from "vitest";
import { localSize } from "./local-size.js";

const machine = { cpus: 16, memoryBytes: 32e9, gpus: ["4", "5", "6", "7", "8"] };

it.each([
  [{ cpus: 4 }, undefined, 4, 4],
  [{ cpus: 5 }, undefined, 3, 5],
  [{ memoryBytes: 10e9 }, undefined, 3, 1],
  [{ memoryBytes: 1e9 }, undefined, 16, 1],
  [{ cpus: 2, memoryBytes: 10e9 }, undefined, 3, 2],
  [{ cpus: 8 }, 5, 2, 8],
  [{ cpus: 2 }, 2, 2, 2],
  [{ memoryBytes: 10e9 }, 2, 2, 1],
  [{ memoryBytes: 1e9 }, 20, 20, 1],
])("%j with %s workers wanted: %i workers of %i slots", (needs, workers, nWorkers, slots) => {
  const memoryLimit =
    "memoryBytes" in needs ? Math.floor(machine.memoryBytes / nWorkers) : undefined;
  const size = { nWorkers, threadsPerWorker: slots, memoryLimit };
  expect(localSize({ needs, workers }, machine)).toEqual(size);
});

it("gives each worker GPUs of its own", () => {
  expect(localSize({ needs: { gpus: 2, cpus: 3 } }, machine)).toEqual({
    nWorkers: 2,
    threadsPerWorker: 3,
    gpus: [
      ["4", "5"],
      ["6", "7"],
    ],
  });
});

it.each([
  [{ cpus: 17 }, /17 CPUs.*16 CPUs/],
  [{ memoryBytes: 64e9 }, /needs .*B, and this machine has /],
  [{ gpus: 6 }, /6 GPUs.*5 GPUs.*CUDA_VISIBLE_DEVICES/],
])("refuses %j, which would wait for ever", (needs, message) => {
  expect(() => localSize({ needs }, machine)).toThrow(message);
});
