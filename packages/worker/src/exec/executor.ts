// One executor, a thread or a child process, and the runs it has: hands them over in batches, takes
// results out of cells and reports, takes runs back, and says what became of each when it ends. It
// must not know which runs come next, nor what replaces it: that is the slot's.

import { assert, keySplit, type WireKey, wireKey } from "@acme/protocol";
import type { Logger } from "@acme/runtime";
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
  formed,
  type JobSignal,
  noTemplate,
  payloadOf,
  type Report,
  type Result,
  readBatch,
  type Share,
  type TemplateNumber,
} from "./messages.js";
import type { Inspected, ThreadInspector } from "./profile/inspection.js";
import type { EndedTask } from "./profile/samples.js";

/** The events of the worker core that come from executors. */
export type ExecEvent = Extract<
  WorkerEvent,
  { type: "executed" | "claimed" | "seceded" | "executor-ready" | "executor-lost" }
>;

/** What all slots and executors of a worker share. */
export interface ExecContext {
  readonly limits: ExecLimits;
  readonly memoryLimitBytes: number | undefined;
  /** The share of one slot in the memory of the worker. */
  readonly slotBytes: number;
  readonly workerAddress: string;
  readonly logger: Logger | undefined;
  cluster(): ClusterContact;
  signal(): JobSignal | null;
  /** A cancelled task keeps its executor for this long. */
  cleansUp(ms: number): void;
  /** Resolves when no executor keeps a process any more. */
  endKeptProcesses(): Promise<unknown>;
  emit(event: ExecEvent): void;
  /** Ends a run: its event, and for `ok` the value that waits for the store. */
  end(execution: Execution, outcome: Outcome, value?: StoredValue): void;
  /** Ends a run by an error that is not user code's. */
  fail(execution: Execution, type: FailedOutcome["type"], error: Error): void;
  output(chunk: Uint8Array, slot: SlotNumber): void;
  stuck(slot: SlotNumber, executionId: ExecutionId | undefined, message: string): void;
}

/** What a slot is told about its executors. */
export interface ExecutorOwner {
  readonly number: SlotNumber;
  onReady(executor: Executor): void;
  /** A run ended: there may be room for the next. */
  onEnded(executor: Executor): void;
  onSeceded(executor: Executor, execution: Execution): void;
  /** It must be replaced. Nothing runs in it. */
  onSpoilt(executor: Executor): void;
  /** It is about to end, or has ended, and the fate of its runs is still to be told. */
  onDoomed(executor: Executor): void;
  /** All its runs have ended. */
  onGone(executor: Executor, exit: ExecutorExit): void;
}

export abstract class Executor {
  abstract readonly kind: "thread" | "process";
  /** Runs handed over, the one under way first. */
  readonly executions = new ExecutionMap<Execution>();
  /** The slot that has it; a spare process has none yet. */
  owner: ExecutorOwner | undefined;
  /** While samples are taken: the tasks to which those belong. */
  endedTasks: EndedTask[] | undefined;
  protected readonly context: ExecContext;
  readonly #writer: BatchWriter;
  readonly #cells: Cells | null;
  #hasStarted = false;
  #isKilled = false;
  readonly #learned = new Set<TemplateNumber>();
  readonly #freeCells: number[] = [];
  /** Cells of runs taken back that the executor did not come by yet. */
  #passedCells: number[] = [];
  /** Inputs in the batch being written, by their number there. */
  readonly #inputs = new Map<string, { readonly number: number; readonly value: StoredValue }>();
  #inputCount = 0;
  #killTimer: NodeJS.Timeout | undefined;
  #lookTimer: NodeJS.Timeout | undefined;
  /** What the processes that it keeps need to end; null: it keeps none. */
  #keptMs: number | null = null;
  /** It was closed, and waits for those. */
  readonly #awaitingProcesses: (() => void)[] = [];
  #isEndingProcesses = false;

  /** @param cells - states of its runs that both sides see; null: it takes one run at a time */
  constructor(context: ExecContext, share: Share, cells: Cells | null) {
    this.context = context;
    this.#writer = new BatchWriter(share, context.limits.sharedFrameBytes);
    this.#cells = cells;
    for (let cell = (cells?.count ?? 0) - 1; cell >= 0; cell--) this.#freeCells.push(cell);
  }

  protected abstract post(batch: Batch): void;
  /** Ends it at once, whatever it does; `exited` follows. */
  protected abstract terminate(): void;
  /** Lets it end by itself, with its own exit handlers; terminated if that takes long. */
  protected abstract finish(): void;
  /** Has it free memory that nobody uses, as soon as it gets to it. */
  abstract collectGarbage(): void;
  /** Its thread as V8's inspector sees it; undefined: not now. */
  abstract inspected(threads: ThreadInspector): Inspected | undefined;

