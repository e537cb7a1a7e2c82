// Handles workers' stream messages and heartbeats, and detects unresponsive workers. Handlers check that a
// message refers to the current attempt, and tell the worker to drop stale results. Corresponds to Dask's
// worker stream handlers, heartbeat_worker and check_worker_ttl.
//
// A task is "sent ahead" if it goes to a worker that is still computing its inputs. To "recall" the task is
// to take it back (see policy/chains.ts).
//
// In order: stream messages (`onWorkerMessage` and its table of handlers), heartbeats (`onHeartbeat`), and silent
// workers (`probeUnresponsive`, `removeUnresponsive`).
import { type TaskKey, taskKey, type WireKey, type WorkerToScheduler } from "@acme/protocol";
import type { Link, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { recall } from "../../policy/chains.js";
import { reportedUs } from "../../policy/estimates.js";
import { onLoadChanged } from "../../policy/open-workers.js";
import { isStalled } from "../../policy/window.js";
import { has, itemsOf } from "../collections.js";
import { onTransferError, onTransferMissed } from "../failures/failed-transfers.js";
import { onFormerRunFailed, onFormerRunFinished } from "../failures/former-runs.js";
import { onExecutorDied } from "../failures/interrupted.js";
import type { WorkerState } from "../model.js";
import { ensureExtras, type Task } from "../model.js";
import { secede } from "../processing.js";
import { addKeys, addReplica, dropReplica } from "../replicas.js";
import { onStealResponse } from "../steal-requests.js";
import { flag } from "../task-flags.js";
import { recommend, transitionIndex } from "../task-states.js";
import { runTransitions, toMemory, transition } from "../transitions.js";
import {
  callPeer,
  freeKey,
  type Heartbeat,
  newStimulusId,
  reply,
  sendToWorker,
  type Turn,
  wakeBy,
} from "../turn.js";
import { heartbeatIntervalS, markLeaving, onStatusChange, removeWorker } from "./workers.js";

type Message<Op extends WorkerToScheduler["op"]> = Extract<WorkerToScheduler, { op: Op }>;

type Handlers = {
  [Op in WorkerToScheduler["op"]]: (turn: Turn, worker: WorkerState, received: Message<Op>) => void;
};

const handlers: Handlers = {
  "task-finished": onTaskFinished,
  "task-erred": taskErred,
  "long-running": onLongRunning,
  reschedule,
  "add-keys": (turn, worker, { keys }) => addKeys(turn, worker, keys),
  "release-worker-data": releaseWorkerData,
  "request-refresh-who-has": refreshWhoHas,
  "steal-response": onStealResponse,
  "worker-status-change": onStatusChange,
  "log-event": (turn, worker, message) =>
    turn.state.features.logEvent(turn, message.topic, withSender(message, worker)),
  "keep-alive": () => {},
  "close-stream": markLeaving,
};

export function onWorkerMessage(turn: Turn, worker: WorkerState, message: WorkerToScheduler): void {
  if ("stimulus_id" in message) turn.stimulus = message.stimulus_id as typeof turn.stimulus;
  handlers[message.op](turn, worker, message as never);
}

/** Adds the sender's address to an event that is a map, as Dask does. */
function withSender({ topic, msg }: Message<"log-event">, worker: WorkerState): unknown {
  if (!(msg instanceof Map) || topic === worker.address) return msg;
  return new Map<unknown, unknown>([...msg, ["worker", worker.address]]);
}

function onTaskFinished(turn: Turn, worker: WorkerState, message: Message<"task-finished">): void {
  const key = taskKey(message.key);
  const task = turn.state.tasks.get(key);
  if (onFormerRunFinished(turn, key, worker)) return;
  if (task === undefined) {
    freeKey(turn, worker, key);
    return;
  }
  const isOnThisWorker = task.processing !== null && task.processing.worker === worker;
  if (task.state === "memory" && task.runId === message.run_id) {
    addReplica(turn, task, worker);
    return;
  }
  if (task.state === "processing" && isOnThisWorker && task.runId === message.run_id) {
    for (const listener of turn.state.features.runEnded)
      listener(turn, task, worker, message, true);
    toMemory(turn, task, worker, message);
  } else if (task.state === "processing" && isOnThisWorker) {
    recommend(turn, task, "released");
  } else {
    if (task.state === "waiting") countLateFinish(turn, task);
    // Freeing the stale result would also cancel the task if it has since been sent ahead to this worker,
    // so recall it in that case.
    if (turn.state.sentAhead.get(task) === worker) recall(turn, task);
    else freeKey(turn, worker, key);
  }
  if (turn.recommended.length > 0) runTransitions(turn);
}

// Only counts the waiting → memory transition. The task was reset because its data seemed lost, and the
// free-keys that will drop this result has already been sent.
function countLateFinish(turn: Turn, task: Task): void {
  const { edges } = turn.state.counters;
  const index = transitionIndex(task.state, "memory");
  edges[index] = (edges[index] as number) + 1;
}

function taskErred(turn: Turn, worker: WorkerState, message: Message<"task-erred">): void {
  const key = taskKey(message.key);
  const task = turn.state.tasks.get(key);
  onFormerRunFailed(turn, key, worker);
  if (task === undefined || recallEarlierRun(turn, worker, task, message.run_id)) return;
  if (task.state === "memory" && worker.acme === 0) {
    onTransferError(turn, worker, task, message.exception_text);
  } else if (task.processing?.worker !== worker) return;
  else if (task.runId !== message.run_id) recommend(turn, task, "released");
  else if (message.died === true) {
    for (const listener of turn.state.features.runEnded)
      listener(turn, task, worker, message, false);
    onExecutorDied(turn, task, worker, { death: message.death, message: message.exception_text });
  } else retryOrFail(turn, worker, task, message);
  runTransitions(turn);
}

/**
 * Recalls a task that was sent ahead if its worker reports on it before its inputs are ready. The worker
 * must then have resumed an earlier run. The scheduler cannot accept reports for a waiting task, so it
 * sends the task again once it is ready.
 */
function recallEarlierRun(turn: Turn, worker: WorkerState, task: Task, runId: number): boolean {
  if (task.runId !== runId || turn.state.sentAhead.get(task) !== worker) return false;
  recall(turn, task);
  return true;
}

function retryOrFail(
  turn: Turn,
  worker: WorkerState,
  task: Task,
  message: Message<"task-erred">,
): void {
  task.flags &= ~flag.suspect;
  const isLast = task.retries === 0;
  for (const listener of turn.state.features.runEnded)
    listener(turn, task, worker, message, isLast);
  if (!isLast) {
    task.retries -= 1;
    transition(turn, task, "waiting");
    return;
  }
  const extras = ensureExtras(task);
  extras.blame = task;
  extras.exception = message.exception;
  extras.traceback = message.traceback;
  extras.exceptionText = message.exception_text;
  extras.tracebackText = message.traceback_text;
  extras.argumentsText = message.arguments_text ?? null;
  extras.erredOn = [...(extras.erredOn ?? []), worker.address];
  transition(turn, task, "erred");
}

function releaseWorkerData(
  turn: Turn,
  worker: WorkerState,
  { key, keys = [] }: Message<"release-worker-data">,
): void {
  for (const wire of [key, ...keys]) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task === undefined) turn.state.recovery.recordHolder(taskKey(wire), worker, false);
    if (task === undefined || !has(task.whoHas, worker)) continue;
    dropReplica(turn, task, worker);
    runTransitions(turn);
  }
}

