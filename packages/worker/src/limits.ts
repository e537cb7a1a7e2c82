// The limits and timings of the worker's core (state machine), executors (threads and processes that run
// tasks), shell (I/O), nanny and `doctor` command. Defaults match Dask's where it has them.
// User-configurable settings are in shell/worker-options.ts.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

/** Widens literal types to `number`, so that tests can override the limits. */
type Numbers<T> = { readonly [Name in keyof T]: number };

/** Below this duration a task counts as short: messaging is a large part of its cost. */
const shortMs = 5;
/** The longest delay before the core learns that a task has finished. */
const resultDelayMs = 20;

/** The limits of the worker core. */
export const workerLimits = Object.freeze({
  /** How much work of known duration a slot prefetches. */
  prefetchMs: 2,
  /** The prefetch limit for short tasks without inputs. It is larger so that results can be batched. */
  shortPrefetchMs: 30,
  shortMs,
  /** One task may always queue behind a running task that is expected to take at most this long. */
  prefetchNextMs: 100,
  /** The most tasks that a slot prefetches. */
  prefetchCount: 256,
  /** Replaces `prefetchCount` for tasks with inputs, since the inputs of a queued task cannot be spilled. */
  prefetchCountWithInputs: 64,
  /** The limit on the expected result size of a slot's queue. These results arrive even if the worker pauses. */
  prefetchBytes: 4 * MiB,
  /** An execution is overdue when it exceeds its expected duration by this much. */
  overdueMs: resultDelayMs,
  /** Tasks whose spilled inputs are read ahead, beyond the number of slots. */
  readAheadTasks: 1,
  /** The most bytes requested from a peer at once. A larger value is requested alone. */
  fetchBytes: 50 * MiB,
  /** The most concurrent fetches, with at most one per peer. */
  incomingConnections: 10,
  /** The fraction of the memory limit that incoming transfers may use. */
  incomingFraction: 0.1,
  /** The most peers served at once. */
  outgoingConnections: 50,
  /** The most peers served at once while paused. */
  outgoingConnectionsPaused: 1,
  /** The fraction of the memory limit that values being served may use. */
  outgoingFraction: 0.1,
  /** The back-off after a peer answers "busy". */
  busyRetryMs: 150,
  /** How often the scheduler is asked who has a missing key. */
  refreshWhoHasMs: 1_000,
  /**
   * Fractions of the memory limit. Spilling starts when stored values exceed `targetFraction` or process
   * memory exceeds `spillFraction`. The worker pauses when process memory exceeds `pauseFraction`.
   */
  targetFraction: 0.6,
  spillFraction: 0.7,
  pauseFraction: 0.8,
  /** Values being written to disk at once. */
  spillsAtOnce: 8,
  /** The delay before retrying a failed spill. */
  spillRetryMs: 10_000,
  /** The shorter retry delay after a spill file has been deleted. */
  spillRetryFreedMs: 200,
  /** A worker without free descriptors exits after this long, since it cannot accept connections either. */
  outOfFilesMs: 10_000,
  /** How long a retired worker waits for running tasks to finish and their programs to clean up. */
  lastTasksMs: 5_000,
  /** The delay before logging that the scheduler is lost. */
  logLossDelayMs: 1_000,
  /** How long the worker tries to reconnect before it exits. */
  reconnectMs: 60_000,
  /** The timeout for a heartbeat's reply. */
  heartbeatAnswerMs: 30_000,
  /** How long a Python-only task is first held for another worker to steal. */
  pythonHoldMs: 100,
  /** The factor by which the hold time grows each time the task comes back. */
  pythonHoldGrowth: 4,
  /** How often a Python-only task is rescheduled before it fails. */
  pythonRounds: 5,
  /** How long the worker pretends to be paused after rescheduling such a task. */
  pythonPauseMs: 1_000,
  /** The most Python-only tasks whose rounds are tracked. */
  maxPythonKeys: 10_000,
  /** The most failed tasks kept for queries. */
  maxErredTasks: 1_000,
  /** How long reports of dropped values may be delayed while tasks are being started. */
  reportDroppedDelayMs: 100,
  /** How long `task-finished` may be delayed if a dependent shorter than `quickMs` is already running. */
  reportFinishedDelayMs: 5,
  quickMs: 1,
  /** The most transfer and disk timings reported with one task. */
  maxReportedTimings: 100,
  /** The number of recent transitions kept for `get_story`. */
  storyEntries: 4_096,
});
export type WorkerLimits = Numbers<typeof workerLimits>;

/**
 * The exit codes of a worker process. The nanny does not restart a worker that was asked to exit, lost its
 * scheduler, or was refused, because a restart would not help.
 */
export const exitCodes = Object.freeze({ asked: 0, mistake: 70, schedulerLost: 75, refused: 78 });

