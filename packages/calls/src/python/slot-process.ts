// `SlotProcess` manages one Python process of an executor thread. The process may start early as a spare
// (`prepare`, `adopt`), runs the calls of a map (`use`, `call`), and may be kept for the next map (`reassign`).
// Start at `use`. Like a program, it is stopped together with its descendants. `process-pool.ts` chooses the
// process for a call.
import { existsSync } from "node:fs";
import { CallProcess, type HeldArrays, PythonException } from "@acme/python";
import { onAbort, standardError } from "@acme/runtime";
import { runningTask, slotEnv } from "@acme/runtime/task";
import { callVariablesText } from "../call-variables.js";
import { programLimits } from "../command/command-errors.js";
import { GroupGuard, ProcessGroup } from "../command/process-group.js";
import { UsageMeter } from "../command/usage-meter.js";
import { isOutOfMemory } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import { ObservedStart } from "../observe/observed-start.js";
import type { ObservedFiles, ProgramContext } from "../task-context.js";
import { KeptProcess, usesGpu } from "./kept-process.js";
import { ProcessGrowth } from "./process-growth.js";
import {
  anyCode,
  buildCallRequest,
  callMemoryBytes,
  type PythonSpec,
  packagesOf,
} from "./python-spec.js";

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

/** Also recognizes a `MemoryError`, which Python raises under an address space limit or on a GPU. */
const isMemoryError = (error: Error): boolean =>
  isOutOfMemory(error) || (error instanceof PythonException && error.name.endsWith("MemoryError"));

