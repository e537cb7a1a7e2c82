// The client core's state machine. `step` applies a batch of events in order, then starts the gathers and
// the heartbeat that are due.
//
// Invariants:
// - A key has an entry exactly as long as its reference count (`desires`) is positive.
// - A report about a key counts only after the key's latest graph has been acknowledged.
// - Messages from an earlier connection are ignored.
//
// Example: graph 0 submits `x`, the program cancels it, and graph 1 submits it again. A `task-erred` for
// `x` that arrives before graph 1 is acknowledged is about the old task, so the new future stays pending.
import {
  assert,
  assertNever,
  type ClientToScheduler,
  type SchedulerToClient,
  type TaskKey,
  taskKey,
  unknownKeyReason,
  type WireKey,
  wireKey,
} from "@acme/protocol";
import { clientLimits } from "../limits.js";
import {
  deliverOrGather,
  failGather,
  gatherFailed,
  onGathered,
  onUnwanted,
  onWanted,
  requestGathers,
} from "./gather.js";
import { addGraph, graphUpdate, onGraphReceived, resendGraphs, setOrigin } from "./recipes.js";
import {
  type ClientEvent,
  type ClientLogEntry,
  type ClientOutbox,
  type ClientState,
  type FutureEntry,
  type Link,
  newEntry,
  type Turn,
} from "./state.js";
import { omitSentTemplates, releaseTemplate } from "./templates.js";

/**
 * Applies events to the state and says in `out` what to do about it. Synchronous; the same state,
 * events and time give the same outbox.
 *
 * @param nowMs - any clock that does not run backwards
 * @param out - appended to, except `wakeAtMs`, which is set; the caller empties it
 */
export function step(
  state: ClientState,
  events: readonly ClientEvent[],
  nowMs: number,
  out: ClientOutbox,
): void {
  const turn: Turn = { state, nowMs, out };
  for (const event of events) apply(turn, event);
  requestGathers(turn);
  sendHeartbeatIfDue(turn);
  out.wakeAtMs = nextWakeMs(state);
}

function apply(turn: Turn, event: ClientEvent): void {
  switch (event.type) {
    case "submitted":
      return void onSubmitted(turn, event);
    case "desired":
      return void onDesired(turn, event.keys);
    case "released":
      return void onReleased(turn, event.keys);
    case "cancelled":
      return void onCancelled(turn, event.keys, event.force);
    case "wanted":
      return void onWanted(turn, event.keys);
    case "said":
      return void sendOrQueue(turn, event.message);
    case "connected":
      return void onConnected(turn, event.link, event.isNew === true);
    case "disconnected":
      return void onDisconnected(turn, event.link);
    case "scheduler-messages":
      return void onSchedulerMessages(turn, event.link, event.messages);
    case "gathered":
      return void onGathered(turn, event.gatherId, event.values);
    case "gather-failed":
      return void gatherFailed(turn, event.gatherId, event.message);
    case "closed":
      return void onClosed(turn, event.reason);
    default:
      assertNever(event);
  }
}

function onSchedulerMessages(turn: Turn, link: Link, messages: readonly SchedulerToClient[]): void {
  // Ignore late messages from an earlier connection.
  if (link !== turn.state.link) return;
  for (const message of messages) onReport(turn, message);
}

function nextWakeMs(state: ClientState): number {
  let wakeAtMs = state.link === null ? Number.POSITIVE_INFINITY : state.nextHeartbeatMs;
  for (const atMs of state.gatherAtMs.values()) if (atMs < wakeAtMs) wakeAtMs = atMs;
  return wakeAtMs;
}

// Requests from the program: submitting, referencing, releasing and cancelling keys. References are counted
// here, so the scheduler is notified only of a key's first reference and last release.

function onSubmitted(
  turn: Turn,
  { graph, desired: keys, reusable }: Extract<ClientEvent, { type: "submitted" }>,
): void {
  const { state, out } = turn;
  const sent = addGraph(state, graph);
  // Keep the graph with all its templates, because the next connection may be to a new scheduler.
  if (!state.closed) state.unacknowledged.set(sent.sequence, sent);
  for (const key of keys) {
    let entry = state.futures.get(key);
    if (entry === undefined) {
      entry = newEntry(key);
      state.futures.set(key, entry);
    } else if (entry.status === "cancelled") resetCancelled(entry);
    // This graph supersedes earlier reports about the key, including a restart.
    setOrigin(state, entry, sent);
    entry.desires += 1;
  }
  if (state.closed) {
    markCancelled(turn, keys, "closed", "the client is closed");
    return;
  }
  if (state.link !== null) {
    const trimmedGraph = reusable?.size ? omitSentTemplates(state, graph, reusable) : graph;
    out.toScheduler.push(graphUpdate(state, sent.sequence, trimmedGraph));
  }
}

