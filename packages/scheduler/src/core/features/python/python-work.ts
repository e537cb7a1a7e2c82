// Assigns Python requests: work that only Python can do, namely materializing graphs and planning shuffles.
// Each goes to a Python worker or to the scheduler's Python helper process. After a failure another process
// is tried, until none is left.
//
// A request lives from `beginPythonRequest` to `endPythonRequest`, and `assign` chooses its process. In each step,
// `updatePythonRequests` retries the requests that have none, and gives up on those that have waited too long.

import { assert } from "@acme/protocol";
import { formatBytes } from "@acme/runtime/text";
import { getOrInsert } from "@acme/runtime/values";
import type { WorkerState } from "../../engine/model.js";
import { heartbeatIntervalS } from "../../engine/peers/workers.js";
import { log, type TurnWith, wakeBy } from "../../engine/turn.js";
import type { FeatureEvent, Materialized, UpdateGraph } from "../../events.js";
import { coreLimits, type PythonSettings } from "../../limits.js";
import type { PythonWork } from "../../outbox.js";
import {
  helper,
  idleAlternative,
  isLarge,
  isTooLarge,
  leastBusy,
  type PythonAssignment,
  requestBytes,
} from "./python-candidates.js";

type Turn = TurnWith<{ pythonRequests: PythonRequests }>;

interface PythonRequest extends PythonAssignment {
  readonly id: number;
  /** When the request was last assigned. */
  assignedMs: number;
  /** How often the request was reassigned from an unresponsive worker. */
  moves: number;
  helperFailures: number;
  /** Why the helper cannot load the graph's code, which leaves it to the workers. Otherwise null. */
  helperProblem: string | null;
  /** When the latest attempt failed. */
  failedAtMs: number;
  lastError: string;
  /** When to give up waiting for a suitable process. Infinity until the wait begins. */
  giveUpAtMs: number;
}

/** The state of the scheduler's Python helper process. */
class Helper {
  /** The Python executable. */
  name: string;
  /** True if the helper is preferred to workers. */
  isFirst: boolean;
  /** The helper's Dask version, or null if unknown. */
  dask: string | null = null;
  /** True while a request for the helper's Dask version is pending. */
  hasPendingRequest = false;
  /** The error from the last version request, if it failed. */
  problem: string | null = null;
  /** The earliest time to retry the version request. */
  retryAtMs = 0;

  constructor(name: string, isFirst: boolean) {
    this.name = name;
    this.isFirst = isFirst;
  }
}

/** The open requests, and the processes that can take them. */
export class PythonRequests {
  next = 0;
  open: Map<number, PythonRequest> = new Map();
  /** The unassigned requests. */
  waiting: Set<PythonRequest> = new Set();
  /** When to next try to assign the waiting requests, unless workers change first. */
  nextAssignMs = 0;
  /** When to next check for unresponsive workers with an assigned request. */
  nextListenMs = 0;
  /** Null if no helper is configured. */
  helper: Helper | null;
  /** Python workers by Dask version, least recently asked first. */
  workers: Map<string, Set<WorkerState>> = new Map();
  /** When each connected Python worker registered, oldest first. */
  joinedMs: Map<WorkerState, number> = new Map();
  lastJoinedMs = 0;

  constructor(settings: PythonSettings | null) {
    this.helper =
      settings?.helper == null ? null : new Helper(settings.helper, settings.isHelperFirst);
  }

  /** When the oldest connected Python worker and the latest one registered. Null if none is connected. */
  get workerTimes(): { oldestMs: number; newestMs: number } | null {
    const [oldestMs] = this.joinedMs.values();
    return oldestMs === undefined ? null : { oldestMs, newestMs: this.lastJoinedMs };
  }
}

/** A request that could not be answered, with the error to report. */
interface FailedRequest {
  readonly id: number;
  readonly task: PythonWork;
  readonly error: string;
}

