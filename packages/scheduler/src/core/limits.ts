// The limits and options of the scheduler's state machine. Scheduling constants are in policy/limits.ts,
// and limits on sockets, HTTP and gathers are in shell/limits.ts.
//
// A "step" handles one batch of events. A "template" is a function with its shared arguments, and a "slab"
// is a buffer with the run specs of many tasks. A Python request is work that is sent to Python: materializing
// a graph or planning a shuffle.
const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const coreLimits = Object.freeze({
  /** The time without a heartbeat after which a worker's machine is probed. */
  probeAfterMs: 6_000,
  /** The missed heartbeats before a probe, if they take longer than `probeAfterMs`. */
  probeAfterHeartbeats: 4,
  /** Probes per batch. Each needs a socket. */
  probesAtOnce: 500,
  /** The delay between batches of probes. */
  probePauseMs: 3_000,
  /** The share of a worker's memory limit that cached templates may use. */
  templatesShare: 0.1,
  /** The memory limit assumed for `templatesShare` if a worker has none. */
  unlimitedWorkerBytes: 4_096 * MiB,
  /** The user priority of postponed tasks, which is lower than any that users set. */
  postponedPriority: Number.MIN_SAFE_INTEGER,
  /** How long `graph-received` and `free-keys` may be delayed, to be batched with other messages. */
  graphReceivedDelayMs: 100,
  freeKeysDelayMs: 5,
  /** The cap on reported task durations, which keeps sums exact and finite despite faulty clocks. */
  longestDurationMs: 24 * 3_600_000,
  /** The time within which an adaptive cluster should finish its current work. */
  adaptiveTargetMs: 5_000,
  /** How long a client's report of remaining tasks is valid, and how many reports are kept. */
  remainingMs: 5_000,
  remainingNames: 10_000,
  /** The share of worker memory in use above which an adaptive cluster grows. */
  adaptiveMemoryShare: 0.6,
  /** A run is shown as overdue when it takes longer than this many times the average. */
  overdueFactor: 2,
  /** How long a reconnected worker's running tasks are kept for a client to request them. */
  formerRunsMs: 60_000,
  /** After one worker of a batch job reconnects, the others have this long to report the tasks they still run. */
  reservedTasksMs: 10_000,
  /** How long after startup the results recovered from an earlier scheduler are kept. */
  recoveredValuesMs: 60_000,
  /** How long clients wait for an earlier scheduler's workers, after its first peer reconnects. */
  settleMs: 3_000,
  /** The replicas of each input that are listed in `compute-task`. */
  listedReplicas: 4,
  /** Templates cached per worker. */
  templatesPerWorker: 256,
  /** A client link with more unsent bytes than this gets no inline results. */
  inlineBacklogBytes: 8 * MiB,
  /** Transitions remembered. */
  storyLength: 20_000,
  /** The delay before warning a client that no worker runs its task's language. */
  noWorkerWarningMs: 5_000,
  /** Tasks examined to find the clients that get that warning. */
  noWorkerWarningTasks: 1_000,
  /** Cluster managers whose `expect_workers` reports are kept. */
  expectingClusters: 1_000,
  /** Events remembered per topic. */
  eventsPerTopic: 1_000,
  /** Log lines kept in memory, and log lines included in a status. */
  maxNotices: 1_000,
  notices: 50,
  /** Functions and workers that one status lists. */
  statusFunctions: 50,
  statusWorkers: 200,
  /** Characters of one line of the log in a status. */
  statusText: 300,
  /** Topics remembered, and topics with subscribers. */
  topics: 1_000,
  /** Events kept across all topics. */
  events: 20_000,
  /** Values per event, counting each KiB as one. Larger events are rejected, or forwarded but not kept. */
  eventValues: 100_000,
  /** Values across all stored events, which amounts to about 100 MB. */
  allEventValues: 1_000_000,
  /** Prefix durations remembered after their last task is gone. */
  prefixes: 10_000,
  /** Keys of client messages that one step works on; the rest waits for the next steps. */
  keysPerStep: 25_000,
  /** The cost of one task of a Dask graph against `keysPerStep`. Such tasks are slower to create. */
  pythonTaskKeys: 8,
  /** Graphs up to this size have their keys copied, so that they do not retain the message. */
  keysCopied: 128,
  /** The levels of nested subtasks that fit between two consecutive `order` values. */
  nestedPerOrder: 64,
  /** Queued tasks assigned per step. */
  placementsPerStep: 2_048,
  /** Messages of one client that wait behind a graph that is not applied yet. */
  messagesPending: 100_000,
  /** Requests that may wait for their reply at the same time, such as restarts and scatters. */
  parkedRequests: 10_000,
  /** Concurrent P2P shuffles. */
  shuffles: 10_000,
  /** The timeout of `shuffle_inputs_done`, which waits for all transfers between workers. */
  inputsDoneTimeoutMs: 24 * 3_600_000,
  /** The retry delay and the allowed failures when `shuffle_inputs_done` cannot be delivered. */
  inputsDoneRetryMs: 100,
  inputsDoneFailures: 100,
  /** Attempts of the Python helper per graph. It is restarted after each failure. */
  helperAttempts: 3,
  /** The delay before retrying a Python helper that could not start. */
  helperRetryMs: 20_000,
  /**
   * Workers that may fail to materialize a small graph, or `allowedFailures` + 1 if that is more. Workers
   * killed from outside count too. A large graph is tried on only one worker.
   */
  pythonRequestWorkers: 4,
  /** The size up to which a graph counts as small, and is unlikely to crash a worker. */
  smallGraphBytes: MiB,
  /** Queued messages that are searched for graphs to materialize in the same batch. */
  batchLookahead: 128,
  /** Memory needed to materialize a graph, per pickle byte. Covers copies and many small objects. */
  materializeMemoryFactor: 16,
  /** Share of its memory limit above which a worker is given no graph. */
  materializeMemoryShare: 0.8,
  /** How long a graph waits for a Python process that can materialize it. */
  pythonRequestWaitMs: 30_000,
  /** How long to wait, after a worker fails to materialize a graph, for news that it has crashed. */
  pythonRequestGraceMs: 1_000,
  /** Workers compared when choosing the least busy one for a Python request. */
  pythonRequestCandidates: 16,
  /** Heartbeats that a busy worker may miss before its request is reassigned. */
  pythonRequestHeartbeats: 3,
  /** How often one request may be reassigned. */
  pythonRequestMoves: 4,
  /** Depth of `set_metadata` paths. */
  metadataDepth: 64,
  /** Bytes of all that `set_metadata` has stored, its keys included. */
  metadataBytes: 256 * MiB,
  /** Names of variables, queues, events, locks and datasets in all. */
  extensionNames: 100_000,
  /** Items in queues, and bytes in variables, queues and datasets. */
  extensionItems: 1_000_000,
  extensionBytes: 1024 * MiB,
  /** Requests that wait for a value, an event, a lease or a lock. */
  extensionWaiting: 100_000,
  /** Unconfirmed reads of one future in a variable. Older reads are forgotten. */
  maxUnconfirmedReads: 10_000,
  /** Leases of one semaphore. */
  leases: 1_000_000,
  /** The interval between checks for expired leases. */
  leaseCheckMs: 1_000,
  /** How long a dataset request waits for its flush marker before checking that its client exists. */
  flushMs: 30_000,
  /** Flush markers kept while their requests have not arrived. Older markers are dropped. */
  flushMarks: 10_000,
  /** Tasks that collectors of metadata remember. */
  collectedTasks: 1_000_000,
  /**
   * How long a client inside a task has to reconnect. This is short, because the task has usually died, and
   * the tasks that it submitted still occupy slots.
   */
  taskClientReconnectMs: 1_000,
  /** The minimum interval between checks for clients that did not reconnect. */
  reconnectCheckMs: 100,
  /** Worker losses that an isolated task may survive before it fails. */
  isolatedLosses: 10,
  /** The default timeout of restarts and `kill` calls, and the timeout of retirements. */
  callTimeoutMs: 30_000,
  retireTimeoutMs: 24 * 3_600_000,
  /** The upper bound on any timeout that a request specifies. */
  timeoutMaxMs: 24 * 3_600_000,
  /** How long a scatter waits for a worker. The transfer time does not count. */
  scatterTimeoutMs: 30_000,
  /** The timeout for a worker to copy or drop values. Losing the worker ends the call at once. */
  copyTimeoutMs: 24 * 3_600_000,
  /** Rounds per `replicate`, including failed rounds. */
  replicateRounds: 40,
  /** dask's thresholds of a rebalance, as shares of a worker's memory limit. */
  rebalanceHalfGap: 0.05,
  rebalanceSenderMin: 0.3,
  rebalanceRecipientMax: 0.6,
  /** The time after which unmanaged memory counts as old, and the samples kept to measure it. */
  recentMemoryMs: 30_000,
  memoryReadings: 128,
  /** The interval between checks for unneeded replicas. */
  memoryManagerMs: 2_000,
  /** From this many dependents on, each is assumed to need its own replica. */
  waitersCounted: 20,
  /** Plugins of each kind, and their total size, including uploaded files. */
  plugins: 1_000,
  pluginBytes: 512 * MiB,
  /** Concurrent memory samplers. */
  memorySamplings: 1_000,
  /** Samples per memory sampler. */
  memorySamples: 1_000_000,
  /** The minimum interval between memory samples. */
  memorySampleMinMs: 10,
  /** The minimum delay between progress polls, per tracked task. About ten times the polling cost. */
  watchPausePerTaskMs: 0.003,
  /** Runs remembered for `get_task_stream`, and how many are forgotten at once. */
  taskStreamLength: 100_000,
  taskStreamPart: 1_000,
  /** Cached combinations of worker, thread and result type in those records. */
  taskStreamKinds: 10_000,
  /** The dashboard's timeline stores its bars in chunks ("parts"). Above this many, bars are merged. */
  timelineParts: 128,
  /** Timeline parts merged per step. */
  timelinePartsPerStep: 4,
  /** The timeline's initial resolution. */
  timelineResolutionMs: 1,
  /** Rows of the timeline, across all workers. */
  timelineLanes: 16_384,
  /** Distinct functions in the timeline. */
  timelineFunctions: 1_000,
  /** Timeline rows per worker for seceded tasks. */
  timelineWaiting: 64,
  /** The tolerated clock difference between the threads of one process. */
  threadClockMs: 1,
  /** If a run's reported end is older than this, the worker's clock is assumed to be wrong. */
  clockErrorMs: 5_000,
  /** Task failures kept for the dashboard. */
  maxFailures: 500,
  /** Characters kept of a failure's key, error and arguments. */
  failureText: 1_000,
  /** Characters kept of a failure's traceback. */
  failureTraceback: 4_000,
  /** Maps that a status shows. */
  activityMaps: 100,
  /** Clusters whose batch jobs a status shows. */
  activityClusters: 100,
  /** Batch jobs shown per cluster. */
  activityJobs: 1_000,
  /** Failed calls shown per map. */
  activityFailures: 10,
  /** Failed calls kept across all maps. A map's first `maxFailures` include stack and output. */
  maxFailedCalls: 10_000,
  /**
   * Characters kept of the inputs and tracebacks behind the bars of all maps. Each call counts as
   * `mapCallChars` more, so this is about 30,000 calls with short inputs.
   */
  mapTasksChars: 8_000_000,
  mapCallChars: 200,
  /** The tasks that are read from one report of a map, and the calls of each. */
  reportedTasks: 2_000,
  reportedCalls: 10,
  /** The length of the list of long-running tasks, and the minimum running time to appear in it. */
  longRuns: 10,
  longRunMs: 1_000,
  /** Related tasks or functions listed in the detail view of a task or worker. */
  detailTasks: 50,
  /** History lines in the detail view of a task. */
  detailLines: 200,
  /** Nodes shown in the graph view. */
  graphTasks: 300,
  /** Tasks sampled for the graph view. */
  graphSampleTasks: 100_000,
  /** Inputs examined per sampled task. */
  graphInputs: 1_000,
  /** Tasks examined between two yields of a long iteration. */
  tasksPerYield: 1_000,
  /** Metric samples kept for the cluster. */
  historyOfCluster: 600,
  /** Metric samples kept per worker. */
  historyOfWorker: 120,
  /** The initial interval between metric samples. */
  historyEveryMs: 1_000,
  /** The depth to which a dump converts map keys to strings. */
  dumpDepth: 16,
  /** A value of unknown size counts as this much. */
  unknownBytes: KiB,
  /** A slab of at least this size is compacted when at most this share of it is in use. */
  compactedBytes: 16 * KiB,
  compactedShare: 0.25,
  /** The most bytes that compaction copies out of one message, because copying blocks the scheduler. */
  copiedViewsBytes: 32 * MiB,
  /** From this size on, `key-in-memory` includes a result's location and, for acme clients, its size. */
  locatedBytes: 64 * KiB,
  /** How long a Dask client's release may be in flight. It takes up to 10 ms, or longer under load. */
  releaseInFlightMs: 25,
  /** Recently released scattered keys that are remembered per Dask client. */
  releasedData: 10_000,
  /** The first and the longest delay for resending a retried task's outcome to a Dask client. */
  resendMs: 100,
  resendMaxMs: 10_000,
  /** The delay before repeating a request to copy a retiring worker's result. */
  acquireRetryMs: 2_000,
});

