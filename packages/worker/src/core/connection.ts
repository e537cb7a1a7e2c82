// Manages the worker's relationship with the scheduler: registration, heartbeats, status, lost connections
// and shutdown. The connections themselves are opened in shell/scheduler-link.ts.
//
// The `on…` functions handle events. The `check…` functions, `sendHeartbeatIfDue`, `logSchedulerLoss` and
// `reportStatus` act when something is due. The first half of the file keeps the connection, and the second half
// handles leaving.
import { schedulerCloseReason, type WorkerStatus } from "@acme/protocol";
import { exitCodes } from "../limits.js";
import type { Link, WorkerEvent } from "./events.js";
import type { Shutdown } from "./outbox.js";
import { log } from "./outbox.js";
import { isHead, releaseReadAhead, retract } from "./slots.js";
import { type Core, type CoreStatus, isUnstarted, send } from "./state.js";
import { abandonTask, dropUnwanted, freeTask } from "./task-machine.js";
import { heartbeat } from "./view.js";

export function onConnected(core: Core, event: Extract<WorkerEvent, { type: "connected" }>): void {
  const { state } = core;
  if (event.link <= state.lastLink) return;
  if (state.link !== null) dropUnstarted(core);
  const isReconnect = state.lastLink >= 0;
  if (state.unloggedLoss !== null) {
    log(core, "warn", "Reconnected after losing the scheduler", { reason: state.unloggedLoss });
    state.unloggedLoss = null;
  }
  // Free failed tasks. Errors are not part of the registration, so the scheduler does not know about them.
  for (const task of [...state.erred]) freeTask(core, task);
  state.link = event.link;
  state.lastLink = event.link;
  state.acme = event.acme;
  state.disconnectedAtMs = null;
  state.fakePauseUntilMs = null;
  state.status = "init";
  state.pausedFor.delete("scheduler");
  if (state.leaveAtMs === null) state.closing = false;
  state.heartbeatIntervalMs = event.heartbeatIntervalMs;
  state.heartbeatAtMs = core.nowMs + event.heartbeatIntervalMs;
  state.heartbeatSentAtMs = null;
  state.clusterWorkers = event.workers ?? 0;
  // Dask's scheduler does not adopt the tasks of a reconnecting worker, so free them all.
  if (isReconnect && !event.acme)
    for (const task of [...state.tasks.values()]) freeTask(core, task);
  announceUnreported(core);
}

// Reports values that arrived while disconnected, since they may have missed the registration message.
function announceUnreported(core: Core): void {
  const { unreported } = core.state;
  if (unreported.size === 0) return;
  const keys = Array.from(unreported, (task) => task.wire);
  unreported.clear();
  send(core, { op: "add-keys", keys, stimulus_id: core.stimulusId });
}

export function onDisconnected(core: Core, link: Link, reason: string): void {
  if (link === core.state.link) dropLink(core, reason);
}

function dropLink(core: Core, reason: string): void {
  const { state } = core;
  state.link = null;
  state.disconnectedAtMs = core.nowMs;
  state.heartbeatAtMs = Number.POSITIVE_INFINITY;
  state.heartbeatSentAtMs = null;
  if (!state.acme) {
    shutDownLost(core, "unreachable", `The scheduler is gone: ${reason}`);
    return;
  }
  state.unloggedLoss = reason;
  dropUnstarted(core);
}

/**
 * Logs the loss of the scheduler after a delay, unless the worker is leaving. When a local cluster shuts
 * down, workers lose the scheduler just before they are told to exit, and that should not cause a warning.
 */
export function logSchedulerLoss(core: Core): void {
  const { state } = core;
  if (state.unloggedLoss === null || state.disconnectedAtMs === null) return;
  if (core.nowMs < state.disconnectedAtMs + state.limits.logLossDelayMs) return;
  if (state.leaveAtMs === null) {
    log(core, "warn", "The scheduler is gone", { reason: state.unloggedLoss });
  }
  state.unloggedLoss = null;
}

// Keeps only values and running tasks, which the next registration reports. Everything else is dropped,
// including tasks that were to restart after an aborted run.
function dropUnstarted(core: Core): void {
  for (const execution of core.state.executions.values()) execution.steals = null;
  for (const task of [...core.state.tasks.values()]) {
    const isRunning = task.execution !== null && task.next !== "waiting";
    if (task.state !== "memory" && !isRunning) freeTask(core, task);
  }
  for (const task of [...core.state.tasks.values()]) if (isUnstarted(task)) abandonTask(core, task);
}

