// Manages the Python processes of one executor thread: one for each active map, and possibly a spare for
// the next map. Maps that reuse processes pass them on to each other. Like programs, the processes are
// stopped together with their descendants.
import { existsSync } from "node:fs";
import { CallProcess, type HeldArrays, PythonException } from "@acme/python";
import { onAbort, standardError } from "@acme/runtime";
import { runningTask } from "@acme/runtime/task";
import { callVariablesText } from "../call-variables.js";
import { programLimits } from "../command/command-errors.js";
import { GroupGuard, ProcessGroup } from "../command/process-group.js";
import { UsageMeter } from "../command/usage-meter.js";
import { isOutOfMemory } from "../errors.js";
import { pythonProcessLimits } from "../limits.js";
import { ObservedStart } from "../observe/observed-start.js";
import { type ObservedFiles, type ProgramContext, programContext } from "../task-context.js";
import { isGpuDevice, KeptReads, listOpenFiles } from "./kept-process.js";
import { ProcessGrowth } from "./process-growth.js";
import {
  buildCallRequest,
  callMemoryBytes,
  type PythonSpec,
  packagesOf,
  type SpareSpec,
} from "./python-spec.js";

type ProcessCallback<T> = (process: SlotProcess, context: ProgramContext) => Promise<T>;

/** Idle processes by `PythonSpec.id`, the longest idle first. */
const idleProcesses = new Map<string, SlotProcess>();

/** Promises for the exit of processes that are being replaced, by `PythonSpec.id`. */
const pendingExits = new Map<string, Promise<void>>();

/** A process that has imported only installed packages, and belongs to no map yet. */
let spare: SlotProcess | undefined;

export function startSpare({ like, gracePeriodMs }: SpareSpec): void {
  spare = new SlotProcess(like, { ...programContext(), gracePeriodMs }, 0);
  spare.prepare();
}

export function withProcess<T>(spec: PythonSpec, use: ProcessCallback<T>): Promise<T> {
  const context = programContext();
  context.signal.throwIfAborted();
  const idleProcess = idleProcesses.get(spec.id);
  const result = idleProcess?.acquire()
    ? idleProcess.use(context, use)
    : withNewProcess(spec, context, use);
  context.stopsWith?.(result);
  return result;
}

async function withNewProcess<T>(
  spec: PythonSpec,
  context: ProgramContext,
  use: ProcessCallback<T>,
) {
  const startMs = performance.now();
  // Wait for the previous process to release its memory, GPU and open files.
  await pendingExits.get(spec.id);
  for (const candidate of [...idleProcesses.values()].reverse()) {
    if (candidate.isIdleFor(spec) && (await candidate.reassign(spec, context, startMs)))
      return candidate.use(context, use);
  }
  const candidate = spare;
  spare = undefined;
  if (candidate && (await candidate.adopt(spec, context, startMs)))
    return candidate.use(context, use);
  context.signal.throwIfAborted();
  return new SlotProcess(spec, context, startMs).use(context, use);
}

/** Also recognizes a `MemoryError`, which Python raises under an address space limit or on a GPU. */
const isMemoryError = (error: Error): boolean =>
  isOutOfMemory(error) || (error instanceof PythonException && error.name.endsWith("MemoryError"));

