// Where one SLURM has several clusters, jobs belong to the one that took them, and only it knows them.
import { type JobQueueCluster, SLURMCluster } from "@acme/jobqueue";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type SlurmFarm, slurmFarm } from "../slurm/farm.js";
import { small, survives } from "../slurm/survival.js";
import { addUser, becomeUser } from "./user.js";

let farm: SlurmFarm;

beforeEach(async (context) => {
  vi.stubEnv("ACME_FARM_ACCOUNTS", "1");
  farm = await slurmFarm(context);
  for (const [name, value] of Object.entries(farm.env)) vi.stubEnv(name, value);
});

afterEach(() => vi.unstubAllEnvs());

async function replaceOne(cluster: JobQueueCluster): Promise<void> {
  const [job] = cluster.jobs();
  expect(job?.ref).toMatchObject({ cluster: "acmefarm" });
  await farm.run("scancel", ["--clusters=acmefarm", String(job?.name)]);
  const isOver = () =>
    cluster.jobs().some(({ name, phase }) => name === job?.name && phase === "over");
  await vi.waitFor(() => expect(isOver()).toBe(true), { timeout: 60_000 });
}

it("finds, replaces and cancels jobs on a named cluster", async () => {
  const jobExtraDirectives = ["--clusters=acmefarm"];
  await survives(farm, { nWorkers: 2, jobExtraDirectives }, replaceOne);
});

it("manages jobs although SLURM variables select the cluster and hide jobs", async () => {
  vi.stubEnv("SLURM_CLUSTERS", "acmefarm");
  vi.stubEnv("SQUEUE_PARTITION", "urgent");
  vi.stubEnv("SCANCEL_STATE", "PENDING");
  await survives(farm, { nWorkers: 2 }, replaceOne);
});

// The last one: this process stays that user's.
it("sees jobs in hidden partitions, and account limits, as an ordinary user", async () => {
  const manage = (...words: string[]) => farm.run("sacctmgr", ["--immediate", ...words]);
  await addUser("ada");
  await manage("add", "account", "lab");
  await manage("modify", "account", "lab", "set", "MaxWall=5");
  await manage("add", "user", "ada", "account=lab");
  await farm.run("scontrol", ["update", "partition=16GBS", "hidden=yes"]);
  await becomeUser("ada", `${farm.shared}/ada`);
  const queue = "16GBS";
  await survives(farm, { queue, nWorkers: 2, walltime: "00:05:00" }, async (cluster) => {
    expect(await farm.run("squeue", ["--me", "--noheader"])).toBe("");
    await farm.run("scancel", [String(cluster.jobs()[0]?.name)]);
    await cluster.waitForWorkers(2, { timeoutMs: 60_000 });
  });
  const tooLong = await SLURMCluster.start({ ...small, queue, nWorkers: 1, walltime: "00:30:00" });
  await expect(tooLong.waitForWorkers()).rejects.toThrow(
    "AssocMaxWallDurationPerJobLimit: your account does not allow jobs this long",
  );
  await tooLong.close();
});
