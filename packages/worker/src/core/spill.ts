// Manages memory pressure: spills the least recently used values, pauses the worker, and handles a full
// disk. The thresholds are the same as Dask's.
//
// `onMemoryMeasured` takes in measurements, `planSpills` starts the writes, and `onSpillEnded` and `onLoadEnded`
// handle the store's answers. The handling of a full disk comes last.
import { reportStatus, rescheduleUnstarted } from "./connection.js";
import type { WorkerEvent } from "./events.js";
import { recordTransfer } from "./finish.js";
import { log } from "./outbox.js";
import { onInputLoaded, releaseReadAhead } from "./slots.js";
import { type Core, send } from "./state.js";
import type { Task } from "./task.js";
import { release } from "./task-machine.js";
import {
  dropIdle,
  endSpilling,
  markInMemory,
  onServingValueLoaded,
  startLoading,
} from "./values.js";

/** Applies a measurement of process memory, pausing or resuming the worker as needed. */
export function onMemoryMeasured(core: Core, processBytes: number): void {
  const { state } = core;
  const limit = state.options.memoryLimitBytes;
  state.processBytes = processBytes;
  if (limit === null) return;
  const { targetFraction, spillFraction, pauseFraction } = state.limits;
  const isOverLimit = processBytes > limit * spillFraction;
  state.processExcessBytes = isOverLimit
    ? Math.max(0, processBytes - limit * targetFraction - state.spillingBytes)
    : 0;
  if (isOverLimit) core.out.collectGarbage = true;
  // Above a soft limit, a pause only gives spilling time to catch up.
  const mayPause = !state.options.isLimitSoft || state.idle.size + state.spilling > 0;
  const shouldPause = mayPause && processBytes > limit * pauseFraction;
  if (shouldPause !== state.pausedFor.has("memory")) {
    const message = shouldPause
      ? "Paused: memory is nearly full"
      : "Memory is below the pause limit";
    log(core, shouldPause ? "warn" : "info", message, { processBytes, limitBytes: limit });
  }
  if (shouldPause) {
    if (state.pausedFor.size === 0) releaseReadAhead(core);
    state.pausedFor.add("memory");
  } else {
    state.pausedFor.delete("memory");
  }
}

/**
 * Whether memory is over its target while spills are in progress. New tasks must then wait, because they
 * could produce results faster than the disk takes them. Dask achieves this by spilling synchronously.
 */
export function isSpillingBehind(core: Core): boolean {
  return core.state.spilling > 0 && isOverTarget(core);
}

function isOverTarget(core: Core): boolean {
  const { spillingBytes, processBytes, limits, options } = core.state;
  if (options.memoryLimitBytes === null) return false;
  if (managedExcess(core) + spillingBytes > 0) return true;
  return processBytes > options.memoryLimitBytes * limits.spillFraction;
}

// Returns by how much stored values will exceed the memory target once the current spills have finished.
const managedExcess = (core: Core): number => {
  const { state } = core;
  const limit = state.options.memoryLimitBytes;
  if (limit === null) return 0;
  return state.memoryBytes - state.spillingBytes - limit * state.limits.targetFraction;
};

/** Whether there are values to spill as soon as the disk allows it. */
export const needsSpill = (core: Core): boolean =>
  core.state.idle.size > 0 && hasExcessMemory(core);

/** Starts spills up to the concurrency limit. Later steps start more as these finish. */
export function planSpills(core: Core): void {
  const { state } = core;
  const isBlocked = core.nowMs < state.spillBlockedUntilMs;
  if (isBlocked) for (const task of state.idleInFile) if (hasExcessMemory(core)) unload(core, task);
  if (needsDiskPause(core)) pauseForDisk(core);
  else endDiskPause(core);
  if (isBlocked) return;
  // After a failed write, test the disk with a single value.
  const maxConcurrent = state.spillBlockedUntilMs > 0 ? 1 : state.limits.spillsAtOnce;
  for (const task of state.idle) {
    if (!hasExcessMemory(core)) return;
    if (task.inFile) unload(core, task);
    else if (state.spilling < maxConcurrent) spill(core, task);
    else return;
  }
}

// Whether the worker must pause because the last spill failed and memory is over its target. This holds
// even during a retry, which may fail too: the remaining memory is needed to read spilled results back. It
// is false if no values are in memory, because no successful write could then end the pause.
const needsDiskPause = (core: Core): boolean =>
  core.state.spillBlockedUntilMs > 0 && core.state.memoryBytes > 0 && isOverTarget(core);

