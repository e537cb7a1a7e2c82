// What dask's scheduler extensions share: names, the values that clients leave under them, requests that
// wait for one, and the clients without a connection that keep keys alive in the place of a thing. What is
// waited for, and what is answered when the time is up, each extension knows itself.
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
import { refuse, type TurnWith, wakeBy } from "../engine/turn.js";
import type { RequestId } from "../events.js";
import { coreLimits } from "../limits.js";

type Turn = TurnWith<{ extensions: Extensions }>;

/** A name as clients gave it, canonical: Python's names need not be text. */
export type Name = TaskKey;

/** A request, answered at once or kept until it can be, or until its time is up. */
export interface Waiting {
  requestId: RequestId;
  /** Infinity: as long as its connection lives. */
  deadlineMs: number;
  request: ExtensionRequest;
  /** What a `queue_get` of several items has so far, and what a `queue_put` brings. */
  taken: Stored[];
}

export interface Asked<O extends ExtensionRequest["op"]> extends Waiting {
  request: Extract<ExtensionRequest, { op: O }>;
}

/** A value as it was given: a task's by its key, else plain data. */
export interface Stored {
  key: TaskKey | null;
  value: unknown;
  /** Roughly, for the bound on all of them. */
  bytes: number;
}

export interface Variable {
  stored: Stored | null;
  getters: Set<RequestId>;
  /** Futures handed to clients that have not confirmed that they want them: tokens per key. */
  handedOut: Map<TaskKey, Map<string, ClientId | null>>;
}

export interface Queue {
  maxsize: number;
  /** Clients that opened it and did not close it. */
  users: number;
  /** What is before `head` is gone. */
  items: Stored[];
  head: number;
  getters: Set<RequestId>;
  putters: Set<RequestId>;
}

export interface Flag {
  isSet: boolean;
  waiters: Set<RequestId>;
}

export interface Semaphore {
  /** null: nobody has registered it here; it is known from leases of an earlier scheduler. */
  maxLeases: number | null;
  /** null: leases do not expire. */
  leaseTimeoutMs: number | null;
  /** When each was last confirmed. */
  leases: Map<string, number>;
  /** So many more may be held by clients of an earlier scheduler, which have not confirmed them yet. */
  reserved: number;
  waiters: Set<RequestId>;
}

export const takenLeases = ({ leases, reserved }: Semaphore): number => leases.size + reserved;

/** What one MultiLock asked for or holds. */
export interface LockHolder {
  locks: Set<Name>;
  /** Locks it still needs; 0: it has what it asked for. */
  left: number;
  requestId: RequestId | null;
}

interface Dataset {
  keys: TaskKey[];
  data: Serialized | Pickled;
}

export class Extensions {
  /** All requests that wait, and when each is to be looked at; entries may be stale. */
  waiting: Map<RequestId, Waiting> = new Map();
  deadlines = new PriorityHeap<RequestId>();
  /** Those that wait for a task to become known. */
  awaitingKey: Set<RequestId> = new Set();
  variables: Map<Name, Variable> = new Map();
  tokens = 0;
  queues: Map<Name, Queue> = new Map();
  /** Per queue, how many of its items refer to a key, handed out ones included. */
  queueRefs: Map<Name, Map<TaskKey, number>> = new Map();
  flags: Map<Name, Flag> = new Map();
  semaphores: Map<Name, Semaphore> = new Map();
  /** Semaphores with leases that may expire. */
  leased: Set<Semaphore> = new Set();
  nextLeaseCheckMs = 0;
  /** The longest lease of the locks that were forgotten for want of room; undefined: none was. */
  forgottenLeaseMs: number | undefined;
  /** Who asked for a lock, in order; the first holds it. */
  locks: Map<Name, string[]> = new Map();
  lockHolders: Map<string, LockHolder> = new Map();
  datasets: Map<Name, Dataset> = new Map();
  /** Marks that came on the stream of a client before its request did. */
  flushed: Map<string, ClientId> = new Map();
  /** Requests that wait for their mark. */
  flushing: Map<string, RequestId> = new Map();
  /** Of metadata of tasks, in the order in which they were started: which one it was, from 1. */
  collectors: Map<string, number> = new Map();
  /** Of variables, queues and datasets. */
  heldBytes = 0;
  /** In queues, handed-out futures included. */
  heldItems = 0;
}

/** A heap is cleared of stale entries when it has more than this beside the current ones. */
const staleMax = 1_000;

export function askedOf(turn: Turn, requestId: RequestId, request: ExtensionRequest): Waiting {
  const seconds = "timeout" in request ? request.timeout : undefined;
  const deadlineMs = turn.nowMs + (seconds ?? Number.POSITIVE_INFINITY) * 1000;
  return { requestId, deadlineMs, request, taken: [] };
}

