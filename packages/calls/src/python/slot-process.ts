// `SlotProcess` manages one Python process of an executor thread. The process may start early as a spare
// (`prepare`, `adopt`), runs the calls of a map (`use`, `call`), and may be kept for the next map (`reassign`).
// Start at `use`. Like a program, it is stopped together with its descendants. `process-pool.ts` chooses the
// process for a call.
import { existsSync } from "node:fs";
import { CallProcess, type HeldArrays } from "@acme/python";
import { onAbort, standardError } from "@acme/runtime";
import { runningTask, sharedThreadSlot, slotEnv } from "@acme/runtime/task";
import { callVariablesText } from "../call-variables.js";
import { programLimits } from "../command/command-errors.js";
import { GroupGuard, ProcessGroup } from "../command/process-group.js";
import { pythonProcessLimits } from "../limits.js";
import { ObservedStart } from "../observe/observed-start.js";
import type { ProgramContext, RunningBatch } from "../task-context.js";
import { KeptProcess, usesGpu } from "./kept-process.js";
import { reachHub } from "./line-hubs.js";
import { ProcessCalls } from "./process-calls.js";
import { anyCode, lineOf, type PythonSpec, packagesOf } from "./python-spec.js";

export type ProcessCallback<T> = (process: SlotProcess, context: ProgramContext) => Promise<T>;

/** What the processes of one thread share. The keys are each a `PythonSpec.id`. */
export interface ThreadProcesses {
  /** The idle processes, the longest idle first. */
  readonly idle: Map<string, SlotProcess>;
  /** Promises for the exit of processes that are being replaced. */
  readonly exits: Map<string, Promise<void>>;
  /** The map of the latest call. */
  activeId?: string;
  /** Why the last process that was to serve maps with this `PythonSpec.reuse` has ended instead. */
  refusal?: { readonly reuse: string | undefined; readonly reason: string } | undefined;
}

