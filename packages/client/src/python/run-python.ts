// Makes the calls of a Python function where tasks run: each thread keeps a Python process for each map that
// it works on, and stops it as it stops a program. Sent by reference: workers import this module.
import { randomUUID } from "node:crypto";
import { existsSync } from "node:fs";
import {
  CallProcess,
  type HeldArrays,
  KeywordArguments,
  PythonException,
  type ServedFunction,
} from "@acme/python";
import { onAbort, standardError } from "@acme/runtime";
import { runningTask } from "@acme/runtime/task";
import { exportsOf } from "@acme/serialize";
import { programLimits } from "../command/command-errors.js";
import { GroupGuard, ProcessGroup } from "../command/process-group.js";
import { UsageMeter } from "../command/usage-meter.js";
import { pythonProcessLimits } from "../limits.js";
import { callVariablesText } from "../parallel-map/calls/call-variables.js";
import type { PythonReport, PythonResult } from "../parallel-map/calls/make-calls.js";
import { isOutOfMemory } from "../parallel-map/errors/map-errors.js";
import { type ObservedProcess, type ProgramContext, programContext } from "../task-context.js";
import { ProcessGrowth } from "./process-growth.js";

/** A Python function as it travels to our workers. */
export interface PythonSpec {
  /** Of one run of a map. No other run gets its process, whose modules may have been edited since. */
  readonly id: string;
  readonly executable: string;
  readonly cwd: string;
  readonly served: ServedFunction;
  readonly keywords: Readonly<Record<string, unknown>>;
  /** Undefined: any number. */
  readonly callsPerProcess?: number | undefined;
  /** What the map has asked for each call. */
  readonly slots?: number | undefined;
  readonly memoryBytes?: number | undefined;
}

/** Imports the function, unless that was done. @throws PythonException, PythonCrashError */
export function startPython(spec: PythonSpec): Promise<void> {
  return withProcess(spec, async () => {});
}

/** @throws PythonException, PythonCrashError, PythonValueError; the reason of the call's signal */
export function callPython(spec: PythonSpec, ...inputs: unknown[]): Promise<PythonReport> {
  return withProcess(spec, async (process, context) => {
    const result = await process.call(pythonCall(spec, inputs, context));
    return [...(result as PythonResult), ""];
  });
}

/** What the process is sent for one call. */
export function pythonCall(spec: PythonSpec, inputs: readonly unknown[], context: ProgramContext) {
  const last = inputs.at(-1);
  const own = last instanceof KeywordArguments ? last.entries : undefined;
  const given = own === undefined ? inputs : inputs.slice(0, -1);
  // The others only label what the last one refers to.
  const args = "pickled" in spec.served ? given.slice(-1) : given;
  const environment = callEnvironment(context);
  const keywords = { ...spec.keywords, ...own };
  return { args, keywords, environment, holdsArrays: context.holdArrays !== undefined };
}

/** The environment variables that tell a call which one it is. */
export function callEnvironment(
  call: Pick<ProgramContext, "taskId" | "seed" | "seed31" | "attempt" | "outputDir">,
): Record<string, string> {
  return {
    ACME_TASK_ID: `${call.taskId}`,
    ACME_SEED: `${call.seed}`,
    ACME_SEED31: `${call.seed31}`,
    ACME_ATTEMPT: `${call.attempt}`,
    ACME_OUTPUT_DIR: call.outputDir ?? "",
  };
}

type Use<T> = (process: SlotProcess, context: ProgramContext) => Promise<T>;

/** Those that make no call now, by the id of their run, the longest idle first. */
const idle = new Map<string, SlotProcess>();

/** The ends of those that are being replaced, by the id of their run. */
const retiring = new Map<string, Promise<void>>();

function withProcess<T>(spec: PythonSpec, use: Use<T>): Promise<T> {
  const context = programContext();
  context.signal.throwIfAborted();
  const known = idle.get(spec.id);
  const result = known?.take() ? known.use(context, use) : withNewProcess(spec, context, use);
  context.stopsWith?.(result);
  return result;
}

