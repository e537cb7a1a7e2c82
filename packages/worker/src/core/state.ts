// All that a worker core knows, and what is handed around during one step. Plain data and no rules;
// read it from outside through view.ts. Corresponds to WorkerState of dask's worker state machine.
import {
  ownKey,
  type TaskKey,
  taskKey,
  type WireKey,
  type WorkerAddress,
  type WorkerToScheduler,
  wireKey,
} from "@acme/protocol";
import { type WorkerLimits, workerLimits } from "../limits.js";
import type { ExecutionId, FetchId, Link, RequestId, SlotNumber } from "./events.js";
import { ExecutionMap } from "./execution-map.js";
import type { Outbox } from "./outbox.js";
import {
  type Execution,
  type Fetch,
  type Gather,
  type Serving,
  Task,
  TaskHeap,
  type TaskState,
  type Template,
} from "./task.js";

export interface WorkerCoreOptions {
  /** The address that peers and the scheduler know. */
  address: WorkerAddress;
  /** Tells this process from an earlier one under the same address. */
  serverId: string;
  /** Slots for tasks. */
  nthreads: number;
  /** Null: no limit; nothing is spilled and nothing pauses. */
  memoryLimitBytes: number | null;
  /** What this worker has of each named resource. */
  resources?: ReadonlyMap<string, number>;
  limits?: Partial<WorkerLimits>;
  /** Without a scheduler it does not give up while tasks are running. */
  finishesTasks?: boolean | undefined;
}

/** `init` until registered; the others are dask's words. */
export type CoreStatus = "init" | "running" | "paused" | "closing_gracefully" | "closed";

export interface SlotState {
  readonly slot: SlotNumber;
  ready: boolean;
  /** In the order of execution; the first is the one that runs. */
  executions: Execution[];
  /** Sum of the expected durations of `executions`. */
  plannedMs: number;
  /** Occupied by a task that takes several slots and runs in another one. */
  lentTo: Execution | null;
}

export interface Peer {
  readonly address: WorkerAddress;
  /** Tasks in `fetch` that it has. */
  readonly tasks: Set<Task>;
  /** The fetch under way. */
  fetchId: FetchId | null;
  busyUntilMs: number;
}

export class WorkerState {
  readonly options: Required<Omit<WorkerCoreOptions, "limits">>;
  readonly limits: WorkerLimits;
  status: CoreStatus = "init";
  /** Leaving: by order of the scheduler, or by itself and then until `leaveAtMs`. */
  closing = false;
  /** Why it is paused; empty: it is not. */
  readonly pausedFor = new Set<"memory" | "disk" | "files" | "scheduler">();
  /** When the pause for files began, or was last found too long. */
  outOfFilesAtMs = 0;
  /** As the scheduler was told. */
  pauseReason: string | null = null;
  link: Link | null = null;
  lastLink: Link = -1;
  acme = false;
  disconnectedAtMs: number | null = null;
  /** Why the scheduler is gone, until that is said. */
  untoldLoss: string | null = null;
  /** When to be gone at the latest. */
  leaveAtMs: number | null = null;
  /** The scheduler needs none of its values any more: it stays for its running tasks alone. */
  mayGo = false;

  readonly tasks = new Map<TaskKey, Task>();
  readonly templates = new Map<string, Template>();
  readonly executions = new ExecutionMap<Execution>();
  readonly slots: SlotState[];
  readonly ready = new TaskHeap();
  /** Tasks that need more than one plain slot, by what they need. */
  readonly constrained = new Map<string, TaskHeap>();
  /** Tasks whose inputs are being read from disk; not in a heap. */
  readonly loading = new Set<Task>();
  readonly available: Map<string, number>;
  readonly erred = new Set<Task>();
  /** Until when the scheduler believes that this worker is paused; null: it does not. */
  steppedAsideUntilMs: number | null = null;
  /** How often tasks came that only Python can run. */
  readonly pythonRounds = new Map<TaskKey, number>();

  readonly peers = new Map<WorkerAddress, Peer>();
  /** The peers that have tasks in `fetch`. */
  readonly fetchable = new Set<Peer>();
  readonly fetches = new Map<FetchId, Fetch>();
  incomingBytes = 0;
  /** Peers that said busy a moment ago. */
  readonly resting = new Set<Peer>();
  readonly missing = new Set<Task>();
  /** Those of `missing` that the scheduler was not asked about yet. */
  readonly unasked = new Set<Task>();
  refreshAtMs = 0;
  readonly servings = new Map<RequestId, Serving>();
  outgoingBytes = 0;
  readonly gathers = new Map<RequestId, Gather>();
  /** Answers to `update_data` that wait for the disk, since each makes its peer send more. */
  readonly receipts = new Map<RequestId, object>();

