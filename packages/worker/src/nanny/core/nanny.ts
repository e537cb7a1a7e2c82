// The nanny's core, a state machine without I/O. It decides when to start, stop and restart the worker
// process, and when to give up. Corresponds to Dask's Nanny and WorkerProcess.
//
// The entry point is `step`, which applies `NannyEvent`s to a `NannyState` and writes what to do into a
// `NannyOutbox`. The "shell" (../nanny-server.ts) carries that out. The "child" is the worker process.

import type { NannyRequest } from "@acme/protocol";
import type { DescendantMemory } from "@acme/runtime";
import { type LogEntry, log } from "../../core/outbox.js";
import { exitCodes, type NannyLimits, nannyExitCodes, nannyLimits } from "../../limits.js";

export { type NannyLimits, nannyExitCodes, nannyLimits };

/** Everything that can happen to a nanny. */
export type NannyEvent =
  | { type: "started"; pid: number }
  /** The process could not be spawned. */
  | { type: "start-failed"; message: string }
  /** Exit code 0 is deliberate, so the worker is not restarted unless the nanny asked for that. */
  | { type: "exited"; code: number | null; signal: string | null }
  /** The child is registered with a scheduler. */
  | { type: "registered" }
  /** The programs of the child's tasks need this long to stop, so the kill deadline is postponed. */
  | { type: "cleans-up"; ms: number }
  /** A periodic measurement of the resident memory of the child and its descendants. */
  | { type: "memory"; treeBytes: number; largest?: DescendantMemory | undefined }
  /** `kill`, `instantiate`, `restart`, `terminate` and `close_gracefully`. */
  | { type: "request"; requestId: number; request: NannyRequest }
  /** The nanny received SIGTERM. It stops the child within `graceMs`, and then exits. */
  | { type: "leave"; graceMs: number; clusterEnds?: boolean };

/** The output of one step. The shell handles `start`, then signals, then replies. */
export class NannyOutbox {
  /** Start the child; `attempt` counts starts since the last one that registered, from 1. */
  start: { attempt: number } | null = null;
  /** Signals for the child. SIGKILL goes to its whole process group. */
  signals: ("SIGTERM" | "SIGKILL")[] = [];
  /** Processes that the child started, to be killed in its place. */
  killDescendants: number[] = [];
  replies: { requestId: number; reply: unknown }[] = [];
  log: LogEntry[] = [];
  /** The time by which `step` must be called again, or null if no timer is needed. */
  wakeAtMs: number | null = null;
  /** The nanny is done; its process may end with this code. */
  exit: { code: number } | null = null;
}

export const newNannyOutbox = (): NannyOutbox => new NannyOutbox();

export interface NannyOptions {
  /** The limit for the child and its descendants together. Null disables memory monitoring. */
  memoryLimitBytes: number | null;
  /** The start attempts allowed before the first registration. Defaults to `startsWithoutRegistration`. */
  firstStarts?: number | undefined;
  limits?: Partial<NannyLimits>;
}

/** A `waiting` child is started at `startAtMs`. A `stopped` child is started only on request. */
type ChildState = "waiting" | "starting" | "running" | "stopping" | "stopped";

/** Whether to restart the child or shut down the nanny once the child has exited. */
type AfterExit = "restart" | "leave";

/** A request that is answered when the child registers, or refused at its deadline. */
interface AwaitedStart {
  readonly requestId: number;
  readonly reply: unknown;
  readonly deadlineMs: number;
}

/** The nanny's state. The shell holds the actual process. */
export class NannyState {
  readonly memoryLimitBytes: number | null;
  readonly limits: NannyLimits;
  child: ChildState = "waiting";
  pid: number | null = null;
  registered = false;
  startAtMs = 0;
  /** Starts since the child was last registered. */
  starts = 0;
  /** The nanny gives up when `starts` reaches this number. */
  startsMax: number;
  afterExit: AfterExit = "restart";
  /** When a stopping child gets SIGKILL. Null if the child is not stopping. */
  killAtMs: number | null = null;
  /** The end of the grace period for the programs of the child's tasks. */
  cleanupUntilMs = 0;
  /**
   * Whether the whole cluster is ending. Killing a slow child, such as one deleting spill files, is then
   * harmless.
   */
  clusterEnds = false;
  /** The last descendant that was killed for its memory use. */
  killedDescendant: number | null = null;
  /** Requests answered when the child has exited. */
  awaitExit: number[] = [];
  awaitRegistered: AwaitedStart[] = [];
  /** The nanny is done. */
  isDone = false;

