// Schemas of the RPC requests to schedulers, workers and nannies, with Dask's op and field names. "acme only" marks
// extensions to Dask's protocol. Replies have no schema, and are described in comments. Each table maps an op to
// its fields. The scheduler has three tables (`schedulerRequests`, `adminRequests` and `extensionRequests`), and
// workers and nannies one each. The readers built from them are at the end.
import {
  amount,
  anything,
  bool,
  byteCount,
  bytes,
  capacity,
  count,
  duration,
  either,
  integer,
  key,
  list,
  literal,
  type MessageOf,
  mapOf,
  messageReader,
  name,
  nullable,
  number,
  optional,
  payload,
  seconds,
  slotCount,
  text,
  verbatim,
  workerName,
} from "./schema.js";
import { workerStatus } from "./streams.js";

/** Marks a peer as acme's in its handshake and registration. Whether two peers fit is up to `release`. */
export const acmeProtocol = 1;

/** The oldest Dask release whose clients and workers are accepted, as year and month. */
export const oldestDask = [2025, 4] as const;

/** Checks whether a release such as `"2024.8.1"` predates `oldestDask`. False if it cannot be parsed. */
export function isOldDask(release: string): boolean {
  const [year = Number.NaN, month = Number.NaN] = release.split(".").map(Number);
  return year < oldestDask[0] || (year === oldestDask[0] && month < oldestDask[1]);
}

const requester = optional(name);
const workers = optional(list(workerName));
const timeout = optional(duration);
const workerGrouping = literal("address", "host", "name", "job");

/** Options for choosing workers to close. A pickled function as `key`, which Dask allows, is rejected. */
const closeOptions = {
  memory_ratio: optional(amount),
  n: optional(integer),
  key: optional(either(workerGrouping, bytes)),
  minimum: optional(count),
  target: optional(count),
  attribute: optional(literal("address", "host", "name")),
};

/** acme only: restricts a cluster manager's query to workers of one language, in its own jobs. */
const workerFilter = { lang: optional(name), jobs: optional(list(name)) };

