// Handles scattered data, which a client sends through the scheduler or uploads directly to workers. This
// file only chooses the workers; requests/gather.ts holds and sends the bytes. Copies from a failed scatter
// are freed.
//
// Through the scheduler, `scatter` starts the transfers and `onTransferred` collects their outcomes. For a direct
// upload, `placeData` chooses the workers, or `updateData` records where the client has put the data.

import {
  type ClientId,
  type TaskKey,
  taskKey,
  type WireKey,
  type WorkerAddress,
  wireKey,
} from "@acme/protocol";
import { addTo } from "@acme/runtime/values";
import { has, itemsOf } from "../../engine/collections.js";
import { createInMemoryTask } from "../../engine/graphs/create-task.js";
import type { ClientState, WorkerState } from "../../engine/model.js";
import { desire, reportTaskState } from "../../engine/peers/desires.js";
import { addReplica, setBytes } from "../../engine/replicas.js";
import type { EngineState } from "../../engine/state.js";
import {
  freeKey,
  newStimulusId,
  publishEvent,
  rejectRequest,
  type TurnWith,
  wakeBy,
} from "../../engine/turn.js";
import { isRunning, resolveWorkers } from "../../engine/valid-workers.js";
import type { CoreRequest, RequestId, SchedulerEvent } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { mayPark, type ParkedScatter, type ParkedState } from "../parked.js";
import {
  beginRenewal,
  endRenewal,
  freedAtMs,
  type Overtaking,
  replyAfterRenewal,
} from "../python/overtaking.js";

/** The state that this feature adds. */
export interface ScatterState {
  transfers: Map<number, RequestId>;
  nextTransfer: number;
  /** The round-robin counter that selects the next worker. */
  scatterNext: number;
}

type Turn = TurnWith<ParkedState & ScatterState & Overtaking>;
type ScatterRequested = Extract<SchedulerEvent, { type: "scatter-requested" }>;
type Transferred = Extract<SchedulerEvent, { type: "transferred" }>;

const { scatterTimeoutMs, timeoutMaxMs } = coreLimits;

export function scatter(turn: Turn, event: ScatterRequested): void {
  if (!mayPark(turn, event.requestId)) return;
  const client = turn.state.clients.get(event.client);
  const parked: ParkedScatter = {
    kind: "scatter",
    requestId: event.requestId,
    deadlineMs: turn.nowMs + Math.min(event.timeoutMs ?? scatterTimeoutMs, timeoutMaxMs),
    client: event.client,
    renewal: beginRenewal(turn, client, event.sizes.keys()),
    startAtMs: freedAtMs(turn, client, event.sizes.keys()),
    sizes: event.sizes,
    workers: event.workers ?? null,
    broadcast: event.broadcast ?? false,
    transfers: new Map(),
    arrived: new Map(),
    failed: [],
  };
  turn.state.parked.set(event.requestId, parked);
  beginScatter(turn, parked);
}

/** Starts a scatter's transfers once it is due. Without an eligible worker, it is retried later. */
export function beginScatter(turn: Turn, parked: ParkedScatter): void {
  if (parked.transfers.size > 0) return;
  if (parked.startAtMs > turn.nowMs) {
    wakeBy(turn, parked.startAtMs);
    return;
  }
  parked.startAtMs = 0;
  const workers = eligibleWorkers(turn.state, parked);
  if (workers.length === 0) return;
  const missing = [...parked.sizes.keys()].filter((key) => !parked.arrived.has(key));
  const perWorker = new Map<WorkerState, TaskKey[]>();
  for (const key of missing) {
    for (const worker of nextRoundRobin(turn.state, workers, parked.broadcast)) {
      addTo(perWorker, worker, key);
    }
  }
  for (const [worker, keys] of perWorker) startTransfer(turn, parked, worker, keys);
  if (parked.transfers.size === 0) finishScatter(turn, parked);
}

/** Chooses the workers for the next value, round-robin. */
function nextRoundRobin(
  state: ScatterState,
  workers: readonly WorkerState[],
  broadcast: boolean | number,
): WorkerState[] {
  const copyCount = countCopies(broadcast, workers.length);
  const startIndex = state.scatterNext;
  state.scatterNext += copyCount;
  return Array.from({ length: copyCount }, (_, copy) => {
    return workers[(startIndex + copy) % workers.length] as WorkerState;
  });
}

