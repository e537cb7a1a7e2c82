// Registers and removes clients, and handles their stream messages, like Dask's add_client and client
// handlers. Work beyond a step's budget of keys waits in the queues of client-backlog.ts.
//
// In order: connecting and leaving (`registerClient`, `dropClient`), queued work (`processBacklog`), messages
// (`onClientMessage` and its table of handlers), and keys that features keep alive (`retainFor`, `releaseFor`).
// `client.acme` is 0 for a Dask client, and a `link` of -1 means that there is no connection.

import {
  acmeProtocol,
  type ClientId,
  type ClientToScheduler,
  clientId,
  type SchedulerToClient,
  type TaskKey,
  taskKey,
  unknownKeyReason,
  type WireKey,
} from "@acme/protocol";
import { addTo, getOrInsert } from "@acme/runtime/values";
import type { RequestId, SchedulerEvent } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { send } from "../../outbox.js";
import { copyItems, has, sizeOf } from "../collections.js";
import { findTask, isSettling } from "../failures/recovery.js";
import { applyPart, receiveGraph } from "../graphs/apply-graph.js";
import type { Task } from "../model.js";
import { ClientState } from "../model.js";
import { recommend } from "../task-states.js";
import { runTransitions } from "../transitions.js";
import {
  log,
  newStimulusId,
  publishEvent,
  reply,
  sendToClient,
  type Turn,
  wakeBy,
} from "../turn.js";
import { admitOrEnqueue, dequeuePending, requeueClients } from "./client-backlog.js";
import {
  desire,
  dropIdlePseudoClient,
  fireAndForget,
  postponeKeys,
  reportTaskState,
  undesire,
} from "./desires.js";
import { clientWarning, packageWarning, parsePeerVersions, versionRefusal } from "./versions.js";
import { heartbeatIntervalS } from "./workers.js";

type RegisteredEvent = Extract<SchedulerEvent, { type: "client-registered" }>;

/** `requestId` is absent if the client registers on a reused stream, where the reply also goes. */
type Registration = Omit<RegisteredEvent, "type" | "requestId"> & { requestId?: RequestId };

export function registerClient(turn: Turn, event: Registration): void {
  const state = turn.state;
  const answer = (start: SchedulerToClient): void => {
    if (event.requestId === undefined) send(turn.out, event.link, start);
    else reply(turn, event.requestId, [start]);
  };
  const acme = event.acme ?? 0;
  const versions = parsePeerVersions(event.versions);
  const refusalReason = versionRefusal(state, "client", { acme, versions });
  if (refusalReason !== null) {
    answer({ op: "stream-start", error: refusalReason });
    turn.out.close.push({ link: event.link, reason: refusalReason });
    return;
  }
  let client = state.clients.get(event.client);
  if (client === undefined) {
    client = new ClientState(event.client);
    state.clients.set(event.client, client);
  } else if (client.link >= 0) {
    state.clientOfLink.delete(client.link);
    turn.out.close.push({ link: client.link, reason: "the client has a newer connection" });
  }
  client.link = event.link;
  client.acme = acme;
  client.dask = versions.dask ?? null;
  client.packages = versions.packages ?? null;
  client.reconnectDeadlineMs = Number.POSITIVE_INFINITY;
  client.backlogBytes = 0;
  state.clientOfLink.set(event.link, client);
  const warning =
    acme > 0 ? clientWarning(state, versions) : packageWarning(state, versions.packages, "Client");
  answer({
    op: "stream-start",
    ...(acme > 0 ? { acme: acmeProtocol } : {}),
    ...(acme > 0 && client.hasSentKeys ? { known: true } : {}),
    ...(warning === null ? {} : { warning }),
  });
  const text = `client ${event.client} connected`;
  log(turn, { level: "info", event: "client-registered", text, client: event.client });
  publishEvent(turn, ["all", event.client], "add-client", { client: event.client });
}

