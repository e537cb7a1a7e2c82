// Handles the end of an execution (one attempt to run a task), depending on whether the task is still
// wanted. Reports carry the run id from the scheduler's latest request for the task.
//
// The entry point is `onExecutionEnded`. The reports to the scheduler and their timings follow.
// `onExecutionSeceded`, at the end, handles a task that gives up its slot but keeps running.
import { assertNever, type Serialized, type WorkerToScheduler } from "@acme/protocol";
import type { FailedOutcome, OkOutcome, Outcome, Span } from "./events.js";
import { holdForPythonWorker } from "./only-python.js";
import { adjustResources, answerSteals, removeFromSlot } from "./slots.js";
import { type Core, isRefusingWork, send } from "./state.js";
import type { Execution, Task } from "./task.js";
import { abandonTask, makeReady, move, release, storeValue } from "./task-machine.js";

const noMetadata: ReadonlyMap<string, unknown> = new Map();
/** Weight of the newest duration in the moving average, as in dask. */
const newestWeight = 0.5;

/** Handles an execution's outcome. An unknown execution is ignored, and its value is not kept. */
export function onExecutionEnded(core: Core, executionId: number, outcome: Outcome): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined) return;
  const { task } = execution;
  const stolen = answerStealsAtEnd(core, execution, outcome);
  core.state.executions.delete(executionId);
  removeFromSlot(core, execution);
  adjustResources(core, execution, -1);
  task.execution = null;
  if (outcome.type === "ok")
    updateEstimates(execution, outcome.stopMs - outcome.startMs, outcome.nbytes);
  switch (task.state) {
    case "executing":
    case "long-running":
      stolen ? abandonTask(core, task) : endExecution(core, task, execution, outcome);
      return;
    case "cancelled":
      abandonTask(core, task);
      return;
    case "resumed":
      endResumed(core, task, execution, outcome);
      return;
    default:
      throw new RangeError(`An execution of a task in state ${task.state} ended: ${task.key}`);
  }
}

// Answers pending steal requests. Returns true if the task is stolen, which requires that it never started.
function answerStealsAtEnd(core: Core, execution: Execution, outcome: Outcome): boolean {
  if (execution.steals === null) return false;
  const { task } = execution;
  const unstarted = outcome.type === "returned" && task.state === "executing";
  if (!unstarted) {
    answerSteals(core, execution, task.state);
    return false;
  }
  answerSteals(core, execution, task.computation?.constraint == null ? "ready" : "constrained");
  return true;
}

function endExecution(core: Core, task: Task, execution: Execution, outcome: Outcome): void {
  switch (outcome.type) {
    case "ok":
      storeResult(core, task, execution, outcome);
      sendFinished(core, task, outcome.inline);
      return;
    case "only-python":
      if (core.state.link === null || holdForPythonWorker(core, task)) requeue(core, task);
      else failExecution(core, task, execution, outcome);
      return;
    case "error":
    case "died":
      failExecution(core, task, execution, outcome);
      return;
    case "rescheduled":
      move(core, task, "rescheduled");
      release(core, task);
      return;
    case "returned":
    case "aborted":
      requeue(core, task);
      return;
    default:
      assertNever(outcome);
  }
}

function failExecution(core: Core, task: Task, execution: Execution, outcome: FailedOutcome): void {
  sendErred(core, task, execution, outcome);
  move(core, task, "error");
}

// Requeues a task whose execution produced no result. It goes back to the scheduler if it had seceded or
// the worker accepts no work. Without a scheduler it is dropped, because only running tasks are reported on
// reconnection.
function requeue(core: Core, task: Task): void {
  if (core.state.link === null) {
    abandonTask(core, task);
    return;
  }
  if (isRefusingWork(core) || task.state === "long-running") {
    move(core, task, "rescheduled");
    release(core, task);
    return;
  }
  const hasAllInputs = task.dependencies.every((input) => input.state === "memory");
  if (hasAllInputs) makeReady(core, task);
  else release(core, task);
}

/** Ends the execution of a task that was cancelled and then requested again, to be either recomputed or fetched. */
function endResumed(core: Core, task: Task, execution: Execution, outcome: Outcome): void {
  if (task.next === "waiting") {
    release(core, task);
    return;
  }
  if (outcome.type === "ok" && !execution.aborted) {
    storeResult(core, task, execution, outcome);
    send(core, { op: "add-keys", keys: [task.wire], stimulus_id: core.stimulusId });
    return;
  }
  abandonTask(core, task);
}

function storeResult(core: Core, task: Task, execution: Execution, outcome: OkOutcome): void {
  const { typename, startMs, stopMs } = outcome;
  task.finished = { typename, startMs, stopMs };
  storeValue(core, task, {
    source: "execution",
    id: execution.executionId,
    nbytes: outcome.nbytes,
  });
}