function onLongRunning(turn: Turn, worker: WorkerState, message: Message<"long-running">): void {
  const task = turn.state.tasks.get(taskKey(message.key));
  if (task === undefined || recallEarlierRun(turn, worker, task, message.run_id)) return;
  if (task.processing?.worker !== worker || task.runId !== message.run_id) return;
  // Do not record the time until seceding as the task's duration. Such tasks would then look short, so many
  // would be sent to one worker, where each would hold a thread.
  secede(turn, task);
}

/** Reschedules a task that its worker has returned. */
function reschedule(turn: Turn, worker: WorkerState, { key }: Message<"reschedule">): void {
  const task = turn.state.tasks.get(taskKey(key));
  if (task === undefined) return;
  if (turn.state.sentAhead.get(task) === worker) recall(turn, task);
  if (task.processing?.worker !== worker) return;
  recommend(turn, task, "released");
  runTransitions(turn);
}

function refreshWhoHas(
  turn: Turn,
  worker: WorkerState,
  { keys, stimulus_id }: Message<"request-refresh-who-has">,
): void {
  const whoHas = new Map<WireKey, string[]>();
  // Python also asks when all holders have answered that they are busy.
  const hasFailed = !stimulus_id.startsWith("gather-dep-busy");
  for (const wire of keys) {
    const task = turn.state.tasks.get(taskKey(wire));
    if (task === undefined) {
      freeKey(turn, worker, taskKey(wire));
      continue;
    }
    const holders = Array.from(itemsOf(task.whoHas), (one) => one.address);
    whoHas.set(wire, holders);
    if (hasFailed) onTransferMissed(turn, worker, task);
  }
  runTransitions(turn);
  if (whoHas.size === 0) return;
  sendToWorker(turn, worker, {
    op: "refresh-who-has",
    who_has: whoHas,
    stimulus_id: turn.stimulus,
  });
}

/** Drops the replicas that a gather could not fetch from a worker. */
export function onMissingData(turn: Turn, address: string, keys: readonly TaskKey[]): void {
  newStimulusId(turn, "missing-data");
  const worker = turn.state.workers.get(address as never);
  if (worker === undefined) return;
  for (const key of keys) {
    const task = turn.state.tasks.get(key);
    if (task === undefined || !worker.hasWhat.has(task)) continue;
    // The worker may only have been unreachable. Free the key, so that no untracked copy remains.
    freeKey(turn, worker, key);
    dropReplica(turn, task, worker);
  }
  runTransitions(turn);
}

