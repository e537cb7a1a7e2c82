// Named variables and queues shared by all clients, like Dask's VariableExtension and QueueExtension. A
// stored future is kept alive by a "pseudo-client", a client record without a connection. After a real
// client reads the future, it stays alive at least until that client confirms receipt.
import { type ClientId, type TaskKey, taskKey, type WireKey, wireKey } from "@acme/protocol";
import { getOrInsert } from "@acme/runtime/values";
import { handOver, keepFor, releaseFor } from "../../engine/clients.js";
import { isPseudo } from "../../engine/desires.js";
import type { ClientState } from "../../engine/model.js";
import { refuse, reply, type TurnWith } from "../../engine/turn.js";
import { coreLimits } from "../../limits.js";
import {
  type Asked,
  type Extensions,
  hasRoomForBytes,
  hasRoomForName,
  itemCount,
  type Name,
  nameOf,
  next,
  park,
  type Queue,
  recordOf,
  refuseLate,
  type Stored,
  shown,
  storedOf,
  unpark,
  type Variable,
  type Waiting,
} from "../waiting.js";

type Turn = TurnWith<{ extensions: Extensions }>;

const variableKeeper = (name: Name): string => `variable-${shown(name)}`;

type Giving = Asked<"variable_set"> | Asked<"queue_put">;

/** Sets a variable or enqueues an item. For a future whose graph has not arrived, the request waits. */
export function giveValue(turn: Turn, asked: Giving): void {
  const { key, op } = asked.request;
  const task = key === undefined ? null : turn.state.tasks.get(taskKey(key));
  if (task === undefined) park(turn, asked, turn.state.extensions.awaitingKey);
  else if (op === "queue_put") putItem(turn, asked as Asked<"queue_put">, task?.key ?? null);
  else setVariable(turn, asked as Asked<"variable_set">, task?.key ?? null);
}

function refuseKey(turn: Turn, { requestId, request }: Giving): void {
  const key = String(wireKey(taskKey(request.key)));
  refuse(turn, requestId, `Task ${key} unknown to scheduler.`, "TimeoutError");
}

/** Resumes the requests whose tasks have become known. */
export function giveAwaited(turn: Turn): void {
  const { extensions, tasks } = turn.state;
  for (const requestId of extensions.awaitingKey) {
    const asked = extensions.waiting.get(requestId) as Giving;
    if (tasks.get(taskKey(asked.request.key)) === undefined) continue;
    unpark(turn, requestId, extensions.awaitingKey);
    giveValue(turn, asked);
  }
}

/** Ends a request's wait for its task, on cancellation or timeout. Returns false if it was not waiting. */
export function endAwaiting(turn: Turn, asked: Waiting, isLate: boolean): boolean {
  const { awaitingKey } = turn.state.extensions;
  if (!awaitingKey.has(asked.requestId)) return false;
  unpark(turn, asked.requestId, awaitingKey);
  if (isLate) refuseKey(turn, asked as Giving);
  return true;
}

function setVariable(turn: Turn, asked: Asked<"variable_set">, key: TaskKey | null): void {
  const { extensions, tasks } = turn.state;
  const name = nameOf(asked.request.name);
  const variable = variableNamed(turn, asked, name);
  if (variable === null) return;
  const stored = storedOf(asked.request, key);
  const old = variable.stored;
  const added = stored.bytes - (old?.bytes ?? 0);
  if (!hasRoomForBytes(turn, asked, added)) {
    dropIfUnused(turn, name, variable);
    return;
  }
  const task = key === null ? undefined : tasks.get(key);
  if (task !== undefined) keepFor(turn, variableKeeper(name), task);
  extensions.heldBytes += added;
  variable.stored = stored;
  if (old !== null && old.key !== null && old.key !== key) retire(turn, name, variable, old.key);
  reply(turn, asked.requestId, null);
  for (let one = next(turn, variable.getters); one; one = next(turn, variable.getters)) {
    giveVariable(turn, one as Asked<"variable_get">, variable);
  }
}

function variableNamed(turn: Turn, asked: Waiting, name: Name): Variable | null {
  const { variables } = turn.state.extensions;
  if (!variables.has(name) && !hasRoomForName(turn, asked)) return null;
  const make = (): Variable => ({ stored: null, getters: new Set(), handedOut: new Map() });
  return getOrInsert(variables, name, make);
}

function dropIfUnused(turn: Turn, name: Name, variable: Variable): void {
  const isUsed = variable.getters.size > 0 || variable.handedOut.size > 0;
  if (variable.stored === null && !isUsed) turn.state.extensions.variables.delete(name);
}

export function getVariable(turn: Turn, asked: Asked<"variable_get">): void {
  const name = nameOf(asked.request.name);
  const variable = variableNamed(turn, asked, name);
  if (variable === null) return;
  if (variable.stored !== null) giveVariable(turn, asked, variable);
  else park(turn, asked, variable.getters);
  dropIfUnused(turn, name, variable);
}