  constructor(options: NannyOptions) {
    this.memoryLimitBytes = options.memoryLimitBytes;
    this.limits = { ...nannyLimits, ...options.limits };
    this.startsMax = options.firstStarts ?? this.limits.startsWithoutRegistration;
  }
}

/** Creates the initial state. The first step starts the child. */
export const newNannyState = (options: NannyOptions): NannyState => new NannyState(options);

/** The context of one step. */
interface NannyCore {
  readonly state: NannyState;
  readonly out: NannyOutbox;
  readonly nowMs: number;
}

/**
 * Processes a batch of events.
 *
 * @param state - changed in place
 * @param events - in the order in which they happened; empty if only time has passed
 * @param nowMs - milliseconds of any clock that does not go backwards
 * @param out - receives the output; empty it after each step
 */
export function step(
  state: NannyState,
  events: readonly NannyEvent[],
  nowMs: number,
  out: NannyOutbox,
): void {
  const core: NannyCore = { state, out, nowMs };
  for (const event of events) {
    if (state.isDone) break;
    (eventHandlers[event.type] as (core: NannyCore, event: NannyEvent) => void)(core, event);
  }
  if (!state.isDone) {
    killWhenDue(core);
    rejectOverdue(core);
    startWhenDue(core);
  }
  out.wakeAtMs = state.isDone ? null : nextWakeMs(state);
}

const eventHandlers: {
  readonly [Type in NannyEvent["type"]]: (
    core: NannyCore,
    event: Extract<NannyEvent, { type: Type }>,
  ) => void;
} = {
  started: (core, { pid }) => onChildStarted(core, pid),
  "start-failed": (core, { message }) => {
    log(core, "error", `The worker could not be started: ${message}`);
    onChildExited(core, null, null);
  },
  exited: (core, { code, signal }) => onChildExited(core, code, signal),
  registered: onChildRegistered,
  "cleans-up": ({ state, nowMs }, { ms }) => {
    state.cleanupUntilMs = Math.max(state.cleanupUntilMs, nowMs + ms);
  },
  memory: (core, { treeBytes, largest }) => onMemoryMeasured(core, treeBytes, largest),
  request: (core, { requestId, request }) => onRequest(core, requestId, request),
  leave: (core, { graceMs, clusterEnds = false }) => onLeaveRequested(core, graceMs, clusterEnds),
};

function onMemoryMeasured(core: NannyCore, treeBytes: number, largest?: DescendantMemory): void {
  const { state } = core;
  const limitBytes = state.memoryLimitBytes;
  if (limitBytes === null || treeBytes <= limitBytes * state.limits.terminateFraction) return;
  if (state.child !== "running" && state.child !== "stopping") return;
  const excessBytes = treeBytes - limitBytes * state.limits.terminateFraction;
  if (largest !== undefined && largest.bytes >= excessBytes && killDescendant(core, largest))
    return;
  if (state.child === "running") {
    log(core, "warn", "The worker is near its memory limit and is being restarted", {
      treeBytes,
      limitBytes,
    });
  }
  // Use SIGKILL, so that the scheduler counts the running tasks as suspicious. After a clean exit it would
  // not, and the task that exhausts memory would be retried on one worker after another.
  state.child = "stopping";
  core.out.signals.push("SIGKILL");
  state.killAtMs = core.nowMs + state.limits.killGraceMs;
}

export const memoryKillText = "Killing a task's process that uses too much memory";

/** Kills a task's own process instead of the worker. Returns false if that was already tried. */
function killDescendant(core: NannyCore, { pid, pool = [], bytes }: DescendantMemory): boolean {
  if (core.state.child !== "running" || core.state.killedDescendant === pid) return false;
  core.state.killedDescendant = pid;
  core.out.killDescendants.push(pid, ...pool);
  log(core, "warn", memoryKillText, { taskPid: pid, bytes });
  return true;
}

