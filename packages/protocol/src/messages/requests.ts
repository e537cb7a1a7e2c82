// Requests (rpc): what a scheduler, a worker and a nanny answer, with dask's ops and field names.
// Replies are plain wire values, described beside each op where they are not a simple status. What each
// does is decided where it is answered.
import {
  amount,
  anything,
  asSent,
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
  workerName,
} from "./schema.js";
import { workerStatus } from "./streams.js";

/**
 * Raised with every change after which an older peer would misunderstand a newer one. Peers say
 * theirs when they register.
 */
export const acmeProtocol = 1;

/** The first release of dask whose peers are let in: year and month. */
export const oldestDask = [2025, 4] as const;

/** Whether a release such as `"2024.8.1"` is older than that; false for what is no number. */
export function isOldDask(release: string): boolean {
  const [year = Number.NaN, month = Number.NaN] = release.split(".").map(Number);
  return year < oldestDask[0] || (year === oldestDask[0] && month < oldestDask[1]);
}

const who = optional(name);
const workers = optional(list(workerName));
const timeout = optional(duration);
const workerGrouping = literal("address", "host", "name", "job");

/** In dask `key` is a pickled function, which is refused. */
const closeOptions = {
  memory_ratio: optional(amount),
  n: optional(integer),
  key: optional(either(workerGrouping, bytes)),
  minimum: optional(count),
  target: optional(count),
  attribute: optional(literal("address", "host", "name")),
};

/** Ours: a cluster asks about the workers of one language, in the jobs that are its own. */
const ownWorkers = { lang: optional(name), jobs: optional(list(name)) };

