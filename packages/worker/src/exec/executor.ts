// The base class of executors, the threads and child processes that run tasks. It sends executions
// (attempts to run a task) in batches, collects results from messages and from shared memory ("cells", see
// cells.ts), takes back unstarted executions, and reports their outcomes if the executor dies. The owning
// slot (slot.ts) decides what to run and when to replace the executor. "Kept processes" are child processes
// that tasks leave running for later tasks.

import { assert, keySplit, type WireKey, wireKey } from "@acme/protocol";
import type { Logger, SharedThread } from "@acme/runtime";
import type {
  ExecutionId,
  FailedOutcome,
  Outcome,
  SlotNumber,
  WorkerEvent,
} from "../core/events.js";
import { ExecutionMap } from "../core/execution-map.js";
import type { ExecLimits } from "../limits.js";
import type { StoredValue } from "../store/spill-files.js";
import { type Cells, cellState } from "./cells.js";
import {
  type Execution,
  ExecutorDiedError,
  type ExecutorExit,
  errorOutcome,
  okOutcome,
} from "./execution.js";
import {
  type Batch,
  BatchWriter,
  type ClusterContact,
  type FrameSharer,
  type JobSignal,
  noTemplate,
  type Report,
  type Result,
  readBatch,
  type TemplateNumber,
  toFrames,
  toPayload,
} from "./messages.js";
import type { InspectorConnection, ThreadInspector } from "./profile/inspection.js";
import type { EndedTask } from "./profile/samples.js";

/** The events of the worker core that come from executors. */
export type ExecEvent = Extract<
  WorkerEvent,
  { type: "executed" | "claimed" | "seceded" | "logged" | "executor-ready" | "executor-lost" }
>;

/** The settings and callbacks shared by all slots and executors of a worker. */
export interface ExecContext {
  readonly limits: ExecLimits;
  readonly sharedThread: SharedThread | undefined;
  readonly memoryLimitBytes: number | undefined;
  /** The worker's memory per slot. */
  readonly slotBytes: number;
  readonly workerAddress: string;
  readonly logger: Logger | undefined;
  cluster(): ClusterContact;
  numberInCluster(slot: SlotNumber): number;
  signal(): JobSignal | null;
  /** Reports that an executor needs up to `ms` to clean up. */
  cleansUp(ms: number): void;
  retireWorker(): void;
  emit(event: ExecEvent): void;
  /** Emits an execution's outcome, and holds its value until the store takes it. */
  end(execution: Execution, outcome: Outcome, value?: StoredValue): void;
  /** Fails an execution with an error that did not come from user code. */
  fail(execution: Execution, type: FailedOutcome["type"], error: Error): void;
  output(chunk: Uint8Array, slot: SlotNumber): void;
  reportStuck(slot: SlotNumber, executionId: ExecutionId | undefined, message: string): void;
}

/** The callbacks through which an executor notifies its slot. */
export interface ExecutorOwner {
  readonly number: SlotNumber;
  onReady(executor: Executor): void;
  /** An execution has ended, so there may be room for another. */
  onEnded(executor: Executor): void;
  onSeceded(executor: Executor, execution: Execution): void;
  /** The executor is idle but unusable, and must be replaced. */
  onUnusable(executor: Executor): void;
  /** The executor is exiting or has exited. The outcomes of its executions follow. */
  onExiting(executor: Executor): void;
  /** The executor has exited, and all its executions have been reported. */
  onExited(executor: Executor, exit: ExecutorExit): void;
}

/**
 * An executor starts when it is constructed, and reports when it is ready. Its slot then calls `enqueue` and
 * `flush` for as long as `hasCapacity` holds. It ends by `close`, `kill` or a crash, and is never restarted.
 * Subclasses provide the transport, and call `onBatch` and `onExit`.
 */
export abstract class Executor {
  abstract readonly kind: "thread" | "process";
  /** The assigned executions, starting with the running one. */
  readonly executions = new ExecutionMap<Execution>();
  /** The slot that owns the executor. Undefined for a spare process. */
  owner: ExecutorOwner | undefined;
  /** The tasks that ended during profiling, used to attribute samples. */
  endedTasks: EndedTask[] | undefined;
  protected readonly context: ExecContext;
  readonly #writer: BatchWriter;
  readonly #cells: Cells | null;
  #hasStarted = false;
  #isKilled = false;
  readonly #sentTemplates = new Set<TemplateNumber>();
  readonly #freeCells: number[] = [];
  /** The cells of retracted executions that the executor has not freed yet. */
  #retractedCells: number[] = [];
  /** The inputs in the current batch by key, with their index in the batch. */
  readonly #inputs = new Map<string, { readonly number: number; readonly value: StoredValue }>();
  #inputCount = 0;
  #killTimer: NodeJS.Timeout | undefined;
  #pollTimer: NodeJS.Timeout | undefined;
  /** How long the executor's kept processes need to exit, or null if it has none. */
  #processExitMs: number | null = null;
  /** Callbacks waiting for the kept processes to exit. */
  readonly #processExitWaiters: (() => void)[] = [];
  #isEndingProcesses = false;

