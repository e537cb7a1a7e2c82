// The state of a client: which futures it has, what it still owes the scheduler, and which gathers
// run. With all that can happen to it, and what may come of that. Data only: it changes in step.ts.
import {
  assert,
  type ClientId,
  type ClientToScheduler,
  type NativeGraph,
  type Pickled,
  type SchedulerToClient,
  type Serialized,
  type TaskKey,
  type WireKey,
} from "@acme/protocol";
import { clientLimits } from "../limits.js";

/** The state of a {@link Future}. */
export type FutureStatus = "pending" | "finished" | "error" | "cancelled" | "lost";

/** One key this client holds on to. Fields after `desires` are null until needed. */
export interface FutureEntry {
  readonly key: TaskKey;
  status: FutureStatus;
  /**
   * The latest graph that makes it, null if none of this client does: reports are ignored until the
   * scheduler has acknowledged that one.
   */
  origin: SentGraph | null;
  /** The scheduler of this connection keeps it for the sake of this task; null: not counted. */
  template: KeptTemplate | null;
  /** How many handles want it; the entry goes when none is left. */
  desires: number;
  /** The value, when it came inline; then nothing but a cancel takes it away. */
  value: Serialized | null;
  /** As the scheduler reported it; it is handed back after a reconnect. */
  failure: Omit<Extract<SchedulerToClient, { op: "task-erred" }>, "op" | "key"> | null;
  /** The worker that made a large value. */
  holder: string | null;
  /** Somebody waits for the value. */
  wanted: boolean;
  /** The gather request it is part of, 0 for none. */
  gatherId: number;
  /** Gathers that did not bring the value. */
  failedGathers: number;
}

/** A large template; see `templates.ts`. */
interface KeptTemplate {
  readonly body: Serialized | null;
  /** Kept graphs that have it. */
  graphs: number;
  /** Futures whose `template` it is. */
  tasks: number;
}

/** A graph update, and who may still need what it makes. */
export interface SentGraph {
  readonly sequence: number;
  /** Null: it is not kept any more. */
  graph: NativeGraph | null;
  /** What it counts as while it is kept. */
  bytes: number;
  /** Futures of its keys, and later graphs that need its keys. */
  users: number;
  /** Earlier graphs whose keys it needs. */
  needs: readonly SentGraph[];
  /** An earlier scheduler had it. */
  isAgain: boolean;
}

export class ClientState {
  readonly client: ClientId;
  /** The task that this client is part of, if its cluster runs it. */
  readonly submittingTask: WireKey | null;
  /** The connection in use; null while there is none. */
  link: Link | null = null;
  closed = false;
  futures = new Map<TaskKey, FutureEntry>();
  /** Graph updates that the scheduler has not acknowledged, by sequence, ascending. */
  unacknowledged = new Map<number, SentGraph>();
  /** Acknowledged ones that a new scheduler would have to know, by sequence, ascending. */
  recipes = new Map<number, SentGraph>();
  recipeBytes = 0;
  /** The large templates in all these graphs, by id. */
  readonly templates = new Map<string, KeptTemplate>();
  /** Some were dropped because they took too much, and that was said. */
  hasDroppedRecipes = false;
  /** Graph updates count from 0. */
  lastSequence = -1;
  /** Highest acknowledged sequence; acknowledgements come in order. */
  receivedSequence = -1;
  gathers = new Map<number, TaskKey[]>();
  lastGatherId = 0;
  /** Keys that wait for a gather request, and since or until when. */
  gatherAtMs = new Map<TaskKey, number>();
  /** Forced cancels made without a connection. */
  owedCancels: TaskKey[] = [];
  /** What was to be said while there was no connection. */
  owedMessages: ClientToScheduler[] = [];
  /** Keys released without a connection, which the scheduler may still hold for this client. */
  owedReleases: TaskKey[] = [];
  heartbeatIntervalMs: number = clientLimits.heartbeatMs;
  nextHeartbeatMs = Number.POSITIVE_INFINITY;

  constructor(options: ClientIdentity) {
    this.client = options.client;
    this.submittingTask = options.submittingTask ?? null;
  }
}

