// The output of the scheduler's state machine. `step` fills the outbox, and the I/O code (the "shell")
// carries it out. Messages are ordered within a link (a connection), but not across links. A broadcast uses
// the same object for each link, so the shell can encode it once.
import type {
  ClientId,
  PythonException,
  SchedulerToClient,
  SchedulerToWorker,
  TaskKey,
  WorkerAddress,
} from "@acme/protocol";
import { addTo } from "@acme/runtime/values";
import type { Link, PlanShuffle, RequestId, UpdateGraph } from "./events.js";
import { coreLimits } from "./limits.js";

export class Outbox {
  /**
   * Messages per link, in order. The reply to a registration is in `replies` and goes out before
   * anything here for that link.
   */
  links = new Map<Link, OutMessage[]>();
  replies: Reply[] = [];
  transfers: Transfer[] = [];
  calls: Call[] = [];
  /** Workers whose machines the shell should probe. It reports failures as `worker-unreachable`. */
  probes: { link: Link; address: WorkerAddress }[] = [];
  /** Close these links after their messages are sent. */
  close: { link: Link; reason: string }[] = [];
  log: LogEntry[] = [];
  /** Progress reports for watchers. */
  progress: { watchId: number; report: object }[] = [];
  /** Work for Python. The reply is `materialized`, `shuffle-planned` or `python-request-failed`. */
  pythonRequests: PythonRequestOrder[] = [];
  /** The ids of cancelled requests. */
  abandoned: number[] = [];
  /** True to request the Python helper's Dask version. The reply is `helper-answered`. */
  asksHelper = false;
  /** The latest time for the next `step`, or Infinity if it is only needed after an event. */
  wakeAtMs = Number.POSITIVE_INFINITY;
}

export const newOutbox = (): Outbox => new Outbox();

/** Empties an outbox for reuse; arrays that the shell still holds are not touched. */
export function clearOutbox(out: Outbox): void {
  Object.assign(out, newOutbox());
}

/** Appends one message for a link. */
export function send(out: Outbox, link: Link, message: OutMessage): void {
  addTo(out.links, link, message);
}

/** Returns how long a step's messages to one peer may be delayed for batching, or 0 to send now. */
export function allowedDelayMs(messages: readonly OutMessage[]): number {
  let ms: number = coreLimits.graphReceivedDelayMs;
  for (const { op } of messages) {
    if (op === "free-keys") ms = coreLimits.freeKeysDelayMs;
    else if (op !== "graph-received") return 0;
  }
  return ms;
}

export type OutMessage = SchedulerToWorker | SchedulerToClient;

/** The reply to a request. `error` becomes Dask's uncaught-error reply. */
export type Reply =
  | { requestId: RequestId; reply: unknown }
  | { requestId: RequestId; error: string; raises?: PythonException };

/** Send these scattered values, which the shell holds under `requestId`, to one worker. */
export interface Transfer {
  transferId: number;
  worker: WorkerAddress;
  keys: TaskKey[];
  requestId: RequestId;
}

/** An RPC for the shell to send. It reports the outcome as `call-done` or `call-failed`. */
export interface Call {
  callId: number;
  address: string;
  request: { op: string; [field: string]: unknown };
  timeoutMs: number;
}

/** The outcome of a call. In a failure, `answered` means that the peer replied with an error. */
export type CallAnswer = { reply: unknown } | CallFailure;

export interface CallFailure {
  failure: string;
  answered: boolean;
}

/** Work for Python, to run on the worker `at`, or in the helper process if that is null. */
export interface PythonRequestOrder {
  readonly pythonRequestId: number;
  readonly at: WorkerAddress | null;
  readonly task: PythonWork;
  /** True to send the graph's large buffers too. */
  readonly withBuffers: boolean;
}

/** The work to do: materialize a client's graph, or plan a shuffle's layout. */
export type PythonWork =
  | {
      readonly type: "materialize";
      readonly client: ClientId;
      readonly message: UpdateGraph;
      /** Small graphs queued after `message`, which may be materialized in the same request. */
      readonly batched: readonly UpdateGraph[];
      /** The client's Dask version, or null if unknown. */
      readonly dask: string | null;
    }
  | { readonly type: "lay-out"; readonly plan: PlanShuffle };

export interface LogEntry {
  level: "debug" | "info" | "warn" | "error";
  /** Stable name of what happened, kebab-case. */
  event: string;
  text: string;
  key?: TaskKey;
  worker?: string;
  /** The worker's display name. */
  workerName?: string;
  /** A few of the affected tasks, oldest first. */
  tasks?: readonly TaskKey[];
  client?: string;
}