/** Resets a cancelled key that is submitted again. */
function resetCancelled(entry: FutureEntry): void {
  entry.status = "pending";
  entry.value = null;
  entry.failedGathers = 0;
}

function onDesired(turn: Turn, keys: readonly TaskKey[]): void {
  const newKeys: TaskKey[] = [];
  for (const key of keys) {
    let entry = turn.state.futures.get(key);
    if (entry === undefined) {
      entry = newEntry(key);
      turn.state.futures.set(key, entry);
      newKeys.push(key);
    }
    entry.desires += 1;
  }
  if (turn.state.closed) {
    markCancelled(turn, newKeys, "closed", "the client is closed");
    return;
  }
  sendKeys(turn, "client-desires-keys", newKeys);
}

function onReleased(turn: Turn, keys: readonly TaskKey[]): void {
  const releasedKeys: TaskKey[] = [];
  for (const key of keys) {
    const entry = turn.state.futures.get(key);
    assert(entry !== undefined, `released a key that nobody desires: ${key}`);
    entry.desires -= 1;
    if (entry.desires > 0) continue;
    turn.state.futures.delete(key);
    turn.state.gatherAtMs.delete(key);
    if (entry.origin !== null) setOrigin(turn.state, entry, null);
    // Cancelled keys need no release message, because the scheduler has already released them.
    if (entry.status !== "cancelled") releasedKeys.push(key);
  }
  const { link, closed, queuedReleases } = turn.state;
  if (link === null && !closed) for (const key of releasedKeys) queuedReleases.push(key);
  sendKeys(turn, "client-releases-keys", releasedKeys);
}

function onCancelled(turn: Turn, keys: readonly TaskKey[], force: boolean): void {
  const { state } = turn;
  const activeKeys = keys.filter((key) => {
    const entry = state.futures.get(key);
    return entry !== undefined && entry.status !== "cancelled";
  });
  if (activeKeys.length === 0) return;
  markCancelled(turn, activeKeys, "cancelled", "this client called cancel()");
  if (state.link !== null) {
    sendCancelled(turn, activeKeys, force);
  } else if (force && !state.closed) {
    // Queue only forced cancels. An ordinary cancel takes effect on reconnect, because the key is missing
    // from the list of wanted keys that is sent then.
    for (const key of activeKeys) state.queuedCancels.push(key);
  }
}

/** Marks keys as cancelled, regardless of their current status. */
function markCancelled(turn: Turn, keys: Iterable<TaskKey>, reason: string, message: string): void {
  for (const key of keys) {
    const entry = turn.state.futures.get(key);
    if (entry === undefined || entry.status === "cancelled") continue;
    entry.status = "cancelled";
    entry.value = null;
    entry.failure = null;
    onUnwanted(turn.state, entry);
    if (entry.origin !== null) setOrigin(turn.state, entry, null);
    turn.out.settled.push({ key, status: "cancelled", reason, message });
  }
}

/** Sends cancellations, last keys first. Otherwise the freed threads would start the later tasks. */
function sendCancelled(turn: Turn, keys: readonly TaskKey[], force: boolean): void {
  const maxKeys = clientLimits.keysPerMessage;
  for (let end = keys.length; end > 0; end -= maxKeys) {
    const chunk = keys.slice(Math.max(0, end - maxKeys), end).map(wireKey);
    turn.out.toScheduler.push({ op: "cancel-keys", keys: chunk, force });
  }
}

/** Sends keys, appending them to the previous message if it has the same `op` and is not full. */
function sendKeys(
  turn: Turn,
  op: "client-desires-keys" | "client-releases-keys",
  keys: readonly TaskKey[],
): void {
  if (keys.length === 0 || turn.state.link === null) return;
  const { toScheduler } = turn.out;
  const previousMessage = toScheduler.at(-1);
  let batchKeys = previousMessage?.op === op ? previousMessage.keys : null;
  for (const key of keys) {
    if (batchKeys === null || batchKeys.length >= clientLimits.keysPerMessage) {
      batchKeys = [];
      toScheduler.push({ op, keys: batchKeys });
    }
    batchKeys.push(wireKey(key));
  }
}

