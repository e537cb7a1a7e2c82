// The state, events and outbox of the map core, the state machine in step.ts that batches and retries calls. The
// outbox lists actions for the shell, the code that does the I/O. A session is one start or resume of a run. Finished
// calls are dropped from the state, and payloads are passed through without being inspected. The events (`MapEvent`)
// come first, then the outbox (`MapOutbox`), the user's settings (`MapRules`) and the state (`MapState`).
import type { Death } from "@acme/protocol";
import { mapCoreLimits } from "./limits.js";

/** Identifies a task, which is a batch of one or more calls. */
export type TaskId = number;

/** The result or failure of one attempt, as reported by the worker. */
export type CallEnd =
  | {
      readonly index: number;
      readonly ok: true;
      readonly durationMs: number;
      readonly payload: unknown;
    }
  | {
      readonly index: number;
      readonly ok: false;
      readonly durationMs: number;
      readonly fault: Fault;
    };

/** The resources to request for a call that was killed at a job limit. Omitted fields keep their usual values. */
export interface JobSize {
  readonly memoryBytes?: number;
  readonly walltimeS?: number;
}

/** Why a call, or a task as a whole, gave no result. */
export interface Fault {
  /** The error's code, or null if it has none. */
  readonly code: string | null;
  /** How the process that ran the call died, or null if it survived. */
  readonly death: Death | null;
  /** The memory of the call's worker and of the cluster's largest worker. Null if this was not queried. */
  readonly memory: { readonly workerBytes: number; readonly largestBytes: number } | null;
  /** Set if the call was killed at a job limit and may be retried in a job of this size. */
  readonly larger?: JobSize | undefined;
  /** Set if it was killed for lack of free memory while this many tasks ran, and might fit beside fewer. */
  readonly crowdedAmong?: number | undefined;
  readonly payload: unknown;
}

/** A large argument, or a large part of one. Calls that get the same value have the same object. */
export interface LargeValue {
  readonly bytes: number;
  /** The part of `bytes` that is in buffers, which tasks can share. The rest is serialized again for each task. */
  readonly bufferBytes: number;
}

/** The large values among the arguments of one call. */
export interface CallSize {
  readonly values: readonly LargeValue[];
  /** The total size of the values that no earlier call used. */
  readonly newBytes: number;
}

/** A task that was sent. */
export interface OpenTask {
  /** The calls that it was sent with, and those of them whose outcome it still owes. */
  readonly sentIndexes: readonly number[];
  readonly indexes: readonly number[];
  /** The size of the large values that were serialized for this task. */
  readonly copiedBytes: number;
}

export interface StoredOutcome {
  readonly index: number;
  readonly payload: unknown;
  /** Default: `done`. */
  readonly status?: "failed";
}

export type MapEvent =
  /** The input source has delivered these calls, which may be fewer than were requested. */
  | {
      type: "arrived";
      indexes: readonly number[];
      pulled: number;
      sizes?: readonly (readonly [index: number, CallSize])[];
      /** Further calls that an earlier coordinator moved to larger jobs, with their attempt counts. */
      grown?: readonly { index: number; attempts: number; size: JobSize }[];
    }
  /** Some of the requested calls already finished in an earlier session. */
  | { type: "known"; ends: readonly StoredOutcome[]; pulled: number }
  /** The input source is exhausted. */
  | { type: "source-ended" }
  /** The latest known number of slots in the cluster. */
  | { type: "slots"; count: number }
  /** The argument size per call, measured on the most recently serialized calls. */
  | { type: "packed"; bytesPerCall: number }
  /** A task has returned. If it stopped early, `ends` covers only its first calls. */
  | { type: "task-ended"; taskId: TaskId; ends: readonly CallEnd[] }
  /**
   * A call holds up its batch. The task reports the successes before it, and keeps only the calls in `kept`. It will
   * not start the others.
   */
  | { type: "task-held-up"; taskId: TaskId; ends: readonly CallEnd[]; kept: readonly number[] }
  /** A task has failed as a whole, for example because its worker died or its result was lost. */
  | { type: "task-failed"; taskId: TaskId; fault: Fault }
  /** The scheduler was restarted and no longer knows the task. This does not count as a failed attempt. */
  | { type: "task-forgotten"; taskId: TaskId; fault: Fault }
  /**
   * A call was killed at a job limit and has since been restarted. If it is the first of a batch, the batch
   * is split.
   */
  | {
      type: "killed";
      index: number;
      size: JobSize | undefined;
      fault: Fault;
      /** How often that has happened in jobs of this size, also under earlier coordinators. */
      lostAttempts?: number | undefined;
    }
  /** Asks for the calls that have not started. They leave the map without an outcome. */
  | { type: "withdraw" }
  /** The user has consumed `count` outcomes. */
  | { type: "taken"; count: number }
  /** The remaining calls are no longer needed. */
  | { type: "cancel" };