export interface SchedulerOptions {
  /** Name of this scheduler in stimulus ids and `identity`, such as `Scheduler-<uuid>`. */
  id: string;
  /** The number of times this scheduler was restarted. Run ids increase with each restart. */
  incarnation?: number;
  /** True if this scheduler replaces another, whose locks clients may still hold. */
  succeeds?: boolean;
  /** Seed of every random choice. */
  seed?: number;
  /** Milliseconds since the epoch. */
  startedMs?: number;
  /** Deaths a task may cause before it is given up (dask's `allowed-failures`). */
  allowedFailures?: number;
  /** A worker that sends nothing for this long is removed. Null disables this. */
  workerTtlMs?: number | null;
  /** A dropped acme client keeps its keys this long. */
  clientLingerMs?: number;
  /** Tasks without an eligible worker fail after this time. With null, they wait forever. */
  noWorkersTimeoutMs?: number | null;
  /** Bytes per second assumed between workers. */
  bandwidthBytesPerSecond?: number;
  /** Prefix durations known in advance, in milliseconds. */
  defaultDurationsMs?: ReadonlyMap<string, number>;
  /** Duration assumed for a prefix that never ran. */
  unknownDurationMs?: number;
  /** If false, unneeded replicas are kept until a client starts the memory manager. */
  managesMemory?: boolean;
  /** If false, tasks stay where they were placed. */
  workStealing?: boolean;
  /** Keys of client messages that one step works on. */
  keysPerStep?: number;
  /** Queued tasks assigned per step. */
  placementsPerStep?: number;
  /** Plugins that every Python worker gets when it registers, pickled, by name. */
  workerPlugins?: ReadonlyMap<string, Uint8Array>;
  /** This scheduler's versions. If absent, peers' acme and Node versions are not compared. */
  versions?: PeerVersions;
  /** The Python helper's settings. By default only workers run Python, and null disables Python. */
  python?: PythonSettings | null;
  /** Checks the tasks that each step touched; a broken invariant throws. */
  validate?: boolean;
}

/** The settings of the scheduler's Python helper process. */
export interface PythonSettings {
  /** The Python executable to start on demand, or null for no helper. */
  readonly helper: string | null;
  /** True to prefer the helper to workers. */
  readonly isHelperFirst: boolean;
}

/** A process's software versions, each null if it was not reported. */
export interface PeerVersions {
  readonly node: string | null;
  readonly acme: string | null;
  /** Only Python peers report a Dask version. */
  readonly dask?: string | null;
  /** All packages that a Python peer names. */
  readonly packages?: Packages | null;
}

/** A Python process's package versions by name. A package that is not installed is null. */
export type Packages = ReadonlyMap<string, unknown>;
