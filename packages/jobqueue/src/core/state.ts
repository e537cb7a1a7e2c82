// All that is known of one group of equal jobs. Plain data; read from outside through view.ts.
// Must not know commands, processes or the clock.
import type { SubmitObstacle } from "@acme/client";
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
  WorkerSight,
} from "./outbox.js";

export interface Failure {
  readonly atMs: number;
  /** Whose job it was; null: it was not submitted. */
  readonly slot: number | null;
  readonly text: string;
}

export interface Waiter {
  readonly requestId: RequestId;
  readonly workers: number;
  readonly deadlineMs: number;
}

/** The place of this process in a detached run. */
export interface DetachedOptions {
  /** False: it only submits what is missing, and knows nothing of workers. */
  readonly coordinates: boolean;
  /** Name of the job that it runs in. */
  readonly ownJob: string | null;
  /** Name of the job of the coordinator before it. */
  readonly previousJob?: string | undefined;
  /** This cluster has the job that waits for the end of that one. */
  keepsStandby: boolean;
  /** No job of this size was ever accepted, and it is known that this machine may submit. */
  isRefusalFinal: boolean;
  endedCalls: number;
  /** The latest mark among the jobs that are over, and how that job ended. */
  spent: JobMark | null;
  lastEnd: string;
  /** Some of its jobs were submitted by an earlier process. */
  readonly hasEarlierJobs?: boolean | undefined;
  /** The quota as an earlier process has found it; see `ReconcileState.quota`. */
  readonly quota?: number | undefined;
  /** The run's background process is alive, and will submit a job if none is left. */
  isSupervised?: boolean | undefined;
}

export interface Detached extends DetachedOptions {
  obstacle: SubmitObstacle | null;
  /** Submissions in a row that failed in the same way. */
  refusals: number;
  /** The demand that was last told, as JSON. */
  told: string;
}

export class ReconcileState {
  /** Null unless its jobs belong to a detached run. */
  readonly detached: Detached | null;
  readonly limits: ReconcileLimits;
  /** Worker processes of one job. */
  readonly processes: number;
  /** Workers of Python beside them. */
  readonly pythonProcesses: number;
  /** The batch system starts a job again that was preempted or lost its node. */
  readonly requeues: boolean;
  /** What marks our jobs in the queue, where that keeps it; null: they are known by their ids alone. */
  readonly tag: string | null;
  /** Names of jobs that have the mark and are no workers'. */
  others: readonly string[];
  /** After this a job ends, as far as was asked for; null: the queue alone knows. */
  readonly walltimeMs: number | null;
  /**
   * The jobs belong to one map. Their number then limits how many calls run at once, so a job is replaced only
   * after its last call has ended.
   */
  servesMap: boolean;
  /** The batch system has found the request possible before, so a limit that blocks it now may be temporary. */
  wasPossible: boolean;
  /** The running jobs that the scheduler was last told of. */
  toldRunning = "";
  wantedJobs = 0;
  /** How long the shortest of the waiting tasks takes at least. */
  nextTaskMs = 0;
  hasWarnedOfLength = false;
  slots = new Map<number, Slot>();
  nextSlot = 0;
  nextSubmission = 0;
  /** Nothing is submitted before. */
  submitAfterMs = 0;
  /** Jobs that one submission may ask for, as far as is known. */
  jobsAtOnce: number;
  /** The batch system takes no more jobs of this user, though more are wanted. */
  isFull = false;
  /** How many of our jobs were in the queue when a full quota refused one more; null: no limit is known. */
  quota: number | null;
  /** Such refusals since the queue last took more jobs than that, and when to try for more again. */
  quotaRefusals = 0;
  quotaProbeMs: number | null = null;
  /**
   * A submission failed that may have worked all the same: what the queue says after this time tells. Null:
   * there is none.
   */
  doubtMs: number | null = null;
  /** What jobs of such a submission were meant to be. */
  doubted: Pick<Slot, "mark" | "isStandby"> | null = null;
  /** Jobs of such a submission may turn up until then. */
  straysUntilMs = Number.NEGATIVE_INFINITY;
  /** Recent ones, the newest last. */
  failures: Failure[] = [];
  /** Slots whose output has been asked for. */
  tails = new Set<number>();
  /** Too many failures: nothing is submitted until the next scale. */
  isBroken = false;
  pollAtMs = Number.POSITIVE_INFINITY;
  pollUnderWay = false;
  pollFailures = 0;
  /** Scale requests, each with the submissions that it waits for. */
  scaling = new Map<RequestId, Set<number>>();
  waiters: Waiter[] = [];
  /** What the scheduler was told last; null: nothing by us, but perhaps by who had the jobs before. */
  forecast: Forecast | null = null;
  /** It follows the work; null: it has the size that it was given. */
  adapting: Adapting | null = null;
  closing: RequestId | null = null;
  /** Another process is to take over: nothing new is begun. */
  detaching: RequestId | null = null;
  /** All that was under way then has ended. */
  hasDetached = false;
  /** The last jobs that are over. */
  past: JobReport[] = [];

