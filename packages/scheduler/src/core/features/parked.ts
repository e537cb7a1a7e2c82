// "Parked" requests: client requests that cannot be answered yet, such as a restart that waits for workers
// to return. Each has a deadline, and may wait for calls to peers. The feature that parks a request must
// also reply to it.
import type { ClientId, TaskKey, WorkerAddress } from "@acme/protocol";
import type { Task, WorkerState } from "../engine/model.js";
import { callPeer, rejectRequest, type TurnWith } from "../engine/turn.js";
import type { RequestId } from "../events.js";
import { coreLimits } from "../limits.js";
import type { Call } from "../outbox.js";
import type { Renewal } from "./python/overtaking.js";

interface ParkedRequest {
  requestId: RequestId;
  deadlineMs: number;
}

export interface ParkedRetire extends ParkedRequest {
  kind: "retire";
  /** The workers that are still retiring. */
  leaving: Set<WorkerState>;
  /** Replies so far: identity of each retired worker. */
  retired: Map<string, unknown>;
}

export interface ParkedRestart extends ParkedRequest {
  kind: "restart";
  /** Pending calls to nannies, each with its worker's address. */
  calls: Map<number, string>;
  /** Workers that must disconnect before the reply. */
  leaving: Set<WorkerState>;
  /** The number of workers that must be running before the reply. */
  expectedWorkers: number;
  /** The result per worker. `restart_workers` replies with it, but `restart` does not. */
  outcome: Map<string, "OK" | "removed" | "timed out">;
  answersOutcome: boolean;
  /** Nanny addresses, by the address of the worker that they replace. */
  nannies: Map<string, string>;
  /** True if a timeout is an error, instead of an entry in `outcome`. */
  raises: boolean;
  timeoutMs: number;
}

export interface ParkedScatter extends ParkedRequest {
  kind: "scatter";
  client: ClientId;
  renewal: Renewal | undefined;
  /** The earliest time to start transfers, or 0 once that has passed. */
  startAtMs: number;
  sizes: ReadonlyMap<TaskKey, number>;
  workers: readonly string[] | null;
  broadcast: boolean | number;
  /** Transfers in progress: which keys go to which worker. */
  transfers: Map<number, { worker: WorkerAddress; keys: TaskKey[] }>;
  /** Where each key has arrived. */
  arrived: Map<TaskKey, WorkerAddress[]>;
  /** Workers that could not be reached. */
  failed: string[];
}

/** A shuffle's barrier request, parked until every participant knows that all inputs were sent. */
export interface ParkedBarrier {
  kind: "shuffle-barrier";
  requestId: RequestId;
  /** When to retry the workers in `retryWorkers`, or Infinity if there are none. */
  deadlineMs: number;
  shuffle: string;
  runId: number;
  /** Pending calls to participants. */
  calls: Map<number, WorkerAddress>;
  retryWorkers: WorkerAddress[];
  failures: number;
}

export type Parked = ParkedRetire | ParkedRestart | ParkedScatter | ParkedBarrier | ParkedCopies;

/** The state that parked requests add. */
export interface ParkedState {
  parked: Map<RequestId, Parked>;
  /** The parked request of each pending call. */
  calls: Map<number, RequestId>;
}

/** Returns true if another request may be parked. Otherwise rejects the request. */
export function mayPark(turn: TurnWith<ParkedState>, requestId: RequestId): boolean {
  if (turn.state.parked.size < coreLimits.parkedRequests) return true;
  rejectRequest(turn, requestId, "too many requests are waiting already; try again later");
  return false;
}

/** Sends a request to a peer on behalf of a parked request, and returns the call id. */
export function callForParked(
  turn: TurnWith<ParkedState>,
  { requestId }: Parked,
  { address, request, timeoutMs }: Omit<Call, "callId">,
): number {
  const callId = callPeer(turn, address, request, timeoutMs);
  turn.state.calls.set(callId, requestId);
  return callId;
}

/** A `replicate` or `rebalance` request in progress. */
export interface ParkedCopies extends ParkedRequest {
  kind: "copies";
  /** Pending calls to workers. */
  calls: Map<number, CopyCall>;
  job: ReplicateJob | RebalanceJob;
}

export interface CopyCall {
  type: "copy" | "drop";
  worker: WorkerAddress;
  keys: TaskKey[];
}

export interface ReplicateJob {
  type: "replicate";
  /** The keys that still need more replicas. */
  keys: Set<TaskKey>;
  workers: WorkerAddress[];
  copies: number;
  /** The number of new copies per existing replica in each round. */
  branching: number;
  roundsLeft: number;
  /** Keys that a worker of another language failed to fetch. They stay within their own language. */
  untranslatable: Set<TaskKey>;
}

/** A value that goes from one worker to another. */
export interface Move {
  readonly task: Task;
  readonly from: WorkerState;
  readonly to: WorkerState;
}

export interface RebalanceJob {
  type: "rebalance";
  moves: readonly Move[];
  /** Keys that did not arrive. */
  failed: Set<string>;
  /** True if the client listed the keys, so that the reply reports those that were not moved. */
  isNamed: boolean;
  /** True once copying is done and the originals are being dropped. */
  isDropping: boolean;
}