/** Handles a lost connection. An acme client gets some time to reconnect before it is removed. */
export function dropClient(turn: Turn, client: ClientState, reason: string): void {
  turn.state.clientOfLink.delete(client.link);
  client.link = -1;
  const { clientLingerMs } = turn.state.settings;
  const lingerMs = Math.min(
    clientLingerMs,
    client.isOfTask ? coreLimits.taskClientReconnectMs : Infinity,
  );
  if (client.acme === 0 || lingerMs <= 0) {
    removeClient(turn, client, reason);
    return;
  }
  client.reconnectDeadlineMs = turn.nowMs + lingerMs;
  turn.state.nextClientExpiryMs = Math.min(
    turn.state.nextClientExpiryMs,
    client.reconnectDeadlineMs,
  );
}

/** Removes a client permanently, and releases its keys. */
function removeClient(turn: Turn, client: ClientState, reason: string): void {
  const state = turn.state;
  if (client.link >= 0) state.clientOfLink.delete(client.link);
  client.link = -1;
  state.clients.delete(client.id);
  for (const listener of state.features.clientRemoved) listener(turn, client);
  client.pending = [];
  const text = `client ${client.id} is gone: ${reason}`;
  log(turn, { level: "info", event: "client-removed", text, client: client.id });
  publishEvent(turn, ["all", client.id], "remove-client", { client: client.id });
  if (client.hold !== null) beginRemoval(turn, client.hold);
  client.hold = null;
  beginRemoval(turn, client);
}

function beginRemoval(turn: Turn, client: ClientState): void {
  client.isRemoved = true;
  turn.state.backlog.add(client);
  releaseWithinBudget(turn, client);
}

/** Releases as many of a removed client's keys as this step's budget allows. */
function releaseWithinBudget(turn: Turn, client: ClientState): void {
  newStimulusId(turn, "remove-client");
  for (const task of client.wants) {
    if (turn.keysLeft <= 0) break;
    turn.keysLeft -= 1;
    undesire(turn, client, task);
  }
  // Abort running tasks. No client is left to cancel them, so they could occupy their slots forever.
  turn.aborts = true;
  runTransitions(turn);
  turn.aborts = false;
  if (client.wants.size === 0) turn.state.backlog.delete(client);
}

/** Processes queued client work, as far as this step's budget allows. */
export function processBacklog(turn: Turn): void {
  if (isSettling(turn)) return;
  const served: ClientState[] = [];
  for (const client of [...turn.state.backlog]) {
    if (turn.keysLeft <= 0) break;
    served.push(client);
    if (client.isRemoved) releaseWithinBudget(turn, client);
    else processPending(turn, client);
  }
  requeueClients(turn, served);
}

function processPending(turn: Turn, client: ClientState): void {
  for (
    let next = dequeuePending(turn, client);
    next !== null;
    next = dequeuePending(turn, client)
  ) {
    if (next.type === "message") handleMessage(turn, client, next.message);
    else if (next.type === "part") {
      const hold = applyPart(turn, client, next);
      if (hold !== null) beginRemoval(turn, hold);
    }
    if (client.isRemoved) return;
  }
}

/** Removes dropped clients that did not come back in time. */
export function removeExpiredClients(turn: Turn): void {
  const { state } = turn;
  if (state.nextClientExpiryMs <= turn.nowMs) {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const client of [...state.clients.values()]) {
      if (client.reconnectDeadlineMs <= turn.nowMs)
        removeClient(turn, client, "it did not reconnect");
      else nextMs = Math.min(nextMs, client.reconnectDeadlineMs);
    }
    // Batch deadlines that are close together, to avoid scanning all clients for each one.
    state.nextClientExpiryMs = Math.max(nextMs, turn.nowMs + coreLimits.reconnectCheckMs);
    if (nextMs === Number.POSITIVE_INFINITY) state.nextClientExpiryMs = nextMs;
  }
  wakeBy(turn, state.nextClientExpiryMs);
}

/** Handles a client's message now, or queues it for a later step. */
export function onClientMessage(turn: Turn, client: ClientState, message: ClientToScheduler): void {
  if (admitOrEnqueue(turn, client, message)) handleMessage(turn, client, message);
}

