// Every bound of this package by name: of the core, the executors, the shell, nannies and the
// doctor. Nothing else here may invent a number of its own. Defaults are dask's where dask has one.
// What a user may set is no limit but an option, in shell/worker-options.ts.

const KiB = 2 ** 10;
const MiB = 2 ** 20;

/** Of some kind, as tests may set them too. */
type Numbers<T> = { readonly [Name in keyof T]: number };

/** The messages of a task that takes no longer are a good part of what it costs. */
const shortMs = 5;
/** The end of a task is known to the core after this at the latest. */
const knownMs = 20;

/** Of the core. */
export const workerLimits = Object.freeze({
  /** Work that one slot prefetches, where durations are known. */
  prefetchMs: 2,
  /** The same of short tasks without inputs, so that their ends can be told together. */
  shortPrefetchMs: 30,
  shortMs,
  /** Behind a running execution that is known to take no longer, the next one may wait in its slot. */
  prefetchNextMs: 100,
  /** Tasks that one slot prefetches. */
  prefetchCount: 256,
  /** The same where they have inputs, which cannot be spilled meanwhile. */
  prefetchCountWithInputs: 64,
  /** Results of the executions that wait in one slot: they come even if the worker pauses. */
  prefetchBytes: 4 * MiB,
  /** A running execution is overdue when it takes this much longer than its tasks did so far. */
  overdueMs: knownMs,
  /** Tasks whose spilled inputs are read ahead, beyond the number of slots. */
  readAheadTasks: 1,
  /** Bytes asked of a peer in one message; one larger value goes alone. */
  fetchBytes: 50 * MiB,
  /** Fetches under way at once, one per peer. */
  incomingConnections: 10,
  /** Part of the memory limit that may be under way to us. */
  incomingFraction: 0.1,
  /** Peers served at once. */
  outgoingConnections: 50,
  /** The same while paused. */
  outgoingConnectionsPaused: 1,
  /** Part of the memory limit that may be served at once: read back, pinned, on its way out. */
  outgoingFraction: 0.1,
  /** A peer that said busy is left alone this long. */
  busyRetryMs: 150,
  /** How often the scheduler is asked who has a missing key. */
  refreshWhoHasMs: 1_000,
  /** Parts of the memory limit: values kept in memory, process memory that spills, that pauses. */
  targetFraction: 0.6,
  spillFraction: 0.7,
  pauseFraction: 0.8,
  /** Values being written to disk at once. */
  spillsAtOnce: 8,
  /** After a full disk nothing is spilled for this long, … */
  spillRetryMs: 10_000,
  /** … or for this long after a file of ours was removed. */
  spillRetryFreedMs: 200,
  /** A worker that can open no file for this long ends, since nobody can connect to it either. */
  outOfFilesMs: 10_000,
  /** Once a leaving worker may go: for running tasks to end, and their programs to clean up. */
  lastTasksMs: 5_000,
  /** Without the scheduler the worker says so after this long, … */
  tellLossMs: 1_000,
  /** … and gives up after this long. */
  reconnectMs: 60_000,
  /** A heartbeat without any answer is given up after this long. */
  heartbeatAnswerMs: 30_000,
  /** A task that only Python can run is held this long for others to steal, … */
  pythonHoldMs: 100,
  /** … so many times longer each time that it comes, … */
  pythonHoldGrowth: 4,
  /** … is given back so often, and then fails. */
  pythonRounds: 5,
  /** After giving some back a worker is not to be chosen for this long. */
  pythonAsideMs: 1_000,
  /** Of so many tasks it is known how often they came. */
  pythonKeysKept: 10_000,
  /** Failed tasks remembered for whoever asks. */
  erredTasksKept: 1_000,
  /** While tasks start, the scheduler hears this late of values that were dropped, … */
  tellDroppedMs: 100,
  /** … and of a quick task after which the next of its chain runs already. */
  tellFollowedMs: 5,
  quickMs: 1,
  /** Transfers, reads and writes that are told with one task. */
  movesTold: 100,
  /** Entries in the story ring. */
  storyEntries: 4_096,
});
export type WorkerLimits = Numbers<typeof workerLimits>;

/**
 * Exit codes of a worker process. The nanny starts no worker again that was asked to go, lost its
 * scheduler, or was refused: the next one would fare no better.
 */
export const exitCodes = Object.freeze({ asked: 0, mistake: 70, schedulerLost: 75, refused: 78 });