/** Creates a request, tries to assign it, and returns its id. */
export function beginPythonRequest(turn: Turn, task: PythonWork): number {
  const { pythonRequests } = turn.state;
  pythonRequests.next += 1;
  const request: PythonRequest = {
    id: pythonRequests.next,
    task,
    withBuffers: false,
    assignee: null,
    assignedMs: 0,
    moves: 0,
    helperFailures: 0,
    helperProblem: null,
    failed: new Set(),
    failedAtMs: 0,
    lastError: "",
    giveUpAtMs: Number.POSITIVE_INFINITY,
  };
  pythonRequests.open.set(request.id, request);
  if (!assign(turn, request)) markWaiting(turn, request);
  return request.id;
}

/** Closes a request and returns its task, or null if it was already closed. */
export function endPythonRequest(turn: Turn, id: number): PythonWork | null {
  const { pythonRequests } = turn.state;
  const request = pythonRequests.open.get(id);
  if (request === undefined) return null;
  pythonRequests.open.delete(id);
  pythonRequests.waiting.delete(request);
  request.assignee = null;
  return request.task;
}

/** Cancels a request whose answer is no longer needed. */
export function abandonPythonRequest(turn: Turn, id: number): void {
  if (endPythonRequest(turn, id) !== null) turn.out.abandoned.push(id);
}

type FailedEvent = Extract<FeatureEvent, { type: "python-request-failed" }>;

/** Records a failed attempt, and tries another process. */
export function pythonRequestFailed(
  turn: Turn,
  { pythonRequestId: id, message }: FailedEvent,
): void {
  const request = turn.state.pythonRequests.open.get(id);
  if (request === undefined || request.assignee === null) return;
  const { assignee, task } = request;
  request.assignee = null;
  request.failedAtMs = turn.nowMs;
  request.lastError = message;
  // Any graph in the batch may have crashed Python. Stop batching them, so that such a graph cannot make
  // the graphs queued before it fail too.
  for (const other of unbatch(request)) other.isSuspicious = true;
  if (assignee === helper) {
    request.helperFailures += 1;
    // The helper has died, so check again whether it can start.
    resetHelper(turn.state.pythonRequests.helper);
  } else request.failed.add(assignee);
  const name = assignee === helper ? turn.state.pythonRequests.helper?.name : assignee.address;
  const action = task.type === "materialize" ? "materialize a graph" : "plan a shuffle";
  const text = `${name} could not ${action}: ${message}`;
  const client = task.type === "materialize" ? { client: task.client } : {};
  log(turn, { level: "warn", event: `${task.type}-failed`, text, ...client });
  if (!assign(turn, request)) markWaiting(turn, request);
}

/** Retries a request with the graph's large buffers, which Python turned out to need. */
export function retryWithBuffers(
  turn: Turn,
  { pythonRequestId: id }: Pick<FailedEvent, "pythonRequestId">,
): void {
  const request = turn.state.pythonRequests.open.get(id);
  if (request === undefined || request.assignee === null) return;
  request.assignee = null;
  request.withBuffers = true;
  unbatch(request);
  if (!assign(turn, request)) markWaiting(turn, request);
}

/**
 * Passes a graph on to the workers if the helper could not load its code. They may have a module that was
 * reloaded, or a folder that was added to their path. Returns false if the outcome is final.
 */
export function retryOnWorker(turn: Turn, id: number, outcome: Materialized): boolean {
  const request = turn.state.pythonRequests.open.get(id);
  if (request?.assignee !== helper || !("error" in outcome) || !outcome.lacksCode) return false;
  request.assignee = null;
  request.helperProblem = outcome.error;
  if (!assign(turn, request)) markWaiting(turn, request);
  return true;
}

/** Removes the batched graphs from a request, and returns them. */
function unbatch(request: PythonRequest): readonly UpdateGraph[] {
  const { task } = request;
  if (task.type !== "materialize") return [];
  request.task = { ...task, batched: [] };
  return task.batched;
}

/** Records the helper's Dask version, or why the helper is unavailable. */
export function onHelperAnswered(
  turn: Turn,
  { dask, problem }: { dask: string | null; problem: string | null },
): void {
  const { pythonRequests } = turn.state;
  if (pythonRequests.helper === null) return;
  const retryAtMs = problem === null ? 0 : turn.nowMs + coreLimits.helperRetryMs;
  Object.assign(pythonRequests.helper, {
    dask,
    problem,
    retryAtMs,
    hasPendingRequest: false,
  });
  pythonRequests.nextAssignMs = 0;
}