type Message<Op extends ClientToScheduler["op"]> = Extract<ClientToScheduler, { op: Op }>;
type Handler<Op extends ClientToScheduler["op"]> = (
  turn: Turn,
  client: ClientState,
  message: Message<Op>,
) => void;

/** The message handlers. Other messages go to the handlers in ../features. */
const handlers: { [Op in ClientToScheduler["op"]]?: Handler<Op> } = {
  "update-graph": receiveGraph,
  "client-desires-keys": desireKeys,
  "client-releases-keys": releaseKeys,
  "cancel-keys": cancelKeys,
  "postpone-keys": ({ state }, client, message) => postponeKeys(state, client, message),
  "report-key": reportKey,
  "heartbeat-client"(turn, client) {
    const interval = heartbeatIntervalS(turn.state.clients.size) * 10;
    sendToClient(turn, client, { op: "adjust-heartbeat-interval", interval });
  },
  "close-client"(turn, client, { keep }) {
    const { link } = client;
    sendToClient(turn, client, { op: "stream-closed", ...(keep ? { kept: true } : {}) });
    if (link >= 0 && !keep) turn.out.close.push({ link, reason: "the client closed" });
    removeClient(turn, client, "it closed");
  },
  // A stream has one client at a time.
  "register-client": () => {},
  "close-stream": () => {},
};

function handleMessage(turn: Turn, client: ClientState, message: ClientToScheduler): void {
  const handler = handlers[message.op] ?? turn.state.features.clientMessage;
  handler(turn, client, message as never);
}

// Unknown keys are cancelled for acme clients, which would otherwise wait forever. A Python client may name
// keys before they exist, and expects no reply.
function desireKeys(turn: Turn, client: ClientState, message: Message<"client-desires-keys">) {
  const { keys } = message;
  if (handleFireAndForget(turn, message.client as ClientId, keys.map(taskKey))) return;
  if (message.all === true) {
    client.hasSentKeys = true;
    releaseUnlistedKeys(turn, client, keys);
  }
  newStimulusId(turn, "client-desires-keys");
  const unknown: WireKey[] = [];
  for (const wire of keys) {
    const task = findTask(turn, taskKey(wire));
    if (task === undefined) {
      unknown.push(wire);
      continue;
    }
    desire(client, task);
    if (task.state === "released") recommend(turn, task, "waiting");
    else reportTaskState(turn, client, task);
  }
  runTransitions(turn);
  if (unknown.length > 0 && client.acme > 0) {
    sendToClient(turn, client, {
      op: "cancelled-keys",
      keys: unknown,
      reason: unknownKeyReason,
    });
  }
}

/** Releases the client's unlisted keys, whose release messages were lost with the connection. */
function releaseUnlistedKeys(turn: Turn, client: ClientState, keys: readonly WireKey[]): void {
  const listedKeys = new Set(keys.map((wire) => taskKey(wire)));
  for (const task of [...client.wants]) if (!listedKeys.has(task.key)) undesire(turn, client, task);
}

function reportKey(turn: Turn, client: ClientState, { key: wire }: Message<"report-key">): void {
  const task = turn.state.tasks.get(taskKey(wire));
  if (task !== undefined) {
    reportTaskState(turn, client, task);
    return;
  }
  sendToClient(turn, client, { op: "cancelled-keys", keys: [wire], reason: unknownKeyReason });
}

function releaseKeys(
  turn: Turn,
  client: ClientState,
  { keys }: Message<"client-releases-keys">,
): void {
  newStimulusId(turn, "client-releases-keys");
  for (const wire of keys) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task === undefined || client.rescattered?.has(task.key)) continue;
    if (client.acme === 0 && task.spec === null) recordRelease(client, task.key, turn.nowMs);
    undesire(turn, client, task);
  }
  runTransitions(turn);
}

function recordRelease(client: ClientState, key: TaskKey, nowMs: number): void {
  const released = client.releasedData ?? new Map<TaskKey, number>();
  if (released.size >= coreLimits.releasedData) released.clear();
  released.set(key, nowMs);
  client.releasedData = released;
}

type CancelKeys = Message<"cancel-keys">;

