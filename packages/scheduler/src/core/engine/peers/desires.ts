// Tracks which clients desire which keys, and reports key states to them. A desired key stays alive;
// variables, datasets and fire-and-forget use pseudo-clients for this. A desired key that is not being
// awaited can be postponed to run last. Corresponds to Dask's client_desires_keys and client_releases_keys.
import { clientId, type SchedulerToClient, taskKey, type WireKey } from "@acme/protocol";
import { coreLimits } from "../../limits.js";
import { reorder } from "../../policy/ready-queue.js";
import { copyItems, has, sizeOf, withItem, withoutItem } from "../collections.js";
import { erredMessage } from "../errors.js";
import type { ClientState } from "../model.js";
import { ensureExtras, hasFlag, type Task } from "../model.js";
import type { EngineState } from "../state.js";
import { flag } from "../task-flags.js";
import { recommend, recommendRelease } from "../task-states.js";
import { sendToClient, type Turn } from "../turn.js";

export function desire(client: ClientState, task: Task): void {
  task.whoWants = withItem(task.whoWants, client);
  client.wants.add(task);
  if (hasFlag(task, flag.postponed)) restorePriority(task);
}

/** Removes a client's interest in a task, and releases the task if nothing else needs it. */
export function undesire(turn: Turn, client: ClientState, task: Task): void {
  if (!client.wants.delete(task)) return;
  task.whoWants = withoutItem(task.whoWants, client);
  if (task.whoWants !== null) return;
  if (sizeOf(task.dependents) === 0) recommend(turn, task, "forgotten");
  else if (task.waiters === 0) recommendRelease(turn, task);
}

/** Reports a task's state to a client, if the task has finished or failed. */
export function reportTaskState(turn: Turn, client: ClientState, task: Task): void {
  if (task.state === "memory") sendToClient(turn, client, inMemoryMessage(task, client));
  else if (task.state === "erred") sendToClient(turn, client, erredMessage(task, client));
}

type KeyInMemory = Extract<SchedulerToClient, { op: "key-in-memory" }>;

/** Builds a `key-in-memory` message. acme clients also get the size of a large value, to judge its cost. */
export function inMemoryMessage(task: Task, client: ClientState): KeyInMemory {
  const message: KeyInMemory = { op: "key-in-memory", key: task.wire };
  if (client.acme > 0 && task.nbytes >= coreLimits.locatedBytes) message.nbytes = task.nbytes;
  return message;
}

/** Postpones keys that a client is not awaiting, or restores their priority. */
export function postponeKeys(
  state: EngineState,
  client: ClientState,
  { keys, postponed }: { readonly keys: readonly WireKey[]; readonly postponed: boolean },
): void {
  for (const wire of keys) {
    const task = state.tasks.get(taskKey(wire));
    if (task === undefined) continue;
    if (!postponed) restorePriority(task);
    else if (sizeOf(task.whoWants) === 1 && has(task.whoWants, client)) postpone(task);
  }
}

/** Gives the lowest priority to a task, and to the dependencies that only it needs. */
function postpone(root: Task): void {
  if (sizeOf(root.dependents) > 0) return;
  const stack = [root];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (hasFlag(task, flag.postponed) || !isUnfinished(task)) continue;
    task.flags |= flag.postponed;
    ensureExtras(task).userPriority = task.userPriority;
    task.userPriority = coreLimits.postponedPriority;
    reorder(task);
    for (const input of copyItems(task.dependencies)) {
      if (input.whoWants === null && sizeOf(input.dependents) === 1) stack.push(input);
    }
  }
}

/** Restores the priority of a postponed task and its dependencies. */
export function restorePriority(root: Task): void {
  const stack = [root];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (!hasFlag(task, flag.postponed)) continue;
    task.flags &= ~flag.postponed;
    task.userPriority = ensureExtras(task).userPriority;
    reorder(task);
    for (const input of copyItems(task.dependencies)) stack.push(input);
  }
}

const isUnfinished = ({ state }: Task): boolean =>
  state === "released" || state === "waiting" || state === "queued" || state === "no-worker";

export const fireAndForget = clientId("fire-and-forget");

/** Checks for a pseudo-client, such as a variable's, which has no connection and expects none. */
export const isPseudoClient = ({ link, reconnectDeadlineMs }: ClientState): boolean =>
  link < 0 && reconnectDeadlineMs === Number.POSITIVE_INFINITY;

export function dropIdlePseudoClient(state: EngineState, client: ClientState): void {
  if (isPseudoClient(client) && client.wants.size === 0) state.clients.delete(client.id);
}

/** Releases the fire-and-forget reference to a task that has ended. */
export function releaseFireAndForget(turn: Turn, task: Task): void {
  const client = turn.state.clients.get(fireAndForget);
  if (client === undefined || !client.wants.has(task)) return;
  undesire(turn, client, task);
  dropIdlePseudoClient(turn.state, client);
}