/** The limits for spill files. */
export const storeLimits = Object.freeze({
  /** The concurrency limit, applied separately to writes, reads and deletions. */
  filesAtOnce: workerLimits.spillsAtOnce,
  /** The read size, except within a large frame. */
  chunkBytes: 64 * KiB,
  /** The largest single read or write. Node uses signed 32-bit sizes. */
  callBytes: 1_024 * MiB,
  /** While descriptors are exhausted, opening is retried at this interval for up to `openMs`. */
  openRetryMs: 50,
  openMs: workerLimits.outOfFilesMs,
});

/** The limits on freed memory that glibc's malloc keeps for reuse. */
export const mallocLimits = Object.freeze({
  /** The trim threshold at startup and under memory pressure, as in Dask's workers. */
  minTrimThresholdBytes: 64 * KiB,
  /** The lowest mmap threshold, which is glibc's default. */
  leastMappedBytes: 128 * KiB,
  /** malloc is tuned only after this many page faults, because loading the binding costs 25 ms and 4 MB. */
  pageFaults: 50_000,
  /** The tuned trim threshold per thread, which is the most that glibc would choose itself. */
  trimThresholdBytes: 64 * MiB,
  /** The fraction of the memory limit that all threads together may keep. */
  trimThresholdFraction: 0.1,
  /** The interval at which other free memory is returned to the system. */
  trimMs: 1_000,
  /** The largest fraction of time spent on trimming. */
  trimShare: 0.02,
  /** Above this fraction of the memory limit, memory is trimmed at every measurement. */
  shortFraction: 0.5,
  /** The largest fraction of time spent on trimming above `shortFraction`. */
  shortTrimShare: 0.25,
});

/** The sizes, counts and timeouts of executors. */
export const execLimits = Object.freeze({
  /** Frames of at least this size get their own buffer, shared between threads. */
  sharedFrameBytes: 64 * KiB,
  /** Results up to this size are included in the `task-finished` message. */
  inlineBytes: 64 * KiB,
  /** The most executions that a thread can hold. Others wait in the slot's queue. */
  cells: 512,
  /** Bytes of one cell: the state of an execution and, when it fits, its result. */
  cellBytes: KiB,
  /** The time between aborting a cancelled task's signal and killing its executor. */
  cancelGraceMs: 500,
  /** A thread that was terminated and is not gone after this long is stuck in native code. */
  stuckMs: 5_000,
  /** An executor yields to its own timers and messages after this long without a pause. */
  yieldMs: 10,
  /** The executor may delay reporting results if its next task is expected to take less than this. */
  quickMs: 0.2,
  /** The longest time for which an executor delays reporting results before such a quick task. */
  ringLaterMs: 1,
  /** Before a task shorter than this, results may wait until the executor yields or reaches its last task. */
  shortMs,
  /** The interval at which the control thread polls for delayed results. */
  pollMs: resultDelayMs,
  /** How long to wait for a dead child process's pipes to drain. */
  drainMs: 200,
  /** The delay after an executor fails to start. It doubles up to `startRetryMaxMs`. */
  startRetryMs: 100,
  startRetryMaxMs: 30_000,
  /** A child process that ran nothing for this long is closed. */
  idleChildMs: 60_000,
  /** How long a thread is kept as a spare after its seceded task has finished. */
  restingThreadMs: 10_000,
  /** Last bytes of a child's stderr that are kept, to tell why it died. */
  stderrTailBytes: 8 * KiB,
  /** Memory is checked each time this many bytes have been received or released. */
  checkEveryBytes: 32 * MiB,
  /** Garbage is collected when the process has grown by half, and by at least this much. */
  garbageBytes: 128 * MiB,
  /** Garbage is also collected when the process has grown by this fraction of the memory limit. */
  garbageFraction: 0.05,
  /** The largest fraction of time spent on forced collections. */
  collectShare: 0.25,
  /**
   * Replaces `collectShare` after a large result, so that the result is freed before the next call creates
   * its own.
   */
  resultCollectShare: 0.5,
  /**
   * Above this fraction of the memory limit, collections are not throttled. One runs whenever the bytes
   * received and released add up to `garbageFraction` of the limit.
   */
  urgentFraction: workerLimits.pauseFraction,
  /** The profiler's sampling interval, as in Dask. */
  sampleMs: 10,
  /** How long sampling continues after the last profile request. */
  samplingMs: 10_000,
  /** How long the first profile request waits for samples if tasks are running. */
  firstSamplesMs: 500,
  /** The interval at which the profiler looks for new executors. */
  syncExecutorsMs: 250,
  /** The longest wait for samples from an executor in uninterruptible code. */
  samplesAnswerMs: 1_000,
  /** The largest fraction of a thread's time spent on delivering samples to polling requests. */
  samplesShare: 0.02,
  /** The time resolution of stored samples. */
  sampledMs: 100,
  /** Above this many counters, older samples are merged to a lower resolution. */
  sampledCounts: 100_000,
  /** Above this many call tree nodes, the profile is reset. */
  sampledCalls: 50_000,
  /** The maximum stack depth, as in Dask. */
  sampledDepth: 100,
  /** The most task endings recorded between two profile requests. */
  sampledTasks: 100_000,
});
export type ExecLimits = Numbers<typeof execLimits>;

