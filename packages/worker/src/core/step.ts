// `step` is the entry point of the worker core, which turns events into instructions without any I/O. Events
// are applied one by one, through the tables of handlers below. Decisions that involve many tasks (executing,
// fetching, spilling) are made once at the end, in `planWork`.
import {
  type SchedulerToWorker,
  taskKey,
  type WireKey,
  type WorkerRequest,
  type WorkerToScheduler,
  workerAddress,
} from "@acme/protocol";
import * as tasks from "./compute-task.js";
import * as connection from "./connection.js";
import type { OpaqueBytes, RequestId, WorkerEvent } from "./events.js";
import * as fetching from "./fetching.js";
import { onExecutionEnded, onExecutionSeceded } from "./finish.js";
import { pythonDueMs, rescheduleForPython } from "./only-python.js";
import type { Outbox } from "./outbox.js";
import * as slots from "./slots.js";
import * as spill from "./spill.js";
import { type Core, getOrCreateTask, send, type WorkerState } from "./state.js";
import {
  dropComputation,
  forgetTemplate,
  move,
  registerTemplate,
  storeValue,
} from "./task-machine.js";
import { onDataRequested, onServingEnded } from "./values.js";

/**
 * Processes a batch of events.
 *
 * @param state - changed in place
 * @param events - in the order in which they happened; empty if only time has passed
 * @param nowMs - milliseconds since the epoch; must not go backwards
 * @param out - receives the output; empty it after each step
 */
export function step(
  state: WorkerState,
  events: readonly WorkerEvent[],
  nowMs: number,
  out: Outbox,
): void {
  const core: Core = { state, out, nowMs, stimulusId: `worker-${nowMs / 1_000}`, cause: "time" };
  for (const event of events) {
    if (state.status === "closed") break;
    core.cause = event.type;
    (eventHandlers[event.type] as Handler<WorkerEvent>)(core, event);
  }
  core.cause = "time";
  planWork(core);
}

function planWork(core: Core): void {
  const { state } = core;
  connection.logSchedulerLoss(core);
  connection.checkReconnectTimeout(core);
  connection.checkLeaving(core);
  core.out.wakeAtMs = null;
  if (state.status === "closed") return;
  rescheduleForPython(core);
  spill.planSpills(core);
  connection.reportStatus(core);
  if (!spill.isSpillingBehind(core)) slots.fillSlots(core);
  if (state.receipts.size > 0 && !spill.isSpillingBehind(core)) sendHeldReplies(core);
  fetching.planFetches(core);
  fetching.refreshMissing(core);
  connection.sendHeartbeatIfDue(core);
  core.out.mayWaitMs = maxDelayMs(core);
  core.out.wakeAtMs = nextWakeMs(core);
}

type Handler<Message, More extends unknown[] = []> = (
  core: Core,
  message: Message,
  ...more: More
) => void;

/** A table of handlers, keyed by the message's `Tag` field. */
type Handlers<Message, Tag extends keyof Message, More extends unknown[] = []> = {
  readonly [Kind in Message[Tag] & string]?: Handler<Extract<Message, Record<Tag, Kind>>, More>;
};

