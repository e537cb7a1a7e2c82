// Tracks worker memory as Dask does: managed bytes, plus the minimum of unmanaged bytes over the last 30
// seconds. Also samples memory for clients, and periodically drops unneeded replicas. Corresponds to Dask's
// MemoryState, MemorySamplerExtension and ReduceReplicas.
//
// "Managed" bytes are stored results, and "unmanaged" bytes are the rest of the process. The three parts are
// measuring (`recordMemory`, `processMemory`), sampling (`beginSampling`, `sampleMemory`), and dropping replicas
// (`manageMemory`, `updateReplicas`).

import { type ClientId, clientId } from "@acme/protocol";
import { addTo, getOrInsert } from "@acme/runtime/values";
import { itemsOf, sizeOf } from "../../engine/collections.js";
import type { UnmanagedMemory, WorkerState } from "../../engine/model.js";
import { hasFlag, type Task } from "../../engine/model.js";
import { isOriginal, removeReplica } from "../../engine/replicas.js";
import type { EngineState } from "../../engine/state.js";
import { flag } from "../../engine/task-flags.js";
import { isActive } from "../../engine/task-states.js";
import {
  newStimulusId,
  rejectRequest,
  reply,
  sendToWorker,
  type TurnWith,
  wakeBy,
} from "../../engine/turn.js";
import { isRunning } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId } from "../../events.js";
import { coreLimits } from "../../limits.js";

type Turn = TurnWith<{ samplings: Samplers; memoryManager: MemoryManager }>;

/** Reads a byte count from a worker's unvalidated metrics. Invalid values count as 0. */
function readBytes(map: unknown, name: string): number {
  const value = map instanceof Map ? (map.get(name) as unknown) : 0;
  return typeof value === "number" && value > 0 && Number.isFinite(value) ? value : 0;
}

const spilledFromMemory = (worker: WorkerState): number =>
  readBytes(worker.metrics.get("spilled_bytes"), "memory");

/** Records a worker's unmanaged memory at a heartbeat. */
export function recordMemory({ nowMs }: Turn, worker: WorkerState): void {
  const process = readBytes(worker.metrics, "memory");
  const bytes = Math.max(0, process - worker.heldBytes + spilledFromMemory(worker));
  const history = worker.unmanaged;
  history.push({ atMs: nowMs, bytes });
  const oldestMs = nowMs - coreLimits.recentMemoryMs;
  let staleCount = 0;
  while (
    staleCount < history.length - 1 &&
    (history[staleCount] as UnmanagedMemory).atMs < oldestMs
  )
    staleCount += 1;
  staleCount = Math.max(staleCount, history.length - coreLimits.memoryReadings);
  if (staleCount > 0) history.splice(0, staleCount);
}

/** Dask's `optimistic` measure: memory use without recent unmanaged memory, which is probably temporary. */
export const optimisticBytes = (worker: WorkerState): number => processMemory(worker).optimistic;

/** Dask's memory measures, all zero. */
const noMemory = Object.freeze({
  process: 0,
  managed: 0,
  spilled: 0,
  unmanaged: 0,
  unmanaged_old: 0,
  unmanaged_recent: 0,
  optimistic: 0,
  managed_total: 0,
});

/** Returns Dask's memory measures for a worker, in bytes. */
export function processMemory(worker: WorkerState): {
  -readonly [K in keyof typeof noMemory]: number;
} {
  const process = readBytes(worker.metrics, "memory");
  const managed = Math.min(process, Math.max(0, worker.heldBytes - spilledFromMemory(worker)));
  let minUnmanaged = worker.unmanaged.length === 0 ? 0 : Number.POSITIVE_INFINITY;
  for (const { bytes } of worker.unmanaged) minUnmanaged = Math.min(minUnmanaged, bytes);
  const unmanaged_old = Math.min(minUnmanaged, process - managed);
  const spilled = readBytes(worker.metrics.get("spilled_bytes"), "disk");
  return {
    process,
    managed,
    spilled,
    unmanaged: process - managed,
    unmanaged_old,
    unmanaged_recent: process - managed - unmanaged_old,
    optimistic: managed + unmanaged_old,
    managed_total: managed + spilled,
  };
}

