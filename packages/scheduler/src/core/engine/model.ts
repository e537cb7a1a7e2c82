// The scheduler's tasks, workers and clients, like Dask's TaskState, WorkerState and ClientState. There may
// be millions of tasks, so each task field is one word, and rarely used fields are in `extras`.
// A "step" handles one batch of events. A worker's "window" is the work sent to it that has not finished. A
// "template" is a function with its shared arguments, and a "slab" holds the run specs of many tasks.
//
// In order: `Task`, `WorkerState`, graph updates (`GraphPlan`), `ClientState`, what tasks share (`TaskPrefix`,
// `TaskGroup`, `Constraint`), and the indexes used for placement (`WorkerBuckets`, `ReadyQueue`).
import {
  type ClientId,
  type ClientToScheduler,
  type ConstraintSpec,
  type DependencyRows,
  type Pickled,
  type RunId,
  type Serialized,
  type StimulusId,
  type TaskKey,
  type WireKey,
  type WorkerAddress,
  type WorkerStatus,
  wireKey,
} from "@acme/protocol";
import type { Link } from "../events.js";
import type { PeerVersions } from "../limits.js";
import { policyLimits } from "../policy/limits.js";
import { PriorityHeap, type Relation, TaskSet } from "./collections.js";
import { type PickledSpecs, type RunSpecStore, Slab, type Template } from "./graphs/run-specs.js";
import { type Demand, Load } from "./load.js";
import type { TaskStateName } from "./task-flags.js";

/** Where a task runs, from dispatch until it leaves `processing`. */
export interface Processing {
  worker: WorkerState;
  sentAtMs: number;
  demand: Demand;
  /** An input that the worker failed to fetch, and when it first reported that. */
  missingInput: { readonly input: Task; readonly sinceMs: number } | null;
  /** True if the task runs in a process of its own, because it is suspected of causing a crash. */
  isolated: boolean;
  /** True if the task has seceded: it keeps running, but has given up its thread. */
  longRunning: boolean;
  /** When the task seceded, or Infinity if it has not. */
  secededAtMs: number;
  /** The pending steal request, if any. */
  steal: { stimulusId: StimulusId; thief: WorkerState } | null;
  /** True if the worker declined a steal because the task had started. */
  started: boolean;
}

/** Fields that few tasks need. */
export class TaskExtras {
  exception: Uint8Array | Serialized | Pickled | null = null;
  traceback: Uint8Array | Serialized | Pickled | null = null;
  exceptionText = "";
  tracebackText = "";
  /** The task's arguments, if its worker reported them. */
  argumentsText: string | null = null;
  /** The task that caused the error, which may be this task itself. */
  blame: Task | null = null;
  erredOn: string[] | null = null;
  /** Deaths of an executor or worker that count against this task alone. */
  deaths = 0;
  /** Workers lost while this task ran isolated in them. */
  losses = 0;
  /** The task's priority before it was postponed. */
  userPriority = 0;
  annotations: unknown = null;
  metadata: unknown = null;
}

/** One task, from `createTask` until it is forgotten. task-states.ts lists the states that it passes through. */
export class Task {
  state: TaskStateName = "released";
  /** Increases across all graphs. Within a user priority, lower values run first. */
  order = 0;
  /** Larger runs first. */
  userPriority = 0;
  flags = 0;
  /** The slab that holds the task's run spec, at index `item`. */
  spec: Slab | PickledSpecs | null = null;
  item = 0;
  dependencies: Relation<Task> = null;
  dependents: Relation<Task> = null;
  /** Dependencies that are not in memory; counted only while waiting. */
  waitingOn = 0;
  /** Dependents that are waiting, queued, no-worker or processing. */
  waiters = 0;
  whoWants: Relation<ClientState> = null;
  whoHas: Relation<WorkerState> = null;
  queue: ReadyQueue | null = null;
  processing: Processing | null = null;
  /** The id of the latest attempt, or −1 before the first. */
  runId = -1 as RunId;
  /** The size of the result, or −1 if unknown. */
  nbytes = -1;
  retries = 0;
  extras: TaskExtras | null = null;
  readonly key: TaskKey;
  group: TaskGroup;
  constraint: Constraint;

  constructor(key: TaskKey, group: TaskGroup, constraint: Constraint) {
    this.key = key;
    this.group = group;
    this.constraint = constraint;
  }

