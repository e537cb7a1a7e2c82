// Decides at the end of a step where ready tasks go, best priority first. Tasks that start a
// computation are held in their constraint's queue until a worker has room; all others go at once
// to where their inputs lie, unless that worker is so busy that fetching elsewhere is faster. Corresponds
// to dask's decide_worker and stimulus_queue_slots_maybe_opened.
import { coreLimits } from "../limits.js";
import { each, has, sizeOf, takeSome } from "./collections.js";
import { dispatch } from "./dispatch.js";
import { pinnedWorker } from "./failed-transfers.js";
import { formerWorker } from "./former-runs.js";
import {
  byPriority,
  type Constraint,
  flag,
  isNative,
  isSet,
  type Processing,
  type Task,
  type TaskGroup,
  type WorkerState,
} from "./model.js";
import { capacityUs, isRunning, loadChanged, openWorker, validWorkers } from "./open-workers.js";
import {
  backlogUs,
  bytesToFetch,
  fetchUs,
  isKnown,
  keepsInputsClose,
  loadUs,
  specBytes,
  specBytesMax,
  transferUs,
} from "./processing.js";
import { dequeue, enqueue, peek } from "./ready-queue.js";
import { hasRoom } from "./resources.js";
import { watchUnserved } from "./restrictions.js";
import { mayHaveSiblings, takeQueued } from "./siblings.js";
import { type EngineState, randomBelow } from "./state.js";
import { enter, recommend } from "./task-states.js";
import { runTransitions } from "./transitions.js";
import { type Turn, wakeBy } from "./turn.js";

/** Places everything that can be placed. */
export function place(turn: Turn): void {
  if (turn.workersChanged) reviveUnrunnable(turn);
  placeReady(turn);
  placeQueued(turn);
  placeNested(turn);
  placeAlone(turn);
}

const neverQueued = flag.actor | flag.unqueueable | flag.loose;

/** Whether a task may wait on the scheduler: holding it back costs nothing. */
function isQueueable(turn: Turn, task: Task): boolean {
  if (isSet(task, neverQueued)) return false;
  if (task.dependencies === null || isSet(task, flag.dataProducer)) return true;
  return isRootish(turn.state, task.group) || mayLoad(turn.state, task);
}

/** Whether a task has to wait here after all, for any worker: this one has no memory for its arguments. */
function overfills(task: Task, worker: WorkerState): boolean {
  if (worker.specBytes < specBytesMax(worker) || isSet(task, neverQueued)) return false;
  return specBytes(task) > coreLimits.lightBytes;
}

function placeReady(turn: Turn): void {
  const state = turn.state;
  while (state.ready.length > 0) {
    const ready = state.ready;
    state.ready = [];
    if (!isSorted(ready)) ready.sort(byPriority);
    for (const task of ready) {
      task.flags &= ~flag.inReady;
      if (task.state === "waiting" && task.waitingOn === 0) placeOne(turn, task);
    }
    runTransitions(turn);
  }
}

// A graph lists its tasks in order already; sorting them again would cost as much as placing.
function isSorted(tasks: readonly Task[]): boolean {
  for (let i = 1; i < tasks.length; i++) {
    if (byPriority(tasks[i - 1] as Task, tasks[i] as Task) > 0) return false;
  }
  return true;
}

function placeOne(turn: Turn, task: Task): void {
  const state = turn.state;
  if (isSet(task, flag.suspect) && !isNative(task)) {
    const { size } = validWorkers(state, task.constraint);
    size === 0 ? noWorker(turn, task) : queueAlone(turn, task);
    return;
  }
  const bound = formerWorker(turn, task) ?? pinnedWorker(state, task);
  if (bound !== null) {
    dispatch(turn, task, bound);
    return;
  }
  if (!isQueueable(turn, task)) {
    const worker = chooseWorker(state, task);
    if (worker === null || !overfills(task, worker)) {
      worker === null ? noWorker(turn, task) : dispatch(turn, task, worker);
      return;
    }
  }
  const { constraint } = task;
  if (constraint.restricted && validWorkers(state, constraint).size === 0) {
    noWorker(turn, task);
    return;
  }
  if (constraint.queue.size === 0 && turn.placementsLeft > 0 && !mayHaveSiblings(state, task)) {
    const worker = openWorker(state, constraint);
    if (worker !== null) {
      turn.placementsLeft -= 1;
      dispatch(turn, task, worker);
      return;
    }
  }
  enter(turn, task, "queued");
  enqueue(constraint.queue, task);
  state.queued.add(constraint);
}

