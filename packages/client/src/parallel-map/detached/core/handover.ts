// When a job may take a detached run over, and when its coordinator leaves it or gives it up.
// Pure: no files, no clock.
import type { JobDemand, RunJob } from "../../../kept-cluster.js";
import { detachLimits } from "../../core/detach-limits.js";
import { isAlive } from "../../core/run-jobs.js";

/**
 * Whether the batch system confirms that the job of a silent owner has no processes any more. One that is
 * suspended or completing may still write; one that is pending again was requeued.
 */
export function hasStopped(job: string, ownJob: string, jobs: readonly RunJob[]): boolean {
  const find = (name: string) => jobs.find((one) => one.name === name);
  // An answer without the job that asks says nothing about others.
  if (find(ownJob) === undefined) return false;
  const state = find(job)?.state ?? "ended";
  return job === ownJob || state === "ended" || state === "pending";
}

/** Other jobs are billed while they wait for a suspended coordinator, so they do not wait for its full timeout. */
export const staysSuspended = (job: string, jobs: readonly RunJob[], silentMs: number): boolean =>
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

/** What a coordinator knows whose own job computes nothing. */
export interface IdleCoordinator {
  readonly job: string;
  /** False for the job of `coordinatorOptions`; true if its worker has ended. */
  readonly hadWorker: boolean;
  /** Since its worker ended, or since it last saw a worker of another job. */
  readonly idleMs: number;
  /** Every call has ended. */
  readonly isFinishing: boolean;
  /** A full quota keeps the run from queueing a job, and it has no background process to do so later. */
  readonly isLastSubmitter?: boolean;
  /** Undefined if the queue does not answer. */
  readonly jobs: readonly RunJob[] | undefined;
}

/** It does not hold a job that others may be waiting for, but first gives its clusters time to queue one. */
export function shouldLeave({
  job,
  hadWorker,
  idleMs,
  isFinishing,
  isLastSubmitter = false,
  jobs,
}: IdleCoordinator): boolean {
  if (isFinishing) return false;
  if (idleMs >= detachLimits.idleCoordinatorMs) return true;
  const others = (jobs ?? []).filter((one) => one.name !== job && isAlive(one));
  // Running jobs may be about to end too, before one of them has taken over.
  return hadWorker && others.some(({ state }) => state !== "running" || !isLastSubmitter);
}

/** @returns the cause of death, if some cluster submits no more jobs and none has a job left */
export function causeOfGivingUp(demands: readonly JobDemand[]): string | undefined {
  if (demands.some(({ live, obstacle }) => live > 0 || obstacle?.kind === "failing"))
    return undefined;
  const { text } = demands.find(({ obstacle }) => obstacle?.kind === "given-up")?.obstacle ?? {};
  return text === undefined ? undefined : givenUpText(text);
}

export const givenUpText = (lastEnd: string): string =>
  `its jobs kept ending without a finished call, and no more are submitted; ${lastEnd}`;