/** Of the files of spilled values. */
export const storeLimits = Object.freeze({
  /** So many are written at a time, so many read, and so many removed. */
  filesAtOnce: workerLimits.spillsAtOnce,
  /** Read at once, unless a large frame is under way. */
  chunkBytes: 64 * KiB,
  /** Of one read or write: node counts them in 32 bits with a sign. */
  callBytes: 1_024 * MiB,
  /** While the process has no descriptor left, opening is tried this often, and for so long. */
  openRetryMs: 50,
  openMs: workerLimits.outOfFilesMs,
});

/** Of the freed memory that glibc's malloc keeps for its next use. */
export const mallocLimits = Object.freeze({
  /** What it keeps at first and while memory is short, as in dask's workers. */
  leastKeptBytes: 64 * KiB,
  /** Then blocks of this size get pages of their own: glibc's default. */
  leastMappedBytes: 128 * KiB,
  /** It may keep more once the process has taken so many new pages: telling it costs 25 ms and 4 MB. */
  pageFaults: 50_000,
  /** Then a thread keeps this for good, which is the most that glibc would choose by itself, … */
  keptBytes: 64 * MiB,
  /** … and all slots together no more than this part of the memory limit. */
  keptFraction: 0.1,
  /** The rest is given back this often, … */
  trimMs: 1_000,
  /** … in at most this part of the time. */
  trimShare: 0.02,
  /** Above this part of its limit memory is short, and given back whenever it is measured, … */
  shortFraction: 0.5,
  /** … in at most this part of the time. */
  shortTrimShare: 0.25,
});

/** Of executors: sizes, counts, and how long code that hangs is waited for. */
export const execLimits = Object.freeze({
  /** Frames of at least this many bytes live in memory of their own, shared between threads. */
  sharedFrameBytes: 64 * KiB,
  /** Values up to this many bytes travel with the message that reports them. */
  inlineBytes: 64 * KiB,
  /** Executions that one thread may hold; more wait here. */
  cells: 512,
  /** Bytes of one cell: the state of an execution and, when it fits, its result. */
  cellBytes: KiB,
  /** Between the AbortSignal of a cancelled task and the end of its executor. */
  cancelGraceMs: 500,
  /** A thread that was terminated and is not gone after this long is stuck in native code. */
  stuckMs: 5_000,
  /** An executor yields to its own timers and messages after this long without a pause. */
  yieldMs: 10,
  /** Before a task whose like took less than this, results may wait for the next ones, … */
  quickMs: 0.2,
  /** … for no longer than this; … */
  ringLaterMs: 1,
  /** … before a short one, until the executor yields or comes to its last task. */
  shortMs,
  /** The control thread looks by itself after this, should one of them take long. */
  lookMs: knownMs,
  /** What a dead child process may still have in its pipes is awaited this long. */
  drainMs: 200,
  /** First pause after an executor that never became ready; doubled up to the second. */
  startRetryMs: 100,
  startRetryMaxMs: 30_000,
  /** A child process that ran nothing for this long is closed. */
  idleChildMs: 60_000,
  /** A thread whose task has seceded and ended waits so long for another to secede. */
  restingThreadMs: 10_000,
  /** Last bytes of a child's stderr that are kept, to tell why it died. */
  stderrTailBytes: 8 * KiB,
  /** Garbage is looked after each time so many bytes have come or gone, … */
  lookEveryBytes: 32 * MiB,
  /** … and collected when the process has grown by half and by at least this, … */
  garbageBytes: 128 * MiB,
  /** … or by this part of the memory limit, … */
  garbageFraction: 0.05,
  /** … in at most this part of the time. */
  collectShare: 0.25,
  /** After a large result in more of it, since the next call would otherwise need memory for two. */
  resultCollectShare: 0.5,
  /** Above this part of the memory limit, whenever `garbageFraction` of it has come or gone. */
  urgentFraction: workerLimits.pauseFraction,
  /** Between two samples of what a thread computes, as in dask, … */
  sampleMs: 10,
  /** … which are taken for this long after somebody has asked. */
  samplingMs: 10_000,
  /** While something runs, the first who asks waits for so much of it. */
  firstSamplesMs: 500,
  /** Threads that began meanwhile are sampled after this. */
  lookForThreadsMs: 250,
  /** Code that cannot be interrupted keeps back an answer for no longer. */
  samplesAnswerMs: 1_000,
  /** Part of the time in which threads give their samples to who looks again and again. */
  samplesShare: 0.02,
  /** Samples of so long are counted together, … */
  sampledMs: 100,
  /** … and of longer once there are so many counts, … */
  sampledCounts: 100_000,
  /** … of so many functions, each counted by the way it was called, … */
  sampledCalls: 50_000,
  /** … at most so deep in each other, as in dask. */
  sampledDepth: 100,
  /** Tasks whose samples are told apart, between two questions. */
  sampledTasks: 100_000,
});
export type ExecLimits = Numbers<typeof execLimits>;

