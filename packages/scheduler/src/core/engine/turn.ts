// A Turn is the context of one `step` call: the state, outgoing messages, time and current stimulus. This
// file also defines the hooks through which the engine (basic task scheduling) calls the features (locks,
// shuffles and so on), and the helpers that send all messages. Messages to a disconnected peer are dropped.

import {
  type ClientToScheduler,
  type ExtensionMessage,
  type PythonException,
  type SchedulerToClient,
  type SchedulerToWorker,
  type StimulusId,
  type TaskKey,
  type WorkerToScheduler,
  wireKey,
} from "@acme/protocol";
import { addTo } from "@acme/runtime/values";
import type { CoreRequest, FeatureEvent, RequestId, UpdateGraph } from "../events.js";
import { type Call, type LogEntry, type Outbox, send } from "../outbox.js";
import type { ClientState, Task, WorkerState } from "./model.js";
import { addNotice, type EngineState } from "./state.js";
import type { TaskStateName } from "./task-flags.js";

/** The handlers of one hook, in call order. Each may require a state type with its feature's fields. */
type Listeners<Args extends unknown[]> = readonly {
  handle(turn: Turn, ...args: Args): void;
}["handle"][];

/** The hooks through which the engine calls the features. features/table.ts supplies the handlers. */
export interface Features {
  /** These three methods receive the events, requests and messages that the engine does not handle. */
  event(turn: Turn, event: FeatureEvent): void;
  request(turn: Turn, requestId: RequestId, request: CoreRequest): void;
  clientMessage(turn: Turn, client: ClientState, message: FeatureMessage): void;
  /** Publishes an event to the subscribers of its topics. */
  logEvent(turn: Turn, topics: string | readonly string[], event: unknown): void;
  /** Checks whether a feature is waiting for a value that a worker reported under an unknown key. */
  isAwaited(turn: Turn, key: TaskKey, worker: WorkerState): boolean;
  /** Called with the desired tasks of a new graph, and the running task that submitted it, if any. */
  readonly tasksDesired: Listeners<[tasks: readonly Task[], submittedBy: TaskKey | null]>;
  /** Called after a task has changed state. */
  readonly taskMoved: Listeners<[task: Task, from: TaskStateName]>;
  /** Called when an attempt ends with a result or error. `isLast` is false if a retry may follow. */
  readonly runEnded: Listeners<[task: Task, worker: WorkerState, message: RunEnd, isLast: boolean]>;
  readonly workerAdded: Listeners<[worker: WorkerState]>;
  readonly workerBeat: Listeners<[worker: WorkerState, heartbeat: Heartbeat]>;
  readonly workerRemoved: Listeners<[worker: WorkerState]>;
  /** Called when a retirement completes, or with `isCompleted` false when it is abandoned. */
  readonly workerRetired: Listeners<[worker: WorkerState, isCompleted: boolean]>;
  readonly clientRemoved: Listeners<[client: ClientState]>;
  /** Called after a step's events and before queued client work, to check waiters and deadlines. */
  readonly timePassed: Listeners<[]>;
  /** Called just before tasks are placed. */
  readonly beforePlacing: Listeners<[]>;
  readonly stepEnded: Listeners<[]>;
  /** Consistency checks, which throw a ProgramError that describes the violation. */
  readonly validate: readonly { check(state: EngineState): void }["check"][];
}

export type FeatureMessage =
  | ExtensionMessage
  /** A graph that Python must materialize. */
  | UpdateGraph
  | Extract<
      ClientToScheduler,
      { op: "update-data" | "remaining-tasks" | "subscribe-topic" | "unsubscribe-topic" }
    >;
export type Heartbeat = Extract<CoreRequest, { op: "heartbeat_worker" }>;
export type RunEnd = Extract<WorkerToScheduler, { op: "task-finished" | "task-erred" }>;

/** The engine's state, together with the feature hooks. */
export type FullState = EngineState & { readonly features: Features };
/** A turn whose state also has the fields that a feature adds. */
export type TurnWith<Added> = Turn<FullState & Added>;

