// Clusters of jobs on a real HTCondor: a pool of one machine with eight cores, and a user who is not
// root, since root may not submit.
import { writeFileSync } from "node:fs";
import { execa } from "execa";
import { beforeAll, expect, it, vi } from "vitest";
import { htcondor } from "../batch-systems/systems.js";
import { becomeUser } from "./user.js";
import { areOver, itHasUsualLife, jobsAround } from "./usual-cases.js";

const pool = `
use ROLE : CentralManager
use ROLE : Submit
use ROLE : Execute
CONDOR_HOST = 127.0.0.1
NETWORK_INTERFACE = 127.0.0.1
NUM_CPUS = 8
MEMORY = 8000
NEGOTIATOR_INTERVAL = 2
NEGOTIATOR_CYCLE_DELAY = 1
SCHEDD_INTERVAL = 2
# The repository may be in a temporary folder, which jobs would have their own of.
MOUNT_UNDER_SCRATCH =
`;
const user = "ada";
const queue = htcondor(`/home/${user}/.acme`);

beforeAll(async () => {
  writeFileSync("/etc/condor/config.d/pool.config", pool);
  await execa("condor_master");
  const hasSlot = async () => (await execa("condor_status", { reject: false })).stdout !== "";
  await vi.waitUntil(hasSlot, { timeout: 60_000, interval: 200 });
  await becomeUser(user, queue.home);
});

itHasUsualLife(queue, {
  className: "HTCondorCluster",
  arrays: 1,
  impossible: "none has TARGET.Cpus >= RequestCpus",
});

const evict = (names: readonly (string | null)[]) =>
  execa("condor_vacate_job", [String(names[0]).replace("_", ".")]);

it("replaces an evicted job", async () => {
  const { before, after } = await jobsAround(queue, {}, async (names, cluster) => {
    await evict(names);
    await areOver(cluster, names.slice(0, 1));
  });
  expect(after).toHaveLength(2);
  expect(after).toContain(before[1]);
  expect(after).not.toContain(before[0]);
});

it("an evicted job returns under its name if HTCondor may requeue it", async () => {
  const { before, after } = await jobsAround(queue, { requeue: true }, async (names, cluster) => {
    await evict(names);
    await vi.waitFor(() => expect(cluster.nRegistered).toBe(1), { timeout: 60_000 });
  });
  expect(after).toEqual(before);
});

it("starts workers with should_transfer_files = YES", async () => {
  const jobExtraDirectives = ["should_transfer_files = YES"];
  const { after } = await jobsAround(queue, { jobExtraDirectives }, async () => {});
  expect(after).toHaveLength(2);
});