class SlotProcess {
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
  #reads: KeptReads | undefined;
  /** The `PythonSpec.id` of the map that this process served before the current one. */
  #previousId: string | undefined;
  #isLoaded = false;
  /** The calls of all its maps. */
  #callCount = 0;
  /** True if this process must not run another call. */
  #mustRetire = false;
  #ended: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(spec: PythonSpec, context: ProgramContext, startMs: number) {
    this.#startMs = startMs;
    this.#spec = spec;
    this.#context = context;
    this.#graceMs = context.gracePeriodMs ?? programLimits.gracePeriodMs;
    const isInUserProcess = runningTask() === undefined;
    const folder = existsSync(spec.cwd) ? spec.cwd : process.cwd();
    const env = {
      ...process.env,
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
      () => this.#close(),
      2 * this.#graceMs,
    );
  }

  prepare(): void {
    this.#preparing = this.#python.prepare(this.#spec.served, packagesOf(this.#spec)).then(
      () => true,
      () => false,
    );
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
      void this.#close();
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

  /**
   * Whether this process waits for a map such as this one. A map that has lost it is still running beside
   * the one that took it, and the two must not take turns in reloading it.
   */
  isIdleFor({ id }: PythonSpec): boolean {
    const isWaiting = idleProcesses.get(this.#spec.id) === this && !this.#python.hasMoreAnswers;
    return isWaiting && this.#reads !== undefined && id !== this.#previousId;
  }

  /** Assigns this kept process to another map. If that is not safe, lets it exit and returns false. */
  async reassign(spec: PythonSpec, context: ProgramContext, startMs: number): Promise<boolean> {
    clearTimeout(this.#timer);
    idleProcesses.delete(this.#spec.id);
    const stopListening = onAbort(context.signal, () => void this.#group?.stop());
    const wantsReuse = spec.reusesProcesses && !context.needsNewProcess;
    const reason = wantsReuse ? await this.#resetFor(spec, context) : undefined;
    if (reason) context.write?.(`acme: the last map's process is not reused, because ${reason}\n`);
    const canServe = wantsReuse && reason === undefined && !context.signal.aborted;
    // Wait until it has released its memory, GPU and open files.
    if (!canServe) await this.#close();
    stopListening?.();
    if (!canServe) return false;
    this.#previousId = this.#spec.id;
    this.#spec = spec;
    this.#startMs = startMs;
    this.#isLoaded = false;
    return true;
  }

  /** Unloads the last map's function. Returns why the process cannot serve this map, if it cannot. */
  async #resetFor(spec: PythonSpec, context: ProgramContext): Promise<string | undefined> {
    if (!this.#wasStartedFor(spec, context)) return "this map starts Python differently";
    if (this.#callCount >= (spec.callsPerProcess ?? Infinity)) return "it has made enough calls";
    if (this.#usesGpu()) return "it holds a GPU";
    const reason =
      this.#reads?.reuseBlocker() ??
      (await this.#python.reset(spec.served).catch(() => "it has died"));
    this.#reads?.addFiles(this.#collectFiles(false), spec.served, false);
    const limitBytes = pythonProcessLimits.keptShare * callMemoryBytes(spec);
    return (
      reason ??
      ((this.#python.usage?.keptBytes ?? 0) > limitBytes ? "it uses much memory" : undefined)
    );
  }

  #usesGpu(): boolean {
    return listOpenFiles(this.#python.pid ?? 0).some(isGpuDevice);
  }

  /**
   * Takes this process out of the idle pool, for the next call.
   *
   * @returns false if that call has other CPUs or GPUs, or the process has died while it was idle
   */
  acquire(): boolean {
    clearTimeout(this.#timer);
    idleProcesses.delete(this.#spec.id);
    if (this.#python.hasMoreAnswers) return true;
    const isSuitable = this.#variables === callVariablesText();
    if (this.#python.hasEnded) void this.#terminate();
    else if (!isSuitable) this.#retire();
    return isSuitable && !this.#python.hasEnded;
  }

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
      const { usage, copiedStates, importMs: inCallMs } = this.#python;
      const importMs =
        inCallMs === undefined || this.#reads ? 0 : inCallMs + (context.setUpMs ?? 0);
      context.usage = {
        ...(await this.#meter.stop(usage)),
        ...(copiedStates && { copiedStates }),
        ...(importMs > 0 && { importMs }),
      };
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
    const { served, cwd, reusesProcesses } = this.#spec;
    if (reusesProcesses) this.#reads ??= new KeptReads(cwd);
    try {
      await this.#python.load(served, reusesProcesses);
    } catch (error) {
      // An initializer or a module may work only once in a process.
      context.needsNewProcess ||= this.#previousId !== undefined && !context.signal.aborted;
      throw error;
    } finally {
      this.#reportFiles(true);
    }
    this.#isLoaded = true;
    context.setUpMs = (context.setUpMs ?? 0) + performance.now() - this.#startMs;
    await this.#meter.stop(this.#python.usage);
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
    else if (isRunningAhead) idleProcesses.set(this.#spec.id, this);
    else if (this.#mustRetire) this.#retire();
    else this.#returnToPool();
  }

  readonly #stopBatch = (): Promise<void> => {
    idleProcesses.delete(this.#spec.id);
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
    const isSteady = this.#callCount > 1 && (this.#python.usage?.keptBytes ?? 0) < keptBytes;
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
        context.needsNewProcess = true;
      }
      throw error;
    } finally {
      unfollow?.();
      context.pythonMs = this.#python.durationMs;
      context.warned = this.#python.warned;
      this.#reportFiles(false);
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

  #reportFiles(isImport: boolean): void {
    const observed = this.#collectFiles(isImport);
    const { files: watch } = this.#context;
    const unrecorded = watch && isImport ? this.#reads?.takeUnrecorded() : undefined;
    this.#reads?.addFiles(observed, this.#spec.served, watch !== undefined);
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
    const { idleMs, idlePerThread } = pythonProcessLimits;
    // Limit the idle pool. Outside a worker, concurrent calls of one map have a process each, and only one
    // is kept.
    const [oldest] = idleProcesses.size >= idlePerThread ? idleProcesses.values() : [];
    for (const other of new Set([oldest, idleProcesses.get(this.#spec.id)]))
      if (other) void other.#close();
    idleProcesses.set(this.#spec.id, this);
    this.#timer = setTimeout(() => this.#expire(), idleMs).unref();
  }

  /** Closes an idle process, or lets it wait longer for the next map. */
  #expire(): void {
    const { idleMs, keptMs } = pythonProcessLimits;
    if (this.#reads === undefined || this.#usesGpu()) void this.#close();
    else this.#timer = setTimeout(() => void this.#close(), keptMs - idleMs).unref();
  }

  /** Closes the process in the background, so that its exit delays no result and counts towards no time limit. */
  #retire(): void {
    const { id } = this.#spec;
    const ended = this.#close().then(() => {
      if (pendingExits.get(id) === ended) pendingExits.delete(id);
    });
    pendingExits.set(id, ended);
  }

  /** Lets the process exit normally, and kills it after the grace period. */
  #close(): Promise<void> {
    clearTimeout(this.#timer);
    if (idleProcesses.get(this.#spec.id) === this) idleProcesses.delete(this.#spec.id);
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
