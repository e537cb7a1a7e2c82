// State and helpers shared by Dask's scheduler extensions (variables, queues, events, locks and datasets):
// names, stored values, size limits and waiting requests. Each extension decides what its requests wait
// for, and how they time out.
//
// In order: the state (`Extensions`), wait queues and timeouts (`park`, `unpark`, `nextOverdue`), stored values and
// their limits, names, and consistency checks. Despite its name, `park` is unrelated to parked.ts.
import {
  assert,
  type ClientId,
  type ExtensionRequest,
  ownKey,
  Pickled,
  Serialized,
  type TaskKey,
  taskKey,
  WholeFloat,
  type WireKey,
  wireKey,
} from "@acme/protocol";
import { heapPop, heapPush, PriorityHeap } from "../engine/collections.js";
import type { EngineState } from "../engine/state.js";
import { rejectRequest, type TurnWith, wakeBy } from "../engine/turn.js";
import type { RequestId } from "../events.js";
import { coreLimits } from "../limits.js";

type Turn = TurnWith<{ extensions: Extensions }>;

/** A name in canonical form. In Python, names need not be strings. */
export type Name = TaskKey;

/** An extension request, which may have to wait for its reply. */
export interface PendingRequest {
  requestId: RequestId;
  /** Infinity if the request waits for as long as its connection is open. */
  deadlineMs: number;
  request: ExtensionRequest;
  /** The items that a `queue_get` has collected so far, or that a `queue_put` will add. */
  taken: StoredItem[];
}

export interface PendingRequestOf<O extends ExtensionRequest["op"]> extends PendingRequest {
  request: Extract<ExtensionRequest, { op: O }>;
}

/** A stored value: either the key of a future, or plain data. */
export interface StoredItem {
  key: TaskKey | null;
  value: unknown;
  /** The estimated size, which counts towards the total limit. */
  bytes: number;
}

export interface Variable {
  stored: StoredItem | null;
  getters: Set<RequestId>;
  /** Tokens, by key, for futures that clients have read but not yet confirmed. */
  unconfirmedReads: Map<TaskKey, Map<string, ClientId | null>>;
}

export interface Queue {
  maxsize: number;
  /** The number of clients that have the queue open. */
  users: number;
  /** Items before `head` have already been removed. */
  items: StoredItem[];
  head: number;
  getters: Set<RequestId>;
  putters: Set<RequestId>;
}

export interface EventState {
  isSet: boolean;
  waiters: Set<RequestId>;
}

export interface Semaphore {
  /** Null if the semaphore is not registered, and only known from an earlier scheduler's leases. */
  maxLeases: number | null;
  /** Null if leases never expire. */
  leaseTimeoutMs: number | null;
  /** When each lease was last refreshed. */
  leases: Map<string, number>;
  /** The number of leases that clients may still hold from an earlier scheduler. */
  reserved: number;
  waiters: Set<RequestId>;
}

export const usedLeases = ({ leases, reserved }: Semaphore): number => leases.size + reserved;

/** The locks that one MultiLock holds or is waiting for. */
export interface LockHolder {
  locks: Set<Name>;
  /** The number of locks that it still needs. */
  locksNeeded: number;
  requestId: RequestId | null;
}

interface Dataset {
  keys: TaskKey[];
  data: Serialized | Pickled;
}

/** The state of all extensions. `flags` holds Dask's events, and `tokens` numbers the reads of variables. */
export class Extensions {
  /** All waiting requests. `deadlines` orders them by timeout, and may have stale entries. */
  waiting: Map<RequestId, PendingRequest> = new Map();
  deadlines = new PriorityHeap<RequestId>();
  /** Requests that wait for a task to become known. */
  awaitingKey: Set<RequestId> = new Set();
  variables: Map<Name, Variable> = new Map();
  tokens = 0;
  queues: Map<Name, Queue> = new Map();
  /** Reference counts of keys per queue, including items that were dequeued but not confirmed. */
  queueRefs: Map<Name, Map<TaskKey, number>> = new Map();
  flags: Map<Name, EventState> = new Map();
  semaphores: Map<Name, Semaphore> = new Map();
  /** Semaphores with leases that may expire. */
  leased: Set<Semaphore> = new Set();
  nextLeaseCheckMs = 0;
  /** The longest lease timeout among the evicted locks. Undefined if none was evicted. */
  forgottenLeaseMs: number | undefined;
  /** The holder ids queued for each lock. The first holds the lock. */
  locks: Map<Name, string[]> = new Map();
  lockHolders: Map<string, LockHolder> = new Map();
  datasets: Map<Name, Dataset> = new Map();
  /** Flush markers (see coordination/datasets.ts) that arrived on a client's stream before their request. */
  flushed: Map<string, ClientId> = new Map();
  /** Requests that wait for their flush marker. */
  flushing: Map<string, RequestId> = new Map();
  /** Task metadata collectors, each with its sequence number (from 1), oldest first. */
  collectors: Map<string, number> = new Map();
  /** The bytes stored in variables, queues and datasets. */
  storedBytes = 0;
  /** The number of items in queues, including those of blocked puts. */
  queuedItems = 0;
}