type ClientIdentity = Pick<ClientState, "client"> & Partial<Pick<ClientState, "submittingTask">>;

export const newState = (options: ClientIdentity): ClientState => new ClientState(options);

export function newEntry(key: TaskKey): FutureEntry {
  return {
    key,
    status: "pending",
    origin: null,
    template: null,
    desires: 0,
    value: null,
    failure: null,
    holder: null,
    wanted: false,
    gatherId: 0,
    failedGathers: 0,
  };
}

/** What every handler gets. */
export interface Turn {
  readonly state: ClientState;
  readonly nowMs: number;
  readonly out: ClientOutbox;
}

/** Number of one connection to the scheduler; messages of an older one are dropped. */
export type Link = number;

/**
 * One change; a step without any means that only time has passed. `desired` and `released` count:
 * a key is released at the scheduler when every desire for it was.
 */
export type ClientEvent =
  /**
   * A graph to run. `desired` are the keys that `graph.desired` names; each counts one desire.
   * `reusable` are ids of templates that are left out if the scheduler has them.
   */
  | {
      type: "submitted";
      graph: NativeGraph;
      desired: readonly TaskKey[];
      reusable?: ReadonlySet<string>;
    }
  /** One more desire for each key; a key unknown so far is asked for at the scheduler. */
  | { type: "desired"; keys: readonly TaskKey[] }
  /** One desire less for each key. A key without desires is forgotten here. */
  | { type: "released"; keys: readonly TaskKey[] }
  /** The user gives these up; `force` takes them from other clients too. */
  | { type: "cancelled"; keys: readonly TaskKey[]; force: boolean }
  /** The value of each key is wanted as soon as it exists; answered once in `out.values`. */
  | { type: "wanted"; keys: readonly TaskKey[] }
  /** To be said to the scheduler after all that was said before, over whichever connection. */
  | { type: "said"; message: ClientToScheduler }
  /**
   * Registered at the scheduler over a new connection; the old one, if any, is over. `isNew`: it knows
   * nothing of this client.
   */
  | { type: "connected"; link: Link; isNew?: boolean }
  | { type: "disconnected"; link: Link }
  | { type: "scheduler-messages"; link: Link; messages: readonly SchedulerToClient[] }
  /** A gather request was answered; keys of the request that are not in `values` were missing. */
  | { type: "gathered"; gatherId: number; values: ReadonlyMap<TaskKey, Serialized> }
  /** A gather request could not be carried out at all (connection lost, timeout). */
  | { type: "gather-failed"; gatherId: number; message: string }
  /** No connection will come any more: everything unsettled is cancelled. */
  | { type: "closed"; reason: string };

// What a step of the client core wants done. The shell (or the simulator) empties it after every
// step: sends, gathers, resolves promises, and calls step again no later than `wakeAtMs`.

/** A payload as it came: ours, or a bare pickle of a Python peer. */
export type RemoteBytes = Serialized | Pickled | Uint8Array;

/** An rpc `gather` of these keys is wanted; answered with `gathered` or `gather-failed`. */
export interface GatherRequest {
  gatherId: number;
  keys: TaskKey[];
  /** Of a request for one key: the worker that had it when it was finished, if it is known. */
  holder: string | null;
}

/** A future changed its status. `pending` and `lost` take back what was said before. */
export type Settled =
  | { key: TaskKey; status: "finished"; nbytes?: number | undefined }
  | { key: TaskKey; status: "error"; exception: RemoteBytes; traceback: RemoteBytes | null }
  | { key: TaskKey; status: "cancelled"; reason: string; message: string }
  /** The data is gone and is being computed again. */
  | { key: TaskKey; status: "lost" }
  /** The task runs once more (retry). */
  | { key: TaskKey; status: "pending" };

/** The answer to `wanted`, unless the future settled as an error or was cancelled meanwhile. */
export type Delivered =
  | { key: TaskKey; value: Serialized }
  /** Given up after a named number of attempts. */
  | { key: TaskKey; value: null; message: string };

