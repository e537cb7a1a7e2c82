// What Python users do on a login node: a detached map, and a block of joblib that is killed and resumed.
import { expect, it, type TestContext } from "vitest";
import { pythonFor } from "../python/site.js";
import { slurmFarm } from "./farm.js";
import { farmShell, UserFolder } from "./login-shell.js";
import { expectEmptyQueue } from "./recorded-calls.js";

const timeout = 180_000;

async function project(context: TestContext) {
  const folder = new UserFolder(farmShell(await slurmFarm(context)));
  return { folder, python: pythonFor(context) };
}

const detaches = `
import os
from acme_js import ParallelMap, grid

def fit(rate, depth):
    return {"loss": abs(rate - depth / 4), "in_job": "SLURM_JOB_ID" in os.environ}

inputs = grid(rate=[0.25, 0.5], depth=[2, 3])
ParallelMap(fit, inputs, output_dir="out", n_workers=1, mem_per_call="200MB").detach()
`;

const reads = `
from acme_js import open_run

run = open_run("out")
run.wait()
print(run.to_xarray().loss.sel(rate=0.25).values.tolist(), run.table().in_job.all())
`;

it("finishes a detached map, whose results a new process reads", { timeout }, async (context) => {
  const { folder, python } = await project(context);
  await folder.write("detach.py", detaches);
  await folder.write("read.py", reads);
  await folder.run(`${python} detach.py`);
  expect(await folder.run(`${python} read.py`)).toEqual(["[0.25, 0.5] True"]);
  await expectEmptyQueue(folder);
});

const block = `
import os, time, joblib, acme_js.joblib

def square(x):
    open(f"began-{x}-{os.environ['SLURM_JOB_ID']}.log", "w").close()
    while x >= 2 and "hold" in os.listdir():
        time.sleep(0.2)
    return x * x

with joblib.parallel_config(backend="acme", output_dir="out", n_workers=1, mem_per_call="200MB"):
    print(joblib.Parallel(n_jobs=-1)(joblib.delayed(square)(x) for x in range(4)))
`;

it("resumes a killed block of joblib with only the missing calls", { timeout }, async (context) => {
  const { folder, python } = await project(context);
  await folder.write("block.py", block);
  await folder.run(`
    touch hold
    ${python} block.py > first.log 2>&1 &
    until ls | grep -q ^began-2; do kill -0 $!; sleep 0.5; done
    kill -KILL $!`);
  // The script's Node process owns the run until it has cancelled the jobs and written the container.
  const owner = async () =>
    JSON.parse((await folder.attempt("acme results out/0 --json")).stdout).computedBy;
  await expect.poll(owner, { timeout: 60_000, interval: 1_000 }).toBeNull();
  await expectEmptyQueue(folder);
  await folder.run("rm hold began-*");
  expect(await folder.run(`${python} block.py`)).toEqual(["[0, 1, 4, 9]"]);
  expect(await folder.run("ls began-* | cut -d- -f2")).toEqual(["2", "3"]);
  await expectEmptyQueue(folder);
});
