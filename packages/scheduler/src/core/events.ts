// What can happen to the scheduler, as one closed union, with the data that it brings. Every change of
// state arrives as one of these; the shell makes them, the core never asks. Nothing here knows sockets: a
// connection is a number (`Link`), and messages of a link that is no longer current are dropped.

import type {
  ClientId,
  ClientToScheduler,
  ExtensionRequest,
  PlacedShuffle,
  ProgressWish,
  SchedulerRequest,
  TaskKey,
  UnfoldedGraph,
  UnplacedShuffle,
  WorkerAddress,
  WorkerToScheduler,
} from "@acme/protocol";

/** Number of one connection; workers and clients share the numbering, numbers are not reused. */
export type Link = number;

/** Number of one rpc that waits for its reply; the shell counts. */
export type RequestId = number;

export type SchedulerEvent = EngineEvent | FeatureEvent;

type EngineEvent =
  | {
      type: "worker-registered";
      requestId: RequestId;
      link: Link;
      registration: WorkerRegistration;
    }
  | { type: "worker-messages"; link: Link; messages: readonly WorkerToScheduler[] }
  | { type: "worker-gone"; link: Link; reason: string }
  /** Nobody answers where a silent worker is. */
  | { type: "worker-unreachable"; link: Link; reason: string }
  | {
      type: "client-registered";
      requestId: RequestId;
      link: Link;
      client: ClientId;
      /** Version of our additions that the client speaks; 0 or absent for a Python client. */
      acme?: number | undefined;
      /** What it runs, in dask's shape. */
      versions?: unknown;
    }
  | { type: "client-messages"; link: Link; messages: readonly ClientToScheduler[] }
  | { type: "client-gone"; link: Link; reason: string }
  | { type: "request"; requestId: RequestId; link: Link; request: CoreRequest }
  /** A gather found replicas gone. */
  | { type: "missing-data"; address: WorkerAddress; keys: readonly TaskKey[] }
  | { type: "link-backlog"; link: Link; bytes: number };

/** What the engine leaves to its features. */
export type FeatureEvent =
  | { type: "request-gone"; requestId: RequestId }
  /** Who asked waits no longer, but reads the answer. */
  | { type: "request-withdrawn"; requestId: RequestId }
  | {
      type: "scatter-requested";
      requestId: RequestId;
      client: ClientId;
      sizes: ReadonlyMap<TaskKey, number>;
      /** Addresses, names or hosts; absent: any. */
      workers?: readonly string[] | undefined;
      /** true: every eligible worker; a number: that many copies. */
      broadcast?: boolean | number | undefined;
      timeoutMs?: number | undefined;
    }
  | { type: "transferred"; transferId: number; worker: WorkerAddress; ok: boolean }
  | { type: "call-done"; callId: number; reply: unknown }
  /** `answered`: the peer was reached, and its answer is an error. */
  | { type: "call-failed"; callId: number; message: string; answered?: boolean }
  /** Somebody wants to be told how far something is, until `unwatched`. */
  | { type: "watched"; watchId: number; wish: WatchWish }
  | { type: "unwatched"; watchId: number }
  /** Answers to questions: a graph as its tasks or why it has none, and the layout of a shuffle. */
  | { type: "materialized"; questionId: number; graph: Unfolded; behind?: readonly Unfolded[] }
  | { type: "shuffle-planned"; questionId: number; layout: PlacedShuffle | { error: string } }
  /** Whoever was asked could not do it; somebody else may. */
  | { type: "question-failed"; questionId: number; message: string }
  /** Python looked into buffers that had stayed here. */
  | { type: "question-lacks"; questionId: number }
  /** Time that the scheduler has spent in its steps so far. */
  | { type: "measured"; busyMs: number }
  /** Which dask the process beside the scheduler has, or why it is not there. */
  | { type: "helper-answered"; dask: string | null; problem: string | null };

export type WorkerRegistration = Extract<SchedulerRequest, { op: "register-worker" }>;

/** The requests that change state or wait. All others are reads (`view.ts`) or move bytes. */
export type CoreRequest = ExtensionRequest | StateRequest;

type StateRequest = Extract<
  SchedulerRequest,
  {
    op:
      | "heartbeat_worker"
      | "retire_workers"
      | "restart"
      | "restart_workers"
      | "retry"
      | "unregister"
      | "update_data"
      | "place_data"
      | "add_keys"
      | "expect_workers"
      | "running_jobs"
      | "set_resources"
      | "set_restrictions"
      | "set_metadata"
      | "shuffle_get"
      | "shuffle_get_or_create"
      | "shuffle_restrict_task"
      | "shuffle_barrier"
      | "replicate"
      | "rebalance"
      | "amm_handler"
      | "register_worker_plugin"
      | "unregister_worker_plugin"
      | "register_nanny_plugin"
      | "unregister_nanny_plugin"
      | "get_task_stream_index"
      | "log_event"
      | "memory_sampler_start"
      | "memory_sampler_stop";
  }
>;

export type UpdateGraph = Extract<ClientToScheduler, { op: "update-graph" }> & {
  /** A graph of Python that could be read on its way in, or was unfolded with one before it. */
  unfolded?: Unfolded | undefined;
  /** It went along with another, and whoever was asked failed: perhaps of this one. */
  isSuspicious?: boolean;
  /** Something in it is beyond a limit, or no such thing: what to tell who wants its keys. */
  refused?: string;
};

export type Unfolded = UnfoldedGraph | UnfoldFailure;

export type Annotations = ReadonlyMap<string, unknown>;

/** Why a graph of Python could not be unfolded; an exception of Python's goes to the client as it is. */
export interface UnfoldFailure {
  error: string;
  exception?: Uint8Array | undefined;
  traceback?: Uint8Array | null | undefined;
}

/** Have a Python peer decide who gets which partition; a question, answered by `shuffle-planned`. */
export interface PlanShuffle extends UnplacedShuffle {
  planId: number;
}

/** What a watcher wants to be told. */
export interface WatchWish extends Omit<ProgressWish, "keys"> {
  readonly keys: readonly TaskKey[];
  readonly everyMs: number;
}
