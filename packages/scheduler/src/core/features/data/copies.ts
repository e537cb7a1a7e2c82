// Implements `replicate` and `rebalance`, with Dask's algorithms and thresholds. `replicate` copies each
// value in a tree, where every copy is a source for the next round. `rebalance` evens out memory use,
// starting with the workers farthest from the mean. Both work in rounds of RPCs, and start a round when the
// previous one is answered.
//
// A request is "parked" (../parked.ts) until its last round ends, and `onCopyAnswered` handles each worker's reply.
// In order: the RPCs that both use, `replicate`, `rebalance`, and the planning of its moves (`planMoves`).

import { type TaskKey, taskKey, type WireKey, type WorkerAddress, wireKey } from "@acme/protocol";
import { addTo, orElse } from "@acme/runtime/values";
import { has, heapPop, heapPush, itemsOf, PriorityHeap, sizeOf } from "../../engine/collections.js";
import type { Task, WorkerState } from "../../engine/model.js";
import { addReplica, isOriginal, removeReplica } from "../../engine/replicas.js";
import { type EngineState, randomBelow } from "../../engine/state.js";
import { runTransitions } from "../../engine/transitions.js";
import {
  newStimulusId,
  publishEvent,
  rejectRequest,
  reply,
  type TurnWith,
} from "../../engine/turn.js";
import { isRunning, resolveWorkers } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { CallAnswer } from "../../outbox.js";
import {
  type CopyCall,
  callForParked,
  type Move,
  mayPark,
  type ParkedCopies,
  type ParkedState,
  type RebalanceJob,
  type ReplicateJob,
} from "../parked.js";
import { optimisticBytes } from "./memory.js";

type Turn = TurnWith<ParkedState>;

const timeoutMs = coreLimits.copyTimeoutMs;

/** Registers a copy job as a pending ("parked") request, for the caller to start. Returns null if it is rejected. */
function parkCopies(turn: Turn, requestId: number, job: ParkedCopies["job"]): ParkedCopies | null {
  if (!mayPark(turn, requestId)) return null;
  const deadlineMs = turn.nowMs + coreLimits.timeoutMaxMs;
  const parked: ParkedCopies = { kind: "copies", requestId, deadlineMs, calls: new Map(), job };
  turn.state.parked.set(requestId, parked);
  return parked;
}

/** Asks a worker to fetch values from the workers that hold them. */
function callForCopies(
  turn: Turn,
  parked: ParkedCopies,
  to: WorkerState,
  tasks: readonly Task[],
): void {
  const who_has = new Map<WireKey, string[]>();
  for (const task of tasks) {
    who_has.set(
      task.wire,
      Array.from(itemsOf(task.whoHas), (one) => one.address),
    );
  }
  const request = { op: "gather", who_has };
  const callId = callForParked(turn, parked, { address: to.address, request, timeoutMs });
  const keys = tasks.map(({ key }) => key);
  parked.calls.set(callId, { type: "copy", worker: to.address, keys });
}

/** Asks a worker to drop replicas. They are unregistered first, so that no task relies on them. */
function callToDrop(
  turn: Turn,
  parked: ParkedCopies,
  from: WorkerState,
  tasks: readonly Task[],
): void {
  const droppable = tasks.filter((task) => sizeOf(task.whoHas) > 1 && has(task.whoHas, from));
  if (droppable.length === 0) return;
  for (const task of droppable) removeReplica(turn, task, from);
  const keys = droppable.map(({ key }) => key);
  const stimulus_id = newStimulusId(turn, "delete-data");
  const request = { op: "free_keys", keys: keys.map(wireKey), stimulus_id };
  const callId = callForParked(turn, parked, { address: from.address, request, timeoutMs });
  parked.calls.set(callId, { type: "drop", worker: from.address, keys });
}