/** Sends `task-finished` with the task's latest run id. */
export function sendFinished(core: Core, task: Task, inline: Serialized | undefined): void {
  const { finished } = task;
  const message: Extract<WorkerToScheduler, { op: "task-finished" }> = {
    op: "task-finished",
    key: task.wire,
    run_id: task.runId,
    nbytes: task.nbytes,
    type: null,
    typename: finished?.typename ?? "",
    metadata: noMetadata,
    thread: null,
    startstops: finished === null ? [] : takeStartStops(core, task, finished),
    stimulus_id: core.stimulusId,
  };
  if (inline !== undefined && core.state.acme) message.result = inline;
  send(core, message);
}

function sendErred(core: Core, task: Task, execution: Execution, outcome: FailedOutcome): void {
  const message = {
    op: "task-erred" as const,
    key: task.wire,
    run_id: task.runId,
    exception: outcome.exception as Uint8Array | Serialized,
    traceback: outcome.traceback as Uint8Array | Serialized | null,
    exception_text: outcome.exceptionText,
    traceback_text: outcome.tracebackText,
    thread: execution.slot,
    startstops: takeStartStops(core, task, outcome),
    stimulus_id: core.stimulusId,
  };
  // Dask's scheduler rejects unknown fields.
  if (!core.state.acme) send(core, message);
  else send(core, { ...message, ...acmeOnlyFields(outcome) });
}

function acmeOnlyFields({ type, death, argumentsText }: FailedOutcome) {
  return {
    ...(type === "died" ? { died: true } : {}),
    ...(type === "died" && death !== undefined ? { death } : {}),
    ...(argumentsText === undefined ? {} : { arguments_text: argumentsText }),
  };
}

/** Returns the timings of a run and of its preceding transfers and disk I/O. Each of those is reported only once. */
function takeStartStops(core: Core, task: Task, run: Span): Map<string, unknown>[] {
  const { state } = core;
  const compute = startStop("compute", run);
  if (task.waitTimings === null && state.writes.length === 0) return [compute];
  const timings = [...(task.waitTimings ?? []), ...state.writes, compute];
  task.waitTimings = null;
  state.writes = [];
  return timings;
}

function startStop(action: string, { startMs, stopMs }: Span): Map<string, unknown> {
  const entry = new Map<string, unknown>();
  entry.set("action", action);
  entry.set("start", startMs / 1_000);
  entry.set("stop", stopMs / 1_000);
  return entry;
}

type Transfer = {
  readonly action: "transfer" | "disk-read" | "disk-write";
  readonly source?: string;
};

/**
 * Records a transfer or disk operation, to be reported when `task` finishes. If `task` is null, it is
 * reported with the next task to finish. As in Dask, it is attributed to one task even if several waited
 * for it.
 */
export function recordTransfer(
  core: Core,
  task: Task | null,
  { action, source }: Transfer,
  during: Span | undefined,
): void {
  if (during === undefined) return;
  if (task !== null) task.waitTimings ??= [];
  const timings = task?.waitTimings ?? core.state.writes;
  if (timings.length >= core.state.limits.maxReportedTimings) return;
  const entry = startStop(action, during);
  if (source !== undefined) entry.set("source", source);
  timings.push(entry);
}

function updateEstimates(execution: Execution, durationMs: number, resultBytes: number): void {
  const { template } = execution.computation;
  if (template === null || !(durationMs >= 0)) return;
  template.resultBytes = resultBytes;
  const averageMs = template.durationMs;
  template.durationMs =
    averageMs === null ? durationMs : newestWeight * durationMs + (1 - newestWeight) * averageMs;
}

export function onExecutionSeceded(core: Core, executionId: number): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined || execution.seceded) return;
  const { task } = execution;
  const slot = core.state.slots[execution.slot];
  removeFromSlot(core, execution);
  execution.seceded = true;
  execution.retraction = "claimed";
  if (slot !== undefined) slot.ready = false;
  if (task.state === "executing") {
    move(core, task, "long-running");
    sendSeceded(core, task, (core.nowMs - execution.startedMs) / 1_000);
  } else if (task.previous === "executing") {
    task.previous = "long-running";
  }
  answerSteals(core, execution, task.state);
}

/** Reports that a task has seceded. `durationS` is null if the report is a repeat. */
export function sendSeceded(core: Core, task: Task, durationS: number | null): void {
  send(core, {
    op: "long-running",
    key: task.wire,
    run_id: task.runId,
    compute_duration: durationS,
    stimulus_id: core.stimulusId,
  });
}
