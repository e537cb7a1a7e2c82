// Chooses the Python worker that materializes a graph or plans a shuffle: the least busy one, preferably
// with the client's Dask version. It must have enough memory, because running out would lose all its results.
//
// To materialize a graph is to unpickle it and expand it into tasks. The entry point is `leastBusy`.

import { smallFrameBytes } from "@acme/protocol";
import { groupBy } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import type { UpdateGraph } from "../../events.js";
import { coreLimits } from "../../limits.js";
import type { PythonWork } from "../../outbox.js";
import { processMemory } from "../data/memory.js";

/** Represents the scheduler's Python helper process, in place of a worker. */
export const helper = "helper";

export interface PythonAssignment {
  task: PythonWork;
  /** True to include the graph's large buffers, because an earlier attempt needed them. */
  withBuffers: boolean;
  /** The process working on the request, or null if it is unassigned. */
  assignee: WorkerState | typeof helper | null;
  /** The workers that failed to answer. A restarted worker counts as a new one. */
  failed: Set<WorkerState>;
}

interface Candidates {
  readonly open: ReadonlyMap<number, PythonAssignment>;
  readonly workers: ReadonlyMap<string, ReadonlySet<WorkerState>>;
}

/** The open requests, grouped by the process working on them. */
type ByAssignee = ReadonlyMap<unknown, readonly PythonAssignment[]>;

function groupByAssignee({ open }: Candidates): ByAssignee {
  return groupBy(open.values(), ({ assignee }): unknown => assignee);
}

/** Returns the least busy worker that has not failed the request, preferring the client's Dask version. */
export function leastBusy(
  pythonRequests: Candidates,
  request: PythonAssignment,
): WorkerState | null {
  const { workers } = pythonRequests;
  const daskVersion = request.task.type === "materialize" ? request.task.dask : null;
  const sameVersionWorkers = daskVersion === null ? undefined : workers.get(daskVersion);
  const assignments = groupByAssignee(pythonRequests);
  const sameVersionBest =
    sameVersionWorkers === undefined
      ? null
      : leastBusyAmong(sameVersionWorkers, request, assignments);
  if (sameVersionBest !== null) return sameVersionBest;
  let best: WorkerState | null = null;
  for (const versionWorkers of workers.values()) {
    const candidate =
      versionWorkers === sameVersionWorkers
        ? null
        : leastBusyAmong(versionWorkers, request, assignments);
    if (candidate !== null && (best === null || isBusier(best, candidate, assignments)))
      best = candidate;
  }
  return best;
}

/** Compares only the first few candidates, which are the least recently asked. */
function leastBusyAmong(
  workers: Iterable<WorkerState>,
  request: PythonAssignment,
  assignments: ByAssignee,
): WorkerState | null {
  let best: WorkerState | null = null;
  let candidatesLeft = coreLimits.pythonRequestCandidates;
  const bytes = requestBytes(request);
  for (const worker of workers) {
    if (request.failed.has(worker) || !hasFreeMemory(worker, bytes, assignments)) continue;
    if (worker.status !== "init" && (best === null || isBusier(best, worker, assignments)))
      best = worker;
    candidatesLeft -= 1;
    if (candidatesLeft === 0) break;
  }
  return best;
}

function isBusier(candidate: WorkerState, other: WorkerState, assignments: ByAssignee): boolean {
  const difference =
    (assignments.get(candidate)?.length ?? 0) - (assignments.get(other)?.length ?? 0);
  if (difference !== 0) return difference > 0;
  return candidate.processing.size * other.nthreads > other.processing.size * candidate.nthreads;
}

/** Returns an idle worker with the same Dask version as `assignee`, or null. */
export function idleAlternative(
  pythonRequests: Candidates,
  request: PythonAssignment,
  assignee: WorkerState,
): WorkerState | null {
  const sameVersionWorkers = [...(pythonRequests.workers.get(assignee.versions.dask ?? "") ?? [])];
  const idle = sameVersionWorkers.filter(({ processing }) => processing.size === 0);
  return leastBusyAmong(idle, request, groupByAssignee(pythonRequests));
}

/** Checks whether Python workers exist, but all have too low a memory limit for the request. */
export function isTooLarge(pythonRequests: Candidates, request: PythonAssignment): boolean {
  const bytes = requestBytes(request);
  for (const workers of pythonRequests.workers.values()) {
    for (const worker of workers) if (couldFit(worker, bytes)) return false;
  }
  return pythonRequests.workers.size > 0;
}

export const requestBytes = ({ task, withBuffers }: PythonAssignment): number =>
  task.type === "materialize" ? graphBytes(task.message, withBuffers) : 0;

/** Returns the bytes sent to materialize a graph. Large buffers count only with `withBuffers`. */
export function graphBytes({ expr_ser }: UpdateGraph, withBuffers = false): number {
  let bytes = 0;
  for (const [at, { byteLength }] of (expr_ser?.frames ?? []).entries()) {
    if (withBuffers || at === 0 || byteLength <= smallFrameBytes) bytes += byteLength;
  }
  return bytes;
}

/** Checks whether a worker has enough free memory now. Small graphs always fit. */
function hasFreeMemory(worker: WorkerState, bytes: number, assignments: ByAssignee): boolean {
  if (bytes <= coreLimits.smallGraphBytes) return true;
  const assignedBytes = (assignments.get(worker) ?? []).reduce(
    (sum, request) => sum + requestBytes(request),
    0,
  );
  return (
    memoryBudgetBytes(worker) - processMemory(worker).process >= memoryNeeded(bytes + assignedBytes)
  );
}

/** Checks whether a worker would have enough memory if it were empty. */
const couldFit = (worker: WorkerState, bytes: number): boolean =>
  bytes <= coreLimits.smallGraphBytes || memoryBudgetBytes(worker) >= memoryNeeded(bytes);

export const isLarge = (request: PythonAssignment): boolean =>
  requestBytes(request) > coreLimits.smallGraphBytes;

const memoryNeeded = (bytes: number): number => bytes * coreLimits.materializeMemoryFactor;

function memoryBudgetBytes({ memoryLimitBytes }: WorkerState): number {
  if (memoryLimitBytes === null || memoryLimitBytes === 0) return Number.POSITIVE_INFINITY;
  return memoryLimitBytes * coreLimits.materializeMemoryShare;
}