function noWorker(turn: Turn, task: Task): void {
  enter(turn, task, "no-worker");
  task.constraint.unrunnable.set(task, turn.nowMs);
  watchUnserved(turn, task.constraint);
}

/** Hands out queued tasks while there is room, best priority over all constraints first. */
function placeQueued(turn: Turn): void {
  const { state } = turn;
  let candidates = [...state.queued];
  let last: WorkerState | null = null;
  while (candidates.length > 0) {
    const at = candidates.length === 1 ? 0 : bestOf(candidates);
    const constraint = candidates[at] as Constraint;
    if (turn.placementsLeft <= 0) {
      wakeBy(turn, turn.nowMs);
      return;
    }
    const worker: WorkerState | null =
      last !== null && takesMore(turn, last, constraint) ? last : openWorker(state, constraint);
    const task = worker === null ? null : takeQueued(state, constraint.queue, worker);
    if (worker === null || task === null) {
      // All in one look: tasks that each ask for something else are as many constraints.
      candidates = candidates.filter(
        (one) => one !== constraint && openWorker(state, one) !== null,
      );
      continue;
    }
    last = worker;
    turn.placementsLeft -= 1;
    dispatch(turn, task, worker);
    if (constraint.queue.size === 0) candidates.splice(candidates.indexOf(constraint), 1);
  }
}

/**
 * Whether the next task goes where the last one went. While very many wait, a worker gets several
 * short ones at once: telling another one would cost more than they take.
 */
const takesMore = (turn: Turn, worker: WorkerState, constraint: Constraint): boolean =>
  turn.state.settings.workStealing &&
  constraint.queue.size > coreLimits.manyQueued &&
  worker.bucket > 0 &&
  worker.loadUs < coreLimits.togetherMs * 1000 &&
  isShort(peek(constraint.queue)) &&
  hasRoom(worker, constraint) &&
  validWorkers(turn.state, constraint).has(worker);

const isShort = (task: Task | null): boolean =>
  task !== null && loadUs(task) < coreLimits.togetherMs * 1000;

function bestOf(constraints: readonly Constraint[]): number {
  let best = 0;
  let bestTask: Task | null = null;
  for (let i = 0; i < constraints.length; i++) {
    const task = peek((constraints[i] as Constraint).queue);
    if (task === null || (bestTask !== null && byPriority(task, bestTask) >= 0)) continue;
    best = i;
    bestTask = task;
  }
  return best;
}

/**
 * Lets tasks that others wait for pass what a worker has in advance. Those are often parents too, and each
 * that began instead would keep a thread, and wait, until the worker had room.
 */
function placeNested(turn: Turn): void {
  const { crowded, queued } = turn.state;
  if (crowded.size === 0) return;
  for (const constraint of queued) {
    const first = peek(constraint.queue);
    if (first === null || !isSet(first, flag.nested)) continue;
    const valid = validWorkers(turn.state, constraint);
    // The next step begins with others.
    for (const worker of takeSome(crowded, coreLimits.passedPerStep)) {
      crowded.add(worker);
      const isFit = worker.longRunning > 0 && worker.reservedFor === null && valid.has(worker);
      if (isFit) passOn(turn, worker, constraint);
    }
  }
}

/** Gives a worker what it would have room for without those of its tasks that come later. */
function passOn(turn: Turn, worker: WorkerState, constraint: Constraint): void {
  let task = peek(constraint.queue);
  if (task === null) return;
  let roomUs = capacityUs(worker);
  let passed: Task | null = null;
  for (const other of worker.processing) {
    const { longRunning, loadUs } = other.processing as Processing;
    if (longRunning) continue;
    if (byPriority(other, task) < 0) roomUs -= loadUs;
    else if (passed === null || byPriority(other, passed) < 0) passed = other;
    if (roomUs <= 0) return;
  }
  if (passed === null) return;
  while (task !== null && isSet(task, flag.nested) && byPriority(task, passed) < 0) {
    if (roomUs <= 0 || turn.placementsLeft <= 0 || !hasRoom(worker, constraint)) return;
    roomUs -= loadUs(task);
    turn.placementsLeft -= 1;
    dequeue(constraint.queue);
    dispatch(turn, task, worker);
    task = peek(constraint.queue);
  }
}

