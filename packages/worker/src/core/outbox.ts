// Everything a worker wants done, as plain data. `exec` and `store` are ordered lists: the shell
// does them first to last, and `store` before `exec`. Emptied by the shell after every step.
// Corresponds to the instructions of dask's worker state machine.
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
/** What to run: our own form, or a payload of a Python client. */
export type RunSpec = NativeRunSpec | Serialized | Pickled;

/** Tasks of one slot run in the order given, one at a time. */
export interface ExecuteInstruction {
  type: "execute";
  executionId: ExecutionId;
  slot: SlotNumber;
  key: TaskKey;
  runSpec: RunSpec;
  /** Keys of the inputs; all are in the store's memory when this is read. */
  dependencies: readonly TaskKey[];
  /** `process`: in the slot's child process instead of its thread. */
  executor: ExecutorKind;
  /** Alone in a child process: it was on a worker that died. */
  isolate: boolean;
  /** How much of the resource `GPU` it has taken. */
  gpus?: number | undefined;
}

export type ExecInstruction =
  | { type: "learn"; template: string; name: string; body: Serialized }
  | { type: "forget"; template: string }
  | ExecuteInstruction
  /** AbortSignal, a grace, then kill; `executed` follows whatever happens. */
  | { type: "cancel"; executionId: ExecutionId }
  /** Give it back unless it started: `executed` with `returned`, or `claimed`. */
  | { type: "retract"; executionId: ExecutionId };

/** Where a value that enters the store waits: an execution, a fetch, or an `update_data` request. */
export type ValueSource = "execution" | "fetch" | "request";

export type StoreInstruction =
  | { type: "keep"; key: TaskKey; source: ValueSource; id: ExecutionId | FetchId | RequestId }
  /** Forget the value, in memory and on disk, whatever is under way. */
  | { type: "drop"; key: TaskKey }
  | { type: "spill"; key: TaskKey }
  /** The file stays, and with it the value until it is dropped. */
  | { type: "load"; key: TaskKey }
  /** Forget the copy in memory of a value that is in a file too. */
  | { type: "unload"; key: TaskKey }
  /** Answer `get_data` with these keys; a key asked for but absent is not among them. */
  | { type: "serve"; requestId: RequestId; keys: readonly TaskKey[] };

/** Ask a peer for values with `get_data`; `fetched` follows. */
export interface FetchInstruction {
  fetchId: FetchId;
  peer: WorkerAddress;
  keys: readonly TaskKey[];
  /** Expected size, bytes. */
  nbytes: number;
}

export interface Reply {
  requestId: RequestId;
  /** A wire value. */
  reply: unknown;
}

export interface LogEntry {
  level: "debug" | "info" | "warn" | "error";
  message: string;
  fields?: Readonly<Record<string, unknown>>;
}

/** Adds a line to the log of one step, of a worker's core or a nanny's. */
export function log(
  { out }: { readonly out: { readonly log: LogEntry[] } },
  level: LogEntry["level"],
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  out.log.push({ level, message, fields });
}

/** Why the worker is done. */
export interface Left {
  /** `asked` by the scheduler, an rpc or a signal; the others mean the scheduler is lost. */
  reason: "asked" | "unreachable" | "missing";
  /** 0 when asked, which the nanny takes as deliberate. */
  exitCode: number;
  message: string;
  /** It was asked by a scheduler that ends itself. */
  schedulerEnded?: true;
}

/** One for each step. */
export class Outbox {
  toScheduler: WorkerToScheduler[] = [];
  /** So long may these wait for others to go along with them; 0: they leave now. */
  mayWaitMs = 0;
  store: StoreInstruction[] = [];
  exec: ExecInstruction[] = [];
  fetch: FetchInstruction[] = [];
  replies: Reply[] = [];
  /** The heartbeat rpc to the scheduler; answered by `heartbeat-answered`. */
  calls: Extract<SchedulerRequest, { op: "heartbeat_worker" }>[] = [];
  /** Close the link and register anew, with `registration(state)` from the view. */
  reconnect = false;
  /** Free memory that nobody uses: real memory is above what may be stored. */
  collectGarbage = false;
  /** Why only a new process helps. It ends without a goodbye, so that the tasks that run are suspected. */
  stuck: string | null = null;
  log: LogEntry[] = [];
  /** Call `step` again no later than this, milliseconds of the same clock; null: no need. */
  wakeAtMs: number | null = null;
  /** Once set, send what is in `toScheduler` and end the process. */
  left: Left | null = null;
}

export const newOutbox = (): Outbox => new Outbox();
