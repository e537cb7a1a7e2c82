// Maps inside allocations of a real SLURM that are interrupted, or lose workers, nodes or the allocation.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, type TestContext } from "vitest";
import { allocationPlace } from "./in-allocation.js";

const timeout = 180_000;
const soon = { timeout: 30_000, interval: 200 };

/** Two calls end at once, and the others when the file `go` exists. */
const call = `echo "$1" >>begun; [ "$1" -lt 2 ] || until [ -e go ]; do sleep 0.2; done; echo "$1"`;

/** A map on two nodes that has two results, and a call running on each node. */
async function halfDone(context: TestContext, ...request: string[]) {
  const place = await allocationPlace(context);
  const { cwd, acme, allocate, mapOf } = place;
  const jobId = await allocate("--nodelist=node[1-2]", "-N2", ...request);
  const map = acme([...mapOf(call, "0:4"), "--allocation"], { SLURM_JOB_ID: jobId });
  context.onTestFinished(() => void map.kill("SIGKILL"));
  const path = join(cwd, "begun");
  const begun = () => (existsSync(path) ? readFileSync(path, "utf8").trim().split("\n") : []);
  await expect.poll(begun, soon).toHaveLength(4);
  const run = async () => JSON.parse((await acme(["runs", "--json"])).stdout)[0];
  await expect.poll(run, soon).toMatchObject({ state: "running", done: 2 });
  const letGo = () => writeFileSync(join(cwd, "go"), "");
  return { ...place, jobId, map, begun, run, letGo };
}

it.for(["SIGINT", "SIGKILL"] as const)(
  "leaves no step after %s, and resumes in the allocation",
  { timeout },
  async (signal, context) => {
    const { acme, jobId, map, steps, run, letGo } = await halfDone(context);
    map.kill(signal);
    await map;
    if (signal === "SIGINT") expect(await steps(jobId)).toBe("");
    else await expect.poll(() => steps(jobId), soon).toBe("");
    expect(await run()).toMatchObject({ state: "interrupted", done: 2, failed: 0 });
    letGo();
    const { stderr } = await acme(["resume", "out"], { SLURM_JOB_ID: jobId });
    expect(stderr).toContain("as before: --allocation");
    expect(await run()).toMatchObject({ state: "done", done: 4 });
  },
);

it("stops when the allocation ends, and resumes outside it in jobs", {
  timeout,
}, async (context) => {
  const { farm, acme, jobId, map, begun, run, letGo } = await halfDone(context);
  await farm.run("scontrol", ["update", `JobId=${jobId}`, "EndTime=now+1"]);
  const { stderr, exitCode } = await map;
  expect(stderr).toMatch(new RegExp(`the allocation ${jobId} has ended`));
  expect(exitCode).toBe(1);
  expect(await run()).toMatchObject({ state: "interrupted", done: 2, failed: 0 });
  letGo();
  expect((await acme(["resume", "out"])).stderr).toContain("SLURM jobs");
  expect(await run()).toMatchObject({ state: "done", done: 4 });
  expect(begun().filter((index) => Number(index) < 2)).toHaveLength(2);
});

it("restarts the workers of a node, and continues without a dead node", {
  timeout,
}, async (context) => {
  const { farm, jobId, map, steps, results, letGo } = await halfDone(context, "--no-kill");
  await farm.run("scancel", ["--signal=KILL", `${jobId}.0`]);
  await expect.poll(() => steps(jobId), soon).toContain(`${jobId}.2`);
  await farm.crash("node2");
  letGo();
  const { stderr, exitCode } = await map;
  expect(stderr).toMatch(/the workers on node\d ended .* and are started again/);
  expect(exitCode).toBe(0);
  expect((await results()).map(Number)).toEqual([0, 1, 2, 3]);
});
