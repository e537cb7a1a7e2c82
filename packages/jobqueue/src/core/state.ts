// The state of the job-queue core, which decides when to submit and cancel the jobs of one cluster.
// `ReconcileState` is the whole state, and has a `Slot` for each job. The rest of the file is mostly queries on
// those two.
//
// A detached run is a map that continues without the user's process. Its coordinator is the process that
// runs the scheduler and sends the calls, often inside one of the jobs. A standby job waits in the queue to
// take over when the coordinator's job ends. A supervisor process, if there is one, submits a job when none
// is left.
import type { SubmitObstacle } from "@acme/futures";
import type { JobRef, JobStatus } from "../drivers/driver.js";
import { isSuspended } from "./job-states.js";
import { type AdaptRules, type ReconcileLimits, reconcileLimits } from "./limits.js";
import type {
  Forecast,
  JobMark,
  JobReport,
  Phase,
  ReconcileOutbox,
  RequestId,
  WorkerView,
} from "./outbox.js";

export interface Failure {
  readonly atMs: number;
  /** The slot of the failed job. Null if the submission failed. */
  readonly slot: number | null;
  readonly text: string;
}

export interface Waiter {
  readonly requestId: RequestId;
  readonly workers: number;
  readonly deadlineMs: number;
}

/** The role of this process in a detached run. */
export interface DetachedOptions {
  /** Whether this process is the coordinator. If not, it only submits missing jobs and cannot see workers. */
  readonly coordinates: boolean;
  /** Name of the job in which this process runs, if any. */
  readonly ownJob: string | null;
  /** Name of the previous coordinator's job. */
  readonly previousJob?: string | undefined;
  /** Whether this cluster is responsible for the standby job, which waits for the coordinator's job to end. */
  keepsStandby: boolean;
  /**
   * Whether to give up if a submission is rejected. True if this machine is known to allow submissions and
   * no job of this size was ever accepted, since the request itself must then be at fault.
   */
  isRefusalFinal: boolean;
  endedCalls: number;
  /** The latest mark of any ended job. `lastEnd` describes how the most recent job ended. */
  lastUsedRound: JobMark | null;
  lastEnd: string;
  /** Whether an earlier process has submitted jobs for this cluster. */
  readonly hasEarlierJobs?: boolean | undefined;
  /** The quota found by an earlier process; see `ReconcileState.quota`. */
  readonly quota?: number | undefined;
  /** Whether the run's supervisor process is alive, and so will submit a job if none is left. */
  isSupervised?: boolean | undefined;
}

export interface DetachedState extends DetachedOptions {
  obstacle: SubmitObstacle | null;
  /** Submissions in a row that failed in the same way. */
  refusals: number;
  /** The last reported demand, as JSON. */
  reportedDemand: string;
}

