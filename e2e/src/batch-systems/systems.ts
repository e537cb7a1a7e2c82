// Batch systems, as the scenario sees them.
// Must not know what is done with them.
import { HTCondorCluster, OARCluster, PBSCluster, SGECluster, SLURMCluster } from "@acme/jobqueue";
import { execa } from "execa";
import type { SlurmFarm } from "../slurm/farm.js";
import type { Grid } from "./grid.js";
import type { QueueUnderTest } from "./scenario.js";

/** Commands find their system by the environment of this process: set it to the grid's before. */
export function gridEngine({ env, shared, hostAddress }: Grid): QueueUnderTest {
  const run = async (file: string, ...args: string[]) =>
    (await execa(file, args, { env, cwd: shared })).stdout;
  return {
    start: (options) => SGECluster.start({ host: hostAddress, ...options }),
    kill: ({ jobId, index }) => run("qdel", jobId, "-t", String(index)),
    queued: async () => {
      const lines = (await run("qstat")).split("\n").slice(2);
      return lines.map((line) => line.trim().split(/\s+/)[0] ?? "").filter((id) => id !== "");
    },
    refusal: /job rejected|unknown queue|does not exist/i,
    home: env.ACME_HOME as string,
  };
}

/** The same for a farm's environment. */
export function slurmQsub(farm: SlurmFarm): QueueUnderTest {
  return {
    ...onFarm(farm),
    start: (options) => PBSCluster.start({ queue: "8GBXS", host: farm.hostAddress, ...options }),
    kill: ({ jobId }) => farm.run("qdel", [jobId]),
  };
}

export function slurm(farm: SlurmFarm): QueueUnderTest {
  return {
    ...onFarm(farm),
    start: (options) => SLURMCluster.start({ queue: "8GBXS", ...options }),
    kill: ({ jobId, index }) => farm.run("scancel", [`${jobId}_${index}`]),
  };
}

/** Of the user that this process runs as, who cannot be root. */
export function htcondor(home: string): QueueUnderTest {
  return {
    // It has no queues to ask for.
    start: ({ queue, ...options }) => {
      const nonsense = queue === undefined ? {} : { jobExtraDirectives: ["Requirements = ("] };
      return HTCondorCluster.start({ ...options, ...nonsense });
    },
    kill: ({ jobId, index }) => execa("condor_rm", [`${jobId}.${index}`]),
    queued: async () => {
      const live = ["-constraint", "JobStatus != 4", "-autoformat", "ClusterId", "ProcId"];
      return (await execa("condor_q", live)).stdout.split("\n").filter((line) => line !== "");
    },
    refusal: /Parse error in expression/,
    home,
  };
}

/** The same of OAR. */
export function oar(home: string): QueueUnderTest {
  return {
    start: (options) => OARCluster.start(options),
    kill: ({ jobId }) => execa("oardel", [jobId]),
    queued: async () => {
      const { stdout } = await execa("oarstat", ["-J", "-u"]);
      return stdout === "" ? [] : Object.keys(JSON.parse(stdout) as object);
    },
    refusal: /queue '?no-such-queue'? does not exist/,
    home,
  };
}

function onFarm(farm: SlurmFarm) {
  const over = ["COMPLETED", "CANCELLED", "FAILED", "NODE_FAIL", "TIMEOUT", "COMPLETING"];
  return {
    queued: async () =>
      (await farm.squeue()).filter(({ state }) => !over.includes(state)).map(({ id }) => id),
    refusal: /invalid partition/i,
    home: farm.env.ACME_HOME as string,
  };
}
