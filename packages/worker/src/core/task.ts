// One task as a worker knows it (something to compute, something to fetch, or a value it holds),
// and the heap of those that wait for their turn. Fields are correlated; only the task machine and
// the files above it write them. Corresponds to TaskState of dask's worker state machine.
import { assert, type TaskKey, type WireKey, type WorkerAddress } from "@acme/protocol";
import type { ExecutionId, FetchId, OkOutcome, RequestId, SlotNumber } from "./events.js";
import type { ExecutorKind, RunSpec } from "./outbox.js";

/** dask's states. */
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
type ValuePlace = "memory" | "spilling" | "disk" | "loading";

/** A function that many tasks share, and how long its tasks took so far. */
export interface Template {
  readonly id: string;
  readonly name: string;
  /** Tasks here that still need it. */
  tasks: number;
  /** The scheduler forgot it; the executors forget it with the last task. */
  forgotten: boolean;
  /** Moving average, milliseconds; null: none ended yet. */
  durationMs: number | null;
  /** Of the latest result. */
  resultBytes: number;
}

/** One hand-over of a task to an executor. */
export interface Execution {
  readonly executionId: ExecutionId;
  readonly task: Task;
  readonly slot: SlotNumber;
  /** Further slots that the task occupies. */
  readonly alsoSlots: readonly SlotNumber[];
  /** Its resources are given back when it ends, and its template learns how long it took. */
  readonly computation: Computation;
  /** Null: unknown, so the slot takes nothing behind it. */
  readonly expectedMs: number | null;
  /** When it came to the head of its slot. */
  startedMs: number;
  /** A `cancel` is out: however it ends, its result is not used. */
  aborted: boolean;
  /**
   * `asked`: a `retract` is out. `claimed`: it came too late, so the execution has started, though the end
   * of those before it may be untold.
   */
  retraction: "asked" | "claimed" | null;
  /** Steal requests to answer once it is known whether the execution started. */
  steals: string[] | null;
  /** No longer in its slot. */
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
  /** Tasks with the same key need the same resources and slots; null: one slot, nothing else. */
  constraint: string | null;
  /** Only Python can run it: so long it is kept for others to steal. */
  heldUntilMs?: number;
}

/** A `get_data` under way. */
export interface Serving {
  readonly requestId: RequestId;
  readonly tasks: Set<Task>;
  /** Of what was asked for and is here. */
  readonly nbytes: number;
  /** Keys on their way from disk. */
  waiting: number;
}

/** A `gather` rpc: what has not arrived yet, and what never will. */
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

export class Task {
  readonly key: TaskKey;
  readonly wire: WireKey;
  state: TaskState = "released";
  runId = -1;
  /** The scheduler's numbers, smaller first; then the order of arrival. */
  priority: readonly number[] = noPriority;
  sequence = 0;
  computation: Computation | null = null;
  dependencies: readonly Task[] = noTasks;
  /** Tasks to be computed here that need this one; null: none. */
  dependents: Set<Task> | null = null;
  /** While `waiting`: dependencies that are not in memory. */
  waitingOn = 0;
  /** Position in the heap it is in; -1: in none. */
  heapIndex = -1;
  /** Its dependencies are pinned, because it runs or is about to. */
  pinsInputs = false;
  /** Inputs still on their way from disk. */
  loading = 0;
  execution: Execution | null = null;
  fetch: Fetch | null = null;
  /** What a cancelled or resumed task really does, and what a resumed one is to do next. */
  previous: "executing" | "long-running" | "flight" | null = null;
  next: "fetch" | "waiting" | null = null;
  /** Wanted by the scheduler as a replica. */
  replica = false;
  gathers: Set<Gather> | null = null;
  whoHas: Set<WorkerAddress> | null = null;
  /** -1: not known. */
  nbytes = -1;
  /** Where the value is, while in `memory`. */
  place: ValuePlace | null = null;
  /** Runs and requests that need the value in memory: it is not spilled meanwhile. */
  pins = 0;
  /** A file holds the value, also while it is in memory again: values never change. */
  inFile = false;
  diskBytes = 0;
  /** Who goes on once the value is in memory again. */
  waiters: Set<Task | Serving> | null = null;
  /** Transfers and reads that it waited for, as its end is to tell. */
  waits: Map<string, unknown>[] | null = null;
  /** What it is reported with, also when it is asked for again. */
  finished: Omit<OkOutcome, "type" | "nbytes" | "inline"> | null = null;

  constructor(key: TaskKey, wire: WireKey) {
    this.key = key;
    this.wire = wire;
  }
}

/** Negative: `a` goes first. Numbers of the scheduler, then the order of arrival. */
export function comparePriority(a: Task, b: Task): number {
  const left = a.priority;
  const right = b.priority;
  const shared = Math.min(left.length, right.length);
  for (let i = 0; i < shared; i++) {
    const difference = (left[i] as number) - (right[i] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length || a.sequence - b.sequence;
}

export class TaskHeap {
  readonly #items: Task[] = [];

  get size(): number {
    return this.#items.length;
  }

  /** The task that goes first. */
  peek(): Task | undefined {
    return this.#items[0];
  }

  push(task: Task): void {
    assert(task.heapIndex === -1, "a task is in one heap at most");
    this.#items.push(task);
    this.#up(this.#items.length - 1, task);
  }

  remove(task: Task): void {
    const at = task.heapIndex;
    assert(this.#items[at] === task, "a task is removed from the heap it is in");
    task.heapIndex = -1;
    const last = this.#items.pop() as Task;
    if (last === task) return;
    const parent = this.#items[(at - 1) >> 1];
    if (at > 0 && comparePriority(last, parent as Task) < 0) this.#up(at, last);
    else this.#down(at, last);
  }

  /** In no particular order. */
  values(): IterableIterator<Task> {
    return this.#items.values();
  }

  #up(from: number, task: Task): void {
    let at = from;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = this.#items[above] as Task;
      if (comparePriority(task, parent) >= 0) break;
      this.#put(at, parent);
      at = above;
    }
    this.#put(at, task);
  }

  #down(from: number, task: Task): void {
    const size = this.#items.length;
    let at = from;
    for (let child = 2 * at + 1; child < size; child = 2 * at + 1) {
      const right = child + 1;
      if (right < size && comparePriority(this.#items[right]!, this.#items[child]!) < 0) {
        child = right;
      }
      const below = this.#items[child] as Task;
      if (comparePriority(task, below) <= 0) break;
      this.#put(at, below);
      at = child;
    }
    this.#put(at, task);
  }

  #put(at: number, task: Task): void {
    this.#items[at] = task;
    task.heapIndex = at;
  }
}
