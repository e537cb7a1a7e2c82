// The state, events and outbox of the client core, a state machine without I/O that step.ts advances. The
// state holds the futures, unsent messages and gathers in flight. The outbox lists actions for the shell,
// the code that does the I/O. A template is a serialized function with its shared arguments, and a recipe
// is a graph that is kept in case the scheduler is replaced.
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

/** The state of one key for which this client has futures. */
export interface FutureEntry {
  readonly key: TaskKey;
  status: FutureStatus;
  /**
   * The latest graph of this client that produces the key, or null. Reports about the key are ignored until
   * the scheduler has acknowledged that graph.
   */
  origin: SentGraph | null;
  /** The large template that this task keeps alive on the current scheduler. Null if none is tracked. */
  template: CachedTemplate | null;
  /** The number of references ("desires") to the key. The entry is removed when it reaches 0. */
  desires: number;
  /** The result, if it arrived inline. Only a cancellation clears it. */
  value: Serialized | null;
  /** The failure reported by the scheduler, kept to pass on to a replacement scheduler. */
  failure: Omit<Extract<SchedulerToClient, { op: "task-erred" }>, "op" | "key"> | null;
  /** The worker that computed the result, if the result is large. */
  holder: string | null;
  /** Whether the program is waiting for the result. */
  wanted: boolean;
  /** The id of the gather request that is fetching the result, or 0. */
  gatherId: number;
  /** How many gathers have failed to fetch the result. */
  failedGathers: number;
}

/** A large template; see `templates.ts`. */
interface CachedTemplate {
  readonly body: Serialized | null;
  /** The number of kept graphs that contain the template. */
  graphs: number;
  /** The number of futures that refer to the template. */
  tasks: number;
}

/** A submitted graph with its reference count. */
export interface SentGraph {
  readonly sequence: number;
  /** Null once the graph has been dropped. */
  graph: NativeGraph | null;
  /** The graph's share of `recipeBytes`. */
  bytes: number;
  /** The number of futures and later graphs that depend on this graph. */
  users: number;
  /** Earlier graphs whose keys it needs. */
  requiredGraphs: readonly SentGraph[];
  /** Whether an earlier scheduler had already received the graph. */
  isResent: boolean;
}

export class ClientState {
  readonly client: ClientId;
  /** The task in which this client runs, if that task is on the same cluster. */
  readonly submittingTask: WireKey | null;
  /** The connection in use; null while there is none. */
  link: Link | null = null;
  closed = false;
  futures = new Map<TaskKey, FutureEntry>();
  /** Graph updates that the scheduler has not acknowledged, by sequence, ascending. */
  unacknowledged = new Map<number, SentGraph>();
  /** Acknowledged graphs that a replacement scheduler would need, by sequence, ascending. */
  recipes = new Map<number, SentGraph>();
  recipeBytes = 0;
  /** The large templates in all these graphs, by id. */
  readonly templates = new Map<string, CachedTemplate>();
  /** Whether the warning about dropping recipes over the size limit has been logged. */
  hasDroppedRecipes = false;
  /** Graph updates count from 0. */
  lastSequence = -1;
  /** Highest acknowledged sequence; acknowledgements come in order. */
  receivedSequence = -1;
  gathers = new Map<number, TaskKey[]>();
  lastGatherId = 0;
  /** The keys waiting to be gathered, with the earliest time for each request. */
  gatherAtMs = new Map<TaskKey, number>();
  /** Forced cancels made without a connection. */
  queuedCancels: TaskKey[] = [];
  /** Messages queued while disconnected. */
  queuedMessages: ClientToScheduler[] = [];
  /** Keys released without a connection, which the scheduler may still hold for this client. */
  queuedReleases: TaskKey[] = [];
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

/** The context that every handler receives during a step. */
export interface Turn {
  readonly state: ClientState;
  readonly nowMs: number;
  readonly out: ClientOutbox;
}

/** Number of one connection to the scheduler; messages of an older one are dropped. */
export type Link = number;

/**
 * An input to the client core. A step without events only advances time. `desired` and `released` maintain
 * a reference count per key, and the key is released on the scheduler when it reaches 0.
 */
export type ClientEvent =
  /**
   * Submits a graph. `desired` lists the keys of `graph.desired`, and adds a reference to each. `reusable`
   * lists the ids of templates that can be omitted if the scheduler has them.
   */
  | {
      type: "submitted";
      graph: NativeGraph;
      desired: readonly TaskKey[];
      reusable?: ReadonlySet<string>;
    }
  /** Adds a reference to each key. New keys are requested from the scheduler. */
  | { type: "desired"; keys: readonly TaskKey[] }
  /** Drops a reference to each key. A key without references is forgotten. */
  | { type: "released"; keys: readonly TaskKey[] }
  /** Cancels the keys. With `force`, they are cancelled for other clients too. */
  | { type: "cancelled"; keys: readonly TaskKey[]; force: boolean }
  /** The value of each key is wanted as soon as it exists; answered once in `out.values`. */
  | { type: "wanted"; keys: readonly TaskKey[] }
  /** Sends a message to the scheduler in order, queuing it while disconnected. */
  | { type: "said"; message: ClientToScheduler }
  /**
   * The client has registered over a new connection, which replaces any old one. `isNew` is true if the
   * scheduler did not know this client.
   */
  | { type: "connected"; link: Link; isNew?: boolean }
  | { type: "disconnected"; link: Link }
  | { type: "scheduler-messages"; link: Link; messages: readonly SchedulerToClient[] }
  /** A gather request was answered; keys of the request that are not in `values` were missing. */
  | { type: "gathered"; gatherId: number; values: ReadonlyMap<TaskKey, Serialized> }
  /** A gather request could not be carried out at all (connection lost, timeout). */
  | { type: "gather-failed"; gatherId: number; message: string }
  /** The client has closed for good. All unfinished futures are cancelled. */
  | { type: "closed"; reason: string };

// The output of a step. After each step, the shell (or the simulator) sends the messages, starts the
// gathers, resolves promises, and arranges the next step for no later than `wakeAtMs`.

/** An undecoded payload: acme's own format, or a pickle from a Python peer. */
export type RemoteBytes = Serialized | Pickled | Uint8Array;

/** Asks the shell to fetch these keys. The shell replies with `gathered` or `gather-failed`. */
export interface GatherRequest {
  gatherId: number;
  keys: TaskKey[];
  /** The worker that computed the result, if the request has a single key and the worker is known. */
  holder: string | null;
}

/** A change of a future's status. `pending` and `lost` undo an earlier outcome. */
export type StatusChange =
  | { key: TaskKey; status: "finished"; nbytes?: number | undefined }
  | { key: TaskKey; status: "error"; exception: RemoteBytes; traceback: RemoteBytes | null }
  | { key: TaskKey; status: "cancelled"; reason: string; message: string }
  /** The data is gone and is being computed again. */
  | { key: TaskKey; status: "lost" }
  /** The task runs once more (retry). */
  | { key: TaskKey; status: "pending" };

/** The answer to `wanted`, unless the future settled as an error or was cancelled meanwhile. */
export type Delivery =
  | { key: TaskKey; value: Serialized }
  /** The result could not be fetched. */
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
  /** Messages for the current connection, in order. Empty while disconnected. */
  toScheduler: ClientToScheduler[] = [];
  gather: GatherRequest[] = [];
  settled: StatusChange[] = [];
  values: Delivery[] = [];
  log: ClientLogEntry[] = [];
  /** Events from subscribed topics. */
  events: (readonly [topic: string, event: unknown])[] = [];
  /** The latest time at which to call `step` again, or Infinity if there is no deadline. */
  wakeAtMs = Number.POSITIVE_INFINITY;
}

