// Limits for the workers and batch jobs to which a map sends its calls.

export const dispatchLimits = Object.freeze({
  /** How long the idle local workers of a Python kernel stay, as loky's do. */
  warmMs: 300_000,
  /** If the Python processes of a map take longer than this to end, its workers are closed instead of kept. */
  renewMs: 10_000,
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
  /** Different warnings about programs that one map prints; the logs of calls have all. */
  programWarnings: 10,
  /** How often the slots of a cluster are counted; while there are none or they change; when none is told. */
  slotsMs: 10_000,
  firstSlotsMs: 500,
  noWorkersMs: 3_000,
  /** Bytes of what all calls share, with the function, that are worth a warning. */
  sharedToldBytes: 50_000_000,
});
