// Fixed limits and timeouts of the scheduler's I/O code. Those of its state machine (the "core") are in
// core/limits.ts, and user settings are in SchedulerServerOptions.
const MiB = 2 ** 20;

export const shellLimits = Object.freeze({
  /** The lines of a map are held up while this much of them waits for its program. */
  lineQueueBytes: 4 * 2 ** 20,
  /** How long the lines of a worker outlast its stream, so that its processes can end. */
  lineEndMs: 15_000,
  /** Unsent bytes on a connection above which a backlog is reported to the core. */
  backlogBytes: MiB,
  /** The send queue limit for a worker without a memory limit. Other workers use their memory limit. */
  unlimitedWorkerQueueBytes: 65_536 * MiB,
  /** How often a waiting request checks whether a restarted scheduler has read its clients' messages. */
  settlingPollMs: 100,
  /** Peers asked at once for the values of one gather. */
  gatherPeers: 64,
  /** Keys asked of one peer in one message, so that no reply grows without bound. */
  gatherKeysPerMessage: 10_000,
  /** Bytes per `get_data`, which the worker must hold twice. A larger value is requested alone. */
  gatherBytesPerMessage: 16 * MiB,
  /** The delay before retrying when all holders are busy, as in Dask. */
  gatherBusyPauseMs: 150,
  /** How long holders may stay busy before their keys are reported as missing. */
  gatherBusyMaxMs: 300_000,
  /** The connection timeout when probing an unresponsive worker's machine. */
  reachMs: 3_000,
  /** A `get_data` or `update_data` fails after this long without progress. */
  transferStallMs: 300_000,
  /** The timeout of forwarded requests (`broadcast`, `proxy`). Losing the worker ends them at once. */
  forwardTimeoutMs: 24 * 3_600_000,
  /** The time per event loop turn that all long replies together may use. */
  longRepliesPerTurnMs: 5,
  /** A reply about fewer tasks than this is encoded at once. */
  longReplyLength: 1_000,
  /** Long replies built concurrently. Others wait without using memory. */
  longRepliesAtOnce: 2,
  /** Connections subscribed to worker status changes. */
  workerWatchers: 1_000,
  /** Bytes of uploaded files kept for materializing graphs. */
  uploadBytes: 512 * MiB,
  /** Workers sampled for the dashboard's profile. */
  profileWorkers: 32,
  /** The timeout of the dashboard's requests to workers. */
  pageAnswerMs: 5_000,
  /** Performance reports being recorded at once. */
  recordings: 100,
  /** The interval at which workers are asked to keep profiling during a recording. */
  profileRenewMs: 5_000,
  /** Lines of a worker's log on its page. */
  pageLogLines: 200,
  /** Share of all samples below which a stack frame is omitted from a profile. */
  profileShare: 0.002,
  /** Depth of a tree of profile samples. */
  profileDepth: 500,
  /** Failed tasks and workers whose details a report includes. */
  reportTasks: 100,
  reportWorkers: 32,
  /** The bounds on a progress bar's update interval. */
  feedMinMs: 50,
  feedMaxMs: 60_000,
  /** Request line and headers of an HTTP request. */
  httpHeaderBytes: 16 * 1024,
  httpHeaders: 64,
  /** The timeout for receiving headers or a request, for idle connections, and for stalled readers. */
  httpTimeoutMs: 10_000,
  /**
   * Open HTTP connections, above which the longest idle one is closed. Allows for a hundred dashboards with
   * six connections each.
   */
  httpConnections: 640,
  /** Requests that wait for the end of the scheduler: one per browser. */
  endRequests: 64,
  /** How long shutdown waits for slow readers of `/end.json`. */
  endAnswerMs: 500,
  /** A timeline with this many parts or more is omitted from `/end.json`. */
  endTimelineParts: 4,
  /** The interval at which the core receives its measured busy time. */
  measureMs: 500,
  /** Larger HTTP responses are compressed for clients that accept gzip. */
  gzipBytes: 8 * 1024,
  /** How long a JSON response is cached, so that many readers cost no more than one. */
  statusAgeMs: 250,
  /** The share of the scheduler's time that may go into one JSON page. Slow pages are cached longer to keep to it. */
  answerShare: 0.005,
  /** The longest time for which a JSON response is cached. */
  statusAgeMaxMs: 1_000,
  /** The maximum interval between idle checks. */
  idleCheckMaxMs: 60_000,
});