/** Tasks that nobody could run: some worker came or changed. */
function reviveUnrunnable(turn: Turn): void {
  const state = turn.state;
  for (const constraint of state.constraints.values()) {
    if (constraint.unrunnable.size === 0) continue;
    if (validWorkers(state, constraint).size === 0) continue;
    for (const task of [...constraint.unrunnable.keys()].sort(byPriority)) {
      if (isSet(task, flag.suspect)) recommend(turn, task, "released");
      else if (isQueueable(turn, task)) {
        const worker = openWorker(state, constraint);
        if (worker !== null) dispatch(turn, task, worker);
        else recommend(turn, task, "released");
      } else {
        const worker = chooseWorker(state, task);
        if (worker === null) continue;
        overfills(task, worker) ? recommend(turn, task, "released") : dispatch(turn, task, worker);
      }
    }
  }
  runTransitions(turn);
}

/** A suspect that cannot be isolated gets a worker to itself. */
function queueAlone(turn: Turn, task: Task): void {
  enter(turn, task, "queued");
  task.flags |= flag.alone;
  turn.state.alone.add(task);
}

function placeAlone(turn: Turn): void {
  const state = turn.state;
  if (state.alone.size === 0) return;
  for (const task of [...state.alone].sort(byPriority)) {
    const worker = ownWorker(turn, task);
    if (worker === null) continue;
    worker.reservedFor = task;
    loadChanged(worker);
    // A task that left its slot may wait for this very one.
    if (worker.busySlots === 0) dispatch(turn, task, worker);
  }
}

/** The worker reserved for it already, else an empty one, else the one that is done soonest. */
function ownWorker(turn: Turn, task: Task): WorkerState | null {
  let best: WorkerState | null = null;
  for (const worker of validWorkers(turn.state, task.constraint)) {
    if (worker.reservedFor === task) return worker;
    if (worker.reservedFor !== null) continue;
    if (best === null || worker.occupancyUs < best.occupancyUs) best = worker;
  }
  return best;
}

/**
 * Whether tasks of a group start a computation: many of them, and hardly anything before them.
 * Such tasks are held back on the scheduler, so that what they produce is used before more is.
 */
function isRootish(state: EngineState, group: TaskGroup): boolean {
  if (group.size <= 2 * state.totalThreads || group.dependencies.size >= 5) return false;
  let before = 0;
  for (const one of group.dependencies) before += one.size;
  return before < 5;
}

/**
 * Whether a task may be one of many that make much of little, as those do that read the blocks of a few
 * opened files. Sent all at once, they would fill the workers before any result is used.
 */
function mayLoad(state: EngineState, task: Task): boolean {
  const { size, prefix } = task.group;
  const few = 2 * state.totalThreads;
  if (size <= few || task.waiters === 0) return false;
  if (isKnown(task) && prefix.resultBytes < coreLimits.largeInputBytes) return false;
  let bytes = 0;
  for (const input of each(task.dependencies)) {
    // Each may be copied to every worker, and Python tells no true size of a user's own class.
    if (input.group.size > few) return false;
    bytes += bytesToFetch(input);
    if (input.waiters < coreLimits.handleWaiters || bytes > coreLimits.handleBytes) return false;
  }
  return true;
}

/** The worker for a task, or null if nobody may run it now. */
function chooseWorker(state: EngineState, task: Task): WorkerState | null {
  const valid = validWorkers(state, task.constraint);
  if (valid.size === 0) return null;
  if (isSet(task, flag.actor)) return fewestActors(state, task, valid);
  const holders = holdersAmong(state, task, valid);
  const idle = openWorker(state, task.constraint);
  if (holders.size === 0) return idle ?? cheapest(state, task, sample(state, task.constraint));
  // Fetching may be faster than waiting, and is cheaper than being stolen later.
  if (idle !== null && !keepsInputsClose(task, idle)) holders.add(idle);
  return cheapest(state, task, holders) ?? idle;
}

