// Fetches values from peers, and tracks which peers hold them. Fetches are planned once per step in
// priority order, with at most one per peer and with limits on connections and bytes.
//
// `planFetches` starts fetches, and `onFetchEnded` handles their outcomes. The functions that update the holders
// follow. Last come "gathers": requests that this worker fetch certain keys and reply when it has them.
import type { WireKey, WorkerAddress } from "@acme/protocol";
import type { FetchId, RequestId, WorkerEvent } from "./events.js";
import { recordTransfer, sendFinished } from "./finish.js";
import { type Core, getOrCreateTask, type Peer, send } from "./state.js";
import { comparePriority, type Fetch, type Gather, type Task } from "./task.js";
import {
  abandonTask,
  addToPeer,
  answerGathers,
  answerIfDone,
  dropIdlePeer,
  dropUnwanted,
  enterFetch,
  leaveFetch,
  move,
  release,
  removeHolder,
  requireInput,
  storeValue,
} from "./task-machine.js";
import { unknownBytes } from "./values.js";

type FetchedEvent = Extract<WorkerEvent, { type: "fetched" }>;

const expectedBytes = (task: Task): number => (task.nbytes < 0 ? unknownBytes : task.nbytes);

/** Sends as many fetches as the limits allow. */
export function planFetches(core: Core): void {
  const { state } = core;
  endBackOffs(core);
  if (state.fetchable.size === 0 || state.status !== "running" || state.closing) return;
  while (state.fetches.size < state.limits.incomingConnections) {
    const peer = pickPeer(core);
    if (peer === null || !fetchFrom(core, peer)) return;
  }
}

// Returns the available peer that holds the most urgent key.
function pickPeer(core: Core): Peer | null {
  let best: Peer | null = null;
  let bestTask: Task | null = null;
  for (const peer of core.state.fetchable) {
    if (peer.fetchId !== null || peer.busyUntilMs > core.nowMs) continue;
    for (const task of peer.tasks) {
      if (bestTask !== null && comparePriority(task, bestTask) >= 0) continue;
      best = peer;
      bestTask = task;
    }
  }
  return best;
}

function fetchFrom(core: Core, peer: Peer): boolean {
  const { state } = core;
  const tasks: Task[] = [];
  let nbytes = 0;
  const capacityBytes = incomingCapacity(core);
  for (const task of [...peer.tasks].sort(comparePriority)) {
    const taskBytes = expectedBytes(task);
    if (tasks.length > 0 && nbytes + taskBytes > state.limits.fetchBytes) break;
    if (nbytes + taskBytes > capacityBytes && (tasks.length > 0 || state.fetches.size > 0)) break;
    tasks.push(task);
    nbytes += taskBytes;
  }
  if (tasks.length === 0) return false;
  const fetch: Fetch = { fetchId: state.nextFetchId++, peer: peer.address, tasks, nbytes };
  peer.fetchId = fetch.fetchId;
  state.fetches.set(fetch.fetchId, fetch);
  state.incomingBytes += nbytes;
  for (const task of tasks) {
    move(core, task, "flight");
    task.fetch = fetch;
  }
  const keys = tasks.map((task) => task.key);
  core.out.fetch.push({ fetchId: fetch.fetchId, peer: peer.address, keys, nbytes });
  return true;
}

function incomingCapacity(core: Core): number {
  const limit = core.state.options.memoryLimitBytes;
  if (limit === null) return Number.POSITIVE_INFINITY;
  return limit * core.state.limits.incomingFraction - core.state.incomingBytes;
}

/** Handles the end of a fetch, whether the peer answered, was busy or was unreachable. */
export function onFetchEnded(core: Core, event: FetchedEvent): void {
  const { state } = core;
  const fetch = state.fetches.get(event.fetchId);
  if (fetch === undefined) return;
  state.fetches.delete(fetch.fetchId);
  state.incomingBytes -= fetch.nbytes;
  const peer = state.peers.get(fetch.peer);
  if (peer !== undefined) {
    peer.fetchId = null;
    if (event.outcome === "busy") backOff(core, peer);
  }
  const arrived: Task[] = [];
  for (const task of fetch.tasks) {
    if (task.fetch !== fetch) continue;
    task.fetch = null;
    const nbytes = event.arrived.get(task.key);
    if (event.outcome !== "busy" && nbytes === undefined) removeHolder(core, task, fetch.peer);
    if (settleFetchedTask(core, task, fetch.fetchId, nbytes)) arrived.push(task);
  }
  if (event.outcome === "failed" && peer !== undefined) failPeer(core, peer);
  if (peer !== undefined) dropIdlePeer(core, peer);
  if (arrived.length === 0) return;
  state.transfers.incoming += 1;
  const dependent = arrived
    .flatMap(({ dependents }) => [...(dependents ?? [])])
    .find(isPendingCompute);
  const transfer = { action: "transfer", source: fetch.peer } as const;
  if (dependent !== undefined) recordTransfer(core, dependent, transfer, event.during);
  const keys = arrived.map((task) => task.wire);
  send(core, { op: "add-keys", keys, stimulus_id: core.stimulusId });
}

const isPendingCompute = ({ computation, state }: Task): boolean =>
  computation !== null && state !== "memory" && state !== "error";

