// A worker and its scheduler: registered, heartbeats, status, what is given up when the connection
// breaks, and how the worker leaves. Making connections is the shell's.
import { schedulerCloseReason, type WorkerStatus } from "@acme/protocol";
import { exitCodes } from "../limits.js";
import type { Link, WorkerEvent } from "./events.js";
import type { Left } from "./outbox.js";
import { log } from "./outbox.js";
import { isHead, releaseReadAhead, retract } from "./slots.js";
import { type Core, type CoreStatus, isUnstarted, send } from "./state.js";
import { dropUnwanted, freeTask, giveUp } from "./task-machine.js";
import { heartbeat } from "./view.js";

export function connected(core: Core, event: Extract<WorkerEvent, { type: "connected" }>): void {
  const { state } = core;
  if (event.link <= state.lastLink) return;
  if (state.link !== null) giveUpUnstarted(core);
  const again = state.lastLink >= 0;
  if (state.untoldLoss !== null) {
    log(core, "warn", "Reconnected after losing the scheduler", { reason: state.untoldLoss });
    state.untoldLoss = null;
  }
  // Nobody heard of errors without a connection, and they are not among what is offered.
  for (const task of [...state.erred]) freeTask(core, task);
  state.link = event.link;
  state.lastLink = event.link;
  state.acme = event.acme;
  state.disconnectedAtMs = null;
  state.steppedAsideUntilMs = null;
  state.status = "init";
  state.pausedFor.delete("scheduler");
  if (state.leaveAtMs === null) state.closing = false;
  state.heartbeatIntervalMs = event.heartbeatIntervalMs;
  state.heartbeatAtMs = core.nowMs + event.heartbeatIntervalMs;
  state.heartbeatSentAtMs = null;
  state.workersThere = event.workers ?? 0;
  // dask's scheduler knows nothing of what a worker held before.
  if (again && !event.acme) for (const task of [...state.tasks.values()]) freeTask(core, task);
  announceUnheard(core);
}

// A value given after the registration was written and before it was answered is in no offer.
function announceUnheard(core: Core): void {
  const { unheard } = core.state;
  if (unheard.size === 0) return;
  const keys = Array.from(unheard, (task) => task.wire);
  unheard.clear();
  send(core, { op: "add-keys", keys, stimulus_id: core.stimulusId });
}

export function disconnected(core: Core, link: Link, reason: string): void {
  if (link === core.state.link) dropLink(core, reason);
}

function dropLink(core: Core, reason: string): void {
  const { state } = core;
  state.link = null;
  state.disconnectedAtMs = core.nowMs;
  state.heartbeatAtMs = Number.POSITIVE_INFINITY;
  state.heartbeatSentAtMs = null;
  if (!state.acme) {
    leaveLost(core, "unreachable", `The scheduler is gone: ${reason}`);
    return;
  }
  state.untoldLoss = reason;
  giveUpUnstarted(core);
}

/**
 * Not said at once, nor by a worker that leaves: when a program ends with its local cluster, each
 * worker loses its scheduler a moment before it knows that it is to end too.
 */
export function tellLoss(core: Core): void {
  const { state } = core;
  if (state.untoldLoss === null || state.disconnectedAtMs === null) return;
  if (core.nowMs < state.disconnectedAtMs + state.limits.tellLossMs) return;
  if (state.leaveAtMs === null) {
    log(core, "warn", "The scheduler is gone", { reason: state.untoldLoss });
  }
  state.untoldLoss = null;
}

// Running tasks and values are offered at the next registration; the rest is not ours any more,
// nor is what was to run again once an aborted run has ended.
function giveUpUnstarted(core: Core): void {
  for (const execution of core.state.executions.values()) execution.steals = null;
  for (const task of [...core.state.tasks.values()]) {
    const runs = task.execution !== null && task.next !== "waiting";
    if (task.state !== "memory" && !runs) freeTask(core, task);
  }
  for (const task of [...core.state.tasks.values()]) if (isUnstarted(task)) giveUp(core, task);
}

export function heartbeatAnswered(
  core: Core,
  event: Extract<WorkerEvent, { type: "heartbeat-answered" }>,
): void {
  const { state } = core;
  if (state.heartbeatSentAtMs === null) return;
  state.heartbeatSentAtMs = null;
  if (event.heartbeatIntervalMs !== undefined) {
    state.heartbeatIntervalMs = event.heartbeatIntervalMs;
  }
  if (event.workers !== undefined) state.workersThere = event.workers;
  if (event.status !== "missing") return;
  if (!state.acme) {
    leaveLost(core, "missing", "The scheduler does not know this worker any more");
    return;
  }
  dropLink(core, "the scheduler does not know this worker any more");
  core.out.reconnect = true;
}

/** Sends a heartbeat when it is time and the last one is answered or given up. */
export function beat(core: Core): void {
  const { state } = core;
  if (state.link === null || core.nowMs < state.heartbeatAtMs) return;
  state.heartbeatAtMs = core.nowMs + state.heartbeatIntervalMs;
  const sent = state.heartbeatSentAtMs;
  if (sent !== null && core.nowMs < sent + state.limits.heartbeatAnswerMs) return;
  state.heartbeatSentAtMs = core.nowMs;
  core.out.calls.push(heartbeat(state, core.nowMs));
}

/** Without a scheduler a worker gives up after a while. */
export function checkDeadline(core: Core): void {
  const { state } = core;
  if (state.disconnectedAtMs === null || state.link !== null || state.status === "closed") return;
  if (core.nowMs < state.disconnectedAtMs + state.limits.reconnectMs) return;
  if (state.options.finishesTasks && state.executions.size > 0) state.disconnectedAtMs = core.nowMs;
  else leaveLost(core, "unreachable", `No scheduler for ${state.limits.reconnectMs / 1_000} s`);
}