/** Registers the replicas that a worker fetched, and returns the keys that it could not fetch. */
function recordCopies(turn: Turn, copyCall: CopyCall, answer: CallAnswer): Set<string> {
  if (copyCall.type === "drop") return new Set();
  const failed = failedKeys(copyCall, answer);
  const worker = turn.state.workers.get(copyCall.worker);
  if (worker === undefined) return new Set(copyCall.keys);
  for (const key of copyCall.keys) {
    const task = turn.state.tasks.get(key);
    if (!failed.has(key) && task?.state === "memory") addReplica(turn, task, worker);
  }
  return failed;
}

function failedKeys(copyCall: CopyCall, answer: CallAnswer): Set<string> {
  const allKeys = new Set<string>(copyCall.keys);
  if (!("reply" in answer)) return allKeys;
  const status = readField(answer.reply, "status");
  if (status === "OK") return new Set();
  const keys = readField(answer.reply, "keys");
  if (status !== "partial-fail" || !(Array.isArray(keys) || keys instanceof Set)) return allKeys;
  const failed = new Set<string>();
  for (const key of keys as Iterable<unknown>) {
    const parsedKey = parseKey(key);
    if (parsedKey === null) return allKeys;
    failed.add(parsedKey);
  }
  return failed;
}

/** Converts a key from a worker's unvalidated reply. Returns null if it is not a valid key. */
function parseKey(value: unknown): string | null {
  return orElse(() => taskKey(value as WireKey), null);
}

function readField(reply: unknown, name: string): unknown {
  if (reply instanceof Map) return reply.get(name);
  return typeof reply === "object" && reply !== null
    ? (reply as Record<string, unknown>)[name]
    : undefined;
}

/** Returns the tasks for these keys. If any is not in memory, replies "partial-fail" and returns null. */
function tasksInMemory(turn: Turn, requestId: RequestId, keys: readonly WireKey[]): Task[] | null {
  const tasks = new Set<Task>();
  const missing: WireKey[] = [];
  for (const key of keys) {
    const task = turn.state.tasks.get(taskKey(key));
    if (task === undefined || task.whoHas === null) missing.push(key);
    else tasks.add(task);
  }
  if (missing.length === 0) return [...tasks];
  reply(turn, requestId, { status: "partial-fail", keys: missing });
  return null;
}

type Replicate = Extract<CoreRequest, { op: "replicate" }>;

export function replicate(turn: Turn, requestId: RequestId, request: Replicate): void {
  const { state } = turn;
  newStimulusId(turn, "replicate");
  const candidates =
    request.workers === undefined ? state.workers.values() : resolveWorkers(state, request.workers);
  const workers = [...candidates].filter(isRunning);
  const replicaCount = Math.min(request.n ?? workers.length, workers.length);
  const branching = request.branching_factor ?? 2;
  if (replicaCount <= 0 || branching <= 0) {
    const problem = branching <= 0 ? "branching_factor must be positive" : noDeleteError;
    rejectRequest(turn, requestId, problem, "ValueError");
    return;
  }
  const tasks = tasksInMemory(turn, requestId, request.keys);
  if (tasks === null) return;
  const job: ReplicateJob = {
    type: "replicate",
    keys: new Set(tasks.map(({ key }) => key)),
    workers: workers.map(({ address }) => address),
    copies: replicaCount,
    branching,
    roundsLeft: coreLimits.replicateRounds,
    untranslatable: new Set(),
  };
  const parked = parkCopies(turn, requestId, job);
  if (parked === null) return;
  if (request.delete !== false) dropExtraReplicas(turn, parked, job, tasks);
  if (parked.calls.size === 0) advanceReplicate(turn, parked, job);
}

const noDeleteError = "Can not use replicate to delete data";

function dropExtraReplicas(
  turn: Turn,
  parked: ParkedCopies,
  job: ReplicateJob,
  tasks: readonly Task[],
): void {
  const dropsByWorker = new Map<WorkerState, Task[]>();
  for (const task of tasks) {
    const holders = eligibleWorkers(turn.state, job, task).filter((one) => has(task.whoHas, one));
    const isConvertedCopy = (one: WorkerState) => !isOriginal(task, one);
    const surplus = holders.length - job.copies;
    for (const worker of sample(turn.state, holders, surplus, isConvertedCopy)) {
      addTo(dropsByWorker, worker, task);
    }
  }
  for (const [worker, surplus] of dropsByWorker) callToDrop(turn, parked, worker, surplus);
}

