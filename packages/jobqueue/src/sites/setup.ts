// `setUpSite` implements the setup functions, such as `slurmClusterSetup`: it lists the partitions, chooses one,
// submits jobs, waits for their workers and connects a client. A map that starts its own SLURM cluster uses
// `startWorkers`, which does the same without connecting a client.

import { hostname } from "node:os";
import { LocalCluster } from "@acme/cluster";
import { loadConfig } from "@acme/config";
import { dashboardLines } from "@acme/credentials/dashboard-link";
import {
  askUser,
  Client,
  clientOfTask,
  currentClient,
  hasTerminal,
  setCurrentClient,
} from "@acme/futures";
import { standardError } from "@acme/runtime";
import { pluralize } from "@acme/runtime/text";
import { definedOnly } from "@acme/runtime/values";
import { SLURMCluster } from "../batch-clusters.js";
import { isSkipped } from "../drivers/script-text.js";
import { lastValue } from "../drivers/slurm/sbatch-options.js";
import { JobClusterError, localRunAdvice, WorkersNotStartedError } from "../errors.js";
import { configuredJob } from "../options/resolve-job.js";
import { Commands } from "../shell/commands.js";
import { awaitWorkers } from "./await-workers.js";
import { type SizingContext, sizeJobs, workerRequest } from "./job-size.js";
import {
  clusterSettings,
  listPartitions,
  queryAccountingLimits,
  queryPartitionLimits,
  queryWholeNodes,
} from "./partitions/list-partitions.js";
import type { Partition } from "./partitions/partitions.js";
import { placeJobs } from "./partitions/place-jobs.js";
import { type SubmissionTest, testSubmission } from "./partitions/test-submission.js";
import { fitScriptJobs, scriptRequest } from "./script-jobs.js";
import { readSetup, type Setup, type SetupOptions } from "./setup-options.js";
import { localSiteOptions, type Site } from "./site.js";
import { StatusLine } from "./status-line.js";