/** Lives as long as its cluster. `step` (step.ts) updates it in place. */
export class ReconcileState {
  /** Null unless the cluster's jobs belong to a detached run. */
  readonly detached: DetachedState | null;
  readonly limits: ReconcileLimits;
  /** Worker processes of one job. */
  readonly processes: number;
  /** Additional Python workers per job. */
  readonly pythonProcesses: number;
  /** Whether the batch system requeues a job that was preempted or lost its node. */
  readonly requeues: boolean;
  /** The tag that identifies our jobs in the queue. Null if they can be identified only by id. */
  readonly tag: string | null;
  /** Names of jobs that have our tag but are not worker jobs. */
  nonWorkerJobs: readonly string[];
  /** The requested time limit of a job. Null if the queue's default applies. */
  readonly walltimeMs: number | null;
  /**
   * The jobs belong to one map. Their number then limits how many calls run at once, so a job is replaced only
   * after its last call has ended.
   */
  servesMap: boolean;
  /** Whether the batch system has accepted this request before, so that a limit blocking it may be temporary. */
  wasAccepted: boolean;
  /** The list of running jobs that was last sent to the scheduler. */
  reportedRunning = "";
  wantedJobs = 0;
  /** A lower bound on the duration of the waiting tasks. */
  nextTaskMs = 0;
  hasWarnedOfLength = false;
  slots = new Map<number, Slot>();
  nextSlot = 0;
  nextSubmission = 0;
  /** The earliest time for the next submission. */
  submitAfterMs = 0;
  /** The current estimate of how many jobs one submission may contain. */
  jobsAtOnce: number;
  /** Whether the user's quota is preventing jobs that we want from being submitted. */
  isFull = false;
  /** How many of our jobs were in the queue when the quota rejected another. Null if no limit is known. */
  quota: number | null;
  /** The number of rejections since `quota` was last exceeded, and when to try exceeding it again. */
  quotaRefusals = 0;
  quotaProbeMs: number | null = null;
  /**
   * Set after a submission that got no answer but may have succeeded. A poll started after this time shows
   * whether it did. Null if no submission is in doubt.
   */
  unconfirmedSubmitMs: number | null = null;
  /** The properties to give the jobs of an unanswered submission if they appear. */
  unconfirmedJob: Pick<Slot, "mark" | "isStandby"> | null = null;
  /** Until when the jobs of an unanswered submission may appear in the queue. */
  lateJobsUntilMs = Number.NEGATIVE_INFINITY;
  /** Recent failures, oldest first. */
  failures: Failure[] = [];
  /** Whether a worker of any job has ever connected. */
  hasHadWorkers = false;
  /** The slots of failed jobs whose last output is being read. */
  tails = new Set<number>();
  /** Whether submissions have been given up until the next `scale()` or `adapt()`. */
  isBroken = false;
  pollAtMs = Number.POSITIVE_INFINITY;
  isPolling = false;
  pollFailures = 0;
  /** Scale requests, each with the submissions that it waits for. */
  scaling = new Map<RequestId, Set<number>>();
  waiters: Waiter[] = [];
  /** The forecast last sent to the scheduler. Null if we have sent none, though an earlier process may have. */
  forecast: Forecast | null = null;
  /** The state of adaptive scaling. Null if the cluster has a fixed size. */
  adapting: AdaptiveState | null = null;
  closing: RequestId | null = null;
  /** The detach request, if any. While it is set, the cluster does not scale. */
  detaching: RequestId | null = null;
  /** Whether the detach request has been answered. */
  hasDetached = false;
  /** The most recently ended jobs. */
  past: JobReport[] = [];

  constructor(options: ReconcileOptions) {
    this.limits = { ...reconcileLimits, ...options.limits };
    this.processes = options.processes;
    this.pythonProcesses = options.pythonProcesses ?? 0;
    this.requeues = options.requeues ?? false;
    this.tag = options.tag ?? null;
    this.nonWorkerJobs = options.nonWorkerJobs ?? [];
    this.walltimeMs = options.walltimeMs ?? null;
    this.jobsAtOnce = this.limits.arraySize;
    const { detached } = options;
    this.servesMap = detached !== undefined;
    this.wasAccepted = detached?.hasEarlierJobs === true;
    this.quota = detached?.quota ?? null;
    if (this.quota !== null) this.quotaRefusals = this.limits.inheritedRefusals;
    this.detached = detached
      ? { ...detached, obstacle: null, refusals: 0, reportedDemand: "" }
      : null;
  }
}

export const newState = (options: ReconcileOptions): ReconcileState => new ReconcileState(options);

export interface ReconcileOptions {
  processes: number;
  pythonProcesses?: number | undefined;
  requeues?: boolean;
  tag?: string;
  nonWorkerJobs?: readonly string[];
  walltimeMs?: number | null;
  limits?: Partial<ReconcileLimits>;
  detached?: DetachedOptions | undefined;
}

export const maxEndedJobs = 200;

/** What the functions of the core share during one step. They name this parameter `turn`. */
export interface StepContext {
  readonly state: ReconcileState;
  readonly out: ReconcileOutbox;
  readonly nowMs: number;
  /** Slots that changed in this step. */
  readonly touched: Set<number>;
  /** How jobs ended in this step. */
  readonly endings: Map<string, EndGroup>;
}

