// The batched streams between scheduler and workers, and between scheduler and clients, both
// directions, op by op with dask's field names. No meaning here: what a message does is decided in the
// cores.
import { nativeGraph, nativeRunSpec } from "./native-graph.js";
import {
  amount,
  anyKey,
  anything,
  asSent,
  bool,
  byteCount,
  bytes,
  count,
  either,
  integerIn,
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
  record,
  remark,
  seconds,
  serialized,
  text,
} from "./schema.js";

/**
 * How a process or thread ended that ran a task, in a word, so that nobody need read messages meant for
 * people. `memory`: its memory limit, or its heap, was too small. `killed`: by SIGKILL, which the system
 * sends when the machine has none left. `crashed`: by another signal, as native code does.
 * `ended`: it exited by itself. `failed`: it could not be spoken with. `gone`: the worker was lost
 * with it, and nobody could tell.
 */
export type Death = (typeof deaths)[number];

export const deaths = ["memory", "killed", "crashed", "ended", "failed", "gone"] as const;

const startStop = mapOf(name, anything);
const wireBytes = either(bytes, payload);

/** Statuses a worker reports, dask's words. */
export const workerStatus = literal(
  "init",
  "running",
  "paused",
  "closing",
  "closed",
  "closing_gracefully",
  "failed",
  "stopping",
  "stopped",
  "starting",
  "created",
  "dont_reply",
  "undefined",
  "closing_no_nanny",
);
export type WorkerStatus = ReturnType<typeof workerStatus>;

const workerMessages = {
  "task-finished": {
    key,
    run_id: count,
    nbytes: byteCount,
    type: nullable(wireBytes),
    typename: name,
    metadata: optional(asSent),
    thread: optional(anything),
    startstops: list(startStop),
    stimulus_id: name,
    /** Between our own peers: the value itself when it is small. */
    result: optional(serialized),
  },
  "task-erred": {
    key,
    /** A Python worker says -1 of an input that it cannot open. */
    run_id: integerIn(-1, Number.MAX_SAFE_INTEGER),
    exception: wireBytes,
    traceback: nullable(wireBytes),
    exception_text: text,
    traceback_text: text,
    thread: optional(anything),
    startstops: list(startStop),
    stimulus_id: name,
    /** Ours: the executor died with the task. */
    died: optional(bool),
    /** Ours: and how. */
    death: optional(literal(...deaths)),
    /** Ours: what its function was called with, shortened. */
    arguments_text: optional(text),
  },
  "release-worker-data": { key, keys: optional(list(key)), stimulus_id: name },
  "add-keys": { keys: list(key), stimulus_id: name },
  "long-running": { key, run_id: count, compute_duration: nullable(seconds), stimulus_id: name },
  reschedule: { key, stimulus_id: name },
  "request-refresh-who-has": { keys: list(key), stimulus_id: name },
  "steal-response": { key, state: nullable(name), stimulus_id: name },
  /** `reason` is ours: why it is paused, for people. */
  "worker-status-change": {
    status: workerStatus,
    stimulus_id: name,
    reason: optional(text),
    /** Ours, with `closing_gracefully`: the worker stays until its running tasks have ended. */
    drain: optional(bool),
  },
  "log-event": { topic: either(name, list(name)), msg: asSent },
  "keep-alive": {},
  "close-stream": {},
};

const messagesToWorker = {
  "compute-task": {
    key,
    run_id: count,
    priority: list(number),
    stimulus_id: name,
    who_has: mapOf(key, list(name)),
    nbytes: mapOf(key, byteCount),
    run_spec: either(payload, nativeRunSpec),
    resource_restrictions: nullable(mapOf(name, amount)),
    actor: bool,
    annotations: anything,
    span_id: nullable(name),
  },
  "free-keys": { keys: list(key), stimulus_id: name },
  "remove-replicas": { keys: list(key), stimulus_id: name },
  "acquire-replicas": {
    who_has: mapOf(key, list(name)),
    nbytes: mapOf(key, byteCount),
    stimulus_id: name,
  },
  /** `abort` is ours: stop it even when it runs. */
  "cancel-compute": { key, stimulus_id: name, abort: optional(bool) },
  "steal-request": { key, stimulus_id: name },
  "refresh-who-has": { who_has: mapOf(key, list(name)), stimulus_id: name },
  "worker-status-change": {
    status: workerStatus,
    stimulus_id: name,
    /** Ours, with `closing_gracefully`: the worker takes no more tasks from a later scheduler either. */
    drain: optional(bool),
  },
  "remove-worker": { worker: name, stimulus_id: name },
  /** A run of a P2P shuffle is over; only for workers that have a part in it. */
  "shuffle-fail": { shuffle_id: name, run_id: count, message: text },
  close: { reason: optional(text) },
  "close-stream": {},
  /** Ours: once per worker, before the first task that uses it. */
  "task-template": { id: name, name, body: serialized },
  "forget-template": { id: name },
};