function onLeaveRequested(core: NannyCore, graceMs: number, clusterEnds: boolean): void {
  core.state.clusterEnds ||= clusterEnds;
  core.state.afterExit = "leave";
  stopChild(core, graceMs);
  if (core.state.child === "stopped") shutDown(core, nannyExitCodes.asked);
}

function nextWakeMs(state: NannyState): number | null {
  const deadlines = state.awaitRegistered.map(({ deadlineMs }) => deadlineMs);
  if (state.killAtMs !== null) deadlines.push(state.killAtMs);
  if (state.child === "waiting") deadlines.push(state.startAtMs);
  return deadlines.length === 0 ? null : Math.min(...deadlines);
}

/** Handles Dask's nanny operations. The shell answers read-only requests. */
function onRequest(core: NannyCore, requestId: number, request: NannyRequest): void {
  switch (request.op) {
    case "kill":
      // As in Dask, `kill` restarts the worker. Only `terminate` stops it for good.
      core.state.afterExit = "restart";
      stopAndReply(core, requestId, toGraceMs(core, request.timeout));
      return;
    case "terminate":
      core.state.afterExit = "leave";
      stopAndReply(core, requestId, core.state.limits.killGraceMs);
      return;
    case "instantiate":
      start(core);
      replyWhenRegistered(core, requestId, "running");
      return;
    case "restart":
      restart(core, toGraceMs(core, request.timeout));
      replyWhenRegistered(core, requestId, "OK");
      return;
    case "close_gracefully":
      // The worker will exit by itself, and must not be restarted.
      core.state.afterExit = "leave";
      sendReply(core, requestId, { status: "OK" });
      return;
    default:
      rejectRequest(core, requestId, `${request.op} is answered without the core`);
  }
}

function sendReply(core: NannyCore, requestId: number, reply: unknown): void {
  core.out.replies.push({ requestId, reply });
}

const rejectRequest = (core: NannyCore, requestId: number, message: string): void =>
  sendReply(core, requestId, { status: "error", message });

const toGraceMs = (core: NannyCore, timeoutSeconds: number | undefined): number =>
  timeoutSeconds === undefined ? core.state.limits.killGraceMs : timeoutSeconds * 1_000;

function stopAndReply(core: NannyCore, requestId: number, graceMs: number): void {
  stopChild(core, graceMs);
  if (core.state.child === "stopping") core.state.awaitExit.push(requestId);
  else sendReply(core, requestId, { status: "OK" });
}

function start(core: NannyCore): void {
  const { state } = core;
  if (state.child === "stopped") {
    state.child = "waiting";
    state.startAtMs = core.nowMs;
    state.starts = 0;
    startWhenDue(core);
  } else if (state.child === "stopping") {
    state.afterExit = "restart";
  }
}

function restart(core: NannyCore, graceMs: number): void {
  const { state } = core;
  if (state.child === "running" || state.child === "starting") {
    state.afterExit = "restart";
    stopChild(core, graceMs);
    state.registered = false;
  } else {
    start(core);
  }
}

function replyWhenRegistered(core: NannyCore, requestId: number, reply: unknown): void {
  const { state } = core;
  if (state.registered && state.child === "running") {
    sendReply(core, requestId, reply);
    return;
  }
  const deadlineMs = core.nowMs + state.limits.registrationMs;
  state.awaitRegistered.push({ requestId, reply, deadlineMs });
}

/** Starts the child when it is time. */
function startWhenDue(core: NannyCore): void {
  const { state } = core;
  if (state.isDone || state.child !== "waiting" || core.nowMs < state.startAtMs) return;
  state.child = "starting";
  state.starts += 1;
  state.afterExit = "restart";
  core.out.start = { attempt: state.starts };
}

function onChildStarted(core: NannyCore, pid: number): void {
  const { state } = core;
  state.pid = pid;
  if (state.child === "starting") state.child = "running";
  // A stop was requested before the process existed.
  else if (state.child === "stopping") core.out.signals.push("SIGTERM");
}

function onChildRegistered(core: NannyCore): void {
  const { state } = core;
  if (state.child !== "running") return;
  state.registered = true;
  state.starts = 0;
  state.startsMax = state.limits.startsWithoutRegistration;
  for (const { requestId, reply } of state.awaitRegistered) {
    sendReply(core, requestId, reply);
  }
  state.awaitRegistered = [];
}

