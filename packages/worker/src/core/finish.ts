// The end of an execution: a value, an error, or nothing. What it means depends on whether the task
// is still wanted; what is reported carries the run id of the latest request.
import { assertNever, type Serialized, type WorkerToScheduler } from "@acme/protocol";
import type { FailedOutcome, OkOutcome, Outcome, Span } from "./events.js";
import { holdForOthers } from "./only-python.js";
import { answerSteals, takeFromSlot, useResources } from "./slots.js";
import { type Core, send, takesNoWork } from "./state.js";
import type { Execution, Task } from "./task.js";
import { giveUp, keepValue, makeReady, move, release } from "./task-machine.js";

const noMetadata: ReadonlyMap<string, unknown> = new Map();
/** Weight of the newest duration in the moving average, as in dask. */
const newestWeight = 0.5;

/** An execution ended. One that is not known any more ended before; its value is not kept. */
export function executionEnded(core: Core, executionId: number, outcome: Outcome): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined) return;
  const { task } = execution;
  const stolen = answerAtEnd(core, execution, outcome);
  core.state.executions.delete(executionId);
  takeFromSlot(core, execution);
  useResources(core, execution, -1);
  task.execution = null;
  if (outcome.type === "ok") learn(execution, outcome.stopMs - outcome.startMs, outcome.nbytes);
  switch (task.state) {
    case "executing":
    case "long-running":
      stolen ? giveUp(core, task) : endExecution(core, task, execution, outcome);
      return;
    case "cancelled":
      giveUp(core, task);
      return;
    case "resumed":
      endResumed(core, task, execution, outcome);
      return;
    default:
      throw new RangeError(`An execution of a task in state ${task.state} ended: ${task.key}`);
  }
}

// A steal request that waited for this: an execution that comes back unstarted can be stolen.
function answerAtEnd(core: Core, execution: Execution, outcome: Outcome): boolean {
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
      keepResult(core, task, execution, outcome);
      sendFinished(core, task, outcome.inline);
      return;
    case "only-python":
      if (core.state.link === null || holdForOthers(core, task)) runAgain(core, task);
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
      runAgain(core, task);
      return;
    default:
      assertNever(outcome);
  }
}

function failExecution(core: Core, task: Task, execution: Execution, outcome: FailedOutcome): void {
  sendErred(core, task, execution, outcome);
  move(core, task, "error");
}

// A run that moved out of its slot cannot be handed over again, and a worker may start none.
// Without a scheduler the task is no longer ours: what does not run is not offered to the next.
function runAgain(core: Core, task: Task): void {
  if (core.state.link === null) {
    giveUp(core, task);
    return;
  }
  if (takesNoWork(core) || task.state === "long-running") {
    move(core, task, "rescheduled");
    release(core, task);
    return;
  }
  const complete = task.dependencies.every((input) => input.state === "memory");
  if (complete) makeReady(core, task);
  else release(core, task);
}

function endResumed(core: Core, task: Task, execution: Execution, outcome: Outcome): void {
  if (task.next === "waiting") {
    release(core, task);
    return;
  }
  if (outcome.type === "ok" && !execution.aborted) {
    keepResult(core, task, execution, outcome);
    send(core, { op: "add-keys", keys: [task.wire], stimulus_id: core.stimulusId });
    return;
  }
  giveUp(core, task);
}

function keepResult(core: Core, task: Task, execution: Execution, outcome: OkOutcome): void {
  const { typename, startMs, stopMs } = outcome;
  task.finished = { typename, startMs, stopMs };
  keepValue(core, task, { source: "execution", id: execution.executionId, nbytes: outcome.nbytes });
}

/** Reports a task in memory, with the run id it was last asked for. */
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
    startstops: finished === null ? [] : startstops(core, task, finished),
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
    startstops: startstops(core, task, outcome),
    stimulus_id: core.stimulusId,
  };
  // Dask's scheduler takes no fields but its own.
  if (!core.state.acme) send(core, message);
  else send(core, { ...message, ...onlyOurs(outcome) });
}

function onlyOurs({ type, death, argumentsText }: FailedOutcome) {
  return {
    ...(type === "died" ? { died: true } : {}),
    ...(type === "died" && death !== undefined ? { death } : {}),
    ...(argumentsText === undefined ? {} : { arguments_text: argumentsText }),
  };
}

/** What a run took, after all that was done for it; each is told once. */
function startstops(core: Core, task: Task, run: Span): Map<string, unknown>[] {
  const { state } = core;
  const compute = startStop("compute", run);
  if (task.waits === null && state.writes.length === 0) return [compute];
  const all = [...(task.waits ?? []), ...state.writes, compute];
  task.waits = null;
  state.writes = [];
  return all;
}

function startStop(action: string, { startMs, stopMs }: Span): Map<string, unknown> {
  const entry = new Map<string, unknown>();
  entry.set("action", action);
  entry.set("start", startMs / 1_000);
  entry.set("stop", stopMs / 1_000);
  return entry;
}

type Move = { readonly action: "transfer" | "disk-read" | "disk-write"; readonly source?: string };

/**
 * A value came or went, to be told with the end of the task that waited for it; null: with the next
 * that ends here. As in dask, it is told of one task, though others may have waited too.
 */
export function noteMove(
  core: Core,
  task: Task | null,
  { action, source }: Move,
  during: Span | undefined,
): void {
  if (during === undefined) return;
  if (task !== null) task.waits ??= [];
  const moves = task?.waits ?? core.state.writes;
  if (moves.length >= core.state.limits.movesTold) return;
  const entry = startStop(action, during);
  if (source !== undefined) entry.set("source", source);
  moves.push(entry);
}

function learn(execution: Execution, durationMs: number, resultBytes: number): void {
  const { template } = execution.computation;
  if (template === null || !(durationMs >= 0)) return;
  template.resultBytes = resultBytes;
  const known = template.durationMs;
  template.durationMs =
    known === null ? durationMs : newestWeight * durationMs + (1 - newestWeight) * known;
}

export function executionSeceded(core: Core, executionId: number): void {
  const execution = core.state.executions.get(executionId);
  if (execution === undefined || execution.seceded) return;
  const { task } = execution;
  const slot = core.state.slots[execution.slot];
  takeFromSlot(core, execution);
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

/** Reports that a task has left its slot; `tookS` is null if that was told before. */
export function sendSeceded(core: Core, task: Task, tookS: number | null): void {
  send(core, {
    op: "long-running",
    key: task.wire,
    run_id: task.runId,
    compute_duration: tookS,
    stimulus_id: core.stimulusId,
  });
}