/** Our record of one job, from before its submission until it has ended. Unrelated to a worker's slots for tasks. */
export class Slot {
  readonly id: number;
  readonly submission: number;
  /** Null until the submit command has returned. */
  ref: JobRef | null = null;
  phase: Phase = "submitting";
  /** When the job entered its phase. */
  sinceMs: number;
  status: JobStatus | null = null;
  /** When the job was last listed in the queue. */
  namedMs: number;
  /** Whether the queue has ever listed the job, so that its absence means that it has ended. */
  wasListed = false;
  /** The job's connected workers, without its Python workers. */
  workers: readonly WorkerView[] = [];
  /** All workers of the job, including its Python workers. */
  members: readonly WorkerView[] = [];
  /** Why the job is being drained or cancelled. Null if it is not. */
  leaveReason: LeaveReason | null = null;
  /** Whether the job is about to end and no longer counts towards the target, so that it gets a replacement. */
  expiring = false;
  /** Whether the job will reach its time limit within `replaceLeadMs`. */
  isNearLimit = false;
  /** The job's time limit and when it expires, as last reported while the job was running. */
  limit: { readonly ms: number; readonly atMs: number } | null = null;
  /** When the queue first showed the job as completing. */
  completingSinceMs: number | null = null;
  /** Whether the workers have finished their tasks and are only waiting to hand over their results. */
  isDone = false;
  /** Whether the workers had tasks when last seen, and have not retired cleanly since. */
  hasWork = false;
  /** Whether the batch system is preempting the job and will requeue it. */
  isPreempted = false;
  /** Set only in a detached run. */
  mark: JobMark | null = null;
  /** Whether the job waits for the coordinator's job to end. A standby does not count towards the target. */
  isStandby = false;
  /** The deadline of the current phase. */
  deadlineMs = Number.POSITIVE_INFINITY;

  constructor(id: number, submission: number, nowMs: number) {
    this.id = id;
    this.submission = submission;
    this.sinceMs = nowMs;
    this.namedMs = nowMs;
  }
}

/** Why a job is ending. `idle` comes from adaptive scaling and not from the user, so no work may be lost. */
export type LeaveReason = "unwanted" | "idle" | "expired" | "failed";

export function enterPhase(slot: Slot, phase: Phase, nowMs: number): void {
  if (slot.phase === phase) return;
  slot.phase = phase;
  slot.sinceMs = nowMs;
}

/** Whether a job is neither leaving nor a standby. */
export const isLive = (slot: Slot): boolean =>
  slot.leaveReason === null &&
  !slot.isStandby &&
  slot.phase !== "draining" &&
  slot.phase !== "cancelling";

/** Whether a job near its time limit is only finishing its started tasks, which may take a long time. */
export const isFinishing = (slot: Slot): boolean =>
  slot.phase === "draining" && slot.leaveReason === "expired" && slot.workers.length > 0;

/** Whether a job counts towards the target, so that it needs no replacement yet. */
export const countsTowardTarget = (slot: Slot): boolean =>
  !slot.expiring && (isLive(slot) || isFinishing(slot));

/** Whether a job near its time limit starts no more tasks, but is still running some. */
export const isBusyFinishing = (slot: Slot): boolean =>
  isFinishing(slot) && slot.hasWork && !slot.expiring;

/** Returns how many jobs are needed now. A map replaces a job only if a call is left for the new one. */
export function neededJobs(state: ReconcileState): number {
  const { servesMap, adapting, wantedJobs, slots, detached } = state;
  if (!servesMap || adapting === null) return wantedJobs;
  const { minimumJobs, maximumJobs } = adapting.rules;
  const jobsForCalls = adapting.unclampedTarget + countSlots(slots, isBusyFinishing);
  // A detached run needs a job after its last call too, for its coordinator.
  const minJobs = detached === null ? 0 : minimumJobs;
  return Math.min(wantedJobs, maximumJobs, Math.max(minJobs, jobsForCalls));
}

/** Names of the jobs in which tasks may be running or suspended, according to the queue. */
export function runningJobs({ slots, limits }: ReconcileState, nowMs: number): string[] {
  const mayRun = ({ status, completingSinceMs }: Slot) =>
    status?.state === "running" ||
    (completingSinceMs !== null && nowMs < completingSinceMs + limits.completingTimeoutMs);
  return [...slots.values()].flatMap((slot) =>
    slot.ref && mayRun(slot) ? slotName(slot.ref) : [],
  );
}

