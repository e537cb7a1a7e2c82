// Every bound of the client package by name; the units are in the names. Bounds of the wire and of
// connections are in @acme/protocol and @acme/comm.
import { storageLimits } from "@acme/runs/limits";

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

export const mapLimits = Object.freeze({
  /** How long the idle local workers of a Python kernel stay, as loky's do. */
  warmMs: 300_000,
  /** If the Python processes of a map take longer than this to end, its workers are closed instead of kept. */
  renewMs: 10_000,
  ...storageLimits,
  /** Inputs of this size are read before the core is asked again. */
  lotBytes: 32 * 2 ** 20,
  /** From this size on a value of a call is counted; smaller ones are bounded by the number of calls. */
  largeValueBytes: 16 * 2 ** 10,
  /** To guess that size, so many objects of a call are looked into, and so many entries of each. */
  sizedObjects: 1_024,
  sizedEntries: 64,
  sizedLists: 8,
  /** The size of fewer objects is found sooner than it is remembered. */
  sizeKeptObjects: 8,
  /** Failures whose errors are kept and attached; further ones are counted and numbered. */
  failuresKept: 100,
  /** Failures in failures.json. */
  failuresWritten: 10_000,
  /** Calls that are named where several failed with the same error. */
  indexesTold: 10,
  /** Lines of its stack. */
  stackLines: 12,
  /** Wait before the second attempt of a call, how it grows, and how far. */
  backoffMs: 500,
  backoffFactor: 2,
  backoffMaxMs: 60_000,
  /** How much more memory is asked for after an attempt died for want of it. */
  memoryFactor: 2,
  /** The memory that is advised, over the most that a call used. */
  memoryMargin: 1.2,
  /** A local map that asked for no resources gets advice only if a call took this long. */
  advisedMs: 1_000,
  /** Sizes of jobs into which calls with different needs are sorted. */
  jobSizes: 5,
  /** How often the workers of a map are divided anew among its sizes of jobs. */
  shareWorkersMs: 1_000,
  /** Jobs of one larger size for calls that were killed, unless the map says how many workers it has. */
  largerJobs: 100,
  /** A call has had all the time of its job if it began within this time plus this share of the limit. */
  jobStartMs: 15_000,
  jobStartShare: 0.01,
  /** The same share for a call that was cut off before, and the part of a job that counts as its end. */
  jobEdgeShare: 0.1,
  /** From the third cut on, a job may also have taken this long to start its worker. */
  slowStartMs: 120_000,
  /** A coordinator checks this often which calls are running at the end of their jobs. */
  jobEndPollMs: 5_000,
  /** Between two questions whether a job that is past its end time has ended. */
  jobOverrunMs: 15_000,
  /** What a worker and its nanny take beside the memory of a call. */
  workerBytes: 200 * 1024 ** 2,
  /** Less memory for a call is a size whose unit was forgotten. */
  leastCallBytes: 1_000_000,
  /** Longest time limit of a call: what a timer can wait. */
  timeLimitMaxMs: 2 ** 31 - 1,
  /** Different warnings about programs that one map prints; the logs of calls have all. */
  programWarnings: 10,
  /** How often the slots of a cluster are counted; while there are none or they change; when none is told. */
  slotsMs: 10_000,
  firstSlotsMs: 500,
  noWorkersMs: 3_000,
  /** Between two messages that a map sends for the dashboard; failures and kinds in one, characters of a text. */
  newsMs: 1_000,
  newsTimeoutMs: 10_000,
  failuresInNews: 1_000,
  kindsInNews: 10,
  newsChars: 4_000,
  /** Redraws of the bar on a terminal, and lines of progress elsewhere. */
  barMs: 100,
  lineMs: 10_000,
  barColumnsMax: 100,
  /** How long calls that are cancelled may go on before their workers end them, and a little. */
  cancelledMs: 750,
  /** Bytes of the log of one attempt of a call, and characters of it in reports and on terminals. */
  logBytes: 1_000_000,
  logTailChars: 4_000,
  logShownChars: 64_000,
  /** Seeds of runs are whole numbers below this. */
  seeds: 2 ** 32,
  /** Combinations that grid() makes; they are all in memory. */
  gridCombinations: 1_000_000,
  /** Numbers that range() and linspace() make; V8 has no longer arrays of them. */
  rangeLength: 100_000_000,
  /** Bytes of what all calls share, with the function, that are worth a warning. */
  sharedToldBytes: 50_000_000,
  /** For an answer on a terminal, after which the question answers itself. */
  answerMs: 120_000,
});

