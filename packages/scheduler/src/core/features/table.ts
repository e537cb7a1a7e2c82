// Connects the "features" (locks, shuffles, dashboard records and so on) to the "engine" (basic task
// scheduling), by listing the handlers of each hook, event and request in call order. To add a feature,
// write its file, list its functions here, and add its fields to SchedulerState.
import { type ExtensionRequest, mapTasksTopic, taskKey } from "@acme/protocol";
import type { ClientState } from "../engine/model.js";
import { addKeys } from "../engine/replicas.js";
import { recordRunningJobs } from "../engine/reserved-tasks.js";
import { expectWorkers, setResources, setRestrictions } from "../engine/restrictions.js";
import { EngineState } from "../engine/state.js";
import {
  type FeatureMessage,
  type Features,
  rejectRequest,
  reply,
  type Turn as TurnOf,
  wakeBy,
} from "../engine/turn.js";
import { onHeartbeat } from "../engine/worker-messages.js";
import { unregister } from "../engine/workers.js";
import type { CoreRequest, FeatureEvent, RequestId } from "../events.js";
import type { SchedulerOptions } from "../limits.js";
import { onCallAnswered } from "./call-answers.js";
import {
  acquireLease,
  acquireLocks,
  clearEvent,
  closeSemaphore,
  endAcquire,
  endAcquireLocks,
  endEventWait,
  expireLeases,
  refreshLeases,
  registerSemaphore,
  releaseLease,
  releaseLocks,
  replyEventIsSet,
  replyLeaseCount,
  setEvent,
  waitForEvent,
} from "./coordination/coordination.js";
import {
  changeDatasets,
  dropFlushMarkers,
  endFlush,
  getDatasets,
  listDatasets,
  onFlushMarker,
} from "./coordination/datasets.js";
import { forgetMetadata, type MetadataLevel, setMetadata } from "./coordination/metadata.js";
import {
  closeQueue,
  confirmItem,
  confirmVariable,
  createQueue,
  deleteVariable,
  endGetItems,
  endGetVariable,
  endPut,
  endWaitForTask,
  forgetReader,
  getItems,
  getVariable,
  putValue,
  releaseUnconfirmed,
  replyQueueSize,
  resumePuts,
} from "./coordination/shared-values.js";
import {
  handleLogEvent,
  logEvent,
  subscribe,
  TopicEvents,
  unsubscribe,
  unsubscribeAll,
} from "./coordination/topics.js";
import { rebalance, replicate } from "./data/copies.js";
import {
  beginSampling,
  endSampling,
  type MemoryManager,
  manageMemory,
  recordMemory,
  Samplers,
  sampleMemory,
  updateReplicas,
} from "./data/memory.js";
import {
  beginScatter,
  freeArrivals,
  onTransferred,
  placeData,
  recordIfScattering,
  scatter,
  updateData,
} from "./data/scatter.js";
import { Activities, recordActivity } from "./observe/activities.js";
import { FailureRecord, recordFailure } from "./observe/failures.js";
import { endHistory, Histories, takeDueSamples } from "./observe/history.js";
import { recordInterrupted, reportWorkerDeath } from "./observe/interruptions.js";
import { countTask, Outcomes } from "./observe/outcomes.js";
import { reportProgress, unwatch, Watches, watch } from "./observe/progress.js";
import {
  CollectedMetadata,
  collectEndedTask,
  expectTasks,
  recordRun,
  startCollecting,
  stopCollecting,
  TaskStream,
} from "./observe/run-records.js";
import {
  compactIfFull,
  endLanes,
  recordBars,
  recordRunning,
  recordSubmitter,
  Timeline,
} from "./observe/timeline.js";
import type { Parked } from "./parked.js";
import {
  beginRenewal,
  type Overtaking,
  replyAfterRenewal,
  retry,
  updateOvertaking,
} from "./python/overtaking.js";
import { registerPlugin, unregisterPlugin } from "./python/plugins.js";
import { abandonMaterialize, onMaterialized, receivePythonGraph } from "./python/python-graphs.js";
import {
  addPythonCandidate,
  endPythonRequest,
  onHelperAnswered,
  PythonRequests,
  pythonRequestFailed,
  removePythonCandidate,
  retryOnWorker,
  retryWithBuffers,
  updatePythonRequests,
  validatePythonRequests,
} from "./python/python-work.js";
import {
  getOrCreateShuffle,
  getShuffle,
  onShufflePlanned,
  Shuffles,
} from "./python/shuffle-layout.js";
import {
  endShuffles,
  finishShuffles,
  onBarrierTransition,
  reachBarrier,
  recordProgress,
  restrictTask,
  updateBarrier,
} from "./python/shuffle-runs.js";
import {
  Extensions,
  nextOverdue,
  type PendingRequest,
  type PendingRequestOf,
  toPendingRequest,
  validateExtensions,
} from "./waiting.js";
import { expireRemaining, type RemainingWork, recordRemaining } from "./workers/adaptive.js";
import { finishRestarts, onRestartTimeout, restart, restartWorkers } from "./workers/restart.js";
import { onWorkerRetired, retireWorkers } from "./workers/retire.js";

