// Manages a P2P shuffle run from its barrier, which is announced to every participant, to its end. When a
// run ends, workers drop their data immediately, and its tasks are updated later in the step. If the
// barrier is still needed, the whole shuffle restarts. Corresponds to barrier, transition and
// _restart_shuffle in Dask's shuffle plugin.
//
// shuffle-layout.ts explains the terms. In order: ending a run (`endShuffle`), passing the barrier
// (`reachBarrier`), binding output tasks to workers (`restrictTask`), cleanup and restart (`finishShuffles`), and
// progress.
import { taskKey, type WorkerAddress } from "@acme/protocol";
import { itemsOf, sizeOf } from "../../engine/collections.js";
import type { WorkerState } from "../../engine/model.js";
import { hasFlag, type Task } from "../../engine/model.js";
import { setRestrictions } from "../../engine/restrictions.js";
import { flag, type TaskStateName } from "../../engine/task-flags.js";
import { isNeeded, recommend } from "../../engine/task-states.js";
import { runTransitions } from "../../engine/transitions.js";
import {
  type Heartbeat,
  log,
  newStimulusId,
  publishEvent,
  rejectRequest,
  reply,
  sendToWorker,
  type TurnWith,
  wakeBy,
} from "../../engine/turn.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { CallFailure } from "../../outbox.js";
import { callForParked, type ParkedBarrier, type ParkedState } from "../parked.js";
import { replyWithError, type Shuffle, type Shuffles, shuffleIdFromKey } from "./shuffle-layout.js";

type Turn = TurnWith<{ shuffles: Shuffles } & ParkedState>;

/** Ends an active run when its barrier task is released, fails or is forgotten. */
export function onBarrierTransition(turn: Turn, barrier: Task, from: TaskStateName): void {
  const { active } = turn.state.shuffles;
  if (active.size === 0) return;
  const to = barrier.state;
  if (to !== "released" && to !== "erred" && to !== "forgotten") return;
  // The barrier is only being placed again, which does not affect the run.
  if (to === "released" && (from === "queued" || from === "no-worker")) return;
  const id = shuffleIdFromKey(barrier.key);
  const shuffle = id === null ? undefined : active.get(id);
  if (shuffle?.barrier === barrier) endShuffle(turn, shuffle, "it is over");
}

/** Ends all runs in which a removed worker participated. */
export function endShuffles(turn: Turn, { address }: WorkerState): void {
  const { active } = turn.state.shuffles;
  if (active.size === 0) return;
  for (const shuffle of [...active.values()]) {
    if (!shuffle.participants.has(address)) continue;
    endShuffle(turn, shuffle, `worker ${address} left`);
  }
}

function endShuffle(turn: Turn, shuffle: Shuffle, reason: string): void {
  const { shuffles, workers } = turn.state;
  const { id, runId } = shuffle;
  shuffles.active.delete(id);
  shuffles.ended.push(shuffle);
  const message = `shuffle ${id}, run ${runId}, ended: ${reason}`;
  const failMessage = { op: "shuffle-fail" as const, shuffle_id: id, run_id: runId, message };
  for (const address of shuffle.participants) {
    const worker = workers.get(address);
    if (worker !== undefined) sendToWorker(turn, worker, failMessage);
  }
}

type Barrier = Extract<CoreRequest, { op: "shuffle_barrier" }>;

export function reachBarrier(turn: Turn, requestId: RequestId, request: Barrier): void {
  const { id, run_id: runId, consistent } = request;
  const shuffle = turn.state.shuffles.active.get(id);
  if (shuffle === undefined || shuffle.runId !== runId) {
    rejectRequest(turn, requestId, `run ${runId} of shuffle ${id} is over`);
    return;
  }
  if (!consistent) {
    endShuffle(turn, shuffle, "its inputs came from different runs");
    reply(turn, requestId, null);
    return;
  }
  const parked: ParkedBarrier = {
    kind: "shuffle-barrier",
    requestId,
    deadlineMs: Number.POSITIVE_INFINITY,
    shuffle: id,
    runId,
    calls: new Map(),
    retryWorkers: [],
    failures: 0,
  };
  turn.state.parked.set(requestId, parked);
  notifyParticipants(turn, parked, [...shuffle.participants]);
}