/** Returns a job's name, which the job script also uses as the prefix of its workers' names. */
export const slotName = ({ jobId, index }: JobRef): string => `${jobId}_${index ?? 0}`;

type Slots = ReadonlyMap<number, Slot>;

/** Like `Array.some`, but without copying the slots, since it runs in every step. */
export function someSlot(slots: Slots, test: (slot: Slot) => boolean): boolean {
  for (const slot of slots.values()) if (test(slot)) return true;
  return false;
}

export function countSlots(slots: Slots, test: (slot: Slot) => boolean): number {
  let count = 0;
  for (const slot of slots.values()) if (test(slot)) count += 1;
  return count;
}

export function toJobReport(slot: Slot): JobReport {
  const { ref, status } = slot;
  return {
    slot: slot.id,
    name: ref === null ? null : slotName(ref),
    ref,
    phase: slot.phase,
    sinceMs: slot.sinceMs,
    batchState: status?.word ?? "",
    reason: status?.reason ?? "",
    nodes: status?.nodes ?? "",
    startMs: status?.startMs ?? null,
    endMs: status?.endMs ?? null,
    workers: slot.workers.length,
    outcome: null,
    exitCode: status?.exitCode ?? null,
    signal: status?.signal ?? null,
    restarts: status?.restarts ?? 0,
    ...(slot.isStandby && { isStandby: true }),
    ...(slot.limit !== null && { limitMs: slot.limit.ms }),
  };
}

/** Returns reports of the current jobs and of the most recently ended ones. */
export function jobs(state: ReconcileState): { now: JobReport[]; past: readonly JobReport[] } {
  return { now: Array.from(state.slots.values(), toJobReport), past: state.past };
}

/** Returns the batch system's ids of our current jobs. */
export function refs(state: ReconcileState): JobRef[] {
  return Array.from(state.slots.values()).flatMap(({ ref }) => ref ?? []);
}

/** Whether the jobs of an unanswered submission may still appear in the queue. */
export const mayHaveLateJobs = ({ lateJobsUntilMs }: ReconcileState, nowMs: number): boolean =>
  nowMs < lateJobsUntilMs;

/** Whether a caller is waiting for workers, or workers are about to join or leave. */
export function expectsWorkerChanges(state: ReconcileState): boolean {
  if (state.waiters.length > 0) return true;
  return someSlot(state.slots, isUnsettled);
}

/** Whether a job is expected to change state soon, and so should be polled often. */
export const isUnsettled = (slot: Slot): boolean =>
  slot.phase !== "up" &&
  !isFinishing(slot) &&
  !isSuspended(slot.status) &&
  !(slot.isStandby && slot.phase === "queued");

/** Whether any job is finishing its last tasks, after which it can be replaced. */
export const isAnyFinishing = (state: ReconcileState): boolean =>
  someSlot(state.slots, isFinishing);

export interface AdaptiveState {
  readonly rules: AdaptRules;
  /** When to request the scheduler's next target. Infinity while a request is pending. */
  nextRequestMs: number;
  /** The scheduler's recent targets in jobs, oldest first. */
  recentTargets: number[];
  /** The latest target before the bounds were applied. It excludes the tasks of retiring workers. */
  unclampedTarget: number;
  lastGrowthMs: number;
  /** Set while the target is below the current size: since when, and the highest target in that time. */
  surplus: { sinceMs: number; most: number } | null;
  /** Whether we are waiting for the scheduler to choose workers to retire. */
  awaitsRetireChoice: boolean;
}

/** Jobs that ended in the same way. */
export interface EndGroup {
  readonly level: "info" | "warn";
  readonly names: string[];
}

export function countRegistered(state: ReconcileState): number {
  let count = 0;
  for (const slot of state.slots.values()) count += slot.workers.length;
  return count;
}

/** Sets the target number of jobs, and notifies listeners if it has changed. */
export function setTarget(
  { state, out }: StepContext,
  jobs: number,
  cause: "scale" | "adapt",
): void {
  const before = state.wantedJobs;
  if (jobs === before) return;
  state.wantedJobs = jobs;
  out.notifications.push({ type: "scale", cause, jobs, before });
}
