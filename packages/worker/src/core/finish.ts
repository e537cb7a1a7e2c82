// The end of an order: a value, an error, or nothing. What it means depends on whether the task
// is still wanted; what is reported carries the run id of the latest request.
import { assertNever, type Serialized, type WorkerToScheduler } from "@acme/protocol";
import type { FailedOutcome, OkOutcome, Outcome, Span } from "./events.js";
import { holdForOthers } from "./only-python.js";
import { answerSteals, takeFromSlot, useResources } from "./slots.js";
import { type Core, send, takesNoWork } from "./state.js";
import type { Order, Task } from "./task.js";
import { giveUp, keepValue, makeReady, move, release } from "./task-machine.js";

const noMetadata: ReadonlyMap<string, unknown> = new Map();
/** Weight of the newest duration in the moving average, as in dask. */
const newestWeight = 0.5;

/** An order ended. One that is not known any more ended before; its value is not kept. */
export function orderEnded(core: Core, orderId: number, outcome: Outcome): void {
  const order = core.state.orders.get(orderId);
  if (order === undefined) return;
  const { task } = order;
  const stolen = answerAtEnd(core, order, outcome);
  core.state.orders.delete(orderId);
  takeFromSlot(core, order);
  useResources(core, order, -1);
  task.order = null;
  if (outcome.type === "ok") learn(order, outcome.stopMs - outcome.startMs, outcome.nbytes);
  switch (task.state) {
    case "executing":
    case "long-running":
      stolen ? giveUp(core, task) : endRun(core, task, order, outcome);
      return;
    case "cancelled":
      giveUp(core, task);
      return;
    case "resumed":
      endResumed(core, task, order, outcome);
      return;
    default:
      throw new RangeError(`An order of a task in state ${task.state} ended: ${task.key}`);
  }
}

// A steal request that waited for this: an order that comes back unstarted can be stolen.
function answerAtEnd(core: Core, order: Order, outcome: Outcome): boolean {
  if (order.steals === null) return false;
  const { task } = order;
  const unstarted = outcome.type === "returned" && task.state === "executing";
  if (!unstarted) {
    answerSteals(core, order, task.state);
    return false;
  }
  answerSteals(core, order, task.computation?.constraint == null ? "ready" : "constrained");
  return true;
}

function endRun(core: Core, task: Task, order: Order, outcome: Outcome): void {
  switch (outcome.type) {
    case "ok":
      keepResult(core, task, order, outcome);
      sendFinished(core, task, outcome.inline);
      return;
    case "only-python":
      if (core.state.link === null || holdForOthers(core, task)) runAgain(core, task);
      else failRun(core, task, order, outcome);
      return;
    case "error":
    case "died":
      failRun(core, task, order, outcome);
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

function failRun(core: Core, task: Task, order: Order, outcome: FailedOutcome): void {
  sendErred(core, task, order, outcome);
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

function endResumed(core: Core, task: Task, order: Order, outcome: Outcome): void {
  if (task.next === "waiting") {
    release(core, task);
    return;
  }
  if (outcome.type === "ok" && !order.aborted) {
    keepResult(core, task, order, outcome);
    send(core, { op: "add-keys", keys: [task.wire], stimulus_id: core.stimulusId });
    return;
  }
  giveUp(core, task);
}

function keepResult(core: Core, task: Task, order: Order, outcome: OkOutcome): void {
  const { typename, startMs, stopMs, wireType, metadata } = outcome;
  task.finished = { typename, startMs, stopMs, wireType, metadata };
  core.state.executed += 1;
  keepValue(core, task, { source: "order", id: order.orderId, nbytes: outcome.nbytes });
}

/** Reports a task in memory, with the run id it was last asked for. */
export function sendFinished(core: Core, task: Task, inline: Serialized | undefined): void {
  const { finished } = task;
  const message: Extract<WorkerToScheduler, { op: "task-finished" }> = {
    op: "task-finished",
    key: task.wire,
    run_id: task.runId,
    nbytes: task.nbytes,
    type: (finished?.wireType ?? null) as Uint8Array | Serialized | null,
    typename: finished?.typename ?? "",
    metadata: finished?.metadata ?? noMetadata,
    thread: null,
    startstops: finished === null ? [] : startstops(core, task, finished),
    stimulus_id: core.stimulusId,
  };
  if (inline !== undefined && core.state.acme) message.result = inline;
  send(core, message);
}

function sendErred(core: Core, task: Task, order: Order, outcome: FailedOutcome): void {
  const message = {
    op: "task-erred" as const,
    key: task.wire,
    run_id: task.runId,
    exception: outcome.exception as Uint8Array | Serialized,
    traceback: outcome.traceback as Uint8Array | Serialized | null,
    exception_text: outcome.exceptionText,
    traceback_text: outcome.tracebackText,
    thread: order.slot,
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

function learn(order: Order, durationMs: number, resultBytes: number): void {
  const { template } = order.computation;
  if (template === null || !(durationMs >= 0)) return;
  template.resultBytes = resultBytes;
  const known = template.durationMs;
  template.durationMs =
    known === null ? durationMs : newestWeight * durationMs + (1 - newestWeight) * known;
}

export function orderSeceded(core: Core, orderId: number): void {
  const order = core.state.orders.get(orderId);
  if (order === undefined || order.seceded) return;
  const { task } = order;
  const slot = core.state.slots[order.slot];
  takeFromSlot(core, order);
  order.seceded = true;
  order.retraction = "claimed";
  if (slot !== undefined) slot.ready = false;
  if (task.state === "executing") {
    move(core, task, "long-running");
    sendSeceded(core, task, (core.nowMs - order.startedMs) / 1_000);
  } else if (task.previous === "executing") {
    task.previous = "long-running";
  }
  answerSteals(core, order, task.state);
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
