// Runs tasks sequentially inside an executor thread or process. This is where user code is called, and it
// implements the `RunningTask` interface for that code. A "cell" is the shared memory through which the
// worker's control thread sees a task's state and result; see ../cells.ts.

import { isDeepStrictEqual } from "node:util";
import { AcmeError, isAcmeError } from "@acme/protocol";
import type { RunningTask, SharedThreadSlot } from "@acme/runtime/task";
import { decodeCall, isPromise } from "@acme/serialize";
import type { ExecLimits } from "../../limits.js";
import { TaskRefusedError } from "../execution.js";
import {
  type Batch,
  type ClusterContact,
  type Command,
  noTemplate,
  type Report,
  type RunCommand,
  readBatch,
} from "../messages.js";
import { JobSignals } from "./job-signals.js";
import {
  decodeInputs,
  encodeResult,
  encodeTaskError,
  errorTexts,
  ForeignTaskError,
  formatArguments,
  getInput,
  type Input,
  isThenable,
  pythonCall,
  resolveResult,
  typename,
} from "./task-values.js";

/** The services that a runner needs from its thread or process. */
export interface RunnerPort {
  /** Present if the runner shares its thread with the worker. */
  readonly slot?: SharedThreadSlot;
  readonly workerAddress: string;
  readonly slotBytes: number;
  readonly limits: Pick<ExecLimits, "yieldMs" | "quickMs" | "ringLaterMs" | "shortMs">;
  /** Marks an execution as started. Returns false if it has been retracted. */
  claim(cell: number): boolean;
  /** Whether the control thread has cancelled the execution. */
  isCancelled(cell: number): boolean;
  /** Publishes the index of the current map call. Processes do not implement this, since it would cost a message. */
  beginCall?(cell: number, index: number): void;
  /** Reports that a task has released this many bytes. */
  dropped?(bytes: number): void;
  /** Records an execution's outcome. It is delivered by the next `notify` at the latest. */
  ended(report: Report, cell: number): void;
  /** Notifies the control thread of finished executions. */
  notify(): void;
  /** Sends reports immediately, in one message. */
  sendReports(...reports: Report[]): void;
  /** Like `sendReports`, but also marks the execution in `cell` as ended, unless `cell` is -1. */
  sendEnd(cell: number, ...reports: Report[]): void;
}

/** A child process that outlives its task: how to stop it, and how long that may take. */
interface KeptProcess {
  readonly end: (mayStay: boolean) => unknown;
  readonly ms: number;
}

/** A serialized function and the duration of its last call. */
interface Template {
  readonly frames: readonly Uint8Array[];
  expectedMs: number;
}

/** A queued or running execution. */
interface Execution {
  readonly command: RunCommand;
  readonly inputs: readonly Input[];
  /** Created on first access. */
  current?: RunningTask;
  controller?: AbortController;
  startMs: number;
  /** The function's arguments, once they are decoded. */
  args: readonly unknown[] | undefined;
  cancelled: boolean;
  /** Whether the function has been called. */
  called: boolean;
  hasLoggedEvent?: true;
  /** Why the task has asked for a new executor, if it has. */
  outdatedReason?: string;
  /** Whether an outcome has been reported. Any later outcome is ignored. */
  ended: boolean;
}

/** A task's function with its arguments. */
type Call = () => unknown;

/**
 * One per executor, for its whole life. `receive` queues executions, `#drain` runs them in order, and `#call`
 * decodes one, calls its function and encodes the result.
 */
