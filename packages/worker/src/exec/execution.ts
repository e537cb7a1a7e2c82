// The record of an execution: one attempt to run a task in an executor (a thread or child process). Also
// converts executors' reports and crashes to outcomes for the core, the worker's state machine.
import { AcmeError, type Death, encodePlainError, keySplit, Serialized } from "@acme/protocol";
import type { FailedOutcome, OkOutcome, SlotNumber } from "../core/events.js";
import type { ExecuteInstruction } from "../core/outbox.js";
import type { StoredValue } from "../store/spill-files.js";
import { type ErrorReport, type Result, type TemplateNumber, toPayload } from "./messages.js";

/** A function that tasks of this worker call. */
export interface RegisteredTemplate {
  readonly number: TemplateNumber;
  readonly name: string;
  /** Large frames are in shared memory. */
  readonly frames: readonly Uint8Array[];
}

/** An instruction of the core, with what an executor needs for it. */
export interface Execution {
  readonly instruction: ExecuteInstruction;
  /** The GPUs reserved for this execution, if it requested any. */
  readonly gpus?: readonly string[] | undefined;
  /** Null for a Python client's task, whose function is described in `frames`. */
  readonly template: RegisteredTemplate | null;
  /** The call's encoded arguments, then their large buffers. For a Python client's task, its serialized run spec. */
  readonly frames: readonly Uint8Array[];
  /** The input values, read when the instruction arrived, so that the store can drop or spill them afterwards. */
  readonly inputs: readonly StoredValue[];
  /** The index of the execution's block of shared memory (see cells.ts), or -1 if it has none. */
  cell: number;
  cancelled: boolean;
}

/** How an executor ended. */
export interface ExecutorExit {
  /** The executor's name in messages, such as `the thread` or `the process 4711`. */
  readonly executorName: string;
  /** What happened, such as `was killed by SIGSEGV`. */
  readonly description: string;
  /** What the user can do about it. */
  readonly advice: string;
  readonly death: Death;
}

type Exit = Omit<ExecutorExit, "executorName">;

export const errorExit = ({ message }: Error): Exit => ({
  description: `failed: ${message}`,
  advice: "see the log of the worker",
  death: "failed",
});

export const codeExit = (code: number | string): Exit => ({
  description: `ended with exit code ${code}`,
  advice: "return or throw instead of calling process.exit()",
  death: "ended",
});

export const outOfHeapExit = (detail: string, limitBytes: number | undefined): Exit => ({
  description: `ran out of heap memory${detail}`,
  advice: memoryAdvice(limitBytes),
  death: "memory",
});

/** @param limitBytes - memory limit of the worker; undefined if it has none of its own */
export function memoryAdvice(limitBytes: number | undefined): string {
  const settingNames = "memoryLimit or memPerWorker in a program, --memory-limit on a command line";
  const limit =
    limitBytes === undefined ? "" : `, which is ${Math.floor(limitBytes / 2 ** 20)} MiB`;
  return `raise the memory limit of workers${limit} (${settingNames}), or keep less at once`;
}

/** An executor ended while a task ran in it. */
export class ExecutorDiedError extends AcmeError {
  readonly code = "EXECUTOR_DIED";
  readonly key: string;
  readonly slot: SlotNumber;
  readonly death: Death;

  constructor(
    { instruction, template }: Execution,
    { executorName, description, advice, death }: ExecutorExit,
  ) {
    const { key, slot } = instruction;
    super(
      `task ${key} (${template?.name ?? keySplit(key)}) died: ${executorName} that ran it in slot ${slot} ` +
        `${description}\n  what to do: ${advice}`,
    );
    this.key = key;
    this.slot = slot;
    this.death = death;
  }
}

/** A task that this worker cannot run at all. */
export class TaskRefusedError extends AcmeError {
  readonly code = "TASK_REFUSED";
  readonly key: string;

  constructor(key: string, reason: string) {
    super(`task ${key} cannot run here: ${reason}`);
    this.key = key;
  }
}

/** @param inlineBytes - values up to this size travel with the message that reports them */
export function okOutcome(
  { typename, startMs, stopMs }: Result,
  value: StoredValue,
  inlineBytes: number,
): OkOutcome {
  const { nbytes } = value;
  const outcome: OkOutcome = { type: "ok", nbytes, typename, startMs, stopMs };
  if (nbytes <= inlineBytes && value instanceof Serialized) outcome.inline = value;
  return outcome;
}

export function errorOutcome(report: ErrorReport): FailedOutcome {
  const { type, exceptionText, tracebackText, argumentsText, startMs, stopMs } = report;
  return {
    type,
    ...(type === "died" ? { death: "failed" } : {}),
    exception: toPayload(report),
    traceback: null,
    exceptionText,
    tracebackText,
    argumentsText,
    startMs,
    stopMs,
  };
}

/** Returns the outcome for an error that did not come from user code. */
export function failedOutcome(type: FailedOutcome["type"], error: Error): FailedOutcome {
  const nowMs = Date.now();
  return {
    type,
    ...(error instanceof ExecutorDiedError ? { death: error.death } : {}),
    exception: encodePlainError(error),
    traceback: null,
    exceptionText: `${error.name}: ${error.message}`,
    tracebackText: "",
    startMs: nowMs,
    stopMs: nowMs,
  };
}

/** Like {@link failedOutcome}, but encodes the error for a Python client. Loads `@acme/python` on first use. */
export async function pythonFailedOutcome(
  type: FailedOutcome["type"],
  error: Error,
): Promise<FailedOutcome> {
  const { jsException } = await import("@acme/python");
  return { ...failedOutcome(type, error), exception: jsException(error) };
}