/** Requests about workers, clients, data and task states. */
const schedulerRequests = {
  /** Returns a description of the cluster. `n_workers` −1 lists all workers, and 0 lists none. */
  identity: { n_workers: optional(integer) },
  "register-client": {
    client: name,
    versions: optional(anything),
    acme: optional(integer),
  },
  "register-worker": {
    address: name,
    status: workerStatus,
    nthreads: slotCount,
    name: either(name, number),
    now: number,
    resources: mapOf(name, amount),
    memory_limit: nullable(amount),
    local_directory: optional(name),
    services: optional(anything),
    nanny: nullable(name),
    pid: optional(count),
    versions: optional(anything),
    metrics: mapOf(name, anything),
    extra: mapOf(name, anything),
    stimulus_id: name,
    server_id: optional(name),
    /** acme only: the stored results and running tasks of a reconnecting worker. */
    held: optional(mapOf(key, byteCount)),
    running: optional(mapOf(key, count)),
    /** acme only: the worker count of the previous scheduler, or 0 on first registration. */
    workers: optional(count),
  },
  register_nanny: { address: name },
  heartbeat_worker: {
    address: name,
    now: number,
    metrics: mapOf(name, anything),
    executing: optional(mapOf(key, seconds)),
    extensions: optional(anything),
    /** acme only: distinguishes this worker from an old process at the same address. */
    server_id: optional(name),
    /** acme only: the current call number of each running map task. */
    calls: optional(mapOf(key, count)),
  },
  /** Returns {status, data: {key: Serialized}} or {status: "error", keys}. */
  gather: { keys: list(key), serializers: optional(anything) },
  /** Returns the list of keys. */
  scatter: {
    data: mapOf(key, payload),
    workers,
    client: name,
    broadcast: optional(either(bool, slotCount)),
    // A string may also be in clock format, such as "01:00:00", which the scheduler parses later.
    timeout: optional(either(name, duration)),
  },
  who_has: { keys: optional(list(key)) },
  has_what: { workers },
  /** Returns {key: bytes}, or {prefix: bytes} if `summary` is true. Unlike in Dask, it defaults to false. */
  nbytes: { keys: optional(list(key)), summary: optional(bool) },
  processing: { workers },
  ncores: { workers },
  /** `lang` (acme only) selects the workers of one language. */
  ncores_running: { workers, lang: optional(name) },
  /** Sends the request `msg` to every worker, and returns {address: reply}. */
  broadcast: {
    msg: anything,
    workers,
    hosts: optional(list(name)),
    nanny: optional(bool),
    on_error: optional(literal("raise", "return", "return_pickle", "ignore")),
    /** acme only: a worker that does not reply within this time counts as failed. */
    timeout: optional(seconds),
    serializers: optional(anything),
  },
  proxy: { msg: anything, worker: name, serializers: optional(anything) },
  unregister: { address: name, stimulus_id: optional(name) },
  /** Returns {address: identity} for the retired workers. */
  retire_workers: {
    workers,
    names: optional(list(either(name, number))),
    close_workers: optional(bool),
    remove: optional(bool),
    // Passed to workers_to_close if neither `workers` nor `names` is given.
    ...closeOptions,
    // acme only: lets running tasks finish first.
    drain: optional(bool),
    // acme only: what the worker does if no other worker can take over its unique results.
    untaken: optional(literal("stay", "wait", "drop")),
    // acme only: retires all workers of a job at once, or none of them.
    together: optional(bool),
    stimulus_id: optional(name),
  },
  /** Returns how many workers the current workload could use. `key` and `nthreads` are acme only. */
  adaptive_target: {
    target_duration: optional(either(amount, name)),
    key: optional(workerGrouping),
    nthreads: optional(count),
    ...workerFilter,
  },
  /** Returns the `attribute` of each worker that could be retired. */
  workers_to_close: { ...closeOptions, ...workerFilter },
  /** acme only: returns {version, workers, next_task}. `workers` is null if unchanged since `version`. */
  worker_sights: { version: optional(name) },
  /** acme only: returns the numbers of a map's calls that are among the longest-running tasks. */
  longest_calls: { map: name },
  /** acme only: the connection then carries `RelayedBytes` of a map's lines, or of one of them. */
  serve_lines: { hub: name },
  open_line: { hub: name, line: count, worker: name },
  /** acme only: returns [[key, worker, elapsed milliseconds]] for the running tasks. */
  running_tasks: {},
  /**
   * acme only: a cluster manager reports how many workers may still start, and why others are missing.
   * `never` means that some will not start unless the user requests something different.
   */
  expect_workers: { cluster: name, coming: count, why: optional(text), never: optional(bool) },
  /**
   * acme only: reports the batch jobs that may still have processes. A task started by an unresponsive
   * worker of such a job is not started elsewhere. `started` adds tasks begun under an earlier scheduler.
   */
  running_jobs: {
    jobs: list(name),
    started: optional(list(key)),
    job: optional(name),
  },
  restart: {
    client: optional(name),
    timeout,
    wait_for_workers: optional(bool),
    stimulus_id: optional(name),
  },
  /** Returns {address: "OK" | "removed" | "timed out"}. */
  restart_workers: {
    workers,
    client: optional(name),
    timeout,
    wait_for_workers: optional(bool),
    on_error: optional(literal("raise", "return")),
    stimulus_id: optional(name),
  },
  retry: { keys: list(key), client: optional(name) },
  update_data: {
    who_has: mapOf(key, list(name)),
    nbytes: mapOf(key, byteCount),
    client: optional(name),
  },
  /**
   * acme only: returns {key: [address]}, the workers to upload to, and registers the data there at once. A
   * key has no address if no worker can take it now. `except` lists workers that the client cannot reach.
   */
  place_data: {
    nbytes: mapOf(key, byteCount),
    client: name,
    workers,
    broadcast: optional(either(bool, slotCount)),
    except: optional(list(name)),
  },
  add_keys: { worker: name, keys: list(key) },
  set_resources: { worker: name, resources: mapOf(name, amount) },
  /** As in Dask, `worker` maps each key to its allowed workers, or to null to lift the restriction. */
  set_restrictions: { worker: mapOf(key, nullable(either(name, list(workerName)))) },
  /** Returns {status: "OK", run_spec}, from which a worker sets up its part of a shuffle, or an error. */
  shuffle_get: { id: name, worker: name },
  shuffle_get_or_create: { shuffle_id: name, key, worker: name },
  /** Restricts a task to the worker that holds its partition. */
  shuffle_restrict_task: { id: name, run_id: integer, key, worker: name },
  /** Reports that all inputs have been sent. Returns null once every participant has been notified. */
  shuffle_barrier: { id: name, run_id: integer, consistent: bool },
  get_task_status: { keys: list(key) },
  get_story: { keys_or_stimuli: list(key) },
  /** acme only: returns text that explains why a task is not running. */
  explain: { key },
  set_metadata: { keys: list(key), value: verbatim },
  get_metadata: { keys: list(key), default: optional(verbatim) },
  versions: {},
  /** `successor` (acme only) means that a new scheduler has taken over, and peers should connect to it. */
  terminate: { successor: optional(bool) },
};