export class TaskRunner {
  readonly signals = new JobSignals(() => this.#port.sendReports({ type: "asks-signal" }));
  readonly #port: RunnerPort;
  readonly #templates = new Map<number, Template>();
  readonly #queue: Execution[] = [];
  #running: Execution | undefined;
  /** Callbacks waiting for the cluster's contact details. */
  #contactWaiters: ((contact: ClusterContact) => void)[] = [];
  #contact: ClusterContact | undefined;
  #slotNumber = 1;
  #draining = false;
  #startedCount = 0;
  /** Whether the executor is unusable and must start no more executions. */
  #isUnusable = false;
  /** Set from when a task secedes until `rejoin`. Meanwhile the slot takes back the queued executions. */
  #isSeceded = false;
  /** The number of resources that tasks have left open, which only exiting would close. */
  #openResourceCount = 0;
  /** Processes that outlive the tasks which started them. */
  readonly #keptProcesses = new Set<KeptProcess>();
  #clockOffsetMs = 0;
  #notifiedAtMs = 0;

  constructor(port: RunnerPort) {
    this.#port = port;
  }

  get runningTask(): RunningTask | undefined {
    const execution = this.#running;
    if (execution !== undefined) execution.current ??= this.#createRunningTask(execution);
    return execution?.current;
  }

  /** Handles a batch of commands, and starts running tasks if the runner is idle. */
  receive(batch: Batch): void {
    this.#clockOffsetMs = Date.now() - performance.now();
    const inputs: Input[] = [];
    for (const command of readBatch<Command>(batch)) this.#handleCommand(command, inputs);
    if (!this.#draining) void this.#drain();
  }

  /** Handles an uncaught error by failing the running task, if any, and marking the executor for replacement. */
  onUncaught(error: unknown): void {
    const execution = this.#running;
    if (execution === undefined) {
      const { exceptionText, tracebackText } = errorTexts(error);
      this.#markUnusable({ type: "stray", text: tracebackText || exceptionText }, -1);
    } else
      this.#markUnusable(
        this.#end(execution, this.#failureReport(execution, error)),
        execution.command.cell,
      );
  }

  #handleCommand(command: Command, inputs: Input[]): void {
    switch (command.type) {
      case "learn": {
        const { template, frames } = command;
        this.#templates.set(template, { frames, expectedMs: Number.POSITIVE_INFINITY });
        return;
      }
      case "forget":
        this.#templates.delete(command.template);
        return;
      case "input":
        inputs.push({ command });
        return;
      case "run":
        if (this.#isUnusable || this.#isSeceded) return;
        this.#queue.push({
          command,
          inputs: command.inputs.map((at) => inputs[at] as Input),
          startMs: 0,
          args: undefined,
          cancelled: false,
          called: false,
          ended: false,
        });
        return;
      case "cancel":
        if (this.#running?.command.executionId !== command.executionId) return;
        this.#running.cancelled = true;
        this.#running.controller?.abort();
        return;
      case "cluster":
        this.#slotNumber = command.slotNumber;
        // Keep the old object if it is equal, because TLS contexts are cached by object identity.
        if (!isDeepStrictEqual(command.contact, this.#contact)) this.#contact = command.contact;
        for (const resolve of this.#contactWaiters.splice(0))
          resolve(this.#contact as ClusterContact);
        return;
      case "signal":
        this.signals.onAnswer(command.signal);
        return;
      case "end-processes":
        void this.#endProcesses(command.mayStay);
        return;
      case "rejoin":
        this.#isSeceded = false;
        return;
    }
  }

  async #drain(): Promise<void> {
    this.#draining = true;
    let nowMs = performance.now();
    let yieldedMs = nowMs;
    for (
      let execution = this.#queue.shift();
      execution !== undefined;
      execution = this.#queue.shift()
    ) {
      if (!this.#port.claim(execution.command.cell)) continue;
      this.#notifyBeforeTask(execution.command, nowMs);
      execution.startMs = this.#clockOffsetMs + nowMs;
      this.#running = execution;
      this.#startedCount += 1;
      let report: Report | undefined;
      let isReported = false;
      try {
        report = await this.#call(execution);
      } catch (error) {
        report = this.#reportForThrow(execution, error);
        // A map's task has already detected this interruption, and counts it, so do not reschedule the task
        // here.
        isReported = isAcmeError(error, "CALL_INTERRUPTED");
      }
      const signal = isReported || execution.ended ? undefined : this.#interruption(execution);
      if (signal && (await signal))
        report = { type: "rescheduled", executionId: execution.command.executionId };
      if (report && !execution.ended) this.#recordEnd(execution, this.#end(execution, report));
      nowMs = performance.now();
      if (nowMs - yieldedMs < this.#port.limits.yieldMs) continue;
      this.#notify(nowMs);
      await new Promise((resolve) => setImmediate(resolve));
      nowMs = performance.now();
      yieldedMs = nowMs;
    }
    this.#draining = false;
    this.#notify(nowMs);
  }

  #recordEnd({ command: { cell }, hasLoggedEvent }: Execution, report: Report): void {
    if (!this.#isSeceded && !hasLoggedEvent) this.#port.ended(report, cell);
    else if (this.#isSeceded && this.#openResourceCount > 0) this.#markUnusable(report, cell);
    // Send a message, because a result in the cell could be seen before the task's earlier reports.
    else this.#port.sendEnd(cell, report);
  }

  // Notifies the control thread of results before starting a task, unless the task should be quick. Each
  // notification causes a message to the scheduler, which is too costly per quick task. If the task turns
  // out slow, the control thread polls.
  #notifyBeforeTask(command: RunCommand, nowMs: number): void {
    const { quickMs, ringLaterMs, shortMs } = this.#port.limits;
    const expectedMs = this.#templates.get(command.template)?.expectedMs ?? 0;
    const mayWait =
      expectedMs < quickMs
        ? nowMs - this.#notifiedAtMs < ringLaterMs
        : expectedMs < shortMs && this.#queue.length > 0;
    if (!mayWait) this.#notify(nowMs);
  }

  #notify(nowMs: number): void {
    this.#notifiedAtMs = nowMs;
    this.#port.notify();
  }

  /** Converts an exception to a report. Returns undefined if the outcome has already been sent. */
  #reportForThrow(execution: Execution, error: unknown): Report | undefined {
    // In a shared thread, a new executor would have the same modules.
    const hasOldModules =
      isAcmeError(error, "MODULE_OUTDATED") && !execution.called && this.#port.slot === undefined;
    const reason = execution.outdatedReason ?? (hasOldModules ? "modules were edited" : undefined);
    if (reason === undefined || execution.ended) return this.#failureReport(execution, error);
    const { executionId, cell } = execution.command;
    // Modules cannot be unloaded, so a new executor must run the task. Flush pending results first, or they
    // would be lost with this executor.
    this.#port.notify();
    this.#markUnusable(this.#end(execution, { type: "outdated", executionId, reason }), cell);
    return undefined;
  }

  async #call(execution: Execution): Promise<Report> {
    const { command, inputs } = execution;
    const { executionId, template: templateNumber, key } = command;
    const values = inputs.length === 0 ? noValues : await decodeInputs(inputs);
    // Count input decoding as task time, since every task pays for it. Loading the function is a one-time
    // cost.
    const inputsMs = inputs.length === 0 ? 0 : this.#nowMs() - execution.startMs;
    const resolveRef = (name: string) => getInput(values, name, key);
    const prepared =
      templateNumber === noTemplate
        ? pythonCall(command, resolveRef, (args) => {
            execution.args = args;
          })
        : this.#nativeCall(execution, resolveRef);
    const call = isThenable(prepared) ? await prepared : prepared;
    if (this.#isCancelled(execution)) throw new Error("cancelled before it began");
    execution.startMs = this.#nowMs() - inputsMs;
    execution.called = true;
    const result = resolveResult(call(), () => this.#isCancelled(execution));
    const value: unknown = isThenable(result) ? await result : result;
    const encoded = encodeResult(command, value);
    const { form, frames } = isPromise(encoded) ? await encoded : encoded;
    const { startMs } = execution;
    const stopMs = this.#nowMs();
    const template = this.#templates.get(templateNumber);
    if (template !== undefined) template.expectedMs = stopMs - startMs;
    return { type: "ok", executionId, typename: typename(value), startMs, stopMs, form, frames };
  }

  #nativeCall(
    execution: Execution,
    resolveRef: (key: string) => unknown,
  ): Call | PromiseLike<Call> {
    const { command } = execution;
    const template = this.#templates.get(command.template);
    if (template === undefined) {
      throw new Error(`the function of task ${command.key} was never sent to this executor`);
    }
    const toCall = ({ fn, args }: Awaited<ReturnType<typeof decodeCall>>) => {
      execution.args = args;
      return () => fn(...args);
    };
    const decoded = decodeCall(template.frames, command.frames, { resolveRef });
    return isThenable(decoded) ? decoded.then(toCall) : toCall(decoded);
  }

  #failureReport({ command, inputs, args, startMs }: Execution, error: unknown): Report {
    const { executionId } = command;
    if (isAcmeError(error, "RESCHEDULE")) return { type: "rescheduled", executionId };
    const isLost = isAcmeError(error, "EXECUTOR_LOST");
    const type = isLost ? "died" : error instanceof ForeignTaskError ? "only-python" : "error";
    const { form, frames } = encodeTaskError(command, error);
    const stopMs = this.#nowMs();
    const sources = [command, ...inputs.map((input) => input.command)];
    const template = this.#templates.get(command.template);
    const argumentsText =
      args && formatArguments(args, template ? [template, ...sources] : sources);
    return {
      type,
      executionId,
      ...errorTexts(error),
      argumentsText,
      startMs,
      stopMs,
      form,
      frames,
    };
  }

  /** Marks an execution as ended and returns its report, which is `aborted` if it was cancelled. */
  #end(execution: Execution, report: Report): Report {
    execution.ended = true;
    if (this.#running === execution) this.#running = undefined;
    return this.#isCancelled(execution)
      ? { type: "aborted", executionId: execution.command.executionId }
      : report;
  }

  #interruption(execution: Execution): ReturnType<JobSignals["signalDuring"]> {
    return this.signals.signalDuring(this.#nowMs() - execution.startMs);
  }

  #isCancelled(execution: Execution): boolean {
    return execution.cancelled || this.#port.isCancelled(execution.command.cell);
  }

  /** Creates the task object that user code sees. */
  #createRunningTask(execution: Execution): RunningTask {
    const { key, executionId, cell } = execution.command;
    const isCancelled = () => this.#isCancelled(execution);
    return {
      key,
      slot: this.#port.slot,
      workerAddress: this.#port.workerAddress,
      slotBytes: this.#port.slotBytes,
      gpus: execution.command.gpus,
      get signal() {
        execution.controller ??= new AbortController();
        if (isCancelled()) execution.controller.abort();
        return execution.controller.signal;
      },
      get isCancelled() {
        return isCancelled();
      },
      interruption: () => this.#interruption(execution),
      cleansUp: (ms) => this.#port.sendReports({ type: "cleans-up", executionId, ms }),
      beforeExecutorEnds: (end, ms) => this.#keepProcess({ end, ms }),
      retireWorker: () => this.#port.sendReports({ type: "asks-retire" }),
      beginCall: (index) => this.#port.beginCall?.(cell, index),
      logEvent: (topic, frames) => {
        execution.hasLoggedEvent = true;
        this.#port.sendReports({ type: "logged", topic, frames });
      },
      dropped: (bytes) => this.#port.dropped?.(bytes),
      secede: () => {
        if (execution.ended || this.#isUnusable || this.#isSeceded) return;
        this.#isSeceded = true;
        this.#queue.length = 0;
        this.#port.sendReports({ type: "seceded", executionId });
      },
      hold: () => {
        this.#openResourceCount += 1;
        return () => {
          this.#openResourceCount -= 1;
        };
      },
      cluster: () => this.#askCluster(),
      slotNumber: () => this.#askCluster().then(() => this.#slotNumber),
      connectToScheduler: async () => {
        const { address, security } = await this.#askCluster();
        return (await import("@acme/comm")).connect(address, { security });
      },
      replaceExecutor: (reason) => {
        // Each new executor would ask for another, without end.
        if (this.#startedCount === 1)
          throw new TaskRefusedError(execution.command.key, `${reason}, even in a new executor`);
        execution.outdatedReason = reason;
        throw new RescheduleError(`this task needs a new executor: ${reason}`);
      },
      reschedule() {
        throw new RescheduleError(
          "this task asked to be run elsewhere: do not catch the error of reschedule()",
        );
      },
    };
  }

  #askCluster(): Promise<ClusterContact> {
    return new Promise((resolve) => {
      if (this.#contactWaiters.push(resolve) === 1)
        this.#port.sendReports({ type: "asks-cluster" });
    });
  }

  async #endProcesses(mayStay: boolean): Promise<void> {
    await Promise.allSettled([...this.#keptProcesses].map(({ end }) => end(mayStay)));
    if (mayStay) this.#port.sendReports({ type: "processes-settled" });
  }

  #keepProcess(process: KeptProcess): () => void {
    const reportTimes = () => {
      const times = [...this.#keptProcesses].map(({ ms }) => ms);
      this.#port.sendReports({
        type: "keeps-processes",
        ms: times.length ? Math.max(...times) : null,
      });
    };
    this.#keptProcesses.add(process);
    reportTimes();
    return () => {
      if (this.#keptProcesses.delete(process)) reportTimes();
    };
  }

  /** Sends a final report, and marks the executor for replacement. */
  #markUnusable(report: Report, cell: number): void {
    this.#isUnusable = true;
    this.#queue.length = 0;
    this.#port.sendEnd(cell, report, { type: "spoilt" });
  }

  #nowMs(): number {
    return this.#clockOffsetMs + performance.now();
  }
}

const noValues: ReadonlyMap<string, unknown> = new Map();

/** Thrown by `reschedule()`; a task that throws it has neither failed nor finished. */
class RescheduleError extends AcmeError {
  readonly code = "RESCHEDULE";
}