/** The calls that one task runs in sequence. */
export interface CallBatch {
  readonly taskId: TaskId;
  readonly indexes: readonly number[];
  /** The attempt number, starting at 1. Retried calls are not batched. */
  readonly attempt: number;
  /** The memory that a worker must have to run the task, or null to use the user's setting. */
  readonly memoryBytes: number | null;
  /** Set if the task needs a larger job than usual. */
  readonly size?: JobSize;
}

/** The final outcome of a call. `payload` comes from its result or from its last fault. */
export interface Outcome {
  readonly index: number;
  readonly status: "done" | "failed";
  /** The number of attempts in this session, or 0 if the outcome is from an earlier session. */
  readonly attempts: number;
  readonly payload: unknown;
}

/** Reports that a call failed and will be retried. */
export interface Retry {
  readonly index: number;
  /** The attempt that failed, counted from 1. */
  readonly attempt: number;
  readonly afterMs: number;
  readonly payload: unknown;
  readonly larger?: JobSize;
  readonly isCrowdedOut?: true;
}

/** How a map ended: `complete` if every call has an outcome, `failed` if a failure stopped it early. */
export type MapEnd = "complete" | "failed" | "cancelled";

/** The remaining work of a map, including unsent calls, which an adaptive cluster uses for scaling. */
export interface RemainingTasks {
  /** The estimated number of tasks at the current batch size, or 0 if all calls have been sent. */
  readonly tasks: number;
  /** The number of slots that the map could keep busy. */
  readonly slots: number;
}

export const noRemainingTasks: RemainingTasks = Object.freeze({ tasks: 0, slots: 0 });

/** The actions that the shell must carry out after a step, in the order of the fields. */
export class MapOutbox {
  cancel: TaskId[] = [];
  send: CallBatch[] = [];
  remaining: RemainingTasks | null = null;
  retries: Retry[] = [];
  outcomes: Outcome[] = [];
  /** The answer to `withdraw`. */
  withdrawn: number[] | null = null;
  /** The number of calls to read from the input source and report with `arrived`. */
  pull = 0;
  /** Set once, in the step that ends the map. */
  end: MapEnd | null = null;
  /** The time by which `step` must be called again, or null if no timer is needed. */
  wakeAtMs: number | null = null;
}

export interface MapRules {
  readonly onError: "throw" | "continue" | "fail-fast";
  /**
   * The limit on calls in flight, including unconsumed results. If null, it depends on the cluster and the
   * argument sizes.
   */
  readonly maxInFlight: number | null;
  /** The limit on concurrent tasks, each of which runs its calls in sequence. If null, it depends on the cluster. */
  readonly parallelism: number | null;
  readonly retries: RetryRules;
  /** If true, even short calls are not batched. */
  readonly neverBatch?: boolean;
  /** Set if the program submits calls in rounds, and may wait for each round before the next. */
  readonly hasRounds?: boolean;
  /** Set if the worker runs in the map's thread. That thread then serves all slots, and no further ones will join. */
  readonly isInProcess?: boolean;
  /** Set if the calls compete for one machine's memory; see `crowding.ts`. */
  readonly sharesMemory?: boolean;
  /** The worker memory that a first attempt requires, or null if there is no requirement. */
  readonly memoryBytes: number | null;
}

export interface RetryRules {
  /** The maximum number of attempts after the first. */
  readonly max: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  readonly backoffFactor: number;
  /** The factor by which the memory request grows after an attempt has run out of memory. */
  readonly memoryFactor: number;
}

/** Errors that are not retried, because the call would fail in the same way. */
const nonRetryableCodes: ReadonlySet<string> = new Set([
  "RESULT_SHAPE",
  "RESULT_VALUE",
  "CALL_NOT_CONTINUED",
]);

/** Whether a retry could succeed after an error with this code. */
export const isRetryable = (code: string | null): boolean =>
  code === null || !nonRetryableCodes.has(code);

/**
 * Whether the process may have run out of memory. A nanny or executor reports this explicitly, but the
 * operating system and the batch system may kill a process without giving a reason.
 */
export const mayBeOutOfMemory = (death: Death | null): boolean =>
  death === "memory" || death === "killed" || death === "gone";

/** Returns the delay before retrying the given failed attempt. Attempts are numbered from 1. */
export function retryDelayMs(attempt: number, rules: RetryRules): number {
  return Math.min(rules.backoffMaxMs, rules.backoffMs * rules.backoffFactor ** (attempt - 1));
}

/** A queue is compacted when its consumed entries outnumber both this value and its remaining entries. */
const compactionThreshold = 1_024;

