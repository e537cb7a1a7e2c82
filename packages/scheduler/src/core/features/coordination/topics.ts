// An event log by topic, like Dask's EventBroker. Workers, clients and the scheduler publish events, which
// are forwarded unchanged to subscribed clients. The history of each topic is bounded.
//
// `logEvent` publishes an event, and `handleLogEvent` does so for a client's request after checking its size.
import { Pickled, Serialized, WholeFloat } from "@acme/protocol";
import type { ClientState } from "../../engine/model.js";
import { log, rejectRequest, reply, sendToClient, type TurnWith } from "../../engine/turn.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";

type Turn = TurnWith<{ topics: TopicEvents }>;

export class TopicEvents {
  events: Map<string, [number, unknown][]> = new Map();
  subscribers: Map<string, Set<ClientState>> = new Map();
  /** The number of stored events. `values` is their total size, as measured by `countValues`. */
  eventCount = 0;
  values = 0;
}

export function logEvent(turn: Turn, topics: string | readonly string[], msg: unknown): void {
  const store = turn.state.topics;
  const event: [number, unknown] = [turn.nowMs / 1000, msg];
  const size = eventSize(event);
  for (const topic of typeof topics === "string" ? [topics] : topics) {
    let history = store.events.get(topic);
    if (history === undefined) {
      if (store.events.size >= coreLimits.topics) dropOldestTopic(store);
      history = [];
    } else store.events.delete(topic);
    // Reinsert the topic at the end, so that the least recently used topic is evicted first.
    store.events.set(topic, history);
    if (size < coreLimits.eventValues) storeEvent(store, history, event, size);
    const message = { op: "event" as const, topic, event };
    for (const client of store.subscribers.get(topic) ?? []) sendToClient(turn, client, message);
  }
}

function storeEvent(
  store: TopicEvents,
  history: [number, unknown][],
  event: [number, unknown],
  size: number,
): void {
  history.push(event);
  store.eventCount += 1;
  store.values += size;
  if (history.length > 2 * coreLimits.eventsPerTopic) {
    subtractEvents(store, history.splice(0, history.length - coreLimits.eventsPerTopic));
  }
  const isFull = () =>
    store.eventCount > coreLimits.events || store.values > coreLimits.allEventValues;
  while (isFull() && store.events.size > 1) dropOldestTopic(store);
  if (isFull()) subtractEvents(store, history.splice(0, Math.ceil(history.length / 2)));
}

function dropOldestTopic(store: TopicEvents): void {
  const oldest = store.events.keys().next().value as string;
  subtractEvents(store, store.events.get(oldest) ?? []);
  store.events.delete(oldest);
}

function subtractEvents(store: TopicEvents, events: readonly [number, unknown][]): void {
  store.eventCount -= events.length;
  for (const event of events) store.values -= eventSize(event);
}

/** Returns an error message if an event is too large to store, and null otherwise. */
function sizeProblem(msg: unknown): string | null {
  const { eventValues } = coreLimits;
  if (countValues(msg, eventValues) < eventValues) return null;
  return `an event holds at most ${eventValues} values or as many KiB: log less, or scatter the data`;
}

const eventSize = ([, msg]: readonly [number, unknown]): number =>
  countValues(msg, coreLimits.eventValues);

/** Measures an event as its number of values plus its KiB of data. Stops counting at `limit`. */
function countValues(value: unknown, limit: number): number {
  if (typeof value === "string") return 1 + Math.floor(value.length / 1024);
  if (value instanceof Uint8Array) return 1 + Math.floor(value.byteLength / 1024);
  if (typeof value !== "object" || value === null || value instanceof WholeFloat) return 1;
  if (value instanceof Serialized || value instanceof Pickled) {
    return 1 + Math.floor(value.nbytes / 1024);
  }
  let count = 1;
  for (const item of value instanceof Map ? value.entries() : (value as Iterable<unknown>)) {
    if (count >= limit) break;
    count += countValues(item, limit - count);
  }
  return count;
}

export function subscribe(turn: Turn, client: ClientState, topic: string): void {
  const subscribers = turn.state.topics.subscribers;
  const clients = subscribers.get(topic);
  if (clients !== undefined) clients.add(client);
  else if (subscribers.size < coreLimits.topics) subscribers.set(topic, new Set([client]));
  else {
    const text = `client ${client.id} may not subscribe: there are ${subscribers.size} topics`;
    log(turn, { level: "warn", event: "too-many-topics", text, client: client.id });
  }
}

export function unsubscribe(turn: Turn, client: ClientState, topic: string): void {
  const subscribers = turn.state.topics.subscribers;
  const clients = subscribers.get(topic);
  if (clients === undefined) return;
  clients.delete(client);
  if (clients.size === 0) subscribers.delete(topic);
}

/** Removes the subscriptions of a client that has disconnected. */
export function unsubscribeAll(turn: Turn, client: ClientState): void {
  for (const topic of [...turn.state.topics.subscribers.keys()]) unsubscribe(turn, client, topic);
}

type LogEvent = Extract<CoreRequest, { op: "log_event" }>;

export function handleLogEvent(turn: Turn, requestId: RequestId, { topic, msg }: LogEvent): void {
  const problem = sizeProblem(msg);
  if (problem !== null) {
    rejectRequest(turn, requestId, problem, "ValueError");
    return;
  }
  turn.state.features.logEvent(turn, topic, msg);
  reply(turn, requestId, null);
}