const workerRequests = {
  identity: {},
  /** Returns {status: "OK", data}, which the caller acknowledges with "OK", or {status: "busy"}. */
  get_data: { keys: list(key), who: requester, serializers: optional(anything) },
  /** Returns {status: "OK", nbytes}. */
  update_data: { data: mapOf(key, payload) },
  gather: { who_has: mapOf(key, list(name)) },
  free_keys: { keys: list(key), stimulus_id: optional(name) },
  keys: {},
  ping: {},
  versions: {},
  get_logs: { n: optional(count) },
  get_story: { keys_or_stimuli: list(key) },
  /** Returns a tree of samples. Times are in seconds since the epoch, and `key` is a function name. */
  profile: {
    start: optional(number),
    stop: optional(number),
    key: optional(name),
    server: optional(bool),
  },
  terminate: { reason: optional(text) },
};

const nannyRequests = {
  identity: {},
  instantiate: {},
  kill: { reason: optional(text), timeout: optional(amount) },
  restart: { reason: optional(text), timeout: optional(amount) },
  terminate: { reason: optional(text) },
  close_gracefully: { reason: optional(text) },
  get_logs: { n: optional(count) },
};

const stimulus_id = optional(name);
/** Seconds since the epoch, or a span of time before now such as `"10s"`. */
const timePoint = optional(either(number, name));
/** A pickle, which only Python opens. */
const pickle = either(bytes, payload);
const plugin = { plugin: bytes, name, idempotent: optional(bool) };

/** Administrative requests: data placement, plugins, profiles, logs and dumps. */
const adminRequests = {
  /** Returns nil, or {status: "partial-fail", keys} with the keys that no worker holds. */
  replicate: {
    keys: list(key),
    n: optional(integer),
    workers,
    branching_factor: optional(integer),
    delete: optional(bool),
    stimulus_id,
  },
  /** Returns {status: "OK"} or {status: "partial-fail", keys}. */
  rebalance: { keys: optional(list(key)), workers, stimulus_id },
  /** Controls the Active Memory Manager. Returns a boolean for "running", and nil otherwise. */
  amm_handler: { method: literal("start", "stop", "run_once", "running") },
  /** Returns {address: reply} for current workers. Later workers get the plugin when they register. */
  register_worker_plugin: plugin,
  unregister_worker_plugin: { name },
  register_nanny_plugin: plugin,
  unregister_nanny_plugin: { name },
  /** Only the plugin of `upload_file` is accepted, for the processes that materialize graphs. */
  register_scheduler_plugin: plugin,
  unregister_scheduler_plugin: { name },
  /** Runs a pickled function in the scheduler's Python helper, and returns {status: "OK", result}. */
  run_function: {
    function: pickle,
    args: optional(anything),
    kwargs: optional(anything),
    wait: optional(bool),
  },
  /** In Dask, runs a function periodically. Rejected here, except for Dask's own progress bars. */
  feed: {
    function: optional(pickle),
    setup: optional(pickle),
    teardown: optional(pickle),
    interval: optional(either(number, name)),
  },
  /** acme only: starts profiling, and returns the `last_count` to pass to `performance_report`. */
  start_performance_report: {},
  /** Returns an HTML report of the tasks that ran since `start`. */
  performance_report: {
    start: optional(number),
    last_count: optional(count),
    code: optional(text),
    mode: optional(text),
  },
  /** Returns {address: {key: frames}} for running tasks, or only for `keys` and their dependencies. */
  call_stack: { keys: optional(list(key)) },
  /** Returns a merged tree of samples, or {address: tree}. */
  profile: {
    workers,
    scheduler: optional(bool),
    server: optional(bool),
    merge_workers: optional(bool),
    start: optional(number),
    stop: optional(number),
    key: optional(name),
  },
  /** Returns the scheduler's log as [[level, line]]. `logs` is an alias. */
  get_logs: { n: optional(count) },
  logs: { n: optional(count) },
  /** Returns {address: [[level, line]]}. */
  worker_logs: { n: optional(count), workers, nanny: optional(bool) },
  log_event: { topic: either(name, list(name)), msg: verbatim },
  /** Returns [[seconds, message]] for one topic, or {topic: [[seconds, message]]} for all. */
  events: { topic: optional(name) },
  /** Returns [{key, worker, status, nbytes, thread, type, typename, startstops, …}]. */
  get_task_stream: {
    start: timePoint,
    stop: timePoint,
    count: optional(count),
    start_index: optional(count),
  },
  get_task_stream_index: {},
  /** Returns {prefix: {memory, erred, released, processing, waiting}}. */
  get_task_prefix_states: {},
  /** Returns the identity without metrics, then streams ["add", {workers}] and ["remove", address]. */
  subscribe_worker_status: {},
  /** Returns {scheduler, workers, versions}, a full dump of the cluster's state. */
  get_cluster_state: { exclude: optional(list(name)) },
  /** Writes the dump to a local file. Other URLs are rejected, because they need a Python library. */
  dump_cluster_state_to_url: { url: text, exclude: optional(list(name)), format: optional(name) },
  /** Returns {disk, memory, network}: bytes per second by data size, averaged over the workers. */
  benchmark_hardware: {},
  /** Returns the pickled run spec of a Python task, so that it can be run elsewhere. */
  get_runspec: { key },
  /** Returns the key of the task whose failure caused these keys to fail, or nil if none failed. */
  get_error_cause: { keys: list(key) },
  /** Starts sampling every `interval` seconds, and returns the key for `memory_sampler_stop`. */
  memory_sampler_start: {
    client: name,
    measure: literal(
      "process",
      "managed",
      "spilled",
      "unmanaged",
      "unmanaged_old",
      "unmanaged_recent",
      "optimistic",
      "managed_total",
    ),
    interval: number,
  },
  /** Returns [[seconds since the epoch, bytes]]. */
  memory_sampler_stop: { key: name },
  /** Returns the time at which the cluster became idle, in epoch seconds, or nil while it is busy. */
  check_idle: {},
  /** Every Dask server supports `echo` and `dump_state`. */
  echo: { data: optional(verbatim) },
  dump_state: { exclude: optional(list(name)) },
};

