// How many workers the work at hand could use, which of them could go without loss, and the request that
// they do. Nobody is started here. Corresponds to adaptive_target, workers_to_close and retire_workers of
// dask's Scheduler.
import { type ClientToScheduler, keySplit, taskKey } from "@acme/protocol";
import { addTo } from "../engine/collections.js";
import { flag, isSet, type WorkerState } from "../engine/model.js";
import { named } from "../engine/open-workers.js";
import { prefixDurationUs } from "../engine/processing.js";
import type { EngineState } from "../engine/state.js";
import { announce, refuse, reply, type TurnWith, wakeBy } from "../engine/turn.js";
import { beginRetirement } from "../engine/workers.js";
import type { CoreRequest, RequestId } from "../events.js";
import { coreLimits } from "../limits.js";
import { mayPark, type ParkedRetire, type Parking } from "./parked.js";
import type { Shuffles } from "./shuffle-layout.js";
import { isShuffling } from "./shuffle-runs.js";
import { waitingCodes, workerIdentity } from "./status.js";

/** What clients say of work that they send bit by bit, by its name; the oldest word first. */
export type Remaining = Map<
  string,
  { prefix: string; tasks: number; slots: number; untilMs: number }
>;

type Remembered = { shuffles: Shuffles; remaining: Remaining };
type State = EngineState & Remembered;
type Turn = TurnWith<Parking & Remembered>;
type RemainingTasks = Extract<ClientToScheduler, { op: "remaining-tasks" }>;
type RetireWorkers = Extract<CoreRequest, { op: "retire_workers" }>;

export function retireWorkers(turn: Turn, requestId: RequestId, request: RetireWorkers): void {
  if (!mayPark(turn, requestId)) return;
  if (request.workers !== undefined && request.names !== undefined) {
    refuse(turn, requestId, "names and workers are mutually exclusive", "TypeError");
    return;
  }
  if (request.key instanceof Uint8Array) {
    refuse(turn, requestId, pickledKey, "TypeError");
    return;
  }
  const workers = chosen(turn, request).filter((worker) => !holdsActor(worker));
  if (workers.length === 0) {
    reply(turn, requestId, new Map());
    return;
  }
  const parked: ParkedRetire = {
    kind: "retire",
    requestId,
    deadlineMs: turn.nowMs + coreLimits.retireTimeoutMs,
    leaving: new Set(workers),
    retired: new Map(),
  };
  turn.state.parked.set(requestId, parked);
  const close = request.close_workers ?? false;
  const remove = request.remove ?? true;
  const { drain = false, untaken = "stay" } = request;
  const way = { close, remove, drain, untaken, own: false };
  for (const worker of workers) beginRetirement(turn, worker, way);
}

/** A worker has left in good order, or it is lost, or stays. */
export function workerRetired(turn: Turn, worker: WorkerState, inGoodOrder: boolean): void {
  for (const parked of turn.state.parked.values()) {
    if (parked.kind !== "retire" || !parked.leaving.delete(worker)) continue;
    if (inGoodOrder) parked.retired.set(worker.address, workerIdentity(worker));
    if (parked.leaving.size > 0) continue;
    turn.state.parked.delete(parked.requestId);
    const retired = [...parked.retired.keys()];
    announce(turn, ["all"], "retire-workers", { retired });
    reply(turn, parked.requestId, parked.retired);
  }
}

function chosen(turn: Turn, request: RetireWorkers): WorkerState[] {
  const state = turn.state;
  if (request.workers !== undefined) return named(state, request.workers);
  if (request.names !== undefined) return named(state, request.names);
  const { memory_ratio: memoryRatio, n, target, minimum, key } = request;
  const grouping = key instanceof Uint8Array ? undefined : key;
  return workersToClose(state, { memoryRatio, n, target, minimum, key: grouping });
}

/** An actor's state cannot be moved. */
function holdsActor(worker: WorkerState): boolean {
  for (const task of worker.hasWhat) if (isSet(task, flag.actor)) return true;
  return false;
}