// Connections. Futures survive a reconnect, after which the client sends everything that the scheduler may
// have missed: unacknowledged graphs, queued cancellations, and the full set of desires.
function onConnected(turn: Turn, link: Link, isNew: boolean): void {
  const { state, out, nowMs } = turn;
  state.link = link;
  state.nextHeartbeatMs = nowMs + state.heartbeatIntervalMs;
  resendGraphs(turn, isNew);
  sendCancelled(turn, state.queuedCancels, true);
  state.queuedCancels = [];
  const released = state.queuedReleases.filter((key) => !state.futures.has(key));
  state.queuedReleases = [];
  sendKeys(turn, "client-releases-keys", released);
  // Sent even when empty: it replaces whatever the scheduler still holds for this client.
  out.toScheduler.push({ op: "client-desires-keys", keys: allDesiredKeys(turn), all: true });
  for (const message of state.queuedMessages.splice(0)) out.toScheduler.push(message);
  for (const entry of state.futures.values()) {
    releaseTemplate(entry);
    if (entry.wanted && entry.status === "finished") deliverOrGather(turn, entry);
  }
}

/** Sends a general message, or queues it, up to a limit, while disconnected. */
function sendOrQueue({ state, out }: Turn, message: ClientToScheduler): void {
  if (state.link !== null) out.toScheduler.push(message);
  else if (!state.closed && state.queuedMessages.length < clientLimits.owedMessages) {
    state.queuedMessages.push(message);
  }
}

function allDesiredKeys(turn: Turn): WireKey[] {
  const keys: WireKey[] = [];
  for (const entry of turn.state.futures.values()) {
    if (entry.status !== "cancelled") keys.push(wireKey(entry.key));
  }
  return keys;
}

function onDisconnected(turn: Turn, link: Link): void {
  const { state, out } = turn;
  if (state.link !== link) return;
  state.link = null;
  state.nextHeartbeatMs = Number.POSITIVE_INFINITY;
  // After reconnecting, gathers are rescheduled from the entries' `wanted` flags.
  state.gatherAtMs.clear();
  // Messages of this step were meant for the connection that is gone.
  out.toScheduler.length = 0;
}

/** Closes the client: cancels unfinished futures and fails the fetches that are still waiting. */
function onClosed(turn: Turn, reason: string): void {
  const { state } = turn;
  if (state.link !== null) onDisconnected(turn, state.link);
  state.closed = true;
  for (const sent of [...state.unacknowledged.values(), ...state.recipes.values()]) {
    sent.graph = null;
  }
  state.unacknowledged.clear();
  state.recipes.clear();
  state.templates.clear();
  state.recipeBytes = 0;
  state.queuedCancels = [];
  state.queuedReleases = [];
  state.queuedMessages = [];
  const unfinishedKeys: TaskKey[] = [];
  for (const entry of state.futures.values()) {
    if (entry.status === "pending" || entry.status === "lost") unfinishedKeys.push(entry.key);
    else if (entry.wanted) failGather(turn, entry, reason);
  }
  markCancelled(turn, unfinishedKeys, "closed", reason);
}

function sendHeartbeatIfDue(turn: Turn): void {
  const { state, nowMs, out } = turn;
  if (state.link === null || nowMs < state.nextHeartbeatMs) return;
  out.toScheduler.push({ op: "heartbeat-client" });
  state.nextHeartbeatMs = nowMs + state.heartbeatIntervalMs;
}

// Messages from the scheduler. A report about a key counts only after the key's graph has been
// acknowledged. Until then it refers to an earlier future with the same key.

const unknownKeyText =
  "the scheduler does not know it, probably after a restart: submit or scatter it again";

type Report<Op> = Extract<SchedulerToClient, { op: Op }>;

function onReport(turn: Turn, message: SchedulerToClient): void {
  switch (message.op) {
    case "graph-received":
      onGraphReceived(turn, message.sequence);
      return;
    case "key-in-memory":
      onKeyInMemory(turn, message);
      return;
    case "task-erred":
      onTaskErred(turn, message);
      return;
    case "lost-data":
      onLostData(turn, message.key);
      return;
    case "task-retried":
      onTaskRetried(turn, message.key);
      return;
    case "cancelled-keys":
      onCancelledKeys(turn, message);
      return;
    case "restart":
      onRestart(turn);
      return;
    case "adjust-heartbeat-interval":
      adjustHeartbeat(turn, message.interval * 1000);
      return;
    case "error":
      log(turn, "warn", "scheduler-error", message.message ?? "the scheduler gave no text");
      return;
    case "stream-start":
      if (message.warning) log(turn, "warn", "version-mismatch", message.warning);
      return;
    case "event":
      if (message.topic === "warn") log(turn, "warn", "no-worker", eventText(message.event));
      else turn.out.events.push([message.topic, message.event]);
      return;
    case "stream-closed":
    case "close":
      return;
    default:
      assertNever(message);
  }
}

