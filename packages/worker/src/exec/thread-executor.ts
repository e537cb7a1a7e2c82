// Runs tasks in a worker thread. It starts the thread with its heap limit and its shared memory for results
// ("cells", see cells.ts), relays batches of messages, and explains why the thread exited. Unlike a thread
// in Dask's pool, this thread can be killed.
import type { Worker } from "node:worker_threads";
import { Cells, collectMessage, type ThreadData, wakeMessage } from "./cells.js";
import { codeExit, type ExecutorExit, errorExit, outOfHeapExit } from "./execution.js";
import { type ExecContext, Executor } from "./executor.js";
import { type Batch, isBatch, shareFrame } from "./messages.js";
import type { InspectorConnection, ThreadInspector } from "./profile/inspection.js";
import { entryFiles, type SlotEnvironment, startThread } from "./start.js";

export class ThreadExecutor extends Executor {
  readonly kind = "thread";
  readonly #worker: Worker;
  /** Whether a garbage collection request is pending. */
  #isCollecting = false;
  #error: unknown;
  #stuckTimer: NodeJS.Timeout | undefined;

  constructor(context: ExecContext, name: string, environment: SlotEnvironment) {
    const { limits, memoryLimitBytes, slotBytes, workerAddress } = context;
    const cells = Cells.create(limits.cells, limits.cellBytes);
    super(context, shareFrame, cells);
    const data: ThreadData = {
      cells: cells.memory,
      limits,
      slotBytes,
      workerAddress,
      memoryLimitBytes,
    };
    this.#worker = startThread(entryFiles.thread, memoryLimitBytes, {
      ...(environment === undefined ? {} : { env: { ...process.env, ...environment } }),
      name,
      workerData: data,
      stdout: true,
      stderr: true,
    });
    this.#listen();
  }

  collectGarbage(): void {
    if (this.#isCollecting || !this.hasStarted) return;
    this.#isCollecting = true;
    this.#worker.postMessage(collectMessage);
  }

  inspector(threads: ThreadInspector): InspectorConnection | undefined {
    return threads.thread(this.#worker.threadId);
  }

  protected post(batch: Batch): void {
    this.#worker.postMessage(batch);
  }

  protected terminate(): void {
    const { stuckMs } = this.context.limits;
    this.#stuckTimer = setTimeout(() => {
      const execution = this.executions.first;
      const message = `a thread did not end within ${stuckMs} ms of being terminated`;
      if (this.owner !== undefined)
        this.context.reportStuck(this.owner.number, execution?.instruction.executionId, message);
    }, stuckMs);
    void this.#worker.terminate();
  }

  protected finish(): void {
    this.terminate();
  }

  #listen(): void {
    const worker = this.#worker;
    worker.on("message", (message: unknown) => this.#onMessage(message));
    worker.on("error", (error) => {
      this.#error = error;
    });
    worker.on("exit", (code) => {
      clearTimeout(this.#stuckTimer);
      this.pollCells();
      this.onExit(this.#describeExit(code));
    });
    worker.stdout.on("data", (chunk: Uint8Array) => this.output(chunk));
    worker.stderr.on("data", (chunk: Uint8Array) => this.output(chunk));
  }

  #onMessage(message: unknown): void {
    if (message === collectMessage) this.#isCollecting = false;
    if (message !== wakeMessage && !isBatch(message)) return;
    this.pollCells();
    if (message === wakeMessage) return;
    this.onBatch(message as Batch);
    // Check again: cells are read in order, so earlier results may have been blocked behind these reports.
    this.pollCells();
  }

  #describeExit(code: number): ExecutorExit {
    const executorName = "the thread";
    const { memoryLimitBytes: limit } = this.context;
    const { code: errorCode } = (this.#error ?? {}) as { code?: unknown };
    if (errorCode === "ERR_WORKER_OUT_OF_MEMORY") {
      const limitText = limit === undefined ? "" : ` of ${Math.floor(limit / 2 ** 20)} MiB`;
      return { executorName, ...outOfHeapExit(limitText, limit) };
    }
    if (this.#error !== undefined) return { executorName, ...errorExit(this.#error as Error) };
    return { executorName, ...codeExit(code) };
  }
}