export function onHeartbeatAnswered(
  core: Core,
  event: Extract<WorkerEvent, { type: "heartbeat-answered" }>,
): void {
  const { state } = core;
  if (state.heartbeatSentAtMs === null) return;
  state.heartbeatSentAtMs = null;
  if (event.heartbeatIntervalMs !== undefined) {
    state.heartbeatIntervalMs = event.heartbeatIntervalMs;
  }
  if (event.workers !== undefined) state.clusterWorkers = event.workers;
  if (event.status !== "missing") return;
  if (!state.acme) {
    shutDownLost(core, "missing", "The scheduler does not know this worker any more");
    return;
  }
  dropLink(core, "the scheduler does not know this worker any more");
  core.out.reconnect = true;
}

/** Sends a heartbeat if one is due and the previous heartbeat was answered or has timed out. */
export function sendHeartbeatIfDue(core: Core): void {
  const { state } = core;
  if (state.link === null || core.nowMs < state.heartbeatAtMs) return;
  state.heartbeatAtMs = core.nowMs + state.heartbeatIntervalMs;
  const sentAtMs = state.heartbeatSentAtMs;
  if (sentAtMs !== null && core.nowMs < sentAtMs + state.limits.heartbeatAnswerMs) return;
  state.heartbeatSentAtMs = core.nowMs;
  core.out.calls.push(heartbeat(state, core.nowMs));
}

/** Shuts the worker down if it has been without a scheduler for too long. */
export function checkReconnectTimeout(core: Core): void {
  const { state } = core;
  if (state.disconnectedAtMs === null || state.link !== null || state.status === "closed") return;
  if (core.nowMs < state.disconnectedAtMs + state.limits.reconnectMs) return;
  if (state.options.finishesTasks && state.executions.size > 0) state.disconnectedAtMs = core.nowMs;
  else shutDownLost(core, "unreachable", `No scheduler for ${state.limits.reconnectMs / 1_000} s`);
}

/** Notifies the scheduler if the status or the reason for a pause has changed. */
export function reportStatus(core: Core): void {
  const { state } = core;
  if (state.status === "closed" || state.link === null) return;
  const activeStatus = state.pausedFor.size > 0 ? "paused" : "running";
  const status: CoreStatus = state.closing ? "closing_gracefully" : activeStatus;
  const reason = state.acme && status === "paused" ? pauseReason(core) : null;
  if (status === state.status && reason === state.pauseReason) return;
  state.status = status;
  state.pauseReason = reason;
  const message = { op: "worker-status-change" as const, status, stimulus_id: core.stimulusId };
  const isDraining = state.acme && state.leaveAtMs === Number.POSITIVE_INFINITY;
  send(core, {
    ...message,
    ...(reason !== null && { reason }),
    ...(isDraining && { drain: true }),
  });
}

/** Explains to the user why the worker is paused. */
function pauseReason({ state }: Core): string | null {
  if (state.pausedFor.has("disk")) return state.spillProblem;
  if (state.pausedFor.has("files")) return "Too many open files.";
  return state.pausedFor.has("memory") ? "Memory is nearly full." : null;
}

/** Pauses while file descriptors are exhausted, since new tasks would fail. If this persists, requests a restart. */
export function onOutOfFiles(core: Core): void {
  const { state, nowMs } = core;
  const { outOfFilesMs } = state.limits;
  if (!state.pausedFor.has("files")) state.outOfFilesAtMs = nowMs;
  if (state.pausedFor.size === 0) releaseReadAhead(core);
  state.pausedFor.add("files");
  if (nowMs < state.outOfFilesAtMs + outOfFilesMs) return;
  state.outOfFilesAtMs = nowMs;
  const advice = "close the files and sockets that tasks open, or raise `ulimit -n`";
  core.out.stuck = `Too many open files for ${outOfFilesMs / 1_000} s (${advice})`;
}

// A worker leaves because of a scheduler request, a signal, or the loss of the scheduler. When it leaves on
// its own, it returns unstarted tasks and gives running tasks a grace period.

/** Starts leaving after SIGTERM or, with an infinite grace period, after a time limit warning. */
export function onLeaveRequested(core: Core, graceMs: number, reason: string): void {
  const { state } = core;
  const deadline = core.nowMs + graceMs;
  state.leaveAtMs = Math.min(state.leaveAtMs ?? deadline, deadline);
  log(core, "info", "Leaving", { reason, graceMs, executions: state.executions.size });
  stopAcceptingWork(core);
}