export class SlotProcess {
  readonly #thread: ThreadProcesses;
  readonly #variables = callVariablesText();
  #startMs: number;
  readonly #python: CallProcess;
  readonly #observation: ObservedStart;
  readonly #guard = GroupGuard.acquire();
  readonly #group: ProcessGroup | undefined;
  readonly #calls: ProcessCalls;
  readonly #graceMs: number;
  /** The context of the current or latest call, whose log receives the process's output. */
  #context: ProgramContext;
  /** Tells the executor that it need not wait for this process any more. */
  #releaseExecutor: (() => void) | undefined;
  /** Set while this process is a spare. Resolves to whether its imports succeeded. */
  #preparing: Promise<boolean> | undefined;
  #isImporting = false;
  #isReused = false;
  #isLoaded = false;
  /** Set while the process belongs to a pool of the user's: `over` once that has no further calls. */
  #membership: "active" | "over" | undefined;
  #ended: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    spec: PythonSpec,
    context: ProgramContext,
    { thread, startMs }: { thread: ThreadProcesses; startMs: number },
  ) {
    this.#thread = thread;
    this.#startMs = startMs;
    this.#context = context;
    this.#graceMs = context.gracePeriodMs ?? programLimits.gracePeriodMs;
    const isInUserProcess = (runningTask() ?? sharedThreadSlot()) === undefined;
    const folder = existsSync(spec.cwd) ? spec.cwd : process.cwd();
    const env = {
      ...slotEnv(),
      PYTHONUNBUFFERED: "1",
      ACME_GUARD: this.#guard.begin(this.#graceMs),
    };
    this.#observation = new ObservedStart(
      { program: spec.executable, folder, env },
      spec.observes === true,
    );
    this.#python = new CallProcess({
      executable: spec.executable,
      cwd: folder,
      env: { ...env, ...this.#observation.variables },
      records: this.#observation.variables.ACME_FILE_RECORDS,
      onOutput: (bytes) =>
        isInUserProcess ? standardError.write(bytes.toString()) : this.#context.write?.(bytes),
    });
    const { pid } = this.#python;
    this.#calls = new ProcessCalls(spec, this.#python, this.#observation);
    this.#group = pid === undefined ? undefined : new ProcessGroup(pid, this.#guard, this.#graceMs);
    this.#holdExecutor();
  }

  /** Makes the executor wait for this process before it ends. Does nothing outside a task. */
  #holdExecutor(): void {
    // Allow two grace periods: one for the process, and one for any children that outlive it.
    this.#releaseExecutor = runningTask()?.beforeExecutorEnds?.(
      (mayStay) => (mayStay ? this.#endMap() : this.close(false)),
      2 * this.#graceMs,
    );
  }

  get #spec(): PythonSpec {
    return this.#calls.spec;
  }

  /** Makes this process a spare, which imports the installed packages ahead of its map. */
  prepare(): void {
    const { served } = this.#spec;
    const slot = sharedThreadSlot();
    this.#releaseExecutor = slot && onAbort(slot.ended, () => void this.close());
    // Only a pickled function names its packages.
    if (!("pickled" in served)) {
      this.#preparing = Promise.resolve(true);
      return;
    }
    this.#isImporting = true;
    const imported = this.#python.prepare(served, packagesOf(this.#spec)).finally(() => {
      this.#isImporting = false;
    });
    this.#preparing = imported.then(
      () => true,
      () => false,
    );
  }

  /** Whether this is a spare that still needs CPU time. */
  get isImporting(): boolean {
    return this.#isImporting;
  }

  isSpareFor({ reuse }: PythonSpec): boolean {
    return this.#ended === undefined && reuse === this.#spec.reuse;
  }

  /** Assigns this spare to a map. If it does not match the map's settings, kills it and returns false. */
  async adopt(spec: PythonSpec, context: ProgramContext, startMs: number): Promise<boolean> {
    const { signal } = context;
    const isCompatible =
      this.#wasStartedFor(spec, context) &&
      packagesOf(this.#spec).every((name) => packagesOf(spec).includes(name));
    const stopListening = onAbort(signal, () => this.#python.kill());
    const isReady = isCompatible && this.#ended === undefined && (await this.#preparing);
    const canServe = isReady && (await this.#suits(spec));
    stopListening?.();
    if (!canServe || signal.aborted) {
      void this.close();
      return false;
    }
    this.#preparing = undefined;
    this.#releaseExecutor?.();
    this.#holdExecutor();
    this.#calls.spec = spec;
    this.#startMs = startMs;
    return true;
  }

  async #suits({ served }: PythonSpec): Promise<boolean> {
    if (!("pickled" in this.#spec.served)) return !this.#python.hasEnded;
    return "pickled" in served && (await this.#python.suits(served).catch(() => false));
  }

  /** Whether a new process for this map would be started in the same way. */
  #wasStartedFor(spec: PythonSpec, context: ProgramContext): boolean {
    return (
      spec.executable === this.#spec.executable &&
      spec.cwd === this.#spec.cwd &&
      spec.observes === this.#spec.observes &&
      (context.gracePeriodMs ?? programLimits.gracePeriodMs) === this.#graceMs &&
      callVariablesText() === this.#variables
    );
  }

  get isIdle(): boolean {
    return this.#thread.idle.get(this.#spec.id) === this && !this.#python.hasMoreAnswers;
  }

  /** False as long as its map may still send calls. */
  get hasEndedMap(): boolean {
    return this.#calls.kept?.isUnloaded === true;
  }

  /** Whether it keeps its state for a pool, however long that is idle. */
  get isInPool(): boolean {
    return this.#membership !== undefined;
  }

  get awaitsNextMap(): boolean {
    return this.hasEndedMap || this.#spec.reuse === anyCode;
  }

  isOutdatedIn(round: number): boolean {
    return this.isIdle && this.#calls.kept?.isOutdatedIn(round) === true;
  }

  get keptBytes(): number {
    return this.#python.usage?.keptBytes ?? 0;
  }

  usesGpu(): boolean {
    return usesGpu(this.#python);
  }

  mayServe({ reuse }: PythonSpec): boolean {
    return this.#isKept && (reuse === anyCode || reuse === this.#spec.reuse);
  }

  get #isKept(): boolean {
    return this.#calls.kept !== undefined && this.#spec.reuse !== undefined;
  }

  /** Assigns this kept process to another map. If that is not safe, lets it exit and returns false. */
  async reassign(spec: PythonSpec, context: ProgramContext, startMs: number): Promise<boolean> {
    this.#leavePool();
    const stopListening = onAbort(context.signal, () => void this.#group?.stop());
    const reason = await this.#resetFor(spec, context);
    if (reason !== undefined) this.#thread.refusal = { reuse: spec.reuse, reason };
    const canServe = reason === undefined && !context.signal.aborted;
    // Wait until it has released its memory, GPU and open files.
    if (!canServe) await this.close();
    stopListening?.();
    if (!canServe) return false;
    this.#isReused = true;
    this.#calls.spec = spec;
    this.#startMs = startMs;
    this.#isLoaded = false;
    return true;
  }

  /** Returns why the process cannot serve this map, if it cannot. */
  async #resetFor(spec: PythonSpec, context: ProgramContext): Promise<string | undefined> {
    if (!this.#wasStartedFor(spec, context)) return "this map starts Python differently";
    if (this.#calls.count >= (spec.callsPerProcess ?? Infinity)) return "it has made enough calls";
    return await this.#calls.kept?.reset(spec, context.files !== undefined);
  }

  /** Unloads the map of an idle process, which then waits for the next map or else exits. */
  async #endMap(): Promise<void> {
    if (!this.isIdle || (this.#spec.reuse === anyCode && !this.isInPool)) return this.#ended;
    if (this.#calls.kept === undefined || !this.#isKept) return this.close();
    if (!this.hasEndedMap) this.#closeAfter(pythonProcessLimits.keptMs);
    const reason = await this.#calls.kept.unload();
    if (reason === undefined) return;
    this.#thread.refusal = { reuse: this.#spec.reuse, reason };
    await this.close();
  }

  /**
   * Takes this process out of the idle pool, for the next call.
   *
   * @returns false if that call has other CPUs or GPUs, or the process has died or unloaded the map meanwhile
   */
  acquire(): boolean {
    if (this.hasEndedMap) return false;
    this.#leavePool();
    if (this.#python.hasMoreAnswers) return true;
    const isSuitable = this.#variables === callVariablesText();
    if (this.#python.hasEnded) void this.#terminate();
    else if (!isSuitable) this.#retire();
    return isSuitable && !this.#python.hasEnded;
  }

  /** Loads the function if necessary, runs the callback, and then returns the process to the pool or ends it. */
  async use<T>(context: ProgramContext, use: ProcessCallback<T>): Promise<T> {
    const { signal } = context;
    const task = runningTask();
    this.#context = context;
    this.#observation.linkLogs(context.files?.overwriteLogs);
    const unsubscribers = [
      onAbort(signal, () => void this.#group?.stop()),
      task && onAbort(task.signal, () => task.cleansUp?.(this.#graceMs)),
    ];
    let heldArrays: HeldArrays | undefined;
    try {
      if (!this.#isLoaded) await this.#load(context);
      this.#calls.meter.start();
      const value = await use(this, context);
      heldArrays = this.#python.held;
      return value;
    } finally {
      this.#calls.reportUsage(context);
      const finish = () => {
        for (const stopListening of unsubscribers) stopListening?.();
        return this.#afterUse(signal);
      };
      // The process still has to write the held arrays, so it must neither exit nor run another call yet.
      if (heldArrays !== undefined && !signal.aborted)
        context.holdArrays?.(heldArrays, () => void finish());
      else await finish();
      signal.throwIfAborted();
    }
  }

  async #load(context: ProgramContext): Promise<void> {
    const { served, cwd, reuse } = this.#spec;
    // A pool's process may cache a file that the program then changes, also if it is not kept afterwards.
    if (reuse !== undefined || lineOf(this.#spec)?.isPool)
      this.#calls.kept ??= new KeptProcess(this.#python, cwd, this.#graceMs, () =>
        this.#calls.collectFiles(false),
      );
    this.#calls.kept?.beginMap(this.#spec);
    const [slotNumber] = await Promise.all([runningTask()?.slotNumber?.(), this.#openLine()]);
    try {
      await this.#python.load(
        { ...served, slotNumber },
        reuse === undefined || reuse === anyCode ? reuse : "same code",
      );
    } catch (error) {
      // An initializer or a module may work only once in a process.
      if (this.#isReused && !context.signal.aborted)
        Object.assign(context, { needsNewProcess: true, cannotRepeat: !this.#python.hasEnded });
      throw error;
    } finally {
      this.#calls.reportFiles(context, true);
    }
    this.#isLoaded = true;
    context.setUpMs = (context.setUpMs ?? 0) + performance.now() - this.#startMs;
    this.#calls.meter.stop(this.#python.usage);
  }

  async #openLine(): Promise<void> {
    const line = lineOf(this.#spec);
    this.#membership = line?.isPool ? "active" : undefined;
    if (line?.hub === undefined) return;
    // The program must learn of a death between two calls.
    void this.#python.ended.then(() => void (this.isIdle && this.close()));
    await this.#python.openLine({
      hub: await reachHub(line.hub),
      hasOutput: line.output,
      isOutdatedIn: (round) => this.#calls.kept?.isOutdatedIn(round) === true,
      onClose: () => {
        if (!line.isPool) return void this.#python.endLine();
        this.#membership = "over";
        void this.#endMap();
      },
      onLost: () => {
        void this.#python.endLine();
        if (!line.isPool) return;
        this.#membership = "over";
        if (this.isIdle || this.#ended) return void this.close(false);
        // Without its output and messages, the call is of no use. Others still store their results.
        if (!line.output) return;
        this.#context.write?.("acme: the connection to the program was lost\n");
        void this.#group?.stop();
      },
    });
  }

  async #afterUse(signal: AbortSignal): Promise<void> {
    this.#python.release();
    const { batch } = this.#context;
    const hasEnded = !this.#isLoaded || this.#python.hasEnded || signal.aborted;
    const isRunningAhead = !hasEnded && this.#python.hasMoreAnswers;
    if (batch !== undefined) {
      batch.running = isRunningAhead ? this.#runningBatch : undefined;
      batch.wasCutShort ||= hasEnded;
    }
    if (hasEnded) await this.#terminate();
    else if (isRunningAhead) this.#thread.idle.set(this.#spec.id, this);
    else if (this.#calls.mustRetire) this.#retire();
    else this.#returnToPool();
  }

  readonly #runningBatch: RunningBatch = {
    hasAnswer: () => this.#python.hasAnswer,
    takeAnswer: (context, inputs) => {
      this.#context = context;
      try {
        return this.#calls.take(context, inputs);
      } finally {
        this.#calls.reportUsage(context);
        const { held } = this.#python;
        if (held !== undefined) context.holdArrays?.(held, () => this.#python.release());
      }
    },
    stop: () => {
      this.#thread.idle.delete(this.#spec.id);
      runningTask()?.cleansUp?.(this.#graceMs);
      return this.#terminate();
    },
  };

  /** Runs one call inside `use`. */
  call(inputs: readonly unknown[]): Promise<unknown> {
    return this.#calls.waitFor(this.#context, inputs);
  }

  #returnToPool(): void {
    // Outside a worker, concurrent calls of one map have a process each, and only one is kept.
    void this.#thread.idle.get(this.#spec.id)?.close();
    this.#thread.idle.set(this.#spec.id, this);
    if (this.#membership === "over") void this.#endMap();
    if (this.isInPool) return;
    this.#timer = setTimeout(() => this.#expire(), pythonProcessLimits.idleMs).unref();
  }

  #leavePool(): void {
    clearTimeout(this.#timer);
    if (this.#thread.idle.get(this.#spec.id) === this) this.#thread.idle.delete(this.#spec.id);
  }

  /** Closes an idle process, or lets it wait longer for the next map. */
  #expire(): void {
    const { idleMs, keptMs } = pythonProcessLimits;
    if (this.#spec.reuse === anyCode && !this.usesGpu()) this.#closeAfter(keptMs - idleMs);
    else if (this.#spec.reuse === anyCode || this.#thread.activeId !== this.#spec.id)
      void this.close();
    else void this.#endMap();
  }

  #closeAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.close(), ms).unref();
  }

  /** Closes the process in the background, so that its exit delays no result and counts towards no time limit. */
  #retire(): void {
    const { id } = this.#spec;
    const ended = this.close().then(() => {
      if (this.#thread.exits.get(id) === ended) this.#thread.exits.delete(id);
    });
    this.#thread.exits.set(id, ended);
  }

  /** Lets the process exit normally. Unless `isPatient`, kills it after the grace period. */
  close(isPatient = this.isInPool): Promise<void> {
    this.#leavePool();
    // A spare has nothing to finish.
    if (this.#preparing !== undefined) this.#python.kill();
    const kill = () => {
      if (this.#python.hasEnded) return;
      this.#context.write?.("acme: Python did not exit within the grace period and was killed\n");
      this.#python.kill();
    };
    const timer = isPatient ? undefined : setTimeout(kill, this.#graceMs);
    return this.#terminate(async () => {
      if (isPatient) await this.#python.ended;
      await this.#group?.finish(this.#python.ended);
    }).finally(() => clearTimeout(timer));
  }

  /** Stops the process and its descendants. Repeated calls return the same promise. */
  #terminate(stop = async () => await this.#group?.stop()): Promise<void> {
    this.#ended ??= (async () => {
      this.#python.close();
      await stop();
      await this.#python.endLine();
      this.#guard.release();
      this.#observation.close();
      this.#releaseExecutor?.();
    })();
    return this.#ended;
  }
}