/** Memory of all workers. */
function totalMemory({ workers }: EngineState): ReturnType<typeof processMemory> {
  const total = { ...noMemory };
  for (const worker of workers.values()) {
    for (const [name, bytes] of Object.entries(processMemory(worker))) {
      total[name as keyof typeof total] += bytes;
    }
  }
  return total;
}

type StartRequest = Extract<CoreRequest, { op: "memory_sampler_start" }>;
type StopRequest = Extract<CoreRequest, { op: "memory_sampler_stop" }>;

interface Sampler {
  readonly client: ClientId;
  readonly measure: StartRequest["measure"];
  readonly everyMs: number;
  nextMs: number;
  /** [seconds since the epoch, bytes] */
  readonly samples: [number, number][];
}

export class Samplers {
  /** The active samplers, by name. */
  open: Map<string, Sampler> = new Map();
  begun = 0;
  nextMs = Number.POSITIVE_INFINITY;
}

export function beginSampling(turn: Turn, requestId: RequestId, request: StartRequest): void {
  const { samplings } = turn.state;
  if (samplings.open.size >= coreLimits.memorySamplings) {
    const reason = "too many memory samplers are running";
    rejectRequest(turn, requestId, reason, "RuntimeError");
    return;
  }
  const { measure, interval } = request;
  const { memorySampleMinMs, timeoutMaxMs } = coreLimits;
  samplings.begun += 1;
  const name = `memory-sampling-${samplings.begun}`;
  samplings.open.set(name, {
    client: clientId(request.client),
    measure,
    // The interval comes from a peer, so guard against NaN and extreme values.
    everyMs: Math.min(Math.max(interval * 1_000 || 0, memorySampleMinMs), timeoutMaxMs),
    nextMs: turn.nowMs,
    samples: [],
  });
  samplings.nextMs = turn.nowMs;
  reply(turn, requestId, name);
}

export function endSampling(turn: Turn, requestId: RequestId, { key: name }: StopRequest): void {
  const { open } = turn.state.samplings;
  const sampling = open.get(name);
  if (sampling === undefined) {
    rejectRequest(turn, requestId, name, "KeyError");
    return;
  }
  open.delete(name);
  reply(turn, requestId, sampling.samples);
}

/** Takes the samples that are due. */
export function sampleMemory(turn: Turn): void {
  const { samplings, clients } = turn.state;
  const { open } = samplings;
  if (open.size === 0) return;
  if (samplings.nextMs <= turn.nowMs) {
    samplings.nextMs = Number.POSITIVE_INFINITY;
    const memory = totalMemory(turn.state);
    for (const [name, sampling] of open) {
      const { client, measure, everyMs, samples } = sampling;
      if (!clients.has(client) || samples.length >= coreLimits.memorySamples) {
        open.delete(name);
        continue;
      }
      if (sampling.nextMs <= turn.nowMs) {
        samples.push([turn.nowMs / 1_000, memory[measure]]);
        sampling.nextMs = turn.nowMs + everyMs;
      }
      samplings.nextMs = Math.min(samplings.nextMs, sampling.nextMs);
    }
  }
  wakeBy(turn, samplings.nextMs);
}

/** The state of the Active Memory Manager, which drops unneeded replicas. */
export interface MemoryManager {
  isRunning: boolean;
  nextMs: number;
}

type AmmRequest = Extract<CoreRequest, { op: "amm_handler" }>;

/** Handles the requests of Dask's `client.amm`. */
export function manageMemory(turn: Turn, requestId: RequestId, { method }: AmmRequest): void {
  const { memoryManager } = turn.state;
  if (method === "run_once") reduceReplicas(turn);
  else if (method !== "running") memoryManager.isRunning = method === "start";
  reply(turn, requestId, method === "running" ? memoryManager.isRunning : null);
}