/** Requests the next round of copies, or replies if none are missing or no rounds are left. */
function advanceReplicate(turn: Turn, parked: ParkedCopies, job: ReplicateJob): void {
  const { state } = turn;
  const tasksByRecipient = new Map<WorkerState, Task[]>();
  for (const key of job.keys) {
    const task = state.tasks.get(key);
    if (task === undefined || task.whoHas === null) {
      job.keys.delete(key);
      continue;
    }
    const workers = eligibleWorkers(state, job, task);
    const nonHolders = workers.filter((one) => !has(task.whoHas, one));
    const holderCount = workers.length - nonHolders.length;
    const missingCount = Math.min(job.copies, workers.length) - holderCount;
    if (missingCount <= 0) job.keys.delete(key);
    const maxNewCopies = sizeOf(task.whoHas) * job.branching;
    const count = Math.min(missingCount, maxNewCopies);
    const langs = holderLangs(task);
    const isNativeHolder = (one: WorkerState) => langs.has(one.lang) && isOriginal(task, one);
    for (const to of sample(state, nonHolders, count, isNativeHolder))
      addTo(tasksByRecipient, to, task);
  }
  if (tasksByRecipient.size > 0 && job.roundsLeft > 0) {
    job.roundsLeft -= 1;
    for (const [worker, tasks] of tasksByRecipient) callForCopies(turn, parked, worker, tasks);
    return;
  }
  state.parked.delete(parked.requestId);
  publishEvent(turn, ["all"], "replicate", {
    workers: job.workers,
    "branching-factor": job.branching,
  });
  if (tasksByRecipient.size === 0) reply(turn, parked.requestId, null);
  else rejectRequest(turn, parked.requestId, copyFailureText(job.keys), "RuntimeError");
}

const copyFailureText = (keys: ReadonlySet<TaskKey>): string =>
  `${keys.size} values could not be copied as often as wanted: their holders or the workers that ` +
  "were to take them did not answer. See their logs, and try again.";

/** Records a failed copy. A worker of another language may be unable to represent the value. */
function recordFailedCopy(turn: Turn, job: ReplicateJob, key: TaskKey, address: string): void {
  const task = turn.state.tasks.get(key);
  const worker = turn.state.workers.get(address as WorkerAddress);
  if (task === undefined || worker === undefined) return;
  if (!holderLangs(task).has(worker.lang)) job.untranslatable.add(key);
}

const holderLangs = (task: Task): Set<string> =>
  new Set(Array.from(itemsOf(task.whoHas), ({ lang }) => lang));

/** Workers that may hold the value. */
function eligibleWorkers(state: EngineState, job: ReplicateJob, task: Task): WorkerState[] {
  const langs = holderLangs(task);
  const allowsAnyLang = !job.untranslatable.has(task.key);
  return job.workers.flatMap((address) => {
    const worker = state.workers.get(address);
    if (worker === undefined || !isRunning(worker)) return [];
    return allowsAnyLang || langs.has(worker.lang) ? [worker] : [];
  });
}

/** Picks `count` items at random, preferring those that satisfy `isPreferred`. */
function sample<T>(
  state: EngineState,
  items: readonly T[],
  count: number,
  isPreferred: (item: T) => boolean,
): T[] {
  const chosen: T[] = [];
  for (const pool of [items.filter(isPreferred), items.filter((item) => !isPreferred(item))]) {
    while (chosen.length < count && pool.length > 0) {
      chosen.push(...pool.splice(randomBelow(state, pool.length), 1));
    }
  }
  return chosen;
}