export function onHeartbeat(turn: Turn, requestId: RequestId, request: Heartbeat): void {
  const state = turn.state;
  const worker = state.workers.get(request.address as never);
  const isUnknownWorker =
    worker === undefined ||
    (request.server_id !== undefined &&
      worker.serverId !== null &&
      request.server_id !== worker.serverId);
  if (isUnknownWorker) {
    reply(turn, requestId, { status: "missing" });
    return;
  }
  worker.lastSeenMs = turn.nowMs;
  worker.metrics = request.metrics;
  for (const listener of state.features.workerBeat) listener(turn, worker, request);
  const executing = new Set<Task>();
  for (const [wire, seconds] of request.executing ?? []) {
    const task = state.tasks.get(taskKey(wire));
    if (task === undefined || task.processing?.worker !== worker) continue;
    executing.add(task);
    const prefix = task.group.prefix;
    const runningUs = reportedUs(seconds);
    if (runningUs > prefix.runningUs) prefix.runningUs = runningUs;
  }
  if (worker.stalled !== isStalled(state, worker, executing)) {
    worker.stalled = !worker.stalled;
    onLoadChanged(state, worker);
  }
  reply(turn, requestId, {
    status: "OK",
    time: turn.nowMs / 1000,
    "heartbeat-interval": heartbeatIntervalS(state.workers.size),
    ...(worker.acme > 0 ? { workers: state.workers.size } : {}),
  });
}

/**
 * Requests a network probe of the machines of workers that have missed heartbeats. A network failure does
 * not close connections, and TCP gives up only after about 15 minutes. If a worker is merely busy or
 * suspended, its machine still responds.
 */
export function probeUnresponsive(turn: Turn): void {
  const { state, nowMs } = turn;
  if (state.workers.size === 0) return;
  const missedHeartbeatsMs =
    coreLimits.probeAfterHeartbeats * heartbeatIntervalS(state.workers.size) * 1000;
  const allowedMs = Math.max(coreLimits.probeAfterMs, missedHeartbeatsMs);
  if (nowMs >= state.nextProbeMs) {
    let nextMs = nowMs + allowedMs;
    for (const worker of state.workers.values()) {
      // A successful probe delays the next one just as a heartbeat does.
      const dueMs = Math.max(worker.lastSeenMs, worker.probedMs) + allowedMs;
      if (nowMs < dueMs) {
        nextMs = Math.min(nextMs, dueMs);
        continue;
      }
      if (turn.out.probes.length >= coreLimits.probesAtOnce) {
        nextMs = nowMs + coreLimits.probePauseMs;
        break;
      }
      worker.probedMs = nowMs;
      turn.out.probes.push({ link: worker.link, address: worker.address });
    }
    state.nextProbeMs = nextMs;
  }
  wakeBy(turn, state.nextProbeMs);
}

/** Removes a worker whose probe failed, unless it has sent a message since the probe began. */
export function onProbeFailed(turn: Turn, link: Link, cause: string): void {
  const worker = turn.state.workerOfLink.get(link);
  if (worker === undefined || worker.lastSeenMs > worker.probedMs) return;
  const seconds = Math.round((turn.nowMs - worker.lastSeenMs) / 1000);
  const reason = `no heartbeat for ${seconds} s, and its machine cannot be reached: ${cause}`;
  removeWorker(turn, worker, { expected: false, reason });
}

/** Asks the nanny to replace a hung Python worker, which would not notice its own removal. */
function requestNannyRestart(turn: Turn, { nanny, acme }: WorkerState): void {
  if (nanny === null || acme > 0) return;
  const request = { op: "kill", reason: "scheduler-worker-ttl" };
  callPeer(turn, nanny, request, coreLimits.callTimeoutMs);
}

/** Removes workers that were silent for longer than their time to live. */
export function removeUnresponsive(turn: Turn): void {
  const state = turn.state;
  const ttlMs = state.settings.workerTtlMs;
  if (ttlMs === null || state.workers.size === 0) return;
  // Allow at least ten heartbeat intervals, converted from seconds.
  const allowedMs = Math.max(ttlMs, 10_000 * heartbeatIntervalS(state.workers.size));
  if (turn.nowMs >= state.nextSilenceCheckMs) {
    let oldestMs = turn.nowMs;
    for (const worker of [...state.workers.values()]) {
      if (turn.nowMs - worker.lastSeenMs >= allowedMs) {
        const seconds = Math.round((turn.nowMs - worker.lastSeenMs) / 1000);
        removeWorker(turn, worker, { expected: false, reason: `no heartbeat for ${seconds} s` });
        requestNannyRestart(turn, worker);
      } else oldestMs = Math.min(oldestMs, worker.lastSeenMs);
    }
    state.nextSilenceCheckMs = oldestMs + allowedMs;
  }
  wakeBy(turn, state.nextSilenceCheckMs);
}