function notifyParticipants(
  turn: Turn,
  parked: ParkedBarrier,
  workers: readonly WorkerAddress[],
): void {
  const { shuffle, runId } = parked;
  const request = { op: "shuffle_inputs_done", shuffle_id: shuffle, run_id: runId };
  const timeoutMs = coreLimits.inputsDoneTimeoutMs;
  for (const address of workers) {
    parked.calls.set(callForParked(turn, parked, { address, request, timeoutMs }), address);
  }
}

/** Handles a participant's reply to `shuffle_inputs_done`. An unreachable worker is retried. */
export function onInputsDoneReply(
  turn: Turn,
  parked: ParkedBarrier,
  callId: number,
  failure: CallFailure | null,
): void {
  const address = parked.calls.get(callId);
  if (address === undefined) return;
  parked.calls.delete(callId);
  if (failure !== null) {
    if (failure.answered) {
      failBarrier(turn, parked, `worker ${address} could not end the transfer: ${failure.failure}`);
      return;
    }
    if (!turn.state.workers.has(address)) {
      failBarrier(turn, parked, `worker ${address} left during shuffle ${parked.shuffle}`);
      return;
    }
    parked.retryWorkers.push(address);
    parked.failures += 1;
    if (parked.failures > coreLimits.inputsDoneFailures) {
      failBarrier(turn, parked, `worker ${address} cannot be reached: ${failure.failure}`);
      return;
    }
    parked.deadlineMs = turn.nowMs + coreLimits.inputsDoneRetryMs;
    wakeBy(turn, parked.deadlineMs);
  }
  if (parked.calls.size > 0 || parked.retryWorkers.length > 0) return;
  turn.state.parked.delete(parked.requestId);
  reply(turn, parked.requestId, null);
}

function failBarrier(turn: Turn, parked: ParkedBarrier, reason: string): void {
  turn.state.parked.delete(parked.requestId);
  const text = `shuffle ${parked.shuffle}, run ${parked.runId}, did not pass its barrier: ${reason}`;
  log(turn, { level: "warn", event: "shuffle-barrier-failed", text });
  rejectRequest(turn, parked.requestId, text);
}

/** Retries the unreachable participants once the delay has passed. */
export function updateBarrier(turn: Turn, parked: ParkedBarrier): void {
  if (parked.deadlineMs > turn.nowMs) {
    wakeBy(turn, parked.deadlineMs);
    return;
  }
  const { retryWorkers } = parked;
  parked.retryWorkers = [];
  parked.deadlineMs = Number.POSITIVE_INFINITY;
  notifyParticipants(turn, parked, retryWorkers);
}

/** Rejects the pending barrier requests of a run that has ended. */
function rejectBarriers(turn: Turn, { id, runId }: Shuffle): void {
  for (const parked of turn.state.parked.values()) {
    if (parked.kind !== "shuffle-barrier") continue;
    if (parked.shuffle !== id || parked.runId !== runId) continue;
    turn.state.parked.delete(parked.requestId);
    rejectRequest(turn, parked.requestId, `run ${runId} of shuffle ${id} is over`);
  }
}

type Restrict = Extract<CoreRequest, { op: "shuffle_restrict_task" }>;

/** Restricts an output task to its partition's worker. Its current worker then reschedules it. */
export function restrictTask(turn: Turn, requestId: RequestId, request: Restrict): void {
  const { state } = turn;
  const { id, run_id: runId, key, worker } = request;
  const shuffle = state.shuffles.active.get(id);
  if (shuffle === undefined || shuffle.runId !== runId) {
    const activeText = shuffle === undefined ? "none is active" : `run ${shuffle.runId} is active`;
    replyWithError(turn, requestId, `run ${runId} of shuffle ${id} is over: ${activeText}`);
    return;
  }
  const task = state.tasks.get(taskKey(key));
  if (task === undefined || !state.workers.has(worker as WorkerAddress)) {
    replyWithError(turn, requestId, `the task or its worker ${worker} is gone`);
    return;
  }
  pin(turn, shuffle, task, worker);
  reply(turn, requestId, { status: "OK" });
}

function pin(turn: Turn, shuffle: Shuffle, task: Task, worker: string): void {
  shuffle.pinned.add(task);
  const { workersBefore } = turn.state.shuffles;
  // The task is already pinned. Shuffles that share outputs always agree on the worker.
  if (workersBefore.has(task)) return;
  workersBefore.set(task, task.constraint.spec.workers ?? null);
  setRestrictions(turn, new Map([[task.wire, [worker]]]));
}

