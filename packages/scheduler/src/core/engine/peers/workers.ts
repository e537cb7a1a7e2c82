// Handles worker registration, status changes, retirement and loss, like Dask's add_worker, remove_worker
// and retire_workers. A retiring worker's unique results are copied to other workers first. A worker that
// registers with an existing address, or with an existing name and nanny, replaces the old worker.
//
// In order: `registerWorker`, `onStatusChange`, `removeWorker`, and retirement, which `beginRetirement` starts and
// `advanceRetirements` continues in each step.

import {
  acmeProtocol,
  type SchedulerToWorker,
  type WireKey,
  type WorkerAddress,
  type WorkerToScheduler,
} from "@acme/protocol";
import { pluralize } from "@acme/runtime/text";
import { addTo } from "@acme/runtime/values";
import type { CoreRequest, RequestId, SchedulerEvent, WorkerRegistration } from "../../events.js";
import { coreLimits } from "../../limits.js";
import { ensureOpenWorkers, onLoadChanged } from "../../policy/open-workers.js";
import { sizeOf } from "../collections.js";
import { adoptRunningTasks, hasFormerRuns } from "../failures/former-runs.js";
import { assignRunningTasks, onWorkerDied } from "../failures/interrupted.js";
import { recordRecovered } from "../failures/recovery.js";
import { onJobReconnected } from "../failures/reserved-tasks.js";
import type { Task } from "../model.js";
import { WorkerState } from "../model.js";
import { addKeys, dropReplica } from "../replicas.js";
import type { Retirement } from "../state.js";
import { recommend } from "../task-states.js";
import { runTransitions } from "../transitions.js";
import {
  log,
  newStimulusId,
  publishEvent,
  reply,
  sendToWorker,
  type Turn,
  wakeBy,
} from "../turn.js";
import { isRunning } from "../valid-workers.js";
import { parsePeerVersions, versionRefusal, workerWarning } from "./versions.js";

type RegisteredEvent = Extract<SchedulerEvent, { type: "worker-registered" }>;

export function registerWorker(turn: Turn, event: RegisteredEvent): void {
  const { registration, requestId, link } = event;
  const state = turn.state;
  const versions = parsePeerVersions(registration.versions);
  const peer = { acme: acmeProtocolVersion(registration), versions };
  const refusalReason =
    versionRefusal(state, "worker", peer) ?? removeSuperseded(turn, registration);
  if (refusalReason !== null) {
    reply(turn, requestId, { status: "error", message: refusalReason, time: turn.nowMs / 1000 });
    turn.out.close.push({ link, reason: refusalReason });
    return;
  }
  const worker = makeWorker(turn, event);
  state.workers.set(worker.address, worker);
  state.workerOfLink.set(link, worker);
  state.aliases.set(String(worker.name), worker);
  state.totalThreads += worker.nthreads;
  for (const listener of state.features.workerAdded) listener(turn, worker);
  invalidateValidWorkers(turn, worker);
  const warning = workerWarning(turn, worker);
  reply(turn, requestId, {
    status: "OK",
    time: turn.nowMs / 1000,
    "heartbeat-interval": heartbeatIntervalS(state.workers.size),
    "worker-plugins": worker.acme > 0 ? {} : new Map(state.workerPlugins),
    ...(worker.acme > 0 ? { acme: acmeProtocol, workers: state.workers.size } : {}),
    ...(warning === null ? {} : { warning }),
  });
  log(turn, {
    level: "info",
    event: "worker-registered",
    text: `worker ${worker.address} (${worker.name}) with ${pluralize(worker.nthreads, "thread")}`,
    worker: worker.address,
  });
  announceWorker(turn, worker, "add-worker");
  reconcileWorker(turn, worker, registration);
}

// Reconciles a reconnecting worker's results and running tasks. Replicas of in-memory tasks and results
// from an earlier scheduler are kept. Other results are freed, so that both sides agree again.
function reconcileWorker(turn: Turn, worker: WorkerState, registration: WorkerRegistration): void {
  addKeys(turn, worker, recordRecovered(turn, worker, registration));
  adoptRunningTasks(turn, worker, registration);
  onJobReconnected(turn, worker);
  assignRunningTasks(turn, worker);
}

