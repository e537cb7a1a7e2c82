// Named variables and queues shared by all clients, like Dask's VariableExtension and QueueExtension. A
// stored future is kept alive by a "pseudo-client", a client record without a connection. After a real
// client reads the future, it stays alive at least until that client confirms receipt.
import { type ClientId, type TaskKey, taskKey, type WireKey, wireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { releaseFor, retainFor, transferToClient } from "../../engine/clients.js";
import { isPseudo } from "../../engine/desires.js";
import type { ClientState } from "../../engine/model.js";
import { rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import {
  type Extensions,
  hasRoomForBytes,
  hasRoomForName,
  itemCount,
  type Name,
  nameOf,
  next,
  type PendingRequest,
  type PendingRequestOf,
  park,
  pythonStr,
  type Queue,
  recordOf,
  rejectTimedOut,
  type StoredItem,
  storedOf,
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
export function endAwaiting(turn: Turn, pending: PendingRequest, hasTimedOut: boolean): boolean {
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
  const name = nameOf(pending.request.name);
  const variable = variableNamed(turn, pending, name);
  if (variable === null) return;
  const stored = storedOf(pending.request, key);
  const old = variable.stored;
  const added = stored.bytes - (old?.bytes ?? 0);
  if (!hasRoomForBytes(turn, pending, added)) {
    dropIfUnused(turn, name, variable);
    return;
  }
  const task = key === null ? undefined : tasks.get(key);
  if (task !== undefined) retainFor(turn, variableClient(name), task);
  extensions.storedBytes += added;
  variable.stored = stored;
  if (old !== null && old.key !== null && old.key !== key) retire(turn, name, variable, old.key);
  reply(turn, pending.requestId, null);
  for (let one = next(turn, variable.getters); one; one = next(turn, variable.getters)) {
    replyWithVariable(turn, one as PendingRequestOf<"variable_get">, variable);
  }
}

function variableNamed(turn: Turn, pending: PendingRequest, name: Name): Variable | null {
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
  const name = nameOf(pending.request.name);
  const variable = variableNamed(turn, pending, name);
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
  const record = recordOf(turn, stored);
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
export function endGet(
  turn: Turn,
  pending: PendingRequestOf<"variable_get">,
  hasTimedOut: boolean,
): void {
  const name = nameOf(pending.request.name);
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
  const name = nameOf(message.name);
  const variable = turn.state.extensions.variables.get(name);
  if (variable?.unconfirmedReads.get(key)?.delete(message.token) !== true) return;
  retire(turn, name, variable, key);
  dropIfUnused(turn, name, variable);
}

/** Releases a key, unless it is the variable's value or a reader has yet to confirm it. */
function retire(turn: Turn, name: Name, variable: Variable, key: TaskKey): void {
  const tokens = variable.unconfirmedReads.get(key);
  if (tokens !== undefined && tokens.size > 0) return;
  variable.unconfirmedReads.delete(key);
  if (variable.stored?.key !== key) releaseFor(turn, variableClient(name), [key]);
}

export function deleteVariable(turn: Turn, wire: WireKey): void {
  const { extensions } = turn.state;
  const name = nameOf(wire);
  const variable = extensions.variables.get(name);
  const stored = variable?.stored;
  if (variable === undefined || stored == null) return;
  extensions.storedBytes -= stored.bytes;
  variable.stored = null;
  if (stored.key !== null) retire(turn, name, variable, stored.key);
  dropIfUnused(turn, name, variable);
}

/** Stops waiting for confirmations from a client that has been removed. */
export function forgetReader(turn: Turn, { id: client }: ClientState): void {
  for (const [name, variable] of turn.state.extensions.variables) {
    for (const [key, tokens] of variable.unconfirmedReads) {
      for (const [token, taker] of tokens) if (taker === client) tokens.delete(token);
      retire(turn, name, variable, key);
    }
    dropIfUnused(turn, name, variable);
  }
}

const queueClient = (name: Name): string => `queue-${pythonStr(name)}`;

export function createQueue(turn: Turn, pending: PendingRequestOf<"queue_create">): void {
  const { queues } = turn.state.extensions;
  const name = nameOf(pending.request.name);
  const known = queues.get(name);
  if (known !== undefined) known.users += 1;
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
  const name = nameOf(wire);
  const queue = extensions.queues.get(name);
  if (queue === undefined) return;
  queue.users -= 1;
  if (queue.users > 0) return;
  extensions.queues.delete(name);
  for (let item = dequeueItem(turn, queue); item !== null; item = dequeueItem(turn, queue)) {
    if (item.key !== null) unrefer(turn, name, item.key);
  }
  for (const line of [queue.getters, queue.putters]) {
    for (let one = next(turn, line); one !== undefined; one = next(turn, line)) {
      if (one.request.op === "queue_put") forgetPut(turn, one as PendingRequestOf<"queue_put">);
      for (const { key } of one.taken) if (key !== null) unrefer(turn, name, key);
      unknown(turn, one.requestId, name);
    }
  }
}

function unknown(turn: Turn, requestId: number, name: Name): void {
  rejectRequest(
    turn,
    requestId,
    `there is no queue ${pythonStr(name)}, or it was closed`,
    "KeyError",
  );
}

function putItem(turn: Turn, pending: PendingRequestOf<"queue_put">, key: TaskKey | null): void {
  const { extensions, tasks } = turn.state;
  const name = nameOf(pending.request.name);
  const queue = extensions.queues.get(name);
  if (queue === undefined) {
    unknown(turn, pending.requestId, name);
    return;
  }
  const stored = storedOf(pending.request, key);
  if (!hasRoomForBytes(turn, pending, stored.bytes)) return;
  const task = key === null ? undefined : tasks.get(key);
  if (key !== null && task !== undefined) {
    refer(turn, name, key);
    retainFor(turn, queueClient(name), task);
  }
  pending.taken.push(stored);
  extensions.queuedItems += 1;
  extensions.storedBytes += stored.bytes;
  if (queue.maxsize <= 0 || itemCount(queue) < queue.maxsize) {
    admit(turn, queue, pending);
    serve(turn, queue);
  } else if (!park(turn, pending, queue.putters)) forgetPut(turn, pending);
}

function admit(turn: Turn, queue: Queue, pending: PendingRequest): void {
  // `putItem` has already counted these items.
  queue.items.push(...pending.taken);
  pending.taken = [];
  reply(turn, pending.requestId, null);
}

/** Serves waiting getters, and admits waiting putters as room becomes available. */
function serve(turn: Turn, queue: Queue): void {
  for (;;) {
    while (queue.maxsize <= 0 || itemCount(queue) < queue.maxsize) {
      const putter = next(turn, queue.putters);
      if (putter === undefined) break;
      admit(turn, queue, putter);
    }
    const [requestId] = queue.getters;
    if (requestId === undefined || itemCount(queue) === 0) return;
    const getter = turn.state.extensions.waiting.get(requestId) as PendingRequestOf<"queue_get">;
    if (!fill(turn, queue, getter)) return;
    unpark(turn, requestId, queue.getters);
    answer(turn, getter);
  }
}

/** Moves items to a getter, and returns whether it now has as many as it requested. */
function fill(turn: Turn, queue: Queue, getter: PendingRequestOf<"queue_get">): boolean {
  const { batch } = getter.request;
  const wanted = typeof batch === "number" && batch > 0 ? batch : 1;
  while (getter.taken.length < wanted) {
    const item = dequeueItem(turn, queue);
    if (item === null) return false;
    getter.taken.push(item);
  }
  return true;
}

function answer(turn: Turn, { requestId, request, taken }: PendingRequestOf<"queue_get">): void {
  const records = taken.map((stored) => recordOf(turn, stored));
  const { batch } = request;
  const isBatch = typeof batch === "number" ? batch !== 0 : batch === true;
  reply(turn, requestId, isBatch ? records : records[0]);
}

export function getItems(turn: Turn, pending: PendingRequestOf<"queue_get">): void {
  const name = nameOf(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue === undefined) {
    unknown(turn, pending.requestId, name);
    return;
  }
  const { batch, timeout } = pending.request;
  if (batch === true) {
    for (let item = dequeueItem(turn, queue); item !== null; item = dequeueItem(turn, queue)) {
      pending.taken.push(item);
    }
    answer(turn, pending);
  } else if (typeof batch === "number" && batch > 0 && timeout !== undefined) {
    const text = "Dask queues don't support simultaneous use of integer batch sizes and timeouts";
    rejectRequest(turn, pending.requestId, text, "NotImplementedError");
    return;
  } else if (queue.getters.size === 0 && fill(turn, queue, pending)) answer(turn, pending);
  else if (!park(turn, pending, queue.getters)) requeueItems(turn, queue, pending.taken);
  serve(turn, queue);
}

/** Ends a cancelled or timed-out `queue_get`, and returns its collected items to the queue. */
export function endGetItems(
  turn: Turn,
  pending: PendingRequestOf<"queue_get">,
  hasTimedOut: boolean,
): void {
  const name = nameOf(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) {
    unpark(turn, pending.requestId, queue.getters);
    requeueItems(turn, queue, pending.taken);
    serve(turn, queue);
  }
  if (hasTimedOut) rejectTimedOut(turn, pending);
}

export function endPut(
  turn: Turn,
  pending: PendingRequestOf<"queue_put">,
  hasTimedOut: boolean,
): void {
  const name = nameOf(pending.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) unpark(turn, pending.requestId, queue.putters);
  forgetPut(turn, pending);
  if (hasTimedOut) rejectTimedOut(turn, pending);
}

/** Discards the items of a `queue_put` that did not complete. */
function forgetPut(turn: Turn, pending: PendingRequestOf<"queue_put">): void {
  const { extensions } = turn.state;
  for (const { key, bytes } of pending.taken) {
    extensions.queuedItems -= 1;
    extensions.storedBytes -= bytes;
    if (key !== null) unrefer(turn, nameOf(pending.request.name), key);
  }
  pending.taken = [];
}

export function queueSize(
  turn: Turn,
  { requestId, request }: PendingRequestOf<"queue_qsize">,
): void {
  const name = nameOf(request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue === undefined) unknown(turn, requestId, name);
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
  unrefer(turn, nameOf(message.name), key);
}

/** Checks whether only pseudo-clients remain. */
function isLast({ state }: Turn): boolean {
  if (state.clientOfLink.size > 0) return false;
  for (const client of state.clients.values()) if (!isPseudo(client)) return false;
  return true;
}

/** Once the last client has left, releases the futures that were dequeued but never confirmed. */
export function releaseUnconfirmed(turn: Turn): void {
  const { queueRefs, queues, waiting } = turn.state.extensions;
  if (queueRefs.size === 0 || !isLast(turn)) return;
  for (const [name, refs] of queueRefs) {
    const queue = queues.get(name);
    const lying = new Map<TaskKey, number>();
    const pending = [...(queue?.putters ?? []), ...(queue?.getters ?? [])];
    const held = pending.flatMap((requestId) => waiting.get(requestId)?.taken ?? []);
    for (const { key } of [...(queue?.items.slice(queue.head) ?? []), ...held]) {
      if (key !== null) lying.set(key, (lying.get(key) ?? 0) + 1);
    }
    for (const [key, count] of [...refs]) {
      for (let i = lying.get(key) ?? 0; i < count; i++) unrefer(turn, name, key);
    }
  }
}

function refer(turn: Turn, name: Name, key: TaskKey): void {
  const { queueRefs } = turn.state.extensions;
  const refs = getOrInsert(queueRefs, name, () => new Map());
  refs.set(key, (refs.get(key) ?? 0) + 1);
}

function unrefer(turn: Turn, name: Name, key: TaskKey): void {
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
function requeueItems(turn: Turn, queue: Queue, taken: StoredItem[]): void {
  if (taken.length === 0) return;
  const { extensions } = turn.state;
  for (const { bytes } of taken) {
    extensions.queuedItems += 1;
    extensions.storedBytes += bytes;
  }
  queue.items = [...taken.splice(0), ...queue.items.slice(queue.head)];
  queue.head = 0;
}
