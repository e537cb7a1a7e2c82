// An executor in the worker's own thread, for tasks that only supervise other processes. Its tasks are told apart
// from those of other slots by their async context. It cannot be killed: ending it tells its tasks to stop their
// processes, and ignores whatever they report afterwards.
import { AsyncResource } from "node:async_hooks";
import { type WireKey, wireKey } from "@acme/protocol";
import type { SlotContext } from "@acme/runtime/task";
import { type ExecContext, Executor } from "./executor.js";
import { TaskRunner } from "./inside/task-runner.js";
import { type Batch, BatchWriter, passFrame, type Report } from "./messages.js";

export class InProcessExecutor extends Executor {
  readonly kind = "thread";
  readonly #slot: SlotContext;
  readonly #runner: TaskRunner;
  readonly #writer: BatchWriter;
  /** Reports are handled in this context, or the slot's would spread to the worker, the map and the user's code. */
  readonly #outside = new AsyncResource("acme-worker");
  /** The index of the map call that the running task has begun last, or -1. */
  #callIndex = -1;

  constructor(context: ExecContext, slot: SlotContext) {
    super(context, passFrame, null);
    const { limits, slotBytes, workerAddress } = context;
    this.#writer = new BatchWriter(passFrame, limits.sharedFrameBytes);
    this.#slot = slot;
    this.#runner = new TaskRunner({
      slot: this.#slot,
      slotBytes,
      workerAddress,
      limits,
      // It receives one execution at a time, so none is ever retracted.
      claim: () => {
        this.#callIndex = -1;
        return true;
      },
      isCancelled: () => false,
      beginCall: (_cell, index) => {
        this.#callIndex = index;
      },
      ended: (report) => this.#sendReports(report),
      notify() {},
      sendReports: (...reports) => this.#sendReports(...reports),
      sendEnd: (_cell, ...reports) => this.#sendReports(...reports),
    });
    this.#slot.getTask = () => this.#runner.runningTask;
    this.#sendReports({ type: "ready" });
  }

  /** Does nothing: it has no shared buffers, so the thread's own collector suffices. */
  collectGarbage(): void {}

  /** There is none, because a profile of this thread would show the map instead of its calls. */
  inspector(): undefined {
    return undefined;
  }

  override *calls(): Generator<[WireKey, number]> {
    const running = this.executions.first;
    if (running !== undefined && this.#callIndex >= 0)
      yield [wireKey(running.instruction.key), this.#callIndex];
  }

  protected post(batch: Batch): void {
    this.#deliver(() => this.#slot.run(() => this.#runner.receive(batch)));
  }

  protected terminate(): void {
    if (this.#slot.ended.aborted) return;
    this.#slot.end();
    setImmediate(() =>
      this.onExit({
        executorName: "the executor",
        description: "was ended",
        advice: "see the log of the worker",
        death: "ended",
      }),
    );
  }

  protected finish(): void {
    this.terminate();
  }

  #sendReports(...reports: Report[]): void {
    for (const report of reports) this.#writer.add(report);
    const batch = this.#writer.take();
    this.#deliver(() => this.#outside.runInAsyncScope(() => this.onBatch(batch)));
  }

  /** Delivers later, so that the receiver's code never runs inside the sender's call. */
  #deliver(receive: () => void): void {
    queueMicrotask(() => {
      if (!this.#slot.ended.aborted) receive();
    });
  }
}
