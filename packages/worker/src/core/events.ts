// The events that change a worker's state. They are the input of the core (the worker's state machine), and
// come from the shell (its I/O code), the executors (threads and processes that run tasks) and the value
// store. The core tracks only the sizes of stored values. Corresponds to the stimuli of Dask's worker state
// machine.
import type {
  Death,
  Pickled,
  SchedulerToWorker,
  Serialized,
  TaskKey,
  WorkerRequest,
} from "@acme/protocol";

/** The sequence number of a scheduler connection. Messages from an older connection are dropped. */
export type Link = number;
/** Identifies one assignment of a task to an executor. Never reused. */
export type ExecutionId = number;
/** Identifies a `get_data` request sent to a peer. */
export type FetchId = number;
/** Identifies a request received from a peer. Assigned by the shell. */
export type RequestId = number;
/** The index of an execution slot, from 0 to nthreads - 1. */
export type SlotNumber = number;

/** A serialized value or error, which the core never decodes. */
export type OpaqueBytes = Uint8Array | Serialized | Pickled;

/** A time interval, in milliseconds since the epoch. */
export interface Span {
  readonly startMs: number;
  readonly stopMs: number;
}

/** The task succeeded. `Executors` holds its value under the execution id. */
export interface OkOutcome {
  type: "ok";
  nbytes: number;
  typename: string;
  /** Wall clock, milliseconds since the epoch. */
  startMs: number;
  stopMs: number;
  /** The value itself if it is small. Sent only to an acme scheduler. */
  inline?: Serialized | undefined;
}

/** The task threw, or its executor died. */
export interface FailedOutcome {
  /**
   * `died` means that the executor, or a helper process running the task, exited during this execution.
   * `only-python` means that the task needs a Python worker and was not run.
   */
  type: "error" | "died" | "only-python";
  /** The cause of death, for `died`. */
  death?: Death | undefined;
  exception: OpaqueBytes;
  traceback: OpaqueBytes | null;
  exceptionText: string;
  tracebackText: string;
  /** The function's arguments as shortened text. Undefined if the function was not called. */
  argumentsText?: string | undefined;
  startMs: number;
  stopMs: number;
}

/**
 * How an execution ended. Every execution ends exactly once.
 * - `returned`: the executor gave it back without starting it.
 * - `rescheduled`: the task asked to run elsewhere.
 * - `aborted`: a `cancel` instruction stopped it.
 */
export type Outcome =
  OkOutcome | FailedOutcome | { type: "returned" } | { type: "rescheduled" } | { type: "aborted" };

export type WorkerEvent =
  /** The worker has registered and may send messages. The core then reports its status. */
  | {
      type: "connected";
      link: Link;
      acme: boolean;
      heartbeatIntervalMs: number;
      /** The number of workers that the scheduler has. */
      workers?: number | undefined;
    }
  | { type: "disconnected"; link: Link; reason: string }
  | { type: "scheduler-messages"; link: Link; messages: readonly SchedulerToWorker[] }
  /** The reply to a heartbeat. `failed` means no reply; a broken connection is reported separately. */
  | {
      type: "heartbeat-answered";
      status: "OK" | "missing" | "failed";
      heartbeatIntervalMs?: number | undefined;
      workers?: number | undefined;
    }
  /** An execution ended. Unless the same step keeps its result, the shell must drop the result. */
  | { type: "executed"; executionId: ExecutionId; outcome: Outcome }
  /** A `retract` came after the execution had started. Its outcome follows when it ends. */
  | { type: "claimed"; executionId: ExecutionId }
  /**
   * The task left its slot and keeps running. Executions queued behind it are `returned` first, and
   * `executor-ready` follows when the slot is usable again.
   */
  | { type: "seceded"; executionId: ExecutionId }
  /** A task has an event for the scheduler's log. It is dropped while there is no connection. */
  | { type: "logged"; topic: string; frames: readonly Uint8Array[] }
  /** The slot accepts executions. Sent at startup, and after `executor-lost` or `seceded`. */
  | { type: "executor-ready"; slot: SlotNumber }
  /** The slot is temporarily unusable. Each of its executions gets an `executed` event. */
  | { type: "executor-lost"; slot: SlotNumber }
  /** A fetch ended. `arrived` has the size of each received value, and omits keys that the peer no longer has. */
  | {
      type: "fetched";
      fetchId: FetchId;
      outcome: "ok" | "busy" | "failed";
      arrived: ReadonlyMap<TaskKey, number>;
      during?: Span;
    }
  /** A spilled value was read back, if `ok`. The store sends no events for a key after its `drop`. */
  | { type: "loaded"; key: TaskKey; ok: boolean; during?: Span }
  /** A spill ended. If `ok`, the value is only on disk, where it takes `bytes`. Otherwise it is still in memory. */
  | {
      type: "spilled";
      key: TaskKey;
      bytes: number;
      ok: boolean;
      problem?: string;
      during?: Span;
    }
  /** A `serve` ended, because the peer acknowledged it or disconnected. */
  | { type: "served"; requestId: RequestId }
  /** The resident memory of this process and its descendants, and their CPU use (100 per core). */
  | { type: "memory"; processBytes: number; childrenBytes?: number; cpuPercent?: number }
  /** Sent instead of `memory` while the process cannot open files. */
  | { type: "out-of-files" }
  /** A `get_data`, `update_data`, `gather`, `free_keys` or `terminate` request. Read-only requests use view.ts. */
  | { type: "request"; requestId: RequestId; request: WorkerRequest }
  /** The peer disconnected before its request was answered. */
  | { type: "request-gone"; requestId: RequestId }
  /** Hand over and exit within `graceMs`. With Infinity, running tasks may take as long as they need. */
  | { type: "leave"; graceMs: number; reason: string };