/** The timings for detecting that a signal to the whole job interrupted a task. */
export const signalLimits = Object.freeze({
  /** A task that took less than this has not waited for a child process. */
  childMs: 2,
  /** A signal reaches all processes of a job within this time. */
  spreadMs: 500,
  /** After a child process exits, a task waits for such a signal for at most this fraction of its run time. */
  waitShare: 0.05,
});

/** The limits on the text that shows a failed task's arguments. */
export const argumentLimits = Object.freeze({
  /** The nesting depth. `items` limits the elements shown per array. */
  depth: 2,
  items: 10,
  stringLength: 200,
  textLength: 1_000,
  /** Above this size, excluding buffers, only types are shown, because inspecting the values would be slow. */
  inspectedBytesMax: 256 * KiB,
});

/** The timings of connections and processes. */
export const shellLimits = Object.freeze({
  /** The first delay before reconnecting to the scheduler. It doubles up to `reconnectMaxMs`. */
  reconnectMinMs: 100,
  reconnectMaxMs: 1_000,
  /** A `get_data` fails after this long without progress. */
  transferStallMs: 300_000,
  heartbeatTimeoutMs: 30_000,
  /** How often the contact file is checked for a new address while the scheduler does not respond. */
  addressCheckMs: 2_000,
  registerTimeoutMs: 30_000,
  /** The delay before a starting worker logs that it is waiting for the scheduler. */
  firstWaitingMs: 250,
  /** The interval at which that message is repeated, also while reconnecting. */
  waitingMessageMs: 60_000,
  /** How often this process' real memory is measured (dask's 100 ms, doubled). */
  memoryProbeMs: 200,
  /** The heartbeat interval on standby. After 6 s, the scheduler would check whether the worker is reachable. */
  standbyHeartbeatS: 5,
  /** The number of log lines kept for `get_logs`. */
  logLines: 1_000,
  /** The interval over which CPU use is measured. */
  processorMs: 1_000,
  /** The shared pages of child processes are recounted when memory has grown by this factor. */
  exactGrowthFactor: 1.1,
  /** How often dask's `keep-alive` goes to the scheduler. */
  keepAliveMs: 60_000,
  /** The grace period after SIGTERM, for finishing tasks and handing over unique results. */
  leaveGraceMs: 10_000,
  /** The grace period after the nanny has died, in which case the whole cluster may be gone. */
  orphanGraceMs: 1_000,
  /** The grace period at the end of --lifetime, when there is no hurry. */
  lifetimeGraceMs: 30_000,
  /** How long the nanny waits beyond the worker's grace period before killing it. */
  nannyExtraMs: 3_000,
  /** The polling interval for a missing contact file. */
  contactFilePollMs: 200,
  /** A signal that follows the first one within this time is the same request. */
  signalEchoMs: 1_000,
});

/** The limits of the nanny. */
export const nannyLimits = Object.freeze({
  /** Restarts without a delay after the child was last registered. */
  immediateRestarts: 3,
  /** The first delay after the immediate restarts. It doubles each time. */
  backOffMs: 500,
  backOffMaxMs: 30_000,
  /** Starts without one registration before the nanny gives up. */
  startsWithoutRegistration: 12,
  /** The fraction of the memory limit at which the child is killed. */
  terminateFraction: 0.95,
  /** A request that waits for the child to be registered is refused after this long. */
  registrationMs: 60_000,
  /** The default time between SIGTERM and SIGKILL. */
  killGraceMs: 10_000,
});
export type NannyLimits = Numbers<typeof nannyLimits>;

/** Exit codes of the nanny's own process. */
export const nannyExitCodes = Object.freeze({ asked: 0, crashLoop: 70 });

/** The thresholds of `acme-worker doctor`. */
export const doctorLimits = Object.freeze({
  /** The oldest node that works: major, minor. */
  node: [20, 19] as const,
  /** The recommended Node version, which caches compiled code between starts. */
  recommendedNode: 22,
  /** The minor version of glibc 2 that official Node builds need. */
  glibcMinor: 28,
  openFiles: 4_096,
  openFilesLeast: 256,
  spaceGib: 1,
  certificateDays: 7,
  /**
   * A clock skew above `skewMs` is a warning. Above `skewMaxMs` it is a failure, because certificates are
   * backdated by only an hour.
   */
  skewMs: 60_000,
  skewMaxMs: 3_600_000,
  connectMs: 5_000,
  /** The timeout for a reply from a busy scheduler. */
  answerMs: 10_000,
  /** How long to wait for a contact file. */
  findMs: 2_000,
});