/** Assigns waiting requests after a change or deadline. Returns those that were given up. */
export function updatePythonRequests(turn: Turn): FailedRequest[] {
  const { pythonRequests } = turn.state;
  const helperState = pythonRequests.helper;
  // Start a preferred helper in advance, because that takes about a second.
  if (helperState?.isFirst === true && helperState.dask === null && helperState.problem === null)
    queryHelperVersion(turn);
  if (pythonRequests.open.size > pythonRequests.waiting.size) reassignUnresponsive(turn);
  if (pythonRequests.waiting.size === 0) return [];
  if (pythonRequests.nextAssignMs > turn.nowMs && !turn.workersChanged) {
    wakeBy(turn, pythonRequests.nextAssignMs);
    return [];
  }
  pythonRequests.nextAssignMs = Number.POSITIVE_INFINITY;
  const failedRequests: FailedRequest[] = [];
  for (const request of pythonRequests.waiting) {
    if (assign(turn, request)) {
      pythonRequests.waiting.delete(request);
      continue;
    }
    const untilMs = waitDeadline(turn, request);
    if (untilMs > turn.nowMs) {
      pythonRequests.nextAssignMs = Math.min(pythonRequests.nextAssignMs, untilMs);
      continue;
    }
    endPythonRequest(turn, request.id);
    failedRequests.push({
      id: request.id,
      task: request.task,
      error: failureReason(turn, request),
    });
  }
  wakeBy(turn, pythonRequests.nextAssignMs);
  return failedRequests;
}

/** Reassigns the requests of unresponsive workers. A task that holds the GIL can block one for hours. */
function reassignUnresponsive(turn: Turn): void {
  const { pythonRequests } = turn.state;
  if (turn.nowMs >= pythonRequests.nextListenMs) {
    pythonRequests.nextListenMs = turn.nowMs + heartbeatMs(turn);
    for (const request of pythonRequests.open.values()) reassign(turn, request);
  }
  wakeBy(turn, pythonRequests.nextListenMs);
}

function reassign(turn: Turn, request: PythonRequest): void {
  const { assignee, assignedMs, moves } = request;
  // A worker without tasks is busy with the request itself, so moving the request would not help.
  if (assignee === null || assignee === helper || assignee.processing.size === 0) return;
  const heartbeats = (turn.nowMs - Math.max(assignedMs, assignee.lastSeenMs)) / heartbeatMs(turn);
  if (heartbeats < coreLimits.pythonRequestHeartbeats || moves >= coreLimits.pythonRequestMoves)
    return;
  const idle = idleAlternative(turn.state.pythonRequests, request, assignee);
  if (idle === null) return;
  request.moves += 1;
  turn.out.abandoned.push(request.id);
  assignTo(turn, request, idle);
}

const heartbeatMs = ({ state }: Turn): number => heartbeatIntervalS(state.workers.size) * 1000;

export function addPythonCandidate({ state, nowMs }: Turn, worker: WorkerState): void {
  if (!runsPython(worker)) return;
  state.pythonRequests.joinedMs.set(worker, nowMs);
  state.pythonRequests.lastJoinedMs = nowMs;
  const daskVersion = worker.versions.dask ?? "";
  getOrInsert(state.pythonRequests.workers, daskVersion, () => new Set()).add(worker);
}

/** Removes a worker from the candidates. Its open requests fail separately, with `python-request-failed` events. */
export function removePythonCandidate({ state }: Turn, worker: WorkerState): void {
  state.pythonRequests.joinedMs.delete(worker);
  const daskVersion = worker.versions.dask ?? "";
  const candidates = state.pythonRequests.workers.get(daskVersion);
  if (candidates?.delete(worker) && candidates.size === 0)
    state.pythonRequests.workers.delete(daskVersion);
}

const runsPython = ({ lang, acme }: WorkerState): boolean => lang === "py" && acme === 0;

function markWaiting(turn: Turn, request: PythonRequest): void {
  const { pythonRequests } = turn.state;
  pythonRequests.waiting.add(request);
  pythonRequests.nextAssignMs = 0;
  wakeBy(turn, turn.nowMs);
}

