// Limits of `Client` and its futures. Each name ends in its unit. The limits of maps are in `parallel-map`.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const clientLimits = Object.freeze({
  /** Bytes of arguments after which a new slab begins; a slab lives while one of its tasks does. */
  slabBytes: 256 * KiB,
  /** Tasks in one slab, so that a map without arguments still frees memory as it goes. */
  slabTasks: 16_384,
  /** Slabs of at least this many tasks may be larger than `slabBytes`: one argument may be huge. */
  slabTasksMin: 64,
  /** Tasks in one graph update; a larger graph goes as several. */
  graphUpdateTasks: 25_000,
  /** Keys that one message desires or releases, and that leave in one document. */
  keysPerMessage: 25_000,
  /** Bytes of arguments that further calls add to the first of a graph update. */
  graphUpdateBytes: 64 * MiB,
  /** A buffer of this size is compared with its last copy before another one is made. */
  comparedBytes: 2 ** 16,
  /** Bytes that may wait to go to the scheduler: all that a program submits before it awaits anything. */
  queuedBytes: 2 ** 40,
  /** Bytes of graphs kept for a scheduler that takes the place of another; older ones are dropped. */
  recipeBytes: 1024 * MiB,
  /** From this size on these graphs share one copy of a template, and a map sends it only once. */
  sharedTemplateBytes: 4 * KiB,
  /** What a key of theirs counts as. */
  keyBytes: 64,
  /** Containers nested inside each other in which futures are looked for. */
  nestingDepth: 200,
  /** Keys in one gather request. */
  gatherKeys: 4_096,
  /** Bytes asked of one worker in one message, which it holds twice; one larger value goes alone. */
  gatherBytes: 16 * MiB,
  /** Largest value that comes with the report that its task has finished, and stays with its future. */
  keptValueBytes: 64 * KiB,
  /** To connect with a worker; what takes longer goes through the scheduler. */
  workerConnectMs: 2_000,
  /** How long a worker that did not answer is left alone. */
  workerSilenceMs: 60_000,
  /** How often the scheduler is asked whether it still has the workers that are waited for. */
  workerLookMs: 2_000,
  /** Values on their way to or from a worker are given up when no byte has moved for so long. */
  transferMs: 300_000,
  /** Garbage is collected to find dropped futures when what futures retain has grown by so much … */
  gcGrowthBytes: 128 * MiB,
  /** … and by this share. */
  gcGrowthShare: 0.5,
  /** Such collections wait until they take this share of the time, unless the program submits more. */
  gcTimeShare: 0.05,
  /** What a finished task counts as there, beside its value. */
  gcTaskBytes: 8 * KiB,
  /** Gathers of one key that may fail before its value is given up. */
  failedGathers: 10,
  /** Wait before a failed gather is repeated; doubles up to the maximum. */
  gatherBackoffMs: 20,
  gatherBackoffMaxMs: 2_000,
  heartbeatMs: 5_000,
  heartbeatMinMs: 500,
  heartbeatMaxMs: 60_000,
  /** How long a lost connection is being restored before everything pending is given up. */
  reconnectMs: 300_000,
  reconnectBackoffMs: 50,
  reconnectBackoffMaxMs: 1_000,
  reconnectTryMs: 5_000,
  connectMs: 30_000,
  /** How often it is looked for a scheduler that has not announced itself. */
  contactPollMs: 200,
  /** For the answer to a question about tasks and workers. */
  askMs: 30_000,
  /** The same for `health()`, which is asked by whoever wants to know whether to wait. */
  healthMs: 1_000,
  /** For a worker to tell its versions. */
  versionsMs: 10_000,
  /** How often it is looked whether results are still waited for that keep the process alive. */
  awakeLookMs: 200,
  /** How long `close()` waits for the scheduler to say goodbye. */
  closeMs: 1_000,
  /** How long the connection of a task's client stays open for that of the next task in its thread. */
  keptConnectionMs: 5_000,
  /** Bytes of values in one scatter request: a worker can spill none of them before it has all. */
  scatterBytes: 16 * MiB,
  /** Requests of one scatter that are under way: with one, large values take a fifth longer. */
  scatterParts: 2,
  /** With so much under way to one worker, or through the scheduler, more has to wait, … */
  scatteringBytes: 24 * MiB,
  /** … unless it is this small. */
  smallScatterBytes: 64 * KiB,
  /** After a scatter has failed, until its keys are released. */
  scatterReleaseMs: 500,
  /** How often `waitForWorkers` asks. */
  waitForWorkersPollMs: 100,
  /** It asks why there are no more once in so many times. */
  waitForWorkersWhyLooks: 10,
  /** A scheduler that is to say when the time of a wait is up may be so late; then the client says it. */
  lateAnswerMs: 5_000,
  /** After so long without a word of its client a lease is lost, as with dask. */
  leaseTimeoutMs: 30_000,
  /** Requests of one op that wait at the scheduler for one variable, queue, event or semaphore. */
  waitingPerName: 4,
  /** Connections for such requests; more of them wait for one. */
  waitingConnections: 1_024,
  /** Messages kept for the next connection while there is none. */
  owedMessages: 10_000,
  /** Different warnings that one client gives. */
  warnings: 1_000,
  /** Texts of Python functions that one client keeps on the cluster. */
  pythonSources: 256,
  /** An idle client lets go of them when it has used none for this long, or twice as long. */
  pythonSourcesMs: 5_000,
  /** Cluster providers that may be registered. */
  clusterProviders: 64,
});
