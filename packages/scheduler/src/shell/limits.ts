// Every bound of the scheduler's shell by name; those of the core are in core/limits.ts.
// What may be set by a user is no limit but an option, and stands with the options.
const MiB = 2 ** 20;

export const shellLimits = Object.freeze({
  /** Unsent bytes on a link above which the core is told of a backlog. */
  backlogBytes: MiB,
  /** A worker may have unsent bytes for its whole memory limit; without one, so many. */
  unlimitedWorkerQueueBytes: 65_536 * MiB,
  /** Peers asked at once for the values of one gather. */
  gatherPeers: 64,
  /** Keys asked of one peer in one message, so that no reply grows without bound. */
  gatherKeysPerMessage: 10_000,
  /** Bytes asked of one worker in one message, which it holds twice; one larger value goes alone. */
  gatherBytesPerMessage: 16 * MiB,
  /** A gather whose holders are all busy asks again after this, dask's pause. */
  gatherBusyPauseMs: 150,
  /** And gives up after this long: the keys are reported missing to whoever asked. */
  gatherBusyMaxMs: 300_000,
  /** For the machine of a silent worker to accept a connection. */
  reachMs: 3_000,
  /** A `get_data` or `update_data` has failed when no byte has moved for so long. */
  transferStallMs: 300_000,
  /** For a request that is passed on to workers (`broadcast`, `proxy`); one that is gone ends it at once. */
  forwardTimeoutMs: 24 * 3_600_000,
  /** Time that replies about very many tasks take of each turn, whoever waits for them. */
  longRepliesPerTurnMs: 5,
  /** A reply about fewer tasks is written at once. */
  longReplyLength: 1_000,
  /** How many of them are made at the same time; others wait, and take no memory. */
  longRepliesAtOnce: 2,
  /** Connections that are told which workers come and go. */
  workerWatchers: 1_000,
  /** Bytes of uploaded files kept for those who unfold graphs. */
  uploadBytes: 512 * MiB,
  /** Workers asked for a page's profile, and for how long one may take to answer a page. */
  profileWorkers: 32,
  pageAnswerMs: 5_000,
  /** Performance reports that are recorded at a time, and how often workers are asked meanwhile. */
  recordings: 100,
  askForSamplesMs: 5_000,
  /** Lines of a worker's log on its page. */
  pageLogLines: 200,
  /** Share of all samples below which a call is not shown. */
  profileShare: 0.002,
  /** Depth of a tree of profile samples. */
  profileDepth: 500,
  /** Failed tasks and workers that a report tells all about. */
  reportTasks: 100,
  reportWorkers: 32,
  /** Pause between two looks for a progress bar. */
  feedMinMs: 50,
  feedMaxMs: 60_000,
  /** Request line and headers of an HTTP request. */
  httpHeaderBytes: 16 * 1024,
  httpHeaders: 64,
  /** For the headers, for a request, between two requests, and for a reader who does not read. */
  httpTimeoutMs: 10_000,
  /**
   * Beyond them the connection without a request for longest makes room. A browser opens up to six for a
   * page, and a hundred pages are open at once.
   */
  httpConnections: 640,
  /** Requests that wait for the end of the scheduler: one per browser. */
  endRequests: 64,
  /** How long a scheduler that shuts down waits for those that do not read their answer. */
  endAnswerMs: 500,
  /** A task stream with so many parts is not in that answer. */
  endTimelineParts: 4,
  /** Between two times that the core is told how busy it was. */
  measureMs: 500,
  /** An answer over HTTP that is longer is compressed for clients that accept gzip. */
  gzipBytes: 8 * 1024,
  /** A status younger than this is shown again, so that many readers cost what one does. */
  statusAgeMs: 250,
  /** One that took long to make is shown for longer, so that it takes no more than this share of the time. */
  answerShare: 0.005,
  statusAgeMaxMs: 1_000,
  /** Longest pause between two looks at whether anything happened. */
  idleLookMaxMs: 60_000,
});
