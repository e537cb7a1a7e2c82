// Makes the calls of a Python function where tasks run: each thread keeps a Python process for each map that
// it works on, and stops it as it stops a program. Sent by reference: workers import this module.
import { existsSync } from "node:fs";
import { CallProcess, KeywordArguments, type ServedFunction } from "@acme/python";
import { onAbort, standardError } from "@acme/runtime";
import { runningTask } from "@acme/runtime/task";
import { exportsOf } from "@acme/serialize";
import { programLimits } from "../command/command-errors.js";
import { GroupGuard, ProcessGroup } from "../command/process-group.js";
import { UsageMeter } from "../command/usage-meter.js";
import { pythonProcessLimits } from "../limits.js";
import type { PythonReport, PythonResult } from "../parallel-map/calls/make-calls.js";
import { type ProgramContext, programContext } from "../task-context.js";

/** A Python function as it travels to our workers. */
export interface PythonSpec {
  /** Of one run of a map. No other run gets its process, whose modules may have been edited since. */
  readonly id: string;
  readonly executable: string;
  readonly cwd: string;
  readonly served: ServedFunction;
  readonly keywords: Readonly<Record<string, unknown>>;
}

/** Imports the function, unless that was done. @throws PythonException, PythonCrashError */
export function startPython(spec: PythonSpec): Promise<void> {
  return withProcess(spec, async () => {});
}

/** @throws PythonException, PythonCrashError, PythonValueError; the reason of the call's signal */
export function callPython(spec: PythonSpec, ...inputs: unknown[]): Promise<PythonReport> {
  const last = inputs.at(-1);
  const own = last instanceof KeywordArguments ? last.entries : undefined;
  const args = own === undefined ? inputs : inputs.slice(0, -1);
  return withProcess(spec, async (python, { taskId, seed, seed31, attempt, outputDir = "" }) => {
    const environment = {
      ACME_TASK_ID: `${taskId}`,
      ACME_SEED: `${seed}`,
      ACME_SEED31: `${seed31}`,
      ACME_ATTEMPT: `${attempt}`,
      ACME_OUTPUT_DIR: outputDir,
    };
    const keywords = { ...spec.keywords, ...own };
    return [...((await python.call({ args, keywords, environment })) as PythonResult), ""];
  });
}

type Use<T> = (python: CallProcess, context: ProgramContext) => Promise<T>;

/** Those that make no call now, by the id of their run, the longest idle first. */
const idle = new Map<string, SlotProcess>();

function withProcess<T>(spec: PythonSpec, use: Use<T>): Promise<T> {
  const context = programContext();
  context.signal.throwIfAborted();
  const known = idle.get(spec.id);
  const process = known?.take() ? known : new SlotProcess(spec, context);
  const result = process.use(context, use);
  context.stopsWith?.(result);
  return result;
}

class SlotProcess {
  readonly #startMs = performance.now();
  readonly #spec: PythonSpec;
  readonly #python: CallProcess;
  readonly #guard = GroupGuard.take();
  readonly #group: ProcessGroup | undefined;
  readonly #meter: UsageMeter;
  readonly #graceMs: number;
  /** Of the call that runs or ran last, whose log gets what is printed. */
  #context: ProgramContext;
  #isLoaded = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(spec: PythonSpec, context: ProgramContext) {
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
  }

  /** Ends its rest. @returns false if it has died meanwhile, which is no fault of the next call */
  take(): boolean {
    clearTimeout(this.#timer);
    idle.delete(this.#spec.id);
    if (this.#python.hasEnded) void this.#end();
    return !this.#python.hasEnded;
  }

  async use<T>(context: ProgramContext, use: Use<T>): Promise<T> {
    const { signal } = context;
    const task = runningTask();
    this.#context = context;
    const listening = [
      onAbort(signal, () => void this.#group?.stop()),
      task && onAbort(task.signal, () => task.cleansUp?.(this.#graceMs)),
    ];
    try {
      if (!this.#isLoaded) {
        await this.#python.load(this.#spec.served);
        this.#isLoaded = true;
        context.setUpMs = performance.now() - this.#startMs;
        await this.#meter.stop(this.#python.usage);
      }
      this.#meter.start();
      return await use(this.#python, context);
    } finally {
      context.usage = await this.#meter.stop(this.#python.usage);
      for (const stopListening of listening) stopListening?.();
      if (this.#isLoaded && !this.#python.hasEnded && !signal.aborted) this.#rest();
      else await this.#end();
      signal.throwIfAborted();
    }
  }

  #rest(): void {
    const { idleMs, idlePerThread } = pythonProcessLimits;
    const close = (one: SlotProcess) => one.take() && one.#end({ isInOrder: true });
    // Calls of one run that are made side by side, outside of a worker, have a process each.
    const [oldest] = idle.size >= idlePerThread ? idle.values() : [];
    for (const other of new Set([oldest, idle.get(this.#spec.id)])) if (other) void close(other);
    idle.set(this.#spec.id, this);
    this.#timer = setTimeout(() => void close(this), idleMs).unref();
  }

  /** With all that it has started. @param how - `isInOrder`: it may first end by itself */
  async #end({ isInOrder = false } = {}): Promise<void> {
    this.#python.close();
    await (isInOrder ? this.#group?.finish() : this.#group?.stop());
    this.#guard.release();
  }
}

exportsOf(import.meta.url, { callPython, startPython });
