// Calls that need a share of a GPU run side by side on one, in jobs and in an allocation.
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { loadsIn, loggingCall } from "../map/gpu-shares.js";
import { allocationPlace } from "./in-allocation.js";

beforeAll(() => {
  vi.stubEnv("ACME_FARM_GPUS", "2");
  vi.stubEnv("ACME_FARM_CPUS", "8");
});
afterAll(() => void vi.unstubAllEnvs());

const map = "acme map --command './call.sh {0} 0.25' --input 0:12 -o out --gpus-per-call 0.25";

it.for([
  ["jobs", ["env"], "--partition 8GBXS --workers 8 --mem-per-call 100MiB"],
  ["an allocation", ["salloc", "-N1", "-n8", "--gpus=2"], "--allocation"],
] as const)("runs four calls on each GPU of %s", { timeout: 180_000 }, async (row, context) => {
  const [, wrapper, options] = row;
  const { inside, mapOf } = await allocationPlace(context);
  mapOf(loggingCall(8), "");
  const { exitCode, stdout, stderr } = await inside([...wrapper], `${map} ${options} >&2; cat log`);
  expect(exitCode, stderr).toBe(0);
  const { devices, ...most } = loadsIn(stdout.split("\n"));
  expect([most, Object.values(devices)], stderr).toEqual([
    { load: 1, calls: 8 },
    new Array(12).fill(1),
  ]);
  if (wrapper[0] === "env") expect(stderr).toContain("4 cores, 1200 MiB, 1 GPU for every 4");
});