/** Handles a worker's reply in a replicate or rebalance job. */
export function onCopyAnswered(
  turn: Turn,
  parked: ParkedCopies,
  callId: number,
  answer: CallAnswer,
): void {
  const copyCall = parked.calls.get(callId);
  if (copyCall === undefined) return;
  parked.calls.delete(callId);
  const failed = recordCopies(turn, copyCall, answer);
  const { job } = parked;
  for (const key of failed) {
    if (job.type === "rebalance") job.failed.add(key);
    else recordFailedCopy(turn, job, key as TaskKey, copyCall.worker);
  }
  runTransitions(turn);
  if (parked.calls.size > 0) return;
  if (job.type === "rebalance") advanceRebalance(turn, parked, job);
  else advanceReplicate(turn, parked, job);
}

type Rebalance = Extract<CoreRequest, { op: "rebalance" }>;

const ok = { status: "OK" } as const;

export function rebalance(turn: Turn, requestId: RequestId, request: Rebalance): void {
  const { state } = turn;
  newStimulusId(turn, "rebalance");
  let movableTasks: Set<Task> | null = null;
  if (request.keys !== undefined) {
    const tasks = tasksInMemory(turn, requestId, request.keys);
    if (tasks === null) return;
    movableTasks = new Set(tasks);
  }
  const moves = movableTasks?.size === 0 ? [] : planRebalance(state, request.workers, movableTasks);
  if (moves.length === 0) {
    reply(turn, requestId, ok);
    return;
  }
  const job: RebalanceJob = {
    type: "rebalance",
    moves,
    failed: new Set(),
    isNamed: request.keys !== undefined,
    isDropping: false,
  };
  const parked = parkCopies(turn, requestId, job);
  if (parked === null) return;
  const perRecipient = new Map<WorkerState, Task[]>();
  for (const { task, to } of moves) addTo(perRecipient, to, task);
  for (const [to, tasks] of perRecipient) callForCopies(turn, parked, to, tasks);
}

/** Plans the moves, separately for acme workers and Python workers. */
function planRebalance(
  state: EngineState,
  workers: readonly string[] | undefined,
  movableTasks: ReadonlySet<Task> | null,
): Move[] {
  const candidates =
    workers === undefined ? [...state.workers.values()] : resolveWorkers(state, workers);
  const kinds = [
    candidates.filter(({ acme }) => acme > 0),
    candidates.filter(({ acme }) => acme === 0),
  ];
  return kinds.flatMap((kind) => (kind.length === 0 ? [] : planMoves(kind, movableTasks)));
}

/** Advances a rebalance after a round: first drops the originals of copied values, then replies. */
function advanceRebalance(turn: Turn, parked: ParkedCopies, job: RebalanceJob): void {
  const { state } = turn;
  if (!job.isDropping) {
    job.isDropping = true;
    const perSender = new Map<WorkerState, Task[]>();
    for (const { task, from, to } of job.moves) {
      const hasArrived = !job.failed.has(task.key) && to.hasWhat.has(task);
      if (hasArrived) addTo(perSender, from, task);
    }
    for (const [from, tasks] of perSender) callToDrop(turn, parked, from, tasks);
    if (parked.calls.size > 0) return;
  }
  state.parked.delete(parked.requestId);
  publishEvent(turn, ["all"], "rebalance", { moved_keys: job.moves.length });
  const keys = Array.from(job.failed, (key) => wireKey(key as TaskKey));
  const isReported = job.isNamed && keys.length > 0;
  reply(turn, parked.requestId, isReported ? { status: "partial-fail", keys } : ok);
}

interface Imbalance {
  worker: WorkerState;
  /** The worker's distance from the mean memory use. */
  imbalanceBytes: number;
  /** The bytes to move before the worker is close enough to the mean. */
  leastBytes: number;
}

interface Sender extends Imbalance {
  tasks: Iterator<Task>;
}

/**
 * Plans moves from workers above the mean memory use to workers below it.
 *
 * @param workers - the possible senders and recipients; must not be empty
 * @param movableTasks - the tasks that may move, or null for all
 */
