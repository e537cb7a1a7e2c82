// What the scheduler knows of tasks, workers and clients, and how they refer to each other. Data only:
// nothing here decides. Corresponds to dask's TaskState, WorkerState and ClientState. A million tasks
// exist at once, so each field of theirs is one word, and what few of them need lies in `rare`.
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
import { type Items, type PickledSpecs, Slab, type Template } from "./run-specs.js";

export const stateNames = [
  "released",
  "waiting",
  "no-worker",
  "queued",
  "processing",
  "memory",
  "erred",
  "forgotten",
] as const;

const codes = Object.fromEntries(stateNames.map((name, code) => [name, code])) as Readonly<
  Record<TaskStateName, number>
>;

export function codeOf(name: TaskStateName): number {
  return codes[name];
}

export type TaskStateName = (typeof stateNames)[number];

/** Bits of `Task.flags`. */
export const flag = Object.freeze({
  actor: 1,
  /** Makes data out of nothing (graphs of Python say so): always a root task. */
  dataProducer: 2,
  /** A dependency is neither known nor coming. */
  lostDependencies: 4,
  /** In the list of tasks to place at the end of the step. */
  inReady: 16,
  /** Runs alone from now on: it was on a worker that died. */
  suspect: 32,
  /** Touched in this step: validated after it when asked. */
  touched: 64,
  /** Queued, but for a worker of its own: not in its constraint's queue. */
  alone: 128,
  /** Its value is a collection that Python sends item by item. */
  collection: 256,
  /** Not a root task, though there are many like it. */
  neverRoot: 512,
  /** Nobody waits for it now: it runs after all others. */
  postponed: 1024,
  /** A running task has submitted it, and probably waits for it. */
  nested: 2048,
  /** dask's loose restrictions: it goes to the workers that it names, and others may steal it. */
  loose: 8192,
  /** Its value could not be sent to a worker: tasks that need it run where it is, if they may. */
  pinned: 16384,
});

/** Four bits above the flags hold the recommended state while a step works through its list. */
export const recommendationShift = 15;

/** Where a task runs, from dispatch until it leaves `processing`. */
export interface Processing {
  worker: WorkerState;
  sentAtMs: number;
  demand: Demand;
  /** An input that its worker got from no holder, and when it first said so. */
  missed: { readonly input: Task; readonly sinceMs: number } | null;
  isolated: boolean;
  longRunning: boolean;
  /** When it left its slot, if it has. */
  leftSlotMs: number;
  /** A steal request is on its way to the worker. */
  steal: { stimulusId: StimulusId; thief: WorkerState } | null;
  /** The worker said that it is too late to steal it. */
  started: boolean;
}

/** What a task takes of a prefetch window: estimates at dispatch, taken back exactly when it leaves. */
export interface Demand {
  /** Threads; none once it has left its slot. */
  readonly slots: number;
  readonly resources: ReadonlyMap<string, number> | undefined;
  /** Expected time, transfers included, and the part of its run that lies within the window. */
  readonly workUs: number;
  readonly timeUs: number;
  /** Memory that it will add to the worker, and memory of the inputs that it keeps there. */
  readonly bytes: number;
  readonly inputBytes: number;
}

/** The sum of demands on the threads or on one resource, each multiplied by the amount that it needs. */
export class Usage {
  /** Counted for resources only. */
  tasks = 0;
  amount = 0;
  workUs = 0;
  timeUs = 0;
  bytes = 0;
  inputBytes = 0;
}

/** What is in the prefetch window of a worker. */
export class Load {
  readonly threads = new Usage();
  readonly resources = new Map<string, Usage>();
}

/** What few tasks need. */
export class Rare {
  exception: Uint8Array | Serialized | Pickled | null = null;
  traceback: Uint8Array | Serialized | Pickled | null = null;
  exceptionText = "";
  tracebackText = "";
  /** What it was called with, as far as its worker tells. */
  argumentsText: string | null = null;
  /** The task whose error this one inherited; itself when it raised. */
  blame: Task | null = null;
  erredOn: string[] | null = null;
  /** Deaths of an executor or worker that count against this task alone. */
  deaths = 0;
  /** Workers lost while this task ran isolated in them. */
  losses = 0;
  /** What it had before it was postponed. */
  userPriority = 0;
  annotations: unknown = null;
  metadata: unknown = null;
}

