// Every bound of the scheduler core by name, and dask's defaults for what can be set.
// The numbers of scheduling are in policy/limits.ts. Bounds of sockets, http and gathers are in
// shell/limits.ts.
const KiB = 2 ** 10;
const MiB = 2 ** 20;

export const coreLimits = Object.freeze({
  /** After this without a heartbeat it is looked whether the machine of a worker is there, ... */
  silentMs: 6_000,
  /** ... or after as many missing ones, if that is longer. */
  silentHeartbeats: 4,
  /** So many machines are looked for at once, since each takes a socket; the next ones after this. */
  probesAtOnce: 500,
  probePauseMs: 3_000,
  /** Share of a worker's memory limit for templates, and the limit assumed where it has none. */
  templatesShare: 0.1,
  unlimitedWorkerBytes: 4_096 * MiB,
  /** User priority of tasks that nobody waits for at the moment: below all that users give. */
  postponedPriority: Number.MIN_SAFE_INTEGER,
  /** What nobody waits for may leave with something else until then: receipts, and keys to drop. */
  tellReceivedMs: 100,
  tellFreedMs: 5,
  /** Longest time believed of a task: sums of many stay exact, and no clock makes them infinite. */
  longestDurationMs: 24 * 3_600_000,
  /** In how much time an adaptive cluster should be done with the work at hand. */
  adaptiveTargetMs: 5_000,
  /** How long it counts on tasks that a client has only told of, and of how many maps. */
  remainingMs: 5_000,
  remainingNames: 10_000,
  /** Share of the workers' memory above which it asks for more of them. */
  adaptiveMemoryShare: 0.6,
  /** A run is shown as overdue when it takes longer than this many times the average. */
  overdueFactor: 2,
  /** For so long after a worker registered, its runs go on if somebody wants them. */
  formerRunsMs: 60_000,
  /** After one worker of a job has registered, the others have this long to claim the job's reserved tasks. */
  reservedTasksMs: 10_000,
  /** As long as that after its start, a scheduler keeps what workers hold of an earlier one's time. */
  heldValuesMs: 60_000,
  /** How long clients wait for all workers of an earlier scheduler, from when the first peer of its came. */
  settleMs: 3_000,
  /** Holders of an input that a worker is told of. */
  fetchPlaces: 4,
  /** Templates one worker remembers. */
  templatesPerWorker: 256,
  /** A client link with more unsent bytes than this gets no inline results. */
  inlineBacklogBytes: 8 * MiB,
  /** Transitions remembered. */
  storyLength: 20_000,
  /** Tasks whose language no worker speaks wait so long until that is told, and so many are looked at. */
  unservedMs: 5_000,
  unservedTasks: 1_000,
  /** Clusters whose word on workers to come is remembered. */
  expectingClusters: 1_000,
  /** Events remembered per topic. */
  eventsPerTopic: 1_000,
  /** Lines of the log remembered for whoever looks later, and those of a status. */
  noticesKept: 1_000,
  notices: 50,
  /** Functions and workers that one status lists. */
  statusFunctions: 50,
  statusWorkers: 200,
  /** Characters of one line of the log in a status. */
  statusText: 300,
  /** Topics remembered, and topics with subscribers. */
  topics: 1_000,
  /** Events remembered in all. */
  events: 20_000,
  /** Values in an event, a KiB of text counting as one; larger ones are refused, or only pass. */
  eventValues: 100_000,
  /** Such values in all events that are remembered: about a hundred megabytes. */
  allEventValues: 1_000_000,
  /** Prefix durations remembered after their last task is gone. */
  prefixes: 10_000,
  /** Keys of client messages that one step works on; the rest waits for the next steps. */
  keysPerStep: 25_000,
  /** What making a task that Python has unfolded counts as: it takes so much longer. */
  pythonTaskKeys: 8,
  /** Keys of a graph that are copied, so that they do not keep the text they were read with. */
  keysCopied: 128,
  /** Levels of tasks that submit tasks which fit between two tasks in order. */
  nestedPerOrder: 64,
  /** Queued tasks that one step hands out. */
  placementsPerStep: 2_048,
  /** Messages of one client that wait behind a graph that is not applied yet. */
  messagesPending: 100_000,
  /** Requests parked at once. */
  parkedRequests: 10_000,
  /** P2P shuffles that go on at once. */
  shuffles: 10_000,
  /** The end of a transfer waits for what is still on its way between workers. */
  inputsDoneTimeoutMs: 24 * 3_600_000,
  /** A worker that could not be told of it is called again after this, so many times. */
  inputsDoneRetryMs: 100,
  inputsDoneFailures: 100,
  /** Failures of the process beside the scheduler at one graph; it starts again each time. */
  helperAttempts: 3,
  /** Before that process is tried again after it could not be started. */
  helperRetryMs: 20_000,
  /**
   * Workers that may fail at a small graph while there is no such process, or as many as a task may cost if
   * that is more: those that are killed from outside count too. A large one is given to one.
   */
  questionWorkers: 4,
  /** Bytes up to which a graph is small: whoever died meanwhile has hardly died of it. */
  smallGraphBytes: MiB,
  /** Messages behind a graph among which others are sought that can be unfolded with it. */
  messagesBehind: 128,
  /** Memory that unfolding takes for each byte of a pickle: copies of it, and its values, which may be short. */
  unfoldedBytesPerByte: 16,
  /** Share of its memory limit above which a worker is given no graph. */
  unfoldMemoryShare: 0.8,
  /** For somebody to be there who can unfold a graph. */
  questionWaitMs: 30_000,
  /** For a worker that could not do it to turn out to have died over it. */
  questionGraceMs: 1_000,
  /** Workers compared to find one with little to do. */
  questionCandidates: 16,
  /** Heartbeats that a busy worker may miss before an idle one is asked instead, and how often. */
  questionHeartbeats: 3,
  questionMoves: 4,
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
  /** Handed-out futures of one key of a variable that nobody has confirmed; older are forgotten. */
  handedOut: 10_000,
  /** Leases of one semaphore. */
  leases: 1_000_000,
  /** Between two looks for leases that nobody confirmed. */
  leaseCheckMs: 1_000,
  /** How long a request about datasets waits for its mark until its client is looked for. */
  flushMs: 30_000,
  /** Marks that came before their request; older ones are forgotten. */
  flushMarks: 10_000,
  /** Tasks that collectors of metadata remember. */
  collectedTasks: 1_000_000,
  /** For the client of a task to come back: mostly its thread was ended, and what it wanted keeps slots. */
  taskLingerMs: 1_000,
  /** Shortest time between two looks for dropped clients that did not come back. */
  lingerLookMs: 100,
  /** Losses of a worker whose suspects ran isolated, before the task is given up. */
  isolatedLosses: 10,
  /** Deadline of `kill` calls made for a restart, and of a parked restart or retirement. */
  callTimeoutMs: 30_000,
  retireTimeoutMs: 24 * 3_600_000,
  /** Longest that a request may wait for workers, whatever it asks for. */
  timeoutMaxMs: 24 * 3_600_000,
  /** For a worker to be there; the time that the values take to reach it does not count. */
  scatterTimeoutMs: 30_000,
  /** For a worker to copy values from others, or to drop them, on request; one that is gone ends it at once. */
  copyTimeoutMs: 24 * 3_600_000,
  /** Rounds in which a value is copied further and further, failed ones included. */
  replicateRounds: 40,
  /** dask's thresholds of a rebalance, as shares of a worker's memory limit. */
  rebalanceHalfGap: 0.05,
  rebalanceSenderMin: 0.3,
  rebalanceRecipientMax: 0.6,
  /** Memory that a process has taken for longer counts as its own; readings kept of it. */
  recentMemoryMs: 30_000,
  memoryReadings: 128,
  /** Pause between two looks for copies that nobody needs. */
  memoryManagerMs: 2_000,
  /** With so many dependents nobody counts which workers they run on. */
  waitersCounted: 20,
  /** Plugins of each kind, and bytes of all, files to upload included. */
  plugins: 1_000,
  pluginBytes: 512 * MiB,
  /** Samplings of memory at once, samples of each, and the pause between two of them at least. */
  memorySamplings: 1_000,
  memorySamples: 1_000_000,
  memorySampleMinMs: 10,
  /** Pause of a progress bar for each task that it looks at: ten times what that takes. */
  watchPausePerTaskMs: 0.003,
  /** Runs remembered for `get_task_stream`, and how many are forgotten at once. */
  taskStreamLength: 100_000,
  taskStreamPart: 1_000,
  /** Workers, threads and types of values that these runs share. */
  taskStreamKinds: 10_000,
  /** Parts of the task stream until its bars are joined, and how many are joined in one step. */
  timelineParts: 128,
  timelinePartsPerStep: 4,
  /** What it tells apart at first. */
  timelineResolutionMs: 1,
  /** Its threads and functions in all; of one worker, tasks that wait for others. */
  timelineLanes: 16_384,
  timelineFunctions: 1_000,
  timelineWaiting: 64,
  /** Clocks of threads of one process may differ by so much, ... */
  threadClockMs: 1,
  /** ... and what a worker says of a run that has just ended is not older than this. */
  clockErrorMs: 5_000,
  /** Failures remembered, and characters of what is told of each. */
  failuresKept: 500,
  failureText: 1_000,
  failureTraceback: 4_000,
  /** Maps and clusters of jobs that programs tell of, jobs of each, and failed calls of a map. */
  activityMaps: 100,
  activityClusters: 100,
  activityJobs: 1_000,
  activityFailures: 10,
  /** Failed calls of all maps that are listed; the first `failuresKept` of a map with stack and output. */
  failedCallsKept: 10_000,
  /** Runs that are listed as the longest, and how long they must have taken. */
  longRuns: 10,
  longRunMs: 1_000,
  /** What the details of a task or worker list: other tasks or functions, and lines. */
  detailTasks: 50,
  detailLines: 200,
  /** Tasks or functions that a graph shows, tasks that it is made from, and inputs of one of them. */
  graphTasks: 300,
  graphLooked: 100_000,
  graphInputs: 1_000,
  /** Tasks after which who looks at all of them may pause. */
  lookedAtOnce: 1_000,
  /** Samples kept of the cluster and of each worker, and the pause between two of them at first. */
  historyOfCluster: 600,
  historyOfWorker: 120,
  historyEveryMs: 1_000,
  /** Depth to which a dump looks for names that are no text. */
  dumpDepth: 16,
  /** A value of unknown size counts as this much. */
  unknownBytes: KiB,
  /** The run specs of a slab that has so many bytes are copied when only this share of them is in use. */
  compactedBytes: 16 * KiB,
  compactedShare: 0.25,
  /** No more is copied out of one message for that, since everybody waits meanwhile. */
  copiedViewsBytes: 32 * MiB,
  /** Clients are told where a value is, and ours how large, if it is of this size. */
  locatedBytes: 64 * KiB,
  /** Dask's clients tell up to 10 ms later what they have released; a busy one needs longer. */
  releaseOnItsWayMs: 25,
  /** Data released by one of them that is remembered so long. */
  releasedData: 10_000,
  /** A client of dask is told the outcome of another try again after this, and at most this much later. */
  retoldMs: 100,
  retoldMaxMs: 10_000,
  /** A copy that did not arrive is asked for again after this. */
  acquireRetryMs: 2_000,
});