/** Workers, clients, their data and what tasks are at. */
const schedulerRequests = {
  /** → the cluster's self-description; `n_workers` −1 lists all workers, 0 none. */
  identity: { n_workers: optional(integer) },
  "register-client": {
    client: name,
    versions: optional(anything),
    acme: optional(integer),
    /** Ours: it reads messages in columns. */
    columns: optional(bool),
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
    /** Ours: what a worker that comes back already holds and runs; empty at first. */
    held: optional(mapOf(key, byteCount)),
    running: optional(mapOf(key, count)),
    /** Ours: a `compute-task` with the run id of what it runs needs no `free-keys` before it. */
    resumes: optional(bool),
    /** Ours: how many workers its last scheduler had; 0 at first. */
    workers: optional(count),
    /** Ours: it reads messages in columns, and answers them in kind. */
    columns: optional(bool),
  },
  register_nanny: { address: name },
  heartbeat_worker: {
    address: name,
    now: number,
    metrics: mapOf(name, anything),
    executing: optional(mapOf(key, seconds)),
    extensions: optional(anything),
    /** Ours: an old process under the same address must not refresh the new one. */
    server_id: optional(name),
    /** Ours: the call that each running task of a map is at. */
    calls: optional(mapOf(key, count)),
  },
  /** → {status, data: {key: Serialized}} or {status: "error", keys} */
  gather: { keys: list(key), serializers: optional(anything) },
  /** → [keys] */
  scatter: {
    data: mapOf(key, payload),
    workers,
    client: name,
    broadcast: optional(either(bool, slotCount)),
    // A text may also be a clock's, such as "01:00:00", which the shell reads.
    timeout: optional(either(name, duration)),
  },
  who_has: { keys: optional(list(key)) },
  has_what: { workers },
  /** → {key: bytes}; `summary`, the default: {prefix: bytes} */
  nbytes: { keys: optional(list(key)), summary: optional(bool) },
  processing: { workers },
  ncores: { workers },
  /** `lang`, which is ours: only of workers that run this language. */
  ncores_running: { workers, lang: optional(name) },
  /** → {address: reply} of a request that every worker answers. */
  broadcast: {
    msg: anything,
    workers,
    hosts: optional(list(name)),
    nanny: optional(bool),
    on_error: optional(literal("raise", "return", "return_pickle", "ignore")),
    /** Ours: a worker that has not answered by then has failed. */
    timeout: optional(seconds),
    serializers: optional(anything),
  },
  proxy: { msg: anything, worker: name, serializers: optional(anything) },
  unregister: { address: name, stimulus_id: optional(name) },
  /** → {address: identity of the retired worker} */
  retire_workers: {
    workers,
    names: optional(list(either(name, number))),
    close_workers: optional(bool),
    remove: optional(bool),
    // Without workers and names: how workers_to_close is asked for them.
    ...closeOptions,
    // Ours: what runs there may end first.
    drain: optional(bool),
    // Ours: if nobody can take what only it holds, it works on, waits for somebody, or drops it.
    untaken: optional(literal("stay", "wait", "drop")),
    // Ours: the workers of a job leave at one moment, or all stay.
    together: optional(bool),
    stimulus_id: optional(name),
  },
  /** → how many workers the work at hand could use; `key` as below, both are ours. */
  adaptive_target: {
    target_duration: optional(either(amount, name)),
    key: optional(workerGrouping),
    nthreads: optional(count),
    ...ownWorkers,
  },
  /** → [attribute] of workers that could go; in dask `key` is a function. */
  workers_to_close: { ...closeOptions, ...ownWorkers },
  /** Ours → {version, workers, next_task}: every worker in a few words; null: as at `version`. */
  worker_sights: { version: optional(name) },
  /** Ours: → [numbers] of the calls of a map that are among the longest runs. */
  longest_calls: { map: name },
  /** Ours: → [[key, worker, milliseconds so far]] of the tasks that are running. */
  running_tasks: {},
  /**
   * Ours: who starts workers tells how many may still come, and in words why others are not here;
   * `never`: some will not come as long as nobody asks for something else.
   */
  expect_workers: { cluster: name, coming: count, why: optional(text), never: optional(bool) },
  /**
   * Ours: the batch jobs that may have processes, according to the queue. A task that a silent worker of such a
   * job has started does not start elsewhere. `started` adds tasks from the time of an earlier scheduler.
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
  /** → {address: "OK" | "removed" | "timed out"} */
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
   * Ours → {key: [address]}: the client will put data on these workers; the scheduler counts on it
   * already. Nobody for a key: no worker can take it now. `except`: whom the client cannot reach.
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
  /** dask's shape: {key: [worker, …]} or null to lift the restriction. */
  set_restrictions: { worker: mapOf(key, nullable(either(name, list(workerName)))) },
  /** What a worker makes its part of a P2P shuffle from → {status: "OK", run_spec} or an error. */
  shuffle_get: { id: name, worker: name },
  shuffle_get_or_create: { shuffle_id: name, key, worker: name },
  /** The task belongs to the worker that has its partition. */
  shuffle_restrict_task: { id: name, run_id: integer, key, worker: name },
  /** All inputs are handed over → null once every participant has heard of it. */
  shuffle_barrier: { id: name, run_id: integer, consistent: bool },
  get_task_status: { keys: list(key) },
  get_story: { keys_or_stimuli: list(key) },
  /** Ours: why is this task not running? → text */
  explain: { key },
  set_metadata: { keys: list(key), value: asSent },
  get_metadata: { keys: list(key), default: optional(asSent) },
  versions: {},
  /** `successor`, which is ours: another scheduler has taken its place, and its peers go there. */
  terminate: { successor: optional(bool) },
};

const worker = {
  identity: {},
  /** → {status: "OK", data} and the peer then says "OK", or {status: "busy"} */
  get_data: { keys: list(key), who, serializers: optional(anything) },
  /** → {status: "OK", nbytes} */
  update_data: { data: mapOf(key, payload) },
  gather: { who_has: mapOf(key, list(name)) },
  free_keys: { keys: list(key), stimulus_id: optional(name) },
  keys: {},
  ping: {},
  versions: {},
  get_logs: { n: optional(count) },
  get_story: { keys_or_stimuli: list(key) },
  /** → a tree of samples; seconds since the epoch, and the name of a function */
  profile: {
    start: optional(number),
    stop: optional(number),
    key: optional(name),
    server: optional(bool),
  },
  terminate: { reason: optional(text) },
};