function unpin(turn: Turn, shuffle: Shuffle): void {
  const { workersBefore } = turn.state.shuffles;
  const restrictions = new Map<Task["wire"], readonly string[] | null>();
  for (const task of shuffle.pinned) {
    const workers = workersBefore.get(task);
    workersBefore.delete(task);
    if (task.state !== "forgotten" && workers !== undefined) restrictions.set(task.wire, workers);
  }
  shuffle.pinned.clear();
  if (restrictions.size > 0) setRestrictions(turn, restrictions);
}

/** Cleans up the runs that ended in this step, and restarts those that are still needed. */
export function finishShuffles(turn: Turn): void {
  const { shuffles } = turn.state;
  // Restarting one shuffle may end another.
  while (shuffles.ended.length > 0) {
    const { ended } = shuffles;
    shuffles.ended = [];
    newStimulusId(turn, "shuffle-ended");
    for (const shuffle of ended) {
      rejectBarriers(turn, shuffle);
      unpin(turn, shuffle);
    }
    for (const shuffle of ended) restartIfNeeded(turn, shuffle);
  }
}

function restartIfNeeded(turn: Turn, { id, runId, barrier }: Shuffle): void {
  if (barrier.state === "erred") {
    publishEvent(turn, ["p2p"], "p2p-failed", { shuffle: id, stimulus: turn.stimulus });
    return;
  }
  if (barrier.state === "forgotten" || !isNeeded(barrier)) return;
  for (const output of itemsOf(barrier.dependents)) if (output.state === "erred") return;
  const text = `shuffle ${id} starts again: run ${runId} was lost`;
  log(turn, { level: "warn", event: "shuffle-restarted", text });
  for (const output of itemsOf(barrier.dependents)) recommend(turn, output, "released");
  recommend(turn, barrier, "released");
  for (const input of itemsOf(barrier.dependencies)) {
    recommend(turn, input, "released");
    const fused = aliasTarget(input);
    if (fused !== null) recommend(turn, fused, "released");
  }
  runTransitions(turn);
}

/**
 * Dask may fuse a shuffle's transfer task with its predecessor and leave an alias in its place. Returns the
 * fused task behind such an alias, or null. Only Python can identify aliases, so this guesses from the
 * graph's shape. A wrong guess only causes a needless recomputation.
 */
function aliasTarget({ dependencies }: Task): Task | null {
  if (sizeOf(dependencies) !== 1) return null;
  const [dependency] = itemsOf(dependencies);
  if (
    dependency === undefined ||
    dependency.spec === null ||
    hasFlag(dependency, flag.lostDependencies)
  )
    return null;
  return dependency.whoWants === null && sizeOf(dependency.dependents) === 1 ? dependency : null;
}

/** Records shuffle progress from a heartbeat's `extensions`. */
export function recordProgress(turn: Turn, worker: WorkerState, { extensions }: Heartbeat): void {
  const { active } = turn.state.shuffles;
  if (active.size === 0 || !(extensions instanceof Map)) return;
  const shuffleState: unknown = extensions.get("shuffle");
  if (!(shuffleState instanceof Map)) return;
  for (const [id, data] of shuffleState) {
    const shuffle = active.get(id);
    if (shuffle === undefined || !(data instanceof Map)) continue;
    const comm: unknown = data.get("comm");
    const readBytes: unknown = comm instanceof Map ? comm.get("read") : null;
    if (typeof readBytes === "number" && readBytes >= 0)
      shuffle.received.set(worker.address, readBytes);
  }
}

export interface ShuffleStatus {
  id: string;
  run: number;
  workers: number;
  receivedBytes: number;
}

/** Lists up to `maxCount` active shuffles. */
export function listShuffles(
  { shuffles }: { readonly shuffles: Shuffles },
  maxCount: number,
): ShuffleStatus[] {
  const statuses: ShuffleStatus[] = [];
  for (const { id, runId, participants, received } of shuffles.active.values()) {
    if (statuses.length === maxCount) break;
    let receivedBytes = 0;
    for (const bytes of received.values()) receivedBytes += bytes;
    statuses.push({ id, run: runId, workers: participants.size, receivedBytes });
  }
  return statuses;
}

/** Checks whether a worker participates in a shuffle, which would restart if the worker left. */
export function isShuffling(
  { shuffles }: { readonly shuffles: Shuffles },
  worker: WorkerState,
): boolean {
  for (const { participants } of shuffles.active.values()) {
    if (participants.has(worker.address)) return true;
  }
  return false;
}