/** A log entry of a client; see {@link ConnectOptions.onLog}. */
export interface ClientLogEntry {
  /** Severity of the entry. */
  readonly level: "debug" | "info" | "warn";
  /** Stable event name, such as `"reconnected"`. */
  readonly event: string;
  /** Human-readable text. */
  readonly message: string;
}

export class ClientOutbox {
  /** For the connection of the last `connected`, in the order of facts. Empty without one. */
  toScheduler: ClientToScheduler[] = [];
  gather: GatherRequest[] = [];
  settled: Settled[] = [];
  values: Delivered[] = [];
  log: ClientLogEntry[] = [];
  /** Of the topics that were subscribed to. */
  events: (readonly [topic: string, event: unknown])[] = [];
  /** Call `step` again no later than this; Infinity: never. */
  wakeAtMs = Number.POSITIVE_INFINITY;
}

export const newOutbox = (): ClientOutbox => new ClientOutbox();

/**
 * Checks what must hold between the parts of a client's state, both ways. Tests run it after every step.
 *
 * @throws ProgramError naming the first promise that is broken
 */
export function validate(state: ClientState): void {
  const inGather = new Map<TaskKey, Set<number>>();
  for (const [gatherId, keys] of state.gathers) {
    assert(keys.length > 0, `gather ${gatherId} has no keys`);
    assert(gatherId <= state.lastGatherId, `gather ${gatherId} was never numbered`);
    for (const key of keys) {
      const ids = inGather.get(key) ?? new Set();
      inGather.set(key, ids.add(gatherId));
    }
  }
  for (const [key, entry] of state.futures) {
    assert(entry.key === key, `entry of ${key} is stored under another key`);
    validateEntry(state, entry);
    assert(
      entry.gatherId === 0 || inGather.get(key)?.has(entry.gatherId) === true,
      `${key} waits for gather ${entry.gatherId}, which does not know it`,
    );
  }
  for (const key of state.gatherAtMs.keys()) {
    const entry = state.futures.get(key);
    assert(entry?.wanted === true, `${key} is to be gathered but nobody wants it`);
    assert(entry.gatherId === 0, `${key} is to be gathered and being gathered`);
  }
  validateGraphs(state);
}

function validateEntry(state: ClientState, entry: FutureEntry): void {
  const { key, status } = entry;
  assert(entry.desires > 0, `${key} stays without a desire`);
  const { origin } = entry;
  assert((origin?.sequence ?? -1) <= state.lastSequence, `${key} is of a graph never sent`);
  if (origin !== null && origin.graph !== null) {
    const { sequence } = origin;
    const kept = state.unacknowledged.get(sequence) ?? state.recipes.get(sequence);
    assert(kept === origin || state.closed, `the graph of ${key} is not kept`);
  }
  assert((status === "error") === (entry.failure !== null), `${key}: ${status} and failure differ`);
  assert(entry.value === null || status === "finished", `${key} is ${status} but has a value`);
  if (status === "cancelled" || status === "error") {
    assert(!entry.wanted && entry.gatherId === 0, `${key} is ${status} but still awaited`);
  }
  if (!entry.wanted) assert(entry.gatherId === 0, `${key} is gathered but nobody wants it`);
  if (entry.wanted && status === "finished") {
    const underway = entry.gatherId !== 0 || state.gatherAtMs.has(key) || state.link === null;
    assert(underway && entry.value === null, `${key} is awaited but nothing brings it`);
  }
}

function validateGraphs(state: ClientState): void {
  let before = -1;
  for (const sequence of state.unacknowledged.keys()) {
    assert(sequence > before, "unacknowledged graphs are out of order");
    before = sequence;
  }
  let bytes = 0;
  for (const sent of state.recipes.values()) {
    assert(sent.graph !== null && sent.users > 0, `graph ${sent.sequence} is kept for nobody`);
    bytes += sent.bytes;
  }
  assert(bytes === state.recipeBytes, "the bytes of kept graphs are counted wrongly");
  assert(before <= state.lastSequence, "an unacknowledged graph was never numbered");
  assert(state.receivedSequence <= state.lastSequence, "a graph was acknowledged but never sent");
  assert(!state.closed || state.link === null, "closed with a connection");
}
