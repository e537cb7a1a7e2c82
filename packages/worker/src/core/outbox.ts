// The instructions that one step of the worker's state machine (the core) produces for its I/O code (the
// shell). The shell executes `store` and then `exec`, each in order, and empties the outbox after every
// step. Corresponds to the instructions of Dask's worker state machine.
import type {
  NativeRunSpec,
  Pickled,
  SchedulerRequest,
  Serialized,
  TaskKey,
  WorkerAddress,
  WorkerToScheduler,
} from "@acme/protocol";
import type { ExecutionId, FetchId, RequestId, SlotNumber } from "./events.js";

export type ExecutorKind = "thread" | "process";
/** A task's specification, in acme's format or as a Python client's payload. */
export type RunSpec = NativeRunSpec | Serialized | Pickled;

/** Tasks of one slot run in the order given, one at a time. */
export interface ExecuteInstruction {
  type: "execute";
  executionId: ExecutionId;
  slot: SlotNumber;
  key: TaskKey;
  runSpec: RunSpec;
  /** The keys of the inputs, which are all in the store's memory at this point. */
  dependencies: readonly TaskKey[];
  /** With `process`, the task runs in the slot's child process instead of its thread. */
  executor: ExecutorKind;
  /** Whether to run the task alone in a child process, because it was on a worker that died. */
  isolate: boolean;
  /** The positions of the task's GPUs among the worker's, if it has asked for any. */
  gpus?: readonly number[] | undefined;
}

export type ExecInstruction =
  | { type: "learn"; template: string; name: string; body: Serialized }
  | { type: "forget"; template: string }
  | ExecuteInstruction
  /** Aborts the task's signal, and kills the executor after a grace period. `executed` always follows. */
  | { type: "cancel"; executionId: ExecutionId }
  /** Takes back an execution. Answered by `executed` with `returned`, or by `claimed` if it has started. */
  | { type: "retract"; executionId: ExecutionId };

/** The origin of a value that enters the store: an execution, a fetch, or an `update_data` request. */
export type ValueSource = "execution" | "fetch" | "request";

export type StoreInstruction =
  | { type: "keep"; key: TaskKey; source: ValueSource; id: ExecutionId | FetchId | RequestId }
  /** Deletes the value from memory and disk, even during a spill or load. */
  | { type: "drop"; key: TaskKey }
  | { type: "spill"; key: TaskKey }
  /** Reads a spilled value into memory. Its file is kept until the value is dropped. */
  | { type: "load"; key: TaskKey }
  /** Frees the in-memory copy of a value that is also on disk. */
  | { type: "unload"; key: TaskKey }
  /** Answers `get_data` with these keys, which omit any requested keys that are not here. */
  | { type: "serve"; requestId: RequestId; keys: readonly TaskKey[] };

/** Ask a peer for values with `get_data`; `fetched` follows. */
export interface FetchInstruction {
  fetchId: FetchId;
  peer: WorkerAddress;
  keys: readonly TaskKey[];
  /** The expected size in bytes. */
  nbytes: number;
}

export interface Reply {
  requestId: RequestId;
  /** The reply's content, as it is sent to the peer. */
  reply: unknown;
}

export interface LogEntry {
  level: "debug" | "info" | "warn" | "error";
  message: string;
  fields?: Readonly<Record<string, unknown>>;
}

/** Adds a log entry to the outbox of a worker or nanny core. */
export function log(
  { out }: { readonly out: { readonly log: LogEntry[] } },
  level: LogEntry["level"],
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  out.log.push({ level, message, fields });
}

/** Why the worker has shut down. */
export interface Shutdown {
  /** `asked` means a request by the scheduler, an RPC or a signal. The other reasons mean a lost scheduler. */
  reason: "asked" | "unreachable" | "missing";
  /** 0 for a requested shutdown, which tells the nanny that the exit was deliberate. */
  exitCode: number;
  message: string;
  /** Set if the scheduler itself is shutting down. */
  schedulerEnded?: true;
}

/** The output of one step. */
export class Outbox {
  toScheduler: WorkerToScheduler[] = [];
  /** How long the shell may delay `toScheduler` for batching. 0 means send now. */
  mayWaitMs = 0;
  store: StoreInstruction[] = [];
  exec: ExecInstruction[] = [];
  fetch: FetchInstruction[] = [];
  replies: Reply[] = [];
  /** The heartbeat rpc to the scheduler; answered by `heartbeat-answered`. */
  calls: Extract<SchedulerRequest, { op: "heartbeat_worker" }>[] = [];
  /** Close the link and register anew, with `registration(state)` from the view. */
  reconnect = false;
  /** Requests a garbage collection, because process memory is above the spill threshold. */
  collectGarbage = false;
  /**
   * If set, why the process must restart. It exits as if it had crashed, so its running tasks count as
   * suspicious.
   */
  stuck: string | null = null;
  log: LogEntry[] = [];
  /** The time by which `step` must be called again, or null if no timer is needed. */
  wakeAtMs: number | null = null;
  /** Once set, send what is in `toScheduler` and end the process. */
  shutdown: Shutdown | null = null;
}

export const newOutbox = (): Outbox => new Outbox();