function countCopies(broadcast: boolean | number, workerCount: number): number {
  if (broadcast === true) return workerCount;
  return Math.max(1, Math.min(workerCount, broadcast === false ? 1 : broadcast));
}

// Only acme workers can read values from acme clients, and only Python workers can read pickles.
function eligibleWorkers(
  state: EngineState,
  { client, workers, failed }: Pick<ParkedScatter, "client" | "workers" | "failed">,
): WorkerState[] {
  const isAcmeClient = (state.clients.get(client)?.acme ?? 0) > 0;
  const candidates =
    workers === null ? [...state.workers.values()] : resolveWorkers(state, workers);
  return candidates.filter(
    (worker) =>
      isRunning(worker) && worker.acme > 0 === isAcmeClient && !failed.includes(worker.address),
  );
}

function startTransfer(turn: Turn, parked: ParkedScatter, to: WorkerState, keys: TaskKey[]): void {
  turn.state.nextTransfer += 1;
  const transferId = turn.state.nextTransfer;
  const { requestId } = parked;
  parked.transfers.set(transferId, { worker: to.address, keys });
  turn.state.transfers.set(transferId, requestId);
  turn.out.transfers.push({ transferId, worker: to.address, keys, requestId });
}

export function onTransferred(turn: Turn, event: Transferred): void {
  const state = turn.state;
  const requestId = state.transfers.get(event.transferId);
  state.transfers.delete(event.transferId);
  const parked = requestId === undefined ? undefined : state.parked.get(requestId);
  if (parked === undefined || parked.kind !== "scatter") return;
  const completed = parked.transfers.get(event.transferId);
  parked.transfers.delete(event.transferId);
  if (completed === undefined) return;
  if (event.ok) for (const key of completed.keys) recordArrival(parked, key, completed.worker);
  else parked.failed.push(completed.worker);
  if (parked.transfers.size > 0) return;
  if (parked.arrived.size < parked.sizes.size) beginScatter(turn, parked);
  else finishScatter(turn, parked);
}

function finishScatter(turn: Turn, parked: ParkedScatter): void {
  const state = turn.state;
  state.parked.delete(parked.requestId);
  newStimulusId(turn, "scatter");
  const client = state.clients.get(parked.client);
  if (client === undefined) {
    abandonScatter(turn, parked);
    return;
  }
  if (parked.sizes.size === 0 && client.acme === 0) {
    rejectRequest(turn, parked.requestId, emptyScatterError, "ValueError");
    return;
  }
  for (const [key, bytes] of parked.sizes) {
    const liveHolders = (parked.arrived.get(key) ?? []).flatMap(
      (one) => state.workers.get(one) ?? [],
    );
    if (liveHolders.length === 0) {
      freeArrivals(turn, parked);
      rejectRequest(turn, parked.requestId, lostDataText(key));
      return;
    }
    registerData(turn, client, key, { holders: liveHolders, bytes });
  }
  const count = parked.sizes.size;
  publishEvent(turn, ["all", client.id], "scatter", { client: client.id, count });
  replyAfterRenewal(turn, parked.requestId, [...parked.sizes.keys()].map(wireKey), parked.renewal);
}

// The error that Dask's scheduler raises for an empty scatter, reproduced for compatibility.
const emptyScatterError = "not enough values to unpack (expected 2, got 0)";

const lostDataText = (key: TaskKey): string =>
  `scattered data ${String(wireKey(key))} was lost with its worker: scatter it again`;

/** Fails a scatter whose client has disconnected, and frees its data on the workers. */
function abandonScatter(turn: Turn, parked: ParkedScatter): void {
  for (const [key, addresses] of parked.arrived) {
    for (const address of addresses) {
      const worker = turn.state.workers.get(address);
      const isKept = worker !== undefined && has(turn.state.tasks.get(key)?.whoHas ?? null, worker);
      if (worker !== undefined && !isKept) freeKey(turn, worker, key);
    }
  }
  rejectRequest(turn, parked.requestId, `client ${parked.client} disconnected during the scatter`);
}