function planMoves(
  workers: readonly WorkerState[],
  movableTasks: ReadonlySet<Task> | null,
): Move[] {
  const { senders, recipients } = sendersAndRecipients(workers);
  const moves: Move[] = [];
  // Both heaps yield the worker farthest from the mean first.
  while (senders.items.length > 0 && recipients.items.length > 0) {
    const sender = heapPop(senders);
    const move = nextMove(sender, recipients, movableTasks);
    if (move === null) continue;
    moves.push(move);
    const bytes = movedBytes(move.task);
    sender.imbalanceBytes -= bytes;
    sender.leastBytes -= bytes;
    if (sender.leastBytes > 0) heapPush(senders, -sender.imbalanceBytes, sender);
  }
  return moves;
}

/** Returns a move for the sender's next value that some recipient can take, or null if none is left. */
function nextMove(
  sender: Sender,
  recipients: PriorityHeap<Imbalance>,
  movableTasks: ReadonlySet<Task> | null,
): Move | null {
  for (let next = sender.tasks.next(); !next.done; next = sender.tasks.next()) {
    const task = next.value;
    // Skip a value whose removal would put the sender below the mean.
    if (movableTasks?.has(task) === false || movedBytes(task) > sender.imbalanceBytes) continue;
    const to = takeRecipient(recipients, task);
    if (to !== null) return { task, from: sender.worker, to };
  }
  return null;
}

function takeRecipient(recipients: PriorityHeap<Imbalance>, task: Task): WorkerState | null {
  const bytes = movedBytes(task);
  const skipped: Imbalance[] = [];
  let selected: Imbalance | null = null;
  while (selected === null && recipients.items.length > 0) {
    if (bytes > (recipients.items[0] as Imbalance).imbalanceBytes) break;
    const recipient = heapPop(recipients);
    if (recipient.worker.hasWhat.has(task)) skipped.push(recipient);
    else selected = recipient;
  }
  for (const recipient of skipped) heapPush(recipients, -recipient.imbalanceBytes, recipient);
  if (selected === null) return null;
  selected.imbalanceBytes -= bytes;
  selected.leastBytes -= bytes;
  if (selected.leastBytes > 0) heapPush(recipients, -selected.imbalanceBytes, selected);
  return selected.worker;
}

function sendersAndRecipients(workers: readonly WorkerState[]) {
  const senders = new PriorityHeap<Sender>();
  const recipients = new PriorityHeap<Imbalance>();
  const memory = new Map(workers.map((worker) => [worker, optimisticBytes(worker)]));
  let totalBytes = 0;
  for (const bytes of memory.values()) totalBytes += bytes;
  const mean = Math.floor(totalBytes / workers.length);
  const { rebalanceHalfGap, rebalanceSenderMin, rebalanceRecipientMax } = coreLimits;
  for (const [worker, bytes] of memory) {
    const limit = worker.memoryLimitBytes ?? 0;
    const halfGap = Math.floor(rebalanceHalfGap * limit);
    const maxBytes = limit === 0 ? Number.POSITIVE_INFINITY : rebalanceRecipientMax * limit;
    const isAboveMean = bytes >= mean + halfGap && bytes >= rebalanceSenderMin * limit;
    if (worker.hasWhat.size > 0 && isAboveMean) {
      const tasks = worker.hasWhat.values();
      const imbalanceBytes = bytes - mean;
      heapPush(senders, -imbalanceBytes, {
        worker,
        imbalanceBytes,
        leastBytes: imbalanceBytes - halfGap,
        tasks,
      });
    } else if (bytes < mean - halfGap && bytes < maxBytes) {
      const imbalanceBytes = mean - bytes;
      heapPush(recipients, -imbalanceBytes, {
        worker,
        imbalanceBytes,
        leastBytes: imbalanceBytes - halfGap,
      });
    }
  }
  return { senders, recipients };
}

const movedBytes = (task: Task): number => Math.max(0, task.nbytes);