  /** Values that came while there was no scheduler: a registration on its way may not name them. */
  readonly unheard = new Set<Task>();
  /** Values in memory that no one needs right now, least recently used first. */
  readonly idle = new Set<Task>();
  /** Those of `idle` that are in a file too: they leave memory without being written. */
  readonly idleInFile = new Set<Task>();
  memoryBytes = 0;
  /** Of all files. */
  diskBytes = 0;
  /** What the values weigh that are in files alone. */
  spilledBytes = 0;
  spilling = 0;
  spillingBytes = 0;
  /** Writes that no message has told of yet. */
  writes: Map<string, unknown>[] = [];
  /** Until when nothing is written; 0: the disk took the last value. */
  spillBlockedUntilMs = 0;
  /** Why it took none, for people. */
  spillProblem: string | null = null;
  processBytes = 0;
  /** Of the processes that its tasks have started; only reported. */
  childrenBytes = 0;
  /** Null until it is measured. */
  cpuPercent: number | null = null;
  /** What real memory still has to lose by spilling. */
  processExcessBytes = 0;

  heartbeatIntervalMs = 1_000;
  heartbeatAtMs = Number.POSITIVE_INFINITY;
  heartbeatSentAtMs: number | null = null;
  /** How many workers the scheduler has had lately, this one included. */
  workersThere = 0;
  nextExecutionId: ExecutionId = 1;
  nextFetchId: FetchId = 1;
  nextSequence = 1;
  transfers: { incoming: number; incomingBytes: number; outgoing: number } = {
    incoming: 0,
    incomingBytes: 0,
    outgoing: 0,
  };
  readonly story: Story;

  constructor({
    limits,
    resources = new Map(),
    finishesTasks = false,
    ...options
  }: WorkerCoreOptions) {
    this.options = { ...options, resources, finishesTasks };
    this.limits = { ...workerLimits, ...limits };
    this.slots = Array.from({ length: options.nthreads }, (_, slot) => ({
      slot,
      ready: false,
      executions: [],
      plannedMs: 0,
      lentTo: null,
    }));
    this.available = new Map(resources);
    this.story = newStory(this.limits.storyEntries);
  }
}

/**
 * The state of a worker that has just started. Nothing runs before `connected`, and nothing runs
 * in a slot before its `executor-ready`.
 *
 * @param options - who this worker is and what it has
 * @example
 * ```ts
 * const state = newState({ address, serverId: "w-1", nthreads: 4, memoryLimitBytes: 2 ** 32 });
 * step(state, [{ type: "executor-ready", slot: 0 }], nowMs, out);
 * ```
 */
export const newState = (options: WorkerCoreOptions): WorkerState => new WorkerState(options);

export interface StoryEntry {
  atMs: number;
  key: TaskKey;
  from: TaskState;
  to: TaskState;
  /** The event that caused it. */
  cause: string;
}

interface Story {
  readonly entries: StoryEntry[];
  readonly size: number;
  /** Entries written in all. */
  written: number;
}

/** An empty ring of this many entries. */
export const newStory = (size: number): Story => ({ entries: [], size, written: 0 });

/**
 * Writes over the oldest entry once the ring is full. Entries are reused: this runs several times
 * for every task, and objects that live just long enough to be promoted are what costs.
 */
export function tell(story: Story, task: Pick<Task, "key" | "state">, to: TaskState, why: Why) {
  const old = story.entries[story.written % story.size];
  story.written += 1;
  const { key, state: from } = task;
  if (old === undefined) {
    story.entries.push({ atMs: why.nowMs, key, from, to, cause: why.cause });
    return;
  }
  old.atMs = why.nowMs;
  old.key = key;
  old.from = from;
  old.to = to;
  old.cause = why.cause;
}

type Why = { readonly nowMs: number; readonly cause: string };

/** Entries about these keys, or all; oldest first. */
export function storyOf(story: Story, keys?: ReadonlySet<TaskKey>): StoryEntry[] {
  const start = story.entries.length < story.size ? 0 : story.written % story.size;
  const ring = [...story.entries.slice(start), ...story.entries.slice(0, start)];
  const ordered = ring.map((entry) => ({ ...entry }));
  return keys === undefined ? ordered : ordered.filter((entry) => keys.has(entry.key));
}

export interface Core {
  readonly state: WorkerState;
  readonly out: Outbox;
  readonly nowMs: number;
  /** Names this step in messages to the scheduler. */
  readonly stimulusId: string;
  /** What is being handled, for the story. */
  cause: string;
}

/** Sends to the scheduler; without one the message has no meaning and is dropped. */
export function send(core: Core, message: WorkerToScheduler): void {
  if (core.state.link !== null) core.out.toScheduler.push(message);
}

export const findTask = (core: Core, wire: WireKey): Task | undefined =>
  core.state.tasks.get(taskKey(wire));

/** The task of a key; made, and `released`, when it is not known. */
export function obtainTask(core: Core, wire: WireKey): Task {
  const key: TaskKey = taskKey(wire);
  let task = core.state.tasks.get(key);
  if (task === undefined) {
    const own = ownKey(key);
    task = new Task(own, wireKey(own));
    core.state.tasks.set(own, task);
  }
  return task;
}

/** Tasks that have not started are the scheduler's again, and further ones are refused. */
export const takesNoWork = ({ state }: Core): boolean =>
  state.closing || state.pausedFor.has("disk");

/** To be computed here, and not handed over yet. */
export const isUnstarted = ({ state }: Task): boolean =>
  state === "waiting" || state === "ready" || state === "constrained";

/** Still wanted although nobody asked us to compute it. */
export const isWanted = (task: Task): boolean =>
  task.replica || task.dependents !== null || task.gathers !== null;
