// The constants of the scheduling policy. scheduling-cases.test.ts shows how changing one affects the known
// hard cases.
//
// A worker's "window" holds the unfinished tasks sent to it (window.ts). A "root task" has no or few
// inputs. A "range" is a run of root tasks whose results feed the same task (ranges.ts). A "chain" is a
// sequence of dependent tasks that is sent to one worker in advance (chains.ts).
const MiB = 2 ** 20;

export const policyLimits = Object.freeze({
  /** The expected run time that fits in the prefetch window, per thread or unit of a resource. */
  prefetchMs: 40,
  /** The most tasks in a thread's window, however short they are. */
  prefetchTasks: 256,
  /** The bytes of arguments and expected results in a thread's window. Two tasks always fit. */
  prefetchBytes: 16 * MiB,
  /** A task shorter than this always leaves room in the window for a second task. */
  shortTaskMs: 100,
  /** The factor by which non-root tasks may exceed the window's limits on time and tasks. */
  prefetchDepth: 2,
  /** A window with more tasks than this per thread is refilled only when it is half empty. */
  refillTasks: 4,
  /** A worker is stalled if a thread is idle while an input is overdue by this much. */
  stalledMs: 1_000,
  /** Tasks of one chain that a worker gets before their inputs exist. */
  chainTasks: 32,

  /** Duration assumed for a function that never ran, unless it is configured. */
  unknownDurationMs: 500,
  /** Weight of the newest run in the average duration of a function. */
  durationWeight: 0.5,
  /** The assumed round-trip time of a request, such as fetching an input or stealing a task. */
  latencyMs: 10,
  /** The rate at which Python sends a dict, list, set or tuple: item by item, blocking both workers. */
  collectionBytesPerSecond: 2e6,
  /** The cap on that extra time, since a large collection probably holds just a few arrays. */
  collectionMs: 1_000,

  /** Dask's test for root tasks: their group depends on fewer tasks than this. */
  rootDependencies: 5,
  /** A task with more inputs than this joins no range and is part of no chain. */
  fanIn: 32,
  /** The downstream tasks examined to estimate follow-up work, or to find where a range's results meet. */
  lookahead: 8,
  /** Tasks form a range only if moving a result takes this share of the time to compute it. */
  rangeTransferShare: 0.1,

  /** The most workers, queues or tasks that one decision compares. Larger sets are sampled. */
  sampleSize: 20,
  /** The most recently active idle worker is preferred, unless it holds this much more data than another. */
  warmWorkerBytes: 16 * MiB,
  /** How often idle workers look again for tasks to steal. */
  stealIntervalMs: 100,
});
