// Creates the parts of a job-queue cluster: the resolved options, the cluster directory, a watchdog, a
// scheduler that the nodes can reach, and the job script. The workers are submitted later.
import { createRequire } from "node:module";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { JobKeeper } from "@acme/client";
import { homeFolder, loadConfig } from "@acme/config";
import { clustersFolder } from "@acme/credentials";
import { makeFolder } from "@acme/credentials/process-space";
import { standardError } from "@acme/runtime";
import { withoutArrayVariables } from "./array-variables.js";
import { clusterOptionNames, type JobQueueOptions } from "./cluster-options.js";
import type { ClusterParts } from "./cluster-parts.js";
import { workersTag } from "./detached/found-jobs.js";
import {
  detachedJob,
  detachedParts,
  launcherCommand,
  noScheduler,
  noWatchdog,
} from "./detached/kept-parts.js";
import type { BatchDriver, BatchSystem } from "./drivers/driver.js";
import { drivers } from "./drivers/drivers.js";
import { withoutStartConditions } from "./drivers/start-conditions.js";
import type { JobOptions, ResolvedJob } from "./options/job-options.js";
import { resolveJob } from "./options/resolve-job.js";
import { withSchedulerSettings } from "./options/scheduler-settings.js";
import { parseOption } from "./options/settings.js";
import { prologueFailuresPath, watchedPrologue } from "./prologue.js";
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
import { removeOldLogs } from "./shell/job-logs.js";
import { shellLimits } from "./shell/limits.js";
import { localDriver, siteDriver } from "./shell/local-driver.js";
import { QueuePoll } from "./shell/queue-poll.js";
import { type JobWatch, Watchdog } from "./shell/watchdog.js";
import { StartGate } from "./start-gate.js";
import { pythonCommand, workerCommand } from "./worker-command.js";

const require = createRequire(import.meta.url);

/**
 * @throws JobOptionError, SchedulerStartError, SchedulerJobError, SchedulerAwayError, SubmitError,
 *   InterfaceError, CredentialsError
 */
export async function startParts(
  system: BatchSystem,
  userOptions: JobQueueOptions,
): Promise<ClusterParts> {
  const schedulerOption = userOptions.scheduler ?? { in: "process" };
  if (!("in" in schedulerOption))
    return externalSchedulerParts(system, userOptions, schedulerOption);
  const options = withSchedulerSettings(userOptions, system, loadConfig());
  const commands = new Commands();
  const installedDriver = await localDriver(drivers[system], commands);
  const directory = createOwnedDirectory(system, options);
  const security = options.security === false ? undefined : directory.security;
  const outlivesProcess = schedulerOption.in === "job";
  const tag = workersTag(directory.name);
  const run = getDetachedRun(options);
  const keeper = run?.keeper;
  let watchdog = run && noWatchdog;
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
    const identity = { tag, ...directory, address: null, launcher: keeper?.launcher };
    // Build the scripts first, so that options which the driver rejects fail before a scheduler is started.
    const { scriptWith, ...scripts } = buildScripts(
      driver,
      run ? detachedJob(job) : job,
      identity,
      options,
    );
    const poll = new QueuePoll(driver, commands);
    const queue = { driver, commands, poll, job, startGate: scripts.startGate };
    const kept = run && keeper && (await detachedParts(run, keeper, queue, scriptWith));
    const scheduler = await (schedulerOption.in === "job"
      ? startInJob(system, context, schedulerOption)
      : startInProcess(context, keeper));
    return { ...context, ...scripts, job, ownLogs, scheduler, adopted: null, kept };
  } catch (error) {
    // Have the watchdog cancel any jobs that were already submitted.
    watchdog?.takeOver();
    if (run === undefined) directory.remove();
    throw error;
  }
}

interface PartsContext extends Pick<ClusterParts, "driver" | "security" | "tag" | "options"> {
  readonly commands: Commands;
  readonly directory: OwnedDirectory;
  readonly watchdog: JobWatch;
}