  get wire(): WireKey {
    return wireKey(this.key);
  }
}

export const hasFlag = (task: Task, bit: number): boolean => (task.flags & bit) !== 0;

/** Returns a task's rarely used fields, allocating them on first use. */
export function ensureExtras(task: Task): TaskExtras {
  task.extras ??= new TaskExtras();
  return task.extras;
}

/** Compares tasks in execution order: by user priority, then by `order`. */
export function byPriority(a: Task, b: Task): number {
  return b.userPriority - a.userPriority || a.order - b.order;
}

interface WorkerTemplate {
  /** The number of this worker's tasks that use the template. */
  inFlight: number;
  readonly bytes: number;
}

/** One registration of a worker. A worker that reconnects gets a new object. */
export class WorkerState {
  readonly address!: WorkerAddress;
  readonly host!: string;
  /** The worker's connection, or −1 once the worker has been removed. */
  link!: Link;
  readonly name!: string | number;
  readonly serverId!: string | null;
  readonly nanny!: string | null;
  readonly lang!: string;
  /** The worker's version of acme's protocol extensions, or 0 for a Python worker. */
  readonly acme!: number;
  status!: WorkerStatus;
  /** The reason that the worker reported for being paused, if any. */
  pauseReason: string | null = null;
  nthreads!: number;
  memoryLimitBytes!: number | null;
  resources!: Map<string, number>;
  /** Registration details, which `identity` returns. */
  details!: ReadonlyMap<string, unknown>;
  metrics!: ReadonlyMap<string, unknown>;
  extra!: ReadonlyMap<string, unknown>;
  readonly versions!: PeerVersions;
  lastSeenMs!: number;
  /** When the worker's machine was last probed after missed heartbeats. */
  probedMs = 0;
  /** Recent samples of the process's memory use, excluding stored results. */
  unmanaged: UnmanagedMemory[] = [];
  hasWhat: Set<Task> = new Set();
  heldBytes = 0;
  /** In order of dispatch. */
  processing: Set<Task> = new Set();
  longRunning = 0;
  readonly load = new Load();
  /** The local queues of tasks waiting in the scheduler for this worker. None is empty. */
  readonly queues = new Map<Constraint, ReadyQueue>();
  /** True if, at the last heartbeat, a thread was idle while an input was long overdue. */
  stalled = false;
  /** The index of this language's workers that have room for tasks. */
  readonly open!: WorkerBuckets;
  /** The worker's bucket in `open`, or −1 if it is not listed there. */
  bucket = -1;
  /** The templates cached on the worker, by content id, least recently used first. */
  templates: Map<string, WorkerTemplate> = new Map();
  /** True if the worker is leaving deliberately, so that its tasks are not suspected of killing it. */
  leaving = false;
  /** A task suspected of killing a worker, which gets this worker to itself. */
  reservedFor: Task | null = null;
  /** The number of pending steal requests for which this worker is the thief. */
  incomingSteals = 0;
  /** The tasks that were running at registration. Cleared once the worker accepts work. */
  runningAtRegistration: TaskKey[] = [];

  constructor(registration: WorkerRegistration) {
    Object.assign(this, registration);
  }

  /** Threads that its tasks take or wait for. */
  get busySlots(): number {
    return this.load.threads.amount;
  }

  /** Expected time of the tasks in its window, transfers included. */
  get occupancyUs(): number {
    return this.load.threads.workUs;
  }
}

/** The fields that are known when a worker registers. */
type WorkerRegistration = Pick<
  WorkerState,
  | ("address" | "host" | "link" | "name" | "serverId" | "nanny" | "lang" | "acme" | "status")
  | ("nthreads" | "memoryLimitBytes" | "resources" | "details" | "metrics" | "extra" | "versions")
  | ("lastSeenMs" | "open")
>;