async function withNewProcess<T>(spec: PythonSpec, context: ProgramContext, use: Use<T>) {
  const startMs = performance.now();
  // The one before still has its memory, its GPU and its open files.
  await retiring.get(spec.id);
  context.signal.throwIfAborted();
  return new SlotProcess(spec, context, startMs).use(context, use);
}

/** With a limit on its address space, or on a GPU, a process gets an exception and is not killed. */
const lacksMemory = (error: Error): boolean =>
  isOutOfMemory(error) || (error instanceof PythonException && error.name.endsWith("MemoryError"));

class SlotProcess implements ObservedProcess {
  readonly id = randomUUID();
  readonly #variables = callVariablesText();
  readonly #startMs: number;
  readonly #spec: PythonSpec;
  readonly #python: CallProcess;
  readonly #guard = GroupGuard.take();
  readonly #group: ProcessGroup | undefined;
  readonly #meter: UsageMeter;
  readonly #graceMs: number;
  /** Of the call that runs or ran last, whose log gets what is printed. */
  #context: ProgramContext;
  readonly #growth = new ProcessGrowth();
  /** Tells the executor that it need not wait for this process any more. */
  readonly #release: (() => void) | undefined;
  #isLoaded = false;
  #calls = 0;
  /** It is to make no further call. */
  #isSpent = false;
  #ended: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(spec: PythonSpec, context: ProgramContext, startMs: number) {
    this.#startMs = startMs;
    this.#spec = spec;
    this.#context = context;
    this.#graceMs = context.gracePeriodMs ?? programLimits.gracePeriodMs;
    const isUsers = runningTask() === undefined;
    this.#python = new CallProcess({
      executable: spec.executable,
      cwd: existsSync(spec.cwd) ? spec.cwd : process.cwd(),
      env: { ...process.env, PYTHONUNBUFFERED: "1", ACME_GUARD: this.#guard.begin(this.#graceMs) },
      onOutput: (bytes) =>
        isUsers ? standardError.write(bytes.toString()) : this.#context.write?.(bytes),
    });
    const { pid } = this.#python;
    this.#meter = new UsageMeter(pid ?? 0);
    this.#group = pid === undefined ? undefined : new ProcessGroup(pid, this.#guard, this.#graceMs);
    // One grace period for the process, and one for what it leaves running.
    this.#release = runningTask()?.beforeExecutorEnds?.(() => this.#close(), 2 * this.#graceMs);
  }

  /** Ends its rest. @returns false if the next call has other CPUs or GPUs, or it has died, by no fault of that call */
  take(): boolean {
    clearTimeout(this.#timer);
    idle.delete(this.#spec.id);
    const isSuitable = this.#variables === callVariablesText();
    if (this.#python.hasEnded) void this.#end();
    else if (!isSuitable) this.#retire();
    return isSuitable && !this.#python.hasEnded;
  }

  async use<T>(context: ProgramContext, use: Use<T>): Promise<T> {
    const { signal } = context;
    const task = runningTask();
    this.#context = context;
    const listening = [
      onAbort(signal, () => void this.#group?.stop()),
      task && onAbort(task.signal, () => task.cleansUp?.(this.#graceMs)),
    ];
    let held: HeldArrays | undefined;
    try {
      if (!this.#isLoaded) {
        await this.#python.load(this.#spec.served).finally(() => this.#reportFiles(true));
        this.#isLoaded = true;
        context.setUpMs = (context.setUpMs ?? 0) + performance.now() - this.#startMs;
        await this.#meter.stop(this.#python.usage);
      }
      this.#meter.start();
      const value = await use(this, context);
      held = this.#python.held;
      return value;
    } finally {
      const { usage, randomStates } = this.#python;
      context.usage = { ...(await this.#meter.stop(usage)), ...(randomStates && { randomStates }) };
      const finish = () => {
        for (const stopListening of listening) stopListening?.();
        return this.#afterUse(signal);
      };
      // It has yet to write the arrays, so it must neither end nor make another call.
      if (held !== undefined && !signal.aborted) context.holdArrays?.(held, () => void finish());
      else await finish();
      signal.throwIfAborted();
    }
  }

  async #afterUse(signal: AbortSignal): Promise<void> {
    this.#python.release();
    if (!this.#isLoaded || this.#python.hasEnded || signal.aborted) await this.#end();
    else if (this.#isSpent) this.#retire();
    else this.#rest();
  }

  /** Makes one call, during `use`, and decides whether the process makes another. */
  async call(call: Parameters<CallProcess["call"]>[0]): Promise<unknown> {
    const context = this.#context;
    context.files?.start();
    this.#calls += 1;
    this.#isSpent = this.#calls === this.#spec.callsPerProcess;
    try {
      return await this.#python.call(call);
    } catch (error) {
      if (this.#calls > 1 && !context.signal.aborted && lacksMemory(error as Error)) {
        this.#isSpent = true;
        context.needsNewProcess = true;
        context.warn?.(
          "it ran out of memory in a Python process that had made earlier calls, and was started " +
            "again in a new one",
        );
      }
      throw error;
    } finally {
      this.#reportFiles(false);
      if (!this.#isSpent && !this.#python.hasEnded && this.#hasGrownTooLarge()) {
        this.#isSpent = true;
        context.warn?.(
          "the Python process was replaced afterwards, because earlier calls had left much memory " +
            "in use; global variables begin anew",
        );
      }
    }
  }

  /** A process that died has said nothing, and may have written anything. */
  #reportFiles(isImport: boolean): void {
    const none = { reads: [], writes: [], modules: [], wroteNothing: false };
    this.#context.files?.observe(this, { ...none, ...this.#python.files, isImport });
  }

  #hasGrownTooLarge(): boolean {
    const { usage } = this.#python;
    const slotBytes = runningTask()?.slotBytes;
    if (usage === undefined || slotBytes === undefined) return false;
    this.#growth.add(usage);
    const { slots = 1, memoryBytes = 0 } = this.#spec;
    const shareBytes = Math.max(slots * slotBytes, memoryBytes);
    return this.#growth.isTooLarge(shareBytes, () => process.memoryUsage.rss());
  }

  #rest(): void {
    const { idleMs, idlePerThread } = pythonProcessLimits;
    // Calls of one run that are made side by side, outside of a worker, have a process each.
    const [oldest] = idle.size >= idlePerThread ? idle.values() : [];
    for (const other of new Set([oldest, idle.get(this.#spec.id)])) if (other) void other.#close();
    idle.set(this.#spec.id, this);
    this.#timer = setTimeout(() => void this.#close(), idleMs).unref();
  }

  /** The call's result does not wait for the end, and its time limit does not cover it. */
  #retire(): void {
    const { id } = this.#spec;
    const ended = this.#close().then(() => {
      if (retiring.get(id) === ended) retiring.delete(id);
    });
    retiring.set(id, ended);
  }

  /** Lets it end as a script ends. */
  #close(): Promise<void> {
    clearTimeout(this.#timer);
    if (idle.get(this.#spec.id) === this) idle.delete(this.#spec.id);
    return this.#end(async () => {
      const late = setTimeout(() => {
        if (this.#python.hasEnded) return;
        this.#context.write?.("acme: Python did not exit within the grace period and was killed\n");
        this.#python.kill();
      }, this.#graceMs);
      await this.#group?.finish();
      clearTimeout(late);
    });
  }

  /** With all that it has started; only once. */
  #end(stop = async () => await this.#group?.stop()): Promise<void> {
    this.#ended ??= (async () => {
      this.#python.close();
      await stop();
      this.#guard.release();
      this.#release?.();
    })();
    return this.#ended;
  }
}

exportsOf(import.meta.url, { callPython, startPython });