// Updates one task after its fetch. Returns true if it is a new replica to report to the scheduler.
function settleFetchedTask(
  core: Core,
  task: Task,
  fetchId: FetchId,
  nbytes: number | undefined,
): boolean {
  if (task.state === "cancelled") {
    abandonTask(core, task);
    return false;
  }
  if (nbytes === undefined) {
    release(core, task);
    return false;
  }
  const wasResumed = task.state === "resumed";
  core.state.transfers.incomingBytes += nbytes;
  storeValue(core, task, { source: "fetch", id: fetchId, nbytes });
  if (wasResumed) sendFinished(core, task, undefined);
  return !wasResumed;
}

// Stops fetching from a peer. Its keys are fetched from other holders, or become `missing`.
function failPeer(core: Core, peer: Peer): void {
  for (const task of [...peer.tasks]) {
    removeHolder(core, task, peer.address);
    if (task.whoHas === null) release(core, task);
  }
}

/** Adds holders of a key. If the scheduler wrongly lists this worker, it is corrected. */
export function addHolders(core: Core, task: Task, holders: readonly string[]): void {
  const localAddress = core.state.options.address;
  for (const address of holders as readonly WorkerAddress[]) {
    if (address === localAddress) {
      reportNoReplica(core, task);
      continue;
    }
    task.whoHas ??= new Set();
    task.whoHas.add(address);
    if (task.state === "fetch") addToPeer(core, address, task);
  }
  if (task.state === "missing" && task.whoHas !== null) release(core, task);
}

/** Replaces the holders of a key with the scheduler's current list. */
export function replaceHolders(core: Core, task: Task, holders: readonly string[]): void {
  const isWanted = task.state === "fetch" || task.state === "missing";
  if (task.state === "fetch") leaveFetch(core, task);
  task.whoHas = null;
  const otherHolders = new Set(holders as readonly WorkerAddress[]);
  if (otherHolders.delete(core.state.options.address)) reportNoReplica(core, task);
  if (otherHolders.size > 0) task.whoHas = otherHolders;
  if (task.state === "fetch") enterFetch(core, task);
  const hasHolders = task.whoHas !== null;
  if (isWanted && hasHolders !== (task.state === "fetch")) release(core, task);
}

function reportNoReplica(core: Core, task: Task): void {
  if (task.location !== null) return;
  send(core, { op: "release-worker-data", key: task.wire, stimulus_id: core.stimulusId });
}

/** Removes a worker that has left the cluster from the lists of holders. */
export function forgetPeer(core: Core, address: WorkerAddress): void {
  const peer = core.state.peers.get(address);
  if (peer === undefined) return;
  for (const fetch of core.state.fetches.values()) {
    for (const task of fetch.tasks) if (task.fetch === fetch) removeHolder(core, task, address);
  }
  failPeer(core, peer);
  dropIdlePeer(core, peer);
}

/** Asks the scheduler for the holders of missing keys: new keys immediately, and all keys periodically. */
export function refreshMissing(core: Core): void {
  const { state } = core;
  if (state.missing.size === 0 || state.link === null) return;
  const isDue = core.nowMs >= state.refreshAtMs;
  const tasksToQuery = isDue ? state.missing : state.unqueried;
  if (tasksToQuery.size === 0) return;
  const keys = [...tasksToQuery].map((task) => task.wire);
  send(core, { op: "request-refresh-who-has", keys, stimulus_id: core.stimulusId });
  state.unqueried.clear();
  if (isDue) state.refreshAtMs = core.nowMs + state.limits.refreshWhoHasMs;
}

/** Backs off from a peer that answered "busy". */
function backOff(core: Core, peer: Peer): void {
  peer.busyUntilMs = core.nowMs + core.state.limits.busyRetryMs;
  core.state.backingOff.add(peer);
}

/** Ends the back-off periods that have expired. */
function endBackOffs(core: Core): void {
  for (const peer of core.state.backingOff) {
    if (peer.busyUntilMs > core.nowMs) continue;
    core.state.backingOff.delete(peer);
    dropIdlePeer(core, peer);
  }
}

export function onGatherRequested(
  core: Core,
  requestId: RequestId,
  whoHas: ReadonlyMap<WireKey, readonly string[]>,
): void {
  const gather: Gather = { requestId, awaited: new Set(), failed: [] };
  core.state.gathers.set(requestId, gather);
  const awaitedTasks: Task[] = [];
  for (const [wire, holders] of whoHas) {
    const task = getOrCreateTask(core, wire);
    if (task.state === "memory") continue;
    task.gathers ??= new Set();
    task.gathers.add(gather);
    gather.awaited.add(task);
    addHolders(core, task, holders);
    awaitedTasks.push(task);
  }
  for (const task of awaitedTasks) {
    requireInput(core, task);
    if (task.state === "missing") answerGathers(core, task, false);
  }
  answerIfDone(core, gather);
}

/** Cancels a gather whose requester has disconnected. */
export function cancelGather(core: Core, requestId: RequestId): void {
  const gather = core.state.gathers.get(requestId);
  if (gather === undefined) return;
  core.state.gathers.delete(requestId);
  for (const task of gather.awaited) {
    task.gathers?.delete(gather);
    if (task.gathers?.size === 0) task.gathers = null;
    dropUnwanted(core, task);
  }
}
