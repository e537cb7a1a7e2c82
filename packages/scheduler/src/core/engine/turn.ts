// One call of `step` as the handlers see it: state, outbox, time, and the cause of what is being
// done. Also the only way to send: a message without a current link goes nowhere.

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
import type { ClientState, Task, TaskStateName, WorkerState } from "./model.js";
import { type EngineState, keepNotice } from "./state.js";

/** Who hears of something, in order. Each may ask for a state with what it has added to that. */
type Hearers<Told extends unknown[]> = readonly { hear(turn: Turn, ...told: Told): void }["hear"][];

/** What the engine knows of the features: whom to tell of what. Which they are, features/table.ts says. */
export interface Features {
  /** Events, requests and messages that the engine has no answer to itself. */
  event(turn: Turn, event: FeatureEvent): void;
  request(turn: Turn, requestId: RequestId, request: CoreRequest): void;
  clientMessage(turn: Turn, client: ClientState, message: FeatureMessage): void;
  /** Somebody has something to tell those who listen to a topic. */
  logEvent(turn: Turn, topics: string | readonly string[], event: unknown): void;
  /** A worker has a value that no task is known for: is somebody waiting for it? */
  isAwaited(turn: Turn, key: TaskKey, worker: WorkerState): boolean;
  /** A graph came, of which a client desires these tasks; and the running task that submitted it. */
  readonly tasksDesired: Hearers<[tasks: readonly Task[], submittedBy: TaskKey | null]>;
  /** A task has got into another state. */
  readonly taskMoved: Hearers<[task: Task, from: TaskStateName]>;
  /** A run has ended, with a result or an error; after some errors the task is tried again. */
  readonly runEnded: Hearers<[task: Task, worker: WorkerState, message: RunEnd, isLast: boolean]>;
  readonly workerCame: Hearers<[worker: WorkerState]>;
  readonly workerBeat: Hearers<[worker: WorkerState, heartbeat: Heartbeat]>;
  readonly workerGone: Hearers<[worker: WorkerState]>;
  /** A worker that was to leave has done so in good order, or it has not. */
  readonly workerRetired: Hearers<[worker: WorkerState, inGoodOrder: boolean]>;
  readonly clientGone: Hearers<[client: ClientState]>;
  /** Events have been handled: what has become possible, or too late? Clients go on after this, ... */
  readonly timePassed: Hearers<[]>;
  /** ... and tasks are placed after this. */
  readonly beforePlacing: Hearers<[]>;
  readonly stepEnded: Hearers<[]>;
  /** @throws ProgramError naming what does not fit together */
  readonly validate: readonly { check(state: EngineState): void }["check"][];
}

export type FeatureMessage =
  | ExtensionMessage
  /** One that Python has to unfold. */
  | UpdateGraph
  | Extract<
      ClientToScheduler,
      { op: "update-data" | "remaining-tasks" | "subscribe-topic" | "unsubscribe-topic" }
    >;
export type Heartbeat = Extract<CoreRequest, { op: "heartbeat_worker" }>;
export type RunEnd = Extract<WorkerToScheduler, { op: "task-finished" | "task-erred" }>;

/** A state that has its features with it, and whatever they have added. */
export type FullState = EngineState & { readonly features: Features };
export type TurnWith<Added> = Turn<FullState & Added>;

export class Turn<State extends FullState = FullState> {
  readonly state: State;
  readonly out: Outbox;
  readonly nowMs: number;
  /** Names the cause in messages and in the story. */
  stimulus: StimulusId = "" as StimulusId;
  /** Recommended next states, worked off last in, first out (transitions.ts). */
  readonly recommended: Task[] = [];
  /** Keys to free per worker, sent as one message at the end of the step. */
  readonly freed: Map<WorkerState, TaskKey[]> = new Map();
  /** Tasks that changed, for validation; null: nobody asks. */
  touched: Task[] | null = null;
  /** Bytes of inline results given to each client in this step. */
  readonly inlined: Map<ClientState, number> = new Map();
  /** Tasks that went to a worker in this step, and after which others may be sent ahead. */
  readonly leaders: Task[] = [];
  /** Keys of client messages that this step may still work on, and tasks it may hand out. */
  keysLeft: number;
  placementsLeft: number;
  /** Workers came, went or changed. */
  workersChanged = false;
  /** Tasks that are released while they run are stopped; otherwise they may still be of use. */
  aborts = false;

  constructor(state: State, out: Outbox, nowMs: number) {
    this.state = state;
    this.out = out;
    this.nowMs = nowMs;
    this.keysLeft = state.settings.keysPerStep;
    this.placementsLeft = state.settings.placementsPerStep;
  }
}

/** A fresh stimulus id, current until the next one. */
export function stimulate(turn: Turn, cause: string): StimulusId {
  turn.state.stimuli += 1;
  turn.stimulus = `${cause}-${turn.state.settings.incarnation}.${turn.state.stimuli}` as StimulusId;
  return turn.stimulus;
}

export function toWorker(turn: Turn, worker: WorkerState, message: SchedulerToWorker): void {
  if (worker.link >= 0) send(turn.out, worker.link, message);
}

/** Tells a worker to drop a key; all keys of one worker go out as one message. */
export function freeKey(turn: Turn, worker: WorkerState, key: TaskKey): void {
  if (worker.link >= 0) addTo(turn.freed, worker, key);
}

/** Sends what was freed so far; before anything that could give a worker the same key again. */
export function flushFreed(turn: Turn): void {
  if (turn.freed.size === 0) return;
  for (const [worker, keys] of turn.freed) {
    const stimulus_id = turn.stimulus;
    toWorker(turn, worker, { op: "free-keys", keys: keys.map(wireKey), stimulus_id });
  }
  turn.freed.clear();
}

/** Has a task stopped, also if it runs already; only our workers can. */
export function abort(turn: Turn, worker: WorkerState, task: Task): void {
  if (worker.acme === 0) return;
  const stimulus_id = turn.stimulus;
  toWorker(turn, worker, { op: "cancel-compute", key: task.wire, stimulus_id, abort: true });
}

export function toClient(turn: Turn, client: ClientState, message: SchedulerToClient): void {
  if (client.link >= 0) send(turn.out, client.link, message);
}

export function reply(turn: Turn, requestId: RequestId, value: unknown): void {
  turn.out.replies.push({ requestId, reply: value });
}

/** @param raises - what a Python client raises; any error if absent */
export function refuse(
  turn: Turn,
  requestId: RequestId,
  error: string,
  raises?: PythonException,
): void {
  turn.out.replies.push({ requestId, error, ...(raises === undefined ? {} : { raises }) });
}

export function log(turn: Turn, entry: LogEntry): void {
  turn.out.log.push(entry);
  keepNotice(turn.state.notices, entry, turn.nowMs);
}

/** Asks for another step no later than this. */
export function wakeBy(turn: Turn, atMs: number): void {
  if (atMs < turn.out.wakeAtMs) turn.out.wakeAtMs = atMs;
}

/** Has the shell ask a peer something; the number of the call comes back with the answer. */
export function call(
  turn: Turn,
  address: string,
  request: Call["request"],
  timeoutMs: number,
): number {
  turn.state.nextCall += 1;
  turn.out.calls.push({ callId: turn.state.nextCall, address, request, timeoutMs });
  return turn.state.nextCall;
}

/** Tells of what the scheduler did, under the topics that dask uses: "all", and whom it is about. */
export function announce(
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