async function startInProcess(
  context: PartsContext,
  keeper: JobKeeper | undefined,
): Promise<SchedulerHandle> {
  const { options, driver, commands, directory } = context;
  if (keeper?.coordinates === false) return noScheduler();
  // Inside a job, ignore the configured host, which refers to the login node.
  const hostOptions = keeper?.ownJob === undefined ? options : { ...options, host: undefined };
  return schedulerInProcess(await schedulerHost(hostOptions, driver, commands), options, directory);
}

async function startInJob(system: BatchSystem, context: PartsContext, location: SchedulerInJob) {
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

async function externalSchedulerParts(
  system: BatchSystem,
  options: JobQueueOptions,
  location: ExternalScheduler,
): Promise<ClusterParts> {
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

interface ScriptIdentity {
  /** The cluster's name. */
  readonly name: string;
  readonly tag: string;
  readonly folder: string | null;
  readonly address: string | null;
  /** A detached run's launcher command, which starts the worker and possibly a coordinator. */
  readonly launcher?: readonly string[] | undefined;
}

/** Builds the job script. If the user has delayed the start, also builds one without the delay for later jobs. */
function buildScripts(
  driver: BatchDriver,
  job: ResolvedJob,
  identity: ScriptIdentity,
  options: JobQueueOptions,
) {
  const scriptFor = (directives: readonly string[]) =>
    buildJobScript(driver, { ...job, directives }, identity);
  const laterDirectives = withoutStartConditions(driver.system, job.directives);
  const isDelayed = !isDeepStrictEqual(laterDirectives, job.directives);
  const startGate = isDelayed ? new StartGate(options, scriptFor(laterDirectives)) : undefined;
  const scriptWith = (extraDirectives: readonly string[]) =>
    scriptFor([...(startGate?.isOpen ? laterDirectives : job.directives), ...extraDirectives]);
  return { script: scriptFor(job.directives), startGate, scriptWith };
}

function buildJobScript(driver: BatchDriver, job: ResolvedJob, identity: ScriptIdentity) {
  const { name, tag, folder, address, launcher } = identity;
  const { slotExpression, system } = driver;
  const entry = require.resolve("@acme/worker/cli");
  const location = { entry, clusterFolder: folder, address, slotExpression };
  const python = pythonCommand(job, { ...location, system });
  const prologue = watchedPrologue(job.prologue, prologueFailuresPath(name));
  if (python !== undefined) prologue.push(python);
  const command = [
    ...withoutArrayVariables(system, job, job.nodePath),
    ...(launcher === undefined ? [] : [launcherCommand(launcher, job, driver)]),
    workerCommand(job, location),
  ].join(" ");
  return driver.script({ ...job, prologue }, { tag, workerCommand: command });
}

export function prepareJob(system: BatchSystem, options: JobQueueOptions, name: string) {
  const allLogs = join(clustersFolder(), "..", "logs");
  removeOldLogs(allLogs, clustersFolder(), Date.now() - shellLimits.logRetentionMs);
  const defaultLogs = join(allLogs, name);
  const job = resolveJob(pickJobOptions(options), {
    system,
    config: loadConfig(),
    nodePath: process.execPath,
    logDirectory: defaultLogs,
    homeDir: homeFolder(),
    env: process.env,
  });
  // Create the log folder. The batch system does not, and jobs would fail without it.
  const logs = job.logDirectory;
  const canCreateLogs = logs === defaultLogs || (logs !== null && !logs.includes("$"));
  if (canCreateLogs) parseOption("logDirectory", () => makeFolder(logs));
  return { job, ownLogs: job.logDirectory === defaultLogs ? defaultLogs : null };
}

const pickJobOptions = (options: JobQueueOptions): JobOptions =>
  Object.fromEntries(Object.entries(options).filter(([name]) => !(name in clusterOptionNames)));