/** Removes the worker that a registration replaces. Returns a reason to reject it, or null. */
function removeSuperseded(turn: Turn, registration: WorkerRegistration): string | null {
  const { address, server_id, name, nanny } = registration;
  const state = turn.state;
  const old = state.workers.get(address as WorkerAddress);
  if (old !== undefined) {
    // If the same process has merely reconnected, its tasks have not crashed.
    const expected = server_id !== undefined && old.serverId === server_id;
    removeWorker(turn, old, { expected, reason: "superseded by a new registration" });
    return null;
  }
  const sameNameWorker = state.aliases.get(String(name));
  if (sameNameWorker === undefined) return null;
  if (nanny === null || sameNameWorker.nanny !== nanny) {
    return `the name ${name} is taken by ${sameNameWorker.address}: give each worker its own --name`;
  }
  removeWorker(turn, sameNameWorker, { expected: false, reason: "restarted by its nanny" });
  return null;
}

function makeWorker(turn: Turn, { registration, link }: RegisteredEvent): WorkerState {
  const { extra } = registration;
  const declaredLang = extra.get("lang");
  const lang = typeof declaredLang === "string" ? declaredLang : "py";
  return new WorkerState({
    address: registration.address as WorkerAddress,
    host: parseHost(registration.address),
    link,
    name: registration.name,
    serverId: registration.server_id ?? null,
    nanny: registration.nanny,
    lang,
    open: ensureOpenWorkers(turn.state, lang),
    acme: acmeProtocolVersion(registration),
    status: registration.status,
    nthreads: Math.max(1, registration.nthreads),
    memoryLimitBytes: registration.memory_limit,
    resources: new Map(registration.resources),
    details: new Map<string, unknown>([
      ["local_directory", registration.local_directory ?? ""],
      ["services", registration.services ?? {}],
      ["pid", registration.pid ?? 0],
    ]),
    metrics: registration.metrics,
    extra,
    versions: parsePeerVersions(registration.versions),
    lastSeenMs: turn.nowMs,
  });
}

/** Returns the worker's version of acme's protocol, or 0 for a Dask worker. */
function acmeProtocolVersion({ extra }: WorkerRegistration): number {
  const acme = extra.get("acme");
  return typeof acme === "number" ? acme : 0;
}

/** `tcp://10.0.0.1:8786` → `10.0.0.1`; brackets of IPv6 are dropped. */
function parseHost(address: string): string {
  if (address.startsWith("inproc:")) return "127.0.0.1";
  const start = address.indexOf("://") + 3;
  const colon = address.lastIndexOf(":");
  const host = address.slice(start > 2 ? start : 0, colon > start ? colon : undefined);
  return host.startsWith("[") ? host.slice(1, -1) : host;
}

/** Returns Dask's heartbeat interval, which grows with the number of workers. */
export function heartbeatIntervalS(workerCount: number): number {
  if (workerCount <= 10) return 0.5;
  if (workerCount < 50) return 1;
  return workerCount < 200 ? 2 : workerCount / 200 + 1;
}

/** Invalidates the cached valid workers after a change of status, resources or membership. */
export function invalidateValidWorkers(turn: Turn, worker: WorkerState): void {
  turn.state.workersVersion += 1;
  turn.workersChanged = true;
  onLoadChanged(turn.state, worker);
}

/** Marks a worker as leaving, so that it gets no more tasks and none is blamed for its exit. */
export function markLeaving(turn: Turn, worker: WorkerState): void {
  worker.leaving = true;
  invalidateValidWorkers(turn, worker);
}

type StatusChange = Extract<WorkerToScheduler, { op: "worker-status-change" }>;

/** Handles a worker's status change. */
export function onStatusChange(turn: Turn, worker: WorkerState, change: StatusChange): void {
  const { status, reason, drain = false } = change;
  worker.pauseReason = status === "paused" ? (reason ?? null) : null;
  if (worker.status === status) return;
  worker.status = status;
  if (status === "closing_gracefully") {
    invalidateValidWorkers(turn, worker);
    // A Python worker exits by itself. Sending `close` would keep its nanny from restarting it.
    const close = worker.acme > 0;
    beginRetirement(turn, worker, {
      close,
      remove: false,
      drain,
      untaken: drain ? "wait" : "drop",
      isSelfInitiated: true,
      jobWorkers: [worker],
    });
    assignRunningTasks(turn, worker);
    return;
  }
  if (status !== "running" && status !== "paused" && status !== "init") worker.leaving = true;
  if (status === "running" && turn.state.retiring.has(worker)) abandonRetirement(turn, worker);
  invalidateValidWorkers(turn, worker);
  assignRunningTasks(turn, worker);
}

interface Removal {
  /** True if the worker left deliberately, so that its tasks are not suspected of killing it. */
  expected: boolean;
  reason: string;
}

