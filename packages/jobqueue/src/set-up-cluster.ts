// `setUpCluster` prepares all that a job-queue cluster needs before it submits workers: its directory, the job
// script, a scheduler that the nodes can reach, and a watchdog that cancels the jobs if this process dies.
//
// The scheduler runs in this process, in a job of its own, or already elsewhere. The cluster of a detached
// run must outlive this process, so it has no watchdog, and only the run's coordinator starts a scheduler.
import { createRequire } from "node:module";
import { loadConfig } from "@acme/config";
import type { RunProcess } from "@acme/futures";
import { standardError } from "@acme/runtime";
import type { JobQueueOptions } from "./cluster-options.js";
import type { ClusterSetup } from "./cluster-setup.js";
import { detachedJob, detachedSetup, noScheduler, noWatchdog } from "./detached/detached-setup.js";
import { workersTag } from "./detached/found-jobs.js";
import type { BatchSystem } from "./drivers/driver.js";
import { drivers } from "./drivers/drivers.js";
import { buildScripts } from "./job-script.js";
import { withSchedulerSettings } from "./options/scheduler-settings.js";
import { pickJobOptions, prepareJob } from "./prepare-job.js";
import {
  connectExternalScheduler,
  type ExternalScheduler,
  externalClusterIdentity,
  resolveAccess,
} from "./scheduler/elsewhere.js";
import { startSchedulerJob } from "./scheduler/in-job.js";
import {
  createOwnedDirectory,
  getDetachedRun,
  type OwnedDirectory,
} from "./scheduler/own-directory.js";
import { schedulerInProcess } from "./scheduler/own-scheduler.js";
import {
  schedulerCommand,
  schedulerJobOptions,
  withoutWorkerLimits,
} from "./scheduler/scheduler-command.js";
import type { SchedulerHandle, SchedulerInJob } from "./scheduler/scheduler-option.js";
import { schedulerHost } from "./scheduler-place.js";
import { Commands } from "./shell/commands.js";
import { localDriver, siteDriver } from "./shell/local-driver.js";
import { QueuePoll } from "./shell/queue-poll.js";
import { type JobWatch, Watchdog } from "./shell/watchdog.js";

const require = createRequire(import.meta.url);

/**
 * @throws JobOptionError, SchedulerStartError, SchedulerJobError, SchedulerAwayError, SubmitError,
 *   InterfaceError, CredentialsError
 */
export async function setUpCluster(
  system: BatchSystem,
  userOptions: JobQueueOptions,
): Promise<ClusterSetup> {
  const schedulerOption = userOptions.scheduler ?? { in: "process" };
  if (!("in" in schedulerOption))
    return setUpWithExternalScheduler(system, userOptions, schedulerOption);
  const options = withSchedulerSettings(userOptions, system, loadConfig());
  const commands = new Commands();
  const installedDriver = await localDriver(drivers[system], commands);
  const directory = createOwnedDirectory(system, options);
  const security = options.security === false ? undefined : directory.security;
  const outlivesProcess = schedulerOption.in === "job";
  const tag = workersTag(directory.name);
  const detachedRun = getDetachedRun(options);
  const runProcess = detachedRun?.runProcess;
  let watchdog = detachedRun && noWatchdog;
  try {
    const { job, ownLogs } = prepareJob(system, options, directory.name);
    const driver = siteDriver(installedDriver, job);
    watchdog ??= new Watchdog({
      system,
      tag,
      folder: outlivesProcess ? directory.folder : null,
      job,
    });
    const context = { driver, commands, directory, security, tag, watchdog, options };
    const identity = { tag, ...directory, address: null, launcher: runProcess?.launcher };
    // Build the scripts first, so that options which the driver rejects fail before a scheduler is started.
    const { scriptWith, ...scripts } = buildScripts(
      driver,
      detachedRun ? detachedJob(job) : job,
      identity,
      options,
    );
    const poll = new QueuePoll(driver, commands);
    const queue = { driver, commands, poll, job, startGate: scripts.startGate };
    const detached =
      detachedRun &&
      runProcess &&
      (await detachedSetup(detachedRun, runProcess, queue, scriptWith));
    const scheduler = await (schedulerOption.in === "job"
      ? startInJob(system, context, schedulerOption)
      : startInProcess(context, runProcess));
    return { ...context, ...scripts, job, ownLogs, scheduler, adopted: null, detached };
  } catch (error) {
    // Have the watchdog cancel any jobs that were already submitted.
    watchdog?.takeOver();
    if (detachedRun === undefined) directory.remove();
    throw error;
  }
}

interface SetupContext extends Pick<ClusterSetup, "driver" | "security" | "tag" | "options"> {
  readonly commands: Commands;
  readonly directory: OwnedDirectory;
  readonly watchdog: JobWatch;
}

async function startInProcess(
  context: SetupContext,
  runProcess: RunProcess | undefined,
): Promise<SchedulerHandle> {
  const { options, driver, commands, directory } = context;
  if (runProcess?.coordinates === false) return noScheduler();
  // Inside a job, ignore the configured host, which refers to the login node.
  const hostOptions = runProcess?.ownJob === undefined ? options : { ...options, host: undefined };
  return schedulerInProcess(await schedulerHost(hostOptions, driver, commands), options, directory);
}

async function startInJob(system: BatchSystem, context: SetupContext, location: SchedulerInJob) {
  const { options, driver, commands, directory, tag } = context;
  const schedulerOptions = schedulerJobOptions(pickJobOptions(options), location);
  const job = withoutWorkerLimits(
    prepareJob(system, schedulerOptions, directory.name).job,
    location,
  );
  const reachableHost = await schedulerHost(options, driver, commands);
  const entry = require.resolve("@acme/scheduler/cli");
  const launch = { entry, clusterFolder: directory.folder, reachableFrom: reachableHost, driver };
  const workerCommand = schedulerCommand(job, launch, options);
  const script = driver.script(job, { tag, workerCommand });
  const startMs = options.startTimeoutMs;
  const onWaiting = (text: string) => {
    if (options.logLevel === "info") standardError.write(`${text}\n`);
  };
  return startSchedulerJob({ ...context, job, script, startMs, onWaiting });
}

async function setUpWithExternalScheduler(
  system: BatchSystem,
  options: JobQueueOptions,
  location: ExternalScheduler,
): Promise<ClusterSetup> {
  const access = resolveAccess(location);
  const commands = new Commands();
  const installedDriver = await localDriver(drivers[system], commands);
  const { directory, tag } = externalClusterIdentity(access);
  const scheduler = await connectExternalScheduler(access);
  try {
    const { job, ownLogs } = prepareJob(system, options, directory.name);
    const driver = siteDriver(installedDriver, job);
    const identity = { tag, ...directory, address: scheduler.address };
    const { script, startGate } = buildScripts(driver, job, identity, options);
    const watchdog = new Watchdog({ system, tag, folder: null, job });
    const { security } = access;
    const rest = { watchdog, options, job, ownLogs, scheduler, script, startGate, adopted: null };
    return { driver, commands, directory, security, tag, ...rest };
  } catch (error) {
    await scheduler.release();
    throw error;
  }
}
