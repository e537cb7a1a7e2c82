// Limits of `Client` and its futures. Each name ends in its unit. The limits of maps are in the package `map`.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const clientLimits = Object.freeze({
  /** The target size of a slab of arguments. The scheduler keeps a slab as long as any of its tasks. */
  slabBytes: 256 * KiB,
  /** The maximum tasks per slab, so that a map with tiny arguments still frees memory as it progresses. */
  slabTasks: 16_384,
  /** Slabs are not split below this many tasks, even if a huge argument makes one exceed `slabBytes`. */
  slabTasksMin: 64,
  /** The maximum tasks per graph update. Larger graphs are split. */
  graphUpdateTasks: 25_000,
  /** The maximum keys per message, and per batch of messages. */
  keysPerMessage: 25_000,
  /** The maximum argument bytes per graph update, not counting its first call. */
  graphUpdateBytes: 64 * MiB,
  /** Buffers of at least this size reuse their last copy if they are unchanged. */
  comparedBytes: 2 ** 16,
  /** The size of the send queue, which must hold everything that a program submits before it awaits. */
  queuedBytes: 2 ** 40,
  /** The total size of graphs kept for a replacement scheduler. The oldest are dropped first. */
  recipeBytes: 1024 * MiB,
  /** Templates of at least this size are shared between kept graphs, and sent only once per map. */
  sharedTemplateBytes: 4 * KiB,
  /** The estimated size of a key in a kept graph. */
  keyBytes: 64,
  /** How deeply nested structures are searched for futures. */
  nestingDepth: 200,
  /** Keys in one gather request. */
  gatherKeys: 4_096,
  /**
   * The maximum bytes per request to a worker, which needs twice that much memory to reply. A larger result
   * is fetched alone.
   */
  gatherBytes: 16 * MiB,
  /** The largest result that is sent inline when its task finishes, and kept with its future. */
  keptValueBytes: 64 * KiB,
  /** The timeout for connecting to a worker, after which data goes through the scheduler. */
  workerConnectMs: 2_000,
  /** How long to avoid a worker that did not respond. */
  workerSilenceMs: 60_000,
  /** How often to ask the scheduler whether the workers of pending transfers are still alive. */
  workerCheckMs: 2_000,
  /** How long a transfer to or from a worker may stall before it is abandoned. */
  transferMs: 300_000,
  /** The minimum growth, in bytes, of the memory retained by futures before a collection is forced. */
  gcGrowthBytes: 128 * MiB,
  /** The minimum relative growth before a collection is forced. Both minimums must be reached. */
  gcGrowthShare: 0.5,
  /** The fraction of time that forced collections may take, unless the program keeps submitting. */
  gcTimeShare: 0.05,
  /** The estimated memory that a finished task retains, apart from its result. */
  gcTaskBytes: 8 * KiB,
  /** How many gathers of a key may fail before its result is reported as lost. */
  failedGathers: 10,
  /** Wait before a failed gather is repeated; doubles up to the maximum. */
  gatherBackoffMs: 20,
  gatherBackoffMaxMs: 2_000,
  heartbeatMs: 5_000,
  heartbeatMinMs: 500,
  heartbeatMaxMs: 60_000,
  /** How long to try reconnecting before the client closes and cancels its pending futures. */
  reconnectMs: 300_000,
  reconnectBackoffMs: 50,
  reconnectBackoffMaxMs: 1_000,
  reconnectTryMs: 5_000,
  connectMs: 30_000,
  /** How often to check for the contact file of a scheduler that is starting. */
  contactPollMs: 200,
  /** The default timeout for queries about tasks and workers. */
  askMs: 30_000,
  /** The default timeout of `health()`, whose callers need a quick answer. */
  healthMs: 1_000,
  /** The timeout for a worker to report its versions. */
  versionsMs: 10_000,
  /** How often an unref'd client checks whether awaited results must still keep the process alive. */
  keepAliveCheckMs: 200,
  /** How long `close()` waits for the scheduler's confirmation. */
  closeMs: 1_000,
  /** How long a task's scheduler connection stays open for reuse by the next task in the same thread. */
  keptConnectionMs: 5_000,
  /** The target size of a scatter request. A worker cannot spill any of it until all has arrived. */
  scatterBytes: 16 * MiB,
  /** Concurrent requests per scatter. With only one, large values take 20% longer. */
  scatterParts: 2,
  /** Further scatter requests to a worker or the scheduler wait once this many bytes are in flight to it. */
  scatteringBytes: 24 * MiB,
  /** Requests up to this size are exempt from `scatteringBytes`. */
  smallScatterBytes: 64 * KiB,
  /** The delay before the keys of a failed scatter are released. */
  scatterReleaseMs: 500,
  /** The polling interval of `waitForWorkers`. */
  waitForWorkersPollMs: 100,
  /** The number of polls after which `waitForWorkers` also asks why workers are missing. */
  waitForWorkersWhyPolls: 10,
  /** How late the scheduler may be in reporting a timeout before the client times out by itself. */
  lateAnswerMs: 5_000,
  /** How long a lease lasts without a refresh, as in Dask. */
  leaseTimeoutMs: 30_000,
  /** Concurrent blocking requests per operation on one variable, queue, event or semaphore. */
  waitingPerName: 4,
  /** The maximum number of connections for blocking requests. Further requests queue. */
  waitingConnections: 1_024,
  /** The maximum number of messages queued while disconnected. */
  owedMessages: 10_000,
  /** The maximum number of distinct warnings per client. */
  warnings: 1_000,
  /** How many Python function sources a client keeps on the cluster. */
  pythonSources: 256,
  /** An idle client releases its Python sources after one to two intervals of this length. */
  pythonSourcesMs: 5_000,
  /** Cluster providers that may be registered. */
  clusterProviders: 64,
});

/** The memory that a worker and its nanny use in addition to the memory of a call. */
export const workerOverheadBytes = 200 * MiB;