export type WorkerToScheduler = MessageOf<typeof workerMessages>;
export type SchedulerToWorker = MessageOf<typeof messagesToWorker>;
export const workerToScheduler = messageReader(workerMessages);
export const schedulerToWorker = messageReader(messagesToWorker);

/** Of dask's scheduler extensions, whose requests stand in requests.ts. */
const extensionMessages = {
  "variable-future-received-confirm": { name: key, key, token: name },
  variable_delete: { name: key },
  "queue-future-release": { name: key, key },
  queue_release: { name: key },
  publish_flush_batched_send: { uid: name },
};

/** A task's error, as a client receives it and hands it back after a reconnect. */
const failure = {
  exception: wireBytes,
  traceback: nullable(wireBytes),
  /** Ours: the same as text, since the scheduler cannot open the payloads. */
  exception_text: optional(text),
  traceback_text: optional(text),
};

const clientMessages = {
  "update-graph": {
    /** Ours; `sequence` counts the graph updates of one client, so that a repeat is harmless. */
    graph: optional(nativeGraph),
    sequence: optional(count),
    /** Ours: an earlier scheduler had it, so that workers may hold its results, ... */
    again: optional(bool),
    /** ... and some of its tasks, by index, have failed. */
    failed: optional(mapOf(count, record(failure))),
    /** dask's: opaque until a Python peer unfolds it. */
    expr_ser: optional(payload),
    keys: list(key),
    internal_priority: optional(mapOf(key, number)),
    submitting_task: optional(key),
    fifo_timeout: optional(either(number, name)),
    actors: optional(either(bool, list(key))),
    user_priority: optional(either(number, mapOf(key, number))),
    annotations: optional(asSent),
    stimulus_id: optional(name),
  },
  "client-releases-keys": { keys: list(anyKey) },
  "client-desires-keys": {
    keys: list(anyKey),
    /** Ours: these are all that this client wants; what it wanted before is released. */
    all: optional(bool),
    /** Ours: an earlier scheduler knew them. */
    again: optional(bool),
    /** In whose name, if not its own; only "fire-and-forget" is known. */
    client: optional(name),
  },
  "cancel-keys": {
    keys: list(anyKey),
    force: optional(bool),
    reason: optional(remark),
    msg: optional(remark),
  },
  /** Ours: nobody waits for these now, so they run after all others; or somebody does again. */
  "postpone-keys": { keys: list(key), postponed: bool },
  /**
   * Ours: of the work whose keys begin with `name` so many tasks are left, sent or not, and they could
   * keep so many slots busy, of workers of `lang` (default `js`).
   */
  "remaining-tasks": { name, tasks: count, slots: count, lang: optional(name) },
  "report-key": { key: anyKey },
  "update-data": { who_has: mapOf(key, list(name)), nbytes: mapOf(key, byteCount) },
  "heartbeat-client": {},
  /** `keep` is ours: the stream stays open for the next client. */
  "close-client": { keep: optional(bool) },
  /** Ours: the next client of a stream that was kept. Its fields are those of the request. */
  "register-client": { client: name, versions: optional(anything), acme: integerIn(1, 2 ** 31) },
  "close-stream": {},
  "subscribe-topic": { topic: name },
  "unsubscribe-topic": { topic: name },
  ...extensionMessages,
};

/** Why our clients' keys are cancelled that the scheduler has never heard of. */
export const unknownKeyReason = "unknown key";

/** Why keys are cancelled that need others which the scheduler does not have; dask says the same. */
export const lostInputsReason = "lost dependencies";

/** Dask's reason of a `close` to all workers, when the scheduler ends. Ours adds `": "` and why. */
export const schedulerCloseReason = "scheduler-close";

const messagesToClient = {
  /** `known` is ours: the scheduler has heard what this client wants before. */
  "stream-start": { warning: optional(text), error: optional(text), known: optional(bool) },
  "graph-received": { sequence: count },
  "key-in-memory": {
    key,
    type: optional(wireBytes),
    workers: optional(list(name)),
    /** Ours: the size of a large value. */
    nbytes: optional(byteCount),
    /** Ours: the value, when it is small and this client wanted it at that moment. */
    result: optional(serialized),
  },
  "lost-data": { key },
  "task-erred": { key, ...failure },
  "task-retried": { key },
  "cancelled-keys": { keys: list(key), reason: optional(text), msg: optional(text) },
  restart: {},
  event: { topic: name, event: anything },
  "adjust-heartbeat-interval": { interval: number },
  error: { message: optional(text) },
  /** Ours says why, or that the stream is `kept` for the next client. */
  "stream-closed": { reason: optional(text), kept: optional(bool) },
  close: {},
};

export type ClientToScheduler = MessageOf<typeof clientMessages>;
export type ExtensionMessage = MessageOf<typeof extensionMessages>;
export type SchedulerToClient = MessageOf<typeof messagesToClient>;
export const clientToScheduler = messageReader(clientMessages);
export const schedulerToClient = messageReader(messagesToClient);