/** The deadline heap is rebuilt when it has more than `2 * waiting.size + maxStaleEntries` entries. */
const maxStaleEntries = 1_000;

export function toPendingRequest(
  turn: Turn,
  requestId: RequestId,
  request: ExtensionRequest,
): PendingRequest {
  const seconds = "timeout" in request ? request.timeout : undefined;
  const deadlineMs = turn.nowMs + (seconds ?? Number.POSITIVE_INFINITY) * 1000;
  return { requestId, deadlineMs, request, taken: [] };
}

/** Adds a request to a wait queue. Rejects it and returns false if too many are already waiting. */
export function park(turn: Turn, pending: PendingRequest, waitQueue: Set<RequestId>): boolean {
  const { extensions } = turn.state;
  if (extensions.waiting.size >= coreLimits.extensionWaiting) {
    const text = `${extensions.waiting.size} requests are waiting already; try again later`;
    rejectRequest(turn, pending.requestId, text, "RuntimeError");
    return false;
  }
  extensions.waiting.set(pending.requestId, pending);
  waitQueue.add(pending.requestId);
  scheduleTimeout(turn, pending);
  return true;
}

/** Schedules the timeout of a waiting request. */
export function scheduleTimeout(turn: Turn, { requestId, deadlineMs }: PendingRequest): void {
  if (deadlineMs === Number.POSITIVE_INFINITY) return;
  const { extensions } = turn.state;
  if (extensions.deadlines.items.length > 2 * extensions.waiting.size + maxStaleEntries) {
    clearStale(extensions);
  }
  heapPush(extensions.deadlines, deadlineMs, requestId);
  if (deadlineMs > turn.nowMs) wakeBy(turn, deadlineMs);
}

function clearStale(extensions: Extensions): void {
  extensions.deadlines = new PriorityHeap();
  for (const { requestId, deadlineMs } of extensions.waiting.values()) {
    if (deadlineMs < Number.POSITIVE_INFINITY) {
      heapPush(extensions.deadlines, deadlineMs, requestId);
    }
  }
}

/** Rejects a request with a TimeoutError, which has no message, as in Dask. */
export function rejectTimedOut(turn: Turn, { requestId }: PendingRequest): void {
  rejectRequest(turn, requestId, "", "TimeoutError");
}

/** Removes a request from its wait queue and returns it, or undefined if it is no longer waiting. */
export function unpark(
  turn: Turn,
  requestId: RequestId,
  waitQueue: Set<RequestId>,
): PendingRequest | undefined {
  const { waiting } = turn.state.extensions;
  const pending = waiting.get(requestId);
  waiting.delete(requestId);
  waitQueue.delete(requestId);
  return pending;
}

/** Removes and returns the oldest request in a wait queue. */
export function takeNextWaiter(turn: Turn, waitQueue: Set<RequestId>): PendingRequest | undefined {
  for (const requestId of waitQueue) {
    const pending = unpark(turn, requestId, waitQueue);
    if (pending !== undefined) return pending;
  }
  return undefined;
}

/** Returns the next timed-out request, if any, without removing it from its wait queue. */
export function nextOverdue(turn: Turn): PendingRequest | undefined {
  const { deadlines, waiting } = turn.state.extensions;
  while (deadlines.items.length > 0) {
    const atMs = deadlines.orders[0] as number;
    if (atMs > turn.nowMs) {
      wakeBy(turn, atMs);
      return undefined;
    }
    const pending = waiting.get(heapPop(deadlines));
    if (pending !== undefined && pending.deadlineMs <= turn.nowMs) return pending;
  }
  return undefined;
}

