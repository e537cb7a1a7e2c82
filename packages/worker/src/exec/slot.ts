// A worker has `nthreads` slots. Each runs its tasks one at a time, in order, in an executor: its thread or
// a child process. The slot replaces an executor that dies, is killed, or is taken over by a seceding task.
//
// A task "secedes" when it gives up its slot but keeps running. `Slot` is followed by `SpareProcess`, which
// supplies the child processes.
import type { SlotNumber } from "../core/events.js";
import type { Execution, ExecutorExit } from "./execution.js";
import type { ExecContext, Executor, ExecutorOwner } from "./executor.js";
import { InProcessExecutor } from "./in-process-executor.js";
import type { TemplateNumber } from "./messages.js";
import { ProcessExecutor } from "./process-executor.js";
import type { SlotEnvironment } from "./start.js";
import { ThreadExecutor } from "./thread-executor.js";

/**
 * Starts its thread at once, and a child process on demand. `Executors` drives it with `add`, `flush`,
 * `retract`, `cancel` and finally `close`. The `on...` methods are called by the slot's executors.
 */
export class Slot implements ExecutorOwner {
  readonly number: SlotNumber;
  readonly #context: ExecContext;
  readonly #spares: SpareProcess;
  readonly #environment: SlotEnvironment;
  readonly #queue: Execution[] = [];
  /** All live executors, including those that are exiting or running a seceded task. */
  readonly #executors = new Set<Executor>();
  /** Spare threads whose seceded task has finished, newest last, each with its idle timer. */
  readonly #idleThreads = new Map<Executor, NodeJS.Timeout>();
  #thread: Executor | undefined;
  #child: Executor | undefined;
  /** Whether `#child` runs tasks that are suspected of having crashed an executor. */
  #childIsForSuspects = false;
  /** Whether the core has been told that the slot is ready. */
  #isReportedReady = false;
  #failedStarts = 0;
  #startTimer: NodeJS.Timeout | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #isClosing = false;
  #onChange: (() => void) | undefined;

  constructor(
    number: SlotNumber,
    context: ExecContext,
    spares: SpareProcess,
    environment: SlotEnvironment,
  ) {
    this.number = number;
    this.#context = context;
    this.#spares = spares;
    this.#environment = environment;
    this.#startThread();
  }

