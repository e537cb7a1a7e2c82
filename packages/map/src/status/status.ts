// `getDetachedStatus` determines whether a detached run is waiting, running or has ended. A recorded end decides.
// Without one, `inspectRun` infers the state from the batch system's jobs, the run's owner and its heartbeat.
import { readFile } from "node:fs/promises";
import type { RunJob, RunJobs, SubmitObstacle } from "@acme/futures";
import { findProvider, NoClusterError } from "@acme/futures";
import { isOwned } from "@acme/runs";
import { readHeartbeat } from "@acme/runs/heartbeat";
import { detachLimits } from "../core/detach-limits.js";
import { isAlive, stopReason } from "../core/run-jobs.js";
import {
  type CoordinatorState,
  coordinatorLogPath,
  dashboardPath,
  obstaclePath,
  type RunEnd,
  type RunProgress,
  readJson,
  readProgress,
  readRecord,
  type Submission,
} from "./records.js";
import type { VerifiedSubmission } from "./submission.js";
import { explainWait, type RunWait, stageWait } from "./wait-reason.js";
import { listWaiting } from "./waiting-submissions.js";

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
export function getRunJobs({ batchSystem, kept }: Submission): RunJobs | undefined {
  if (batchSystem === undefined) return undefined;
  const jobs = findProvider(batchSystem)?.detaching?.jobsOf(kept);
  if (jobs !== undefined) return jobs;
  throw new NoClusterError(`this run has jobs of ${batchSystem}: import @acme/acme to reach them`);
}

/** @param counts - the numbers of finished and unfinished calls */
export async function getDetachedStatus(
  run: VerifiedSubmission,
  counts = { ended: 0, missing: 0 },
): Promise<DetachedStatus> {
  const log = coordinatorLogPath(run);
  try {
    const status =
      readRecord(run, "-end") ??
      (await inspectRun(run, run.leftOut ? countsWithoutSkipped(run) : counts));
    // Read the outcome again, since the run may have ended normally during the query.
    const queued = listWaiting(run).map(({ text }) => text);
    const { leftOut } = run;
    const optionalFields = { ...(queued.length > 0 && { queued }), ...(leftOut && { leftOut }) };
    return { ...(readRecord(run, "-end") ?? status), ...optionalFields, log };
  } catch (error) {
    return { state: "unknown", cause: (error as Error).message, log };
  }
}

export const movedFolderEnd = (folder: string): RunEnd => ({
  state: "cancelled",
  cause: `its folder ${folder} was moved or deleted while it ran`,
});

interface Counts {
  readonly ended: number;
  readonly missing: number;
}

/** Counts only the calls of this submission. The run's own records would count left-out calls as missing. */
function countsWithoutSkipped(run: Submission): Counts {
  const { calls, done, failed } = readProgress(run);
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
  if (run.movedFrom !== undefined) return movedFolderEnd(run.movedFrom);
  const allJobs = (await getRunJobs(run)?.list()) ?? [];
  const state = readRecord(run, "-state") ?? {};
  const isBackgroundProcess = !run.inJob;
  const coordinatorCandidates = isBackgroundProcess ? [] : allJobs;
  // Ask in this order, because the submitter releases the folder only after the supervisor has started.
  const hasOwner = await isOwned(run.records, { mayWrite: false });
  const isSupervised = await hasSupervisor(run);
  const isRunning = isBackgroundProcess
    ? isSupervised || hasOwner
    : coordinatorCandidates.some(isJobRunning);
  const deathCause = isBackgroundProcess ? undefined : stopReason(coordinatorCandidates);
  if (
    !isRunning &&
    !coordinatorCandidates.some(isAlive) &&
    (deathCause !== undefined || !isSupervised)
  ) {
    if (readRecord(run, "-cancel")) return { state: "cancelled" };
    const cause =
      deathCause ??
      (await explainDeath(run, state, isBackgroundProcess ? undefined : coordinatorCandidates));
    return state.ending ?? { state: "died", cause };
  }
  const stages = readRecord(run, "-after");
  if (Array.isArray(stages)) return { state: "waiting", waitingFor: stageWait(stages) };
  const heartbeat = hasOwner ? await readHeartbeat(run.records) : undefined;
  // Check the heartbeat too, since the queue shows a job as running for minutes after its node was lost.
  const isHeartbeatStale = Date.now() - (heartbeat?.atMs ?? 0) > detachLimits.heartbeatGapMs;
  const coordinatorJob = isHeartbeatStale
    ? undefined
    : coordinatorCandidates.find((job) => job.name === state.job && isJobRunning(job));
  const hasCoordinator = isBackgroundProcess || coordinatorJob !== undefined;
  const progress = readProgress(run);
  const obstacle = findSubmitObstacle(run, hasCoordinator ? progress : undefined);
  const details = {
    jobs: allJobs,
    hasCoordinator,
    isIdle: Object.values(progress.demands).every(({ working }) => working === 0),
    obstacle,
    workedMs: progress.workedMs,
    nowMs: Date.now(),
  };
  const isFinishing = hasCoordinator && counts.missing === 0;
  const wait = run.batchSystem === undefined || isFinishing ? undefined : explainWait(details);
  const workerJobs = allJobs.filter((job) => job.cluster !== undefined && job.state !== "ended");
  const isStandby = ({ after }: RunJob) =>
    allJobs.some((job) => job.name === after && isAlive(job));
  return {
    state: isRunning ? "running" : "waiting",
    waitingFor: wait,
    coordinator: isBackgroundProcess
      ? `background process on ${run.host}`
      : jobText(run, coordinatorJob, state, progress),
    jobs: workerJobs.map((job) => (isStandby(job) ? `${job.text}, as a standby` : job.text)),
    secondsLeft: wait ? undefined : estimateSecondsLeft(progress, counts, workerJobs),
    dashboard: hasCoordinator
      ? readJson<DetachedStatus["dashboard"]>(dashboardPath(run))
      : undefined,
  };
}

