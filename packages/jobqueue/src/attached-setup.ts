// Rebuilds the setup of a cluster that another process has detached. It reconnects to the scheduler, and
// adopts the active jobs that were saved or that have the cluster's tag.
import { type ClusterDirectory, openClusterDirectory } from "@acme/credentials";
import type { AdoptedJobs, ClusterSetup } from "./cluster-setup.js";
import { slotName } from "./core/index.js";
import type { BatchDriver, BatchSystem, JobRef } from "./drivers/driver.js";
import { drivers } from "./drivers/drivers.js";
import { DetachError } from "./errors.js";
import {
  type ClusterContact,
  claimCluster,
  findStateFile,
  type SavedCluster,
  stateFilePath,
} from "./scheduler/detached-file.js";
import { connectExternalScheduler } from "./scheduler/elsewhere.js";
import { connectSchedulerJob, type SchedulerJobParts } from "./scheduler/in-job.js";
import { markOwned } from "./scheduler/own-directory.js";
import type { SchedulerHandle } from "./scheduler/scheduler-option.js";
import { Commands } from "./shell/commands.js";
import { localDriver, siteDriver } from "./shell/local-driver.js";
import { QueuePoll } from "./shell/queue-poll.js";
import { Watchdog } from "./shell/watchdog.js";

/** @throws DetachError, SchedulerJobError, SchedulerAwayError; the errors of `openClusterDirectory` */
export async function attachedSetup(
  system: BatchSystem,
  contact: ClusterContact | string,
): Promise<ClusterSetup> {
  const directory = openClusterDirectory(typeof contact === "string" ? contact : contact.folder);
  const stateFile =
    typeof contact === "string" ? findStateFile(directory.folder) : stateFilePath(contact);
  const claim = claimCluster(stateFile);
  try {
    const setup = await restoreParts(system, claim.saved, directory);
    claim.commit();
    return setup;
  } catch (error) {
    claim.restore();
    throw error;
  }
}

async function restoreParts(
  system: BatchSystem,
  saved: SavedCluster,
  directory: ClusterDirectory,
): Promise<ClusterSetup> {
  const { contact, job, script, ownLogs, options } = saved;
  const { tag } = contact;
  if (contact.system !== system) {
    throw new DetachError(`The jobs of ${contact.name} are ${contact.system}'s, not ${system}'s`);
  }
  const commands = new Commands();
  const driver = siteDriver(await localDriver(drivers[system], commands), job);
  const security = saved.isPlain ? undefined : directory.security;
  const base = { driver, commands, directory, security };
  const ownsScheduler = saved.place === "job";
  const watchdog = new Watchdog({
    system,
    tag,
    folder: ownsScheduler ? directory.folder : null,
    job,
  });
  let scheduler: SchedulerHandle | undefined;
  try {
    scheduler = await (ownsScheduler
      ? connectSchedulerJob(
          base,
          saved.scheduler as JobRef,
          nextSchedulerParts(saved, { ...base, watchdog, tag }),
        )
      : connectExternalScheduler({ address: contact.address, security, directory }));
    const adopted = await findActiveJobs(saved, driver, commands);
    watchdog.submitting();
    watchdog.submitted([...adopted.refs, ...(scheduler.ref === null ? [] : [scheduler.ref])]);
    const clusterDirectory = ownsScheduler
      ? markOwned(directory)
      : { ...directory, remove: () => {} };
    const otherParts = { job, script, tag, watchdog, scheduler, ownLogs, options, adopted };
    return { ...base, directory: clusterDirectory, ...otherParts };
  } catch (error) {
    // Leave the jobs and the scheduler running.
    watchdog.dismiss();
    await scheduler?.release();
    throw error;
  }
}

/** Returns the setup for submitting the next scheduler job. Null if an older version detached the cluster. */
function nextSchedulerParts(
  { nextScheduler, options }: SavedCluster,
  baseParts: Omit<SchedulerJobParts, "script" | "job" | "startMs" | "onWaiting">,
): SchedulerJobParts | null {
  if (nextScheduler === undefined) return null;
  const { startTimeoutMs: startMs } = options;
  return { ...baseParts, ...nextScheduler, startMs, onWaiting: () => {} };
}

/** Finds the cluster's active jobs, except for the scheduler's job. */
async function findActiveJobs(
  { contact, refs, scheduler, wantedJobs }: SavedCluster,
  driver: BatchDriver,
  commands: Commands,
): Promise<AdoptedJobs> {
  const savedNames = new Set(refs.map(slotName));
  const schedulerSlot = scheduler === null ? "" : slotName(scheduler);
  const statuses = await new QueuePoll(driver, commands).query(refs);
  const clusterJobs = statuses.filter(({ ref, comment, state }) => {
    const name = slotName(ref);
    const isClusterJob = comment === contact.tag || savedNames.has(name);
    return isClusterJob && name !== schedulerSlot && state !== "ended";
  });
  return { wantedJobs, refs: clusterJobs.map(({ ref }) => ref) };
}
