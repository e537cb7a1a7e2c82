// Moves work from crowded workers to idle ones: when a worker turns idle, when one becomes crowded
// while another is idle, and when a crowded worker is overdue. A steal asks the victim first; the
// task stays where it is until the victim answers. Corresponds to dask's WorkStealing.
import { taskKey, type WorkerToScheduler } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { heapPop, heapPush, takeSome } from "./collections.js";
import { recallAfter, sendCompute } from "./dispatch.js";
import { hasPinnedInput } from "./failed-transfers.js";
import {
  type Buckets,
  flag,
  isSet,
  type Processing,
  type Task,
  type WorkerState,
} from "./model.js";
import { isRunning, mayRunOn } from "./open-workers.js";
import {
  backlogUs,
  durationUs,
  endProcessing,
  followingUs,
  isKnown,
  keepsInputsClose,
  loadUs,
  slotsOf,
  takenShare,
  transferUs,
} from "./processing.js";
import { isFreeFor, take } from "./resources.js";
import { recommend, touch } from "./task-states.js";
import { runTransitions } from "./transitions.js";
import { flushFreed, stimulate, type Turn, toWorker, wakeBy } from "./turn.js";

/** Asks for steals where they help; called once at the end of a step. */
export function steal(turn: Turn): void {
  const state = turn.state;
  if (!state.settings.workStealing || state.crowded.size === 0) return;
  // There is still work to hand out to who is idle.
  if (turn.placementsLeft <= 0) return;
  const thieves = idleWorkers(turn);
  if (thieves.length === 0) return;
  const victims = new Map<string, readonly Victim[]>();
  let left = coreLimits.stealsPerPass;
  for (const thief of thieves) {
    if (left <= 0) return;
    const { lang, nthreads } = thief;
    if (!victims.has(lang)) victims.set(lang, victimsOf(turn, lang));
    const most = Math.min(left, nthreads * coreLimits.inFlightPerSlot);
    left -= stealFor(turn, thief, victims.get(lang) ?? [], most);
  }
  watchOverdue(turn);
}

/** Workers with nothing to do and nothing coming. */
function idleWorkers(turn: Turn): WorkerState[] {
  const found: WorkerState[] = [];
  for (const open of turn.state.open.values()) collectIdle(open, found);
  return found;
}

function collectIdle(open: Buckets, found: WorkerState[]): void {
  for (const set of open.sets) {
    for (const worker of set) {
      if (found.length >= coreLimits.thievesPerPass) return;
      if (worker.stealsComing === 0 && worker.busySlots < worker.nthreads) found.push(worker);
    }
  }
}

function stealFor(
  turn: Turn,
  thief: WorkerState,
  victims: readonly Victim[],
  most: number,
): number {
  let budgetUs = (thief.nthreads - thief.busySlots) * coreLimits.inFlightPerSlotMs * 1000;
  let asked = 0;
  for (const victim of victims) {
    for (const candidate of victim.candidates) {
      if (asked >= most || budgetUs <= 0) return asked;
      const { task } = candidate;
      if (task.processing?.steal !== null || !isWorthMoving(turn, candidate, victim, thief))
        continue;
      requestSteal(turn, task, thief);
      // Behind a task that takes too long, no estimate is believed: one for each free thread.
      budgetUs -= victim.isOverdue ? coreLimits.inFlightPerSlotMs * 1000 : loadUs(task);
      asked += 1;
      // Whether another fits beside one that needs more than a thread is known when that has come.
      if (task.constraint.spec.resources !== undefined || slotsOf(task) > 1) return asked;
    }
  }
  return asked;
}

function isWorthMoving(
  turn: Turn,
  candidate: Candidate,
  { worker: victim, workUs, isOverdue }: Victim,
  thief: WorkerState,
): boolean {
  const { task, computeUs } = candidate;
  const state = turn.state;
  if (!mayRunOn(turn.state, task, thief)) return false;
  if (thief.busySlots + slotsOf(task) > thief.nthreads) return false;
  if (thief.claimed.size > 0 && !isFreeFor(thief, task)) return false;
  const fetchUs = transferUs(state, task, thief);
  // What has taken too long may take as long again: still less than fetching much elsewhere.
  if (isOverdue) return fetchUs <= busyForMs(turn, victim) * 1000;
  if (fetchUs > computeUs) {
    return backlogUs(thief, task) + fetchUs <= waitUs(turn, candidate, victim);
  }
  const onThiefUs = computeUs + fetchUs;
  const onVictimUs = computeUs + transferUs(state, task, victim);
  return (
    backlogUs(thief, task) + onThiefUs <=
    backlogUs(victim, task, workUs) - onVictimUs / 2 + computeUs / 2
  );
}