const eventHandlers: Required<Handlers<WorkerEvent, "type">> = {
  executed: (core, { executionId, outcome }) => onExecutionEnded(core, executionId, outcome),
  "scheduler-messages": (core, { link, messages }) => {
    if (link !== core.state.link) return;
    for (const message of messages) onSchedulerMessage(core, message);
  },
  fetched: fetching.onFetchEnded,
  request: (core, { requestId, request }) => handleRequest(core, requestId, request),
  "request-gone": (core, { requestId }) => {
    onServingEnded(core, requestId);
    core.state.receipts.delete(requestId);
    fetching.cancelGather(core, requestId);
  },
  served: (core, { requestId }) => onServingEnded(core, requestId),
  loaded: spill.onLoadEnded,
  spilled: spill.onSpillEnded,
  memory(core, { processBytes, childrenBytes = 0, cpuPercent = null }) {
    core.state.childrenBytes = childrenBytes;
    core.state.cpuPercent = cpuPercent;
    core.state.pausedFor.delete("files");
    spill.onMemoryMeasured(core, processBytes);
  },
  "out-of-files": connection.onOutOfFiles,
  claimed: (core, { executionId }) => slots.onExecutionClaimed(core, executionId),
  seceded: (core, { executionId }) => onExecutionSeceded(core, executionId),
  logged: (core, { topic, frames }) => send(core, { op: "log-event", topic, msg: frames }),
  "executor-ready": (core, { slot }) => slots.setReady(core, slot, true),
  "executor-lost": (core, { slot }) => slots.setReady(core, slot, false),
  connected: connection.onConnected,
  disconnected: (core, { link, reason }) => connection.onDisconnected(core, link, reason),
  "heartbeat-answered": connection.onHeartbeatAnswered,
  leave: (core, { graceMs, reason }) => connection.onLeaveRequested(core, graceMs, reason),
};

function onSchedulerMessage(core: Core, message: SchedulerToWorker): void {
  if (core.state.status === "closed") return;
  if ("stimulus_id" in message) core.cause = message.stimulus_id;
  (messageHandlers[message.op] as Handler<SchedulerToWorker> | undefined)?.(core, message);
}

/**
 * Handlers for the scheduler's stream, as in Dask's Worker. P2P shuffles are omitted because they involve
 * only Python workers, and the shell handles the end of the stream.
 */
const messageHandlers: Handlers<SchedulerToWorker, "op"> = {
  "compute-task": tasks.computeTask,
  "free-keys": (core, { keys }) => tasks.freeKeys(core, keys),
  "cancel-compute": (core, { key, abort }) => tasks.cancelCompute(core, key, abort === true),
  "steal-request": (core, { key, stimulus_id }) => slots.onStealRequested(core, key, stimulus_id),
  "acquire-replicas": (core, { who_has, nbytes }) => tasks.acquireReplicas(core, who_has, nbytes),
  "remove-replicas": (core, { keys }) => tasks.removeReplicas(core, keys),
  "refresh-who-has": (core, { who_has }) => tasks.refreshWhoHas(core, who_has),
  "remove-worker": (core, { worker }) => fetching.forgetPeer(core, workerAddress(worker)),
  "worker-status-change": (core, { status, drain }) =>
    connection.onStatusRequested(core, status, drain),
  "task-template": (core, { id, name, body }) => registerTemplate(core, id, name, body),
  "forget-template": (core, { id }) => forgetTemplate(core, id),
  close: (core, { reason = "no reason" }) => connection.onCloseRequested(core, reason),
};

/** Handlers for the RPCs that change state. The shell answers all others. */
const requestHandlers: Handlers<WorkerRequest, "op", [RequestId]> = {
  get_data: (core, { keys }, requestId) => onDataRequested(core, requestId, keys),
  update_data: (core, { data }, requestId) => onDataReceived(core, requestId, data),
  gather: (core, { who_has }, requestId) => fetching.onGatherRequested(core, requestId, who_has),
  free_keys: (core, { keys }, requestId) => {
    tasks.freeKeys(core, keys);
    reply(core, requestId, { status: "OK" });
  },
  terminate: (core, { reason = "no reason given" }, requestId) => {
    reply(core, requestId, { status: "OK" });
    connection.shutDownNow(core, `Asked to shut down: ${reason}`);
  },
};

function handleRequest(core: Core, requestId: RequestId, request: WorkerRequest): void {
  const handle = requestHandlers[request.op] as Handler<WorkerRequest, [RequestId]> | undefined;
  if (handle !== undefined) handle(core, request, requestId);
  else {
    const message = `${request.op} changes nothing here and is answered from the view`;
    reply(core, requestId, { status: "error", message });
  }
}

function reply(core: Core, requestId: RequestId, value: unknown): void {
  core.out.replies.push({ requestId, reply: value });
}