  constructor(options: ReconcileOptions) {
    this.limits = { ...reconcileLimits, ...options.limits };
    this.processes = options.processes;
    this.pythonProcesses = options.pythonProcesses ?? 0;
    this.requeues = options.requeues ?? false;
    this.tag = options.tag ?? null;
    this.others = options.others ?? [];
    this.walltimeMs = options.walltimeMs ?? null;
    this.jobsAtOnce = this.limits.arraySize;
    const { detached } = options;
    this.servesMap = detached !== undefined;
    this.wasPossible = detached?.hasEarlierJobs === true;
    this.quota = detached?.quota ?? null;
    if (this.quota !== null) this.quotaRefusals = this.limits.inheritedRefusals;
    this.detached = detached ? { ...detached, obstacle: null, refusals: 0, told: "" } : null;
  }
}

export const newState = (options: ReconcileOptions): ReconcileState => new ReconcileState(options);

export interface ReconcileOptions {
  processes: number;
  pythonProcesses?: number | undefined;
  requeues?: boolean;
  tag?: string;
  others?: readonly string[];
  walltimeMs?: number | null;
  limits?: Partial<ReconcileLimits>;
  detached?: DetachedOptions | undefined;
}

export const pastJobs = 200;

export interface Turn {
  readonly state: ReconcileState;
  readonly out: ReconcileOutbox;
  readonly nowMs: number;
  /** Slots whose story goes on in this step. */
  readonly touched: Set<number>;
  /** How jobs ended in this step. */
  readonly endings: Map<string, Ending>;
}

export class Slot {
  readonly id: number;
  readonly submission: number;
  /** Null until the command has answered. */
  ref: JobRef | null = null;
  phase: Phase = "submitting";
  sinceMs: number;
  status: JobStatus | null = null;
  /** When the batch system last named it. */
  namedMs: number;
  /** It was named at least once, so that silence means something. */
  wasNamed = false;
  workers: readonly WorkerSight[] = [];
  /** Those and its workers of Python: all that would end with it. */
  members: readonly WorkerSight[] = [];
  /** Why it is to go; it is not replaced unless it failed. */
  leaving: LeaveReason | null = null;
  /** A replacement for it was asked for, because its time is nearly up. */
  expiring = false;
  /** It will reach its time limit within `replaceLeadMs`. */
  isNearLimit = false;
  /** Its time limit and when it reaches it, as last reported while it was running. */
  limit: { readonly ms: number; readonly atMs: number } | null = null;
  /** Since when the queue shows it as completing. */
  endingSinceMs: number | null = null;
  /** Its workers have ended all they had begun, and wait for others to take over what they hold. */
  isDone = false;
  /** Its workers had tasks when they were last seen, and have not retired in good order since. */
  hasWork = false;
  /** The batch system takes its place away, and will start it again. */
  isPreempted = false;
  /** Only in a detached run. */
  mark: JobMark | null = null;
  /** It waits for the end of the coordinator's job, and is not among those that are wanted. */
  isStandby = false;
  /** When what it is doing has to be over. */
  deadlineMs = Number.POSITIVE_INFINITY;

  constructor(id: number, submission: number, nowMs: number) {
    this.id = id;
    this.submission = submission;
    this.sinceMs = nowMs;
    this.namedMs = nowMs;
  }
}

/** `idle`: nobody asked for it, so that nothing may be lost by it. */
export type LeaveReason = "unwanted" | "idle" | "expired" | "failed";

export function enter(slot: Slot, phase: Phase, nowMs: number): void {
  if (slot.phase === phase) return;
  slot.phase = phase;
  slot.sinceMs = nowMs;
}

/** Counts towards what is wanted. */
export const isLive = (slot: Slot): boolean =>
  slot.leaving === null &&
  !slot.isStandby &&
  slot.phase !== "draining" &&
  slot.phase !== "cancelling";

/** Its workers end what they have begun, since there is no time for more; that may take long. */
export const isFinishing = (slot: Slot): boolean =>
  slot.phase === "draining" && slot.leaving === "expired" && slot.workers.length > 0;