/** The engine's state, extended with the state of each feature. */
export class SchedulerState extends EngineState {
  readonly features: Features = features;
  parked: Map<RequestId, Parked> = new Map();
  calls: Map<number, RequestId> = new Map();
  transfers: Map<number, RequestId> = new Map();
  nextTransfer = 0;
  scatterNext = 0;
  /** Work that is delegated to Python. */
  pythonRequests = new PythonRequests(this.settings.python);
  shuffles = new Shuffles();
  extensions = new Extensions();
  metadata: MetadataLevel = new Map();
  metadataBytes = 0;
  topics = new TopicEvents();
  collected = new CollectedMetadata();
  /** Dask's task stream records. Null until a client first requests them. */
  taskStream: TaskStream | null = null;
  timeline = new Timeline();
  histories = new Histories();
  failures = new FailureRecord();
  activities = new Activities();
  outcomes = new Outcomes();
  memoryManager: MemoryManager = {
    isRunning: this.settings.managesMemory,
    nextMs: Number.POSITIVE_INFINITY,
  };
  samplings = new Samplers();
  watches = new Watches();
  remaining: RemainingWork = new Map();
  retried: Overtaking["retried"] = [];
  answers: Overtaking["answers"] = [];
  overtakenMs = Number.POSITIVE_INFINITY;
  nannyPlugins: Map<string, Uint8Array> = new Map();
}

/**
 * Makes the state of a scheduler that nobody has connected to yet.
 *
 * @example
 * ```ts
 * const state = newState({ id: "Scheduler-1", startedMs: 1_700_000_000_000 });
 * step(state, [], 1_700_000_000_000, newOutbox());
 * ```
 */
export function newState(options: SchedulerOptions): SchedulerState {
  return new SchedulerState(options);
}

type Turn = TurnOf<SchedulerState>;

const features: Features = {
  event: (turn: Turn, event) => eventHandlers[event.type](turn, event as never),
  request(turn: Turn, requestId, request) {
    if (isExtension(request)) {
      extensionHandlers[request.op](turn, toPendingRequest(turn, requestId, request) as never);
    } else requestHandlers[request.op](turn, requestId, request as never);
  },
  clientMessage: (turn: Turn, client, message) =>
    clientMessageHandlers[message.op](turn, client, message as never),
  logEvent(turn: Turn, topics, event) {
    // These reports are large, and would push the events of users out of the store.
    if (topics !== mapTasksTopic) logEvent(turn, topics, event);
    recordActivity(turn, topics, event);
  },
  isAwaited: recordIfScattering,
  tasksDesired: [expectTasks, recordSubmitter],
  taskMoved: [onBarrierTransition, collectEndedTask, forgetMetadata, recordFailure, countTask],
  runEnded: [
    recordBars,
    reportWorkerDeath,
    ({ state }: Turn, { key }, { address }, message, isLast) => {
      if (isLast) recordRun(state.taskStream, key, address, message);
    },
  ],
  workerAdded: [addPythonCandidate],
  workerBeat: [recordProgress, recordMemory, recordRunning, takeDueSamples],
  workerRemoved: [removePythonCandidate, endShuffles, recordInterrupted, endLanes, endHistory],
  workerRetired: [onWorkerRetired],
  clientRemoved: [
    abandonMaterialize,
    forgetReader,
    dropFlushMarkers,
    releaseUnconfirmed,
    unsubscribeAll,
  ],
  timePassed: [assignPythonRequests],
  beforePlacing: [
    updateParked,
    updateOvertaking,
    updateExtensions,
    updateReplicas,
    expireRemaining,
    sampleMemory,
    finishShuffles,
  ],
  stepEnded: [finishRestarts, finishShuffles, reportProgress, compactIfFull],
  validate: [validateExtensions, validatePythonRequests],
};

type Events = {
  [T in FeatureEvent["type"]]: (turn: Turn, event: Extract<FeatureEvent, { type: T }>) => void;
};