/** A first-in, first-out queue that avoids shifting its array at every removal. */
export class Queue<T> {
  #items: T[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(items: readonly T[]): void {
    for (const item of items) this.#items.push(item);
  }

  /** Returns the item at the given offset from the front. */
  at(position: number): T | undefined {
    return this.#items[this.#head + position];
  }

  /** Removes and returns up to `count` items from the front. */
  take(count: number): T[] {
    const items = this.#items.slice(this.#head, this.#head + count);
    this.#head += items.length;
    if (this.#head > compactionThreshold && this.#head > this.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return items;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }
}

/** The retry state of a call that needs more than one attempt. */
export interface RetryState {
  /** Attempts that failed. */
  attempts: number;
  /** The memory to request, or null to use `MapRules.memoryBytes`. */
  memoryBytes: number | null;
  /** Attempts whose outcome is unknown because their task was lost. */
  forgotten: number;
  /**
   * The job size that the call needs. `grown` counts the attempts that led to a larger job or were crowded
   * out, which do not use up retries.
   */
  size?: JobSize;
  grown: number;
  crowdedOut?: number;
}

export const newRetryState = (): RetryState => ({
  attempts: 0,
  memoryBytes: null,
  forgotten: 0,
  grown: 0,
});

export class MapState {
  readonly rules: MapRules;
  /** The number of calls to run, or Infinity if it is unknown. */
  readonly total: number;
  /** The number of those calls that the input source has delivered. */
  arrived = 0;
  sourceEnded = false;
  /** The number of calls requested from the source but not yet delivered. */
  pulled = 0;
  /** Calls that can be sent, in order. */
  readonly waiting = new Queue<number>();
  /** Calls that each need their own task. They are sent before the calls in `waiting`. */
  readonly neverBatch = new Queue<number>();
  /** Calls that tasks returned without starting them. They are spread over all slots, ahead of `waiting`. */
  readonly returned = new Queue<number>();
  /** Calls that are waiting for a retry, soonest first. */
  delayed: { readonly index: number; readonly atMs: number }[] = [];
  readonly retries = new Map<number, RetryState>();
  /** The sizes of open calls with large arguments. `heldBytes` is the sum of their `newBytes`. */
  readonly sizes = new Map<number, CallSize>();
  heldBytes = 0;
  readonly tasks = new Map<TaskId, OpenTask>();
  /** The sum of `copiedBytes` over `tasks`. */
  copiedBytes = 0;
  lastTaskId: TaskId = 0;
  /** The number of calls in `tasks`. */
  sent = 0;
  /** Outcomes that the user has not taken yet. */
  unconsumed = 0;
  slots: number = mapCoreLimits.slots;
  /**
   * Set once a call has been crowded out. `tasks` limits the tasks in flight. It rises when `patience` times as many
   * have ended, which `fitted` counts.
   */
  crowding: { tasks: number; patience: number; fitted: number } | undefined;
  /** Set while no tasks are sent; see `withdrawing.ts`. */
  withdrawing: { readonly untilMs: number; readonly indexes: number[] } | undefined;
  bytesPerCall = 0;
  /** The last few durations, in no order. */
  readonly durations: number[] = [];
  /** The number of attempts that workers have reported as finished. */
  finishedAttempts = 0;
  /** When the pilot phase times out, or null if it has not started. */
  pilotUntilMs: number | null = null;
  /** When to next report the remaining work to the scheduler, or null if no report is scheduled. */
  reportAtMs: number | null = null;
  end: MapEnd | null = null;

  constructor(rules: MapRules, total = Number.POSITIVE_INFINITY) {
    this.total = total;
    this.rules = rules;
  }
}

/** Counts the calls that have been read from the source and have no outcome yet. */
export const countOpenCalls = ({
  waiting,
  neverBatch,
  returned,
  delayed,
  sent,
}: MapState): number =>
  waiting.length + neverBatch.length + returned.length + delayed.length + sent;

export interface Turn {
  readonly state: MapState;
  readonly nowMs: number;
  readonly out: MapOutbox;
}

/** Checks the invariants of the state, and throws an error that describes the first violation. */
export function validate(state: MapState): void {
  const sentIndexes = [...state.tasks.values()].flatMap(({ indexes }) => indexes);
  const copiedBytes = [...state.tasks.values()].reduce((sum, task) => sum + task.copiedBytes, 0);
  const heldBytes = [...state.sizes.values()].reduce((sum, size) => sum + size.newBytes, 0);
  check(copiedBytes === state.copiedBytes && heldBytes === state.heldBytes, "bytes are miscounted");
  check(
    sentIndexes.length === state.sent,
    `${state.sent} calls are counted as sent, not ${sentIndexes.length}`,
  );
  const openCount = countOpenCalls(state);
  const seen = new Set([...sentIndexes, ...state.delayed.map(({ index }) => index)]);
  check(seen.size === sentIndexes.length + state.delayed.length, "a call is in two places");
  check(Math.max(state.retries.size, state.sizes.size) <= openCount, "an ended call is remembered");
  check(state.pulled >= 0, "more calls came than were pulled");
  check(state.unconsumed >= 0, "more outcomes were taken than there are");
  const isSorted = state.delayed.every(({ atMs }, i) => (state.delayed[i - 1]?.atMs ?? 0) <= atMs);
  check(isSorted, "the delayed calls are out of order");
  if (state.end !== null) check(openCount === 0, `it ended with ${openCount} calls open`);
}

function check(condition: boolean, problem: string): void {
  if (!condition) throw new Error(`the state of a map is inconsistent: ${problem}`);
}