export class SlotProcess {
  readonly #thread: ThreadProcesses;
  readonly #variables = callVariablesText();
  #startMs: number;
  #spec: PythonSpec;
  readonly #python: CallProcess;
  readonly #observation: ObservedStart;
  readonly #guard = GroupGuard.acquire();
  readonly #group: ProcessGroup | undefined;
  readonly #meter: UsageMeter;
  readonly #graceMs: number;
  /** The context of the current or latest call, whose log receives the process's output. */
  #context: ProgramContext;
  readonly #growth = new ProcessGrowth();
  /** Tells the executor that it need not wait for this process any more. */
  readonly #releaseExecutor: (() => void) | undefined;
  /** Set while this process is a spare. Resolves to whether its imports succeeded. */
  #preparing: Promise<boolean> | undefined;
  /** Describes the packages whose versions differ from the kernel's, until the user is warned. */
  readonly #mismatches: string[] = [];
  /** Present if the process may serve further maps. */
  #kept: KeptProcess | undefined;
  #isReused = false;
  #isLoaded = false;
  /** The calls of all its maps. */
  #callCount = 0;
  /** True if this process must not run another call. */
  #mustRetire = false;
  #ended: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    spec: PythonSpec,
    context: ProgramContext,
    { thread, startMs }: { thread: ThreadProcesses; startMs: number },
  ) {
    this.#thread = thread;
    this.#startMs = startMs;
    this.#spec = spec;
    this.#context = context;
    this.#graceMs = context.gracePeriodMs ?? programLimits.gracePeriodMs;
    const isInUserProcess = runningTask() === undefined;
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
    this.#meter = new UsageMeter(pid ?? 0);
    this.#group = pid === undefined ? undefined : new ProcessGroup(pid, this.#guard, this.#graceMs);
    // Allow two grace periods: one for the process, and one for any children that outlive it.
    this.#releaseExecutor = runningTask()?.beforeExecutorEnds?.(
      (mayStay) => (mayStay ? this.#endMap() : this.close()),
      2 * this.#graceMs,
    );
  }

  /** Makes this process a spare, which imports the installed packages ahead of its map. */
  prepare(): void {
    this.#preparing = this.#python.prepare(this.#spec.served, packagesOf(this.#spec)).then(
      () => true,
      () => false,
    );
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
    const canServe = isReady && (await this.#python.suits(spec.served).catch(() => false));
    stopListening?.();
    if (!canServe || signal.aborted) {
      void this.close();
      return false;
    }
    this.#preparing = undefined;
    this.#spec = spec;
    this.#startMs = startMs;
    return true;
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
    return this.#kept?.isUnloaded === true;
  }

  get awaitsNextMap(): boolean {
    return this.hasEndedMap || this.#spec.reuse === anyCode;
  }

  isOutdatedIn(round: number): boolean {
    return this.isIdle && this.#kept?.isOutdatedIn(round) === true;
  }

  get keptBytes(): number {
    return this.#python.usage?.keptBytes ?? 0;
  }

  usesGpu(): boolean {
    return usesGpu(this.#python);
  }

  mayServe({ reuse }: PythonSpec): boolean {
    return this.#kept !== undefined && (reuse === anyCode || reuse === this.#spec.reuse);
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
    this.#spec = spec;
    this.#startMs = startMs;
    this.#isLoaded = false;
    return true;
  }

  /** Returns why the process cannot serve this map, if it cannot. */
  async #resetFor(spec: PythonSpec, context: ProgramContext): Promise<string | undefined> {
    if (!this.#wasStartedFor(spec, context)) return "this map starts Python differently";
    if (this.#callCount >= (spec.callsPerProcess ?? Infinity)) return "it has made enough calls";
    return await this.#kept?.reset(spec, context.files !== undefined);
  }

  /** Unloads the map of an idle process, which then waits for the next map or else exits. */
  async #endMap(): Promise<void> {
    if (!this.isIdle || this.#spec.reuse === anyCode) return this.#ended;
    if (this.#kept === undefined) return this.close();
    if (!this.hasEndedMap) this.#closeAfter(pythonProcessLimits.keptMs);
    const reason = await this.#kept.unload();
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
      this.#meter.start();
      const value = await use(this, context);
      heldArrays = this.#python.held;
      return value;
    } finally {
      this.#warnOfMismatches();
      const { usage, copiedStates } = this.#python;
      context.usage = { ...this.#meter.stop(usage), ...(copiedStates && { copiedStates }) };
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
    if (reuse !== undefined)
      this.#kept ??= new KeptProcess(this.#python, cwd, this.#graceMs, () =>
        this.#collectFiles(false),
      );
    this.#kept?.beginMap(this.#spec);
    try {
      await this.#python.load(served, reuse === anyCode ? reuse : this.#kept && "same code");
    } catch (error) {
      // An initializer or a module may work only once in a process.
      if (this.#isReused && !context.signal.aborted)
        Object.assign(context, { needsNewProcess: true, cannotRepeat: !this.#python.hasEnded });
      throw error;
    } finally {
      this.#reportFiles(true);
    }
    this.#isLoaded = true;
    context.setUpMs = (context.setUpMs ?? 0) + performance.now() - this.#startMs;
    this.#meter.stop(this.#python.usage);
  }

  async #afterUse(signal: AbortSignal): Promise<void> {
    this.#python.release();
    const { batch } = this.#context;
    const hasEnded = !this.#isLoaded || this.#python.hasEnded || signal.aborted;
    const isRunningAhead = !hasEnded && this.#python.hasMoreAnswers;
    if (batch !== undefined) {
      batch.stop = isRunningAhead ? this.#stopBatch : undefined;
      batch.wasCutShort ||= hasEnded;
    }
    if (hasEnded) await this.#terminate();
    else if (isRunningAhead) this.#thread.idle.set(this.#spec.id, this);
    else if (this.#mustRetire) this.#retire();
    else this.#returnToPool();
  }

  readonly #stopBatch = (): Promise<void> => {
    this.#thread.idle.delete(this.#spec.id);
    runningTask()?.cleansUp?.(this.#graceMs);
    return this.#terminate();
  };

  /** Sends a call together with those that may follow it in this process. */
  #sendBatch(inputs: readonly unknown[]): Promise<unknown> {
    const spec = this.#spec;
    const { batch } = this.#context;
    const { callsPerProcess = Number.POSITIVE_INFINITY } = spec;
    const keptBytes = this.#growth.replaceThresholdBytes(callMemoryBytes(this.#spec));
    // Batch calls only while memory use is steady. The first call sets the baseline, and a process that has
    // grown may have to be replaced after any call.
    const isSteady = this.#callCount > 1 && this.keptBytes < keptBytes;
    const maxBatchSize =
      isSteady && this.#python.takesBatches ? callsPerProcess - this.#callCount : 0;
    const nextCalls = batch
      ?.following(maxBatchSize)
      .map((one) => buildCallRequest(spec, one.inputs, one.context));
    const firstCall = buildCallRequest(spec, inputs, this.#context);
    return this.#python.call(firstCall, nextCalls, { ...batch?.limits, keptBytes });
  }

  /** Runs one call inside `use`, and decides whether the process must be replaced afterwards. */
  async call(inputs: readonly unknown[]): Promise<unknown> {
    const context = this.#context;
    context.files?.start(this);
    const unfollow = context.files?.follow(this.#python.pid, () => this.#observation.peek());
    this.#callCount += 1;
    this.#mustRetire = this.#callCount === this.#spec.callsPerProcess;
    try {
      return await (this.#python.hasMoreAnswers
        ? this.#python.nextAnswer()
        : this.#sendBatch(inputs));
    } catch (error) {
      if (this.#callCount > 1 && !context.signal.aborted && isMemoryError(error as Error)) {
        this.#mustRetire = true;
        context.needsNewProcess = true;
        context.warn?.(
          "it probably ran out of memory in a Python process that had made earlier calls, and was started " +
            "again in a new one",
        );
      } else if (this.#python.isDueToReuse) {
        this.#mustRetire = true;
        Object.assign(context, { needsNewProcess: true, cannotRepeat: true });
      }
      throw error;
    } finally {
      unfollow?.();
      context.pythonMs = this.#python.durationMs;
      context.warned = this.#python.warned;
      this.#reportFiles(false, inputs);
      if (!this.#mustRetire && !this.#python.hasEnded && this.#hasGrownTooLarge()) {
        this.#mustRetire = true;
        context.warn?.(
          "the Python process was replaced afterwards, because earlier calls had left much memory " +
            "in use; global variables are reset",
        );
      }
    }
  }

  /** Returns the files that Python used. A crashed process reports none, and may have written to any file. */
  #collectFiles(isImport: boolean): ObservedFiles {
    const { records: text = "", times, project, hasLibrary, ...files } = this.#python.files ?? {};
    const start = this.#observation.describe();
    // A wrapper may have started the interpreter without the library.
    const gap = hasLibrary === false ? "Python was started without the library" : undefined;
    const startMs = times?.startMs ?? Date.now();
    const records = isImport
      ? { ...start, text: start.text + text, unavailable: start.unavailable ?? gap, project }
      : { text, env: start.env, startMs };
    return { modules: [], wroteNothing: false, ...files, records, isImport };
  }

  #reportFiles(isImport: boolean, inputs?: readonly unknown[]): void {
    const observed = this.#collectFiles(isImport);
    const { files: watch } = this.#context;
    const unrecorded = watch && isImport ? this.#kept?.reads.takeUnrecorded() : undefined;
    this.#kept?.reads.addFiles(observed, this.#spec.served, watch !== undefined, inputs);
    watch?.observe(this, { ...observed, unrecorded });
    for (const { name, inCall, inKernel } of this.#python.files?.mismatches ?? []) {
      this.#mismatches.push(`${name} ${inCall} where the kernel has loaded ${inKernel}`);
    }
  }

  /** Warns after a call or a failed import. One text covers both, since only a call's first warning is shown. */
  #warnOfMismatches(): void {
    if (this.#mismatches.length === 0) return;
    this.#context.warn?.(
      `it imported ${this.#mismatches.splice(0).sort().join(", ")}, so results may differ from a ` +
        "loop's: restart the kernel if you have installed packages since it started, or else " +
        `install the kernel's versions for ${this.#spec.executable}`,
    );
  }

  #hasGrownTooLarge(): boolean {
    const { usage } = this.#python;
    if (usage === undefined) return false;
    this.#growth.add(usage);
    return this.#growth.isTooLarge(callMemoryBytes(this.#spec), () => process.memoryUsage.rss());
  }

  #returnToPool(): void {
    // Outside a worker, concurrent calls of one map have a process each, and only one is kept.
    void this.#thread.idle.get(this.#spec.id)?.close();
    this.#thread.idle.set(this.#spec.id, this);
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

  /** Lets the process exit normally, and kills it after the grace period. */
  close(): Promise<void> {
    this.#leavePool();
    // A spare has nothing to finish.
    if (this.#preparing !== undefined) this.#python.kill();
    return this.#terminate(async () => {
      const timer = setTimeout(() => {
        if (this.#python.hasEnded) return;
        this.#context.write?.("acme: Python did not exit within the grace period and was killed\n");
        this.#python.kill();
      }, this.#graceMs);
      await this.#group?.finish(this.#python.ended);
      clearTimeout(timer);
    });
  }

  /** Stops the process and its descendants. Repeated calls return the same promise. */
  #terminate(stop = async () => await this.#group?.stop()): Promise<void> {
    this.#ended ??= (async () => {
      this.#python.close();
      await stop();
      this.#guard.release();
      this.#observation.close();
      this.#releaseExecutor?.();
    })();
    return this.#ended;
  }
}