const eventHandlers: Events = {
  "request-gone": abandonRequest,
  "request-withdrawn": withdrawRequest,
  "scatter-requested": scatter,
  transferred: onTransferred,
  "call-done": (turn, { callId, reply }) => onCallAnswered(turn, callId, { reply }),
  "call-failed": (turn, { callId, message, answered = false }) =>
    onCallAnswered(turn, callId, { failure: message, answered }),
  watched: watch,
  unwatched: unwatch,
  materialized(turn, { pythonRequestId, graph, behind = [] }) {
    if (retryOnWorker(turn, pythonRequestId, graph)) return;
    const task = endPythonRequest(turn, pythonRequestId);
    if (task?.type === "unfold") onMaterialized(turn, pythonRequestId, task, [graph, ...behind]);
  },
  "shuffle-planned"(turn, { pythonRequestId, layout }) {
    const task = endPythonRequest(turn, pythonRequestId);
    if (task?.type === "lay-out") onShufflePlanned(turn, task.plan.planId, layout);
  },
  "python-request-failed": pythonRequestFailed,
  "python-needs-buffers": retryWithBuffers,
  "helper-answered": onHelperAnswered,
  measured({ state }, { busyMs }) {
    state.histories.measuredBusyMs = busyMs;
  },
};

/** Assigns waiting work to Python, and fails the work that no process can take. */
function assignPythonRequests(turn: Turn): void {
  for (const { id, task, error } of updatePythonRequests(turn)) {
    if (task.type === "unfold") onMaterialized(turn, id, task, [{ error }]);
    else onShufflePlanned(turn, task.plan.planId, { error });
  }
}

type ClientMessages = {
  [O in FeatureMessage["op"]]: (
    turn: Turn,
    client: ClientState,
    message: Extract<FeatureMessage, { op: O }>,
  ) => void;
};

const clientMessageHandlers: ClientMessages = {
  "update-graph": receivePythonGraph,
  "update-data": updateData,
  "remaining-tasks": (turn, _, message) => recordRemaining(turn, message),
  "subscribe-topic": (turn, client, { topic }) => subscribe(turn, client, topic),
  "unsubscribe-topic": (turn, client, { topic }) => unsubscribe(turn, client, topic),
  "variable-future-received-confirm": confirmVariable,
  variable_delete: (turn, _, { name }) => deleteVariable(turn, name),
  "queue-future-release": confirmItem,
  queue_release: (turn, _, { name }) => closeQueue(turn, name),
  publish_flush_batched_send: onFlushMarker,
};

const isExtension = (request: CoreRequest): request is ExtensionRequest =>
  request.op in extensionHandlers;

type StateRequest = Exclude<CoreRequest, ExtensionRequest>;

type Requests = {
  [O in StateRequest["op"]]: (
    turn: Turn,
    requestId: RequestId,
    request: Extract<StateRequest, { op: O }>,
  ) => void;
};

const requestHandlers: Requests = {
  heartbeat_worker: onHeartbeat,
  unregister,
  retry,
  add_keys(turn, requestId, { worker: address, keys }) {
    const worker = turn.state.workers.get(address as never);
    if (worker !== undefined) addKeys(turn, worker, keys);
    reply(turn, requestId, worker === undefined ? "not found" : "OK");
  },
  expect_workers: replyOk(({ state }, request) => expectWorkers(state, request)),
  set_resources: replyOk((turn, { worker, resources }) => setResources(turn, worker, resources)),
  running_jobs: replyOk(recordRunningJobs),
  set_restrictions: replyOk((turn, { worker }) => setRestrictions(turn, worker)),
  set_metadata(turn, requestId, { keys, value = null }) {
    const problem = setMetadata(turn.state, keys, value);
    problem === null ? reply(turn, requestId, "OK") : rejectRequest(turn, requestId, problem);
  },
  update_data(turn, requestId, request) {
    const client = turn.state.clients.get((request.client ?? "") as never);
    const renewal = beginRenewal(turn, client, [...request.who_has.keys()].map(taskKey));
    updateData(turn, client ?? null, request);
    replyAfterRenewal(turn, requestId, "OK", renewal);
  },
  place_data: (turn, requestId, request) => reply(turn, requestId, placeData(turn, request)),
  retire_workers: retireWorkers,
  restart,
  restart_workers: restartWorkers,
  replicate,
  rebalance,
  amm_handler: manageMemory,
  memory_sampler_start: beginSampling,
  memory_sampler_stop: endSampling,
  register_worker_plugin: registerPlugin,
  register_nanny_plugin: registerPlugin,
  unregister_worker_plugin: unregisterPlugin,
  unregister_nanny_plugin: unregisterPlugin,
  get_task_stream_index(turn, requestId) {
    turn.state.taskStream ??= new TaskStream();
    reply(turn, requestId, turn.state.taskStream.index);
  },
  log_event: handleLogEvent,
  shuffle_get: getShuffle,
  shuffle_get_or_create: getOrCreateShuffle,
  shuffle_restrict_task: restrictTask,
  shuffle_barrier: reachBarrier,
};