function giveVariable(
  turn: Turn,
  { requestId, request }: Asked<"variable_get">,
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
  const tokens = getOrInsert(variable.handedOut, stored.key, () => new Map());
  for (const oldest of tokens.keys()) {
    if (tokens.size < coreLimits.maxUnconfirmedReads) break;
    tokens.delete(oldest);
  }
  tokens.set(token, (request.client ?? null) as ClientId | null);
  reply(turn, requestId, { ...record, token });
}

/** Ends a `variable_get` that was cancelled or, if `isLate`, has timed out. */
export function endGet(turn: Turn, asked: Asked<"variable_get">, isLate: boolean): void {
  const name = nameOf(asked.request.name);
  const variable = turn.state.extensions.variables.get(name);
  if (variable !== undefined) {
    unpark(turn, asked.requestId, variable.getters);
    dropIfUnused(turn, name, variable);
  }
  if (isLate) refuseLate(turn, asked);
}

interface Confirmation {
  name: WireKey;
  key: WireKey;
  token: string;
}

/** Handles a client's receipt for a future read from a variable. The client now desires the key. */
export function confirmVariable(turn: Turn, client: ClientState, message: Confirmation): void {
  const key = taskKey(message.key);
  handOver(turn, client, key);
  const name = nameOf(message.name);
  const variable = turn.state.extensions.variables.get(name);
  if (variable?.handedOut.get(key)?.delete(message.token) !== true) return;
  retire(turn, name, variable, key);
  dropIfUnused(turn, name, variable);
}

/** Releases a key, unless it is the variable's value or a reader has yet to confirm it. */
function retire(turn: Turn, name: Name, variable: Variable, key: TaskKey): void {
  const tokens = variable.handedOut.get(key);
  if (tokens !== undefined && tokens.size > 0) return;
  variable.handedOut.delete(key);
  if (variable.stored?.key !== key) releaseFor(turn, variableKeeper(name), [key]);
}

export function deleteVariable(turn: Turn, wire: WireKey): void {
  const { extensions } = turn.state;
  const name = nameOf(wire);
  const variable = extensions.variables.get(name);
  const stored = variable?.stored;
  if (variable === undefined || stored == null) return;
  extensions.heldBytes -= stored.bytes;
  variable.stored = null;
  if (stored.key !== null) retire(turn, name, variable, stored.key);
  dropIfUnused(turn, name, variable);
}

/** Stops waiting for confirmations from a client that has been removed. */
export function forgetTaker(turn: Turn, { id: client }: ClientState): void {
  for (const [name, variable] of turn.state.extensions.variables) {
    for (const [key, tokens] of variable.handedOut) {
      for (const [token, taker] of tokens) if (taker === client) tokens.delete(token);
      retire(turn, name, variable, key);
    }
    dropIfUnused(turn, name, variable);
  }
}

const queueKeeper = (name: Name): string => `queue-${shown(name)}`;

export function createQueue(turn: Turn, asked: Asked<"queue_create">): void {
  const { queues } = turn.state.extensions;
  const name = nameOf(asked.request.name);
  const known = queues.get(name);
  if (known !== undefined) known.users += 1;
  else {
    if (!hasRoomForName(turn, asked)) return;
    const maxsize = asked.request.maxsize ?? 0;
    const [getters, putters] = [new Set<number>(), new Set<number>()];
    queues.set(name, { maxsize, users: 1, items: [], head: 0, getters, putters });
  }
  reply(turn, asked.requestId, null);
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
  for (let item = takeItem(turn, queue); item !== null; item = takeItem(turn, queue)) {
    if (item.key !== null) unrefer(turn, name, item.key);
  }
  for (const line of [queue.getters, queue.putters]) {
    for (let one = next(turn, line); one !== undefined; one = next(turn, line)) {
      if (one.request.op === "queue_put") forgetPut(turn, one as Asked<"queue_put">);
      for (const { key } of one.taken) if (key !== null) unrefer(turn, name, key);
      unknown(turn, one.requestId, name);
    }
  }
}

function unknown(turn: Turn, requestId: number, name: Name): void {
  refuse(turn, requestId, `there is no queue ${shown(name)}, or it was closed`, "KeyError");
}

function putItem(turn: Turn, asked: Asked<"queue_put">, key: TaskKey | null): void {
  const { extensions, tasks } = turn.state;
  const name = nameOf(asked.request.name);
  const queue = extensions.queues.get(name);
  if (queue === undefined) {
    unknown(turn, asked.requestId, name);
    return;
  }
  const stored = storedOf(asked.request, key);
  if (!hasRoomForBytes(turn, asked, stored.bytes)) return;
  const task = key === null ? undefined : tasks.get(key);
  if (key !== null && task !== undefined) {
    refer(turn, name, key);
    keepFor(turn, queueKeeper(name), task);
  }
  asked.taken.push(stored);
  extensions.heldItems += 1;
  extensions.heldBytes += stored.bytes;
  if (queue.maxsize <= 0 || itemCount(queue) < queue.maxsize) {
    admit(turn, queue, asked);
    serve(turn, queue);
  } else if (!park(turn, asked, queue.putters)) forgetPut(turn, asked);
}

