// Restart: all tasks are forgotten, every worker process is replaced through its nanny (or told to
// close, if it has none), and the answer waits until they are back. Corresponds to dask's restart
// and restart_workers.
//
// `restart` does all of that, and `restartWorkers` only replaces workers. The request is then "parked"
// (../parked.ts) until `finishRestarts` or `onRestartTimeout` replies.

import type { ClientState, WorkerState } from "../../engine/model.js";
import { undesire } from "../../engine/peers/desires.js";
import { markLeaving, removeWorker } from "../../engine/peers/workers.js";
import { recommend } from "../../engine/task-states.js";
import { runTransitions } from "../../engine/transitions.js";
import {
  newStimulusId,
  publishEvent,
  rejectRequest,
  reply,
  sendToClient,
  sendToWorker,
  type TurnWith,
} from "../../engine/turn.js";
import { isRunning, resolveWorkers } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { callForParked, mayPark, type ParkedRestart, type ParkedState } from "../parked.js";
import { abandonMaterialize } from "../python/python-graphs.js";
import type { PythonRequests } from "../python/python-work.js";

type Turn = TurnWith<ParkedState & { pythonRequests: PythonRequests }>;
type Restart = Extract<CoreRequest, { op: "restart" }>;
type RestartWorkers = Extract<CoreRequest, { op: "restart_workers" }>;

export function restart(turn: Turn, requestId: RequestId, request: Restart): void {
  if (!mayPark(turn, requestId)) return;
  const { state } = turn;
  newStimulusId(turn, "restart");
  clearAllTasks(turn);
  const message = { op: "restart" as const };
  for (const client of state.clients.values()) sendToClient(turn, client, message);
  const parked = parkRestart(turn, requestId, request);
  for (const worker of [...state.workers.values()]) replaceWorker(turn, parked, worker);
}

export function restartWorkers(turn: Turn, requestId: RequestId, request: RestartWorkers): void {
  if (!mayPark(turn, requestId)) return;
  newStimulusId(turn, "restart-workers");
  const { workers: all } = turn.state;
  const parked = parkRestart(turn, requestId, request);
  const workers =
    request.workers === undefined ? all.values() : resolveWorkers(turn.state, request.workers);
  for (const worker of [...workers]) replaceWorker(turn, parked, worker);
}

/** An acme worker only returns if it has a nanny. A Python worker may also be restarted externally. */
const canRestart = ({ nanny, acme }: WorkerState): boolean => nanny !== null || acme === 0;

function restartTimeoutMs(seconds = 0): number {
  if (seconds <= 0) return coreLimits.callTimeoutMs;
  return Math.min(seconds * 1000, coreLimits.timeoutMaxMs);
}

function clearAllTasks(turn: Turn): void {
  const { clients, backlog } = turn.state;
  for (const client of [...clients.values(), ...backlog]) {
    acknowledgePending(turn, client);
    abandonMaterialize(turn, client);
    client.pending = [];
    for (const owner of client.hold === null ? [client] : [client, client.hold]) {
      for (const task of owner.wants) undesire(turn, owner, task);
    }
    client.hold = null;
  }
  backlog.clear();
  runTransitions(turn);
  for (const task of turn.state.tasks.values()) recommend(turn, task, "forgotten");
  runTransitions(turn);
}

// Acknowledges discarded graphs, because their client would otherwise wait for them forever.
function acknowledgePending(turn: Turn, client: ClientState): void {
  for (const work of client.pending) {
    if (work.type !== "message" || work.message.op !== "update-graph") continue;
    const { sequence } = work.message;
    if (sequence === undefined) continue;
    client.sequenceDone = Math.max(client.sequenceDone, sequence);
    sendToClient(turn, client, { op: "graph-received", sequence });
  }
}

function parkRestart(
  turn: Turn,
  requestId: RequestId,
  request: Restart | RestartWorkers,
): ParkedRestart {
  const waitMs = restartTimeoutMs(request.timeout);
  const restartable = [...turn.state.workers.values()].filter(canRestart);
  const parked: ParkedRestart = {
    kind: "restart",
    requestId,
    deadlineMs: turn.nowMs + waitMs,
    calls: new Map(),
    leaving: new Set(),
    expectedWorkers: request.wait_for_workers === false ? 0 : restartable.length,
    outcome: new Map(),
    answersOutcome: request.op === "restart_workers",
    nannies: new Map(),
    raises: request.op === "restart" || request.on_error !== "return",
    timeoutMs: waitMs,
  };
  turn.state.parked.set(requestId, parked);
  return parked;
}

