// The part of a cluster's setup that is specific to a detached run, a map that continues without the user's
// process. An ordinary cluster has a watchdog that cancels its jobs when that process dies. This cluster instead
// records its jobs, so that the next coordinator (the process that drives the run) can adopt them. `detachedSetup`,
// at the end, finds the jobs to adopt and returns the callbacks that record new ones.
import type { KeptCluster, RunProcess } from "@acme/futures";
import { shellQuote } from "@acme/runtime/text";
import type { DetachedSetup } from "../cluster-setup.js";
import { slotName } from "../core/index.js";
import type { BatchDriver } from "../drivers/driver.js";
import type { ResolvedJob } from "../options/job-options.js";
import type { SchedulerHandle } from "../scheduler/scheduler-option.js";
import type { CommandRunner } from "../shell/commands.js";
import { shellLimits } from "../shell/limits.js";
import type { QueuePoll } from "../shell/queue-poll.js";
import type { JobWatch } from "../shell/watchdog.js";
import type { StartGate } from "../start-gate.js";
import { hasAnyStarted, planTakeover, workersTag } from "./found-jobs.js";
import { recordCancelled, recordedJobs, recordJobs } from "./job-records.js";
import { OutcomeJobs } from "./outcome-jobs.js";

const noop = () => {};

/** A watchdog that does nothing, since these jobs must outlive the process that submits them. */
export const noWatchdog: JobWatch = {
  submitted: noop,
  submitting: noop,
  detach: noop,
  dismiss: noop,
  takeOver: noop,
};

/**
 * A stub scheduler for a process that only submits jobs. It writes no contact file, so the workers wait
 * until the first coordinator writes one.
 */
export const noScheduler = (): SchedulerHandle => ({
  place: "elsewhere",
  address: "",
  dashboardLink: null,
  ref: null,
  ended: new Promise(noop),
  unref: noop,
  close: async () => {},
  release: async () => {},
});

/** Makes workers finish their calls if the scheduler is lost, and wait until a dead coordinator is replaced. */
export const detachedJob = (job: ResolvedJob): ResolvedJob => ({
  ...job,
  workerExtraArgs: [...job.workerExtraArgs, "--finish-tasks"],
  deathTimeoutMs: Math.max(job.deathTimeoutMs, shellLimits.nextCoordinatorMs),
});

/** Returns the command that runs a job's launcher. The worker command may be appended to it. */
export const launcherCommand = (
  launcher: readonly string[],
  { nodePath }: ResolvedJob,
  { slotExpression }: BatchDriver,
): string => `${[nodePath, ...launcher].map(shellQuote).join(" ")} "${slotExpression}"`;

interface DetachedQueue {
  readonly driver: BatchDriver;
  readonly commands: CommandRunner;
  readonly poll: QueuePoll;
  readonly job: ResolvedJob;
  readonly startGate?: StartGate | undefined;
}

/** @param buildScript - builds the cluster's job script with additional directives */
export async function detachedSetup(
  { name, folder }: KeptCluster,
  runProcess: RunProcess,
  { driver, commands, poll, job, startGate }: DetachedQueue,
  buildScript: (directives: readonly string[]) => string,
): Promise<DetachedSetup> {
  const records = recordedJobs(folder);
  const refs = records.map(({ ref }) => ref);
  const pendingPoll = records.length === 0 ? Promise.resolve([]) : poll.query(refs);
  // A coordinator must be able to use the existing jobs even if compute nodes cannot query the queue.
  const statuses = await (runProcess.coordinates
    ? pendingPoll.catch(() => undefined)
    : pendingPoll);
  const takeover = planTakeover(name, runProcess, records, statuses);
  if (runProcess.ownJob?.hasWorker || hasAnyStarted(name, records, statuses ?? []))
    startGate?.open();
  const ownName = runProcess.ownJob?.name;
  const coordinatorJob = [...refs, ...takeover.found.map(({ ref }) => ref)].find(
    (ref) => slotName(ref) === ownName,
  );
  const dependency = coordinatorJob && driver.after?.(coordinatorJob);
  const details = {
    tag: workersTag(name),
    mayCoordinate: runProcess.launcher !== undefined,
    isFromJob: ownName !== undefined,
  };
  const logHint =
    job.logDirectory === null ? "" : `; the output of the jobs is in ${job.logDirectory}`;
  const outcomeJobs = new OutcomeJobs({ name: runProcess.runName, folder }, driver, commands);
  if (statuses !== undefined) void outcomeJobs.onListed(statuses);
  return {
    ...takeover,
    detached: { ...takeover.detached, lastEnd: takeover.detached.lastEnd + logHint },
    runProcess,
    standbyScript: buildScript(dependency ? [dependency] : []),
    submitted: (jobs, { mark, isStandby }) => {
      recordJobs(folder, jobs, { ...details, mark, after: isStandby ? ownName : undefined });
      void outcomeJobs.onSubmitted(jobs);
    },
    listed: (all) => void outcomeJobs.onListed(all),
    cancelling: (jobs) => recordCancelled(folder, jobs),
  };
}