/** Workers with the same address, host or name; `job`: that one command started, see jobOf. */
type WorkerGrouping = "address" | "host" | "name" | "job";

export interface TargetOptions {
  /** In how much time what is known of now should be done. */
  targetDurationMs?: number | undefined;
  key?: WorkerGrouping | undefined;
  /** Threads of a worker to come; what is there says it better. */
  nthreads?: number | undefined;
}

/** How many workers there should be. */
export function adaptiveTarget(state: State, options: TargetOptions = {}): number {
  const workers = staying(state);
  const target = Math.max(wantedForWork(state, workers, options), wantedForData(workers));
  if (target >= workers.length) return target;
  return workers.length - workersToClose(state, { key: options.key }).length;
}

/** It holds for a short time only: nobody pays for workers whose client has died or hangs. */
export function noteRemaining(
  { state, nowMs }: Turn,
  { name, tasks, slots }: RemainingTasks,
): void {
  const { remaining } = state;
  remaining.delete(name);
  if (tasks === 0 || remaining.size >= coreLimits.remainingNames) return;
  const untilMs = nowMs + coreLimits.remainingMs;
  remaining.set(name, { prefix: keySplit(taskKey(name)), tasks, slots, untilMs });
}

export function expireRemaining(turn: Turn): void {
  const { remaining } = turn.state;
  if (remaining.size === 0) return;
  for (const [name, { untilMs }] of remaining) {
    if (untilMs > turn.nowMs) {
      wakeBy(turn, untilMs);
      return;
    }
    remaining.delete(name);
  }
}

/** Why dask's way of grouping workers is not taken. */
export const pickledKey =
  "key is a pickled Python function, which would have to run inside the scheduler, and this one " +
  'runs no Python. Name the grouping instead: key="host", "name" or "job".';

export interface CloseOptions {
  /** Those that stay have room for so many times the data; default 2 unless `n` or `target`. */
  memoryRatio?: number | undefined;
  /** So many workers go, busy or not, ... */
  n?: number | undefined;
  /** ... or as many as are more than this. */
  target?: number | undefined;
  /** So many stay in any case. */
  minimum?: number | undefined;
  key?: WorkerGrouping | undefined;
}

/** Workers that can go, in groups that go as a whole; the first ones are missed least. */
export function workersToClose(state: State, options: CloseOptions = {}): WorkerState[] {
  const workers = staying(state);
  const going = Math.max(0, options.n ?? 0);
  const { target: least = workers.length - going, minimum = 0 } = options;
  const isCounted = options.n !== undefined || options.target !== undefined;
  const { memoryRatio = isCounted ? null : 2 } = options;
  if (!isCounted && workers.every(({ processing }) => processing.size > 0)) return [];
  const groups = groupsOf(workers, options.key ?? "address").filter(
    (group) => !group.workers.some((worker) => isShuffling(state, worker)),
  );
  const heldBytes = sum(workers, (worker) => worker.heldBytes);
  const room = new Room(workers);
  const closing: WorkerState[] = [];
  for (const group of groups) {
    if (!isCounted && group.isBusy) break;
    const left = workers.length - closing.length - group.workers.length;
    if (left < minimum) break;
    room.leave(group.workers);
    const hasRoom = memoryRatio !== null && room.has(memoryRatio * heldBytes);
    if (!hasRoom && !(isCounted && left >= least)) break;
    closing.push(...group.workers);
  }
  return closing;
}

/** Whoever leaves already is neither counted nor chosen. */
const staying = ({ workers, retiring }: State): WorkerState[] =>
  [...workers.values()].filter((worker) => !worker.leaving && !retiring.has(worker));

