// Determines the status of a detached run from its records and the batch system.
import { readFile } from "node:fs/promises";
import { isOwned } from "@acme/runs";
import { heartbeatOf } from "@acme/runs/heartbeat";
import { providerNamed } from "../../cluster-provider.js";
import { NoClusterError } from "../../errors.js";
import type { RunJob, RunJobs, SubmitObstacle } from "../../kept-cluster.js";
import { detachLimits } from "../core/detach-limits.js";
import { causeOfDeath, isAlive } from "../core/run-jobs.js";
import {
  type CoordinatorState,
  dashboardPath,
  logOf,
  obstaclePath,
  progressOf,
  type RunEnd,
  type RunProgress,
  read,
  readJson,
  type Submission,
} from "./records.js";
import type { VerifiedSubmission } from "./submission.js";
import { type RunWait, waitOf } from "./wait-reason.js";
import { waitingFor } from "./waiting-submissions.js";

/** The status of a detached run, as reported by {@link describeRun}. */
export interface DetachedStatus {
  /**
   * State of the run. `waiting`: no job that can coordinate it is running yet. `failed`: all calls ended and some
   * failed. `died`: it stopped early. `unknown`: the batch system does not respond, or the run is another user's.
   */
  readonly state: "waiting" | "running" | "unknown" | RunEnd["state"];
  /** Why the run died or was cancelled, or why its state is unknown. */
  readonly cause?: string | undefined;
  /** What the run is waiting for; undefined while its calls can run, and once it has ended. */
  readonly waitingFor?: RunWait | undefined;
  /** Description of where the coordinator runs. */
  readonly coordinator?: string | undefined;
  /** State of each worker job, with its pending reason. */
  readonly jobs?: readonly string[] | undefined;
  /**
   * Estimated seconds remaining; undefined until a call has finished, or if the run will have to wait in
   * the queue.
   */
  readonly secondsLeft?: number | undefined;
  /** Dashboard link, and the machine on which it works. */
  readonly dashboard?: { readonly link: string; readonly machine: string } | undefined;
  /** The submissions that start when the run has ended, such as further indices of `acme sbatch`. */
  readonly queued?: readonly string[] | undefined;
  /** Number of calls without a result that `acme sbatch --only` has left out. `state` is not about them. */
  readonly leftOut?: number | undefined;
  /** Path of the coordinator's log. */
  readonly log: string;
}

export const hasEnded = ({ state }: DetachedStatus): boolean =>
  state !== "waiting" && state !== "running" && state !== "unknown";

/**
 * Returns a handle to the run's jobs, or undefined if it uses no batch system.
 *
 * @throws NoClusterError if that batch system is not registered in this process
 */
export function jobsOf({ batchSystem, kept }: Submission): RunJobs | undefined {
  if (batchSystem === undefined) return undefined;
  const jobs = providerNamed(batchSystem)?.detaching?.jobsOf(kept);
  if (jobs !== undefined) return jobs;
  throw new NoClusterError(`this run has jobs of ${batchSystem}: import @acme/acme to reach them`);
}

/** @param counts - the numbers of finished and unfinished calls */
export async function statusOf(
  run: VerifiedSubmission,
  counts = { ended: 0, missing: 0 },
): Promise<DetachedStatus> {
  const log = logOf(run);
  try {
    const found =
      read(run, "-end") ??
      (await inspectRun(run, run.leftOut ? countsWithoutSkipped(run) : counts));
    // Read the outcome again, since the run may have ended normally during the query.
    const queued = waitingFor(run).map(({ text }) => text);
    const { leftOut } = run;
    const more = { ...(queued.length > 0 && { queued }), ...(leftOut && { leftOut }) };
    return { ...(read(run, "-end") ?? found), ...more, log };
  } catch (error) {
    return { state: "unknown", cause: (error as Error).message, log };
  }
}

export const movedEnd = (folder: string): RunEnd => ({
  state: "cancelled",
  cause: `its folder ${folder} was moved or deleted while it ran`,
});

interface Counts {
  readonly ended: number;
  readonly missing: number;
}

/** Counts without the calls that are left out, which the run's records do not tell from the others. */
function countsWithoutSkipped(run: Submission): Counts {
  const { calls, done, failed } = progressOf(run);
  return { ended: done + failed, missing: calls - done - failed };
}

