// The state of one map while it runs, all that can change it, and all that a step may want done.
// Plain data: nothing is kept of a call that has ended, and what a payload is, nobody here knows.
import type { Death } from "@acme/protocol";
import { mapCoreLimits } from "./limits.js";

/** Number of one task; a task makes one call or several. */
export type TaskId = number;

/** How one call ended where it ran. */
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

/** What the job of a call asks for after the call was killed; what is missing is as for the other calls. */
export interface JobSize {
  readonly memoryBytes?: number;
  readonly walltimeS?: number;
}

/** Why a call, or a task as a whole, gave no result. */
export interface Fault {
  /** Of the error; null if it has none. */
  readonly code: string | null;
  /** How the process ended that ran it; null: it did not. */
  readonly death: Death | null;
  /** Of the worker where that was, and of the largest that there is; null: not asked for. */
  readonly memory: { readonly workerBytes: number; readonly largestBytes: number } | null;
  /** It was killed at a limit, and may run again in such a job. */
  readonly larger?: JobSize | undefined;
  readonly payload: unknown;
}

/** A large argument, or a large part of one. Calls that get the same value have the same object. */
export interface LargeValue {
  readonly bytes: number;
  /** Those of them in buffers, which tasks can share; the rest is written anew for each task. */
  readonly bufferBytes: number;
}

/** Of a call with large values of its own. */
export interface CallSize {
  readonly values: readonly LargeValue[];
  /** Of those that no earlier call had. */
  readonly newBytes: number;
}

/** A task that was sent. */
export interface OpenTask {
  readonly indexes: readonly number[];
  /** Of the large values that were written for it. */
  readonly copiedBytes: number;
}

export interface KnownEnd {
  readonly index: number;
  readonly payload: unknown;
  /** Default: `done`. */
  readonly status?: "failed";
}

export type MapEvent =
  /** The source gave these calls, as many as were pulled or fewer. */
  | {
      type: "arrived";
      indexes: readonly number[];
      pulled: number;
      sizes?: readonly (readonly [index: number, CallSize])[];
      /** Those of them that an earlier coordinator has sent to larger jobs, after so many attempts. */
      grown?: readonly { index: number; attempts: number; size: JobSize }[];
    }
  /** Among them are some that have ended in an earlier run. */
  | { type: "known"; ends: readonly KnownEnd[]; pulled: number }
  /** The source has no more. */
  | { type: "source-ended" }
  /** Slots of the cluster, as far as is known. */
  | { type: "slots"; count: number }
  /** How large the arguments of a call are, by those that were packed last. */
  | { type: "packed"; bytesPerCall: number }
  /** A task came back; it says how its calls ended, or the first of them if it hands the rest back. */
  | { type: "task-ended"; taskId: TaskId; ends: readonly CallEnd[] }
  /** A task gave nothing at all: its worker died of it, its value is lost. */
  | { type: "task-failed"; taskId: TaskId; fault: Fault }
  /** The scheduler was started anew and does not know the task: no fault of its calls. */
  | { type: "task-forgotten"; taskId: TaskId; fault: Fault }
  /** A call that has been started again since was killed at a limit; if it began a batch, that is split. */
  | { type: "killed"; index: number; size: JobSize | undefined; fault: Fault }
  /** The user took that many outcomes. */
  | { type: "taken"; count: number }
  /** Nobody wants the rest. */
  | { type: "cancel" };

/** Calls that one task is to make, one after the other. */
export interface CallBatch {
  readonly taskId: TaskId;
  readonly indexes: readonly number[];
  /** Which attempt this is, counted from 1. Calls that are tried again go alone. */
  readonly attempt: number;
  /** Only for workers with that much memory; null: as the user said. */
  readonly memoryBytes: number | null;
  /** Only for larger jobs than the others. */
  readonly size?: JobSize;
}

