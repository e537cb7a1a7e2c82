// A map without a client: its workers are jobs on a machine with SLURM and processes elsewhere, and
// the program reports which.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { type SlurmFarm, slurmFarm } from "./farm.js";
import { queued, runUserProgram } from "./user-program.js";

let farm: SlurmFarm;
beforeEach(async (context) => {
  farm = await slurmFarm(context);
});

const map = (options: string) => `
  const where = () => (process.env.SLURMD_NODENAME ? "job" : "here");
  const places = await ParallelMap.times(6, where).compute({ output: "memory", ${options} });
  console.log(JSON.stringify([...new Set(places)]));
`;

it("runs in SLURM jobs if SLURM is available, and leaves none", async () => {
  const options = 'nWorkers: 2, partition: "16GBS", memPerWorker: "500 MB"';
  const { stdout, stderr, exitCode } = await runUserProgram(farm, "ParallelMap", map(options));
  expect([exitCode, stdout]).toEqual([0, '["job"]']);
  expect(stderr).toContain("<acme> asking for 2 workers in 16GBS: 1 core, 477 MiB each");
  expect(stderr).toContain("calls of where on SLURM jobs\n");
  expect(await queued(farm)).toEqual([]);
  const clusters = readdirSync(join(farm.env.ACME_HOME as string, "clusters"));
  expect(clusters.filter((name) => name.startsWith("jobqueue"))).toEqual([]);
});

it("requests one worker per call by default, and can be silenced", async () => {
  const body = map("progress: false");
  const { stdout, stderr } = await runUserProgram(farm, "ParallelMap", body);
  expect([stdout, stderr]).toEqual(['["job"]', ""]);
  const reported = await runUserProgram(farm, "ParallelMap", map(""));
  expect(reported.stderr).toContain("asking for 6 workers in 8GBXS");
});

it("runs locally if SLURM is unresponsive or missing", async () => {
  const away = { SLURM_CONF: join(farm.shared, "no-such.conf") };
  const silent = await runUserProgram(farm, "ParallelMap", map(""), away);
  expect(silent.stdout).toBe('["here"]');
  expect(silent.stderr).toMatch(/it does not answer \(.+\): using this machine/);
  expect(silent.stderr).not.toContain("on SLURM jobs");
  const none = { PATH: join(farm.shared, "no-commands") };
  const without = await runUserProgram(farm, "ParallelMap", map(""), none);
  expect(without.stdout).toBe('["here"]');
  expect(without.stderr).not.toContain("SLURM");
});

it("reports why SLURM refused, and does not fall back to this machine", async () => {
  const { stderr, exitCode } = await runUserProgram(farm, "ParallelMap", map('partition: "none"'));
  expect(exitCode).toBe(1);
  expect(stderr).toContain(
    "no cluster of SLURM jobs was started: partition: there is no none; there are 8GBXS, 16GBS",
  );
});

it("warns that cluster options are ignored if a client is given", async () => {
  const body = `
    const client = await slurmClusterSetup(1, "8GBXS");
    ${map("client, nWorkers: 5")}
    await client.close();
  `;
  const { stderr } = await runUserProgram(farm, "ParallelMap, slurmClusterSetup", body);
  expect(stderr).toContain("ignored, since the given client has its workers already: nWorkers");
});