/** Of telling whether a signal to the whole job has cut a task short. */
export const signalLimits = Object.freeze({
  /** A task that took less than this has not waited for a child process. */
  childMs: 2,
  /** A signal reaches all processes of a job within this time. */
  spreadMs: 500,
  /** After a child process has ended, a task waits for that signal for at most this part of its time. */
  waitShare: 0.05,
});

/** Of the text that tells what a failed task was called with. */
export const argumentLimits = Object.freeze({
  /** Objects in each other, and items of each. */
  depth: 2,
  items: 10,
  stringLength: 200,
  textLength: 1_000,
  /** Of arguments with more in them, buffers aside, only kinds are told: looking takes long. */
  lookedBytes: 256 * KiB,
});

/** Of sockets and processes. */
export const shellLimits = Object.freeze({
  /** First pause before connecting to the scheduler again; doubles up to the longest. */
  reconnectMinMs: 100,
  reconnectMaxMs: 1_000,
  /** A `get_data` has failed when no byte has moved for so long. */
  transferStallMs: 300_000,
  heartbeatTimeoutMs: 30_000,
  /** While the scheduler gives no answer: between two looks whether the contact file names another one. */
  silentSchedulerMs: 2_000,
  registerTimeoutMs: 30_000,
  /** A worker that waits for its first scheduler says so after this long, … */
  firstWaitingMs: 250,
  /** … and then this often, as does one that has lost its scheduler. */
  stillWaitingMs: 60_000,
  /** How often this process' real memory is measured (dask's 100 ms, doubled). */
  memoryProbeMs: 200,
  /** Between the heartbeats of a worker on standby. After 6 s, the scheduler would check that it is reachable. */
  standbyHeartbeatS: 5,
  /** Lines of its log that a worker remembers for who asks. */
  logLines: 1_000,
  /** Over how much time it is measured how busy it was. */
  processorMs: 1_000,
  /** Pages that its child processes share are counted again when their memory grows by this factor. */
  exactGrowthFactor: 1.1,
  /** How often dask's `keep-alive` goes to the scheduler. */
  keepAliveMs: 60_000,
  /** After SIGTERM: for running tasks to finish and unique results to be handed over. */
  leaveGraceMs: 10_000,
  /** The same when the nanny is gone, and with it perhaps the whole cluster. */
  orphanGraceMs: 1_000,
  /** The same at the end of --lifetime, which nobody is in a hurry about. */
  lifetimeGraceMs: 30_000,
  /** What a nanny grants its worker beyond the worker's own grace, before it kills it. */
  nannyExtraMs: 3_000,
  /** How often a contact file that is not there yet is looked for. */
  contactFilePollMs: 200,
  /** A signal that follows the first one within this time is the same request. */
  signalEchoMs: 1_000,
});

/** Of the nanny. */
export const nannyLimits = Object.freeze({
  /** Restarts without a delay after the child was last registered. */
  immediateRestarts: 3,
  /** Delay of the first restart after those; doubled each time. */
  backOffMs: 500,
  backOffMaxMs: 30_000,
  /** Starts without one registration before the nanny gives up. */
  startsWithoutRegistration: 12,
  /** Part of the memory limit at which the child is killed. */
  terminateFraction: 0.95,
  /** A request that waits for the child to be registered is refused after this long. */
  registrationMs: 60_000,
  /** Between SIGTERM and SIGKILL when a request names no time. */
  killGraceMs: 10_000,
});
export type NannyLimits = Numbers<typeof nannyLimits>;

/** Exit codes of the nanny's own process. */
export const nannyExitCodes = Object.freeze({ asked: 0, crashLoop: 70 });

/** What is enough for the doctor. */
export const doctorLimits = Object.freeze({
  /** The oldest node that works: major, minor. */
  node: [20, 19] as const,
  /** From this one on compiled code is kept between starts. */
  nodeWished: 22,
  /** Of glibc 2, for node's own builds. */
  glibcMinor: 28,
  openFiles: 4_096,
  openFilesLeast: 256,
  spaceGib: 1,
  certificateDays: 7,
  /** Certificates are valid from an hour before they are made. */
  skewMs: 60_000,
  skewMaxMs: 3_600_000,
  connectMs: 5_000,
  /** For an answer of a scheduler that is busy. */
  answerMs: 10_000,
  /** For a contact file to appear. */
  findMs: 2_000,
});
