// Builds the payloads of errors that the scheduler itself detects. Their fields are in the header, so no
// value codec is needed to write or read them. They can later be converted to pickles for Python clients.
import { type Death, plainErrorOf, Serialized } from "@acme/protocol";
import { firstItem } from "./collections.js";
import type { ClientState, Task, TaskExtras, WorkerState } from "./model.js";

type SchedulerErrorCode =
  "KILLED_WORKER" | "NO_VALID_WORKER" | "ACTOR_LOST" | "TRANSFER_FAILED" | "JS_ERROR" | "BAD_GRAPH";

function schedulerError(code: SchedulerErrorCode, message: string, fields = {}): Serialized {
  return plainErrorOf({ code, message, ...fields });
}

/** Details of the most recent crash that a task caused. */
export interface LastDeath {
  /** Undefined if the cause was not reported. */
  readonly death?: Death | undefined;
  /** The worker's error message, or undefined if the worker died too. */
  readonly message?: string | undefined;
}

/** The task killed too many executors or workers (dask's KilledWorker). */
export function killedWorker(
  task: Task,
  { address: worker, memoryLimitBytes }: WorkerState,
  deathCount: number,
  { death = "gone", message: lastOutput }: LastDeath,
): Serialized {
  const advice = "Look for memory use or a crash in native code; see the worker's log.";
  const message =
    `Task ${formatKey(task)} was abandoned: ${deathCount} worker processes or threads died while ` +
    `running it, the last on ${worker}. ${lastOutput ? `Last output: ${lastOutput}` : advice}`;
  const memory = memoryLimitBytes === null ? {} : { memory_limit: memoryLimitBytes };
  const fields = {
    key: formatKey(task),
    wire: task.wire,
    worker,
    deaths: deathCount,
    death,
    ...memory,
  };
  return schedulerError("KILLED_WORKER", message, fields);
}

/** No worker is eligible to run the task (Dask's NoValidWorkerError and NoWorkerError). */
export function noValidWorker(task: Task, waitedMs: number, requirement: string): Serialized {
  const message =
    `No worker may run task ${formatKey(task)}: it waited ${Math.round(waitedMs / 1000)} s for ` +
    `${requirement}. Start such a worker, or loosen the task's restrictions.`;
  const { workers = [], resources = new Map() } = task.constraint.spec;
  const timeout = waitedMs / 1000;
  const fields = { key: formatKey(task), wire: task.wire, workers, resources, timeout };
  return schedulerError("NO_VALID_WORKER", message, fields);
}

/** dask's "Worker holding Actor was lost". */
export function actorLost(task: Task): Serialized {
  const message = `The worker that held actor ${formatKey(task)} was lost, and its state with it.`;
  return schedulerError("ACTOR_LOST", message, { key: formatKey(task) });
}

/** A dependency cannot be transferred to a worker that may run the task. */
export function transferFailed(
  task: Task,
  input: Task,
  to: WorkerState,
  reason: string,
): Serialized {
  const from = firstItem(input.whoHas)?.address;
  const message =
    `Task ${formatKey(task)} cannot run: its input ${formatKey(input)} could not be sent from ${from} to ` +
    `${to.address}: ${reason}. Return a value that can be serialized and check that the workers ` +
    "reach each other (see their logs), or make and use the value on one worker (`workers`).";
  return schedulerError("TRANSFER_FAILED", message, {
    key: formatKey(task),
    input: formatKey(input),
  });
}

/** Wraps the text of a JavaScript error, for clients that cannot decode its payload. */
function jsErrorAsText({ exceptionText, tracebackText }: TaskExtras): Serialized {
  return schedulerError("JS_ERROR", exceptionText, { stack: tracebackText });
}

/** A graph update that cannot be applied. */
export function badGraphError(message: string): Serialized {
  return schedulerError("BAD_GRAPH", message);
}

function formatKey(task: Task): string {
  const key = task.wire;
  return typeof key === "string" ? key : JSON.stringify(key, (_, v) => toJsonValue(v));
}

function toJsonValue(value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  return value instanceof Uint8Array ? Array.from(value) : value;
}

/** Builds a `task-erred` message. Python clients receive JavaScript errors as text. */
export function erredMessage(task: Task, { acme }: ClientState) {
  const { extras } = task.extras?.blame ?? task;
  const exception = extras?.exception ?? new Uint8Array(0);
  const needsTextError = acme === 0 && exception instanceof Serialized && exception.isAcme;
  return {
    op: "task-erred" as const,
    key: task.wire,
    exception: needsTextError ? jsErrorAsText(extras as TaskExtras) : exception,
    traceback: needsTextError ? null : (extras?.traceback ?? null),
    // Our clients hand these back after a reconnect, for the dashboard and for Python clients.
    ...(acme > 0 && extras?.exceptionText ? { exception_text: extras.exceptionText } : {}),
    ...(acme > 0 && extras?.tracebackText ? { traceback_text: extras.tracebackText } : {}),
  };
}
