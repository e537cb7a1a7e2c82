// dask-jobqueue's own SLURMCluster, with our scheduler as its `scheduler_cls`.
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { Installation, installingMs, pythonProject } from "../python/installed.js";
import { slurmFarm } from "./farm.js";

const program = `
import os, subprocess, time
from acme_dask import Scheduler
from dask_jobqueue import SLURMCluster
from distributed import Client

def start(**security):
    return SLURMCluster(
        cores=1, memory="500MB", walltime="00:05:00", job_name="ours", scheduler_cls=Scheduler,
        scheduler_options={"host": os.environ["ACME_FARM_HOST"], "dashboard_address": ":0"},
        shared_temp_directory=os.getcwd(), **security,
    )

def until_no_jobs():
    while subprocess.check_output(["squeue", "--noheader", "--name=ours"]):
        time.sleep(0.2)

def job(_):
    return os.environ["SLURM_JOB_ID"]

try:
    start()
except RuntimeError as error:
    print("security=True" in str(error))

with start(security=True) as cluster, Client(cluster) as client:
    cluster.scale(jobs=2)
    client.wait_for_workers(2)
    print(cluster.scheduler_address[:6], len(set(client.run(job, 0).values())))
    print(client.submit(sum, client.map(abs, range(-10, 0))).result())
    print("?token=" in cluster.scheduler.dashboard_link)
until_no_jobs()

with start(protocol="tcp://") as cluster, Client(cluster) as client:
    cluster.adapt(minimum=0, maximum_jobs=1, interval="200ms")
    print(cluster.scheduler_address[:6], client.submit(job, 0).result().isdigit())
    until_no_jobs()
`;

it("scales and adapts, and leaves no job", { timeout: installingMs }, async (context) => {
  const farm = await slurmFarm(context);
  const folder = mkdtempSync(join(farm.shared, "dask-jobqueue-"));
  context.onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const installation = new Installation(folder, farm.env);
  await installation.create(context);
  await installation.pip("install", pythonProject, "dask-jobqueue");
  const { stdout } = await installation.run(program);
  expect(stdout.split("\n")).toEqual(["True", "tls:// 2", "55", "True", "tcp:// True"]);
});