const hasExcessMemory = (core: Core): boolean =>
  managedExcess(core) > 0 || core.state.processExcessBytes > 0;

function spill(core: Core, task: Task): void {
  const { state } = core;
  dropIdle(core, task);
  task.location = "spilling";
  state.spilling += 1;
  state.spillingBytes += task.nbytes;
  state.processExcessBytes = Math.max(0, state.processExcessBytes - task.nbytes);
  core.out.store.push({ type: "spill", key: task.key });
}

/** Evicts a value that already has a file, which needs no write. */
function unload(core: Core, task: Task): void {
  const { state } = core;
  dropIdle(core, task);
  markOnDisk(core, task);
  state.processExcessBytes = Math.max(0, state.processExcessBytes - task.nbytes);
  core.out.store.push({ type: "unload", key: task.key });
}

function markOnDisk(core: Core, task: Task): void {
  task.location = "disk";
  core.state.memoryBytes -= task.nbytes;
  core.state.spilledBytes += task.nbytes;
}

export function onSpillEnded(core: Core, event: Extract<WorkerEvent, { type: "spilled" }>): void {
  const { state } = core;
  const task = state.tasks.get(event.key);
  if (task?.location !== "spilling") return;
  endSpilling(core, task);
  if (event.ok) {
    task.inFile = true;
    task.diskBytes = event.bytes;
    state.diskBytes += event.bytes;
    markOnDisk(core, task);
    recordTransfer(core, null, { action: "disk-write" }, event.during);
    // The disk works, so lift any block on spilling.
    state.spillBlockedUntilMs = 0;
    if (task.waiters !== null) startLoading(core, task);
    return;
  }
  markInMemory(core, task);
  onDiskFailed(core, event.problem);
  wakeWaiters(core, task);
}

export function onLoadEnded(core: Core, event: Extract<WorkerEvent, { type: "loaded" }>): void {
  const task = core.state.tasks.get(event.key);
  if (task?.location !== "loading") return;
  if (event.ok) {
    markInMemory(core, task);
    const reader = [...(task.waiters ?? [])].find((waiter) => "execution" in waiter);
    if (reader !== undefined) recordTransfer(core, reader, { action: "disk-read" }, event.during);
    wakeWaiters(core, task);
    return;
  }
  const message = "A spilled value cannot be read back; it is computed or fetched again";
  log(core, "error", message, { key: task.key });
  send(core, { op: "release-worker-data", key: task.wire, stimulus_id: core.stimulusId });
  release(core, task);
}

function wakeWaiters(core: Core, task: Task): void {
  const waiters = task.waiters;
  task.waiters = null;
  for (const waiter of waiters ?? []) {
    if ("requestId" in waiter) onServingValueLoaded(core, waiter);
    else onInputLoaded(core, waiter);
  }
}

// When the disk is full, finished results are kept and writing is retried later. Once memory exceeds its
// target, the worker pauses and returns its unstarted tasks.

/** Blocks spilling for a while after a failed write. */
function onDiskFailed(core: Core, problem: string | undefined): void {
  const { state } = core;
  const isFirstFailure = state.spillBlockedUntilMs === 0;
  state.spillBlockedUntilMs = core.nowMs + state.limits.spillRetryMs;
  state.processExcessBytes = 0;
  state.spillProblem = problem ?? "A value could not be spilled.";
  if (!isFirstFailure) return;
  log(core, "error", `${state.spillProblem} Values stay in memory for now`, {
    retryInMs: state.limits.spillRetryMs,
    memoryBytes: state.memoryBytes,
    diskBytes: state.diskBytes,
  });
}

/**
 * Pauses because memory is over its target and spilling fails. Unlike an ordinary memory pause this may
 * last long, so unstarted tasks are returned to the scheduler.
 */
function pauseForDisk(core: Core): void {
  const { state } = core;
  if (state.pausedFor.has("disk")) return;
  if (state.pausedFor.size === 0) releaseReadAhead(core);
  state.pausedFor.add("disk");
  log(core, "warn", "Paused: the memory limit is reached, and spilling to disk fails", {
    problem: state.spillProblem,
    memoryBytes: state.memoryBytes,
    diskBytes: state.diskBytes,
  });
  // Report the pause first, or the scheduler would assign the returned tasks here again.
  reportStatus(core);
  if (!state.closing) rescheduleUnstarted(core);
}

function endDiskPause(core: Core): void {
  if (!core.state.pausedFor.delete("disk")) return;
  log(core, "info", "Spilling to disk works again");
}