/** A graph update from an acme or Dask client, normalized and ready to apply. */
export interface GraphPlan {
  readonly keys: readonly TaskKey[];
  readonly externals: readonly TaskKey[];
  /** The tasks' dependencies. Indices below `keys.length` refer to `keys`, and the rest to `externals`. */
  readonly rows: DependencyRows | null;
  readonly desired: readonly number[] | "all";
  /** Each task's position in the execution order, or null if not computed yet. */
  readonly ranks: ArrayLike<number> | null;
  /** The cost of creating one task, against the step's budget of keys. */
  readonly keysPerTask: number;
  /** True if an earlier scheduler had this graph, so workers may hold its results. */
  readonly isResubmitted?: boolean;
  /** The running task that submitted the graph. */
  readonly submittedBy?: TaskKey | undefined;
  /** Set for one part of a graph. Later parts need the `held` tasks; `of` counts all tasks, `before` earlier ones. */
  readonly part?: {
    readonly held: readonly number[];
    readonly of: number;
    readonly before: number;
  };
  /** The slabs that hold the tasks' run specs. */
  readonly slabs: readonly RunSpecStore[];
  constraintOf(index: number): ConstraintSpec;
  /** Sets a new task's own fields, such as its run spec and priority. */
  fill(task: Task, index: number): void;
}

/** A large graph that is applied part by part. */
export interface GraphSplit {
  readonly plan: GraphPlan;
  /** 1 for each task index that the client desires. */
  readonly isDesired: Uint8Array;
  /** The indices of the tasks needed for the desired keys, in the order they are applied. */
  readonly order: Uint32Array;
  /** Each task's position in `order`, or 0xffffffff if the task is not needed. */
  readonly positionOf: Uint32Array;
  /** Maps each position to its last dependent's position (its own if it has none). Null without edges. */
  readonly lastUse: Uint32Array | null;
  /** Needed tasks outside of the graph. */
  readonly externals: readonly TaskKey[];
}

/** An item of work in a client's queue. */
export type ClientWork =
  | { readonly type: "message"; readonly message: ClientToScheduler }
  /** One part of a large graph, as a range of positions. */
  | { readonly type: "part"; readonly cut: GraphSplit; readonly from: number; readonly to: number }
  /** Blocks the queue until the feature that added this item removes it. */
  | { readonly type: "blocked"; readonly by: number };

/** A client. An acme client keeps this object if it reconnects in time. */
export class ClientState {
  readonly id: ClientId;
  /** The connection, or −1 for a disconnected client or a pseudo-client. */
  link: Link = -1;
  /** The client's version of acme's protocol extensions, or 0 for a Dask client. */
  acme = 0;
  /** The Dask version of a Python client. */
  dask: string | null = null;
  packages: ReadonlyMap<string, unknown> | null = null;
  wants = new TaskSet<Task>();
  /** Keys being scattered again. Their releases are ignored, since they refer to the old data. */
  rescattered: Set<TaskKey> | null = null;
  /** When a Dask client recently released each scattered key, in case it scatters the key again. */
  releasedData: Map<TaskKey, number> | null = null;
  /** When the client is removed unless it reconnects. Infinity while it is connected. */
  reconnectDeadlineMs = Number.POSITIVE_INFINITY;
  /** True if the client runs inside a task. */
  isOfTask = false;
  /** The latest graph update applied. Updates arrive in order, even after a reconnect. */
  sequenceDone = -1;
  /** True once the client has sent the full list of its desired keys. */
  hasSentKeys = false;
  /** Queued work, in order, so that no message overtakes an unapplied graph. */
  pending: ClientWork[] = [];
  /** True if the client has been removed, and its keys are being released. */
  isRemoved = false;
  /** A placeholder client that keeps tasks alive for the later parts of a large graph. */
  hold: ClientState | null = null;
  /** Unsent bytes on the client's connection, as last reported. */
  backlogBytes = 0;

  constructor(id: ClientId) {
    this.id = id;
  }
}

/** Statistics of the tasks whose keys have the same prefix, which usually means the same function. */
export class TaskPrefix {
  readonly name: string;
  /** The average task duration in microseconds, or −1 if unknown. */
  durationUs = -1;
  /** Longest running time seen in heartbeats, for prefixes that never finished. */
  runningUs = 0;
  /** The size of the latest result. `resultTransferUs` is the time needed to fetch it. */
  resultBytes = 0;
  resultTransferUs = 0;
  /** The duration that is assumed until one has been measured. */
  readonly defaultDurationUs: number;
  /** Live tasks. */
  size = 0;
  /** Live tasks by the code of their state. */
  states: number[] = new Array<number>(8).fill(0);
  /** The number of ready but unassigned tasks, by language. */
  readonly unassigned: Map<string | undefined, number> = new Map();
  /** Tasks created since the prefix last had no tasks. */
  created = 0;
  /** Failures among those tasks, including tasks that have since been forgotten. */
  failed = 0;

