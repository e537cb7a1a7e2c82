// Runs a cluster's scheduler in its own batch job, so that it can outlive this process. `startSchedulerJob` submits
// a new job, and `connectSchedulerJob` attaches to a running one. Both return a `JobScheduler`.
//
// The scheduler is found through the contact file that it writes to the cluster directory. The file is ignored if
// it comes from another job, predates a requeue, or names a scheduler that does not answer.

import { setTimeout as sleep } from "node:timers/promises";
import type { Security } from "@acme/comm";
import type { ClusterDirectory, Contact } from "@acme/credentials";
import { orElse } from "@acme/runtime/values";
import { slotName } from "../core/index.js";
import type { BatchDriver, JobRef, JobStatus } from "../drivers/driver.js";
import { CommandError, SchedulerJobError, SubmitError } from "../errors.js";
import type { ResolvedJob } from "../options/job-options.js";
import type { Commands } from "../shell/commands.js";
import { readTail } from "../shell/job-logs.js";
import { shellLimits } from "../shell/limits.js";
import { QueuePoll } from "../shell/queue-poll.js";
import type { JobWatch } from "../shell/watchdog.js";
import { JobScheduler, type NextScheduler } from "./scheduler-of-jobs.js";
import type { SchedulerHandle } from "./scheduler-option.js";
import { SchedulerWatch } from "./scheduler-watch.js";

const defaultStartMs = 120_000;

export interface SchedulerJobParts {
  readonly driver: BatchDriver;
  readonly commands: Commands;
  readonly watchdog: JobWatch;
  readonly job: ResolvedJob;
  readonly script: string;
  /** The tag that identifies the job in the queue. */
  readonly tag: string;
  readonly directory: ClusterDirectory;
  readonly security: Security | undefined;
  /** Once the job runs, it must answer within this time; default: two minutes. */
  readonly startMs: number | undefined;
  readonly onWaiting: (text: string) => void;
}

/** Submits the scheduler's job and waits until the scheduler answers. @throws SubmitError, SchedulerJobError */
export async function startSchedulerJob(parts: SchedulerJobParts): Promise<SchedulerHandle> {
  const ref = await submit(parts);
  const watch = await waitForScheduler(parts, ref);
  return new JobScheduler(parts, { ref, watch }, toNextScheduler(parts));
}

const toNextScheduler = (parts: SchedulerJobParts): NextScheduler => ({
  script: parts.script,
  job: parts.job,
  submit: () => submit(parts),
  waitForScheduler: (ref) => waitForScheduler(parts, ref),
});

/**
 * Connects to a scheduler whose job is already running.
 *
 * @param next - the parts for submitting a replacement job, or null if they were not saved when detaching
 * @throws SchedulerJobError
 */
export async function connectSchedulerJob(
  parts: Pick<SchedulerJobParts, "driver" | "commands" | "directory" | "security">,
  ref: JobRef,
  next: SchedulerJobParts | null,
): Promise<SchedulerHandle> {
  const watch = await verifyContact(parts.directory.contact(), ref, null, parts.security);
  if (watch !== null) return new JobScheduler(parts, { ref, watch }, next && toNextScheduler(next));
  throw new SchedulerJobError(
    `The scheduler in job ${slotName(ref)} does not answer: has it ended?`,
  );
}

async function submit(parts: SchedulerJobParts): Promise<JobRef> {
  const { driver, commands, watchdog, job, script } = parts;
  watchdog.submitting();
  try {
    const [ref] = driver.parseSubmit(await commands.run(driver.submit(script, 1, job)), 1);
    watchdog.submitted([ref as JobRef]);
    return ref as JobRef;
  } catch (error) {
    // After a timeout, the job may have been submitted anyway, or may still appear.
    const mayBeSubmitted = error instanceof CommandError && error.transient;
    const ref = mayBeSubmitted ? await findByTag(parts) : undefined;
    if (ref !== undefined || !mayBeSubmitted) watchdog.submitted(ref === undefined ? [] : [ref]);
    if (ref !== undefined) return ref;
    throw new SubmitError((error as Error).message, script, error);
  }
}

