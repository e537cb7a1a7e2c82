// Schemas of the stream messages that the scheduler exchanges with workers and clients, with Dask's op and field
// names. "acme only" marks extensions to Dask's protocol. There is one table for each direction, which maps an op
// to its fields: worker to scheduler, scheduler to worker, client to scheduler, and scheduler to client, in that
// order.
import { nativeGraph, nativeRunSpec } from "./native-graph.js";
import {
  amount,
  anyKey,
  anything,
  bool,
  byteCount,
  bytes,
  count,
  either,
  freeText,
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
  seconds,
  serialized,
  text,
  verbatim,
} from "./schema.js";

/**
 * The machine-readable cause of death of the process or thread that ran a task:
 * - `memory`: it exceeded its memory or heap limit.
 * - `killed`: it received SIGKILL, which the system sends when the machine is out of memory.
 * - `crashed`: it received another signal, typically from native code.
 * - `ended`: it exited by itself.
 * - `failed`: communication with it failed.
 * - `gone`: the whole worker was lost, so the cause is unknown.
 */
export type Death = (typeof deaths)[number];

export const deaths = ["memory", "killed", "crashed", "ended", "failed", "gone"] as const;

const startStop = mapOf(name, anything);
const wireBytes = either(bytes, payload);

/** The statuses that a worker can report, as named by Dask. */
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
    metadata: optional(verbatim),
    thread: optional(anything),
    startstops: list(startStop),
    stimulus_id: name,
    /** acme only: the result itself, if it is small. */
    result: optional(serialized),
  },
  "task-erred": {
    key,
    /** A Python worker sends -1 for a dependency that it cannot deserialize. */
    run_id: integerIn(-1, Number.MAX_SAFE_INTEGER),
    exception: wireBytes,
    traceback: nullable(wireBytes),
    exception_text: text,
    traceback_text: text,
    thread: optional(anything),
    startstops: list(startStop),
    stimulus_id: name,
    /** acme only: true if the executor died while running the task. */
    died: optional(bool),
    /** acme only: how the executor died. */
    death: optional(literal(...deaths)),
    /** acme only: the function's arguments, truncated. */
    arguments_text: optional(text),
  },
  "release-worker-data": { key, keys: optional(list(key)), stimulus_id: name },
  "add-keys": { keys: list(key), stimulus_id: name },
  "long-running": { key, run_id: count, compute_duration: nullable(seconds), stimulus_id: name },
  reschedule: { key, stimulus_id: name },
  "request-refresh-who-has": { keys: list(key), stimulus_id: name },
  "steal-response": { key, state: nullable(name), stimulus_id: name },
  /** `reason` (acme only) explains to users why the worker is paused. */
  "worker-status-change": {
    status: workerStatus,
    stimulus_id: name,
    reason: optional(text),
    /** acme only, with `closing_gracefully`: the worker stays until its running tasks have ended. */
    drain: optional(bool),
  },
  "log-event": { topic: either(name, list(name)), msg: verbatim },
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
  /** `abort` (acme only) stops the task even if it is running. */
  "cancel-compute": { key, stimulus_id: name, abort: optional(bool) },
  "steal-request": { key, stimulus_id: name },
  "refresh-who-has": { who_has: mapOf(key, list(name)), stimulus_id: name },
  "worker-status-change": {
    status: workerStatus,
    stimulus_id: name,
    /** acme only, with `closing_gracefully`: the worker must not accept tasks from any later scheduler. */
    drain: optional(bool),
  },
  "remove-worker": { worker: name, stimulus_id: name },
  /** Aborts a run of a P2P shuffle. Sent only to participating workers. */
  "shuffle-fail": { shuffle_id: name, run_id: count, message: text },
  close: { reason: optional(text) },
  "close-stream": {},
  /** acme only: a function and its shared arguments, sent once per worker before the first task that uses them. */
  "task-template": { id: name, name, body: serialized },
  "forget-template": { id: name },
};

export type WorkerToScheduler = MessageOf<typeof workerMessages>;
export type SchedulerToWorker = MessageOf<typeof messagesToWorker>;
export const workerToScheduler = messageReader(workerMessages);
export const schedulerToWorker = messageReader(messagesToWorker);