/**
 * Cancels keys for this client, or for all clients with `force`. Tasks that are no longer desired are
 * released along with their dependents, even if they are running.
 */
function cancelKeys(turn: Turn, client: ClientState, message: CancelKeys): void {
  newStimulusId(turn, "cancel-keys");
  const force = message.force ?? false;
  publishEvent(turn, [client.id], "cancel", { count: message.keys.length, force });
  const perClient = new Map<ClientState, WireKey[]>([[client, []]]);
  const stack: Task[] = [];
  for (const wire of message.keys) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task !== undefined) stack.push(task);
    else perClient.get(client)?.push(wire);
  }
  const seen = new Set<Task>();
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (seen.has(task)) continue;
    seen.add(task);
    const isOnlyClient = sizeOf(task.whoWants) === 1 && has(task.whoWants, client);
    const cancelsDependents = force || isOnlyClient || task.whoWants === null;
    if (cancelsDependents)
      for (const dependent of copyItems(task.dependents)) stack.push(dependent);
    for (const holder of force ? copyItems(task.whoWants) : [client]) {
      if (!has(task.whoWants, holder)) continue;
      addTo(perClient, holder, task.wire);
    }
  }
  turn.aborts = true;
  for (const [holder, keys] of perClient) releaseAndReport(turn, holder, keys, message, client);
  turn.aborts = false;
}

function releaseAndReport(
  turn: Turn,
  client: ClientState,
  keys: readonly WireKey[],
  { reason, msg, keys: requested }: CancelKeys,
  requester: ClientState,
): void {
  if (keys.length === 0) return;
  for (const wire of keys) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task !== undefined) undesire(turn, client, task);
  }
  runTransitions(turn);
  // A Dask client cancels its futures before it sends the request. Echoing those keys would cancel any
  // futures that it has since created for them, because a pure function gets the same key each time.
  const cancelled = new Set(
    client === requester && client.acme === 0 ? requested.map(taskKey) : [],
  );
  const keysToReport = keys.filter((wire) => !cancelled.has(taskKey(wire)));
  if (keysToReport.length === 0) return;
  sendToClient(turn, client, {
    op: "cancelled-keys",
    keys: keysToReport,
    ...(reason === undefined ? {} : { reason }),
    ...(msg === undefined ? {} : { msg }),
  });
}

/** Keeps a task alive on behalf of a pseudo-client, such as a variable or queue. */
export function retainFor(turn: Turn, name: string, task: Task): void {
  const id = clientId(name);
  const client = getOrInsert(turn.state.clients, id, () => new ClientState(id));
  addDesire(turn, client, task);
}

export function releaseFor(turn: Turn, name: string, keys: Iterable<TaskKey>): void {
  const client = turn.state.clients.get(clientId(name));
  if (client === undefined) return;
  newStimulusId(turn, "client-releases-keys");
  for (const key of keys) {
    const task = turn.state.tasks.get(key);
    if (task !== undefined) undesire(turn, client, task);
  }
  runTransitions(turn);
  dropIdlePseudoClient(turn.state, client);
}

function addDesire(turn: Turn, client: ClientState, task: Task): void {
  newStimulusId(turn, "client-desires-keys");
  desire(client, task);
  if (task.state === "released") recommend(turn, task, "waiting");
  runTransitions(turn);
}

/** Makes a client desire a key that was kept for it, and reports the key's state. */
export function transferToClient(turn: Turn, client: ClientState, key: TaskKey): void {
  const task = turn.state.tasks.get(key);
  if (task === undefined) return;
  addDesire(turn, client, task);
  reportTaskState(turn, client, task);
}

/** Keeps fire-and-forget tasks alive until they have run. Returns false for any other client id. */
function handleFireAndForget(turn: Turn, client: ClientId, keys: Iterable<TaskKey>): boolean {
  if (client !== fireAndForget) return false;
  for (const key of keys) {
    const task = turn.state.tasks.get(key);
    const hasEnded = task === undefined || task.state === "memory" || task.state === "erred";
    if (!hasEnded) retainFor(turn, fireAndForget, task);
  }
  return true;
}