async function findByTag({
  driver,
  commands,
  tag,
}: SchedulerJobParts): Promise<JobRef | undefined> {
  const statuses = await new QueuePoll(driver, commands).query([]).catch(() => []);
  return statuses.find(({ comment, state }) => comment === tag && state !== "ended")?.ref;
}

/**
 * Waits until the job's scheduler answers. Reads the contact file often and polls the queue less often, to notice a
 * job that has ended or can never run.
 */
async function waitForScheduler(parts: SchedulerJobParts, ref: JobRef): Promise<SchedulerWatch> {
  const { directory, security, startMs = defaultStartMs, onWaiting } = parts;
  const poll = new QueuePoll(parts.driver, parts.commands);
  let status: JobStatus | null = null;
  let runningSinceMs = Number.POSITIVE_INFINITY;
  const unlistedDeadlineMs = performance.now() + shellLimits.schedulerUnknownMs;
  for (let polls = 0; ; polls++) {
    const watch = await verifyContact(readContactIn(directory), ref, status, security);
    if (watch !== null) return watch;
    if (polls % shellLimits.schedulerChecksPerPoll === shellLimits.schedulerFirstPoll) {
      const polled: JobStatus | "silent" | null = await poll.queryOne(ref);
      // Many systems forget a job as soon as it ends, but may also be slow to list a new one.
      if (polled === null && (status !== null || performance.now() >= unlistedDeadlineMs)) {
        throw await startFailure(parts, ref, "it is not in the queue any more");
      }
      if (polled !== null && polled !== "silent") {
        if (polled.reason !== status?.reason) onWaiting(waitingText(polled));
        status = polled;
        await rejectImpossibleJob(parts, ref, status);
      }
      if (status?.state !== "running") runningSinceMs = Number.POSITIVE_INFINITY;
      else runningSinceMs = Math.min(runningSinceMs, performance.now());
    }
    if (performance.now() - runningSinceMs > startMs) {
      throw await startFailure(
        parts,
        ref,
        `it runs, but did not answer within ${startMs / 1000} s`,
      );
    }
    await sleep(shellLimits.schedulerFileMs);
  }
}

async function rejectImpossibleJob(parts: SchedulerJobParts, ref: JobRef, status: JobStatus) {
  if (status.isHopeless) {
    throw await startFailure(parts, ref, `it can never run: the queue says ${status.reason}`);
  }
  if (status.state === "ended") {
    throw await startFailure(parts, ref, `it ended: ${status.outcome} ${status.reason}`.trim());
  }
}

async function startFailure({ driver, job }: SchedulerJobParts, ref: JobRef, reason: string) {
  const tail = await readTail(driver.logFile(job, ref), shellLimits.tailBytes);
  const output = tail === "" ? "" : `\n${tail}`;
  return new SchedulerJobError(
    `The scheduler did not start in job ${slotName(ref)}: ${reason}${output}`,
  );
}

const waitingText = ({ word, reason }: JobStatus): string =>
  `the scheduler's job is ${word}${reason === "" ? "" : ` (${reason})`}`;

function readContactIn(directory: ClusterDirectory): Contact | null {
  // A shared file system may show a file before its contents are complete.
  return orElse(() => directory.contact(), null);
}

/** Returns a watch, not yet started, if the contact file is this job's and its scheduler answers. Otherwise null. */
async function verifyContact(
  contact: Contact | null,
  ref: JobRef,
  status: JobStatus | null,
  security: Security | undefined,
): Promise<SchedulerWatch | null> {
  if (contact === null || !isFromCurrentRun(contact, ref, status)) return null;
  const watch = new SchedulerWatch(contact.address, security);
  if (await watch.answers()) return watch;
  await watch.stop();
  return null;
}

/** Whether a contact file was written by the current run of a job. `status` is null before the first poll. */
export function isFromCurrentRun(contact: Contact, ref: JobRef, status: JobStatus | null): boolean {
  if (contact.jobId !== slotName(ref)) return false;
  return status === null || contact.restarts >= status.restarts;
}
