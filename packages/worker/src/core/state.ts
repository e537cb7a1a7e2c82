// The state of the worker core (the worker's state machine, which does no I/O), and the context passed
// around during a step, in which the core handles one batch of events. Other code reads the state through
// view.ts. Corresponds to WorkerState in Dask's worker state machine.
//
// `WorkerState` comes first, then the "story" (a log of recent task transitions), then the context `Core` and
// helpers.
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
  /** Distinguishes this process from an earlier worker with the same address. */
  serverId: string;
  /** The number of task slots. */
  nthreads: number;
  /** Null for no limit, which disables spilling and memory pauses. */
  memoryLimitBytes: number | null;
  /** The total amount of each named resource. */
  resources?: ReadonlyMap<string, number>;
  limits?: Partial<WorkerLimits>;
  /** Whether tasks may use more memory than the limit. */
  readonly isLimitSoft?: boolean | undefined;
  /** Whether to keep running tasks going after the reconnection timeout has expired. */
  finishesTasks?: boolean | undefined;
}

/** `init` until the worker is registered. The other statuses are Dask's. */
export type CoreStatus = "init" | "running" | "paused" | "closing_gracefully" | "closed";

export interface SlotState {
  readonly slot: SlotNumber;
  ready: boolean;
  /** The slot's queue. The first execution is running. */
  executions: Execution[];
  /** Sum of the expected durations of `executions`. */
  plannedMs: number;
  /** The execution that has reserved this slot because it needs several. It runs in another slot. */
  reservedBy: Execution | null;
}

export interface Peer {
  readonly address: WorkerAddress;
  /** The tasks in state `fetch` whose values this peer holds. */
  readonly tasks: Set<Task>;
  /** The fetch under way. */
  fetchId: FetchId | null;
  busyUntilMs: number;
}

export class WorkerState {
  readonly options: Required<Omit<WorkerCoreOptions, "limits">>;
  readonly limits: WorkerLimits;
  status: CoreStatus = "init";
  /** Whether the worker is retiring, at the scheduler's request or on its own (with the deadline `leaveAtMs`). */
  closing = false;
  /** The reasons for a pause. Empty if the worker is not paused. */
  readonly pausedFor = new Set<"memory" | "disk" | "files" | "scheduler">();
  /** When the worker ran out of file descriptors, or last requested a restart because of that. */
  outOfFilesAtMs = 0;
  /** The pause reason last sent to the scheduler. */
  pauseReason: string | null = null;
  /** The current connection to the scheduler, or null while disconnected. */
  link: Link | null = null;
  lastLink: Link = -1;
  /** Whether the scheduler is acme's, as opposed to Dask's. */
  acme = false;
  disconnectedAtMs: number | null = null;
  /** Why the scheduler was lost, until that has been logged. */
  unloggedLoss: string | null = null;
  /** The deadline for leaving. */
  leaveAtMs: number | null = null;
  /** Whether the scheduler no longer needs this worker's values, so that only running tasks delay the exit. */
  isReleased = false;

  readonly tasks = new Map<TaskKey, Task>();
  readonly templates = new Map<string, Template>();
  readonly executions = new ExecutionMap<Execution>();
  readonly slots: SlotState[];
  readonly ready = new TaskHeap();
  /** Ready tasks that need resources or several slots, grouped by constraint. */
  readonly constrained = new Map<string, TaskHeap>();
  /** Tasks whose inputs are being read from disk; not in a heap. */
  readonly loading = new Set<Task>();
  /** The amount of each resource that no execution holds. */
  readonly available: Map<string, number>;
  readonly erred = new Set<Task>();
  /** The end of a pretended pause (see only-python.ts), or null if there is none. */
  fakePauseUntilMs: number | null = null;
  /** How many times each Python-only task has been assigned here. */
  readonly pythonRounds = new Map<TaskKey, number>();

  readonly peers = new Map<WorkerAddress, Peer>();
  /** The peers that have tasks in `fetch`. */
  readonly fetchable = new Set<Peer>();
  readonly fetches = new Map<FetchId, Fetch>();
  incomingBytes = 0;
  /** Peers that recently answered "busy". */
  readonly backingOff = new Set<Peer>();
  readonly missing = new Set<Task>();
  /** The missing tasks that the scheduler has not been asked about yet. */
  readonly unqueried = new Set<Task>();
  refreshAtMs = 0;
  /** The `get_data` requests of peers that are being answered. */
  readonly servings = new Map<RequestId, Serving>();
  outgoingBytes = 0;
  readonly gathers = new Map<RequestId, Gather>();
  /**
   * Replies to `update_data`. They are held back while spilling is behind, since a reply makes the peer
   * send more.
   */
  readonly receipts = new Map<RequestId, object>();

