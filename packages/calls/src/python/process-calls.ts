// Sends batches of calls to the Python process of a `SlotProcess`, and passes what each answer says about its call on
// to the call's context: time, usage, warnings and files. It also decides whether the process may run further calls.

import type { ObservedFiles } from "@acme/changes/records";
import { type CallProcess, PythonException } from "@acme/python";
import { UsageMeter } from "../command/usage-meter.js";
import { isOutOfMemory } from "../errors.js";
import type { ObservedStart } from "../observe/observed-start.js";
import type { ProgramContext } from "../task-context.js";
import type { KeptProcess } from "./kept-process.js";
import { ProcessGrowth } from "./process-growth.js";
import { buildCallRequest, callMemoryBytes, type PythonSpec } from "./python-spec.js";

/** Also recognizes a `MemoryError`, which Python raises under an address space limit or on a GPU. */
const isMemoryError = (error: Error): boolean =>
  isOutOfMemory(error) || (error instanceof PythonException && error.name.endsWith("MemoryError"));

/** Lives as long as its process. Use `waitFor` for a call that has not ended, and `take` for one that has. */
export class ProcessCalls {
  /** The current map. */
  spec: PythonSpec;
  /** Present if the process may serve further maps, or further rounds of a pool. */
  kept: KeptProcess | undefined;
  /** The calls of all its maps. */
  count = 0;
  /** True if this process must not run another call. */
  mustRetire = false;
  readonly meter: UsageMeter;
  readonly #python: CallProcess;
  readonly #observation: ObservedStart;
  readonly #growth = new ProcessGrowth();

  constructor(spec: PythonSpec, python: CallProcess, observation: ObservedStart) {
    this.spec = spec;
    this.#python = python;
    this.#observation = observation;
    this.meter = new UsageMeter(python.pid ?? 0);
  }

  /** Waits for the answer to a call. Unless a batch is running, it starts one with this call. */
  async waitFor(context: ProgramContext, inputs: readonly unknown[]): Promise<unknown> {
    const python = this.#python;
    this.#begin(context);
    const unfollow = context.files?.follow(python.pid, () => this.#observation.peek());
    try {
      return await (python.hasMoreAnswers ? python.nextAnswer() : this.#sendBatch(context, inputs));
    } catch (error) {
      this.#restartIfDueToProcess(context, error as Error);
      throw error;
    } finally {
      unfollow?.();
      this.#end(context, inputs);
    }
  }

  /** Returns the value of a call whose answer has arrived. Python has gone on, so the process is not at fault. */
  take(context: ProgramContext, inputs: readonly unknown[]): unknown {
    this.#begin(context);
    try {
      return this.#python.takeAnswer();
    } finally {
      this.#end(context, inputs);
    }
  }

  /** Sends a call together with those that may follow it in this process. */
  #sendBatch(context: ProgramContext, inputs: readonly unknown[]): Promise<unknown> {
    const { spec } = this;
    const { batch } = context;
    const { callsPerProcess = Number.POSITIVE_INFINITY } = spec;
    const keptBytes = this.#growth.replaceThresholdBytes(callMemoryBytes(spec));
    // Batch calls only while memory use is steady. The first call sets the baseline, and a process that has
    // grown may have to be replaced after any call.
    const isSteady = this.count > 1 && (this.#python.usage?.keptBytes ?? 0) < keptBytes;
    const maxBatchSize = isSteady && this.#python.takesBatches ? callsPerProcess - this.count : 0;
    const nextCalls = batch
      ?.following(maxBatchSize)
      .map((one) => buildCallRequest(spec, one.inputs, one.context));
    return this.#python.call(buildCallRequest(spec, inputs, context), nextCalls, {
      limits: { ...batch?.limits, keptBytes },
      holdsArrays: context.holdArrays !== undefined,
      mayBeKilled: context.start !== undefined,
      countsWrites: context.files?.replaces,
    });
  }

  #begin(context: ProgramContext): void {
    context.files?.start(this);
    this.count += 1;
    this.mustRetire = this.count === this.spec.callsPerProcess;
  }

  #restartIfDueToProcess(context: ProgramContext, error: Error): void {
    if (this.count > 1 && !context.signal.aborted && isMemoryError(error)) {
      this.mustRetire = true;
      context.needsNewProcess = true;
      context.warn?.(
        "it probably ran out of memory in a Python process that had made earlier calls, and was started " +
          "again in a new one",
      );
    } else if (this.#python.isDueToReuse) {
      this.mustRetire = true;
      Object.assign(context, { needsNewProcess: true, cannotRepeat: true });
    }
  }

  #end(context: ProgramContext, inputs: readonly unknown[]): void {
    context.pythonMs = this.#python.durationMs;
    context.warned = this.#python.warned;
    this.reportFiles(context, false, inputs);
    this.mustRetire ||= this.#python.isRetiring;
    if (this.mustRetire || this.#python.hasEnded || !this.#hasGrownTooLarge()) return;
    this.mustRetire = true;
    context.warn?.(
      "the Python process was replaced afterwards, because earlier calls had left much memory " +
        "in use; global variables are reset",
    );
  }

  /** Gives a call or a failed import its usage. */
  reportUsage(context: ProgramContext): void {
    const { usage, copiedStates } = this.#python;
    const measured = this.meter.stop(usage);
    context.usage = copiedStates ? { ...measured, copiedStates } : measured;
  }

  /** Returns the files that Python used. A crashed process reports none, and may have written to any file. */
  collectFiles(isImport: boolean): ObservedFiles {
    const { files } = this.#python;
    const { records: text = "", modules = [], wroteNothing = false, project } = files ?? {};
    // A wrapper may have started the interpreter without the library. Its own records are then still in the file.
    const gap = files?.hasLibrary === false ? "Python was started without the library" : undefined;
    const start = gap === undefined ? this.#observation.describe() : this.#observation.peek();
    const records = isImport
      ? { ...start, text: start.text + text, unavailable: start.unavailable ?? gap, project }
      : { text, env: start.env, startMs: files?.times?.startMs ?? Date.now() };
    const { caches, settings, uses, version } = files ?? {};
    return { isImport, records, modules, wroteNothing, caches, settings, uses, version };
  }

  reportFiles(context: ProgramContext, isImport: boolean, inputs?: readonly unknown[]): void {
    const { records, ...rest } = this.collectFiles(isImport);
    // A call that has written a file has records, unless its process has crashed. Its trail must then stay.
    const trails =
      isImport || records.text !== ""
        ? this.#observation.endTrails(isImport ? "all" : context.taskId)
        : undefined;
    const observed = { ...rest, records: { ...records, trails } };
    const { files: watch } = context;
    const unrecorded = watch && isImport ? this.kept?.reads.takeUnrecorded() : undefined;
    this.kept?.reads.addFiles(observed, this.spec.served, watch !== undefined, inputs);
    watch?.observe(this, unrecorded ? { ...observed, unrecorded } : observed);
  }

  #hasGrownTooLarge(): boolean {
    const { usage } = this.#python;
    if (usage === undefined) return false;
    this.#growth.add(usage);
    return this.#growth.isTooLarge(callMemoryBytes(this.spec), process.memoryUsage.rss);
  }
}