/** Stores the values of an `update_data`. The reply is held while spilling is behind, to slow the sender down. */
function onDataReceived(
  core: Core,
  requestId: RequestId,
  data: ReadonlyMap<WireKey, Exclude<OpaqueBytes, Uint8Array>>,
): void {
  const nbytes = new Map<WireKey, number>();
  for (const [wire, payload] of data) {
    nbytes.set(wire, payload.nbytes);
    storeScattered(core, requestId, wire, payload.nbytes);
  }
  core.state.receipts.set(requestId, { status: "OK", nbytes });
  // Also notify the scheduler directly. If the reply were lost, the values would never be freed.
  const keys = [...data.keys()];
  if (keys.length > 0) send(core, { op: "add-keys", keys, stimulus_id: core.stimulusId });
}

function sendHeldReplies(core: Core): void {
  for (const [requestId, heldReply] of core.state.receipts) reply(core, requestId, heldReply);
  core.state.receipts.clear();
}

// Stores a scattered value, unless the task is already in memory or running. This supersedes a pending
// fetch.
function storeScattered(core: Core, requestId: RequestId, wire: WireKey, nbytes: number): void {
  const task = getOrCreateTask(core, wire);
  if (task.state === "memory" || task.execution !== null) return;
  task.fetch = null;
  if (task.state !== "released" && task.state !== "flight") move(core, task, "released");
  dropComputation(core, task);
  storeValue(core, task, { source: "request", id: requestId, nbytes });
}

/** Returns the time of the next timer, or null if there is none. */
function nextWakeMs(core: Core): number | null {
  const { state, nowMs } = core;
  let wakeMs = Number.POSITIVE_INFINITY;
  const wakeBy = (atMs: number): void => {
    if (atMs < wakeMs) wakeMs = atMs;
  };
  if (state.link !== null) {
    wakeBy(state.heartbeatAtMs);
    if (state.missing.size > 0) wakeBy(state.refreshAtMs);
  } else if (state.disconnectedAtMs !== null) {
    wakeBy(state.disconnectedAtMs + state.limits.reconnectMs);
    if (state.unloggedLoss !== null) wakeBy(state.disconnectedAtMs + state.limits.logLossDelayMs);
  }
  if (state.leaveAtMs !== null) wakeBy(state.leaveAtMs);
  wakeBy(pythonDueMs(core));
  if (state.spillBlockedUntilMs > nowMs && spill.needsSpill(core))
    wakeBy(state.spillBlockedUntilMs);
  for (const peer of state.fetchable) if (peer.busyUntilMs > nowMs) wakeBy(peer.busyUntilMs);
  for (const slot of state.slots) {
    const dueMs = slot.executions.length > 1 ? slots.overdueAtMs(core, slot) : null;
    if (dueMs !== null && dueMs >= nowMs) wakeBy(dueMs + 1);
  }
  return wakeMs === Number.POSITIVE_INFINITY ? null : wakeMs;
}

/**
 * Returns how long this step's messages may be delayed for batching. Each send wakes the scheduler, which
 * is wasteful for messages that are only bookkeeping.
 */
function maxDelayMs(core: Core): number {
  const { state, out } = core;
  if (out.exec.length === 0) return 0;
  let ms = state.limits.reportDroppedDelayMs;
  for (const message of out.toScheduler) {
    if (message.op === "release-worker-data") continue;
    if (message.op !== "task-finished" || !hasQuickDependent(core, message)) return 0;
    ms = state.limits.reportFinishedDelayMs;
  }
  return ms;
}

/** Whether the finished task has a dependent that is already running here and is expected to be quick. */
function hasQuickDependent(
  core: Core,
  { key }: Extract<WorkerToScheduler, { op: "task-finished" }>,
) {
  const dependents = core.state.tasks.get(taskKey(key))?.dependents;
  if (dependents == null) return false;
  for (const { state, execution } of dependents) {
    const expectedMs = execution?.expectedMs ?? null;
    if (state === "executing" && expectedMs !== null) return expectedMs < core.state.limits.quickMs;
  }
  return false;
}