/** Wraps a handler that completes immediately, and replies "OK". */
function replyOk<Request>(handler: (turn: Turn, request: Request) => void) {
  return (turn: Turn, requestId: RequestId, request: Request) => {
    handler(turn, request);
    reply(turn, requestId, "OK");
  };
}

type Extension<Rest extends unknown[]> = {
  [O in ExtensionRequest["op"]]: (turn: Turn, pending: PendingRequestOf<O>, ...rest: Rest) => void;
};

/** Handlers for Dask's scheduler extensions, which may defer their replies. */
const extensionHandlers: Extension<[]> = {
  variable_set: putValue,
  variable_get: getVariable,
  queue_create: createQueue,
  queue_put: putValue,
  queue_get: getItems,
  queue_qsize: replyQueueSize,
  event_wait: waitForEvent,
  event_set: setEvent,
  event_clear: clearEvent,
  event_is_set: replyEventIsSet,
  semaphore_register: registerSemaphore,
  semaphore_acquire: acquireLease,
  semaphore_release: releaseLease,
  semaphore_refresh_leases: refreshLeases,
  semaphore_close: closeSemaphore,
  semaphore_value: replyLeaseCount,
  multi_lock_acquire: acquireLocks,
  multi_lock_release: releaseLocks,
  publish_put: changeDatasets,
  publish_delete: changeDatasets,
  publish_list: listDatasets,
  publish_get: getDatasets,
  start_task_metadata: startCollecting,
  stop_task_metadata: stopCollecting,
};

/** Handlers for waiting requests that time out (`hasTimedOut`) or are cancelled. */
const endWaitHandlers: Partial<Extension<[hasTimedOut: boolean]>> = {
  variable_get: endGetVariable,
  queue_get: endGetItems,
  queue_put: endPut,
  event_wait: endEventWait,
  semaphore_acquire: endAcquire,
  multi_lock_acquire: endAcquireLocks,
  publish_put: endFlush,
  publish_delete: endFlush,
};

function endWaiting(turn: Turn, pending: PendingRequest, hasTimedOut: boolean): void {
  if (endWaitForTask(turn, pending, hasTimedOut)) return;
  endWaitHandlers[pending.request.op]?.(turn, pending as never, hasTimedOut);
}

/** Resumes requests whose tasks have become known, and expires leases and overdue requests. */
function updateExtensions(turn: Turn): void {
  resumePuts(turn);
  expireLeases(turn);
  for (let pending = nextOverdue(turn); pending !== undefined; pending = nextOverdue(turn)) {
    endWaiting(turn, pending, true);
  }
}

/** Sends the timeout reply to a withdrawn request, unless it has already been answered. */
function withdrawRequest(turn: Turn, { requestId }: { requestId: RequestId }): void {
  const pending = turn.state.extensions.waiting.get(requestId);
  if (pending !== undefined) endWaiting(turn, pending, true);
}

/** Cleans up a request whose caller has disconnected. */
function abandonRequest(turn: Turn, { requestId }: { requestId: RequestId }): void {
  const pending = turn.state.extensions.waiting.get(requestId);
  if (pending !== undefined) endWaiting(turn, pending, false);
  const parked = turn.state.parked.get(requestId);
  // Restarts and copy jobs run to completion even without a caller.
  if (parked?.kind === "restart" || parked?.kind === "copies") return;
  if (parked?.kind === "scatter") freeArrivals(turn, parked);
  turn.state.parked.delete(requestId);
}

/** Expires overdue parked requests, and retries scatters that were waiting for a worker. */
function updateParked(turn: Turn): void {
  for (const parked of [...turn.state.parked.values()]) {
    if (parked.kind === "scatter" && (turn.workersChanged || parked.startAtMs > 0)) {
      beginScatter(turn, parked);
    }
    // As in Dask, a scatter's timeout only covers the wait for a worker.
    if (parked.kind === "scatter" && (parked.transfers.size > 0 || parked.startAtMs > 0)) continue;
    if (parked.kind === "shuffle-barrier") {
      updateBarrier(turn, parked);
      continue;
    }
    if (parked.deadlineMs > turn.nowMs) {
      wakeBy(turn, parked.deadlineMs);
      continue;
    }
    if (!turn.state.parked.delete(parked.requestId)) continue;
    if (parked.kind === "restart") onRestartTimeout(turn, parked);
    else if (parked.kind === "retire") reply(turn, parked.requestId, parked.retired);
    else if (parked.kind === "copies") {
      rejectRequest(turn, parked.requestId, "copying between workers timed out", "TimeoutError");
    } else {
      freeArrivals(turn, parked);
      const message = "no worker took the scattered data in time";
      rejectRequest(turn, parked.requestId, message, "TimeoutError");
    }
  }
}