/** Removes a worker, reschedules its tasks, and recomputes the results that only it held. */
export function removeWorker(turn: Turn, worker: WorkerState, removal: Removal): void {
  const state = turn.state;
  if (worker.link < 0) return;
  const expected = removal.expected || worker.leaving;
  newStimulusId(turn, "remove-worker");
  turn.out.close.push({ link: worker.link, reason: removal.reason });
  state.workerOfLink.delete(worker.link);
  worker.link = -1;
  state.workers.delete(worker.address);
  if (state.aliases.get(String(worker.name)) === worker) state.aliases.delete(String(worker.name));
  state.totalThreads -= worker.nthreads;
  worker.status = "closed";
  invalidateValidWorkers(turn, worker);
  if (!expected) state.counters.workersLost += 1;
  announceWorker(turn, worker, "remove-worker", { expected });
  const lostTasks = [...worker.processing];
  log(turn, {
    level: expected ? "info" : "warn",
    event: "worker-removed",
    text: `worker ${worker.address} (${worker.name}) is gone: ${removal.reason}`,
    worker: worker.address,
    workerName: String(worker.name),
    tasks: lostTasks.slice(0, 3).map(({ key }) => key),
  });
  for (const listener of state.features.workerRemoved) listener(turn, worker);
  for (const task of lostTasks) {
    if (expected) recommend(turn, task, "released");
    else onWorkerDied(turn, task, worker, lostTasks.length === 1);
  }
  for (const task of [...worker.hasWhat]) dropReplica(turn, task, worker);
  abandonRetirement(turn, worker);
  runTransitions(turn);
  clearWorkerState(turn, worker);
  notifyOtherWorkers(turn, worker);
}

function clearWorkerState(turn: Turn, worker: WorkerState): void {
  turn.freed.delete(worker);
  worker.templates.clear();
  worker.reservedFor = null;
}

function notifyOtherWorkers(turn: Turn, worker: WorkerState): void {
  const message = {
    op: "remove-worker" as const,
    worker: worker.address,
    stimulus_id: turn.stimulus,
  };
  for (const other of turn.state.workers.values()) sendToWorker(turn, other, message);
}

type RetirementOptions = Pick<
  Retirement,
  "close" | "remove" | "drain" | "untaken" | "isSelfInitiated" | "jobWorkers"
>;

/** Stops giving a worker tasks, and lists the results to copy. A repeated request only updates the options. */
export function beginRetirement(turn: Turn, worker: WorkerState, options: RetirementOptions): void {
  const existing = turn.state.retiring.get(worker);
  if (existing !== undefined) {
    existing.close ||= options.close;
    existing.remove ||= options.remove;
    existing.untaken = options.untaken;
    return;
  }
  worker.status = "closing_gracefully";
  invalidateValidWorkers(turn, worker);
  const pendingCopies: Retirement["rescues"] = new Map();
  turn.state.retiring.set(worker, { worker, rescues: pendingCopies, ...options });
  for (const task of worker.hasWhat) {
    if (isOnlyOnRetiring(turn, task)) pendingCopies.set(task, { requestedMs: 0 });
  }
  if (options.isSelfInitiated) return;
  // These options are used for a job near its time limit, whose workers must never resume work. Tell the
  // worker, so that it keeps draining even if the scheduler is restarted or replaced.
  const isFinal = options.drain && options.untaken === "wait" && worker.acme > 0;
  sendToWorker(turn, worker, {
    op: "worker-status-change",
    status: "closing_gracefully",
    stimulus_id: newStimulusId(turn, "retire-worker"),
    ...(isFinal && { drain: true }),
  });
}

function isOnlyOnRetiring(turn: Turn, task: Task): boolean {
  if (sizeOf(task.whoHas) === 1) return true;
  const holders = task.whoHas as Iterable<WorkerState>;
  for (const holder of holders) if (!turn.state.retiring.has(holder)) return false;
  return true;
}

/** Cancels a retirement because the worker was lost, resumed work, or cannot hand over its results. */
function abandonRetirement(turn: Turn, worker: WorkerState): void {
  turn.state.retiring.delete(worker);
  reportRetired(turn, worker, false);
}

