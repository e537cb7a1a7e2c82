// The cluster that a map gets with `allocation: true`: reads the enclosing SLURM allocation, starts
// workers on its nodes, and waits for them.

import { loadConfig } from "@acme/config";
import { createPassingCluster } from "@acme/credentials";
import { Client, type ClusterProvider, type ProvideOptions } from "@acme/futures";
import { isAcmeError } from "@acme/protocol";
import { standardError } from "@acme/runtime";
import { pluralize } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { drivers } from "../drivers/drivers.js";
import { AllocationError, CommandError } from "../errors.js";
import { withSchedulerSettings } from "../options/scheduler-settings.js";
import { schedulerHost } from "../scheduler-place.js";
import { Commands } from "../shell/commands.js";
import { jobOptionsFor } from "../sites/map-jobs.js";
import { StatusLine } from "../sites/status-line.js";
import type { AllocationCluster } from "./allocation-cluster.js";
import { allocationLimits } from "./limits.js";
import { type AllocatedNode, type Allocation, parseAllocation, withNodeMemory } from "./nodes.js";
import { fewerWorkersWarning, type NodeWorkers, placeWorkers } from "./placement.js";

export const allocationProvider: ClusterProvider = {
  name: "allocation",
  title: "the allocation's nodes",
  isAvailable: ({ allocation }) => allocation === true,

  async start(request) {
    const jobId = process.env.SLURM_JOB_ID;
    if (!jobId) {
      throw new AllocationError(
        (spell) =>
          `${spell("allocation")} needs a SLURM allocation, and SLURM_JOB_ID is not set: run the map ` +
          "inside salloc or an sbatch script, or leave the option out",
      );
    }
    const commands = new Commands();
    const { state, nodes } = await readAllocation(jobId, commands);
    if (state !== "RUNNING") throw new AllocationError(endedText(jobId, state));
    const sizedNodes = await fillNodeMemory(nodes, commands);
    const placement = placeWorkers(sizedNodes, request);
    const count = placement.reduce((sum, workers) => sum + workers.count, 0);
    const statusLine = new StatusLine(
      "acme",
      request.isQuiet ? { write: () => true } : standardError,
    );
    const usedPrefix = placement.length === nodes.length ? "" : `${placement.length} of `;
    const location = `${usedPrefix}the ${pluralize(nodes.length, "node")} of allocation ${jobId}`;
    const warning = fewerWorkersWarning(sizedNodes, request);
    if (warning !== undefined) statusLine.print(`warning: ${warning}`);
    statusLine.print(`starting ${pluralize(count, "worker")} on ${location}`);
    const cluster = await startCluster(placement, request, endReasonQuery(jobId, commands));
    try {
      await awaitWorkers(cluster, count, request);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  },
};

/** @throws CommandError, BatchOutputError */
async function readAllocation(jobId: string, commands: Commands): Promise<Allocation> {
  const argv = ["scontrol", "--details", "show", "job", jobId];
  try {
    const output = await commands.run({ argv, unset: ["SCONTROL_*", "SLURM_CLUSTERS"] });
    return parseAllocation(output, jobId, process.env);
  } catch (error) {
    const isUnknownJob = error instanceof CommandError && /Invalid job id/i.test(error.stderr);
    if (isUnknownJob) return { state: "unknown to SLURM", nodes: [] };
    throw error;
  }
}

/** Fills in unknown node memory from `sinfo`, so that no node gets more calls than fit. @throws CommandError */
async function fillNodeMemory(nodes: readonly AllocatedNode[], commands: Commands) {
  const names = nodes.filter(({ memoryBytes }) => memoryBytes === null).map(({ name }) => name);
  if (names.length === 0) return nodes;
  const nodeFlags = ["--all", "--Node", `--nodes=${names.join(",")}`];
  const argv = ["sinfo", "--noheader", ...nodeFlags, "--format=%N %m %c"];
  return withNodeMemory(nodes, await commands.run({ argv, unset: ["SINFO_*", "SLURM_CLUSTERS"] }));
}

const endedText = (jobId: string, state: string): string =>
  `the allocation ${jobId} has ended (${state}): continue in a new one`;

/**
 * Returns a function that checks whether the allocation has ended. Concurrent calls share one query, since
 * the steps of all nodes end together.
 */
function endReasonQuery(jobId: string, commands: Commands): () => Promise<string | undefined> {
  let pendingQuery: Promise<string | undefined> | undefined;
  const query = async () => {
    // If the controller does not answer, assume that the allocation is still running.
    const { state = "RUNNING" } = (await readAllocation(jobId, commands).catch(() => null)) ?? {};
    if (state !== "RUNNING" && state !== "SUSPENDED") return endedText(jobId, state);
    pendingQuery = undefined;
    return undefined;
  };
  return () => {
    pendingQuery ??= query();
    return pendingQuery;
  };
}

async function startCluster(
  placement: readonly NodeWorkers[],
  request: ProvideOptions,
  endReason: () => Promise<string | undefined>,
): Promise<AllocationCluster> {
  // Load these on demand, because every program imports the providers.
  const { prepareJob } = await import("../prepare-job.js");
  const { schedulerInProcess } = await import("../scheduler/own-scheduler.js");
  const { AllocationCluster } = await import("./allocation-cluster.js");
  const { jobScriptPrologue } = jobOptionsFor("slurm", request).options;
  const userOptions = definedOnly({
    jobScriptPrologue,
    host: request.host,
    interface: request.interface,
  });
  const clusterOptions = { ...userOptions, cores: 1, processes: 1, logDirectory: false } as const;
  const options = withSchedulerSettings(clusterOptions, "slurm", loadConfig());
  const host = await schedulerHost(options, drivers.slurm, new Commands());
  const directory = createPassingCluster("jobqueue");
  try {
    const { job } = prepareJob("slurm", options, directory.name);
    const scheduler = await schedulerInProcess(host, options, directory);
    const warn = (text: string) => void standardError.write(`acme: WARNING: ${text}\n`);
    try {
      return new AllocationCluster({ directory, scheduler, job, endReason, warn }, placement);
    } catch (error) {
      await scheduler.close("the cluster could not start");
      throw error;
    }
  } catch (error) {
    directory.remove();
    throw error;
  }
}

/** Waits for the first worker, and briefly for the others. @throws AllocationError, the signal's reason */
async function awaitWorkers(
  cluster: AllocationCluster,
  count: number,
  { setupTimeout, signal, callsDiffer }: ProvideOptions,
): Promise<void> {
  const { firstWorkerMs, otherWorkersMs, allSizesMs } = allocationLimits;
  const client = await Client.connect(cluster, { signal });
  const waitForCount = (workers: number, timeoutMs: number): Promise<boolean> =>
    client.waitForWorkers(workers, { timeoutMs, signal }).then(
      () => true,
      (error: unknown) => {
        if (isAcmeError(error, "TIMEOUT")) return false;
        throw error;
      },
    );
  const failed = cluster.failed.then((reason) => Promise.reject(new AllocationError(reason)));
  try {
    const timeoutMs = setupTimeout === undefined ? firstWorkerMs : setupTimeout * 1_000;
    if (!(await Promise.race([waitForCount(1, timeoutMs), failed]))) {
      throw new AllocationError(
        (spell) =>
          `no worker has connected within ${timeoutMs / 1_000} s: see ${cluster.keepLogs()}, or ` +
          `raise ${spell("setupTimeout")}`,
      );
    }
    await Promise.race([waitForCount(count, callsDiffer ? allSizesMs : otherWorkersMs), failed]);
    cluster.warnPrologueFailures();
  } finally {
    await client.close();
  }
}