/**
 * How long a task has yet to wait for its victim. What was assumed for fetching when its tasks were
 * sent does not count: a worker fetches for all of them at once, and may be done with that.
 */
function waitUs(turn: Turn, { task, aheadUs }: Candidate, victim: WorkerState): number {
  const { sentAtMs } = task.processing as Processing;
  const leftUs = transferUs(turn.state, task, victim) - (turn.nowMs - sentAtMs) * 1000;
  const forScarceUs = (takenShare(victim, task) - 1) * durationUs(task);
  return Math.max(aheadUs / victim.nthreads, forScarceUs) + Math.max(0, leftUs);
}

/** Asks whoever has the task to give it up; it stays there until the answer comes. */
export function requestSteal(turn: Turn, task: Task, thief: WorkerState): void {
  const processing = task.processing;
  if (processing === null) return;
  const before = turn.stimulus;
  const stimulusId = stimulate(turn, "steal");
  processing.steal = { stimulusId, thief };
  thief.stealsComing += 1;
  turn.state.counters.stealsAsked += 1;
  toWorker(turn, processing.worker, {
    op: "steal-request",
    key: task.wire,
    stimulus_id: stimulusId,
  });
  turn.stimulus = before;
  touch(turn, task);
}

type StealResponse = Extract<WorkerToScheduler, { op: "steal-response" }>;

/** What the victim says: it gave the task up, or it is too late. */
export function answerSteal(turn: Turn, victim: WorkerState, message: StealResponse): void {
  const task = turn.state.tasks.get(taskKey(message.key));
  const processing = task?.processing ?? null;
  if (task === undefined || processing === null || processing.worker !== victim) return;
  if (processing.steal === null || processing.steal.stimulusId !== message.stimulus_id) return;
  const { thief } = processing.steal;
  const { endedAtMs } = victim;
  processing.steal = null;
  thief.stealsComing -= 1;
  switch (message.state) {
    case "ready":
    case "constrained":
    case "waiting":
      move(turn, task, thief);
      // It is still at the same task, and as overdue as it was.
      victim.endedAtMs = endedAtMs;
      return;
    case "released":
    case null:
      recommend(turn, task, "released");
      runTransitions(turn);
      return;
    default:
      processing.started = true;
  }
}

function move(turn: Turn, task: Task, thief: WorkerState): void {
  const canRun = isRunning(thief) && thief.link >= 0 && thief.reservedFor === null;
  if (!canRun || !mayRunOn(turn.state, task, thief)) {
    recommend(turn, task, "released");
    runTransitions(turn);
    return;
  }
  endProcessing(turn, task);
  recallAfter(turn, task);
  flushFreed(turn);
  sendCompute(turn, task, thief);
  turn.state.counters.stealsWon += 1;
  touch(turn, task);
}

/** While somebody is idle, wakes the core when the next crowded worker becomes overdue. */
function watchOverdue(turn: Turn): void {
  const { crowded, overdue } = turn.state;
  for (const worker of crowded) {
    if (worker.overdueAtMs !== Number.POSITIVE_INFINITY) continue;
    schedule(turn, worker, overdueAtMs(worker));
  }
  while (overdue.items.length > 0 && (overdue.orders[0] as number) <= turn.nowMs) {
    const worker = heapPop(overdue);
    worker.overdueAtMs = Number.POSITIVE_INFINITY;
    if (!crowded.has(worker)) continue;
    const atMs = overdueAtMs(worker);
    // One that stays overdue is looked at again, since more may become stealable.
    schedule(turn, worker, atMs > turn.nowMs ? atMs : turn.nowMs + coreLimits.overdueMinMs);
  }
  if (overdue.items.length > 0) wakeBy(turn, overdue.orders[0] as number);
}

function schedule(turn: Turn, worker: WorkerState, atMs: number): void {
  if (!Number.isFinite(atMs)) return;
  worker.overdueAtMs = atMs;
  heapPush(turn.state.overdue, atMs, worker);
}

