// Works around races in Dask's client, which uses separate connections for requests and for its stream.
// Messages on one can overtake those on the other, with Dask's own scheduler too.
//
// - The client resets a future to pending when it reads the reply to retry(). If the new outcome arrived
//   first, the client would wait forever. So outcomes are sent again a little later.
// - Equal data always gets the same key. The release of an old future can arrive after a new scatter, and
//   would delete the new data. So such releases are ignored, and the reply is delayed until none can be in
//   flight. If the release arrived just before the scatter, the upload is delayed until workers have freed
//   the old data.
//
// `retry` handles the first race. `beginRenewal`, `freedAtMs` and `replyAfterRenewal` handle the second; a
// "renewal" is a scatter of keys that the client already has. `updateOvertaking` sends the delayed messages.
import { type TaskKey, taskKey } from "@acme/protocol";
import { has } from "../../engine/collections.js";
import type { ClientState, Task } from "../../engine/model.js";
import { reportTaskState } from "../../engine/peers/desires.js";
import { retry as retryTasks } from "../../engine/transitions.js";
import { newStimulusId, publishEvent, reply, type TurnWith, wakeBy } from "../../engine/turn.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";

/** Retried tasks whose outcomes the client may have discarded. */
interface RetriedTasks {
  readonly client: ClientState;
  readonly tasks: readonly Task[];
  atMs: number;
  pauseMs: number;
}

/** A scatter of keys that the client still desires, and whose release may be in flight. */
export interface Renewal {
  readonly client: ClientState;
  readonly keys: readonly TaskKey[];
  readonly untilMs: number;
}

interface DelayedReply extends Renewal {
  readonly requestId: RequestId;
  readonly value: unknown;
}

export interface Overtaking {
  retried: RetriedTasks[];
  answers: DelayedReply[];
  /** When the next entry of `retried` or `answers` is due. */
  overtakenMs: number;
}

type Turn = TurnWith<Overtaking>;

export function retry(
  turn: Turn,
  requestId: RequestId,
  { client: id, keys }: Extract<CoreRequest, { op: "retry" }>,
): void {
  const { state } = turn;
  newStimulusId(turn, "retry");
  if (id !== undefined) publishEvent(turn, [id], "retry", { count: keys.length });
  const failedTasks = keys.flatMap((key) => state.tasks.get(taskKey(key)) ?? []);
  let tasks = [...retryTasks(turn, failedTasks)];
  const client = state.clients.get(id as never);
  if (client !== undefined) {
    // Dask's client raises an error for any returned key that it has no future for.
    tasks = tasks.filter((task) => has(task.whoWants, client));
    const pauseMs = coreLimits.resendMs;
    if (client.acme === 0) {
      state.retried.push({ client, tasks, atMs: turn.nowMs + pauseMs, pauseMs });
      scheduleBy(turn, turn.nowMs + pauseMs);
    }
  }
  reply(
    turn,
    requestId,
    tasks.map((task) => task.wire),
  );
}

function scheduleBy({ state }: Turn, atMs: number): void {
  state.overtakenMs = Math.min(state.overtakenMs, atMs);
}

/** Resends outcomes with backoff, since they are not acknowledged. Returns false after the last time. */
function resendOutcomes(turn: Turn, entry: RetriedTasks): boolean {
  if (entry.atMs > turn.nowMs) return true;
  for (const task of entry.tasks) {
    if (has(task.whoWants, entry.client)) reportTaskState(turn, entry.client, task);
  }
  entry.pauseMs *= 4;
  entry.atMs = turn.nowMs + entry.pauseMs;
  return entry.pauseMs <= coreLimits.resendMaxMs;
}

/** Starts ignoring releases of keys that are scattered again. Returns undefined if there are none. */
export function beginRenewal(
  turn: Turn,
  client: ClientState | undefined,
  keys: Iterable<TaskKey>,
): Renewal | undefined {
  if (client === undefined || client.acme > 0) return undefined;
  const desiredKeys = [...keys].filter((key) =>
    has(turn.state.tasks.get(key)?.whoWants ?? null, client),
  );
  if (desiredKeys.length === 0) return undefined;
  client.rescattered ??= new Set();
  for (const key of desiredKeys) client.rescattered.add(key);
  return { client, keys: desiredKeys, untilMs: turn.nowMs + coreLimits.releaseInFlightMs };
}

/** Returns when workers will have freed the just-released data of these keys, or 0 for no delay. */
export function freedAtMs(
  turn: Turn,
  client: ClientState | undefined,
  keys: Iterable<TaskKey>,
): number {
  const released = client?.releasedData;
  if (released == null) return 0;
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const key of keys) lastMs = Math.max(lastMs, released.get(key) ?? lastMs);
  const freedMs = lastMs + coreLimits.releaseInFlightMs;
  return freedMs > turn.nowMs ? freedMs : 0;
}

/** Stops ignoring releases of the renewed keys. */
export function endRenewal({ client, keys }: Renewal): void {
  for (const key of keys) client.rescattered?.delete(key);
  if (client.rescattered?.size === 0) client.rescattered = null;
}

/** Replies to a scatter. For a renewal, the reply is delayed until the renewal ends. */
export function replyAfterRenewal(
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
  scheduleBy(turn, renewal.untilMs);
}

export function updateOvertaking(turn: Turn): void {
  const { state } = turn;
  if (state.overtakenMs <= turn.nowMs) {
    state.overtakenMs = Number.POSITIVE_INFINITY;
    state.retried = state.retried.filter((entry) => resendOutcomes(turn, entry));
    for (const { atMs } of state.retried) scheduleBy(turn, atMs);
    state.answers = state.answers.filter((entry) => !replyIfDue(turn, entry));
    for (const { untilMs } of state.answers) scheduleBy(turn, untilMs);
  }
  wakeBy(turn, state.overtakenMs);
}

function replyIfDue(turn: Turn, answer: DelayedReply): boolean {
  if (answer.untilMs > turn.nowMs) return false;
  endRenewal(answer);
  reply(turn, answer.requestId, answer.value);
  return true;
}