export class Turn<State extends FullState = FullState> {
  readonly state: State;
  readonly out: Outbox;
  readonly nowMs: number;
  /** The id of the current cause, included in messages and in the log of transitions. */
  stimulus: StimulusId = "" as StimulusId;
  /** Tasks with a recommended state, applied last in, first out (transitions.ts). */
  readonly recommended: Task[] = [];
  /** Keys to free per worker, sent as one message at the end of the step. */
  readonly freed: Map<WorkerState, TaskKey[]> = new Map();
  /** The tasks that changed in this step, or null if validation is off. */
  touched: Task[] | null = null;
  /** Bytes of inline results given to each client in this step. */
  readonly inlined: Map<ClientState, number> = new Map();
  /** Tasks dispatched in this step whose dependents may be sent to the same worker early (policy/chains.ts). */
  readonly leaders: Task[] = [];
  /** This step's remaining budgets: keys of client messages, and task placements. */
  keysLeft: number;
  placementsLeft: number;
  /** True if a worker joined, left or changed in this step. */
  workersChanged = false;
  /** If true, released tasks are aborted. Otherwise they keep running, in case they are needed again. */
  aborts = false;

  constructor(state: State, out: Outbox, nowMs: number) {
    this.state = state;
    this.out = out;
    this.nowMs = nowMs;
    this.keysLeft = state.settings.keysPerStep;
    this.placementsLeft = state.settings.placementsPerStep;
  }
}

/** Creates a stimulus id, and makes it the current one. */
export function newStimulusId(turn: Turn, cause: string): StimulusId {
  turn.state.stimuli += 1;
  turn.stimulus = `${cause}-${turn.state.settings.incarnation}.${turn.state.stimuli}` as StimulusId;
  return turn.stimulus;
}

export function sendToWorker(turn: Turn, worker: WorkerState, message: SchedulerToWorker): void {
  if (worker.link >= 0) send(turn.out, worker.link, message);
}

/** Tells a worker to drop a key; all keys of one worker go out as one message. */
export function freeKey(turn: Turn, worker: WorkerState, key: TaskKey): void {
  if (worker.link >= 0) addTo(turn.freed, worker, key);
}

/** Sends the pending `free-keys`. Call this before anything that could reassign one of those keys. */
export function flushFreed(turn: Turn): void {
  if (turn.freed.size === 0) return;
  for (const [worker, keys] of turn.freed) {
    const stimulus_id = turn.stimulus;
    sendToWorker(turn, worker, { op: "free-keys", keys: keys.map(wireKey), stimulus_id });
  }
  turn.freed.clear();
}

/** Aborts a task even if it is running. Only acme workers support this. */
export function abortTask(turn: Turn, worker: WorkerState, task: Task): void {
  if (worker.acme === 0) return;
  const stimulus_id = turn.stimulus;
  sendToWorker(turn, worker, { op: "cancel-compute", key: task.wire, stimulus_id, abort: true });
}

export function sendToClient(turn: Turn, client: ClientState, message: SchedulerToClient): void {
  if (client.link >= 0) send(turn.out, client.link, message);
}

export function reply(turn: Turn, requestId: RequestId, value: unknown): void {
  turn.out.replies.push({ requestId, reply: value });
}

/** Rejects a request. `raises` is the exception for Python clients, by default a generic one. */
export function rejectRequest(
  turn: Turn,
  requestId: RequestId,
  error: string,
  raises?: PythonException,
): void {
  turn.out.replies.push({ requestId, error, ...(raises === undefined ? {} : { raises }) });
}

export function log(turn: Turn, entry: LogEntry): void {
  turn.out.log.push(entry);
  addNotice(turn.state.notices, entry, turn.nowMs);
}

/** Asks for another step no later than this. */
export function wakeBy(turn: Turn, atMs: number): void {
  if (atMs < turn.out.wakeAtMs) turn.out.wakeAtMs = atMs;
}

/** Queues an RPC request to a peer. Returns the call id that will identify the reply. */
export function callPeer(
  turn: Turn,
  address: string,
  request: Call["request"],
  timeoutMs: number,
): number {
  turn.state.nextCall += 1;
  turn.out.calls.push({ callId: turn.state.nextCall, address, request, timeoutMs });
  return turn.state.nextCall;
}

/** Publishes a scheduler event. As in Dask, the topics are "all" and the client or worker concerned. */
export function publishEvent(
  turn: Turn,
  topics: readonly string[],
  action: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  turn.state.features.logEvent(
    turn,
    topics,
    new Map([["action", action], ...Object.entries(fields)]),
  );
}
