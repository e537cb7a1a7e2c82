// `Task` is the worker's record of a task that it computes, fetches or stores. The records that it refers to
// come first, and `TaskHeap`, the priority queue of ready tasks, last. The fields depend on each other (see
// task-machine.ts), so only the core may write them. Corresponds to TaskState in Dask's worker state machine.
import { assert, type TaskKey, type WireKey, type WorkerAddress } from "@acme/protocol";
import type { ExecutionId, FetchId, OkOutcome, RequestId, SlotNumber } from "./events.js";
import type { ExecutorKind, RunSpec } from "./outbox.js";

/** The task states, as in Dask. */
export type TaskState =
  | "released"
  | "waiting"
  | "constrained"
  | "ready"
  | "executing"
  | "long-running"
  | "fetch"
  | "flight"
  | "missing"
  | "memory"
  | "error"
  | "cancelled"
  | "resumed"
  | "rescheduled"
  | "forgotten";

/** Where the value of a task in `memory` is. */
type ValueLocation = "memory" | "spilling" | "disk" | "loading";

/** A function that many tasks share, and how long its tasks took so far. */
export interface Template {
  readonly id: string;
  readonly name: string;
  /** The number of tasks on this worker that use the template. */
  tasks: number;
  /** Whether the scheduler has dropped the template. It is removed when its last task ends. */
  forgotten: boolean;
  /** The moving average of task durations, or null until a task has finished. */
  durationMs: number | null;
  /** The size of the latest result. */
  resultBytes: number;
}

/** One assignment of a task to an executor. */
export interface Execution {
  readonly executionId: ExecutionId;
  readonly task: Task;
  readonly slot: SlotNumber;
  /** Further slots that the task occupies. */
  readonly extraSlots: readonly SlotNumber[];
  /** Kept to release the resources and update the template's duration when the execution ends. */
  readonly computation: Computation;
  /** The positions of its GPUs among the worker's. */
  readonly gpus: readonly number[];
  /** Null if unknown, in which case nothing is queued behind this execution. */
  readonly expectedMs: number | null;
  /** When the execution reached the front of its slot's queue. */
  startedMs: number;
  /** Whether `cancel` was sent. If so, any result is discarded. */
  aborted: boolean;
  /**
   * The state of an attempt to take the execution back from its executor: `asked` while we await the
   * answer, and `claimed` if it had already started. That answer can arrive before earlier executions are
   * reported as ended.
   */
  retraction: "asked" | "claimed" | null;
  /** Steal requests to answer once it is known whether the execution started. */
  steals: string[] | null;
  /** Whether the execution has left its slot. */
  seceded: boolean;
}

const noPriority: readonly number[] = [];
const noTasks: readonly Task[] = [];

/** How the scheduler wants a task run. */
export interface Computation {
  runSpec: RunSpec;
  template: Template | null;
  executor: ExecutorKind;
  isolate: boolean;
  slots: number;
  resources: ReadonlyMap<string, number> | null;
  /** A key for the required resources and slots. Null if the task needs only one slot. */
  constraint: string | null;
  /** For a Python-only task, the time until which it is held for another worker to steal. */
  heldUntilMs?: number;
}

/** A peer's `get_data` request that is being served. */
export interface Serving {
  readonly requestId: RequestId;
  readonly tasks: Set<Task>;
  /** The total size of the requested values that this worker holds. */
  readonly nbytes: number;
  /** The number of values still being read from disk. */
  waiting: number;
}

/** A `gather` request, with its outstanding and failed keys. */
export interface Gather {
  readonly requestId: RequestId;
  readonly awaited: Set<Task>;
  readonly failed: WireKey[];
}

/** One `get_data` that we sent to a peer. */
export interface Fetch {
  readonly fetchId: FetchId;
  readonly peer: WorkerAddress;
  readonly tasks: readonly Task[];
  readonly nbytes: number;
}