  constructor(name: string, unknownMs: number = policyLimits.unknownDurationMs) {
    this.name = name;
    this.defaultDurationUs = unknownMs * 1000;
  }
}

/** Tasks whose tuple keys have the same first element, or else the same prefix. Used to detect root tasks. */
export class TaskGroup {
  readonly name: string;
  readonly prefix: TaskPrefix;
  /** Live tasks. */
  size = 0;
  /** The groups that this group depends on, up to the number needed to detect root tasks. */
  dependencies: Set<TaskGroup> = new Set();

  constructor(name: string, prefix: TaskPrefix) {
    this.name = name;
    this.prefix = prefix;
  }
}

/** One set of restrictions on where tasks may run, shared by all tasks that have it, with their queue. */
export class Constraint {
  readonly id: string;
  readonly spec: ConstraintSpec;
  /** True if the constraint requires more than a language. */
  readonly restricted: boolean;
  /** The parts of the constraint that workers need, sent as task annotations. */
  readonly annotations: ReadonlyMap<string, unknown>;
  /** Cached eligible workers. Valid while `version` equals the state's `workersVersion`. */
  valid: Set<WorkerState> = new Set();
  /** `valid` as an array for random sampling, built on demand. */
  validList: WorkerState[] | null = null;
  version = -1;
  /** The index of this language's workers that have room for tasks. */
  readonly open: WorkerBuckets;
  /** Live tasks. */
  size = 0;
  readonly queue: ReadyQueue = new ReadyQueue(this, null);
  /** Tasks without an eligible worker, and when each began to wait. */
  readonly unrunnable: Map<Task, number> = new Map();
  /** When the queue was left without an eligible worker, or Infinity if it has one. */
  starvedSinceMs = Number.POSITIVE_INFINITY;

  constructor(id: string, spec: ConstraintSpec, openWorkers: WorkerBuckets) {
    this.open = openWorkers;
    this.id = id;
    this.spec = spec;
    this.annotations = buildAnnotations(spec);
    this.restricted = Object.keys(spec).some((name) => name !== "lang");
  }
}

function buildAnnotations(spec: ConstraintSpec): Map<string, unknown> {
  const annotations = new Map<string, unknown>();
  if (spec.executor !== undefined) annotations.set("executor", spec.executor);
  if (spec.slots !== undefined && spec.slots > 1) annotations.set("slots", spec.slots);
  return annotations;
}

/** The workers that have room for tasks, grouped by how full their windows are (see policy/open-workers.ts). */
export class WorkerBuckets {
  sets: Set<WorkerState>[] = Array.from({ length: loadBuckets + 1 }, () => new Set());
  size = 0;
  /** The last worker to finish a task; it may be busy again. Cleared if a task leaves it unfinished. */
  recent: WorkerState | null = null;
}

export const loadBuckets = 16;

export interface PriorityLevel {
  userPriority: number;
  heap: PriorityHeap<Task>;
}

/** Ready tasks in priority order. policy/ready-queue.ts has the operations. */
export class ReadyQueue {
  /** One level per user priority, highest first. It is a heap because every task may have a different priority. */
  levels = new PriorityHeap<PriorityLevel>();
  levelOf: Map<number, PriorityLevel> = new Map();
  /** The number of queued tasks, excluding stale entries. */
  size = 0;
  /** Entries, stale ones included. */
  entries = 0;
  /** When the queue's worker last took a task from it. */
  servedAtMs = 0;
  readonly constraint: Constraint;
  /** The worker of a local queue, or null for the constraint's shared queue. */
  readonly worker: WorkerState | null;

  constructor(constraint: Constraint, worker: WorkerState | null) {
    this.constraint = constraint;
    this.worker = worker;
  }
}

/** A worker's unmanaged memory at one heartbeat. */
export interface UnmanagedMemory {
  atMs: number;
  bytes: number;
}

/** The template of a task of a native graph, or null. */
export function templateOf(task: Task): Template | null {
  const slab = task.spec;
  if (!(slab instanceof Slab)) return null;
  return slab.templateAt(task.item);
}

/** Checks whether a task has a JavaScript template, so that an acme worker can isolate it. */
export function isNative(task: Task): boolean {
  const template = templateOf(task);
  return template !== null && !template.isPickle;
}