interface Victim {
  readonly worker: WorkerState;
  /** What it has yet to do, by what is known now: when the tasks were sent, it may have been less. */
  readonly workUs: number;
  readonly isOverdue: boolean;
  readonly candidates: readonly Candidate[];
}

/** A task that has probably not started: it stands behind as many as can run at once. */
interface Candidate {
  readonly task: Task;
  /** The work that moves with it: its own, and what follows from it. */
  readonly computeUs: number;
  /** The same of the tasks before it. */
  readonly aheadUs: number;
}

/** A few crowded workers that may have something worth moving, the most loaded first. */
function victimsOf(turn: Turn, lang: string): readonly Victim[] {
  const { crowded } = turn.state;
  const found: Victim[] = [];
  // The next step begins with others.
  for (const worker of takeSome(crowded, coreLimits.crowdedPerPass)) {
    crowded.add(worker);
    if (worker.lang !== lang || found.length >= coreLimits.victimsPerPass) continue;
    const victim = asVictim(turn, worker);
    if (victim.candidates.length > 0) found.push(victim);
  }
  return found.sort((a, b) => b.workUs / b.worker.nthreads - a.workUs / a.worker.nthreads);
}

function asVictim(turn: Turn, worker: WorkerState): Victim {
  const isOverdue = overdueAtMs(worker) <= turn.nowMs;
  const used = worker.claimed.size === 0 ? null : new Map<string, number>();
  const candidates: Candidate[] = [];
  let workUs = worker.occupancyUs;
  let aheadUs = 0;
  let threads = worker.nthreads;
  let looks: number = coreLimits.stealCandidates;
  for (const task of worker.processing) {
    if (looks === 0) break;
    const processing = task.processing as Processing;
    const mayRun = processing.slots <= threads && !processing.stalled;
    const runs = mayRun && (used === null || take(worker, task, used));
    if (processing.longRunning) continue;
    const computeUs = durationUs(task) + followingUs(task);
    if (runs) threads -= processing.slots;
    else looks -= 1;
    const isLate = isOverdue || turn.nowMs - processing.sentAtMs >= coreLimits.overdueMinMs;
    if (!runs && mayMove(turn, task, computeUs, isLate))
      candidates.push({ task, computeUs, aheadUs });
    workUs += Math.max(0, computeUs - processing.durationUs);
    aheadUs += computeUs;
  }
  return { worker, workUs, isOverdue, candidates };
}

/** @param isLate - it is held up: short tasks are then not all as short as the last ones were */
function mayMove(turn: Turn, task: Task, computeUs: number, isLate: boolean): boolean {
  const { steal, started, worker, sentAtMs } = task.processing as Processing;
  if (steal !== null || started || isSet(task, flag.actor | flag.suspect)) return false;
  if (hasPinnedInput(task)) return false;
  if (!isLate && keepsInputsClose(task, worker)) {
    wakeBy(turn, sentAtMs + coreLimits.overdueMinMs);
    return false;
  }
  return isLate || !isKnown(task) || computeUs >= coreLimits.stealMinMs * 1000;
}

/** The task that a worker has had longest, of those that occupy it. */
function oldestOf(worker: WorkerState): Processing | null {
  for (const { processing } of worker.processing) {
    if (processing !== null && !processing.longRunning) return processing;
  }
  return null;
}

/** Since when a worker is at its oldest task, which it may have got while it ran another. */
const startMs = (worker: WorkerState, { sentAtMs }: Processing): number =>
  Math.max(sentAtMs, worker.endedAtMs);

/** How long it has been at its oldest task. */
function busyForMs(turn: Turn, worker: WorkerState): number {
  const oldest = oldestOf(worker);
  return oldest === null ? 0 : turn.nowMs - startMs(worker, oldest);
}

/** When the oldest task of a worker has taken much longer than expected, fetching included. */
function overdueAtMs(worker: WorkerState): number {
  const oldest = oldestOf(worker);
  if (oldest === null) return Number.POSITIVE_INFINITY;
  const expectedMs = (oldest.costUs / 1000) * coreLimits.overdueFactor;
  return startMs(worker, oldest) + Math.max(coreLimits.overdueMinMs, expectedMs);
}