/** Of the core of a map: how many calls are in flight, and how they are batched. */
export const mapCoreLimits = Object.freeze({
  /** Calls on their way at a time, at least and per slot, unless the user says so. */
  inFlight: 10_000,
  inFlightPerSlot: 8,
  /** Nor are more read while their values take this much, or sent while the copies in tasks do, … */
  inFlightBytes: 256 * 2 ** 20,
  /** … once each slot has this many. */
  largePerSlot: 2,
  /** The source is asked again when that share of what is allowed is free. */
  refillShare: 0.25,
  /** Calls that are sent before any has ended, each alone, to learn how long they take … */
  pilotCalls: 8,
  /**
   * … and how long the others wait for that. A cluster that is up has work for all its slots
   * meanwhile; workers that come later find more after this time at the latest.
   */
  pilotMs: 2_000,
  /** Calls that are sent after that while none has ended, unless the cluster has slots for more. */
  unmeasuredTasks: 1_000,
  /** Ends after which the pilot is over, at least and per slot: the first of each slot is slow. */
  pilotEnds: 6,
  pilotEndsPerSlot: 1.5,
  /** Tasks of small calls on their way, per slot and at least; the next are made by what these tell. */
  tasksPerSlot: 4,
  tasksAtLeast: 8,
  /** A task of several calls is to take about this long; calls of half of it go alone. */
  taskMs: 100,
  /** Once its calls have taken this long they are not as small as it seemed: it hands the rest back. */
  handBackMs: 500,
  /** The same once their results take this share of its slot's memory, where they are copied several times. */
  handBackShare: 1 / 50,
  /** No task is smaller than this share of what a slot has had, so that a map does not end in tiny tasks. */
  minBatchShare: 1 / 32,
  /** Nor is one shorter than this, since each task costs messages, … */
  minBatchMs: 10,
  /** … unless it would then be more than this share of all calls of a slot. */
  minBatchShareMax: 1 / 8,
  taskCalls: 1_000,
  taskBytes: 4 * 2 ** 20,
  /** How often a call is sent again because its scheduler was started anew or its job was signalled. */
  forgottenTimes: 5,
  /** How often the scheduler is told what remains; it forgets that after five times as long. */
  remainingMs: 1_000,
  /** Durations that are remembered. */
  durations: 31,
  /** Slots of a cluster that has not told. */
  slots: 4,
});

/** Of the Python processes in which our workers make the calls of a map. */
export const pythonProcessLimits = Object.freeze({
  /** For an interpreter to say which it is, from a slow file server or out of a container. */
  checkMs: 120_000,
  /** Calls whose names are compared with a function's parameters before a map begins. */
  checkedCalls: 1_000,
  /** What the imports of a file may take besides the time limit of a call. */
  importMs: 600_000,
  /** How often a task that waits for a call checks whether earlier results are due to be flushed. */
  flushMs: 50,
  /** A process without a call ends after this long; a thread keeps so many, for maps that take turns. */
  idleMs: 10_000,
  idlePerThread: 2,
  /** A process is replaced once it has grown by this part of a call's memory since its first call, … */
  grownShare: 0.1,
  /** … and another call would fill this part, … */
  fullShare: 0.85,
  /** … together with the worker itself, which counts for at most this part. */
  workerShare: 0.4,
  /** Calls whose random generators are remembered; processes that share a seed do so from the first. */
  comparedDraws: 1_000,
});

export const tableLimits = Object.freeze({
  /** Bytes of a table: its rows are held in memory, where they take some thirty times as much. */
  fileBytes: 128 * MiB,
  /** Bytes of one part of a workbook, such as a sheet, once it is unpacked. */
  unpackedBytes: 512 * MiB,
  /** Bytes of such a part that are decoded at a time. */
  xmlChunkBytes: MiB,
  /** Rows with values times columns with values of one sheet. */
  sheetCells: 20_000_000,
  /** Characters of a row in a warning. */
  rowChars: 60,
});

/** `acme log --follow` looks at its run this often, in at most this share of the time. */
export const followLimits = Object.freeze({ lookMs: 250, lookShare: 0.2 });

/** What `acme debug` shows of a returned value: characters in all, and entries of each list. */
export const debugLimits = Object.freeze({ valueChars: 1_000, valueEntries: 10 });