/** Tells the scheduler when the status has changed, or why it is what it is. */
export function reportStatus(core: Core): void {
  const { state } = core;
  if (state.status === "closed" || state.link === null) return;
  const current = state.pausedFor.size > 0 ? "paused" : "running";
  const status: CoreStatus = state.closing ? "closing_gracefully" : current;
  const reason = state.acme && status === "paused" ? pauseReason(core) : null;
  if (status === state.status && reason === state.pauseReason) return;
  state.status = status;
  state.pauseReason = reason;
  const message = { op: "worker-status-change" as const, status, stimulus_id: core.stimulusId };
  const drains = state.acme && state.leaveAtMs === Number.POSITIVE_INFINITY;
  send(core, { ...message, ...(reason !== null && { reason }), ...(drains && { drain: true }) });
}

/** For people who wonder why nothing runs. */
function pauseReason({ state }: Core): string | null {
  if (state.pausedFor.has("disk")) return state.spillProblem;
  if (state.pausedFor.has("files")) return "Too many open files.";
  return state.pausedFor.has("memory") ? "Memory is nearly full." : null;
}

/** Tasks hold all descriptors. Others would fail of that, so they wait; what stays open needs a new process. */
export function outOfFiles(core: Core): void {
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

// Leaving: asked by the scheduler, by a signal, or because the scheduler is lost. A worker that
// leaves by itself hands back what has not started and lets the rest end in time.

/** After SIGTERM; or, with an infinite grace period, after the warning of a time limit. */
export function leaveRequested(core: Core, graceMs: number, reason: string): void {
  const { state } = core;
  const deadline = core.nowMs + graceMs;
  state.leaveAtMs = Math.min(state.leaveAtMs ?? deadline, deadline);
  log(core, "info", "Leaving", { reason, graceMs, executions: state.executions.size });
  handBack(core);
}

/** The scheduler sets our status, for example because it retires us. */
export function statusRequested(core: Core, status: WorkerStatus, drain = false): void {
  const { state } = core;
  if (status === "closing_gracefully") {
    if (drain) state.leaveAtMs ??= Number.POSITIVE_INFINITY;
    handBack(core);
  } else if (status === "paused") {
    state.pausedFor.add("scheduler");
  } else if (status === "running") {
    state.pausedFor.delete("scheduler");
    if (state.leaveAtMs === null) state.closing = false;
  } else {
    log(core, "warn", "The scheduler ordered a status that a worker cannot take", { status });
    return;
  }
  // Its view of us may be older than ours: it hears what holds now.
  if (state.status !== "init") state.status = status === "running" ? "running" : state.status;
}

// What has not started is the scheduler's again.
function handBack(core: Core): void {
  const { state } = core;
  if (state.closing) return;
  state.closing = true;
  for (const task of state.tasks.values()) task.replica = false;
  handBackUnstarted(core);
  for (const task of [...state.tasks.values()]) dropUnwanted(core, task);
}

/** What has not started runs elsewhere; a handed over execution that comes back follows it. */
export function handBackUnstarted(core: Core): void {
  const { state } = core;
  for (const task of [...state.tasks.values()]) {
    if (!isUnstarted(task)) continue;
    send(core, { op: "reschedule", key: task.wire, stimulus_id: core.stimulusId });
    giveUp(core, task);
  }
  for (const execution of state.executions.values())
    if (!isHead(core, execution)) retract(core, execution);
}

/** Done as soon as nothing runs and nothing here is needed elsewhere, or time is up. */
export function checkLeaving(core: Core): void {
  const { state } = core;
  if (state.leaveAtMs === null || state.status === "closed") return;
  if (state.executions.size === 0 && (state.mayGo || !awaitsScheduler(core))) {
    leaveNow(core, "Retired: all results were handed over");
    return;
  }
  if (core.nowMs < state.leaveAtMs) return;
  leaveNow(core, `Retired: timed out with ${state.executions.size} executions running`);
}

/** Without a deadline, there is time for an orderly retirement, even if that takes the next scheduler. */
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

/** Asked to go at once. */
export function leaveNow(core: Core, message: string): void {
  leaveWith(core, { reason: "asked", exitCode: exitCodes.asked, message });
}

/** The scheduler's `close`: of this worker alone, or of everybody. */
export function closeRequested(core: Core, reason: string): void {
  const { state } = core;
  // The answer to our own leaving does not wait for tasks, but their clients should hear how they end.
  if (reason === "left" && state.leaveAtMs !== null && state.executions.size > 0) {
    state.mayGo = true;
    state.leaveAtMs = Math.min(state.leaveAtMs, core.nowMs + state.limits.lastTasksMs);
    return;
  }
  const [word, ...details] = reason.split(": ");
  if (word !== schedulerCloseReason) leaveNow(core, `The scheduler closed this worker: ${reason}`);
  else {
    const message = ["The scheduler has ended", ...details].join(": ");
    leaveWith(core, { reason: "asked", exitCode: exitCodes.asked, message, schedulerEnded: true });
  }
}

function leaveLost(core: Core, reason: Left["reason"], message: string): void {
  leaveWith(core, { reason, exitCode: exitCodes.schedulerLost, message });
}

function leaveWith(core: Core, left: Left): void {
  const { state } = core;
  if (state.status === "closed") return;
  send(core, { op: "close-stream" });
  state.status = "closed";
  state.closing = true;
  core.out.left = left;
  log(core, left.exitCode === exitCodes.asked ? "info" : "error", left.message);
}