function admit(turn: Turn, queue: Queue, asked: Waiting): void {
  // `putItem` has already counted these items.
  queue.items.push(...asked.taken);
  asked.taken = [];
  reply(turn, asked.requestId, null);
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
    const getter = turn.state.extensions.waiting.get(requestId) as Asked<"queue_get">;
    if (!fill(turn, queue, getter)) return;
    unpark(turn, requestId, queue.getters);
    answer(turn, getter);
  }
}

/** Moves items to a getter, and returns whether it now has as many as it requested. */
function fill(turn: Turn, queue: Queue, getter: Asked<"queue_get">): boolean {
  const { batch } = getter.request;
  const wanted = typeof batch === "number" && batch > 0 ? batch : 1;
  while (getter.taken.length < wanted) {
    const item = takeItem(turn, queue);
    if (item === null) return false;
    getter.taken.push(item);
  }
  return true;
}

function answer(turn: Turn, { requestId, request, taken }: Asked<"queue_get">): void {
  const records = taken.map((stored) => recordOf(turn, stored));
  const { batch } = request;
  const isBatch = typeof batch === "number" ? batch !== 0 : batch === true;
  reply(turn, requestId, isBatch ? records : records[0]);
}

export function getItems(turn: Turn, asked: Asked<"queue_get">): void {
  const name = nameOf(asked.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue === undefined) {
    unknown(turn, asked.requestId, name);
    return;
  }
  const { batch, timeout } = asked.request;
  if (batch === true) {
    for (let item = takeItem(turn, queue); item !== null; item = takeItem(turn, queue)) {
      asked.taken.push(item);
    }
    answer(turn, asked);
  } else if (typeof batch === "number" && batch > 0 && timeout !== undefined) {
    const text = "Dask queues don't support simultaneous use of integer batch sizes and timeouts";
    refuse(turn, asked.requestId, text, "NotImplementedError");
    return;
  } else if (queue.getters.size === 0 && fill(turn, queue, asked)) answer(turn, asked);
  else if (!park(turn, asked, queue.getters)) putBack(turn, queue, asked.taken);
  serve(turn, queue);
}

/** Ends a cancelled or timed-out `queue_get`, and returns its collected items to the queue. */
export function endGetItems(turn: Turn, asked: Asked<"queue_get">, isLate: boolean): void {
  const name = nameOf(asked.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) {
    unpark(turn, asked.requestId, queue.getters);
    putBack(turn, queue, asked.taken);
    serve(turn, queue);
  }
  if (isLate) refuseLate(turn, asked);
}

export function endPut(turn: Turn, asked: Asked<"queue_put">, isLate: boolean): void {
  const name = nameOf(asked.request.name);
  const queue = turn.state.extensions.queues.get(name);
  if (queue !== undefined) unpark(turn, asked.requestId, queue.putters);
  forgetPut(turn, asked);
  if (isLate) refuseLate(turn, asked);
}

/** Discards the items of a `queue_put` that did not complete. */
function forgetPut(turn: Turn, asked: Asked<"queue_put">): void {
  const { extensions } = turn.state;
  for (const { key, bytes } of asked.taken) {
    extensions.heldItems -= 1;
    extensions.heldBytes -= bytes;
    if (key !== null) unrefer(turn, nameOf(asked.request.name), key);
  }
  asked.taken = [];
}

export function queueSize(turn: Turn, { requestId, request }: Asked<"queue_qsize">): void {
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
  handOver(turn, client, key);
  unrefer(turn, nameOf(message.name), key);
}

/** Checks whether only pseudo-clients remain. */
function isLast({ state }: Turn): boolean {
  if (state.clientOfLink.size > 0) return false;
  for (const client of state.clients.values()) if (!isPseudo(client)) return false;
  return true;
}

/** Once the last client has left, releases the futures that were dequeued but never confirmed. */
export function forgetTaken(turn: Turn): void {
  const { queueRefs, queues, waiting } = turn.state.extensions;
  if (queueRefs.size === 0 || !isLast(turn)) return;
  for (const [name, refs] of queueRefs) {
    const queue = queues.get(name);
    const lying = new Map<TaskKey, number>();
    const asked = [...(queue?.putters ?? []), ...(queue?.getters ?? [])];
    const held = asked.flatMap((requestId) => waiting.get(requestId)?.taken ?? []);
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
  releaseFor(turn, queueKeeper(name), [key]);
}

function takeItem(turn: Turn, queue: Queue): Stored | null {
  const item = queue.items[queue.head];
  if (item === undefined) return null;
  queue.head += 1;
  if (queue.head * 2 > queue.items.length) {
    queue.items = queue.items.slice(queue.head);
    queue.head = 0;
  }
  const { extensions } = turn.state;
  extensions.heldItems -= 1;
  extensions.heldBytes -= item.bytes;
  return item;
}

/** Returns undelivered items to the front of the queue. */
function putBack(turn: Turn, queue: Queue, taken: Stored[]): void {
  if (taken.length === 0) return;
  const { extensions } = turn.state;
  for (const { bytes } of taken) {
    extensions.heldItems += 1;
    extensions.heldBytes += bytes;
  }
  queue.items = [...taken.splice(0), ...queue.items.slice(queue.head)];
  queue.head = 0;
}
