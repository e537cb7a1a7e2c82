// The core of the supervisor, the background process on the submitting machine, for runs that are
// coordinated from their jobs. It submits jobs when no coordinator can, and ends a run that has no job left
// to end it.
//
// Invariants:
// - At most one queue query or submission is in progress.
// - The queue is not queried while a coordinator sends heartbeats and can submit its own jobs.
// - Jobs are submitted only if none is running or the coordinator cannot submit, and never once the run is
//   due to end.
// - The supervisor abandons a run only if none of its jobs is alive.
//
// Example: a run needs 2 jobs, and both reach their time limit. After 5 s without a heartbeat, the
// supervisor lists the jobs, finds none alive, and submits 2. If the batch system rejects them, it retries
// after 5 s, 10 s, 20 s and so on. After 14 rejections it ends the run as `died`, unless the rejection
// names a site limit that may be lifted.
import type { JobDemand, RunJob, SubmitObstacle } from "@acme/futures";
import { detachLimits } from "../../core/detach-limits.js";
import { isAlive, stopReason } from "../../core/run-jobs.js";
import type { RunEnd } from "../../status/records.js";
import { abandonedText } from "./handover.js";

/** The state of the run as read from its files. */
export interface SupervisorView {
  /** The owner's heartbeat, which keeps changing while the owner is alive. Null if the run has been released. */
  readonly beat: string | null;
  /** The outcome to record if the run was cancelled or moved, or if its coordinator had begun to end it. */
  readonly pendingOutcome: RunEnd | undefined;
  /**
   * The jobs that each cluster needs, as recorded by the last coordinator. The run's first cluster is
   * listed first.
   */
  readonly demands: Readonly<Record<string, JobDemand>>;
}

export type SupervisorEvent =
  | ({ readonly type: "looked" } & SupervisorView)
  /** The answer to a queue query. `jobs` is undefined if the query failed. */
  | { readonly type: "listed"; readonly jobs: readonly RunJob[] | undefined }
  | {
      readonly type: "replenished";
      readonly cluster: string;
      readonly obstacle: SubmitObstacle | null;
    };

export class SupervisorOutbox {
  list = false;
  replenish: { readonly cluster: string; readonly jobs: number } | null = null;
  /**
   * Why jobs cannot be submitted, for status reports. Null clears the stored reason; undefined leaves it
   * unchanged.
   */
  obstacle: SubmitObstacle | null | undefined = undefined;
  end: RunEnd | null = null;
}

/** The most recent failed submissions of one cluster. */
interface FailedSubmits {
  readonly obstacle: SubmitObstacle;
  /** The number of consecutive failures with the same kind of obstacle. */
  readonly count: number;
  readonly atMs: number;
}

export class SupervisorState {
  view: SupervisorView = { beat: null, pendingOutcome: undefined, demands: {} };
  /** The time of the last change. The queue is queried less often as this gets older. */
  changedMs: number;
  beatMs = Number.NEGATIVE_INFINITY;
  queriedMs = Number.NEGATIVE_INFINITY;
  /** Whether a queue query or a submission is in progress. */
  isBusy = false;
  /** How many jobs of the run were alive at the last answer of the queue. */
  aliveJobs = 0;
  readonly attempts = new Map<string, FailedSubmits>();

  constructor(nowMs: number) {
    this.changedMs = nowMs;
  }
}

export function stepSupervisor(
  state: SupervisorState,
  events: readonly SupervisorEvent[],
  nowMs: number,
  out: SupervisorOutbox,
): void {
  for (const event of events) {
    if (event.type === "looked") onPoll(state, event, nowMs, out);
    else if (event.type === "replenished") onReplenished(state, event, nowMs, out);
    else {
      state.isBusy = false;
      if (event.jobs !== undefined) onJobsListed(state, event.jobs, nowMs, out);
    }
  }
  if (state.isBusy || out.end !== null || nowMs < nextQueryMs(state, nowMs)) return;
  state.isBusy = true;
  state.queriedMs = nowMs;
  out.list = true;
}

function onPoll(
  state: SupervisorState,
  view: SupervisorView,
  nowMs: number,
  out: SupervisorOutbox,
): void {
  const previousView = state.view;
  state.view = view;
  if (view.pendingOutcome?.state !== previousView.pendingOutcome?.state) state.changedMs = nowMs;
  if (view.beat === previousView.beat) return;
  state.beatMs = view.beat === null ? Number.NEGATIVE_INFINITY : nowMs;
  if (needsSupervisorSubmit(view)) return;
  state.changedMs = nowMs;
  // Forget earlier failures: a coordinator is now submitting jobs, and the run may have made progress.
  if (state.attempts.size > 0) out.obstacle = null;
  state.attempts.clear();
}

const cannotSubmit = ({ obstacle }: JobDemand): boolean =>
  obstacle?.kind === "refused" || obstacle?.kind === "unanswered";

const needsSupervisorSubmit = ({ demands }: SupervisorView): boolean =>
  Object.values(demands).some((demand) => cannotSubmit(demand) && demand.live < demand.wanted);