/** Requests that transfer a value or a lease. After cancelling one, read its reply, since it may have succeeded. */
export const withdrawableOps: ReadonlySet<string> = new Set([
  "variable_get",
  "queue_get",
  "queue_put",
  "semaphore_acquire",
]);

/**
 * Requests to Dask's scheduler extensions: variables, queues, events, semaphores, multi-locks, datasets and
 * task metadata. A name can be any hashable, serializable Python value, so names are read as keys.
 */
const extensionRequests = {
  /** Has either the `key` of a future, or `data`. */
  variable_set: {
    name: key,
    key: optional(key),
    data: optional(verbatim),
    timeout,
    client: optional(name),
  },
  /** Returns {type: "msgpack", value} or {type: "Future", value: key, token, state, exception?, …}. */
  variable_get: { name: key, client: optional(name), timeout },
  queue_create: { name: key, maxsize: optional(capacity) },
  queue_put: { name: key, key: optional(key), data: optional(verbatim), timeout },
  /** Returns a record like that of `variable_get` but without a token, or a list of them with `batch`. */
  queue_get: { name: key, timeout, batch: optional(either(bool, integer)) },
  queue_qsize: { name: key },
  /** Returns whether the event was set before the timeout. */
  event_wait: { name: key, timeout },
  event_set: { name: key },
  event_clear: { name: key },
  event_is_set: { name: key },
  semaphore_register: { name: key, max_leases: capacity, lease_timeout: timeout },
  /** Returns whether a lease was acquired in time. Repeating a `lease_id` does not take a second lease. */
  semaphore_acquire: { name: key, timeout, lease_id: name },
  semaphore_release: { name: key, lease_id: name },
  semaphore_refresh_leases: { name: key, lease_ids: list(name) },
  semaphore_close: { name: key },
  /** Returns the number of leases held. */
  semaphore_value: { name: key },
  /** Returns whether `num_locks` of the locks were acquired in time. */
  multi_lock_acquire: {
    locks: list(key),
    id: name,
    timeout,
    num_locks: optional(count),
  },
  multi_lock_release: { id: name },
  /** Waits for `uid` to arrive on the client's stream, so that earlier messages are handled first. */
  publish_put: {
    names: list(key),
    keys: list(list(key)),
    data: list(payload),
    override: optional(bool),
    client: name,
    uid: name,
  },
  publish_delete: { names: list(key), client: name, uid: name },
  publish_list: {},
  /** Returns {data, keys} or nil for each name. */
  publish_get: { names: list(key) },
  start_task_metadata: { name },
  /** Returns {metadata: {key: …}, state: {key: …}} for tasks submitted and ended during collection. */
  stop_task_metadata: { name: optional(name) },
};

export type ExtensionRequest = MessageOf<typeof extensionRequests>;

/** The ops of all {@link ExtensionRequest}s, for code that only forwards them. */
export const extensionOps = Object.keys(extensionRequests) as readonly ExtensionRequest["op"][];

const allSchedulerRequests = { ...adminRequests, ...schedulerRequests, ...extensionRequests };

export type SchedulerRequest = MessageOf<typeof allSchedulerRequests>;
/**
 * Selects the workers that a cluster manager's query covers (default: all). Workers and tasks of another
 * `lang` are ignored. Workers outside `jobs` can take tasks and data, but the manager cannot start or stop
 * them.
 */
export type OwnWorkers = {
  [K in keyof typeof workerFilter]?:
    | Extract<SchedulerRequest, { op: "adaptive_target" }>[K]
    | undefined;
};
export type WorkerRequest = MessageOf<typeof workerRequests>;
export type NannyRequest = MessageOf<typeof nannyRequests>;
export const schedulerRequest = messageReader(allSchedulerRequests);
export const workerRequest = messageReader(workerRequests);
export const nannyRequest = messageReader(nannyRequests);