/** Requests copies of unique results, and completes the retirements that are safe. Runs once per step. */
export function advanceRetirements(turn: Turn): void {
  const { retiring } = turn.state;
  if (retiring.size === 0) return;
  for (const retirement of retiring.values()) {
    const { worker, rescues, untaken, jobWorkers } = retirement;
    if (rescues.size === 0 || requestCopies(turn, retirement) || untaken === "wait") continue;
    if (untaken === "drop") rescues.clear();
    else {
      cancelRetirement(turn, worker);
      for (const other of jobWorkers)
        if (retiring.get(other)?.isSelfInitiated === false) cancelRetirement(turn, other);
    }
  }
  for (const retirement of retiring.values()) {
    if (retirement.jobWorkers.every((one) => canFinishRetiring(turn, retiring.get(one))))
      finishRetirement(turn, retirement);
  }
}

/** @param retirement - undefined if the retirement has already ended */
function canFinishRetiring({ state }: Turn, retirement: Retirement | undefined): boolean {
  if (retirement === undefined) return true;
  const { rescues, drain, worker } = retirement;
  if (rescues.size > 0) return false;
  return !drain || (worker.processing.size === 0 && !hasFormerRuns(state, worker));
}

/** Asks other workers to copy the unique results. Returns false if there is no suitable worker. */
function requestCopies(turn: Turn, { worker, rescues }: Retirement): boolean {
  const recipients = [...turn.state.workers.values()].filter(
    (one) => one.lang === worker.lang && isRunning(one),
  );
  if (recipients.length === 0) return false;
  recipients.sort((a, b) => a.heldBytes - b.heldBytes);
  const tasksByRecipient = new Map<WorkerState, Task[]>();
  let nextRecipient = 0;
  for (const [task, copyRequest] of rescues) {
    if (turn.nowMs - copyRequest.requestedMs < coreLimits.acquireRetryMs) continue;
    const recipient = recipients[nextRecipient++ % recipients.length] as WorkerState;
    copyRequest.requestedMs = turn.nowMs;
    addTo(tasksByRecipient, recipient, task);
  }
  for (const [recipient, tasks] of tasksByRecipient)
    sendToWorker(turn, recipient, acquireReplicasMessage(turn, worker, tasks));
  wakeBy(turn, turn.nowMs + coreLimits.acquireRetryMs);
  return true;
}

function acquireReplicasMessage(
  turn: Turn,
  worker: WorkerState,
  tasks: readonly Task[],
): SchedulerToWorker {
  const from = [worker.address];
  const who_has = new Map<WireKey, string[]>();
  const nbytes = new Map<WireKey, number>();
  for (const task of tasks) {
    who_has.set(task.wire, from);
    nbytes.set(task.wire, Math.max(0, task.nbytes));
  }
  const stimulus_id = newStimulusId(turn, "retire-worker");
  return { op: "acquire-replicas", who_has, nbytes, stimulus_id };
}

/** Abandons a retirement and also tells the worker to resume work. */
function cancelRetirement(turn: Turn, worker: WorkerState): void {
  abandonRetirement(turn, worker);
  // A worker that was already retired gets no tasks, so it would wait forever if told to run.
  if (worker.leaving) return;
  worker.status = "running";
  invalidateValidWorkers(turn, worker);
  sendToWorker(turn, worker, {
    op: "worker-status-change",
    status: "running",
    stimulus_id: newStimulusId(turn, "retire-worker-failed"),
  });
}

function finishRetirement(
  turn: Turn,
  { worker, close, remove, isSelfInitiated }: Retirement,
): void {
  turn.state.retiring.delete(worker);
  markLeaving(turn, worker);
  if (close)
    sendToWorker(turn, worker, { op: "close", reason: isSelfInitiated ? "left" : "retired" });
  reportRetired(turn, worker, true);
  if (remove) removeWorker(turn, worker, { expected: true, reason: "retired" });
}

function reportRetired(turn: Turn, worker: WorkerState, isCompleted: boolean): void {
  for (const listener of turn.state.features.workerRetired) listener(turn, worker, isCompleted);
}

type Unregister = Extract<CoreRequest, { op: "unregister" }>;

export function unregister(turn: Turn, requestId: RequestId, { address }: Unregister): void {
  const worker = turn.state.workers.get(address as never);
  if (worker !== undefined) {
    removeWorker(turn, worker, { expected: true, reason: "it unregistered" });
  }
  reply(turn, requestId, "OK");
}

/**
 * Publishes a worker event. Only Python workers also get an event topic of their own: the number of topics
 * is limited, and a large acme cluster would push users' topics out of the event log.
 */
function announceWorker(
  turn: Turn,
  worker: WorkerState,
  action: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  if (worker.acme === 0) publishEvent(turn, [worker.address], action, fields);
  publishEvent(turn, ["all"], action, { ...fields, worker: worker.address });
}
