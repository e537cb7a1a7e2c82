// Each scheduler step (one batch of events) has a budget of keys, so that releasing a million tasks does not
// block other clients. The rest is queued here, in order per client, for steps that follow immediately.

import { type ClientToScheduler, taskKey } from "@acme/protocol";
import { coreLimits } from "../../limits.js";
import { beginSettling, isSettling } from "../failures/recovery.js";
import type { ClientState, ClientWork } from "../model.js";
import { type Turn, wakeBy } from "../turn.js";

/** Returns a message's cost against the step's budget of keys. */
function messageCost(message: ClientToScheduler): number {
  switch (message.op) {
    case "update-graph":
      return message.graph === undefined ? 0 : message.graph.keys.length;
    case "client-desires-keys":
    case "client-releases-keys":
    case "cancel-keys":
    case "postpone-keys":
      return message.keys.length;
    default:
      return 0;
  }
}

const workCost = (pending: ClientWork): number => {
  if (pending.type === "message") return messageCost(pending.message);
  return pending.type === "part" ? (pending.to - pending.from) * pending.cut.plan.keysPerTask : 0;
};

/** Checks whether a new client's message refers to tasks of an earlier scheduler. */
function refersToPredecessor({ state }: Turn, message: ClientToScheduler): boolean {
  if ("again" in message && message.again === true) return true;
  if (message.op !== "client-desires-keys" || message.all !== true) return false;
  return message.keys.some((wire) => state.tasks.get(taskKey(wire)) === undefined);
}

/** Returns true if the message can be handled now. Otherwise queues it, and returns false. */
export function admitOrEnqueue(
  turn: Turn,
  client: ClientState,
  message: ClientToScheduler,
): boolean {
  const cost = messageCost(message);
  if (!client.hasSentKeys && refersToPredecessor(turn, message)) beginSettling(turn);
  if (client.pending.length === 0 && cost <= turn.keysLeft && !isSettling(turn)) {
    turn.keysLeft -= cost;
    return true;
  }
  for (const part of splitMessage(message, turn.state.settings.keysPerStep)) {
    enqueuePending(turn, client, { type: "message", message: part });
  }
  if (client.pending.length > coreLimits.messagesPending) {
    turn.out.close.push({ link: client.link, reason: "too many messages behind a graph update" });
  }
  return false;
}

/** Appends work to the client's queue. */
function enqueuePending(turn: Turn, client: ClientState, pending: ClientWork): void {
  client.pending.push(pending);
  if (client.pending[0]?.type !== "blocked") turn.state.backlog.add(client);
}

/**
 * Splits a long list of keys into several messages. (Graphs are split later, when they are applied.)
 * Cancellations are handled last part first. The first tasks are the running ones, and cancelling them
 * first would let the waiting tasks start.
 */
function splitMessage(message: ClientToScheduler, maxKeys: number): ClientToScheduler[] {
  const isCancel = message.op === "cancel-keys";
  const isList =
    message.op === "client-desires-keys" ||
    message.op === "client-releases-keys" ||
    message.op === "postpone-keys";
  // A message with `all` must not be split, because it releases every key that it omits.
  if (!(isCancel || isList) || message.keys.length <= maxKeys || "all" in message) return [message];
  const parts: ClientToScheduler[] = [];
  for (let start = 0; start < message.keys.length; start += maxKeys) {
    parts.push({ ...message, keys: message.keys.slice(start, start + maxKeys) });
  }
  return isCancel ? parts.reverse() : parts;
}

/**
 * Dequeues the client's next item if it fits this step's budget, or returns null. An item larger than the
 * whole budget gets a step to itself.
 */
export function dequeuePending(turn: Turn, client: ClientState): ClientWork | null {
  const next = client.pending[0];
  if (next === undefined || next.type === "blocked") {
    turn.state.backlog.delete(client);
    return null;
  }
  const cost = workCost(next);
  const hasFullBudget = turn.keysLeft === turn.state.settings.keysPerStep;
  if (cost > turn.keysLeft && !hasFullBudget) return null;
  turn.keysLeft -= cost;
  client.pending.shift();
  return next;
}

/** Moves the served clients to the end of the backlog, and requests another step if work remains. */
export function requeueClients(turn: Turn, served: Iterable<ClientState>): void {
  const { backlog } = turn.state;
  for (const client of served) if (backlog.delete(client)) backlog.add(client);
  if (backlog.size > 0) wakeBy(turn, turn.nowMs);
}