/** No other job has been asked for in its place. */
export const hasPlace = (slot: Slot): boolean =>
  !slot.expiring && (isLive(slot) || isFinishing(slot));

/** It starts no more tasks, and is still running some. */
export const isBusyFinishing = (slot: Slot): boolean =>
  isFinishing(slot) && slot.hasWork && !slot.expiring;

/** How many jobs should have a place now. A map replaces a job only if a call is left for the new one. */
export function neededJobs(state: ReconcileState): number {
  const { servesMap, adapting, wantedJobs, slots, detached } = state;
  if (!servesMap || adapting === null) return wantedJobs;
  const { minimumJobs, maximumJobs } = adapting.rules;
  const forCalls = adapting.unbounded + countSlots(slots, isBusyFinishing);
  // A detached run needs a job after its last call too, for its coordinator.
  const least = detached === null ? 0 : minimumJobs;
  return Math.min(wantedJobs, maximumJobs, Math.max(least, forCalls));
}

/** Names of the jobs in which tasks may be running or suspended, according to the queue. */
export function runningJobs({ slots, limits }: ReconcileState, nowMs: number): string[] {
  const mayRun = ({ status, endingSinceMs }: Slot) =>
    status?.state === "running" ||
    (endingSinceMs !== null && nowMs < endingSinceMs + limits.endingMs);
  return [...slots.values()].flatMap((slot) =>
    slot.ref && mayRun(slot) ? slotName(slot.ref) : [],
  );
}

/** The name that its workers begin with, as their scripts make it. */
export const slotName = ({ jobId, index }: JobRef): string => `${jobId}_${index ?? 0}`;

type Slots = ReadonlyMap<number, Slot>;

/** Without a copy of them all: this is done in every step. */
export function someSlot(slots: Slots, test: (slot: Slot) => boolean): boolean {
  for (const slot of slots.values()) if (test(slot)) return true;
  return false;
}

export function countSlots(slots: Slots, test: (slot: Slot) => boolean): number {
  let count = 0;
  for (const slot of slots.values()) if (test(slot)) count += 1;
  return count;
}

export function reportOf(slot: Slot): JobReport {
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

/** Every job that is wanted, waits, runs or leaves; then the last ones that are over. */
export function jobs(state: ReconcileState): { now: JobReport[]; past: readonly JobReport[] } {
  return { now: Array.from(state.slots.values(), reportOf), past: state.past };
}

/** What the batch system calls our jobs that are not over. */
export function refs(state: ReconcileState): JobRef[] {
  return Array.from(state.slots.values()).flatMap(({ ref }) => ref ?? []);
}

/** Jobs may turn up in the queue that were asked for in vain, as it seemed. */
export const mayHaveStrays = ({ straysUntilMs }: ReconcileState, nowMs: number): boolean =>
  nowMs < straysUntilMs;

/** Somebody waits for workers, or some are about to come or to go. */
export function isExpecting(state: ReconcileState): boolean {
  if (state.waiters.length > 0) return true;
  return someSlot(state.slots, isUnsettled);
}

/** It is about to change, so it is worth looking at often. */
export const isUnsettled = (slot: Slot): boolean =>
  slot.phase !== "up" &&
  !isFinishing(slot) &&
  !isSuspended(slot.status) &&
  !(slot.isStandby && slot.phase === "queued");

/** Some workers end what they have begun, and can be replaced when they have. */
export const isAnyFinishing = (state: ReconcileState): boolean =>
  someSlot(state.slots, isFinishing);

export interface Adapting {
  readonly rules: AdaptRules;
  /** The scheduler is asked again then; Infinity: it has not answered. */
  askAtMs: number;
  /** What it wished lately, in jobs, the newest last. */
  wishes: number[];
  /** Its last wish before the bounds were applied. It leaves out the tasks of workers that are leaving. */
  unbounded: number;
  grewMs: number;
  /** Since then fewer jobs are wished for than there are, and at most so many. */
  surplus: { sinceMs: number; most: number } | null;
  /** It was asked who may go, and has not answered. */
  asksWhoGoes: boolean;
}

/** Jobs that ended in the same way. */
export interface Ending {
  readonly level: "info" | "warn";
  readonly names: string[];
}

export function registered(state: ReconcileState): number {
  let count = 0;
  for (const slot of state.slots.values()) count += slot.workers.length;
  return count;
}

/** Sets how many jobs there are to be, and tells of a change. */
export function want({ state, out }: Turn, jobs: number, cause: "scale" | "adapt"): void {
  const before = state.wantedJobs;
  if (jobs === before) return;
  state.wantedJobs = jobs;
  out.notifications.push({ type: "scale", cause, jobs, before });
}