/** Returns the time until which an unassigned request should keep waiting. */
function waitDeadline(turn: Turn, request: PythonRequest): number {
  const helperState = turn.state.pythonRequests.helper;
  if (request.task.type === "lay-out" || turn.state.settings.python === null) return turn.nowMs;
  if (helperState?.hasPendingRequest && mayUseHelper(request)) return Number.POSITIVE_INFINITY;
  if (failureCount(request) > 0) return waitDeadlineAfterFailure(turn, request);
  if (isTooLarge(turn.state.pythonRequests, request)) return turn.nowMs;
  if (request.giveUpAtMs === Number.POSITIVE_INFINITY) {
    request.giveUpAtMs = turn.nowMs + coreLimits.pythonRequestWaitMs;
    const text = `a Python client's graph is waiting. ${failureReason(turn, request)}`;
    log(turn, { level: "warn", event: "materialize-waits", text });
  }
  // Check earlier if the helper is due to be retried before the deadline.
  const willRetryHelper =
    helperState !== null && helperState.problem !== null && helperState.retryAtMs > turn.nowMs;
  return willRetryHelper ? Math.min(helperState.retryAtMs, request.giveUpAtMs) : request.giveUpAtMs;
}

/**
 * Returns how long a failed request keeps waiting. If a worker that failed it has crashed, there is time
 * for that worker to restart. Otherwise the wait is short, in case a crash has not been noticed yet.
 */
function waitDeadlineAfterFailure(turn: Turn, request: PythonRequest): number {
  const { failed, failedAtMs } = request;
  if (failed.size === 0 || hasFailedTooOften(turn, request)) return turn.nowMs;
  for (const { link } of failed) if (link < 0) return failedAtMs + coreLimits.pythonRequestWaitMs;
  return failedAtMs + coreLimits.pythonRequestGraceMs;
}

const failureCount = ({ failed, helperFailures }: PythonRequest): number =>
  failed.size + helperFailures;

const mayUseHelper = ({ task, helperFailures, helperProblem }: PythonRequest): boolean =>
  task.type === "materialize" &&
  helperProblem === null &&
  helperFailures < coreLimits.helperAttempts;

/** Assigns a request to the best available process. Returns false if there is none at present. */
function assign(turn: Turn, request: PythonRequest): boolean {
  const { pythonRequests, settings } = turn.state;
  if (settings.python === null) return false;
  // After a worker has failed, prefer the helper, which loses no results if it crashes too.
  const prefersHelper = pythonRequests.helper?.isFirst === true || request.failed.size > 0;
  if (prefersHelper && canHelperTake(turn, request)) return assignTo(turn, request, helper);
  // Wait for a preferred helper that is still starting.
  if (prefersHelper && pythonRequests.helper?.hasPendingRequest && mayUseHelper(request))
    return false;
  const worker = hasFailedTooOften(turn, request) ? null : leastBusy(pythonRequests, request);
  if (worker !== null) return assignTo(turn, request, worker);
  return !prefersHelper && canHelperTake(turn, request) && assignTo(turn, request, helper);
}

function assignTo(turn: Turn, request: PythonRequest, assignee: WorkerState | typeof helper): true {
  request.assignee = assignee;
  request.assignedMs = turn.nowMs;
  wakeBy(turn, turn.nowMs + heartbeatMs(turn));
  if (assignee !== helper) {
    const sameVersionWorkers = turn.state.pythonRequests.workers.get(assignee.versions.dask ?? "");
    sameVersionWorkers?.delete(assignee);
    sameVersionWorkers?.add(assignee);
  }
  const at = assignee === helper ? null : assignee.address;
  turn.out.pythonRequests.push({
    pythonRequestId: request.id,
    at,
    task: request.task,
    withBuffers: request.withBuffers,
  });
  return true;
}

/** Checks whether the helper can take a request. Requests its Dask version if that is unknown. */
function canHelperTake(turn: Turn, request: PythonRequest): boolean {
  const helperState = turn.state.pythonRequests.helper;
  if (helperState === null || request.task.type !== "materialize" || !mayUseHelper(request))
    return false;
  if (helperState.dask === null) {
    queryHelperVersion(turn);
    return false;
  }
  return request.task.dask === null || request.task.dask === helperState.dask;
}