/** The estimated size of an empty value. */
const baseBytes = 32;

/** Converts a request's future or data to a stored value. */
export function toStoredItem(
  request: { key?: unknown; data?: unknown },
  key: TaskKey | null,
): StoredItem {
  if (key !== null) return { key, value: null, bytes: baseBytes + key.length };
  const value = request.data ?? null;
  return { key: null, value, bytes: estimateBytes(value) };
}

/** Estimates a value's size. Recursion is safe, because the protocol limits nesting depth. */
export function estimateBytes(value: unknown): number {
  if (typeof value === "string") return baseBytes + value.length;
  if (typeof value !== "object" || value === null || value instanceof WholeFloat) return 8;
  if (value instanceof Uint8Array) return baseBytes + value.byteLength;
  if (value instanceof Serialized || value instanceof Pickled) return baseBytes + value.nbytes;
  let bytes = baseBytes;
  for (const part of value instanceof Map ? [value.keys(), value.values()] : [value]) {
    for (const one of part as Iterable<unknown>) bytes += estimateBytes(one);
  }
  return bytes;
}

/** Returns Dask's record for a value, including the task's state for a future. */
export function toDaskRecord(turn: Turn, { key, value }: StoredItem): Record<string, unknown> {
  if (key === null) return { type: "msgpack", value };
  const task = turn.state.tasks.get(key);
  const record = { type: "Future", value: wireKey(key), state: task?.state ?? "lost" };
  if (task?.state !== "erred") return record;
  const error = (task.extras?.blame ?? task).extras;
  return { ...record, exception: error?.exception ?? null, traceback: error?.traceback ?? null };
}

/** Whether there is room for one more name; if not, the request is refused. */
export function hasRoomForName(turn: Turn, pending: PendingRequest): boolean {
  const { extensions } = turn.state;
  if (countNames(extensions) >= coreLimits.extensionNames) evictIdleLocks(extensions);
  const nameCount = countNames(extensions);
  if (nameCount < coreLimits.extensionNames) return true;
  const text = `there are ${nameCount} variables, queues, events, locks and datasets: delete some`;
  rejectRequest(turn, pending.requestId, text, "RuntimeError");
  return false;
}

function countNames(extensions: Extensions): number {
  const { variables, queues, flags, semaphores, locks, datasets, collectors } = extensions;
  const all = [variables, queues, flags, semaphores, locks, datasets, collectors];
  return all.reduce((sum, { size }) => sum + size, 0);
}

/** Evicts idle locks, since programs often create one per file. They are recreated on the next acquire. */
function evictIdleLocks(extensions: Extensions): void {
  for (const [name, lock] of extensions.semaphores) {
    if (lock.maxLeases !== 1 || usedLeases(lock) > 0 || lock.waiters.size > 0) continue;
    extensions.semaphores.delete(name);
    const leaseMs = lock.leaseTimeoutMs ?? Number.POSITIVE_INFINITY;
    extensions.forgottenLeaseMs = Math.max(extensions.forgottenLeaseMs ?? 0, leaseMs);
  }
}

/** Whether there is room for a value; if not, the request is refused. */
export function hasRoomForBytes(turn: Turn, pending: PendingRequest, bytes: number): boolean {
  const { storedBytes, queuedItems } = turn.state.extensions;
  const { extensionBytes, extensionItems } = coreLimits;
  if (storedBytes + bytes <= extensionBytes && queuedItems < extensionItems) return true;
  const text =
    `the scheduler holds ${queuedItems} items in queues, and ${storedBytes} bytes in variables, ` +
    "queues and datasets, and takes no more: scatter large data and share its future";
  rejectRequest(turn, pending.requestId, text, "RuntimeError");
  return false;
}

/** Returns the canonical form of a name, copied so that it does not retain its message. */
export const toName = (wire: WireKey): Name => ownKey(taskKey(wire));

/** Python's `str` of a name. */
export function pythonStr(name: TaskKey): string {
  const wire = wireKey(name);
  return typeof wire === "string" ? wire : pythonRepr(wire);
}