export class Task {
  state: TaskStateName = "released";
  /** Counts up over all graphs; lower runs first within a user priority. */
  order = 0;
  /** Larger runs first. */
  userPriority = 0;
  flags = 0;
  /** How to run it: a slab, in which `item` is its place. */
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
  /** Of the latest attempt; −1 before the first. */
  runId = -1 as RunId;
  /** −1: unknown. */
  nbytes = -1;
  retries = 0;
  rare: Rare | null = null;
  readonly key: TaskKey;
  group: TaskGroup;
  constraint: Constraint;

  constructor(key: TaskKey, group: TaskGroup, constraint: Constraint) {
    this.key = key;
    this.group = group;
    this.constraint = constraint;
  }

  /** The key as messages carry it. */
  get wire(): WireKey {
    return wireKey(this.key);
  }
}

export const isSet = (task: Task, bit: number): boolean => (task.flags & bit) !== 0;

/** The rare part, made at first use. */
export function rareOf(task: Task): Rare {
  task.rare ??= new Rare();
  return task.rare;
}

/** Smaller runs first: user priority, then order. */
export function byPriority(a: Task, b: Task): number {
  return b.userPriority - a.userPriority || a.order - b.order;
}

interface KnownTemplate {
  /** Tasks under way on this worker that use it. */
  inFlight: number;
  readonly bytes: number;
}

export class WorkerState {
  readonly address!: WorkerAddress;
  readonly host!: string;
  /** −1 once it is gone. */
  link!: Link;
  readonly name!: string | number;
  readonly serverId!: string | null;
  readonly nanny!: string | null;
  readonly lang!: string;
  /** Version of our additions that it speaks; 0: a Python worker. */
  readonly acme!: number;
  status!: WorkerStatus;
  /** Why it is paused, in its own words; null: it is not, or did not say. */
  pauseReason: string | null = null;
  nthreads!: number;
  memoryLimitBytes!: number | null;
  resources!: Map<string, number>;
  /** As registered, for `identity`. */
  details!: ReadonlyMap<string, unknown>;
  metrics!: ReadonlyMap<string, unknown>;
  extra!: ReadonlyMap<string, unknown>;
  readonly versions!: PeerVersions;
  lastSeenMs!: number;
  /** When its machine was last looked for because it was silent. */
  probedMs = 0;
  /** What its process takes beside the values it holds, over the last while. */
  unmanaged: UnmanagedMemory[] = [];
  hasWhat: Set<Task> = new Set();
  heldBytes = 0;
  /** In order of dispatch. */
  processing: Set<Task> = new Set();
  longRunning = 0;
  readonly load = new Load();
  /** Tasks that wait in the scheduler for this worker; no queue is empty. */
  readonly queues = new Map<Constraint, ReadyQueue>();
  /** At its last heartbeat a thread was idle while an input was long overdue. */
  stalled = false;
  /** The index of open workers of its language. */
  readonly open!: Buckets;
  /** Place in the index of open workers; −1: not in it. */
  bucket = -1;
  /** By id, in order of last use: a function that comes again later is the same one there. */
  templates: Map<string, KnownTemplate> = new Map();
  /** It leaves because it was asked to or said so: no task becomes suspect. */
  leaving = false;
  /** A suspect that gets this worker to itself. */
  reservedFor: Task | null = null;
  /** Steal requests that would bring work to it. */
  stealsComing = 0;
  /** What it ran when it registered, until it accepts work. */
  broughtRuns: TaskKey[] = [];