/** Keeps a request in a line until somebody answers it or its time is up; false: it was refused. */
export function park(turn: Turn, asked: Waiting, line: Set<RequestId>): boolean {
  const { extensions } = turn.state;
  if (extensions.waiting.size >= coreLimits.extensionWaiting) {
    const text = `${extensions.waiting.size} requests are waiting already; try again later`;
    refuse(turn, asked.requestId, text, "RuntimeError");
    return false;
  }
  extensions.waiting.set(asked.requestId, asked);
  line.add(asked.requestId);
  schedule(turn, asked);
  return true;
}

/** Looks at a waiting request again at its deadline. */
export function schedule(turn: Turn, { requestId, deadlineMs }: Waiting): void {
  if (deadlineMs === Number.POSITIVE_INFINITY) return;
  const { extensions } = turn.state;
  if (extensions.deadlines.items.length > 2 * extensions.waiting.size + staleMax) {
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

/** The time of a request is up. dask's error has no text, and whoever asked knows for what. */
export function refuseLate(turn: Turn, { requestId }: Waiting): void {
  refuse(turn, requestId, "", "TimeoutError");
}

/** Takes a request out of the line that it waits in; undefined if it waits no more. */
export function unpark(
  turn: Turn,
  requestId: RequestId,
  line: Set<RequestId>,
): Waiting | undefined {
  const { waiting } = turn.state.extensions;
  const asked = waiting.get(requestId);
  waiting.delete(requestId);
  line.delete(requestId);
  return asked;
}

/** The request that has waited longest in a line, taken out. */
export function next(turn: Turn, line: Set<RequestId>): Waiting | undefined {
  for (const requestId of line) {
    const asked = unpark(turn, requestId, line);
    if (asked !== undefined) return asked;
  }
  return undefined;
}

/** A request whose time is up and that still waits, where it was; undefined: there is none. */
export function nextOverdue(turn: Turn): Waiting | undefined {
  const { deadlines, waiting } = turn.state.extensions;
  while (deadlines.items.length > 0) {
    const atMs = deadlines.orders[0] as number;
    if (atMs > turn.nowMs) {
      wakeBy(turn, atMs);
      return undefined;
    }
    const asked = waiting.get(heapPop(deadlines));
    if (asked !== undefined && asked.deadlineMs <= turn.nowMs) return asked;
  }
  return undefined;
}

/** What an empty value takes. */
const leastBytes = 32;

/** The value of a request: a future by its key, else data. */
export function storedOf(request: { key?: unknown; data?: unknown }, key: TaskKey | null): Stored {
  if (key !== null) return { key, value: null, bytes: leastBytes + key.length };
  const value = request.data ?? null;
  return { key: null, value, bytes: bytesIn(value) };
}

/** Roughly; the depth of what the wire lets in is bounded. */
export function bytesIn(value: unknown): number {
  if (typeof value === "string") return leastBytes + value.length;
  if (typeof value !== "object" || value === null || value instanceof WholeFloat) return 8;
  if (value instanceof Uint8Array) return leastBytes + value.byteLength;
  if (value instanceof Serialized || value instanceof Pickled) return leastBytes + value.nbytes;
  let bytes = leastBytes;
  for (const part of value instanceof Map ? [value.keys(), value.values()] : [value]) {
    for (const one of part as Iterable<unknown>) bytes += bytesIn(one);
  }
  return bytes;
}

/** dask's record of a value, with how its task stands. */
export function recordOf(turn: Turn, { key, value }: Stored): Record<string, unknown> {
  if (key === null) return { type: "msgpack", value };
  const task = turn.state.tasks.get(key);
  const record = { type: "Future", value: wireKey(key), state: task?.state ?? "lost" };
  if (task?.state !== "erred") return record;
  const error = (task.rare?.blame ?? task).rare;
  return { ...record, exception: error?.exception ?? null, traceback: error?.traceback ?? null };
}

/** Whether there is room for one more name; if not, the request is refused. */
export function hasRoomForName(turn: Turn, asked: Waiting): boolean {
  const { extensions } = turn.state;
  if (namesOf(extensions) >= coreLimits.extensionNames) forgetFreeLocks(extensions);
  const names = namesOf(extensions);
  if (names < coreLimits.extensionNames) return true;
  const text = `there are ${names} variables, queues, events, locks and datasets: delete some`;
  refuse(turn, asked.requestId, text, "RuntimeError");
  return false;
}

function namesOf(extensions: Extensions): number {
  const { variables, queues, flags, semaphores, locks, datasets, collectors } = extensions;
  const all = [variables, queues, flags, semaphores, locks, datasets, collectors];
  return all.reduce((sum, { size }) => sum + size, 0);
}

/** Programs have a lock for each file, and close none. One that is asked for again is made anew. */
function forgetFreeLocks(extensions: Extensions): void {
  for (const [name, one] of extensions.semaphores) {
    if (one.maxLeases !== 1 || takenLeases(one) > 0 || one.waiters.size > 0) continue;
    extensions.semaphores.delete(name);
    const leaseMs = one.leaseTimeoutMs ?? Number.POSITIVE_INFINITY;
    extensions.forgottenLeaseMs = Math.max(extensions.forgottenLeaseMs ?? 0, leaseMs);
  }
}

/** Whether there is room for a value; if not, the request is refused. */
export function hasRoomForBytes(turn: Turn, asked: Waiting, bytes: number): boolean {
  const { heldBytes, heldItems } = turn.state.extensions;
  const { extensionBytes, extensionItems } = coreLimits;
  if (heldBytes + bytes <= extensionBytes && heldItems < extensionItems) return true;
  const text =
    `the scheduler holds ${heldItems} items in queues, and ${heldBytes} bytes in variables, ` +
    "queues and datasets, and takes no more: scatter large data and share its future";
  refuse(turn, asked.requestId, text, "RuntimeError");
  return false;
}

/** The canonical form of a name, in memory of its own. */
export const nameOf = (wire: WireKey): Name => ownKey(taskKey(wire));

/** Python's `str` of a name. */
export function shown(name: TaskKey): string {
  const wire = wireKey(name);
  return typeof wire === "string" ? wire : representation(wire);
}

function representation(wire: WireKey): string {
  if (typeof wire === "string") return `'${wire}'`;
  if (wire instanceof Uint8Array) return `b'${String.fromCharCode(...wire)}'`;
  if (!Array.isArray(wire)) return String(wire);
  const items = wire.map(representation);
  return items.length === 1 ? `(${items[0]},)` : `(${items.join(", ")})`;
}

export const itemCount = ({ items, head }: Queue): number => items.length - head;

export function validateExtensions({ extensions }: EngineState & { extensions: Extensions }): void {
  validateHeld(extensions);
  validateLines(extensions);
  validateLocks(extensions);
  for (const semaphore of extensions.leased) {
    assert(takenLeases(semaphore) > 0, "a semaphore without leases is looked at for them");
  }
}

function validateHeld(extensions: Extensions): void {
  const { variables, queues, datasets, waiting } = extensions;
  let bytes = 0;
  let items = 0;
  const count = (stored: Stored): void => {
    bytes += stored.bytes;
    items += 1;
  };
  for (const { items: all, head } of queues.values()) all.slice(head).forEach(count);
  for (const { request, taken } of waiting.values()) {
    if (request.op === "queue_put") taken.forEach(count);
  }
  for (const { stored } of variables.values()) bytes += stored?.bytes ?? 0;
  for (const { data } of datasets.values()) bytes += data.nbytes;
  assert(items === extensions.heldItems, `${items} items are held, not ${extensions.heldItems}`);
  assert(bytes === extensions.heldBytes, `${bytes} bytes are held, not ${extensions.heldBytes}`);
}

function validateLines(extensions: Extensions): void {
  const { waiting, awaitingKey, variables, queues, flags, semaphores } = extensions;
  const seen = new Set<RequestId>();
  const line = (requests: Iterable<RequestId>): void => {
    for (const requestId of requests) {
      assert(waiting.has(requestId), `request ${requestId} stands in line and waits not`);
      assert(!seen.has(requestId), `request ${requestId} stands in two lines`);
      seen.add(requestId);
    }
  };
  line(awaitingKey);
  line(extensions.flushing.values());
  for (const { getters, stored } of variables.values()) {
    line(getters);
    assert(stored === null || getters.size === 0, "somebody waits for a variable that is set");
  }
  for (const queue of queues.values()) {
    line(queue.getters);
    line(queue.putters);
    const idle = queue.getters.size === 0 || itemCount(queue) === 0;
    assert(idle, "somebody waits for items of a queue that has some");
    const hasRoom = queue.maxsize <= 0 || itemCount(queue) < queue.maxsize;
    assert(!hasRoom || queue.putters.size === 0, "somebody waits for room in a queue that has it");
  }
  for (const { isSet, waiters } of flags.values()) {
    line(waiters);
    assert(isSet !== waiters.size > 0, "an event is waited for and set, or neither");
  }
  for (const { waiters } of semaphores.values()) line(waiters);
  for (const { requestId } of extensions.lockHolders.values()) {
    if (requestId !== null) line([requestId]);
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
    let first = 0;
    for (const name of holder.locks) {
      const ids = locks.get(name) ?? [];
      assert(ids.includes(id), `${id} does not stand in line for ${name}`);
      if (ids[0] === id) first += 1;
    }
    const isThrough = holder.left === 0;
    assert(isThrough === (holder.requestId === null), `${id} waits for locks that it has`);
    assert(isThrough ? first > 0 : true, `${id} holds nothing`);
  }
}