const nanny = {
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
const moment = optional(either(number, name));
/** A pickle, which only Python opens. */
const pickle = either(bytes, payload);
const plugin = { plugin: bytes, name, idempotent: optional(bool) };

/** By which people look after a cluster: where data lies, plugins, profiles, logs, dumps. */
const operations = {
  /** → nil, or {status: "partial-fail", keys} of data that nobody holds */
  replicate: {
    keys: list(key),
    n: optional(integer),
    workers,
    branching_factor: optional(integer),
    delete: optional(bool),
    stimulus_id,
  },
  /** → {status: "OK"} or {status: "partial-fail", keys} */
  rebalance: { keys: optional(list(key)), workers, stimulus_id },
  /** → what the method of the memory manager returns: nil, or whether it runs. */
  amm_handler: { method: literal("start", "stop", "run_once", "running") },
  /** → {address: reply} of the workers that are there; later ones get it when they register. */
  register_worker_plugin: plugin,
  unregister_worker_plugin: { name },
  register_nanny_plugin: plugin,
  unregister_nanny_plugin: { name },
  /** A pickled object of Python: only that of `upload_file` is taken, by those who unfold graphs. */
  register_scheduler_plugin: plugin,
  unregister_scheduler_plugin: { name },
  /** → {status: "OK", result} of a pickled function, which runs in a Python beside the scheduler. */
  run_function: {
    function: pickle,
    args: optional(anything),
    kwargs: optional(anything),
    wait: optional(bool),
  },
  /** The same again and again: refused, but for the progress bars of dask itself. */
  feed: {
    function: optional(pickle),
    setup: optional(pickle),
    teardown: optional(pickle),
    interval: optional(either(number, name)),
  },
  /** Ours → a number for `last_count` of the report; until then workers take samples. */
  start_performance_report: {},
  /** → a page about what ran since `start`, as text. */
  performance_report: {
    start: optional(number),
    last_count: optional(count),
    code: optional(text),
    mode: optional(text),
  },
  /** → {address: {key: frames}} of what runs; `keys`: only of these and what they wait for. */
  call_stack: { keys: optional(list(key)) },
  /** → a tree of samples, merged or {address: tree} */
  profile: {
    workers,
    scheduler: optional(bool),
    server: optional(bool),
    merge_workers: optional(bool),
    start: optional(number),
    stop: optional(number),
    key: optional(name),
  },
  /** → [[level, line]] of this scheduler, `logs` is the same */
  get_logs: { n: optional(count) },
  logs: { n: optional(count) },
  /** → {address: [[level, line]]} */
  worker_logs: { n: optional(count), workers, nanny: optional(bool) },
  log_event: { topic: either(name, list(name)), msg: asSent },
  /** → [[seconds, message]] of a topic, or {topic: [[seconds, message]]} */
  events: { topic: optional(name) },
  /** → [{key, worker, status, nbytes, thread, type, typename, startstops, …}] */
  get_task_stream: {
    start: moment,
    stop: moment,
    count: optional(count),
    start_index: optional(count),
  },
  get_task_stream_index: {},
  /** → {prefix: {memory, erred, released, processing, waiting}} */
  get_task_prefix_states: {},
  /** → identity without metrics; then ["add", {workers}] and ["remove", address] as they happen */
  subscribe_worker_status: {},
  /** → {scheduler, workers, versions}: all that everybody knows, for a file. */
  get_cluster_state: { exclude: optional(list(name)) },
  /** Into a file of the scheduler's machine; other URLs need a Python library: refused. */
  dump_cluster_state_to_url: { url: text, exclude: optional(list(name)), format: optional(name) },
  /** → {disk, memory, network}: bytes per second by size, averages over the workers. */
  benchmark_hardware: {},
  /** → Pickled: what a task of a Python client does, for running it elsewhere. */
  get_runspec: { key },
  /** → the key of the task that failed first, on which these keys depend; nil if none failed. */
  get_error_cause: { keys: list(key) },
  /** → the name by which it is stopped; samples are taken each `interval` seconds. */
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
  /** → [[seconds since the epoch, bytes]] */
  memory_sampler_stop: { key: name },
  /** → seconds since the epoch since when nothing happens; nil while something does. */
  check_idle: {},
  /** What every server of dask answers. */
  echo: { data: optional(asSent) },
  dump_state: { exclude: optional(list(name)) },
};

/** Their reply hands something over, or says so: a caller that waits no longer must still read it. */
export const withdrawableOps: ReadonlySet<string> = new Set([
  "variable_get",
  "queue_get",
  "queue_put",
  "semaphore_acquire",
]);

/**
 * What dask's scheduler extensions are asked: variables, queues, events, semaphores, locks of several
 * names, datasets and metadata of tasks. Names are whatever Python can hash and the wire can carry, so
 * they are keys.
 */
const extensionRequests = {
  /** Either `key`, of a future, or `data`. */
  variable_set: {
    name: key,
    key: optional(key),
    data: optional(asSent),
    timeout,
    client: optional(name),
  },
  /** → {type: "msgpack", value} or {type: "Future", value: key, token, state, exception?, …} */
  variable_get: { name: key, client: optional(name), timeout },
  queue_create: { name: key, maxsize: optional(capacity) },
  queue_put: { name: key, key: optional(key), data: optional(asSent), timeout },
  /** → a record as of `variable_get` without token; with `batch` a list of them */
  queue_get: { name: key, timeout, batch: optional(either(bool, integer)) },
  queue_qsize: { name: key },
  /** → whether it was set in time */
  event_wait: { name: key, timeout },
  event_set: { name: key },
  event_clear: { name: key },
  event_is_set: { name: key },
  semaphore_register: { name: key, max_leases: capacity, lease_timeout: timeout },
  /** → whether there was a lease in time; the same id asked twice is one lease */
  semaphore_acquire: { name: key, timeout, lease_id: name },
  semaphore_release: { name: key, lease_id: name },
  semaphore_refresh_leases: { name: key, lease_ids: list(name) },
  semaphore_close: { name: key },
  /** → leases that are held */
  semaphore_value: { name: key },
  /** → whether `num_locks` of the locks were got in time */
  multi_lock_acquire: {
    locks: list(key),
    id: name,
    timeout,
    num_locks: optional(count),
  },
  multi_lock_release: { id: name },
  /** `uid` comes on the client's stream too: what it sent there before is seen first. */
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
  /** → [{data, keys} or nil] */
  publish_get: { names: list(key) },
  start_task_metadata: { name },
  /** → {metadata: {key: …}, state: {key: …}} of the tasks that came and ended since the start */
  stop_task_metadata: { name: optional(name) },
};

export type ExtensionRequest = MessageOf<typeof extensionRequests>;

/** All of {@link ExtensionRequest}, for who passes them on unread. */
export const extensionOps = Object.keys(extensionRequests) as readonly ExtensionRequest["op"][];

const scheduler = { ...operations, ...schedulerRequests, ...extensionRequests };

export type SchedulerRequest = MessageOf<typeof scheduler>;
/**
 * Whom a cluster's question is about; default: all workers. Those of another `lang` are not counted,
 * nor are its tasks. Those outside `jobs` take work and data, but it can neither start nor end them.
 */
export type OwnWorkers = {
  [K in keyof typeof ownWorkers]?:
    | Extract<SchedulerRequest, { op: "adaptive_target" }>[K]
    | undefined;
};
export type WorkerRequest = MessageOf<typeof worker>;
export type NannyRequest = MessageOf<typeof nanny>;
export const schedulerRequest = messageReader(scheduler);
export const workerRequest = messageReader(worker);
export const nannyRequest = messageReader(nanny);