export interface SchedulerOptions {
  /** Name of this scheduler in stimulus ids and `identity`, such as `Scheduler-<uuid>`. */
  id: string;
  /** How often this scheduler was restored; makes run ids of later lives larger. */
  incarnation?: number;
  /** Another scheduler had its place until now: locks of that one may still be held. */
  succeeds?: boolean;
  /** Seed of every random choice. */
  seed?: number;
  /** Milliseconds since the epoch. */
  startedMs?: number;
  /** Deaths a task may cause before it is given up (dask's `allowed-failures`). */
  allowedFailures?: number;
  /** A worker silent for longer is removed; null: never. */
  workerTtlMs?: number | null;
  /** A dropped acme client keeps its keys this long. */
  clientLingerMs?: number;
  /** Tasks that no worker may run fail after this; null: they wait. */
  noWorkersTimeoutMs?: number | null;
  /** Bytes per second assumed between workers. */
  bandwidthBytesPerSecond?: number;
  /** Prefix durations known in advance, in milliseconds. */
  defaultDurationsMs?: ReadonlyMap<string, number>;
  /** Duration assumed for a prefix that never ran. */
  unknownDurationMs?: number;
  /** false: copies that nobody needs are kept until somebody starts the memory manager. */
  managesMemory?: boolean;
  /** false: tasks stay where they were placed. */
  workStealing?: boolean;
  /** Keys of client messages that one step works on. */
  keysPerStep?: number;
  /** Queued tasks that one step hands out. */
  placementsPerStep?: number;
  /** Plugins that every Python worker gets when it registers, pickled, by name. */
  workerPlugins?: ReadonlyMap<string, Uint8Array>;
  /** What this scheduler runs, to compare peers with; absent: they are not compared. */
  versions?: PeerVersions;
  /** What else runs Python besides workers; null: nothing may be asked of Python. Default: nothing else. */
  python?: PythonSettings | null;
  /** Checks the tasks that each step touched; a broken invariant throws. */
  validate?: boolean;
}

/** The Python of a scheduler, besides its workers'. */
export interface PythonSettings {
  /** Executable of a process that the shell starts when it is asked for; null: there is none. */
  readonly helper: string | null;
  /** It is preferred to workers. */
  readonly isHelperFirst: boolean;
}

/** What a process runs; null: it did not say. */
export interface PeerVersions {
  readonly node: string | null;
  readonly acme: string | null;
  /** Of a Python peer. */
  readonly dask?: string | null;
  /** All packages that a Python peer names. */
  readonly packages?: Packages | null;
}

/** Packages of a Python process, by name; null: it does not have it. */
export type Packages = ReadonlyMap<string, unknown>;