/** Bounds of detached runs. */
export const detachLimits = Object.freeze({
  /** Coordinator crashes in a row, without a call that ended, after which a run is given up. */
  crashes: 3,
  /** Bytes that are set aside in the run folder, for recording its end on a full disk. */
  reserveBytes: 2 ** 16,
  /** Between two looks at the records of the run; for a launcher, of which each job has one, longer. */
  lookMs: 500,
  launcherLookMs: 1_000,
  /** Between two questions to the queue, at least and at most. */
  soonMs: 2_000,
  queueMs: 60_000,
  /** The heartbeat of a coordinator is overdue after this, and the queue is asked whether its job has ended. */
  overdueMs: 5_000,
  /** A run whose coordinator has been silent for so long is shown as waiting for the next one. */
  silentMs: 30_000,
  /** Each job waits a random time longer, up to this for every job of the run, so that few ask at once. */
  spreadPerJobMs: 500,
  /** A coordinator whose job is suspended is replaced when it has been silent for this long. */
  suspendedMs: 15_000,
  /** A coordinator that is warned of its time limit hands over to a job that has at least this much time left. */
  successorMs: 90_000,
  /** Between two attempts of the background process to exceed a full quota, at most, while the run has jobs. */
  fullQuotaMs: 900_000,
  /** A job is held at most this long by a coordinator without workers. */
  idleCoordinatorMs: 30_000,
  /** Outright refusals in a row after which a run without jobs is given up, and the longest pause between two. */
  refusals: 14,
  refusedMs: 600_000,
  /** The peak memory of a launcher and its coordinator: at least, for each call, and for each byte of inputs. */
  baseBytes: 200 * 2 ** 20,
  bytesPerCall: 6_000,
  inputCopies: 4,
  /** A coordinator has this long to end a cancelled run, before its job is cancelled. */
  cancelMs: 60_000,
  /** Of the coordinator's output, for the cause of a death. */
  logLines: 5,
});

/** Of the list of a user's recent runs. */
export const runListLimits = Object.freeze({
  /** Runs that are remembered, and how many more there may be before the oldest are forgotten. */
  remembered: 500,
  surplus: 50,
  /** Runs that are listed unless another number is asked for. */
  listed: 20,
  /** Run folders that are read at the same time. */
  readAtOnce: 8,
});

/** Of the scripts that a program consists of. */
export const scriptLimits = Object.freeze({
  /** Files that are followed from one command; each call looks at all of them. */
  followedFiles: 1_000,
  /** A larger script is watched, but not searched for the names of others. */
  readBytes: 2 * 2 ** 20,
  /** So much is read to find the interpreter of a file, and the arguments of a call in a script. */
  firstLineBytes: 256,
  argumentChars: 2_000,
  /** Calls wait so long for an edit of a script to be undone; then the run stops. */
  waitMs: 10 * 60_000,
  /** How often a run, and a call that waits, look at the scripts. */
  lookMs: 1_000,
  /** A script that is saved unchanged during more attempts of a call is saved by the program itself. */
  repeatsAfterSaving: 2,
});

/** Of the report of a run. Its table, logs and previews together stay below 20 MB. */
export const reportLimits = Object.freeze({
  /** Beyond either, the table is a sample. */
  rows: 100_000,
  tableBytes: 12_000_000,
  /** The part of a sample that failed calls may take. */
  failedShare: 0.5,
  /** A sample has so many of the lowest and of the highest values of each numeric column. */
  extremes: 10,
  /** Columns of inputs, and of results. */
  columns: 100,
  /** Characters of an input or result, and of an error. */
  cellChars: 300,
  errorChars: 1_000,
  /** Calls whose logs are read, characters from the end of each, and bytes of all. */
  logs: 2_000,
  logChars: 8_000,
  logsBytes: 2_500_000,
  /** Calls whose arrays are shown, arrays of each, and bytes of all previews. */
  previewCalls: 200,
  previewArrays: 8,
  previewsBytes: 3_000_000,
  /** Bytes of one result, and of all, that are read for previews. */
  resultBytes: 128 * 2 ** 20,
  resultsBytes: 512 * 2 ** 20,
  /** Points of a curve, and pixels of each side of an image. */
  curvePoints: 240,
  imagePixels: 64,
  /** Causes of failures that are listed, and calls that are named for each. */
  causes: 50,
  causeCalls: 20,
  /** A cause is said to go with some values of an input if it has at most so many. */
  commonValues: 3,
  /** Nor is that said if chance alone would give it more often than this. */
  chance: 0.05,
  /** Starts of the run, and source files, that are listed. */
  starts: 10,
  sourceFiles: 20,
});