  /** @param cells - the shared execution states, or null if the executor takes one execution at a time */
  constructor(context: ExecContext, share: FrameSharer, cells: Cells | null) {
    this.context = context;
    this.#writer = new BatchWriter(share, context.limits.sharedFrameBytes);
    this.#cells = cells;
    for (let cell = (cells?.count ?? 0) - 1; cell >= 0; cell--) this.#freeCells.push(cell);
  }

  protected abstract post(batch: Batch): void;
  /** Kills the executor immediately. `onExit` is called afterwards. */
  protected abstract terminate(): void;
  /** Lets the executor exit normally and run its exit handlers. It is killed if that takes too long. */
  protected abstract finish(): void;
  /** Asks the executor to collect garbage at its next opportunity. */
  abstract collectGarbage(): void;
  /** Returns an inspector connection to the executor, or undefined if none is available now. */
  abstract inspector(threads: ThreadInspector): InspectorConnection | undefined;

  /** Whether the executor has ever become ready. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  get isReady(): boolean {
    return this.#hasStarted && !this.#isKilled;
  }

  /** How long `close` may wait for kept processes, or null if there are none. */
  get processExitMs(): number | null {
    return this.#processExitMs;
  }

  /** Whether the executor can accept another execution. */
  get hasCapacity(): boolean {
    if (this.#isKilled) return false;
    if (this.#cells === null) return this.executions.size === 0;
    if (this.#freeCells.length === 0) this.#reclaimCells(this.#cells);
    return this.#freeCells.length > 0;
  }

  /** Queues an execution, which the next `flush` sends. */
  enqueue(execution: Execution): void {
    execution.cell = this.#cells === null ? -1 : this.#newCell(this.#cells);
    const { cell, template, frames } = execution;
    const { executionId, key, dependencies } = execution.instruction;
    if (template !== null && !this.#sentTemplates.has(template.number)) {
      this.#sentTemplates.add(template.number);
      this.#writer.add({ type: "learn", template: template.number, frames: template.frames });
    }
    const inputs = execution.inputs.map((value, at) => {
      return this.#sendInput(dependencies[at] as string, value);
    });
    const templateNumber = template?.number ?? noTemplate;
    const run = {
      type: "run",
      executionId,
      cell,
      key,
      template: templateNumber,
      inputs,
      frames,
    } as const;
    this.#writer.add(execution.gpus === undefined ? run : { ...run, gpus: execution.gpus });
    this.executions.set(executionId, execution);
  }

  flush(): void {
    this.#inputs.clear();
    this.#inputCount = 0;
    if (!this.#writer.isEmpty) this.post(this.#writer.take());
    if (this.executions.size > 1) this.#schedulePoll();
  }

  forget(template: TemplateNumber): void {
    if (!this.#sentTemplates.delete(template) || this.#isKilled) return;
    this.#writer.add({ type: "forget", template });
  }

  /** Takes an execution back. Returns false if it has already started. */
  retract(execution: Execution): boolean {
    if (!this.#cells?.compareAndSwap(execution.cell, cellState.handed, cellState.retracted))
      return false;
    this.#retractedCells.push(execution.cell);
    this.executions.delete(execution.instruction.executionId);
    return true;
  }

  /** Takes back all executions that have not started. */
  retractAll(): Execution[] {
    return this.executions.values().filter((execution) => this.retract(execution));
  }

  /** Returns the executor to service after its seceded task has finished. */
  rejoin(): void {
    // The executor discarded its queue when the task seceded, so it will never free these cells itself.
    this.#freeCells.push(...this.#retractedCells.splice(0));
    this.#writer.add({ type: "rejoin" });
  }

  /** Cancels a running execution, and kills the executor if it does not stop within the grace period. */
  cancel(execution: Execution): void {
    if (execution.cancelled) return;
    execution.cancelled = true;
    this.#cells?.compareAndSwap(execution.cell, cellState.running, cellState.cancelled);
    this.#writer.add({ type: "cancel", executionId: execution.instruction.executionId });
    this.flush();
    if (this.#killTimer === undefined) this.#killAfter(execution, 0);
  }

  #killAfter(execution: Execution, cleanUpMs: number): void {
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(() => {
      this.#killTimer = undefined;
      if (!this.executions.has(execution.instruction.executionId)) return;
      this.kill();
      this.owner?.onExiting(this);
    }, cleanUpMs + this.context.limits.cancelGraceMs);
  }

  /** Kills the executor. Its executions are reported once it has exited. */
  kill(): void {
    if (this.#isKilled) return;
    this.#isKilled = true;
    clearTimeout(this.#killTimer);
    clearTimeout(this.#pollTimer);
    this.terminate();
  }

  /** Shuts down an idle executor, after stopping its kept processes. */
  close(): void {
    assert(this.executions.size === 0, "an executor with executions was closed");
    if (this.#isKilled) return;
    this.#isKilled = true;
    if (this.#processExitMs === null) {
      this.finish();
      return;
    }
    const waitMs = this.#processExitMs + this.context.limits.cancelGraceMs;
    this.#isEndingProcesses = true;
    this.context.cleansUp(waitMs);
    this.#writer.add({ type: "end-processes", mayStay: false });
    this.flush();
    this.#killTimer = setTimeout(() => this.#onProcessesEnded(), waitMs);
  }

  /** Ends the processes that the executor keeps between tasks, but not the executor. */
  async endKeptProcesses(mayStay: boolean): Promise<void> {
    if (this.#processExitMs === null) return;
    this.#writer.add({ type: "end-processes", mayStay });
    this.flush();
    await new Promise<void>((resolve) => this.#processExitWaiters.push(resolve));
  }

  #onProcessesEnded(): void {
    for (const resolve of this.#processExitWaiters.splice(0)) resolve();
    if (!this.#isEndingProcesses) return;
    this.#isEndingProcesses = false;
    clearTimeout(this.#killTimer);
    this.finish();
  }

  protected onBatch(batch: Batch): void {
    for (const report of readBatch<Report>(batch)) this.#onReport(report);
  }

  /** Yields the key and current call index of each running map task. */
  *calls(): Generator<[WireKey, number]> {
    for (const { cell, instruction } of this.executions.values()) {
      const isRunning = this.#cells?.state(cell) === cellState.running;
      if (isRunning && this.#cells.call(cell) >= 0)
        yield [wireKey(instruction.key), this.#cells.call(cell)];
    }
  }

  /** Collects finished results from the cells. */
  protected pollCells(): void {
    const cells = this.#cells;
    if (cells === null) return;
    cells.answer();
    // Postpone polling while the executor notifies us in time, since a poll would cause an extra message.
    this.#pollTimer?.refresh();
    let anyEnded = false;
    for (
      let execution = this.executions.first;
      execution !== undefined;
      execution = this.executions.first
    ) {
      if (cells.state(execution.cell) !== cellState.endedHere) break;
      const result = cells.readResult(execution.cell);
      this.#release(execution);
      this.#endOk(execution, result);
      anyEnded = true;
    }
    if (anyEnded) this.owner?.onEnded(this);
  }

  /** Called when the executor has exited and no more reports can arrive. */
  protected onExit(exit: ExecutorExit): void {
    this.owner?.onExiting(this);
    this.#isKilled = true;
    clearTimeout(this.#killTimer);
    clearTimeout(this.#pollTimer);
    const executions = this.executions.values();
    for (const { instruction } of executions) this.executions.delete(instruction.executionId);
    for (const execution of executions) this.#endLost(execution, exit);
    this.owner?.onExited(this, exit);
  }

  protected output(chunk: Uint8Array): void {
    if (this.owner !== undefined) this.context.output(chunk, this.owner.number);
  }

  #onReport(report: Report): void {
    switch (report.type) {
      case "ready":
        this.#hasStarted = true;
        this.owner?.onReady(this);
        return;
      case "asks-cluster":
        this.#writer.add({
          type: "cluster",
          contact: this.context.cluster(),
          slotNumber: this.context.numberInCluster(this.owner?.number ?? 0),
        });
        this.flush();
        return;
      case "asks-signal":
        // Wait one turn of the event loop, so that any signal received before the question has been
        // handled.
        setImmediate(() => {
          this.#writer.add({ type: "signal", signal: this.context.signal() });
          this.flush();
        });
        return;
      case "logged":
        this.context.emit(report);
        return;
      case "asks-retire":
        this.context.retireWorker();
        return;
      case "processes-settled":
        for (const resolve of this.#processExitWaiters.splice(0)) resolve();
        return;
      case "keeps-processes":
        this.#processExitMs = report.ms;
        if (report.ms === null) this.#onProcessesEnded();
        return;
      case "stray":
        this.context.logger?.error(
          { slot: this.owner?.number, error: report.text },
          "Code of a task failed after the task had ended; its executor is replaced",
        );
        return;
      case "spoilt":
        this.owner?.onUnusable(this);
        return;
      default: {
        const execution = this.executions.get(report.executionId);
        if (execution === undefined) return;
        if (report.type === "seceded") this.owner?.onSeceded(this, execution);
        else if (report.type === "cleans-up") {
          this.#killAfter(execution, report.ms);
          this.context.cleansUp(report.ms + this.context.limits.cancelGraceMs);
        } else this.#onEnd(execution, report);
      }
    }
  }

  #onEnd(execution: Execution, report: Extract<Report, { executionId: ExecutionId }>): void {
    this.#release(execution);
    if (report.type === "outdated") {
      // Return the execution for a new executor. Skip `onEnded`, so that this executor gets no more work.
      this.context.logger?.info(
        { slot: execution.instruction.slot, key: execution.instruction.key },
        `Replacing an executor: ${report.reason}`,
      );
      this.context.end(execution, { type: "returned" });
      return;
    }
    if (report.type === "ok") this.#endOk(execution, report);
    else if ("frames" in report) {
      this.#recordEnd(execution, report.stopMs);
      this.context.end(execution, errorOutcome(report));
    } else this.context.end(execution, { type: report.type as "rescheduled" | "aborted" });
    this.owner?.onEnded(this);
  }

  #recordEnd({ instruction }: Execution, stopMs: number): void {
    const tasks = this.endedTasks;
    if (tasks === undefined) return;
    const functionName = keySplit(instruction.key);
    const last = tasks.at(-1);
    if (last?.functionName === functionName) last.stopMs = stopMs;
    else if (tasks.length < this.context.limits.sampledTasks) tasks.push({ functionName, stopMs });
  }

  #endOk(execution: Execution, result: Result): void {
    this.#recordEnd(execution, result.stopMs);
    const value = toPayload(result);
    this.context.end(execution, okOutcome(result, value, this.context.limits.inlineBytes), value);
  }

  // Reports an execution of a dead executor. The cell's state shows whether it had started.
  #endLost(execution: Execution, exit: ExecutorExit): void {
    const assumedState = this.#hasStarted ? cellState.running : cellState.free;
    const state = this.#cells?.state(execution.cell) ?? assumedState;
    const wasRunning = state === cellState.running || state === cellState.cancelled;
    if (execution.cancelled) this.context.end(execution, { type: "aborted" });
    else if (this.#cells !== null && !wasRunning) this.context.end(execution, { type: "returned" });
    else
      this.context.fail(
        execution,
        wasRunning ? "died" : "error",
        new ExecutorDiedError(execution, exit),
      );
  }

  // Polls the cells. The executor sends no notification between tasks that it expects to be quick, so an
  // unexpectedly slow task would otherwise delay earlier results.
  #schedulePoll(): void {
    if (this.#cells === null || this.#isKilled) return;
    this.#pollTimer ??= setTimeout(() => {
      this.#pollTimer = undefined;
      this.pollCells();
      if (this.executions.size > 1) this.#schedulePoll();
    }, this.context.limits.pollMs);
  }

  #release(execution: Execution): void {
    this.executions.delete(execution.instruction.executionId);
    if (execution.cell >= 0) this.#freeCells.push(execution.cell);
    if (!execution.cancelled) return;
    clearTimeout(this.#killTimer);
    this.#killTimer = undefined;
  }

  #newCell(cells: Cells): number {
    const cell = this.#freeCells.pop();
    assert(cell !== undefined, "an execution was given to an executor without room");
    cells.setCallIndex(cell, -1);
    cells.setState(cell, cellState.handed);
    return cell;
  }

  #reclaimCells(cells: Cells): void {
    const isFree = (cell: number) => cells.state(cell) === cellState.free;
    const freedCells = this.#retractedCells.filter(isFree);
    this.#retractedCells = this.#retractedCells.filter((cell) => !freedCells.includes(cell));
    this.#freeCells.push(...freedCells);
  }

  #sendInput(key: string, value: StoredValue): number {
    const queuedInput = this.#inputs.get(key);
    if (queuedInput?.value === value) return queuedInput.number;
    const inputIndex = this.#inputCount++;
    this.#inputs.set(key, { number: inputIndex, value });
    this.#writer.add({ type: "input", key, own: this.kind === "process", ...toFrames(value) });
    return inputIndex;
  }
}