export const newOutbox = (): ClientOutbox => new ClientOutbox();

/**
 * Checks the invariants and cross-references of the state. Tests run this after every step.
 *
 * @throws ProgramError naming the first invariant that is violated
 */
export function validate(state: ClientState): void {
  const gatherIdsByKey = new Map<TaskKey, Set<number>>();
  for (const [gatherId, keys] of state.gathers) {
    assert(keys.length > 0, `gather ${gatherId} has no keys`);
    assert(gatherId <= state.lastGatherId, `gather ${gatherId} was never numbered`);
    for (const key of keys) {
      const ids = gatherIdsByKey.get(key) ?? new Set();
      gatherIdsByKey.set(key, ids.add(gatherId));
    }
  }
  for (const [key, entry] of state.futures) {
    assert(entry.key === key, `entry of ${key} is stored under another key`);
    validateEntry(state, entry);
    assert(
      entry.gatherId === 0 || gatherIdsByKey.get(key)?.has(entry.gatherId) === true,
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
    const keptGraph = state.unacknowledged.get(sequence) ?? state.recipes.get(sequence);
    assert(keptGraph === origin || state.closed, `the graph of ${key} is not kept`);
  }
  assert((status === "error") === (entry.failure !== null), `${key}: ${status} and failure differ`);
  assert(entry.value === null || status === "finished", `${key} is ${status} but has a value`);
  if (status === "cancelled" || status === "error") {
    assert(!entry.wanted && entry.gatherId === 0, `${key} is ${status} but still awaited`);
  }
  if (!entry.wanted) assert(entry.gatherId === 0, `${key} is gathered but nobody wants it`);
  if (entry.wanted && status === "finished") {
    const isBeingFetched = entry.gatherId !== 0 || state.gatherAtMs.has(key) || state.link === null;
    assert(isBeingFetched && entry.value === null, `${key} is awaited but nothing brings it`);
  }
}

function validateGraphs(state: ClientState): void {
  let previousSequence = -1;
  for (const sequence of state.unacknowledged.keys()) {
    assert(sequence > previousSequence, "unacknowledged graphs are out of order");
    previousSequence = sequence;
  }
  let bytes = 0;
  for (const sent of state.recipes.values()) {
    assert(sent.graph !== null && sent.users > 0, `graph ${sent.sequence} is kept for nobody`);
    bytes += sent.bytes;
  }
  assert(bytes === state.recipeBytes, "the bytes of kept graphs are counted wrongly");
  assert(previousSequence <= state.lastSequence, "an unacknowledged graph was never numbered");
  assert(state.receivedSequence <= state.lastSequence, "a graph was acknowledged but never sent");
  assert(!state.closed || state.link === null, "closed with a connection");
}