/** Actors stay where they are: spread them, whatever happens to be idle now. */
function fewestActors(
  state: EngineState,
  task: Task,
  valid: ReadonlySet<WorkerState>,
): WorkerState | null {
  const counts = new Map<WorkerState, number>();
  for (const [actor, home] of state.actors) {
    const worker = actor.processing?.worker ?? home;
    if (worker !== null) counts.set(worker, (counts.get(worker) ?? 0) + 1);
  }
  let fewest = Number.POSITIVE_INFINITY;
  let found = new Set<WorkerState>();
  for (const worker of valid) {
    const count = counts.get(worker) ?? 0;
    if (count > fewest || !isRunning(worker)) continue;
    if (count < fewest) found = new Set();
    fewest = count;
    found.add(worker);
  }
  return cheapest(state, task, found);
}

function holdersAmong(
  state: EngineState,
  task: Task,
  valid: ReadonlySet<WorkerState>,
): Set<WorkerState> {
  const found = new Set<WorkerState>();
  const minorBytes = minorInputBytes(task);
  for (const dependency of each(task.dependencies)) {
    if (bytesToFetch(dependency) < minorBytes) continue;
    const copies = sizeOf(dependency.whoHas);
    if (copies > coreLimits.placeCandidates) {
      // Everybody has it: it says nothing about where to go, but somebody must be compared.
      for (const worker of sample(state, task.constraint)) found.add(worker);
      continue;
    }
    for (const worker of each(dependency.whoHas)) {
      if (isRunning(worker) && valid.has(worker)) found.add(worker);
    }
    if (found.size > coreLimits.placeCandidates * 4) break;
  }
  return found;
}

/**
 * Below which size an input is no reason to go where it is. Else large blocks would go to and fro between
 * busy workers that hold some small factor, whenever one has a little less to do. What many tasks
 * need is fetched once for all of them, and counts as so much smaller.
 */
function minorInputBytes(task: Task): number {
  if (sizeOf(task.dependencies) < 2) return 0;
  let largest = 0;
  for (const input of each(task.dependencies)) {
    largest = Math.max(largest, bytesToFetch(input) / input.waiters);
  }
  return largest < coreLimits.largeInputBytes ? 0 : largest * coreLimits.minorInputShare;
}

function sample(state: EngineState, constraint: Constraint): ReadonlySet<WorkerState> {
  if (constraint.valid.size <= coreLimits.placeCandidates) return constraint.valid;
  const found = new Set<WorkerState>();
  constraint.validList ??= [...constraint.valid];
  const all = constraint.validList;
  for (let i = 0; i < coreLimits.placeCandidates; i++) {
    found.add(all[randomBelow(state, all.length)] as WorkerState);
  }
  return found;
}

function cheapest(
  state: EngineState,
  task: Task,
  workers: ReadonlySet<WorkerState>,
): WorkerState | null {
  const missing = sizeOf(task.dependencies) > 1 ? missingBytes(task, workers) : null;
  let best: WorkerState | null = null;
  let bestUs = Number.POSITIVE_INFINITY;
  for (const worker of workers) {
    if (worker.reservedFor !== null && worker.reservedFor !== task) continue;
    const transfer =
      missing === null
        ? transferUs(state, task, worker)
        : fetchUs(state, missing.get(worker) as number);
    const costUs = backlogUs(worker, task) + transfer;
    const better =
      costUs < bestUs || (costUs === bestUs && best !== null && worker.heldBytes < best.heldBytes);
    if (!better) continue;
    best = worker;
    bestUs = costUs;
  }
  return best;
}

/** Bytes that each worker would have to fetch, with one look at each copy of an input. */
function missingBytes(
  task: Task,
  workers: ReadonlySet<WorkerState>,
): ReadonlyMap<WorkerState, number> {
  let allBytes = 0;
  const found = new Map<WorkerState, number>();
  for (const worker of workers) found.set(worker, 0);
  const holds = (worker: WorkerState, bytes: number): void => {
    const held = found.get(worker);
    if (held !== undefined) found.set(worker, held + bytes);
  };
  for (const input of each(task.dependencies)) {
    const bytes = bytesToFetch(input);
    allBytes += bytes;
    if (sizeOf(input.whoHas) <= workers.size) {
      for (const worker of each(input.whoHas)) holds(worker, bytes);
    } else for (const worker of workers) if (has(input.whoHas, worker)) holds(worker, bytes);
  }
  for (const [worker, held] of found) found.set(worker, allBytes - held);
  return found;
}