function wantedForWork(
  state: State,
  workers: readonly WorkerState[],
  { targetDurationMs = coreLimits.adaptiveTargetMs, nthreads }: TargetOptions,
): number {
  const { tasks: waiting, workUs } = waitingWork(state);
  const occupancyUs = sum(workers, (worker) => worker.occupancyUs);
  const running = sum(workers, ({ processing }) => processing.size);
  const threadsForTime = Math.ceil((occupancyUs + workUs) / (targetDurationMs * 1000));
  // A few long tasks have no use for many threads.
  const threadsForKnown = Math.min(threadsForTime, waiting + running);
  // No sum: what clients tell of includes tasks that are here.
  const threads = Math.max(threadsForKnown, threadsForRemaining(state, targetDurationMs));
  const threadsEach =
    workers.length === 0 ? (nthreads ?? 1) : sum(workers, (one) => one.nthreads) / workers.length;
  const wanted = Math.ceil(threads / Math.max(1, threadsEach));
  return waiting > 0 && workers.length === 0 ? Math.max(1, wanted) : wanted;
}

function threadsForRemaining({ remaining, prefixes }: State, targetDurationMs: number): number {
  let threads = 0;
  for (const { prefix, tasks, slots } of remaining.values()) {
    const known = prefixes.get(prefix);
    const workUs = known === undefined ? 0 : tasks * prefixDurationUs(known);
    if (workUs > 0) threads += Math.min(slots, workUs / (targetDurationMs * 1000));
  }
  return threads;
}

/** Of tasks that nobody has yet: from counts that are kept, so that no task is looked at. */
function waitingWork(state: State): { tasks: number; workUs: number } {
  let tasks = 0;
  let workUs = 0;
  for (const prefix of state.prefixes.values()) {
    const count = sum(waitingCodes, (code) => prefix.states[code] as number);
    if (count === 0) continue;
    tasks += count;
    workUs += count * prefixDurationUs(prefix);
  }
  return { tasks, workUs };
}

/** Twice as many as there are when their memory is filling up. */
function wantedForData(workers: readonly WorkerState[]): number {
  const heldBytes = sum(workers, (worker) => worker.heldBytes);
  const isFull = !new Room(workers).has(heldBytes / coreLimits.adaptiveMemoryShare);
  return isFull ? 2 * workers.length : 0;
}

interface Group {
  readonly workers: readonly WorkerState[];
  readonly isBusy: boolean;
  /** Seconds until it could be gone: its work, and moving what it holds. */
  readonly costS: number;
}

/** Those that are missed least come first. */
function groupsOf(workers: readonly WorkerState[], key: WorkerGrouping): Group[] {
  const members = new Map<string, WorkerState[]>();
  for (const worker of workers) addTo(members, groupName(worker, key), worker);
  const groups: Group[] = [];
  for (const group of members.values()) {
    // What has seceded may have started the very work that others are needed for.
    if (group.some(({ longRunning }) => longRunning > 0)) continue;
    groups.push({
      workers: group,
      isBusy: group.some(({ processing }) => processing.size > 0),
      costS: sum(group, ({ occupancyUs, heldBytes }) => occupancyUs / 1e6 + heldBytes / 1e8),
    });
  }
  return groups.sort((a, b) => Number(a.isBusy) - Number(b.isBusy) || a.costS - b.costS);
}

function groupName(worker: WorkerState, key: WorkerGrouping): string {
  return key === "job" ? jobOf(String(worker.name)) : String(worker[key]);
}

/** Workers that one command started share its name, each with a number behind it. */
const jobOf = (name: string): string => name.replace(/-\d+$/, "");

/** What workers may hold in all; one without a limit has room for anything. */
class Room {
  #limitBytes = 0;
  #unlimited = 0;

  constructor(workers: readonly WorkerState[]) {
    this.#count(workers, 1);
  }

  leave(workers: readonly WorkerState[]): void {
    this.#count(workers, -1);
  }

  has(bytes: number): boolean {
    return this.#unlimited > 0 || this.#limitBytes >= bytes;
  }

  #count(workers: readonly WorkerState[], by: 1 | -1): void {
    for (const { memoryLimitBytes } of workers) {
      if (memoryLimitBytes === null || memoryLimitBytes === 0) this.#unlimited += by;
      else this.#limitBytes += by * memoryLimitBytes;
    }
  }
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