/** The last word on a call; `payload` is that of its result, or of its last fault. */
export interface Outcome {
  readonly index: number;
  readonly status: "done" | "failed";
  /** Attempts of this run; 0: the result is that of an earlier one. */
  readonly attempts: number;
  readonly payload: unknown;
}

/** A call failed and is tried again. */
export interface Retry {
  readonly index: number;
  /** The attempt that failed, counted from 1. */
  readonly attempt: number;
  readonly afterMs: number;
  readonly payload: unknown;
  readonly larger?: JobSize;
}

/** `complete`: every call has ended. `failed`: ended by a failure. */
export type MapEnd = "complete" | "failed" | "cancelled";

/** What is left of a map, sent or not, for a cluster that grows with its work. */
export interface RemainingTasks {
  /** Counted in tasks of the size of those under way; 0: nothing is held back. */
  readonly tasks: number;
  /** How many the map could keep busy. */
  readonly slots: number;
}

export const noneHeldBack: RemainingTasks = Object.freeze({ tasks: 0, slots: 0 });

/** What a step wants done, in this order. */
export class MapOutbox {
  cancel: TaskId[] = [];
  send: CallBatch[] = [];
  remaining: RemainingTasks | null = null;
  retries: Retry[] = [];
  outcomes: Outcome[] = [];
  /** Calls to be taken from the source and told with `arrived`. */
  pull = 0;
  /** Told once; nothing follows it. */
  end: MapEnd | null = null;
  /** Call `step` again no later than this; null: never. */
  wakeAtMs: number | null = null;
}

export interface MapRules {
  readonly onError: "throw" | "continue" | "fail-fast";
  /** Calls on their way at a time, results that nobody took yet included; null: by the cluster and their size. */
  readonly maxInFlight: number | null;
  /** Tasks at a time at most, each of which makes its calls one after the other; null: by the cluster. */
  readonly parallelism: number | null;
  readonly retries: RetryRules;
  /** One call per task, however small they are. */
  readonly alone?: boolean;
  /** Memory that tasks ask of a worker at first; null: none. */
  readonly memoryBytes: number | null;
}

export interface RetryRules {
  /** Attempts after the first. */
  readonly max: number;
  readonly backoffMs: number;
  readonly backoffMaxMs: number;
  readonly backoffFactor: number;
  /** How much more memory an attempt gets than the one that died for want of it. */
  readonly memoryFactor: number;
}

/** The function gives the same again, and it is wrong again. */
const finalCodes: ReadonlySet<string> = new Set(["RESULT_SHAPE", "RESULT_VALUE"]);

/** Whether another attempt can end in another way. */
export const mayEndOtherwise = (code: string | null): boolean =>
  code === null || !finalCodes.has(code);

/**
 * Whether memory may have been what was missing: where a nanny or an executor says so, but also
 * where the system ends processes, or a batch system a whole worker, without a word.
 */
export const mayLackMemory = (death: Death | null): boolean =>
  death === "memory" || death === "killed" || death === "gone";

/** How long the next attempt has to wait after the one of this number, counted from 1. */
export function backoffAfter(attempt: number, rules: RetryRules): number {
  return Math.min(rules.backoffMaxMs, rules.backoffMs * rules.backoffFactor ** (attempt - 1));
}

/** Entries that are gone are cut off when there are this many, and more than those left. */
const slack = 1_024;

export class Queue<T> {
  #items: T[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  push(items: readonly T[]): void {
    for (const item of items) this.#items.push(item);
  }

  /** The one that so many are ahead of. */
  at(place: number): T | undefined {
    return this.#items[this.#head + place];
  }

  /** The first `count`, or as many as there are. */
  take(count: number): T[] {
    const taken = this.#items.slice(this.#head, this.#head + count);
    this.#head += taken.length;
    if (this.#head > slack && this.#head > this.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return taken;
  }

  clear(): void {
    this.#items = [];
    this.#head = 0;
  }
}