  /** Values that arrived while disconnected, which a registration in flight may not list. */
  readonly unreported = new Set<Task>();
  /** Unpinned values in memory, least recently used first. */
  readonly idle = new Set<Task>();
  /** The idle values that are also on disk, and so can be evicted without a write. */
  readonly idleInFile = new Set<Task>();
  memoryBytes = 0;
  /** The total size of the spill files. */
  diskBytes = 0;
  /** The in-memory size of the values that are only on disk. */
  spilledBytes = 0;
  spilling = 0;
  spillingBytes = 0;
  /** Timings of disk writes that have not been reported yet. */
  writes: Map<string, unknown>[] = [];
  /** When to retry after a failed write. 0 if the last write succeeded. */
  spillBlockedUntilMs = 0;
  /** The user-facing reason for the last failed write. */
  spillProblem: string | null = null;
  processBytes = 0;
  /** The memory of processes started by tasks. Used only for reporting. */
  childrenBytes = 0;
  /** Null until it is measured. */
  cpuPercent: number | null = null;
  /** How many more bytes must be spilled to bring process memory down to its target. */
  processExcessBytes = 0;

  heartbeatIntervalMs = 1_000;
  heartbeatAtMs = Number.POSITIVE_INFINITY;
  heartbeatSentAtMs: number | null = null;
  /** The scheduler's last reported number of workers, including this one. */
  clusterWorkers = 0;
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
    this.options = { isLimitSoft: false, ...options, resources, finishesTasks };
    this.limits = { ...workerLimits, ...limits };
    this.slots = Array.from({ length: options.nthreads }, (_, slot) => ({
      slot,
      ready: false,
      executions: [],
      plannedMs: 0,
      reservedBy: null,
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
  /** The total number of entries ever written. */
  written: number;
}

/** Creates an empty ring buffer of transitions. */
export const newStory = (size: number): Story => ({ entries: [], size, written: 0 });

/**
 * Records a transition, overwriting the oldest if the buffer is full. Entries are reused, because this runs
 * several times per task and new entries would survive into V8's old generation.
 */
export function recordTransition(
  story: Story,
  task: Pick<Task, "key" | "state">,
  to: TaskState,
  reason: Stimulus,
) {
  const reused = story.entries[story.written % story.size];
  story.written += 1;
  const { key, state: from } = task;
  if (reused === undefined) {
    story.entries.push({ atMs: reason.nowMs, key, from, to, cause: reason.cause });
    return;
  }
  reused.atMs = reason.nowMs;
  reused.key = key;
  reused.from = from;
  reused.to = to;
  reused.cause = reason.cause;
}

type Stimulus = { readonly nowMs: number; readonly cause: string };

/** Entries about these keys, or all; oldest first. */
export function storyEntries(story: Story, keys?: ReadonlySet<TaskKey>): StoryEntry[] {
  const start = story.entries.length < story.size ? 0 : story.written % story.size;
  const ring = [...story.entries.slice(start), ...story.entries.slice(0, start)];
  const ordered = ring.map((entry) => ({ ...entry }));
  return keys === undefined ? ordered : ordered.filter((entry) => keys.has(entry.key));
}

/**
 * What every function of the core receives during a step: the state to change, and the outbox for its instructions.
 */
export interface Core {
  readonly state: WorkerState;
  readonly out: Outbox;
  readonly nowMs: number;
  /** Names this step in messages to the scheduler. */
  readonly stimulusId: string;
  /** The event being handled, recorded with each transition. */
  cause: string;
}

/** Queues a message for the scheduler, or drops it if the worker is disconnected. */
export function send(core: Core, message: WorkerToScheduler): void {
  if (core.state.link !== null) core.out.toScheduler.push(message);
}

export const findTask = (core: Core, wire: WireKey): Task | undefined =>
  core.state.tasks.get(taskKey(wire));

/** Returns the task for a key, creating it in state `released` if necessary. */
export function getOrCreateTask(core: Core, wire: WireKey): Task {
  const key: TaskKey = taskKey(wire);
  let task = core.state.tasks.get(key);
  if (task === undefined) {
    const ownedKey = ownKey(key);
    task = new Task(ownedKey, wireKey(ownedKey));
    core.state.tasks.set(ownedKey, task);
  }
  return task;
}

/** Whether the worker is returning unstarted tasks and refusing new tasks. */
export const isRefusingWork = ({ state }: Core): boolean =>
  state.closing || state.pausedFor.has("disk");

/** Whether a task is to be computed here, but has not been passed to an executor. */
export const isUnstarted = ({ state }: Task): boolean =>
  state === "waiting" || state === "ready" || state === "constrained";

/** Whether a task's value is needed as a replica, as an input or for a gather. */
export const isWanted = (task: Task): boolean =>
  task.replica || task.dependents !== null || task.gathers !== null;
