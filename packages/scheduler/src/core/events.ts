// The events that the scheduler's "shell" (its I/O code) passes to its "core" (a state machine without
// I/O). They are the only way to change the state. The core sees a connection as a number (`Link`), and
// drops messages from links that are no longer current.

import type {
  ClientId,
  ClientToScheduler,
  ExtensionRequest,
  MaterializedGraph,
  PlacedShuffle,
  ProgressRequest,
  SchedulerRequest,
  TaskKey,
  UnplacedShuffle,
  WorkerAddress,
  WorkerToScheduler,
} from "@acme/protocol";

/** Identifies a connection. Workers and clients share one sequence, and numbers are never reused. */
export type Link = number;

/** Identifies an RPC request that awaits its reply. Assigned by the shell. */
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
  /** The machine of a worker that missed its heartbeats did not respond to a probe. */
  | { type: "worker-unreachable"; link: Link; reason: string }
  | {
      type: "client-registered";
      requestId: RequestId;
      link: Link;
      client: ClientId;
      /** The client's version of acme's protocol extensions. 0 or absent for a Python client. */
      acme?: number | undefined;
      /** The client's software versions, in Dask's format. */
      versions?: unknown;
    }
  | { type: "client-messages"; link: Link; messages: readonly ClientToScheduler[] }
  | { type: "client-gone"; link: Link; reason: string }
  | { type: "request"; requestId: RequestId; link: Link; request: CoreRequest }
  /** A gather could not fetch these keys from the worker. */
  | { type: "missing-data"; address: WorkerAddress; keys: readonly TaskKey[] }
  | { type: "link-backlog"; link: Link; bytes: number };

/** Events that are handled in features/ rather than in engine/. */
export type FeatureEvent =
  | { type: "request-gone"; requestId: RequestId }
  /** The caller has cancelled the request, but will still read its reply. */
  | { type: "request-withdrawn"; requestId: RequestId }
  | {
      type: "scatter-requested";
      requestId: RequestId;
      client: ClientId;
      sizes: ReadonlyMap<TaskKey, number>;
      /** Addresses, names or hosts. If absent, any worker is eligible. */
      workers?: readonly string[] | undefined;
      /** The number of copies, or true for one on every eligible worker. */
      broadcast?: boolean | number | undefined;
      timeoutMs?: number | undefined;
    }
  | { type: "transferred"; transferId: number; worker: WorkerAddress; ok: boolean }
  | { type: "call-done"; callId: number; reply: unknown }
  /** `answered` is true if the peer was reached and replied with an error. */
  | { type: "call-failed"; callId: number; message: string; answered?: boolean }
  /** A client has subscribed to progress reports, until `unwatched`. */
  | { type: "watched"; watchId: number; request: WatchRequest }
  | { type: "unwatched"; watchId: number }
  /** Replies from Python: a materialized graph or a shuffle layout, or the error that it raised. */
  | {
      type: "materialized";
      pythonRequestId: number;
      graph: Materialized;
      behind?: readonly Materialized[];
    }
  | { type: "shuffle-planned"; pythonRequestId: number; layout: PlacedShuffle | { error: string } }
  /** The chosen Python process could not answer. Another may be tried. */
  | { type: "python-request-failed"; pythonRequestId: number; message: string }
  /** Python needs the graph's large buffers, which were not sent with it. */
  | { type: "python-needs-buffers"; pythonRequestId: number }
  /** Time that the scheduler has spent in its steps so far. */
  | { type: "measured"; busyMs: number }
  /** The Python helper reported its Dask version, or could not be started. */
  | { type: "helper-answered"; dask: string | null; problem: string | null };

export type WorkerRegistration = Extract<SchedulerRequest, { op: "register-worker" }>;

/** Requests that change state or block. All others only read state (`view.ts`) or transfer data. */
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
  /** The materialized Dask graph, if it was decoded on arrival or batched with an earlier graph. */
  materialized?: Materialized | undefined;
  /** True if the graph was in a batch that failed, and may have been the cause. */
  isSuspicious?: boolean;
  /** The error to report for the graph's keys, if the message is malformed or exceeds a limit. */
  refused?: string;
};

export type Materialized = MaterializedGraph | MaterializeFailure;

export type Annotations = ReadonlyMap<string, unknown>;

/** Why a Dask graph could not be materialized. A Python exception reaches the client unchanged. */
export interface MaterializeFailure {
  error: string;
  exception?: Uint8Array | undefined;
  traceback?: Uint8Array | null | undefined;
  /** True if a process with other modules may succeed. */
  lacksCode?: boolean | undefined;
}

/** Asks a Python worker to assign a shuffle's partitions. The reply is a `shuffle-planned` event. */
export interface PlanShuffle extends UnplacedShuffle {
  planId: number;
}

/** The progress reports that a watcher has subscribed to. */
export interface WatchRequest extends Omit<ProgressRequest, "keys"> {
  readonly keys: readonly TaskKey[];
  readonly everyMs: number;
}