function pythonRepr(wire: WireKey): string {
  if (typeof wire === "string") return `'${wire}'`;
  if (wire instanceof Uint8Array) return `b'${String.fromCharCode(...wire)}'`;
  if (!Array.isArray(wire)) return String(wire);
  const items = wire.map(pythonRepr);
  return items.length === 1 ? `(${items[0]},)` : `(${items.join(", ")})`;
}

export const itemCount = ({ items, head }: Queue): number => items.length - head;

export function validateExtensions({ extensions }: EngineState & { extensions: Extensions }): void {
  validateTotals(extensions);
  validateWaitQueues(extensions);
  validateLocks(extensions);
  for (const semaphore of extensions.leased) {
    assert(usedLeases(semaphore) > 0, "a semaphore without leases is looked at for them");
  }
}

function validateTotals(extensions: Extensions): void {
  const { variables, queues, datasets, waiting } = extensions;
  let bytes = 0;
  let items = 0;
  const count = (stored: StoredItem): void => {
    bytes += stored.bytes;
    items += 1;
  };
  for (const { items: all, head } of queues.values()) all.slice(head).forEach(count);
  for (const { request, taken } of waiting.values()) {
    if (request.op === "queue_put") taken.forEach(count);
  }
  for (const { stored } of variables.values()) bytes += stored?.bytes ?? 0;
  for (const { data } of datasets.values()) bytes += data.nbytes;
  assert(
    items === extensions.queuedItems,
    `${items} items are held, not ${extensions.queuedItems}`,
  );
  assert(
    bytes === extensions.storedBytes,
    `${bytes} bytes are held, not ${extensions.storedBytes}`,
  );
}

function validateWaitQueues(extensions: Extensions): void {
  const { waiting, awaitingKey, variables, queues, flags, semaphores } = extensions;
  const seen = new Set<RequestId>();
  const checkQueue = (requests: Iterable<RequestId>): void => {
    for (const requestId of requests) {
      assert(waiting.has(requestId), `request ${requestId} stands in line and waits not`);
      assert(!seen.has(requestId), `request ${requestId} stands in two lines`);
      seen.add(requestId);
    }
  };
  checkQueue(awaitingKey);
  checkQueue(extensions.flushing.values());
  for (const { getters, stored } of variables.values()) {
    checkQueue(getters);
    assert(stored === null || getters.size === 0, "somebody waits for a variable that is set");
  }
  for (const queue of queues.values()) {
    checkQueue(queue.getters);
    checkQueue(queue.putters);
    const idle = queue.getters.size === 0 || itemCount(queue) === 0;
    assert(idle, "somebody waits for items of a queue that has some");
    const hasRoom = queue.maxsize <= 0 || itemCount(queue) < queue.maxsize;
    assert(!hasRoom || queue.putters.size === 0, "somebody waits for room in a queue that has it");
  }
  for (const { isSet, waiters } of flags.values()) {
    checkQueue(waiters);
    assert(isSet !== waiters.size > 0, "an event is waited for and set, or neither");
  }
  for (const { waiters } of semaphores.values()) checkQueue(waiters);
  for (const { requestId } of extensions.lockHolders.values()) {
    if (requestId !== null) checkQueue([requestId]);
  }
  assert(seen.size === waiting.size, `${waiting.size - seen.size} requests wait in no line`);
}

function validateLocks({ locks, lockHolders }: Extensions): void {
  for (const [name, ids] of locks) {
    assert(ids.length > 0, `nobody stands in line for lock ${name}`);
    for (const id of ids) {
      assert(lockHolders.get(id)?.locks.has(name) === true, `${id} is not known to want ${name}`);
    }
  }
  for (const [id, holder] of lockHolders) {
    let heldCount = 0;
    for (const name of holder.locks) {
      const ids = locks.get(name) ?? [];
      assert(ids.includes(id), `${id} does not stand in line for ${name}`);
      if (ids[0] === id) heldCount += 1;
    }
    const hasAcquired = holder.locksNeeded === 0;
    assert(hasAcquired === (holder.requestId === null), `${id} waits for locks that it has`);
    assert(hasAcquired ? heldCount > 0 : true, `${id} holds nothing`);
  }
}