async function inspectRun(
  run: VerifiedSubmission,
  counts: Counts,
): Promise<Omit<DetachedStatus, "log">> {
  if (run.otherOwner !== undefined) {
    const cause = `it has not recorded an end, and only ${run.otherOwner} can ask about its jobs`;
    return { state: "unknown", cause };
  }
  if (run.movedFrom !== undefined) return movedEnd(run.movedFrom);
  const all = (await jobsOf(run)?.list()) ?? [];
  const state = read(run, "-state") ?? {};
  const isProcess = !run.inJob || state.cannotSubmit !== undefined;
  const able = isProcess ? [] : all.filter((job) => run.inAnyJob || job.mayCoordinate);
  // Ask in this order, because the submitter releases the folder only after the supervisor has started.
  const hasOwner = await isOwned(run.records, { mayWrite: false });
  const isSupervised = await hasSupervisor(run);
  const isRunning = isProcess ? isSupervised || hasOwner : able.some(isAtWork);
  const verdict = isProcess ? undefined : causeOfDeath(able);
  if (!isRunning && !able.some(isAlive) && (verdict !== undefined || !isSupervised)) {
    if (read(run, "-cancel")) return { state: "cancelled" };
    const cause = verdict ?? (await causeOf(run, state, isProcess ? undefined : able));
    return state.ending ?? { state: "died", cause };
  }
  const beat = hasOwner ? await heartbeatOf(run.records) : undefined;
  // Check the heartbeat too, since the queue shows a job as running for minutes after its node was lost.
  const isSilent = Date.now() - (beat?.atMs ?? 0) > detachLimits.heartbeatGapMs;
  const coordinatorJob = isSilent
    ? undefined
    : able.find((job) => job.name === state.job && isAtWork(job));
  // Version 0.2.0 did not record which job coordinates.
  const hasCoordinator = isProcess || coordinatorJob !== undefined || (isRunning && !run.inAnyJob);
  const progress = progressOf(run);
  const obstacle = obstacleOf(run, hasCoordinator ? progress : undefined);
  const details = {
    jobs: all,
    hasCoordinator,
    isIdle: Object.values(progress.demands).every(({ working }) => working === 0),
    obstacle,
    workedMs: progress.workedMs,
    nowMs: Date.now(),
  };
  const isFinishing = hasCoordinator && counts.missing === 0;
  const wait = run.batchSystem === undefined || isFinishing ? undefined : waitOf(details);
  const workers = all.filter((job) => job.cluster !== undefined && job.state !== "ended");
  const isStandby = ({ after }: RunJob) => all.some((job) => job.name === after && isAlive(job));
  return {
    state: isRunning ? "running" : "waiting",
    waitingFor: wait,
    coordinator: isProcess
      ? processText(run, state)
      : jobText(run, run.inAnyJob ? coordinatorJob : able.find(isAlive), state, progress),
    jobs: workers.map((job) => (isStandby(job) ? `${job.text}, as a standby` : job.text)),
    secondsLeft: wait ? undefined : secondsLeftOf(progress, counts, workers),
    dashboard: hasCoordinator
      ? readJson<DetachedStatus["dashboard"]>(dashboardPath(run))
      : undefined,
  };
}

const isAtWork = ({ state }: RunJob): boolean => state === "running";

async function hasSupervisor({ kept, keptElsewhere }: VerifiedSubmission): Promise<boolean> {
  if (await isOwned(kept.folder)) return true;
  if (keptElsewhere === undefined) return false;
  return isOwned(keptElsewhere, { mayWrite: false }).catch(() => false);
}

/**
 * Returns why jobs cannot be submitted. The supervisor's reason takes precedence, since it submits when the
 * coordinator cannot.
 */
function obstacleOf(
  run: Submission,
  progress: RunProgress | undefined,
): SubmitObstacle | null | undefined {
  const demands = Object.values(progress?.demands ?? {});
  return (
    readJson<SubmitObstacle | null>(obstaclePath(run)) ??
    demands.find((one) => one.obstacle)?.obstacle
  );
}

function processText({ host }: Submission, { cannotSubmit }: CoordinatorState): string {
  const since = cannotSubmit === undefined ? "" : ", since compute nodes may not submit jobs";
  return `background process on ${host}${since}`;
}

function jobText(
  run: Submission,
  job: RunJob | undefined,
  state: CoordinatorState,
  { demands }: RunProgress,
): string {
  if (job !== undefined && !run.inAnyJob) return `job ${job.name}, ${job.text}`;
  if (job === undefined) return "the next job that runs";
  const isRefused = Object.values(demands).some(({ obstacle }) => obstacle?.kind === "refused");
  const help = isRefused
    ? `; it may not submit jobs, so a background process on ${run.host} does`
    : "";
  return `job ${job.name} on ${state.host}${help}`;
}

/**
 * Estimates the time left. Returns undefined if the running jobs end before then, since queue times are
 * unpredictable.
 */
function secondsLeftOf(
  { pace }: RunProgress,
  { ended, missing }: Counts,
  workers: readonly RunJob[],
): number | undefined {
  if (pace === undefined || ended <= pace.ended) return undefined;
  const leftMs = (missing * (Date.now() - pace.sinceMs)) / (ended - pace.ended);
  const ends = workers.filter(isAtWork).map(({ endMs }) => endMs ?? Number.POSITIVE_INFINITY);
  return ends.length > 0 && Date.now() + leftMs > Math.max(...ends)
    ? undefined
    : Math.round(leftMs / 1_000);
}

/**
 * Explains why a run died.
 *
 * @param jobs - the listed jobs that could coordinate, or undefined if a background process coordinated
 */
async function causeOf(run: Submission, state: CoordinatorState, jobs: RunJob[] | undefined) {
  const last = jobs?.toSorted((a, b) => (a.submittedMs ?? 0) - (b.submittedMs ?? 0)).at(-1);
  const process = `its background process on ${run.host} is gone`;
  const lastJobText = last
    ? `its last job, ${last.name}, is ${last.text}`
    : "its jobs have left the queue";
  const unseen = state.host === undefined && last !== undefined && /FAILED/.test(last.text);
  const advice = unseen ? ": compute nodes must see Node, the run folder and ACME_HOME" : "";
  return `${jobs ? `${lastJobText}, and ` : ""}${process}${advice}${await lastErrorOutput(run, state)}`;
}

/** The coordinator's last error, or else the end of its output. */
export async function lastErrorOutput(
  run: Submission,
  { error }: CoordinatorState,
): Promise<string> {
  const output = await readFile(logOf(run), "utf8").catch(() => "");
  const words = error ?? output.trimEnd().split("\n").slice(-detachLimits.logLines).join("\n");
  return words === "" ? "" : `; its last output:\n${words}`;
}
