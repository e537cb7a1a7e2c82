// Which client desires which key, and what it is told about one. Keys are kept alive by whoever desires
// them: variables, datasets and fire-and-forget do so as clients without a connection. What somebody
// desires and nobody waits for now runs after all others. Corresponds to client_desires_keys and
// client_releases_keys of dask's scheduler.py.
import { clientId, type SchedulerToClient, taskKey, type WireKey } from "@acme/protocol";
import { coreLimits } from "../limits.js";
import { reorder } from "../policy/ready-queue.js";
import { added, copyOf, has, removed, sizeOf } from "./collections.js";
import { erredMessage } from "./errors.js";
import { type ClientState, flag, isSet, rareOf, type Task } from "./model.js";
import type { EngineState } from "./state.js";
import { recommend, recommendRelease } from "./task-states.js";
import { type Turn, toClient } from "./turn.js";

export function desire(client: ClientState, task: Task): void {
  task.whoWants = added(task.whoWants, client);
  client.wants.add(task);
  if (isSet(task, flag.postponed)) resume(task);
}

/** A client no longer wants a key. */
export function undesire(turn: Turn, client: ClientState, task: Task): void {
  if (!client.wants.delete(task)) return;
  task.whoWants = removed(task.whoWants, client);
  if (task.whoWants !== null) return;
  if (sizeOf(task.dependents) === 0) recommend(turn, task, "forgotten");
  else if (task.waiters === 0) recommendRelease(turn, task);
}

/** Tells a client how a key stands, if there is something to tell. */
export function report(turn: Turn, client: ClientState, task: Task): void {
  if (task.state === "memory") toClient(turn, client, inMemoryMessage(task, client));
  else if (task.state === "erred") toClient(turn, client, erredMessage(task, client));
}

type KeyInMemory = Extract<SchedulerToClient, { op: "key-in-memory" }>;

/** Our clients hear how large a large value is: nothing else tells them what a forgotten future costs. */
export function inMemoryMessage(task: Task, client: ClientState): KeyInMemory {
  const message: KeyInMemory = { op: "key-in-memory", key: task.wire };
  if (client.acme > 0 && task.nbytes >= coreLimits.locatedBytes) message.nbytes = task.nbytes;
  return message;
}

/** A client does not wait for these keys now, or waits for them again. */
export function postponeKeys(
  state: EngineState,
  client: ClientState,
  { keys, postponed }: { readonly keys: readonly WireKey[]; readonly postponed: boolean },
): void {
  for (const wire of keys) {
    const task = state.tasks.get(taskKey(wire));
    if (task === undefined) continue;
    if (!postponed) resume(task);
    else if (sizeOf(task.whoWants) === 1 && has(task.whoWants, client)) postpone(task);
  }
}

/** With what only this task needs. */
function postpone(root: Task): void {
  if (sizeOf(root.dependents) > 0) return;
  const stack = [root];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (isSet(task, flag.postponed) || !isStillToRun(task)) continue;
    task.flags |= flag.postponed;
    rareOf(task).userPriority = task.userPriority;
    task.userPriority = coreLimits.postponedPriority;
    reorder(task);
    for (const input of copyOf(task.dependencies)) {
      if (input.whoWants === null && sizeOf(input.dependents) === 1) stack.push(input);
    }
  }
}

/** Somebody waits for it, or for what needs it. */
export function resume(root: Task): void {
  const stack = [root];
  for (let task = stack.pop(); task !== undefined; task = stack.pop()) {
    if (!isSet(task, flag.postponed)) continue;
    task.flags &= ~flag.postponed;
    task.userPriority = rareOf(task).userPriority;
    reorder(task);
    for (const input of copyOf(task.dependencies)) stack.push(input);
  }
}

const isStillToRun = ({ state }: Task): boolean =>
  state === "released" || state === "waiting" || state === "queued" || state === "no-worker";

export const fireAndForget = clientId("fire-and-forget");

/** It stands for a thing: it neither has a connection nor waits for one. */
export const isPseudo = ({ link, lingerUntilMs }: ClientState): boolean =>
  link < 0 && lingerUntilMs === Number.POSITIVE_INFINITY;

export function dropIfIdle(state: EngineState, client: ClientState): void {
  if (isPseudo(client) && client.wants.size === 0) state.clients.delete(client.id);
}

/** A task has run: whoever only wanted that wants it no more. */
export function forgetFired(turn: Turn, task: Task): void {
  const client = turn.state.clients.get(fireAndForget);
  if (client === undefined || !client.wants.has(task)) return;
  undesire(turn, client, task);
  dropIfIdle(turn.state, client);
}
