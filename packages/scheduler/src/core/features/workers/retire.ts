// Handles Dask's retire_workers request, which shuts workers down gracefully and replies when they have
// left.

import type { WorkerState } from "../../engine/model.js";
import { hasFlag } from "../../engine/model.js";
import { beginRetirement } from "../../engine/peers/workers.js";
import { requestSteal } from "../../engine/steal-requests.js";
import { flag } from "../../engine/task-flags.js";
import { publishEvent, rejectRequest, reply, type TurnWith } from "../../engine/turn.js";
import { resolveWorkers } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { workerIdentity } from "../observe/status.js";
import { mayPark, type ParkedRetire, type ParkedState } from "../parked.js";
import { type AdaptiveState, groupWorkers, pickledKeyError, workersToClose } from "./adaptive.js";

type Turn = TurnWith<ParkedState & AdaptiveState>;
type RetireWorkers = Extract<CoreRequest, { op: "retire_workers" }>;

export function retireWorkers(turn: Turn, requestId: RequestId, request: RetireWorkers): void {
  if (!mayPark(turn, requestId)) return;
  if (request.workers !== undefined && request.names !== undefined) {
    rejectRequest(turn, requestId, "names and workers are mutually exclusive", "TypeError");
    return;
  }
  if (request.key instanceof Uint8Array) {
    rejectRequest(turn, requestId, pickledKeyError, "TypeError");
    return;
  }
  const workers = selectWorkers(turn, request).filter((worker) => !hostsActor(worker));
  if (workers.length === 0) {
    reply(turn, requestId, new Map());
    return;
  }
  const parked: ParkedRetire = {
    kind: "retire",
    requestId,
    deadlineMs: turn.nowMs + coreLimits.retireTimeoutMs,
    leaving: new Set(workers),
    retired: new Map(),
  };
  turn.state.parked.set(requestId, parked);
  const close = request.close_workers ?? false;
  const remove = request.remove ?? true;
  const { drain = false, untaken = "stay" } = request;
  const options = { close, remove, drain, untaken, isSelfInitiated: false };
  for (const jobWorkers of groupWorkers(workers, request.together ? "job" : "address")) {
    for (const worker of jobWorkers) {
      beginRetirement(turn, worker, { ...options, jobWorkers });
      if (drain && worker.acme === 0) reclaimUnstarted(turn, worker);
    }
  }
}

/**
 * Reclaims unstarted tasks from a closing Dask worker, which would keep them without running them. This
 * uses a steal request with the same worker as the recipient. That worker accepts no tasks, so each task
 * that it gives up is scheduled elsewhere.
 */
function reclaimUnstarted(turn: Turn, worker: WorkerState): void {
  for (const task of worker.processing) {
    if (task.processing?.steal === null) requestSteal(turn, task, worker);
  }
}

/** Records the end of a worker's retirement, and replies to the requests that are now complete. */
export function onWorkerRetired(turn: Turn, worker: WorkerState, isCompleted: boolean): void {
  for (const parked of turn.state.parked.values()) {
    if (parked.kind !== "retire" || !parked.leaving.delete(worker)) continue;
    if (isCompleted) parked.retired.set(worker.address, workerIdentity(worker));
    if (parked.leaving.size > 0) continue;
    turn.state.parked.delete(parked.requestId);
    const retired = [...parked.retired.keys()];
    publishEvent(turn, ["all"], "retire-workers", { retired });
    reply(turn, parked.requestId, parked.retired);
  }
}

function selectWorkers(turn: Turn, request: RetireWorkers): WorkerState[] {
  const state = turn.state;
  if (request.workers !== undefined) return resolveWorkers(state, request.workers);
  if (request.names !== undefined) return resolveWorkers(state, request.names);
  const { memory_ratio: memoryRatio, n, target, minimum, key } = request;
  const grouping = key instanceof Uint8Array ? undefined : key;
  return workersToClose(state, { memoryRatio, n, target, minimum, key: grouping });
}

/** An actor's state cannot be moved. */
function hostsActor(worker: WorkerState): boolean {
  for (const task of worker.hasWhat) if (hasFlag(task, flag.actor)) return true;
  return false;
}
