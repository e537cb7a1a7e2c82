// A map inside an allocation of a real SLURM, the usual way. Other sizes and bad endings are in the
// files beside this one.
import { expect, it } from "vitest";
import { allocationPlace } from "./in-allocation.js";

it("runs on all nodes of salloc, submits nothing, and leaves no step", async (context) => {
  const { farm, cwd, acme, inside, mapOf, results } = await allocationPlace(context);
  const before = (await farm.squeue()).map(({ id }) => id);
  mapOf('sleep 0.5; echo "$SLURMD_NODENAME"', "0:6");
  const map = "acme map --command './call.sh {0}' --input 0:6 -o out --allocation";
  const script = `${map} >/dev/null && squeue --steps --noheader --jobs=$SLURM_JOB_ID`;
  const { stdout, stderr, exitCode } = await inside(["salloc", "-N2", "-n3"], script);
  expect(stderr).toContain("starting 3 workers on the 2 nodes of allocation");
  expect([exitCode, stdout]).toEqual([0, ""]);
  expect(new Set(await results()).size).toBe(2);
  expect((await farm.squeue()).filter(({ id }) => !before.includes(id))).toHaveLength(1);
  expect(JSON.parse((await acme(["runs", "--json"])).stdout)).toMatchObject([
    { folder: `${cwd}/out`, function: "call.sh", state: "done", done: 6, calls: 6 },
  ]);
});