function nextQueryMs(state: SupervisorState, nowMs: number): number {
  const { overdueMs, queueMs, minQueryMs } = detachLimits;
  if (nowMs - state.beatMs < overdueMs && !needsSupervisorSubmit(state.view))
    return Number.POSITIVE_INFINITY;
  const pauseMs = Math.min(Math.max((state.queriedMs - state.changedMs) / 2, minQueryMs), queueMs);
  const retryTimesMs = [...state.attempts.values()].map(({ obstacle }) => obstacle.retryAtMs ?? 0);
  return Math.min(
    state.queriedMs + pauseMs,
    ...retryTimesMs.filter((atMs) => atMs > state.queriedMs),
  );
}

function onJobsListed(
  state: SupervisorState,
  jobs: readonly RunJob[],
  nowMs: number,
  out: SupervisorOutbox,
): void {
  const { pendingOutcome, demands } = state.view;
  const liveJobs = jobs.filter(isAlive);
  const isAnyRunning = liveJobs.some((job) => job.state === "running");
  const mayHaveRoom = liveJobs.length < state.aliveJobs;
  state.aliveJobs = liveJobs.length;
  if (pendingOutcome !== undefined) {
    // Leave this to a live coordinator, which also writes all results to the container.
    if (
      nowMs - state.beatMs >= detachLimits.overdueMs &&
      !(isAnyRunning && pendingOutcome.state !== "cancelled")
    ) {
      out.end = pendingOutcome;
    }
    return;
  }
  const shortfalls = Object.entries(demands).flatMap(([cluster, demand]) => {
    const liveCount = liveJobs.filter((job) => job.cluster === cluster).length;
    const mustSubmit = !isAnyRunning || cannotSubmit(demand);
    return mustSubmit && liveCount < demand.wanted ? { cluster, jobs: demand.wanted } : [];
  });
  // If all calls have finished, one job is still needed to write the container.
  const [firstCluster] = Object.keys(demands);
  if (liveJobs.length + shortfalls.length === 0 && firstCluster !== undefined)
    shortfalls.push({ cluster: firstCluster, jobs: 1 });
  const causes = shortfalls.map(({ cluster }) => abandonReason(state.attempts.get(cluster)));
  const cause = stopReason(jobs) ?? (causes.includes(undefined) ? undefined : causes[0]);
  if (liveJobs.length === 0 && cause !== undefined) {
    out.end = { state: "died", cause };
    return;
  }
  const isDue = (cluster: string) => {
    const attempts = state.attempts.get(cluster);
    if (attempts === undefined) return true;
    const { obstacle, count, atMs } = attempts;
    if (obstacle.kind !== "quota" || liveJobs.length === 0)
      return nowMs >= (obstacle.retryAtMs ?? Number.POSITIVE_INFINITY);
    // The run continues with its current jobs, so retry slowly unless a job has ended and freed some quota.
    const pauseMs = Math.min(detachLimits.queueMs * 2 ** (count - 1), detachLimits.fullQuotaMs);
    return mayHaveRoom || nowMs >= atMs + pauseMs;
  };
  out.replenish = shortfalls.find(({ cluster }) => isDue(cluster)) ?? null;
  state.isBusy = out.replenish !== null;
}

/** Matches rejections due to a limit or permission. These may be lifted days later, for example after maintenance. */
const siteLimitPattern =
  /time limit|QOS|invalid account|partition not available|configuration is not available/i;

function abandonReason(attempts: FailedSubmits | undefined): string | undefined {
  if (attempts?.obstacle.kind === "given-up") return abandonedText(attempts.obstacle.text);
  const isRefused =
    attempts?.obstacle.kind === "refused" &&
    attempts.count >= detachLimits.refusals &&
    !siteLimitPattern.test(attempts.obstacle.text);
  return isRefused
    ? `the batch system kept refusing its jobs: ${attempts.obstacle.text}`
    : undefined;
}

function onReplenished(
  state: SupervisorState,
  { cluster, obstacle }: Extract<SupervisorEvent, { type: "replenished" }>,
  nowMs: number,
  out: SupervisorOutbox,
): void {
  state.isBusy = false;
  const previousAttempts = state.attempts.get(cluster);
  const isSameObstacle =
    previousAttempts !== undefined && previousAttempts.obstacle.kind === obstacle?.kind;
  if (!isSameObstacle) state.changedMs = nowMs;
  if (obstacle === null) {
    state.attempts.delete(cluster);
    out.obstacle = null;
    return;
  }
  const count = isSameObstacle ? previousAttempts.count + 1 : 1;
  const maxPauseMs = obstacle.kind === "refused" ? detachLimits.refusedMs : detachLimits.queueMs;
  const pauseMs = Math.min(detachLimits.overdueMs * 2 ** (count - 1), maxPauseMs);
  const hasOwnRetryTime = obstacle.kind === "failing" || obstacle.kind === "given-up";
  out.obstacle = {
    ...obstacle,
    sinceMs: isSameObstacle ? previousAttempts.obstacle.sinceMs : nowMs,
    retryAtMs: hasOwnRetryTime ? obstacle.retryAtMs : nowMs + pauseMs,
  };
  state.attempts.set(cluster, { obstacle: out.obstacle, count, atMs: nowMs });
}
