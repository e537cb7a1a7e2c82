// Requests that wait for something to happen, and the answers to calls that they had the shell make. Every
// one has a deadline. Who parks a request also answers it.
import type { ClientId, TaskKey, WorkerAddress } from "@acme/protocol";
import type { Task, WorkerState } from "../engine/model.js";
import { call, refuse, type TurnWith } from "../engine/turn.js";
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
  /** Workers still busy leaving. */
  leaving: Set<WorkerState>;
  /** Replies so far: identity of each retired worker. */
  retired: Map<string, unknown>;
}

export interface ParkedRestart extends ParkedRequest {
  kind: "restart";
  /** Calls to nannies that are not answered, and the worker each is about. */
  calls: Map<number, string>;
  /** Workers that must be gone first. */
  leaving: Set<WorkerState>;
  /** Workers that must run before the answer. */
  workersWanted: number;
  /** What became of each worker: the answer of restart_workers; restart answers with nothing. */
  outcome: Map<string, "OK" | "removed" | "timed out">;
  answersOutcome: boolean;
  /** Nannies by the worker they are to replace. */
  nannies: Map<string, string>;
  /** What is not done in time is an error, not part of the outcome. */
  raises: boolean;
  timeoutMs: number;
}

export interface ParkedScatter extends ParkedRequest {
  kind: "scatter";
  client: ClientId;
  renewal: Renewal | undefined;
  /** No value is sent off before; 0 once that is over. */
  beginsMs: number;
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

/** The barrier task of a shuffle, until every participant knows that there are no more inputs. */
export interface ParkedBarrier {
  kind: "shuffle-barrier";
  requestId: RequestId;
  /** When to call `again`; Infinity: nobody has to be called again. */
  deadlineMs: number;
  shuffle: string;
  runId: number;
  /** Calls to participants that are not answered. */
  calls: Map<number, WorkerAddress>;
  again: WorkerAddress[];
  failures: number;
}

export type Parked = ParkedRetire | ParkedRestart | ParkedScatter | ParkedBarrier | ParkedCopies;

/** What parked requests add to the state. */
export interface Parking {
  parked: Map<RequestId, Parked>;
  /** What each call in progress belongs to. */
  calls: Map<number, RequestId>;
}

/** Whether one more request may wait; if not, it is refused. */
export function mayPark(turn: TurnWith<Parking>, requestId: RequestId): boolean {
  if (turn.state.parked.size < coreLimits.parkedRequests) return true;
  refuse(turn, requestId, "too many requests are waiting already; try again later");
  return false;
}

/** Has the shell ask a peer something for a parked request. */
export function callFor(
  turn: TurnWith<Parking>,
  { requestId }: Parked,
  { address, request, timeoutMs }: Omit<Call, "callId">,
): number {
  const callId = call(turn, address, request, timeoutMs);
  turn.state.calls.set(callId, requestId);
  return callId;
}

/** Values that are copied between workers, and dropped where they are too many. */
export interface ParkedCopies extends ParkedRequest {
  kind: "copies";
  /** Calls to workers that are not answered. */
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
  /** Values that are not copied often enough. */
  keys: Set<TaskKey>;
  workers: WorkerAddress[];
  copies: number;
  /** Copies that each copy makes in one round. */
  branching: number;
  roundsLeft: number;
  /** Those that a worker of another language did not take: only workers of their own get them. */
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
  /** The client named the keys, and is told which were not moved. */
  isNamed: boolean;
  /** The copies are made. */
  isDropping: boolean;
}