/** What is remembered of a call that did not end at its first attempt. */
export interface Tried {
  /** Attempts that failed. */
  attempts: number;
  /** Memory to ask for; null: as the rules say. */
  memoryBytes: number | null;
  /** Attempts of which nobody knows how they ended. */
  forgotten: number;
  /** Of its job, and the failed attempts that led to a larger one, which do not count as retries. */
  size?: JobSize;
  grown: number;
}

export const newTried = (): Tried => ({ attempts: 0, memoryBytes: null, forgotten: 0, grown: 0 });

export class MapState {
  readonly rules: MapRules;
  /** Calls that are to be made; Infinity: as many as come. */
  readonly total: number;
  /** Those of them that have come. */
  arrived = 0;
  sourceEnded = false;
  /** Calls asked of the source that have not come yet. */
  pulled = 0;
  /** Calls that can be sent, in order. */
  readonly waiting = new Queue<number>();
  /** Calls that are sent before those, each alone. */
  readonly alone = new Queue<number>();
  /** Calls that tasks did not get to. They too go before those that wait, spread over all slots. */
  readonly handedBack = new Queue<number>();
  /** Calls between two attempts, soonest first. */
  delayed: { readonly index: number; readonly atMs: number }[] = [];
  readonly tried = new Map<number, Tried>();
  /** Of the open calls that are large, and the sum of their `newBytes`. */
  readonly sizes = new Map<number, CallSize>();
  heldBytes = 0;
  readonly tasks = new Map<TaskId, OpenTask>();
  /** Of all `tasks`. */
  copiedBytes = 0;
  lastTaskId: TaskId = 0;
  /** Calls in `tasks`. */
  sent = 0;
  /** Outcomes that the user has not taken yet. */
  untaken = 0;
  slots: number = mapCoreLimits.slots;
  bytesPerCall = 0;
  /** The last few durations, in no order. */
  readonly durations: number[] = [];
  /** Calls that were made, each attempt by itself. */
  ends = 0;
  /** When the pilot is given up; null: it has not begun. */
  pilotUntilMs: number | null = null;
  /** When to tell next what remains; null: nothing is held back. */
  tellAtMs: number | null = null;
  end: MapEnd | null = null;

  constructor(rules: MapRules, total = Number.POSITIVE_INFINITY) {
    this.total = total;
    this.rules = rules;
  }
}

/** Calls that have come and not ended. */
export const openCalls = ({ waiting, alone, handedBack, delayed, sent }: MapState): number =>
  waiting.length + alone.length + handedBack.length + delayed.length + sent;

export interface Turn {
  readonly state: MapState;
  readonly nowMs: number;
  readonly out: MapOutbox;
}

/** @throws Error that names the first contradiction */
export function validate(state: MapState): void {
  const sent = [...state.tasks.values()].flatMap(({ indexes }) => indexes);
  const copiedBytes = [...state.tasks.values()].reduce((sum, task) => sum + task.copiedBytes, 0);
  const heldBytes = [...state.sizes.values()].reduce((sum, size) => sum + size.newBytes, 0);
  check(copiedBytes === state.copiedBytes && heldBytes === state.heldBytes, "bytes are miscounted");
  check(sent.length === state.sent, `${state.sent} calls are counted as sent, not ${sent.length}`);
  const open = openCalls(state);
  const seen = new Set([...sent, ...state.delayed.map(({ index }) => index)]);
  check(seen.size === sent.length + state.delayed.length, "a call is in two places");
  check(Math.max(state.tried.size, state.sizes.size) <= open, "an ended call is remembered");
  check(state.pulled >= 0, "more calls came than were pulled");
  check(state.untaken >= 0, "more outcomes were taken than there are");
  const isSorted = state.delayed.every(({ atMs }, i) => (state.delayed[i - 1]?.atMs ?? 0) <= atMs);
  check(isSorted, "the delayed calls are out of order");
  if (state.end !== null) check(open === 0, `it ended with ${open} calls open`);
}

function check(isTrue: boolean, problem: string): void {
  if (!isTrue) throw new Error(`the state of a map contradicts itself: ${problem}`);
}