/** Runs the memory manager periodically while there are replicated tasks. */
export function updateReplicas(turn: Turn): void {
  const { memoryManager, replicated } = turn.state;
  if (!memoryManager.isRunning || replicated.size === 0) {
    memoryManager.nextMs = Number.POSITIVE_INFINITY;
    return;
  }
  if (memoryManager.nextMs > turn.nowMs + coreLimits.memoryManagerMs) {
    memoryManager.nextMs = turn.nowMs + coreLimits.memoryManagerMs;
  }
  if (turn.nowMs >= memoryManager.nextMs) {
    reduceReplicas(turn);
    memoryManager.nextMs = turn.nowMs + coreLimits.memoryManagerMs;
  }
  wakeBy(turn, memoryManager.nextMs);
}

function reduceReplicas(turn: Turn): void {
  const memory = new Map<WorkerState, number>();
  const dropsByWorker = new Map<WorkerState, Task[]>();
  for (const task of [...turn.state.replicated]) {
    let surplus = sizeOf(task.whoHas) - Math.max(1, neededReplicaCount(task));
    for (; surplus > 0; surplus--) {
      const worker = chooseWorkerToDrop(task, memory);
      if (worker === null) break;
      memory.set(worker, Math.max(0, cachedMemoryBytes(memory, worker) - Math.max(0, task.nbytes)));
      removeReplica(turn, task, worker);
      addTo(dropsByWorker, worker, task);
    }
  }
  if (dropsByWorker.size === 0) return;
  const stimulus_id = newStimulusId(turn, "active_memory_manager");
  for (const [worker, tasks] of dropsByWorker) {
    sendToWorker(turn, worker, {
      op: "remove-replicas",
      keys: tasks.map((task) => task.wire),
      stimulus_id,
    });
  }
}

/** Counts the replicas needed: one per unassigned dependent, and one per worker running dependents. */
function neededReplicaCount(task: Task): number {
  if (task.waiters <= 1 || task.waiters >= coreLimits.waitersCounted) return task.waiters;
  const users = new Set<object>();
  for (const dependent of itemsOf(task.dependents)) {
    if (isActive(dependent.state)) users.add(dependent.processing?.worker ?? dependent);
  }
  return users.size;
}

/**
 * Chooses the worker that drops its replica. Prefers a copy converted from another language, then a worker
 * that is not running, then the worker that uses the most memory.
 */
function chooseWorkerToDrop(task: Task, memory: Map<WorkerState, number>): WorkerState | null {
  if (sizeOf(task.whoHas) < 2 || hasFlag(task, flag.actor)) return null;
  const busy = new Set<WorkerState>();
  for (const dependent of itemsOf(task.dependents)) {
    if (dependent.processing !== null) busy.add(dependent.processing.worker);
  }
  let originalCount = 0;
  for (const holder of itemsOf(task.whoHas)) if (isOriginal(task, holder)) originalCount += 1;
  let best: WorkerState | null = null;
  let candidateCount = 0;
  let busyHolders = 0;
  let runningBusy = 0;
  for (const holder of itemsOf(task.whoHas)) {
    if (busy.has(holder)) {
      busyHolders += 1;
      if (isRunning(holder)) runningBusy += 1;
      continue;
    }
    candidateCount += 1;
    if (originalCount === 1 && isOriginal(task, holder)) continue;
    if (best === null || isBetterToDrop(task, holder, best, memory)) best = holder;
  }
  // If all other holders are leaving or paused, keep this copy.
  const isLastUsableCopy = candidateCount === 1 && busyHolders > 0 && runningBusy === 0;
  return best !== null && isLastUsableCopy && isRunning(best) ? null : best;
}

function isBetterToDrop(
  task: Task,
  candidate: WorkerState,
  other: WorkerState,
  memory: Map<WorkerState, number>,
): boolean {
  if (isOriginal(task, candidate) !== isOriginal(task, other)) return isOriginal(task, other);
  if (isRunning(candidate) !== isRunning(other)) return isRunning(other);
  return cachedMemoryBytes(memory, candidate) > cachedMemoryBytes(memory, other);
}

function cachedMemoryBytes(memory: Map<WorkerState, number>, worker: WorkerState): number {
  return getOrInsert(memory, worker, () => optimisticBytes(worker));
}
