// Named variables and queues shared by all clients, like Dask's VariableExtension and QueueExtension. A
// stored future is kept alive by a "pseudo-client", a client record without a connection. After a real
// client reads the future, it stays alive at least until that client confirms receipt.
//
// `putValue` serves both kinds and comes first, followed by variables (from `setVariable`) and queues (from
// `createQueue`). ../table.ts maps requests to these handlers.
import { type ClientId, type TaskKey, taskKey, type WireKey, wireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import type { ClientState } from "../../engine/model.js";
import { releaseFor, retainFor, transferToClient } from "../../engine/peers/clients.js";
import { isPseudoClient } from "../../engine/peers/desires.js";
import { rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import {
  type Extensions,
  hasRoomForBytes,
  hasRoomForName,
  itemCount,
  type Name,
  type PendingRequest,
  type PendingRequestOf,
  park,
  pythonStr,
  type Queue,
  rejectTimedOut,
  type StoredItem,
  takeNextWaiter,
  toDaskRecord,
  toName,
  toStoredItem,
  unpark,
  type Variable,
} from "../waiting.js";

type Turn = TurnWith<{ extensions: Extensions }>;

const variableClient = (name: Name): string => `variable-${pythonStr(name)}`;

type PutRequest = PendingRequestOf<"variable_set"> | PendingRequestOf<"queue_put">;

/** Sets a variable or enqueues an item. For a future whose graph has not arrived, the request waits. */
export function putValue(turn: Turn, pending: PutRequest): void {
  const { key, op } = pending.request;
  const task = key === undefined ? null : turn.state.tasks.get(taskKey(key));
  if (task === undefined) park(turn, pending, turn.state.extensions.awaitingKey);
  else if (op === "queue_put")
    putItem(turn, pending as PendingRequestOf<"queue_put">, task?.key ?? null);
  else setVariable(turn, pending as PendingRequestOf<"variable_set">, task?.key ?? null);
}

function rejectUnknownKey(turn: Turn, { requestId, request }: PutRequest): void {
  const key = String(wireKey(taskKey(request.key)));
  rejectRequest(turn, requestId, `Task ${key} unknown to scheduler.`, "TimeoutError");
}

/** Resumes the requests whose tasks have become known. */
export function resumePuts(turn: Turn): void {
  const { extensions, tasks } = turn.state;
  for (const requestId of extensions.awaitingKey) {
    const pending = extensions.waiting.get(requestId) as PutRequest;
    if (tasks.get(taskKey(pending.request.key)) === undefined) continue;
    unpark(turn, requestId, extensions.awaitingKey);
    putValue(turn, pending);
  }
}

/** Ends a request's wait for its task, on cancellation or timeout. Returns false if it was not waiting. */
export function endWaitForTask(turn: Turn, pending: PendingRequest, hasTimedOut: boolean): boolean {
  const { awaitingKey } = turn.state.extensions;
  if (!awaitingKey.has(pending.requestId)) return false;
  unpark(turn, pending.requestId, awaitingKey);
  if (hasTimedOut) rejectUnknownKey(turn, pending as PutRequest);
  return true;
}

function setVariable(
  turn: Turn,
  pending: PendingRequestOf<"variable_set">,
  key: TaskKey | null,
): void {
  const { extensions, tasks } = turn.state;
  const name = toName(pending.request.name);
  const variable = getOrCreateVariable(turn, pending, name);
  if (variable === null) return;
  const stored = toStoredItem(pending.request, key);
  const old = variable.stored;
  const byteDelta = stored.bytes - (old?.bytes ?? 0);
  if (!hasRoomForBytes(turn, pending, byteDelta)) {
    dropIfUnused(turn, name, variable);
    return;
  }
  const task = key === null ? undefined : tasks.get(key);
  if (task !== undefined) retainFor(turn, variableClient(name), task);
  extensions.storedBytes += byteDelta;
  variable.stored = stored;
  if (old !== null && old.key !== null && old.key !== key)
    releaseIfUnused(turn, name, variable, old.key);
  reply(turn, pending.requestId, null);
  for (
    let waiter = takeNextWaiter(turn, variable.getters);
    waiter;
    waiter = takeNextWaiter(turn, variable.getters)
  ) {
    replyWithVariable(turn, waiter as PendingRequestOf<"variable_get">, variable);
  }
}

function getOrCreateVariable(turn: Turn, pending: PendingRequest, name: Name): Variable | null {
  const { variables } = turn.state.extensions;
  if (!variables.has(name) && !hasRoomForName(turn, pending)) return null;
  const make = (): Variable => ({ stored: null, getters: new Set(), unconfirmedReads: new Map() });
  return getOrInsert(variables, name, make);
}

function dropIfUnused(turn: Turn, name: Name, variable: Variable): void {
  const isUsed = variable.getters.size > 0 || variable.unconfirmedReads.size > 0;
  if (variable.stored === null && !isUsed) turn.state.extensions.variables.delete(name);
}

export function getVariable(turn: Turn, pending: PendingRequestOf<"variable_get">): void {
  const name = toName(pending.request.name);
  const variable = getOrCreateVariable(turn, pending, name);
  if (variable === null) return;
  if (variable.stored !== null) replyWithVariable(turn, pending, variable);
  else park(turn, pending, variable.getters);
  dropIfUnused(turn, name, variable);
}

function replyWithVariable(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"variable_get">,
  variable: Variable,
): void {
  const { stored } = variable;
  if (stored === null) return;
  const record = toDaskRecord(turn, stored);
  if (stored.key === null) {
    reply(turn, requestId, record);
    return;
  }
  const { extensions, settings } = turn.state;
  extensions.tokens += 1;
  const token = `${settings.incarnation}.${extensions.tokens}`;
  const tokens = getOrInsert(variable.unconfirmedReads, stored.key, () => new Map());
  for (const oldest of tokens.keys()) {
    if (tokens.size < coreLimits.maxUnconfirmedReads) break;
    tokens.delete(oldest);
  }
  tokens.set(token, (request.client ?? null) as ClientId | null);
  reply(turn, requestId, { ...record, token });
}

/** Ends a `variable_get` that was cancelled or, if `hasTimedOut`, has timed out. */
export function endGetVariable(
  turn: Turn,
  pending: PendingRequestOf<"variable_get">,
  hasTimedOut: boolean,
): void {
  const name = toName(pending.request.name);
  const variable = turn.state.extensions.variables.get(name);
  if (variable !== undefined) {
    unpark(turn, pending.requestId, variable.getters);
    dropIfUnused(turn, name, variable);
  }
  if (hasTimedOut) rejectTimedOut(turn, pending);
}

interface Confirmation {
  name: WireKey;
  key: WireKey;
  token: string;
}

/** Handles a client's receipt for a future read from a variable. The client now desires the key. */
export function confirmVariable(turn: Turn, client: ClientState, message: Confirmation): void {
  const key = taskKey(message.key);
  transferToClient(turn, client, key);
  const name = toName(message.name);
  const variable = turn.state.extensions.variables.get(name);
  if (variable?.unconfirmedReads.get(key)?.delete(message.token) !== true) return;
  releaseIfUnused(turn, name, variable, key);
  dropIfUnused(turn, name, variable);
}

/** Releases a key, unless it is the variable's value or a reader has yet to confirm it. */
function releaseIfUnused(turn: Turn, name: Name, variable: Variable, key: TaskKey): void {
  const tokens = variable.unconfirmedReads.get(key);
  if (tokens !== undefined && tokens.size > 0) return;
  variable.unconfirmedReads.delete(key);
  if (variable.stored?.key !== key) releaseFor(turn, variableClient(name), [key]);
}

export function deleteVariable(turn: Turn, wire: WireKey): void {
  const { extensions } = turn.state;
  const name = toName(wire);
  const variable = extensions.variables.get(name);
  const stored = variable?.stored;
  if (variable === undefined || stored == null) return;
  extensions.storedBytes -= stored.bytes;
  variable.stored = null;
  if (stored.key !== null) releaseIfUnused(turn, name, variable, stored.key);
  dropIfUnused(turn, name, variable);
}

/** Stops waiting for confirmations from a client that has been removed. */
export function forgetReader(turn: Turn, { id: client }: ClientState): void {
  for (const [name, variable] of turn.state.extensions.variables) {
    for (const [key, tokens] of variable.unconfirmedReads) {
      for (const [token, reader] of tokens) if (reader === client) tokens.delete(token);
      releaseIfUnused(turn, name, variable, key);
    }
    dropIfUnused(turn, name, variable);
  }
}

const queueClient = (name: Name): string => `queue-${pythonStr(name)}`;

export function createQueue(turn: Turn, pending: PendingRequestOf<"queue_create">): void {
  const { queues } = turn.state.extensions;
  const name = toName(pending.request.name);
  const existing = queues.get(name);
  if (existing !== undefined) existing.users += 1;
  else {
    if (!hasRoomForName(turn, pending)) return;
    const maxsize = pending.request.maxsize ?? 0;
    const [getters, putters] = [new Set<number>(), new Set<number>()];
    queues.set(name, { maxsize, users: 1, items: [], head: 0, getters, putters });
  }
  reply(turn, pending.requestId, null);
}

/** Releases one user of a queue. After the last, deletes the queue and fails its pending requests. */
export function closeQueue(turn: Turn, wire: WireKey): void {
  const { extensions } = turn.state;
  const name = toName(wire);
  const queue = extensions.queues.get(name);
  if (queue === undefined) return;
  queue.users -= 1;
  if (queue.users > 0) return;
  extensions.queues.delete(name);
  for (let item = dequeueItem(turn, queue); item !== null; item = dequeueItem(turn, queue)) {
    if (item.key !== null) removeQueueRef(turn, name, item.key);
  }
  for (const waitQueue of [queue.getters, queue.putters]) {
    for (
      let waiter = takeNextWaiter(turn, waitQueue);
      waiter !== undefined;
      waiter = takeNextWaiter(turn, waitQueue)
    ) {
      if (waiter.request.op === "queue_put")
        discardPut(turn, waiter as PendingRequestOf<"queue_put">);
      for (const { key } of waiter.taken) if (key !== null) removeQueueRef(turn, name, key);
      rejectUnknownQueue(turn, waiter.requestId, name);
    }
  }
}

function rejectUnknownQueue(turn: Turn, requestId: number, name: Name): void {
  rejectRequest(
    turn,
    requestId,
    `there is no queue ${pythonStr(name)}, or it was closed`,
    "KeyError",
  );
}

function putItem(turn: Turn, pending: PendingRequestOf<"queue_put">, key: TaskKey | null): void {
  const { extensions, tasks } = turn.state;
  const name = toName(pending.request.name);
  const queue = extensions.queues.get(name);
  if (queue === undefined) {
    rejectUnknownQueue(turn, pending.requestId, name);
    return;
  }
  const stored = toStoredItem(pending.request, key);
  if (!hasRoomForBytes(turn, pending, stored.bytes)) return;
  const task = key === null ? undefined : tasks.get(key);
  if (key !== null && task !== undefined) {
    addQueueRef(turn, name, key);
    retainFor(turn, queueClient(name), task);
  }
  pending.taken.push(stored);
  extensions.queuedItems += 1;
  extensions.storedBytes += stored.bytes;
  if (queue.maxsize <= 0 || itemCount(queue) < queue.maxsize) {
    admitPut(turn, queue, pending);
    serveQueue(turn, queue);
  } else if (!park(turn, pending, queue.putters)) discardPut(turn, pending);
}

function admitPut(turn: Turn, queue: Queue, pending: PendingRequest): void {
  // `putItem` has already counted these items.
  queue.items.push(...pending.taken);
  pending.taken = [];
  reply(turn, pending.requestId, null);
}

/** Serves waiting getters, and admits waiting putters as room becomes available. */
function serveQueue(turn: Turn, queue: Queue): void {
  for (;;) {
    while (queue.maxsize <= 0 || itemCount(queue) < queue.maxsize) {
      const putter = takeNextWaiter(turn, queue.putters);
      if (putter === undefined) break;
      admitPut(turn, queue, putter);
    }
    const [requestId] = queue.getters;
    if (requestId === undefined || itemCount(queue) === 0) return;
    const getter = turn.state.extensions.waiting.get(requestId) as PendingRequestOf<"queue_get">;
    if (!fillGetter(turn, queue, getter)) return;
    unpark(turn, requestId, queue.getters);
    replyWithItems(turn, getter);
  }
}

/** Moves items to a getter, and returns whether it now has as many as it requested. */
function fillGetter(turn: Turn, queue: Queue, getter: PendingRequestOf<"queue_get">): boolean {
  const { batch } = getter.request;
  const batchSize = typeof batch === "number" && batch > 0 ? batch : 1;
  while (getter.taken.length < batchSize) {
    const item = dequeueItem(turn, queue);
    if (item === null) return false;
    getter.taken.push(item);
  }
  return true;
}

function replyWithItems(
  turn: Turn,
  { requestId, request, taken }: PendingRequestOf<"queue_get">,
): void {
  const records = taken.map((stored) => toDaskRecord(turn, stored));
  const { batch } = request;
  const isBatch = typeof batch === "number" ? batch !== 0 : batch === true;
  reply(turn, requestId, isBatch ? records : records[0]);
}

export function getItems(turn: Turn, pending: PendingRequestOf<"queue_get">): void {
  const name = toName(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue === undefined) {
    rejectUnknownQueue(turn, pending.requestId, name);
    return;
  }
  const { batch, timeout } = pending.request;
  if (batch === true) {
    for (let item = dequeueItem(turn, queue); item !== null; item = dequeueItem(turn, queue)) {
      pending.taken.push(item);
    }
    replyWithItems(turn, pending);
  } else if (typeof batch === "number" && batch > 0 && timeout !== undefined) {
    const text = "Dask queues don't support simultaneous use of integer batch sizes and timeouts";
    rejectRequest(turn, pending.requestId, text, "NotImplementedError");
    return;
  } else if (queue.getters.size === 0 && fillGetter(turn, queue, pending))
    replyWithItems(turn, pending);
  else if (!park(turn, pending, queue.getters)) requeueItems(turn, queue, pending.taken);
  serveQueue(turn, queue);
}

/** Ends a cancelled or timed-out `queue_get`, and returns its collected items to the queue. */
export function endGetItems(
  turn: Turn,
  pending: PendingRequestOf<"queue_get">,
  hasTimedOut: boolean,
): void {
  const name = toName(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) {
    unpark(turn, pending.requestId, queue.getters);
    requeueItems(turn, queue, pending.taken);
    serveQueue(turn, queue);
  }
  if (hasTimedOut) rejectTimedOut(turn, pending);
}

export function endPut(
  turn: Turn,
  pending: PendingRequestOf<"queue_put">,
  hasTimedOut: boolean,
): void {
  const name = toName(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) unpark(turn, pending.requestId, queue.putters);
  discardPut(turn, pending);
  if (hasTimedOut) rejectTimedOut(turn, pending);
}

/** Discards the items of a `queue_put` that did not complete. */
function discardPut(turn: Turn, pending: PendingRequestOf<"queue_put">): void {
  const { extensions } = turn.state;
  for (const { key, bytes } of pending.taken) {
    extensions.queuedItems -= 1;
    extensions.storedBytes -= bytes;
    if (key !== null) removeQueueRef(turn, toName(pending.request.name), key);
  }
  pending.taken = [];
}

export function replyQueueSize(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"queue_qsize">,
): void {
  const name = toName(request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue === undefined) rejectUnknownQueue(turn, requestId, name);
  else reply(turn, requestId, itemCount(queue));
}

/** Handles a client's receipt for a future read from a queue. The client now desires the key. */
export function confirmItem(
  turn: Turn,
  client: ClientState,
  message: { name: WireKey; key: WireKey },
): void {
  const key = taskKey(message.key);
  transferToClient(turn, client, key);
  removeQueueRef(turn, toName(message.name), key);
}

/** Checks whether only pseudo-clients remain. */
function hasOnlyPseudoClients({ state }: Turn): boolean {
  if (state.clientOfLink.size > 0) return false;
  for (const client of state.clients.values()) if (!isPseudoClient(client)) return false;
  return true;
}

/** Once the last client has left, releases the futures that were dequeued but never confirmed. */
export function releaseUnconfirmed(turn: Turn): void {
  const { queueRefs, queues, waiting } = turn.state.extensions;
  if (queueRefs.size === 0 || !hasOnlyPseudoClients(turn)) return;
  for (const [name, refs] of queueRefs) {
    const queue = queues.get(name);
    const queuedCounts = new Map<TaskKey, number>();
    const pending = [...(queue?.putters ?? []), ...(queue?.getters ?? [])];
    const pendingItems = pending.flatMap((requestId) => waiting.get(requestId)?.taken ?? []);
    for (const { key } of [...(queue?.items.slice(queue.head) ?? []), ...pendingItems]) {
      if (key !== null) queuedCounts.set(key, (queuedCounts.get(key) ?? 0) + 1);
    }
    for (const [key, count] of [...refs]) {
      for (let i = queuedCounts.get(key) ?? 0; i < count; i++) removeQueueRef(turn, name, key);
    }
  }
}

function addQueueRef(turn: Turn, name: Name, key: TaskKey): void {
  const { queueRefs } = turn.state.extensions;
  const refs = getOrInsert(queueRefs, name, () => new Map());
  refs.set(key, (refs.get(key) ?? 0) + 1);
}

function removeQueueRef(turn: Turn, name: Name, key: TaskKey): void {
  const { queueRefs } = turn.state.extensions;
  const refs = queueRefs.get(name);
  const count = refs?.get(key);
  if (refs === undefined || count === undefined) return;
  if (count > 1) {
    refs.set(key, count - 1);
    return;
  }
  refs.delete(key);
  if (refs.size === 0) queueRefs.delete(name);
  releaseFor(turn, queueClient(name), [key]);
}

function dequeueItem(turn: Turn, queue: Queue): StoredItem | null {
  const item = queue.items[queue.head];
  if (item === undefined) return null;
  queue.head += 1;
  if (queue.head * 2 > queue.items.length) {
    queue.items = queue.items.slice(queue.head);
    queue.head = 0;
  }
  const { extensions } = turn.state;
  extensions.queuedItems -= 1;
  extensions.storedBytes -= item.bytes;
  return item;
}

/** Returns undelivered items to the front of the queue. */
function requeueItems(turn: Turn, queue: Queue, undelivered: StoredItem[]): void {
  if (undelivered.length === 0) return;
  const { extensions } = turn.state;
  for (const { bytes } of undelivered) {
    extensions.queuedItems += 1;
    extensions.storedBytes += bytes;
  }
  queue.items = [...undelivered.splice(0), ...queue.items.slice(queue.head)];
  queue.head = 0;
}