/** Stream messages of Dask's scheduler extensions. Their requests are in requests.ts. */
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
  /** acme only: the error as text, because the scheduler cannot decode the payloads. */
  exception_text: optional(text),
  traceback_text: optional(text),
};

const clientMessages = {
  "update-graph": {
    /** acme only. `sequence` numbers a client's graph updates, so that resending one is harmless. */
    graph: optional(nativeGraph),
    sequence: optional(count),
    /** acme only: true if an earlier scheduler had this graph, so workers may hold its results. */
    again: optional(bool),
    /** acme only: the tasks that failed under the earlier scheduler, by index. */
    failed: optional(mapOf(count, record(failure))),
    /** A Dask client's graph, which is opaque until a Python process materializes it. */
    expr_ser: optional(payload),
    keys: list(key),
    internal_priority: optional(mapOf(key, number)),
    submitting_task: optional(key),
    fifo_timeout: optional(either(number, name)),
    actors: optional(either(bool, list(key))),
    user_priority: optional(either(number, mapOf(key, number))),
    annotations: optional(verbatim),
    stimulus_id: optional(name),
  },
  "client-releases-keys": { keys: list(anyKey) },
  "client-desires-keys": {
    keys: list(anyKey),
    /** acme only: true if the list is complete, so that the client's other keys are released. */
    all: optional(bool),
    /** acme only: true if the keys come from an earlier scheduler. */
    again: optional(bool),
    /** The client on whose behalf the keys are desired. Only "fire-and-forget" is recognized. */
    client: optional(name),
  },
  "cancel-keys": {
    keys: list(anyKey),
    force: optional(bool),
    reason: optional(freeText),
    msg: optional(freeText),
  },
  /** acme only: runs these tasks last, since they are not awaited. `postponed: false` reverts this. */
  "postpone-keys": { keys: list(key), postponed: bool },
  /**
   * acme only: reports how many `tasks` with the key prefix `name` remain, including those not yet
   * submitted, and how many `slots` they could use on workers of `lang` (default `js`).
   */
  "remaining-tasks": { name, tasks: count, slots: count, lang: optional(name) },
  "report-key": { key: anyKey },
  "update-data": { who_has: mapOf(key, list(name)), nbytes: mapOf(key, byteCount) },
  "heartbeat-client": {},
  /** `keep` (acme only) leaves the stream open for the next client. */
  "close-client": { keep: optional(bool) },
  /** acme only: registers the next client on a stream that was kept open. Fields as in the request. */
  "register-client": { client: name, versions: optional(anything), acme: integerIn(1, 2 ** 31) },
  "close-stream": {},
  "subscribe-topic": { topic: name },
  "unsubscribe-topic": { topic: name },
  ...extensionMessages,
};

/** The cancel reason sent to acme clients for keys that the scheduler does not know. */
export const unknownKeyReason = "unknown key";

/** The cancel reason for tasks whose dependencies the scheduler does not have. Dask uses the same text. */
export const lostInputsReason = "lost dependencies";

/** The `close` reason sent to workers when the scheduler shuts down. acme appends `": "` and the cause. */
export const schedulerCloseReason = "scheduler-close";

const messagesToClient = {
  /** `known` (acme only) is true if the scheduler already has this client's desired keys. */
  "stream-start": { warning: optional(text), error: optional(text), known: optional(bool) },
  "graph-received": { sequence: count },
  "key-in-memory": {
    key,
    type: optional(wireBytes),
    workers: optional(list(name)),
    /** acme only: the size of a large value. */
    nbytes: optional(byteCount),
    /** acme only: the value, if it is small and this client desired it when the task finished. */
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
  /** acme adds the `reason`, or `kept` if the stream stays open for the next client. */
  "stream-closed": { reason: optional(text), kept: optional(bool) },
  close: {},
};

export type ClientToScheduler = MessageOf<typeof clientMessages>;
export type ExtensionMessage = MessageOf<typeof extensionMessages>;
export type SchedulerToClient = MessageOf<typeof messagesToClient>;
export const clientToScheduler = messageReader(clientMessages);
export const schedulerToClient = messageReader(messagesToClient);