/** Sends SIGTERM, and schedules SIGKILL after the grace period. A repeated request can only shorten it. */
function stopChild(core: NannyCore, graceMs: number): void {
  const { state } = core;
  // A pending start already satisfies a restart, so cancel it only if the nanny is leaving.
  if (state.child === "waiting" && state.afterExit === "leave") state.child = "stopped";
  if (state.child === "stopped" || state.child === "waiting") return;
  if (state.child !== "stopping") {
    state.child = "stopping";
    core.out.signals.push("SIGTERM");
  }
  const killAtMs = core.nowMs + graceMs;
  state.killAtMs = state.killAtMs === null ? killAtMs : Math.min(state.killAtMs, killAtMs);
}

/** Sends SIGKILL after the grace period. It is repeated, because the process may not have existed the first time. */
function killWhenDue(core: NannyCore): void {
  const { state } = core;
  if (state.killAtMs === null || core.nowMs < state.killAtMs) return;
  if (core.nowMs < state.cleanupUntilMs) {
    state.killAtMs = state.cleanupUntilMs;
    return;
  }
  const level = state.clusterEnds ? "info" : "warn";
  log(core, level, "The worker did not exit in time and is being killed", { workerPid: state.pid });
  core.out.signals.push("SIGKILL");
  state.killAtMs = core.nowMs + state.limits.killGraceMs;
}

function onChildExited(core: NannyCore, code: number | null, signal: string | null): void {
  const { state } = core;
  const wasRequested = state.child === "stopping";
  // Discard pending signals, because a new child may start in this same step.
  core.out.signals = [];
  state.child = "stopped";
  state.pid = null;
  state.registered = false;
  state.killAtMs = null;
  state.cleanupUntilMs = 0;
  for (const requestId of state.awaitExit) {
    sendReply(core, requestId, { status: "OK" });
  }
  state.awaitExit = [];
  if (state.afterExit === "leave" || (code === exitCodes.asked && !wasRequested)) {
    shutDown(core, nannyExitCodes.asked);
    return;
  }
  if (!wasRequested && (code === exitCodes.schedulerLost || code === exitCodes.refused)) {
    log(core, "warn", "The worker gave up; its own log says why. It is not started again", {
      code,
    });
    shutDown(core, code);
    return;
  }
  if (!wasRequested) log(core, "error", "The worker exited unexpectedly", { code, signal });
  restartChild(core);
}

/** Restarts the child: immediately at first, then with exponential back-off, until the limit is reached. */
function restartChild(core: NannyCore): void {
  const { state } = core;
  const { immediateRestarts, backOffMs, backOffMaxMs } = state.limits;
  if (state.starts >= state.startsMax) {
    log(
      core,
      "error",
      `The worker was started ${state.starts} times and ended each time before it was ` +
        "registered with the scheduler; giving up. Its own log, on stderr, says why",
      { starts: state.starts },
    );
    shutDown(core, nannyExitCodes.crashLoop);
    return;
  }
  const backOffCount = state.starts - immediateRestarts;
  const delayMs =
    backOffCount <= 0 ? 0 : Math.min(backOffMaxMs, backOffMs * 2 ** (backOffCount - 1));
  state.child = "waiting";
  state.startAtMs = core.nowMs + delayMs;
}

const registrationTimeoutText = "The worker did not register in time; see the log of its nanny";

/** Shuts the nanny down, refusing the pending requests. */
function shutDown(core: NannyCore, code: number): void {
  const { state } = core;
  state.isDone = true;
  core.out.exit = { code };
  for (const { requestId } of state.awaitRegistered)
    rejectRequest(core, requestId, registrationTimeoutText);
  state.awaitRegistered = [];
}

/** Refuses requests whose time is up. */
function rejectOverdue(core: NannyCore): void {
  const { state } = core;
  const overdue = state.awaitRegistered.filter(({ deadlineMs }) => deadlineMs <= core.nowMs);
  if (overdue.length === 0) return;
  state.awaitRegistered = state.awaitRegistered.filter((one) => !overdue.includes(one));
  for (const { requestId } of overdue) rejectRequest(core, requestId, registrationTimeoutText);
}
