// Every number that decides where and when a task runs. scheduling-cases.test.ts shows what a change of
// one does to the cases that are known to be hard.
const MiB = 2 ** 20;

export const policyLimits = Object.freeze({
  /** The prefetch window of one thread, or of one unit of a resource: expected run time, … */
  prefetchMs: 40,
  /** … tasks, however short they are, … */
  prefetchTasks: 256,
  /** … and bytes of arguments and expected results. Two tasks always fit. */
  prefetchBytes: 16 * MiB,
  /** Behind a task that is shorter than this, a second one always fits. */
  shortTaskMs: 100,
  /** Tasks that are not root tasks may fill time and tasks so many times over. */
  prefetchDepth: 2,
  /** A window with more tasks than this per thread is refilled only when it is half empty. */
  refillTasks: 4,
  /** A worker is stalled if a thread is idle and an input is so much later than expected. */
  stalledMs: 1_000,
  /** Tasks of one chain that a worker gets before their inputs exist. */
  chainTasks: 32,

  /** Duration assumed for a function that never ran, unless it is configured. */
  unknownDurationMs: 500,
  /** Weight of the newest run in the average duration of a function. */
  durationWeight: 0.5,
  /** Time to ask another process for anything at all: an input, or a task to steal. */
  latencyMs: 10,
  /** Python sends a dict, list, set or tuple item by item, and neither worker computes meanwhile. */
  collectionBytesPerSecond: 2e6,
  /** The most that this adds, since a large collection is more likely to hold a few arrays. */
  collectionMs: 1_000,

  /** Dask's test for root tasks: their group depends on fewer tasks than this. */
  rootDependencies: 5,
  /** A task with more inputs than this joins no range and is part of no chain. */
  fanIn: 32,
  /** Later tasks that are looked at for the work that follows a task, and for the join of its range. */
  lookahead: 8,
  /** Tasks form a range only if moving a result takes this share of the time to compute it. */
  rangeTransferShare: 0.1,

  /** Workers, queues or tasks that one decision compares; of more, a sample is taken. */
  sampleSize: 20,
  /** The idle worker that finished last is preferred until it holds so much more than another. */
  warmWorkerBytes: 16 * MiB,
  /** How often idle workers look again for tasks to steal. */
  stealIntervalMs: 100,
});