function replaceWorker(turn: Turn, parked: ParkedRestart, worker: WorkerState): void {
  markLeaving(turn, worker);
  if (worker.nanny === null) {
    sendToWorker(turn, worker, { op: "close", reason: "scheduler-restart" });
    removeWorker(turn, worker, { expected: true, reason: "restart, and it has no nanny" });
    parked.outcome.set(worker.address, "removed");
    return;
  }
  const timeoutMs = Math.max(0, parked.deadlineMs - turn.nowMs);
  const request = { op: "kill", reason: "scheduler-restart", timeout: (timeoutMs * 0.8) / 1000 };
  const callId = callForParked(turn, parked, { address: worker.nanny, request, timeoutMs });
  parked.calls.set(callId, worker.address);
  parked.nannies.set(worker.address, worker.nanny);
  parked.leaving.add(worker);
}

/** Handles a nanny's reply to `kill`, or the failure to reach it. */
export function onNannyAnswered(
  turn: Turn,
  parked: ParkedRestart,
  callId: number,
  failure: string | null,
): void {
  const state = turn.state;
  const address = parked.calls.get(callId);
  parked.calls.delete(callId);
  if (address === undefined) return;
  parked.outcome.set(address, failure === null ? "OK" : "timed out");
  if (failure === null) return;
  const worker = state.workers.get(address as never);
  if (worker?.leaving !== true) return;
  removeWorker(turn, worker, { expected: true, reason: `its nanny did not answer: ${failure}` });
}

/** Answers restarts that are complete; once at the end of a step. */
export function finishRestarts(turn: Turn): void {
  for (const parked of turn.state.parked.values()) {
    if (parked.kind !== "restart" || parked.calls.size > 0) continue;
    if (parked.raises && rejectIfTimedOut(turn, parked)) continue;
    for (const worker of parked.leaving) if (worker.link < 0) parked.leaving.delete(worker);
    if (parked.leaving.size > 0 || runningCount(turn) < parked.expectedWorkers) continue;
    turn.state.parked.delete(parked.requestId);
    publishEvent(turn, ["all"], "restart-workers", { workers: [...parked.outcome.keys()] });
    reply(turn, parked.requestId, parked.answersOutcome ? parked.outcome : null);
  }
}

/** Rejects the restart and returns true if any nanny has timed out. */
function rejectIfTimedOut(
  turn: Turn,
  { requestId, outcome, nannies, timeoutMs }: ParkedRestart,
): boolean {
  const timedOut = [...nannies.keys()].filter((address) => outcome.get(address) === "timed out");
  if (timedOut.length === 0) return false;
  turn.state.parked.delete(requestId);
  const error =
    `${timedOut.length}/${nannies.size} nanny worker(s) did not shut down within ` +
    `${timeoutMs / 1000}s: ${timedOut.join(", ")}`;
  rejectRequest(turn, requestId, error, "TimeoutError");
  return true;
}

/** Replies to a restart that has timed out. The caller has already unparked it. */
export function onRestartTimeout(turn: Turn, parked: ParkedRestart): void {
  const { calls, outcome, nannies, requestId } = parked;
  for (const address of calls.values()) {
    outcome.set(address, "timed out");
    const worker = turn.state.workers.get(address as never);
    const reason = "its nanny did not answer in time";
    if (worker?.leaving === true) removeWorker(turn, worker, { expected: true, reason });
  }
  if (parked.raises) {
    if (!rejectIfTimedOut(turn, parked))
      rejectRequest(turn, requestId, notReconnectedText(turn, parked), "TimeoutError");
    return;
  }
  const reconnected = new Set([...turn.state.workers.values()].map(({ nanny }) => nanny));
  for (const [address, nanny] of nannies)
    if (!reconnected.has(nanny)) outcome.set(address, "timed out");
  reply(turn, requestId, outcome);
}

/** Returns Dask's message for workers that did not reconnect. */
function notReconnectedText(
  turn: Turn,
  { outcome, expectedWorkers, timeoutMs }: ParkedRestart,
): string {
  const removedCount = [...outcome.values()].filter((one) => one === "removed").length;
  const message =
    `Waited for ${outcome.size} worker(s) to reconnect after restarting but, after ` +
    `${timeoutMs / 1000}s, ${expectedWorkers - runningCount(turn)} have not returned. ` +
    "Consider a longer timeout, or `wait_for_workers=False`.";
  if (removedCount === 0) return message;
  return (
    `${message} The ${removedCount} worker(s) not using Nannies were just shut down instead of ` +
    "restarted (restart is only possible with Nannies). If your deployment system does not " +
    "automatically re-launch terminated processes, then those workers will never come back, and " +
    "`Client.restart` will always time out. Do not use `Client.restart` in that case."
  );
}

function runningCount(turn: Turn): number {
  let count = 0;
  for (const worker of turn.state.workers.values()) if (isRunning(worker)) count += 1;
  return count;
}