const isJobRunning = ({ state }: RunJob): boolean => state === "running";

/** Whether the run's background process on the submitting machine is alive. It owns the private folder. */
async function hasSupervisor({ kept, keptElsewhere }: VerifiedSubmission): Promise<boolean> {
  if (await isOwned(kept.folder)) return true;
  if (keptElsewhere === undefined) return false;
  return isOwned(keptElsewhere, { mayWrite: false }).catch(() => false);
}

/**
 * Returns why jobs cannot be submitted. The supervisor's reason takes precedence, since it submits when the
 * coordinator cannot.
 */
function findSubmitObstacle(
  run: Submission,
  progress: RunProgress | undefined,
): SubmitObstacle | null | undefined {
  const demands = Object.values(progress?.demands ?? {});
  return (
    readJson<SubmitObstacle | null>(obstaclePath(run)) ??
    demands.find((one) => one.obstacle)?.obstacle
  );
}

function jobText(
  run: Submission,
  job: RunJob | undefined,
  state: CoordinatorState,
  { demands }: RunProgress,
): string {
  if (job === undefined) return "the next job that runs";
  const isRefused = Object.values(demands).some(({ obstacle }) => obstacle?.kind === "refused");
  const submitterNote = isRefused
    ? `; it may not submit jobs, so a background process on ${run.host} does`
    : "";
  return `job ${job.name} on ${state.host}${submitterNote}`;
}

/**
 * Estimates the time left. Returns undefined if the running jobs end before then, since queue times are
 * unpredictable.
 */
function estimateSecondsLeft(
  { pace }: RunProgress,
  { ended, missing }: Counts,
  workerJobs: readonly RunJob[],
): number | undefined {
  if (pace === undefined || ended <= pace.ended) return undefined;
  const leftMs = (missing * (Date.now() - pace.sinceMs)) / (ended - pace.ended);
  const ends = workerJobs
    .filter(isJobRunning)
    .map(({ endMs }) => endMs ?? Number.POSITIVE_INFINITY);
  return ends.length > 0 && Date.now() + leftMs > Math.max(...ends)
    ? undefined
    : Math.round(leftMs / 1_000);
}

/**
 * Explains why a run died.
 *
 * @param jobs - the listed jobs that could coordinate, or undefined if a background process coordinated
 */
async function explainDeath(
  run: Submission,
  state: CoordinatorState,
  jobs: readonly RunJob[] | undefined,
) {
  const lastJob = jobs?.toSorted((a, b) => (a.submittedMs ?? 0) - (b.submittedMs ?? 0)).at(-1);
  const processGoneText = `its background process on ${run.host} is gone`;
  const lastJobText = lastJob
    ? `its last job, ${lastJob.name}, is ${lastJob.text}`
    : "its jobs have left the queue";
  const failedBeforeStart =
    state.host === undefined && lastJob !== undefined && /FAILED/.test(lastJob.text);
  const advice = failedBeforeStart
    ? ": compute nodes must see Node, the run folder and ACME_HOME"
    : "";
  return `${jobs ? `${lastJobText}, and ` : ""}${processGoneText}${advice}${await lastErrorOutput(run, state)}`;
}

/** The coordinator's last error, or else the end of its output. */
export async function lastErrorOutput(
  run: Submission,
  { error }: CoordinatorState,
): Promise<string> {
  const output = await readFile(coordinatorLogPath(run), "utf8").catch(() => "");
  const lastOutput = error ?? output.trimEnd().split("\n").slice(-detachLimits.logLines).join("\n");
  return lastOutput === "" ? "" : `; its last output:\n${lastOutput}`;
}