  constructor(said: WorkerFacts) {
    Object.assign(this, said);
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

/** What is known of a worker when it has registered. */
type WorkerFacts = Pick<
  WorkerState,
  | ("address" | "host" | "link" | "name" | "serverId" | "nanny" | "lang" | "acme" | "status")
  | ("nthreads" | "memoryLimitBytes" | "resources" | "details" | "metrics" | "extra" | "versions")
  | ("lastSeenMs" | "open")
>;

/** A graph update in one form, whoever made it, ready to be applied. */
export interface GraphPlan {
  readonly keys: readonly TaskKey[];
  readonly externals: readonly TaskKey[];
  /** Indices below `keys.length` are keys, the others externals. */
  readonly rows: DependencyRows | null;
  readonly desired: readonly number[] | "all";
  /** Place of each task when they run one by one; null: not known yet. */
  readonly ranks: ArrayLike<number> | null;
  /** Making a task of it takes a step as long as so many keys. */
  readonly keysPerTask: number;
  /** An earlier scheduler had it: workers may hold its results. */
  readonly isAgain?: boolean;
  /** The running task that submitted it. */
  readonly submittedBy?: TaskKey | undefined;
  /** Of a part: what later parts need, tasks of the whole graph, and how many are in earlier parts. */
  readonly part?: {
    readonly held: readonly number[];
    readonly of: number;
    readonly before: number;
  };
  /** Where the run specs of its tasks lie. */
  readonly slabs: readonly Items[];
  constraintOf(index: number): ConstraintSpec;
  /** Fills in what is particular to one new task. */
  fill(task: Task, index: number): void;
}

/** A large graph that is applied part by part. */
export interface GraphCut {
  readonly plan: GraphPlan;
  /** By index: 1 where the client desires it. */
  readonly isDesired: Uint8Array;
  /** Indices of the tasks that something desired needs, in the order in which they are applied. */
  readonly order: Uint32Array;
  /** Place of each task in that order; `nowhere`: nothing needs it. */
  readonly placeOf: Uint32Array;
  /** Per place the last one that needs it, its own if none does; null: no task needs another. */
  readonly lastUse: Uint32Array | null;
  /** Needed tasks outside of the graph. */
  readonly externals: readonly TaskKey[];
}

/** What a client has asked for and that must wait: for its turn, or for what comes before it. */
export type Pending =
  | { readonly type: "message"; readonly message: ClientToScheduler }
  /** Tasks of a large graph, by their places. */
  | { readonly type: "part"; readonly cut: GraphCut; readonly from: number; readonly to: number }
  /** Whoever put it there takes it out: nothing goes on before. */
  | { readonly type: "blocked"; readonly by: number };

export class ClientState {
  readonly id: ClientId;
  /** −1: no connection (it lingers, or it is a pseudo-client). */
  link: Link = -1;
  acme = 0;
  /** Release of dask that it runs, if it is a Python client. */
  dask: string | null = null;
  packages: ReadonlyMap<string, unknown> | null = null;
  wants = new TaskSet<Task>();
  /** Keys of data that it scatters anew: a release that comes now is one of the earlier data. */
  renewed: Set<TaskKey> | null = null;
  /** Data that it has released lately, and when: only of dask's clients, which may scatter it anew at once. */
  releasedData: Map<TaskKey, number> | null = null;
  /** Keys are released at this time unless it comes back; Infinity: connected. */
  lingerUntilMs = Number.POSITIVE_INFINITY;
  /** A task has opened it, as its graphs say. */
  isOfTask = false;
  /** The latest graph update applied; they come in order, also after a reconnect. */
  sequenceDone = -1;
  /** It has said all that it wants. */
  isKnown = false;
  /** First-in-first-out: nothing overtakes a graph that is not applied yet. */
  pending: Pending[] = [];
  /** It is gone for good, and what it wanted is being released. */
  departed = false;
  /** Wants, in its place, what the parts of a graph still need of each other. */
  hold: ClientState | null = null;
  /** Unsent bytes on its link, as last told. */
  backlogBytes = 0;

  constructor(id: ClientId) {
    this.id = id;
  }
}

export class TaskPrefix {
  readonly name: string;
  /** Average of runs in microseconds; −1 unknown. */
  durationUs = -1;
  /** Longest running time seen in heartbeats, for prefixes that never finished. */
  runningUs = 0;
  /** The size of its latest result, and the time to fetch that. */
  resultBytes = 0;
  resultTransferUs = 0;
  /** What is assumed as long as nothing is known. */
  readonly unknownUs: number;
  /** Live tasks. */
  size = 0;
  /** Live tasks by the code of their state. */
  states: number[] = new Array<number>(8).fill(0);
  /** Tasks that are ready and that no worker has, by their language. */
  readonly unplaced: Map<string | undefined, number> = new Map();
  /** Tasks made since there was none. */
  made = 0;
  /** Failures since then, of tasks that nobody wants any more too. */
  failed = 0;

  constructor(name: string, unknownMs: number = policyLimits.unknownDurationMs) {
    this.name = name;
    this.unknownUs = unknownMs * 1000;
  }
}

export class TaskGroup {
  readonly name: string;
  readonly prefix: TaskPrefix;
  /** Live tasks. */
  size = 0;
  /** Groups that tasks of this one depend on; only as many as matter. */
  dependencies: Set<TaskGroup> = new Set();

  constructor(name: string, prefix: TaskPrefix) {
    this.name = name;
    this.prefix = prefix;
  }
}

export class Constraint {
  readonly id: string;
  readonly spec: ConstraintSpec;
  /** Asks for more than a language. */
  readonly restricted: boolean;
  /** What a worker has to know of it, in the annotations of its tasks. */
  readonly annotations: ReadonlyMap<string, unknown>;
  /** Workers that fit and accept work; current when `version` is the state's. */
  valid: Set<WorkerState> = new Set();
  /** The same in an array, to sample from; made when asked for. */
  validList: WorkerState[] | null = null;
  version = -1;
  /** Where the workers of its language are that have room. */
  readonly open: Buckets;
  /** Live tasks. */
  size = 0;
  readonly queue: ReadyQueue = new ReadyQueue(this, null);
  /** Tasks that nobody may run at present, and since when. */
  readonly unrunnable: Map<Task, number> = new Map();
  /** Tasks are queued and nobody may run them, since then; Infinity: somebody may. */
  starvedSinceMs = Number.POSITIVE_INFINITY;

  constructor(id: string, spec: ConstraintSpec, open: Buckets) {
    this.open = open;
    this.id = id;
    this.spec = spec;
    this.annotations = annotationsOf(spec);
    this.restricted = Object.keys(spec).some((name) => name !== "lang");
  }
}

function annotationsOf(spec: ConstraintSpec): Map<string, unknown> {
  const annotations = new Map<string, unknown>();
  if (spec.executor !== undefined) annotations.set("executor", spec.executor);
  if (spec.slots !== undefined && spec.slots > 1) annotations.set("slots", spec.slots);
  return annotations;
}

export class Buckets {
  sets: Set<WorkerState>[] = Array.from({ length: sixteenths + 1 }, () => new Set());
  size = 0;
  /** Who finished a task last, unless it has given one back since; perhaps no more idle. */
  recent: WorkerState | null = null;
}

export const sixteenths = 16;

export interface Level {
  userPriority: number;
  heap: PriorityHeap<Task>;
}

export class ReadyQueue {
  /** Largest user priority first. Programs may give each task one of its own. */
  levels = new PriorityHeap<Level>();
  levelOf: Map<number, Level> = new Map();
  /** Tasks that are really queued. */
  size = 0;
  /** Entries, stale ones included. */
  entries = 0;
  /** When its worker last took a task from it. */
  servedAtMs = 0;
  readonly constraint: Constraint;
  /** Null: it is the shared queue of its constraint. */
  readonly worker: WorkerState | null;

  constructor(constraint: Constraint, worker: WorkerState | null) {
    this.constraint = constraint;
    this.worker = worker;
  }
}

/** Bytes beside those that are managed, at one heartbeat. */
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

/** True for tasks of ours on our workers, which can run them alone. */
export function isNative(task: Task): boolean {
  const template = templateOf(task);
  return template !== null && !template.isPickle;
}
