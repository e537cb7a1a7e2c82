// Decides when a job may take over a detached run, and when a coordinator hands the run over or abandons
// it.
//
// Invariants:
// - An owner is replaced before its heartbeat expires only if its job has stopped or stays suspended.
// - A job list that lacks the caller's own job is not evidence that another job has stopped.
// - An idle coordinator does not leave while it is finishing the run.
// - A run is not abandoned while one of its clusters has a live job.
//
// Example: the coordinator in job A stops sending heartbeats, and job B lists the jobs. If A has ended or
// was requeued, B takes over at once. If A is suspended, B takes over after 15 s of silence. If A is
// running, B waits.

import type { JobDemand, RunJob } from "@acme/futures";
import { isAcmeError, isConnectionError } from "@acme/protocol";
import { detachLimits } from "../../core/detach-limits.js";
import { isAlive } from "../../core/run-jobs.js";

/**
 * Whether the batch system confirms that the job of a silent owner has no processes left. A suspended or
 * completing job may still write. A job that is pending again was requeued, so it has stopped.
 */
export function hasStopped(job: string, ownJob: string, jobs: readonly RunJob[]): boolean {
  const find = (name: string) => jobs.find((one) => one.name === name);
  // A list that lacks the caller's own job is incomplete and cannot be trusted.
  if (find(ownJob) === undefined) return false;
  const state = find(job)?.state ?? "ended";
  return job === ownJob || state === "ended" || state === "pending";
}

/**
 * Whether a suspended owner has been silent long enough to be replaced. This is sooner than the heartbeat
 * timeout, since the other jobs are billed while they wait.
 */
export const isSuspendedTooLong = (
  job: string,
  jobs: readonly RunJob[],
  silentMs: number,
): boolean =>
  silentMs >= detachLimits.suspendedMs &&
  jobs.some(({ name, state }) => name === job && state === "held");

/** Whether another job could take the run over at once, and is not about to reach its own time limit. */
export const hasSuccessor = (ownJob: string, jobs: readonly RunJob[], nowMs: number): boolean =>
  jobs.some(
    ({ name, state, mayCoordinate, endMs = Number.POSITIVE_INFINITY }) =>
      name !== ownJob &&
      mayCoordinate &&
      state === "running" &&
      endMs - nowMs >= detachLimits.successorMs,
  );

/** The situation of a coordinator whose job has no running worker. */
export interface IdleCoordinator {
  readonly job: string;
  /** True if the job had a worker, which has exited. False for a dedicated job from `coordinatorOptions`. */
  readonly hadWorker: boolean;
  /** The time since the job's worker exited or, in a dedicated job, since any worker was last seen. */
  readonly idleMs: number;
  /** Whether all calls have finished or the run is being stopped. */
  readonly isFinishing: boolean;
  /** True if a full quota prevents submitting a job, and there is no supervisor to submit one later. */
  readonly isLastSubmitter?: boolean;
  /** Undefined if the queue does not answer. */
  readonly jobs: readonly RunJob[] | undefined;
}

/**
 * Whether an idle coordinator should exit to free its allocation. Its clusters first get time to queue
 * another job.
 */
export function shouldExit({
  job,
  hadWorker,
  idleMs,
  isFinishing,
  isLastSubmitter = false,
  jobs,
}: IdleCoordinator): boolean {
  if (isFinishing) return false;
  if (idleMs >= detachLimits.idleCoordinatorMs) return true;
  const otherLiveJobs = (jobs ?? []).filter((one) => one.name !== job && isAlive(one));
  // Running jobs may be about to end too, before one of them has taken over.
  return hadWorker && otherLiveJobs.some(({ state }) => state !== "running" || !isLastSubmitter);
}

/** Returns the reason to abandon the run if a cluster has stopped submitting jobs and no cluster has a job left. */
export function abandonReason(demands: readonly JobDemand[]): string | undefined {
  if (demands.some(({ live, obstacle }) => live > 0 || obstacle?.kind === "failing"))
    return undefined;
  const { text } = demands.find(({ obstacle }) => obstacle?.kind === "given-up")?.obstacle ?? {};
  return text === undefined ? undefined : abandonedText(text);
}

export const abandonedText = (lastJobEndText: string): string =>
  `its jobs kept ending without a finished call, and no more are submitted; ${lastJobEndText}`;

/** A node that stalls causes these errors, besides those of connections. */
const stallCodes: ReadonlySet<string> = new Set([
  "NO_CLUSTER",
  "REGISTRATION_FAILED",
  "RPC_TIMEOUT",
]);

/**
 * Whether an error ends the run, as edited code does. Network and file system errors may clear up, so the
 * next coordinator tries again.
 */
export const isPermanent = (error: unknown): boolean =>
  isAcmeError(error) && !stallCodes.has(error.code) && !isConnectionError(error);