/** Returns the text of a `[time, text]` event. */
const eventText = (event: unknown): string => String(Array.isArray(event) ? event[1] : event);

const sequenceOf = ({ origin }: FutureEntry): number => origin?.sequence ?? -1;

/** Returns the future that a scheduler report refers to, or undefined if the report should be ignored. */
function entryForReport(state: ClientState, key: WireKey): FutureEntry | undefined {
  const entry = state.futures.get(taskKey(key));
  if (entry === undefined || entry.status === "cancelled") return undefined;
  return sequenceOf(entry) > state.receivedSequence ? undefined : entry;
}

function onKeyInMemory(turn: Turn, message: Report<"key-in-memory">): void {
  const entry = entryForReport(turn.state, message.key);
  if (entry === undefined) return;
  if (entry.value === null && message.result !== undefined) entry.value = message.result;
  entry.holder = message.workers?.[0] ?? null;
  if (entry.status !== "finished") {
    entry.status = "finished";
    entry.failure = null;
    turn.out.settled.push({ key: entry.key, status: "finished", nbytes: message.nbytes });
  }
  if (entry.wanted) deliverOrGather(turn, entry);
}

function onTaskErred(turn: Turn, message: Report<"task-erred">): void {
  const entry = entryForReport(turn.state, message.key);
  if (entry === undefined || entry.value !== null) return;
  const { op: _op, key: _key, ...failure } = message;
  const { exception, traceback } = failure;
  entry.status = "error";
  entry.failure = failure;
  onUnwanted(turn.state, entry);
  turn.out.settled.push({ key: entry.key, status: "error", exception, traceback });
}

function onLostData(turn: Turn, key: WireKey): void {
  const entry = entryForReport(turn.state, key);
  if (entry === undefined || entry.value !== null || entry.status !== "finished") return;
  entry.status = "lost";
  turn.state.gatherAtMs.delete(entry.key);
  turn.out.settled.push({ key: entry.key, status: "lost" });
}

function onTaskRetried(turn: Turn, key: WireKey): void {
  const entry = entryForReport(turn.state, key);
  if (entry === undefined || entry.value !== null || entry.status === "pending") return;
  entry.status = "pending";
  entry.failure = null;
  turn.state.gatherAtMs.delete(entry.key);
  turn.out.settled.push({ key: entry.key, status: "pending" });
}

function onCancelledKeys(turn: Turn, message: Report<"cancelled-keys">): void {
  const keys: TaskKey[] = [];
  const isUnknown = message.reason === unknownKeyReason;
  for (const key of message.keys) {
    const entry = entryForReport(turn.state, key);
    if (entry === undefined) continue;
    // Keep a result that arrived inline, and keep an error if the scheduler merely does not know the key.
    const isKept = entry.value !== null || (isUnknown && entry.status === "error");
    if (!isKept) keys.push(entry.key);
  }
  markCancelled(turn, keys, message.reason ?? "", message.msg ?? (isUnknown ? unknownKeyText : ""));
  // Release the keys, since a request for them may still be in flight and would make the scheduler keep
  // them.
  sendKeys(turn, "client-releases-keys", keys);
}

/** Cancels futures after a restart, except those whose graphs reach the scheduler after it. */
function onRestart(turn: Turn): void {
  const { futures, receivedSequence } = turn.state;
  const keys: TaskKey[] = [];
  for (const entry of futures.values()) {
    if (sequenceOf(entry) <= receivedSequence) keys.push(entry.key);
  }
  markCancelled(turn, keys, "restart", "the cluster was restarted");
}

function adjustHeartbeat(turn: Turn, wantedMs: number): void {
  const { heartbeatMinMs, heartbeatMaxMs } = clientLimits;
  const intervalMs = Math.min(Math.max(wantedMs, heartbeatMinMs), heartbeatMaxMs);
  turn.state.heartbeatIntervalMs = intervalMs;
  turn.state.nextHeartbeatMs = Math.min(turn.state.nextHeartbeatMs, turn.nowMs + intervalMs);
}

function log(turn: Turn, level: ClientLogEntry["level"], event: string, message: string): void {
  turn.out.log.push({ level, event, message });
}
