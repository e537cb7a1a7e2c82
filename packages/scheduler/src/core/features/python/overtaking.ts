// Dask's clients talk to their scheduler over two connections: they ask over one, and tell and are told over
// the other. What goes over one overtakes what goes over the other, on dask's own scheduler too:
//
// - They take a task for pending again when they read the answer to retry(). An outcome that they read before
//   is forgotten, and they would wait for ever. So they are told outcomes again, a little later.
// - The same data has the same key whenever it is scattered. The release of an earlier future comes after the
//   request to scatter it anew, and would take the new data away. So it is passed over, and the request
//   answered only when no such release can come any more. Where it came just before, workers may be about
//   to free the data, and get the new a little later.
import { type TaskKey, taskKey } from "@acme/protocol";
import { has } from "../../engine/collections.js";
import { report } from "../../engine/desires.js";
import type { ClientState, Task } from "../../engine/model.js";
import { retry as retryTasks } from "../../engine/transitions.js";
import { announce, reply, stimulate, type TurnWith, wakeBy } from "../../engine/turn.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";

/** Outcomes that a client may have forgotten. */
interface Retried {
  readonly client: ClientState;
  readonly tasks: readonly Task[];
  atMs: number;
  pauseMs: number;
}

/** Data that a client scatters while it still has futures of it, or had until now. */
export interface Renewal {
  readonly client: ClientState;
  readonly keys: readonly TaskKey[];
  readonly untilMs: number;
}

interface Answer extends Renewal {
  readonly requestId: RequestId;
  readonly value: unknown;
}

export interface Overtaking {
  retried: Retried[];
  answers: Answer[];
  /** When the first of them is due. */
  overtakenMs: number;
}

type Turn = TurnWith<Overtaking>;

export function retry(
  turn: Turn,
  requestId: RequestId,
  { client: id, keys }: Extract<CoreRequest, { op: "retry" }>,
): void {
  const { state } = turn;
  stimulate(turn, "retry");
  if (id !== undefined) announce(turn, [id], "retry", { count: keys.length });
  const failed = keys.flatMap((key) => state.tasks.get(taskKey(key)) ?? []);
  let tasks = [...retryTasks(turn, failed)];
  const client = state.clients.get(id as never);
  if (client !== undefined) {
    // Dask's clients look each key up among their futures, and raise where they have none.
    tasks = tasks.filter((task) => has(task.whoWants, client));
    const pauseMs = coreLimits.retoldMs;
    if (client.acme === 0) {
      state.retried.push({ client, tasks, atMs: turn.nowMs + pauseMs, pauseMs });
      dueBy(turn, turn.nowMs + pauseMs);
    }
  }
  reply(
    turn,
    requestId,
    tasks.map((task) => task.wire),
  );
}

function dueBy({ state }: Turn, atMs: number): void {
  state.overtakenMs = Math.min(state.overtakenMs, atMs);
}

/** Tells outcomes again whose time has come; at growing pauses, because nobody says that it was read. */
function tellRetried(turn: Turn, one: Retried): boolean {
  if (one.atMs > turn.nowMs) return true;
  for (const task of one.tasks) {
    if (has(task.whoWants, one.client)) report(turn, one.client, task);
  }
  one.pauseMs *= 4;
  one.atMs = turn.nowMs + one.pauseMs;
  return one.pauseMs <= coreLimits.retoldMaxMs;
}

/** A client puts data into the cluster; undefined if no release of the same can be on its way. */
export function renew(
  turn: Turn,
  client: ClientState | undefined,
  keys: Iterable<TaskKey>,
): Renewal | undefined {
  if (client === undefined || client.acme > 0) return undefined;
  const wanted = [...keys].filter((key) =>
    has(turn.state.tasks.get(key)?.whoWants ?? null, client),
  );
  if (wanted.length === 0) return undefined;
  client.renewed ??= new Set();
  for (const key of wanted) client.renewed.add(key);
  return { client, keys: wanted, untilMs: turn.nowMs + coreLimits.releaseOnItsWayMs };
}

/** When data may go to workers: none is to free it as that which a client has just released. */
export function freedBy(
  turn: Turn,
  client: ClientState | undefined,
  keys: Iterable<TaskKey>,
): number {
  const released = client?.releasedData;
  if (released == null) return 0;
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const key of keys) lastMs = Math.max(lastMs, released.get(key) ?? lastMs);
  const freedMs = lastMs + coreLimits.releaseOnItsWayMs;
  return freedMs > turn.nowMs ? freedMs : 0;
}

/** Releases count again. */
export function endRenewal({ client, keys }: Renewal): void {
  for (const key of keys) client.renewed?.delete(key);
  if (client.renewed?.size === 0) client.renewed = null;
}

/** Answers who has put data into the cluster. */
export function answerRenewed(
  turn: Turn,
  requestId: RequestId,
  value: unknown,
  renewal: Renewal | undefined,
): void {
  if (renewal === undefined) {
    reply(turn, requestId, value);
    return;
  }
  turn.state.answers.push({ ...renewal, requestId, value });
  dueBy(turn, renewal.untilMs);
}

export function tendOvertaking(turn: Turn): void {
  const { state } = turn;
  if (state.overtakenMs <= turn.nowMs) {
    state.overtakenMs = Number.POSITIVE_INFINITY;
    state.retried = state.retried.filter((one) => tellRetried(turn, one));
    for (const { atMs } of state.retried) dueBy(turn, atMs);
    state.answers = state.answers.filter((one) => !answered(turn, one));
    for (const { untilMs } of state.answers) dueBy(turn, untilMs);
  }
  wakeBy(turn, state.overtakenMs);
}

function answered(turn: Turn, answer: Answer): boolean {
  if (answer.untilMs > turn.nowMs) return false;
  endRenewal(answer);
  reply(turn, answer.requestId, answer.value);
  return true;
}
