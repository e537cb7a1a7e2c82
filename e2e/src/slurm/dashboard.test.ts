// The dashboard's data on pending jobs of a real SLURM: the reason, and the expected start.
import { Client } from "@acme/client";
import { SLURMCluster } from "@acme/jobqueue";
import type { JobStatus, Status } from "@acme/protocol/dashboard";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { slurmFarm } from "./farm.js";

beforeEach(async (context) => {
  const { env } = await slurmFarm(context);
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
});

afterEach(() => void vi.unstubAllEnvs());

async function jobsOn(dashboardLink: string | null): Promise<readonly JobStatus[]> {
  const link = new URL(dashboardLink as string);
  const headers = { authorization: `Bearer ${link.searchParams.get("token")}` };
  const answer = await fetch(new URL("/status.json", link), { headers });
  return ((await answer.json()) as Status).jobs;
}

it("shows why jobs are pending and when they are expected to start", {
  timeout: 150_000,
}, async () => {
  const options = { cores: 1, memory: "1900 MB", queue: "8GBXS", logLevel: "silent" } as const;
  const cluster = await SLURMCluster.start({ ...options, walltime: "00:05:00", nWorkers: 8 });
  const client = await Client.connect(cluster);
  try {
    expect(client.dashboardLink).toBe(cluster.dashboardLink);
    await cluster.waitForWorkers(4);
    const states = async () => (await jobsOn(cluster.dashboardLink)).map(({ state }) => state);
    const four = (state: string) => Array.from({ length: 4 }, () => state);
    const expected = [...four("RUNNING"), ...four("PENDING")];
    await expect.poll(states, { timeout: 30_000 }).toEqual(expected);
    // A job is pending from its submission, but has a reason only after the next query of the queue.
    const reasons = async () => (await jobsOn(cluster.dashboardLink)).map(({ reason }) => reason);
    await expect
      .poll(async () => (await reasons()).slice(4), { timeout: 30_000 })
      .toEqual(four("Resources"));
    // SLURM plans them every half a minute.
    const start = async () => (await jobsOn(cluster.dashboardLink))[4]?.expectedStartMs ?? 0;
    await expect.poll(start, { timeout: 90_000 }).toBeGreaterThan(Date.now());
  } finally {
    await client.close();
    await cluster.close();
  }
});