  /** It has been able to run tasks. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  get isReady(): boolean {
    return this.#hasStarted && !this.#isKilled;
  }

  /** How long `close` may wait for processes that it keeps; null: it keeps none. */
  get keptMs(): number | null {
    return this.#keptMs;
  }

  /** True if it can take one more run. */
  get hasRoom(): boolean {
    if (this.#isKilled) return false;
    if (this.#cells === null) return this.executions.size === 0;
    if (this.#freeCells.length === 0) this.#reclaimCells(this.#cells);
    return this.#freeCells.length > 0;
  }

  /** Hands a run over, with the next `flush`. */
  give(execution: Execution): void {
    execution.cell = this.#cells === null ? -1 : this.#newCell(this.#cells);
    const { cell, template, frames } = execution;
    const { executionId, key, dependencies } = execution.instruction;
    if (template !== null && !this.#learned.has(template.number)) {
      this.#learned.add(template.number);
      this.#writer.add({ type: "learn", template: template.number, frames: template.frames });
    }
    const inputs = execution.inputs.map((value, at) => {
      return this.#giveInput(dependencies[at] as string, value);
    });
    const number = template?.number ?? noTemplate;
    const run = { type: "run", executionId, cell, key, template: number, inputs, frames } as const;
    this.#writer.add(execution.gpus === undefined ? run : { ...run, gpus: execution.gpus });
    this.executions.set(executionId, execution);
  }

  flush(): void {
    this.#inputs.clear();
    this.#inputCount = 0;
    if (!this.#writer.isEmpty) this.post(this.#writer.take());
    if (this.executions.size > 1) this.#lookLater();
  }

  forget(template: TemplateNumber): void {
    if (!this.#learned.delete(template) || this.#isKilled) return;
    this.#writer.add({ type: "forget", template });
  }

  /** Takes a run back; false: it has started. */
  retract(execution: Execution): boolean {
    if (!this.#cells?.swap(execution.cell, cellState.handed, cellState.retracted)) return false;
    this.#passedCells.push(execution.cell);
    this.executions.delete(execution.instruction.executionId);
    return true;
  }

  /** Takes back all that has not started. */
  retractAll(): Execution[] {
    return this.executions.values().filter((execution) => this.retract(execution));
  }

  /** Lets one take runs again whose task has seceded and ended. */
  rejoin(): void {
    // It has dropped what was taken back, and will not come by those cells.
    this.#freeCells.push(...this.#passedCells.splice(0));
    this.#writer.add({ type: "rejoin" });
  }

  /** Tells a started run to stop, and kills the executor if it does not soon. */
  cancel(execution: Execution): void {
    if (execution.cancelled) return;
    execution.cancelled = true;
    this.#cells?.swap(execution.cell, cellState.running, cellState.cancelled);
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
      this.owner?.onDoomed(this);
    }, cleanUpMs + this.context.limits.cancelGraceMs);
  }

  /** Ends the executor; what became of its runs is told when it is gone. */
  kill(): void {
    if (this.#isKilled) return;
    this.#isKilled = true;
    clearTimeout(this.#killTimer);
    clearTimeout(this.#lookTimer);
    this.terminate();
  }

  /** Ends an executor that has nothing to do, after the processes that it keeps. */
  close(): void {
    assert(this.executions.size === 0, "an executor with executions was closed");
    if (this.#isKilled) return;
    this.#isKilled = true;
    if (this.#keptMs === null) {
      this.finish();
      return;
    }
    const waitMs = this.#keptMs + this.context.limits.cancelGraceMs;
    this.#isEndingProcesses = true;
    this.context.cleansUp(waitMs);
    this.#writer.add({ type: "end-processes" });
    this.flush();
    this.#killTimer = setTimeout(() => this.#processesEnded(), waitMs);
  }

  /** Ends the processes that the executor keeps between tasks, but not the executor. */
  async endKeptProcesses(): Promise<void> {
    if (this.#keptMs === null) return;
    this.#writer.add({ type: "end-processes" });
    this.flush();
    await new Promise<void>((resolve) => this.#awaitingProcesses.push(resolve));
  }

  #processesEnded(): void {
    for (const resolve of this.#awaitingProcesses.splice(0)) resolve();
    if (!this.#isEndingProcesses) return;
    this.#isEndingProcesses = false;
    clearTimeout(this.#killTimer);
    this.finish();
  }

  protected received(batch: Batch): void {
    for (const report of readBatch<Report>(batch)) this.#onReport(report);
  }

  /** Keys of the tasks of maps that it runs, with the call that each is at. */
  *calls(): Generator<[WireKey, number]> {
    for (const { cell, instruction } of this.executions.values()) {
      const isRunning = this.#cells?.state(cell) === cellState.running;
      if (isRunning && this.#cells.call(cell) >= 0)
        yield [wireKey(instruction.key), this.#cells.call(cell)];
    }
  }

  /** Something may have ended in the cells. */
  protected lookAtCells(): void {
    const cells = this.#cells;
    if (cells === null) return;
    cells.answer();
    // While the executor rings in time, a look between its rings would be one more message.
    this.#lookTimer?.refresh();
    let ended = false;
    for (
      let execution = this.executions.first;
      execution !== undefined;
      execution = this.executions.first
    ) {
      if (cells.state(execution.cell) !== cellState.endedHere) break;
      const result = cells.take(execution.cell);
      this.#release(execution);
      this.#endOk(execution, result);
      ended = true;
    }
    if (ended) this.owner?.onEnded(this);
  }

  /** Nothing is reported any more. */
  protected exited(exit: ExecutorExit): void {
    this.owner?.onDoomed(this);
    this.#isKilled = true;
    clearTimeout(this.#killTimer);
    clearTimeout(this.#lookTimer);
    const executions = this.executions.values();
    for (const { instruction } of executions) this.executions.delete(instruction.executionId);
    for (const execution of executions) this.#endLost(execution, exit);
    this.owner?.onGone(this, exit);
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
        this.#writer.add({ type: "cluster", contact: this.context.cluster() });
        this.flush();
        return;
      case "asks-signal":
        // A signal that came before the question is handled within this turn of the event loop.
        setImmediate(() => {
          this.#writer.add({ type: "signal", signal: this.context.signal() });
          this.flush();
        });
        return;
      case "asks-end-processes":
        void this.context.endKeptProcesses().then(() => {
          this.#writer.add({ type: "processes-ended" });
          this.flush();
        });
        return;
      case "keeps-processes":
        this.#keptMs = report.ms;
        if (report.ms === null) this.#processesEnded();
        return;
      case "stray":
        this.context.logger?.error(
          { slot: this.owner?.number, error: report.text },
          "Code of a task failed after the task had ended; its executor is replaced",
        );
        return;
      case "spoilt":
        this.owner?.onSpoilt(this);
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
      // Its successor gets the run. This one, which is told to be spoilt next, gets no other.
      this.context.logger?.info(
        { slot: execution.instruction.slot, key: execution.instruction.key },
        "Modules were edited: replacing the executor that loaded them",
      );
      this.context.end(execution, { type: "returned" });
      return;
    }
    if (report.type === "ok") this.#endOk(execution, report);
    else if ("frames" in report) {
      this.#noteEnd(execution, report.stopMs);
      this.context.end(execution, errorOutcome(report));
    } else this.context.end(execution, { type: report.type as "rescheduled" | "aborted" });
    this.owner?.onEnded(this);
  }

  #noteEnd({ instruction }: Execution, stopMs: number): void {
    const tasks = this.endedTasks;
    if (tasks === undefined) return;
    const functionName = keySplit(instruction.key);
    const last = tasks.at(-1);
    if (last?.functionName === functionName) last.stopMs = stopMs;
    else if (tasks.length < this.context.limits.sampledTasks) tasks.push({ functionName, stopMs });
  }

  #endOk(execution: Execution, result: Result): void {
    this.#noteEnd(execution, result.stopMs);
    const value = payloadOf(result);
    this.context.end(execution, okOutcome(result, value, this.context.limits.inlineBytes), value);
  }

  // The executor is gone: the state of the cell tells how far each of its runs had come.
  #endLost(execution: Execution, exit: ExecutorExit): void {
    const unseen = this.#hasStarted ? cellState.running : cellState.free;
    const state = this.#cells?.state(execution.cell) ?? unseen;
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

  // The executor says nothing between tasks that it expects to be quick. One that is not must not
  // keep back those that ended before it.
  #lookLater(): void {
    if (this.#cells === null || this.#isKilled) return;
    this.#lookTimer ??= setTimeout(() => {
      this.#lookTimer = undefined;
      this.lookAtCells();
      if (this.executions.size > 1) this.#lookLater();
    }, this.context.limits.lookMs);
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
    cells.setCall(cell, -1);
    cells.setState(cell, cellState.handed);
    return cell;
  }

  #reclaimCells(cells: Cells): void {
    const isFree = (cell: number) => cells.state(cell) === cellState.free;
    const free = this.#passedCells.filter(isFree);
    this.#passedCells = this.#passedCells.filter((cell) => !free.includes(cell));
    this.#freeCells.push(...free);
  }

  #giveInput(key: string, value: StoredValue): number {
    const known = this.#inputs.get(key);
    if (known?.value === value) return known.number;
    const number = this.#inputCount++;
    this.#inputs.set(key, { number, value });
    this.#writer.add({ type: "input", key, own: this.kind === "process", ...formed(value) });
    return number;
  }
}