  get executors(): readonly Executor[] {
    return [...this.#executors];
  }

  /** Queues an execution, which `flush` passes to an executor. */
  add(execution: Execution): void {
    const mustReturn =
      this.#isClosing || (!this.#isReportedReady && execution.instruction.executor === "thread");
    if (mustReturn) this.#context.end(execution, { type: "returned" });
    else this.#queue.push(execution);
  }

  /** Returns an execution to the core, unless it has started. */
  retract(execution: Execution): void {
    if (this.#retract(execution)) this.#context.end(execution, { type: "returned" });
    else this.#context.emit({ type: "claimed", executionId: execution.instruction.executionId });
  }

  cancel(execution: Execution): void {
    if (this.#retract(execution)) this.#context.end(execution, { type: "aborted" });
    else this.#findExecutor(execution)?.cancel(execution);
  }

  forget(template: TemplateNumber): void {
    for (const executor of this.#executors) executor.forget(template);
  }

  /** Passes as many queued executions to executors as they accept. */
  flush(): void {
    for (let execution = this.#queue[0]; execution !== undefined; execution = this.#queue[0]) {
      const executor = this.#chooseExecutor(execution);
      if (executor === undefined) break;
      this.#queue.shift();
      executor.enqueue(execution);
    }
    this.#thread?.flush();
    this.#child?.flush();
  }

  collectGarbage(): void {
    for (const thread of this.#idleThreads.keys()) this.#closeThread(thread);
    for (const executor of this.#executors) executor.collectGarbage();
  }

  /** Returns unstarted executions, cancels running ones, and stops all executors. */
  async close(): Promise<void> {
    this.#isClosing = true;
    clearTimeout(this.#startTimer);
    clearTimeout(this.#idleTimer);
    this.#returnWaiting();
    for (const executor of this.#executors) {
      for (const execution of executor.executions.values()) executor.cancel(execution);
    }
    // This wait is bounded, because `cancel` kills an executor whose task does not stop in time.
    await this.#waitUntil(() =>
      this.executors.every((one) => one.executions.size === 0 || !one.isReady),
    );
    const processExitMs = Math.max(0, ...this.executors.map((one) => one.processExitMs ?? 0));
    for (const executor of this.#executors) {
      if (executor.processExitMs !== null && executor.isReady) executor.close();
      else executor.kill();
    }
    await this.#waitUntil(
      () => this.#executors.size === 0,
      processExitMs + this.#context.limits.stuckMs,
    );
  }

  onReady(executor: Executor): void {
    if (executor !== this.#thread) return;
    this.#failedStarts = 0;
    this.#markReady();
  }

  onEnded(executor: Executor): void {
    if (executor.executions.size === 0) this.#onIdle(executor);
    if (this.#queue.length > 0) this.flush();
    this.#onChange?.();
  }

  onSeceded(executor: Executor, { instruction }: Execution): void {
    if (executor !== this.#thread && executor !== this.#child) return;
    this.#isReportedReady = false;
    this.#returnWaiting();
    this.#context.emit({ type: "seceded", executionId: instruction.executionId });
    if (executor === this.#thread) this.#replaceSecededThread();
    else {
      this.#child = undefined;
      if (this.#thread?.isReady) this.#markReady();
    }
  }

  onUnusable(executor: Executor): void {
    if (executor === this.#thread) {
      this.#markLost();
      this.#startThread();
    } else if (executor === this.#child) this.#child = undefined;
    this.#removeIdle(executor);
    executor.kill();
    this.flush();
  }

  onExiting(executor: Executor): void {
    if (executor === this.#thread) this.#markLost();
    this.#onChange?.();
  }

  onExited(executor: Executor, exit: ExecutorExit): void {
    this.#executors.delete(executor);
    this.#removeIdle(executor);
    if (executor === this.#thread) {
      this.#thread = undefined;
      this.#restartThread(executor, exit);
    } else if (executor === this.#child) {
      this.#child = undefined;
      this.flush();
    }
    this.#onChange?.();
  }

  #chooseExecutor(execution: Execution): Executor | undefined {
    const thread = this.#thread;
    if (execution.instruction.executor === "thread") {
      if (this.#child !== undefined && this.#child.executions.size > 0) return undefined;
      return thread?.isReady && thread.hasCapacity ? thread : undefined;
    }
    if (thread !== undefined && thread.executions.size > 0) return undefined;
    const child = this.#childFor(execution);
    return child.hasCapacity ? child : undefined;
  }

  #childFor(execution: Execution): Executor {
    clearTimeout(this.#idleTimer);
    const currentChild = this.#child;
    if (currentChild !== undefined) {
      // Tasks suspected of a crash may reuse one child process, but never share it with ordinary tasks.
      if (
        execution.instruction.isolate === this.#childIsForSuspects ||
        currentChild.executions.size > 0
      )
        return currentChild;
      currentChild.close();
    }
    this.#childIsForSuspects = execution.instruction.isolate;
    this.#child = this.#adopt(this.#spares.acquire(this.#environment));
    return this.#child;
  }

  #adopt(executor: Executor): Executor {
    executor.owner = this;
    this.#executors.add(executor);
    return executor;
  }

  #findExecutor(execution: Execution): Executor | undefined {
    for (const executor of this.#executors)
      if (executor.executions.has(execution.instruction.executionId)) return executor;
    return undefined;
  }

  /** Removes an execution from the queue or its executor. Returns false if it has started. */
  #retract(execution: Execution): boolean {
    const at = this.#queue.indexOf(execution);
    if (at < 0) return this.#findExecutor(execution)?.retract(execution) === true;
    this.#queue.splice(at, 1);
    return true;
  }

  #onIdle(executor: Executor): void {
    if (executor === this.#thread) return;
    if (executor.kind === "thread" && executor.isReady) {
      const timer = setTimeout(
        () => this.#closeThread(executor),
        this.#context.limits.restingThreadMs,
      );
      this.#idleThreads.set(executor, timer.unref());
      return;
    }
    if (executor !== this.#child) {
      executor.close();
      return;
    }
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => {
      if (this.#child !== executor) return;
      this.#child = undefined;
      executor.close();
    }, this.#context.limits.idleChildMs).unref();
  }

  /**
   * Replaces a seceded thread, with a spare if possible. Starting a thread takes as long as a hundred small
   * tasks, and reloads all modules.
   */
  #replaceSecededThread(): void {
    const spareThread = [...this.#idleThreads.keys()].at(-1);
    if (spareThread === undefined) {
      this.#startThread();
      return;
    }
    this.#removeIdle(spareThread);
    spareThread.rejoin();
    this.#thread = spareThread;
    this.#markReady();
  }

  #closeThread(thread: Executor): void {
    this.#removeIdle(thread);
    thread.close();
  }

  #removeIdle(executor: Executor): void {
    clearTimeout(this.#idleThreads.get(executor));
    this.#idleThreads.delete(executor);
  }

  #markReady(): void {
    if (this.#isReportedReady || this.#isClosing) return;
    this.#isReportedReady = true;
    this.#context.emit({ type: "executor-ready", slot: this.number });
  }

  #markLost(): void {
    if (!this.#isReportedReady) return;
    this.#isReportedReady = false;
    if (!this.#isClosing) this.#context.emit({ type: "executor-lost", slot: this.number });
    this.#returnWaiting();
  }

  #returnWaiting(): void {
    const retracted = [...this.#executors].flatMap((executor) => executor.retractAll());
    for (const execution of [...retracted, ...this.#queue.splice(0)]) {
      this.#context.end(execution, { type: "returned" });
    }
  }

  #startThread(): void {
    if (this.#isClosing) return;
    const shared = this.#context.sharedThread?.takeContext(this.number);
    if (shared !== undefined) Object.assign(shared.env, this.#environment);
    this.#thread = this.#adopt(
      shared === undefined
        ? new ThreadExecutor(this.#context, `executor-${this.number}`, this.#environment)
        : new InProcessExecutor(this.#context, shared),
    );
  }

  #restartThread(exited: Executor, { executorName, description }: ExecutorExit): void {
    if (this.#isClosing) return;
    const fields = { slot: this.number, who: executorName, what: description };
    if (exited.hasStarted) {
      this.#context.logger?.warn(fields, "An executor exited and is being replaced");
      this.#startThread();
      return;
    }
    const { startRetryMs, startRetryMaxMs } = this.#context.limits;
    const pauseMs = Math.min(startRetryMs * 2 ** this.#failedStarts, startRetryMaxMs);
    this.#failedStarts += 1;
    this.#context.logger?.error({ ...fields, pauseMs }, "An executor could not start");
    this.#startTimer = setTimeout(() => this.#startThread(), pauseMs);
  }

  async #waitUntil(isDone: () => boolean, timeoutMs?: number): Promise<void> {
    if (isDone()) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      if (timeoutMs !== undefined) timer = setTimeout(resolve, timeoutMs);
      this.#onChange = () => {
        if (isDone()) resolve();
      };
    });
    clearTimeout(timer);
    this.#onChange = undefined;
  }
}

/**
 * Provides child processes to the slots. After the first request it keeps a spare ready, so that an
 * isolated task need not wait for a process to start.
 */
export class SpareProcess {
  readonly #context: ExecContext;
  #spare: ProcessExecutor | undefined;
  #isClosed = false;

  constructor(context: ExecContext) {
    this.#context = context;
  }

  /** Returns an unused process. */
  acquire(environment: SlotEnvironment): ProcessExecutor {
    // The spare cannot be used, because its environment is already fixed.
    if (environment !== undefined) return new ProcessExecutor(this.#context, environment);
    const spare = this.#spare;
    this.#spare = undefined;
    setImmediate(() => {
      if (!this.#isClosed) this.#spare ??= new ProcessExecutor(this.#context, undefined);
    });
    if (spare !== undefined && !spare.hasExited) return spare;
    return new ProcessExecutor(this.#context, undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#spare?.kill();
    this.#spare = undefined;
  }
}