/** Applies a status requested by the scheduler, for example when it retires the worker. */
export function onStatusRequested(core: Core, status: WorkerStatus, drain = false): void {
  const { state } = core;
  if (status === "closing_gracefully") {
    if (drain) state.leaveAtMs ??= Number.POSITIVE_INFINITY;
    stopAcceptingWork(core);
  } else if (status === "paused") {
    state.pausedFor.add("scheduler");
  } else if (status === "running") {
    state.pausedFor.delete("scheduler");
    if (state.leaveAtMs === null) state.closing = false;
  } else {
    log(core, "warn", "The scheduler requested an invalid worker status", { status });
    return;
  }
  // Record the status that the scheduler now assumes, so that `reportStatus` corrects it if necessary.
  if (state.status !== "init") state.status = status === "running" ? "running" : state.status;
}

// Stops accepting work, and returns unstarted tasks to the scheduler.
function stopAcceptingWork(core: Core): void {
  const { state } = core;
  if (state.closing) return;
  state.closing = true;
  for (const task of state.tasks.values()) task.replica = false;
  rescheduleUnstarted(core);
  for (const task of [...state.tasks.values()]) dropUnwanted(core, task);
}

/** Asks the scheduler to reschedule unstarted tasks. Tasks queued in executors follow once they are retracted. */
export function rescheduleUnstarted(core: Core): void {
  const { state } = core;
  for (const task of [...state.tasks.values()]) {
    if (!isUnstarted(task)) continue;
    send(core, { op: "reschedule", key: task.wire, stimulus_id: core.stimulusId });
    abandonTask(core, task);
  }
  for (const execution of state.executions.values())
    if (!isHead(core, execution)) retract(core, execution);
}

/** Completes leaving once no task is running and no value is needed elsewhere, or at the deadline. */
export function checkLeaving(core: Core): void {
  const { state } = core;
  if (state.leaveAtMs === null || state.status === "closed") return;
  if (state.executions.size === 0 && (state.isReleased || !awaitsScheduler(core))) {
    shutDownNow(core, "Retired: all results were handed over");
    return;
  }
  if (core.nowMs < state.leaveAtMs) return;
  shutDownNow(core, `Retired: timed out with ${state.executions.size} executions running`);
}

/** Whether to wait for the scheduler to retire this worker. Without a deadline, this may span a reconnection. */
function awaitsScheduler(core: Core): boolean {
  const { leaveAtMs, link, acme } = core.state;
  if (leaveAtMs === Number.POSITIVE_INFINITY) return hasValues(core) || (acme && link !== null);
  return link !== null && hasValues(core);
}

function hasValues(core: Core): boolean {
  if (core.state.memoryBytes > 0 || core.state.diskBytes > 0) return true;
  for (const task of core.state.tasks.values()) if (task.state === "memory") return true;
  return false;
}

/** Shuts down immediately on request. */
export function shutDownNow(core: Core, message: string): void {
  shutDownWith(core, { reason: "asked", exitCode: exitCodes.asked, message });
}

/** Handles the scheduler's `close`, which is for either this worker or the whole cluster. */
export function onCloseRequested(core: Core, reason: string): void {
  const { state } = core;
  // The scheduler confirms our leaving even if tasks are still running. Stay briefly to report their
  // outcomes.
  if (reason === "left" && state.leaveAtMs !== null && state.executions.size > 0) {
    state.isReleased = true;
    state.leaveAtMs = Math.min(state.leaveAtMs, core.nowMs + state.limits.lastTasksMs);
    return;
  }
  const [prefix, ...details] = reason.split(": ");
  if (prefix !== schedulerCloseReason)
    shutDownNow(core, `The scheduler closed this worker: ${reason}`);
  else {
    const message = ["The scheduler has ended", ...details].join(": ");
    shutDownWith(core, {
      reason: "asked",
      exitCode: exitCodes.asked,
      message,
      schedulerEnded: true,
    });
  }
}

function shutDownLost(core: Core, reason: Shutdown["reason"], message: string): void {
  shutDownWith(core, { reason, exitCode: exitCodes.schedulerLost, message });
}

function shutDownWith(core: Core, shutdown: Shutdown): void {
  const { state } = core;
  if (state.status === "closed") return;
  send(core, { op: "close-stream" });
  state.status = "closed";
  state.closing = true;
  core.out.shutdown = shutdown;
  log(core, shutdown.exitCode === exitCodes.asked ? "info" : "error", shutdown.message);
}