interface Placement {
  holders: readonly WorkerState[];
  bytes: number;
}

function registerData(
  turn: Turn,
  client: ClientState | null,
  key: TaskKey,
  placement: Placement,
): void {
  const state = turn.state;
  const existing = state.tasks.get(key);
  if (existing !== undefined && existing.state !== "memory") {
    // A task with this key is being computed, and its result takes precedence.
    for (const worker of placement.holders) freeKey(turn, worker, key);
    if (client !== null) desire(client, existing);
    return;
  }
  const task = existing ?? createInMemoryTask(turn, key);
  setBytes(task, placement.bytes);
  for (const worker of placement.holders) addReplica(turn, task, worker);
  if (client === null) return;
  desire(client, task);
  for (const one of itemsOf(task.whoWants)) reportTaskState(turn, one, task);
}

type PlaceData = Extract<CoreRequest, { op: "place_data" }>;

/** Chooses the workers for a client's direct upload, and registers the data there in advance. */
export function placeData(turn: Turn, request: PlaceData): Map<WireKey, WorkerAddress[]> {
  const who_has = new Map<WireKey, WorkerAddress[]>();
  const client = turn.state.clients.get(request.client as ClientId);
  if (client === undefined) return who_has;
  const workers = eligibleWorkers(turn.state, {
    client: client.id,
    workers: request.workers ?? null,
    failed: (request.except ?? []) as WorkerAddress[],
  }).filter(isOnNetwork);
  if (workers.length === 0) return who_has;
  for (const key of request.nbytes.keys()) {
    const holders = nextRoundRobin(turn.state, workers, request.broadcast ?? false);
    who_has.set(
      key,
      holders.map(({ address }) => address),
    );
  }
  updateData(turn, client, { who_has, nbytes: request.nbytes });
  return who_has;
}

/** Excludes in-process workers, which would share the uploaded bytes with a client that may modify them. */
const isOnNetwork = ({ address }: WorkerState): boolean => !address.startsWith("inproc:");

interface DataUpdate {
  who_has: ReadonlyMap<WireKey, readonly string[]>;
  nbytes: ReadonlyMap<WireKey, number>;
}

/** Registers data that is already on workers (Dask's update_data). Ignores keys without a known holder. */
export function updateData(turn: Turn, client: ClientState | null, data: DataUpdate): void {
  newStimulusId(turn, "update-data");
  const sizes = new Map<TaskKey, number>();
  for (const [wire, bytes] of data.nbytes) sizes.set(taskKey(wire), bytes);
  for (const [wire, addresses] of data.who_has) {
    const key = taskKey(wire);
    const holders = addresses.flatMap((one) => turn.state.workers.get(one as never) ?? []);
    if (holders.length > 0)
      registerData(turn, client, key, { holders, bytes: sizes.get(key) ?? -1 });
  }
}

function recordArrival(parked: ParkedScatter, key: TaskKey, worker: WorkerAddress): void {
  const holders = parked.arrived.get(key);
  if (holders === undefined) parked.arrived.set(key, [worker]);
  else if (!holders.includes(worker)) holders.push(worker);
}

/** Records a key's arrival on a worker and returns true, if the key belongs to a scatter in progress. */
export function recordIfScattering({ state }: Turn, key: TaskKey, worker: WorkerState): boolean {
  for (const parked of state.parked.values()) {
    if (parked.kind !== "scatter" || !parked.sizes.has(key)) continue;
    recordArrival(parked, key, worker.address);
    return true;
  }
  return false;
}

/** Frees the copies made by a scatter that has failed. */
export function freeArrivals(turn: Turn, parked: ParkedScatter): void {
  if (parked.renewal !== undefined) endRenewal(parked.renewal);
  for (const [key, holders] of parked.arrived) {
    for (const address of holders) {
      const worker = turn.state.workers.get(address);
      const isKnown = turn.state.tasks.get(key) !== undefined;
      if (worker !== undefined && !isKnown) freeKey(turn, worker, key);
    }
  }
}