/** Created when the worker first hears of a key, and removed when it reaches the state `forgotten`. */
export class Task {
  readonly key: TaskKey;
  /** The same key, in the form that messages use. */
  readonly wire: WireKey;
  state: TaskState = "released";
  runId = -1;
  /** The scheduler's priority; lower values run first. `sequence` breaks ties by arrival. */
  priority: readonly number[] = noPriority;
  sequence = 0;
  computation: Computation | null = null;
  dependencies: readonly Task[] = noTasks;
  /** The tasks on this worker that need this value, or null if there are none. */
  dependents: Set<Task> | null = null;
  /** In state `waiting`, the number of dependencies that are not in memory. */
  waitingOn = 0;
  /** The index in the task's heap, or -1 if it is not in a heap. */
  heapIndex = -1;
  /** Whether the task has pinned its inputs, because it is running or about to run. */
  pinsInputs = false;
  /** The number of inputs still being read from disk. */
  loading = 0;
  execution: Execution | null = null;
  fetch: Fetch | null = null;
  /** The work still in progress for a cancelled or resumed task. `next` is where a resumed task goes afterwards. */
  previous: "executing" | "long-running" | "flight" | null = null;
  next: "fetch" | "waiting" | null = null;
  /** Whether the scheduler has requested a replica. */
  replica = false;
  gathers: Set<Gather> | null = null;
  whoHas: Set<WorkerAddress> | null = null;
  /** The value's size, or -1 if unknown. */
  nbytes = -1;
  /** Where the value is, while in `memory`. */
  location: ValueLocation | null = null;
  /** The number of runs and requests that are using the value. A pinned value is not spilled. */
  pins = 0;
  /** Whether a spill file exists. It stays valid after loading, because values are immutable. */
  inFile = false;
  diskBytes = 0;
  /** The tasks and requests waiting for the value to be back in memory. */
  waiters: Set<Task | Serving> | null = null;
  /** Timings of the transfers and disk reads that the task waited for, reported when it ends. */
  waitTimings: Map<string, unknown>[] | null = null;
  /** The details for `task-finished`, kept in case the task is requested again. */
  finished: Omit<OkOutcome, "type" | "nbytes" | "inline"> | null = null;

  constructor(key: TaskKey, wire: WireKey) {
    this.key = key;
    this.wire = wire;
  }
}

/** Orders tasks by the scheduler's priority, then by arrival. Negative if `a` runs first. */
export function comparePriority(a: Task, b: Task): number {
  const left = a.priority;
  const right = b.priority;
  const commonLength = Math.min(left.length, right.length);
  for (let i = 0; i < commonLength; i++) {
    const difference = (left[i] as number) - (right[i] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length || a.sequence - b.sequence;
}

/** A binary min-heap. Each task stores its own index, so that it can be removed without a search. */
export class TaskHeap {
  readonly #items: Task[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** Returns the highest-priority task. */
  peek(): Task | undefined {
    return this.#items[0];
  }

  push(task: Task): void {
    assert(task.heapIndex === -1, "a task is in one heap at most");
    this.#items.push(task);
    this.#siftUp(this.#items.length - 1, task);
  }

  remove(task: Task): void {
    const at = task.heapIndex;
    assert(this.#items[at] === task, "a task is removed from the heap it is in");
    task.heapIndex = -1;
    const last = this.#items.pop() as Task;
    if (last === task) return;
    const parent = this.#items[(at - 1) >> 1];
    if (at > 0 && comparePriority(last, parent as Task) < 0) this.#siftUp(at, last);
    else this.#siftDown(at, last);
  }

  /** Iterates in no particular order. */
  values(): IterableIterator<Task> {
    return this.#items.values();
  }

  #siftUp(from: number, task: Task): void {
    let at = from;
    while (at > 0) {
      const parentIndex = (at - 1) >> 1;
      const parent = this.#items[parentIndex] as Task;
      if (comparePriority(task, parent) >= 0) break;
      this.#placeAt(at, parent);
      at = parentIndex;
    }
    this.#placeAt(at, task);
  }

  #siftDown(from: number, task: Task): void {
    const size = this.#items.length;
    let at = from;
    for (let child = 2 * at + 1; child < size; child = 2 * at + 1) {
      const right = child + 1;
      if (right < size && comparePriority(this.#items[right]!, this.#items[child]!) < 0) {
        child = right;
      }
      const childTask = this.#items[child] as Task;
      if (comparePriority(task, childTask) <= 0) break;
      this.#placeAt(at, childTask);
      at = child;
    }
    this.#placeAt(at, task);
  }

  #placeAt(at: number, task: Task): void {
    this.#items[at] = task;
    task.heapIndex = at;
  }
}