function queryHelperVersion(turn: Turn): void {
  const helperState = turn.state.pythonRequests.helper;
  if (helperState === null || helperState.hasPendingRequest || helperState.retryAtMs > turn.nowMs)
    return;
  helperState.hasPendingRequest = true;
  helperState.problem = null;
  turn.out.asksHelper = true;
}

function resetHelper(helperState: Helper | null): void {
  if (helperState !== null) Object.assign(helperState, { dask: null, problem: null, retryAtMs: 0 });
}

function failureReason({ state }: Turn, request: PythonRequest): string {
  const { task, lastError } = request;
  const failures = failureCount(request);
  if (task.type === "lay-out") {
    return failures === 0 ? "no Python worker is connected" : lastError;
  }
  if (state.settings.python === null) {
    return "this scheduler was started without Python, which graphs of Python clients need";
  }
  if (failures === 0 && request.helperProblem !== null) {
    const reason =
      state.pythonRequests.workers.size > 0 ? "has enough memory for it" : "is connected";
    return (
      `The scheduler's Python cannot load the code of this graph, and no Python worker ${reason}. ` +
      `Start such a worker, or make the modules importable before the cluster starts. ${request.helperProblem}`
    );
  }
  const hint =
    "Scatter large data first (`client.scatter`), or start the scheduler with `--python " +
    "<executable>` of a Python that has the client's dask, which then materializes graphs";
  if (failures === 0 && state.pythonRequests.workers.size > 0) {
    const size = formatBytes(requestBytes(request), "short");
    return `No Python worker has enough memory to materialize this graph of ${size}. ${hint}`;
  }
  if (failures > 0) {
    const risk = isLarge(request)
      ? `. It is not retried on workers, since it may crash them. ${hint}`
      : "";
    return `The graph could not be materialized, tried ${failures} times. Last error: ${lastError}${risk}`;
  }
  const helperState = state.pythonRequests.helper;
  const helperDetail =
    helperState === null
      ? ""
      : ` (${helperState.problem ?? `${helperState.name} has dask ${helperState.dask}, the client ${task.dask}`})`;
  const versionText = task.dask === null ? "" : ` ${task.dask}`;
  return (
    "The scheduler needs Python to materialize the graphs of Python clients. No Python worker is " +
    `connected, and there is no helper${helperDetail}. Start a Python worker (\`dask worker\`), or the ` +
    `scheduler with \`--python <executable>\` of a Python that has dask${versionText}`
  );
}

/** Checks whether so many workers have failed on a request that no more should be risked. */
function hasFailedTooOften({ state }: Turn, request: PythonRequest): boolean {
  const maxFailures = Math.max(coreLimits.pythonRequestWorkers, state.settings.allowedFailures + 1);
  return request.failed.size >= (isLarge(request) ? 1 : maxFailures);
}

/** @throws ProgramError if the requests are inconsistent with the workers or clients */
export function validatePythonRequests({ pythonRequests, workers, clients }: Turn["state"]): void {
  for (const request of pythonRequests.open.values()) {
    const isWaiting = pythonRequests.waiting.has(request);
    assert(
      isWaiting === (request.assignee === null),
      `request ${request.id} must be either waiting or assigned`,
    );
  }
  for (const { id } of pythonRequests.waiting)
    assert(pythonRequests.open.has(id), "a waiting request must be open");
  let candidateCount = 0;
  for (const one of pythonRequests.workers.values()) candidateCount += one.size;
  for (const worker of workers.values()) {
    if (!runsPython(worker)) continue;
    candidateCount -= 1;
    const sameVersionWorkers = pythonRequests.workers.get(worker.versions.dask ?? "");
    assert(
      sameVersionWorkers?.has(worker) === true,
      `${worker.address} is not known to run Python`,
    );
  }
  assert(candidateCount === 0, "workers that are gone are known to run Python");
  for (const { id, pending } of clients.values()) {
    for (const [position, one] of pending.entries()) {
      if (one.type !== "blocked") continue;
      assert(position === 0 && pythonRequests.open.has(one.by), `${id} waits for nobody`);
    }
  }
}
