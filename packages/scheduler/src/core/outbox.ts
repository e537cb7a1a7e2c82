// What the scheduler wants done, filled by `step` and emptied by the shell. Order within one
// link is the order of facts; between links there is none. A broadcast is the same object in the
// array of each link, so the shell may encode it once.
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
  /** Workers of these links are silent: can their machines be reached? Else `worker-unreachable`. */
  probes: { link: Link; address: WorkerAddress }[] = [];
  /** Close these links after their messages are sent. */
  close: { link: Link; reason: string }[] = [];
  log: LogEntry[] = [];
  /** What watchers are told. */
  progress: { watchId: number; report: object }[] = [];
  /** Answered by `materialized` or `shuffle-planned`, or by `question-failed`. */
  questions: QuestionOrder[] = [];
  /** Questions whose answers nobody wants any more. */
  abandoned: number[] = [];
  /** Which dask has the process beside the scheduler? Answered by `helper-answered`. */
  asksHelper = false;
  /** Call `step` again no later than this; Infinity: only when something happens. */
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

/** Milliseconds for all messages of one step to one peer; 0: they leave now. */
export function mayWaitMs(messages: readonly OutMessage[]): number {
  let ms: number = coreLimits.tellReceivedMs;
  for (const { op } of messages) {
    if (op === "free-keys") ms = coreLimits.tellFreedMs;
    else if (op !== "graph-received") return 0;
  }
  return ms;
}

export type OutMessage = SchedulerToWorker | SchedulerToClient;

/** Answer to a parked or direct request; `error` becomes dask's uncaught-error reply. */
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

/** An rpc that the core wants made; answered by `call-done` or `call-failed`. */
export interface Call {
  callId: number;
  address: string;
  request: { op: string; [field: string]: unknown };
  timeoutMs: number;
}

/** What became of a call; `answered`: the peer answered that it cannot. */
export type CallAnswer = { reply: unknown } | CallFailure;

export interface CallFailure {
  failure: string;
  answered: boolean;
}

/** Something that Python is to do, at one worker or (null) in the process beside the scheduler. */
export interface QuestionOrder {
  readonly questionId: number;
  readonly at: WorkerAddress | null;
  readonly task: QuestionTask;
  /** Large buffers of a graph go along; else they stay here. */
  readonly isWhole: boolean;
}

/** What is to be done: the graph of a client, whose dask is `dask`, or the layout of a shuffle. */
export type QuestionTask =
  | {
      readonly type: "unfold";
      readonly client: ClientId;
      readonly message: UpdateGraph;
      /** Small graphs that wait behind it, and may be unfolded at the same time. */
      readonly behind: readonly UpdateGraph[];
      /** Release of dask that the client runs; null: it did not say. */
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
  /** What people call that worker. */
  workerName?: string;
  /** Those that it was about, the oldest first; a few. */
  tasks?: readonly TaskKey[];
  client?: string;
}
