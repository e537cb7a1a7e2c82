// Connects the "features" (locks, shuffles, dashboard records and so on) to the "engine" (basic task
// scheduling), by listing the handlers of each hook, event and request in call order. To add a feature,
// write its file, list its functions here, and add its fields to `scheduler-state.ts`.
//
// `newState` creates a scheduler's state with these handlers. `features` lists the hooks, and dispatches to the
// four tables below it: events, client messages, requests, and the requests of Dask's extensions.
import { type ExtensionRequest, mapTasksTopic, taskKey } from "@acme/protocol";
import { recordRunningJobs } from "../engine/failures/reserved-tasks.js";
import type { ClientState } from "../engine/model.js";
import { onHeartbeat } from "../engine/peers/worker-messages.js";
import { unregister } from "../engine/peers/workers.js";
import { addKeys } from "../engine/replicas.js";
import { expectWorkers, setResources, setRestrictions } from "../engine/restrictions.js";
import { type FeatureMessage, type Features, rejectRequest, reply } from "../engine/turn.js";
import type { CoreRequest, FeatureEvent, RequestId } from "../events.js";
import type { SchedulerOptions } from "../limits.js";
import { onCallAnswered } from "./call-answers.js";
import {
  acquireLease,
  acquireLocks,
  clearEvent,
  closeSemaphore,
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
  getDatasets,
  listDatasets,
  onFlushMarker,
} from "./coordination/datasets.js";
import { forgetMetadata, setMetadata } from "./coordination/metadata.js";
import {
  closeQueue,
  confirmItem,
  confirmVariable,
  createQueue,
  deleteVariable,
  forgetReader,
  getItems,
  getVariable,
  putValue,
  releaseUnconfirmed,
  replyQueueSize,
} from "./coordination/shared-values.js";
import {
  handleLogEvent,
  logEvent,
  subscribe,
  unsubscribe,
  unsubscribeAll,
} from "./coordination/topics.js";
import { rebalance, replicate } from "./data/copies.js";
import {
  beginSampling,
  endSampling,
  manageMemory,
  recordMemory,
  sampleMemory,
  updateReplicas,
} from "./data/memory.js";
import {
  onTransferred,
  placeData,
  recordIfScattering,
  scatter,
  updateData,
} from "./data/scatter.js";
import { recordActivity } from "./observe/activities.js";
import { recordFailure } from "./observe/failures.js";
import { endHistory, takeDueSamples } from "./observe/history.js";
import { recordInterrupted, reportWorkerDeath } from "./observe/interruptions.js";
import { countTask } from "./observe/outcomes.js";
import { reportProgress, unwatch, watch } from "./observe/progress.js";
import {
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
} from "./observe/timeline.js";
import { beginRenewal, replyAfterRenewal, retry, updateOvertaking } from "./python/overtaking.js";
import { registerPlugin, unregisterPlugin } from "./python/plugins.js";
import { abandonMaterialize, onMaterialized, receivePythonGraph } from "./python/python-graphs.js";
import {
  addPythonCandidate,
  endPythonRequest,
  onHelperAnswered,
  pythonRequestFailed,
  removePythonCandidate,
  retryOnWorker,
  retryWithBuffers,
  updatePythonRequests,
  validatePythonRequests,
} from "./python/python-work.js";
import { getOrCreateShuffle, getShuffle, onShufflePlanned } from "./python/shuffle-layout.js";
import {
  endShuffles,
  finishShuffles,
  onBarrierTransition,
  reachBarrier,
  recordProgress,
  restrictTask,
} from "./python/shuffle-runs.js";
import type { Extension, Turn } from "./scheduler-state.js";
import { SchedulerState } from "./scheduler-state.js";
import { toPendingRequest, validateExtensions } from "./waiting.js";
import {
  abandonRequest,
  updateExtensions,
  updateParked,
  withdrawRequest,
} from "./waiting-requests.js";
import { expireRemaining, recordRemaining } from "./workers/adaptive.js";
import { finishRestarts, restart, restartWorkers } from "./workers/restart.js";
import { onWorkerRetired, retireWorkers } from "./workers/retire.js";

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
  return new SchedulerState(options, features);
}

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
    if (task?.type === "materialize")
      onMaterialized(turn, pythonRequestId, task, [graph, ...behind]);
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
    if (task.type === "materialize") onMaterialized(turn, id, task, [{ error }]);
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