/** @throws the errors listed at {@link defineSite} */
export async function setUpSite(options: SetupOptions, site: Site): Promise<Client> {
  const setup = readSetup(options, site);
  const taskClient = await clientOfTask(site.name);
  if (taskClient !== undefined) return taskClient;
  const line = new StatusLine(site.name, standardError);
  const existing = site.isForgiving ? await healthyClient() : undefined;
  if (existing !== undefined) {
    line.print(`using the existing client of ${existing.schedulerAddress}; no cluster was started`);
    return existing;
  }
  const cluster = await startWorkers({ setup, site, line });
  if (cluster === null) return fallBackToLocal(setup, site, line);
  try {
    return await connectClient(cluster, line);
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

const logLevels = ["info", "warn", "error", "silent"];

interface StartupContext {
  readonly setup: Setup;
  readonly site: Site;
  readonly line: StatusLine;
  readonly signal?: AbortSignal | undefined;
  /** Whether to keep waiting after the timeout, unless the user aborts. */
  readonly keepsWaiting?: boolean | undefined;
}

/**
 * Submits jobs and waits for the first workers.
 *
 * @returns null if SLURM is not installed
 * @throws the errors listed at {@link defineSite}; the signal's reason
 */
export async function startWorkers(start: StartupContext): Promise<SLURMCluster | null> {
  const { setup, line, signal } = start;
  const commands = new Commands();
  const isNamed = setup.partition !== null && setup.partition !== "auto";
  const partitions = await listPartitions(commands, isNamed);
  if (partitions === null) return null;
  signal?.throwIfAborted();
  const cluster = await startSlurmCluster(partitions, commands, start);
  // Print log messages through the status line, so that they do not break into the middle of it.
  const { logLevel = "warn" } = setup.cluster;
  cluster.on("log", ({ level, text }) => {
    if (logLevels.indexOf(level) >= logLevels.indexOf(logLevel)) line.print(`${level}: ${text}`);
  });
  try {
    const shouldContinue = await awaitWorkers(cluster, line, {
      atLeast: setup.atLeast,
      timeoutMs: setup.timeoutMs,
      answerMs: setup.answerMs,
      prompt: (setup.interactive ?? true) && hasTerminal() ? askUser : null,
      keepsWaiting: start.keepsWaiting,
      signal,
    });
    if (shouldContinue) return cluster;
    throw new WorkersNotStartedError(
      "Aborted at the prompt (or by its timeout) before workers started: all jobs were cancelled",
    );
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

/** Returns the current client if it has workers. A client without workers is closed. */
async function healthyClient(): Promise<Client | undefined> {
  const client = currentClient();
  if (client === undefined) return undefined;
  const workers = await client.schedulerInfo(0).then(
    ({ nWorkers }) => nWorkers,
    () => 0,
  );
  if (workers > 0) return client;
  await client.close();
  return undefined;
}

async function fallBackToLocal(setup: Setup, site: Site, line: StatusLine): Promise<Client> {
  const canPrompt = (setup.interactive ?? true) && hasTerminal();
  const text = "There is no SLURM here. Start workers on this machine instead, [y]es or [n]o?";
  const question = { text, answers: ["n", "y"], waitMs: setup.answerMs };
  if (!site.isForgiving || (canPrompt && (await askUser(question)) === "n")) {
    const reason = "There is no SLURM on this machine: sinfo is not installed";
    throw new JobClusterError((spell) => `${reason}; ${localRunAdvice(spell)}`);
  }
  line.print("there is no SLURM on this machine: starting workers here instead");
  return connectClient(await LocalCluster.start({}), line);
}

/** Chooses the partition, sizes the jobs for it, prints the request and starts the cluster. */
async function startSlurmCluster(
  partitions: readonly Partition[],
  commands: Commands,
  { setup, site, line }: StartupContext,
): Promise<SLURMCluster> {
  const configured = configuredJob("slurm", loadConfig());
  const { script } = setup;
  const test: SubmissionTest = (options) =>
    testSubmission({ ...setup.cluster, ...options }, commands);
  const requested = script ? scriptRequest(setup, script, configured.skip) : workerRequest(setup);
  const { partition, queue, isGuess, answer, warning } = await placeJobs(setup, site, {
    partitions,
    listAll: async () => (await listPartitions(commands, true)) ?? [],
    configured: configured.queue,
    test: () => test(requested),
  });
  const queueOption = definedOnly({ queue });
  const context = { ...(await sizingContext(setup, partition, commands)), isGuess };
  const { options, text, warnings } = script
    ? await fitScriptJobs(
        { setup, shape: script, context: { ...context, ...configured, partitions } },
        (options) => test({ ...options, ...queueOption }),
        answer,
      )
    : sizeJobs(setup, { ...context, memFromQos: site.memFromQos });
  for (const one of [warning ?? [], warnings].flat()) line.print(`warning: ${one}`);
  if (!setup.startsEmpty) line.print(`asking for ${text}`);
  return SLURMCluster.start({
    ...(await localSiteOptions(site, new Date())),
    ...setup.cluster,
    ...options,
    ...queueOption,
    nWorkers: setup.startsEmpty ? undefined : options.nWorkers,
    // `startWorkers` prints the log through the status line instead.
    logLevel: "silent",
  });
}

async function sizingContext(
  setup: Setup,
  partition: Partition,
  commands: Commands,
): Promise<SizingContext> {
  const configured = configuredJob("slurm", loadConfig());
  const { jobExtraDirectives: directives = [], jobDirectivesSkip = configured.skip } =
    setup.cluster;
  const { SBATCH_ACCOUNT, SBATCH_QOS } = process.env;
  const account = lastValue(directives, ["--account", "-A"]) ?? setup.cluster.account;
  const charge = {
    partition: partition.name,
    partitionQos: partition.qos,
    account: account ?? configured.account ?? SBATCH_ACCOUNT,
    qos: lastValue(directives, ["--qos", "-q"]) ?? SBATCH_QOS,
  };
  const settings = await clusterSettings(commands);
  return {
    ...(await queryPartitionLimits(partition, commands)),
    hasGpuDefaults: partition.hasGpuDefaults || /PerGPU/i.test(settings.get("JobDefaults") ?? ""),
    clusterMemPerCpuMib: Number(settings.get("MaxMemPerCPU")) || null,
    accounting: await queryAccountingLimits(charge, settings, commands),
    wholeNodes: setup.demand
      ? await queryWholeNodes(partition, directives, settings, commands)
      : [],
    skipsMemory: isSkipped("--mem", jobDirectivesSkip),
    endsJobsOnOom: /OOMKillStep/i.test(settings.get("TaskPluginParam") ?? ""),
  };
}

/** Connects a client that closes the cluster with it, and makes it the default for maps. */
async function connectClient(
  cluster: SLURMCluster | LocalCluster,
  line: StatusLine,
): Promise<Client> {
  const client = await Client.connect(cluster, { closesCluster: true });
  setCurrentClient(client.unref());
  const { nWorkers: ready } = await client.schedulerInfo(0);
  const wanted = cluster.nWorkers;
  const workersText = ready < wanted ? `${ready} of ${wanted} workers` : pluralize(ready, "worker");
  const pendingNote = ready < wanted ? "; the others join as they start" : "";
  line.print(`ready: ${workersText} at ${client.schedulerAddress}${pendingNote}`);
  if (cluster instanceof SLURMCluster) printDashboardLink(cluster, line);
  return client;
}

function printDashboardLink({ dashboardLink: link, name }: SLURMCluster, line: StatusLine): void {
  if (link === null) return;
  const dashboard = { link, machine: hostname() };
  for (const text of dashboardLines(dashboard, name, standardError.isTTY)) line.print(text);
}
