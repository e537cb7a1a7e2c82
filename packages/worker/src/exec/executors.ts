// Manages a worker's executors, the threads and child processes in which all user code runs. It applies the
// instructions of the core (the worker's state machine), holds results until the store takes them, and
// emits events.
//
// The worker creates one `Executors` and queues its events. After each step of the core, the worker applies
// `out.store` and then passes `out.exec` to `apply`. It must call `takeResult` once for each `ok` outcome,
// even if the result is discarded.
import { availableParallelism } from "node:os";
import {
  assert,
  assertNever,
  Pickled,
  type Serialized,
  type TaskKey,
  type WireKey,
} from "@acme/protocol";
import { type Logger, machineMemoryBytes, type SharedThread } from "@acme/runtime";
import type { ExecutionId, FailedOutcome, Outcome, SlotNumber } from "../core/events.js";
import { ExecutionMap } from "../core/execution-map.js";
import type { ExecInstruction, ExecuteInstruction } from "../core/outbox.js";
import { type ExecLimits, execLimits } from "../limits.js";
import type { StoredValue } from "../store/spill-files.js";
import {
  type Execution,
  failedOutcome,
  pythonFailedOutcome,
  type RegisteredTemplate,
  TaskRefusedError,
} from "./execution.js";
import type { ExecContext, ExecEvent } from "./executor.js";
import { type ClusterContact, type JobSignal, shareFrame } from "./messages.js";
import { Sampler } from "./profile/sampler.js";
import type { CallTree, SampleQuery } from "./profile/samples.js";
import { Slot, SpareProcess } from "./slot.js";
import { slotEnvironments } from "./start.js";

export interface ExecutorsOptions {
  /** The number of slots, each with one thread. */
  readonly nthreads: number;
  /** If given, the slots run in this thread instead. */
  readonly sharedThread?: SharedThread | undefined;
  /** Returns an input's value from the store. Called during `apply`. */
  readonly inputs: (key: TaskKey) => StoredValue | undefined;
  /** Receives each event, possibly during `apply`. It must queue the event instead of stepping the core. */
  readonly onEvent: (event: ExecEvent) => void;
  /** The heap limit of each executor. Defaults to Node's limit. */
  readonly memoryLimitBytes?: number | undefined;
  /** If true, the heap limit is the machine's memory instead. */
  readonly isLimitSoft?: boolean | undefined;
  /** The worker address that tasks see. */
  readonly workerAddress?: string | undefined;
  /** Returns the cluster's current address and credentials, whenever a task wants to connect. */
  readonly cluster?: (() => ClusterContact) | undefined;
  /** Returns the numbers of the slots in the whole cluster. */
  readonly slotNumbers?: (() => readonly number[]) | undefined;
  /** Returns the latest signal that the worker received. Called when a task with child processes ends. */
  readonly signal?: (() => JobSignal | null) | undefined;
  /** Called when a cancelled task needs this long to stop its programs. */
  readonly onCleanUp?: ((ms: number) => void) | undefined;
  /** Called when a task wants the worker to retire. */
  readonly onRetire?: (() => void) | undefined;
  /** The GPUs to divide among the slots. If undefined, GPU visibility is left unchanged. */
  readonly gpus?: readonly string[] | undefined;
  /** Called when an executor cannot be ended: the process should be restarted. */
  readonly onStuck?: ((stuck: StuckExecutor) => void) | undefined;
  /** Output of tasks; written to stderr of this process if omitted. */
  readonly onOutput?: ((chunk: Uint8Array, slot: SlotNumber) => void) | undefined;
  readonly logger?: Logger | undefined;
  readonly limits?: Partial<ExecLimits> | undefined;
}

/** A thread that keeps running after being terminated. Only restarting the process can stop it. */
export interface StuckExecutor {
  readonly slot: SlotNumber;
  readonly executionId: ExecutionId | undefined;
  readonly message: string;
}

/** Runs tasks in worker threads and child processes, one at a time in each slot. */
export class Executors {
  readonly #options: ExecutorsOptions;
  readonly #context: ExecContext;
  readonly #spares: SpareProcess;
  readonly #slots: readonly Slot[];
  readonly #executions = new ExecutionMap<Execution>();
  readonly #templates = new Map<string, RegisteredTemplate>();
  readonly #results = new Map<ExecutionId, StoredValue>();
  readonly #slotsToFlush = new Set<Slot>();
  readonly #sampler: Sampler;
  #nextTemplateNumber = 1;

  constructor(options: ExecutorsOptions) {
    this.#options = options;
    const context = this.#newContext();
    this.#context = context;
    this.#spares = new SpareProcess(context);
    const executors = () => this.#slots.flatMap((slot) => slot.executors);
    this.#sampler = new Sampler(executors, context.limits, options.logger);
    const environments = [...slotEnvironments(options.gpus, options.nthreads)];
    this.#slots = environments.map(
      (environment, at) => new Slot(at, context, this.#spares, environment),
    );
  }

  /** The number of results not yet taken. */
  get waitingResults(): number {
    return this.#results.size;
  }

  /**
   * Applies the core's instructions in order. Input values are read during this call.
   *
   * @param instructions - `out.exec`; the array is not retained
   */
  apply(instructions: readonly ExecInstruction[]): void {
    for (const instruction of instructions) this.#apply(instruction);
    for (const slot of this.#slotsToFlush) slot.flush();
    this.#slotsToFlush.clear();
  }

  /**
   * Removes and returns the encoded result of a successful execution.
   *
   * @returns undefined if it has already been taken
   */
  takeResult(executionId: ExecutionId): StoredValue | undefined {
    const value = this.#results.get(executionId);
    this.#results.delete(executionId);
    return value;
  }

  /** Returns the current call index of each running map task. */
  calls(): Map<WireKey, number> {
    const executors = this.#slots.flatMap((slot) => slot.executors);
    return new Map(executors.flatMap((executor) => [...executor.calls()]));
  }

  /** Stops the processes that executors keep between tasks, and waits for them. With `mayStay`, each one decides. */
  async endKeptProcesses(mayStay: boolean): Promise<void> {
    const executors = this.#slots.flatMap((slot) => slot.executors);
    await Promise.all(executors.map((executor) => executor.endKeptProcesses(mayStay)));
  }

  /** Asks all executors to collect garbage at their next opportunity. */
  collectGarbage(): void {
    for (const slot of this.#slots) slot.collectGarbage();
  }

  /** Returns the profile of the tasks. Sampling starts with the first request and stops a while after the last. */
  profile(query: SampleQuery): Promise<CallTree> {
    return this.#sampler.tree(query);
  }

  /** Returns unstarted executions, cancels running ones, and stops all threads and processes. */
  async close(): Promise<void> {
    this.#spares.close();
    this.#sampler.end();
    await Promise.all(this.#slots.map((slot) => slot.close()));
  }

  #apply(instruction: ExecInstruction): void {
    switch (instruction.type) {
      case "learn":
        this.#registerTemplate(instruction.template, instruction.name, instruction.body);
        return;
      case "forget":
        this.#forget(instruction.template);
        return;
      case "execute":
        this.#execute(instruction);
        return;
      case "cancel":
      case "retract": {
        const execution = this.#executions.get(instruction.executionId);
        if (execution !== undefined)
          this.#getSlot(execution.instruction)[instruction.type](execution);
        return;
      }
      default:
        assertNever(instruction);
    }
  }

  #registerTemplate(id: string, name: string, body: Serialized): void {
    const { sharedFrameBytes } = this.#context.limits;
    const frames = body.frames.map((frame) =>
      frame.byteLength >= sharedFrameBytes ? shareFrame(frame) : frame,
    );
    this.#templates.set(id, { number: this.#nextTemplateNumber++, name, frames });
  }

  #forget(id: string): void {
    const template = this.#templates.get(id);
    if (template === undefined) return;
    this.#templates.delete(id);
    for (const slot of this.#slots) {
      slot.forget(template.number);
      this.#slotsToFlush.add(slot);
    }
  }

  #execute(instruction: ExecuteInstruction): void {
    const execution = this.#prepare(instruction);
    if (execution instanceof TaskRefusedError) {
      this.#fail(instruction, "error", execution);
      return;
    }
    this.#executions.set(instruction.executionId, execution);
    const slot = this.#getSlot(instruction);
    slot.add(execution);
    this.#slotsToFlush.add(slot);
  }

  #prepare(instruction: ExecuteInstruction): Execution | TaskRefusedError {
    const { key, runSpec } = instruction;
    let template: RegisteredTemplate | null = null;
    let frames: readonly Uint8Array[];
    if ("template" in runSpec) {
      const registered = this.#templates.get(runSpec.template);
      if (registered === undefined) {
        return new TaskRefusedError(key, `its function ${runSpec.template} was never sent here`);
      }
      template = registered;
      frames = runSpec.buffers ? [runSpec.items, ...runSpec.buffers.frames] : [runSpec.items];
    } else if (runSpec instanceof Pickled) {
      frames = [runSpec.headerBytes, ...runSpec.frames];
    } else return new TaskRefusedError(key, "its run spec has an unknown format");
    const inputs = instruction.dependencies.map((dependency) => {
      const value = this.#options.inputs(dependency);
      assert(value !== undefined, `input ${dependency} of ${key} is not in memory`);
      return value;
    });
    const gpus = this.#deviceNames(instruction);
    return { instruction, template, frames, inputs, gpus, cell: -1, cancelled: false };
  }

  /** Undefined if the worker offers more of the resource `GPU` than it has devices. */
  #deviceNames({ gpus: positions }: ExecuteInstruction): string[] | undefined {
    const names = positions?.map((at) => this.#options.gpus?.[at]);
    return names?.every((name) => name !== undefined) ? names : undefined;
  }

  #getSlot(instruction: ExecuteInstruction): Slot {
    const slot = this.#slots[instruction.slot];
    assert(slot !== undefined, `there is no slot ${instruction.slot}`);
    return slot;
  }

  #fail(instruction: ExecuteInstruction, type: FailedOutcome["type"], error: Error): void {
    if ("template" in instruction.runSpec) this.#end(instruction, failedOutcome(type, error));
    else void pythonFailedOutcome(type, error).then((outcome) => this.#end(instruction, outcome));
  }

  #end({ executionId }: ExecuteInstruction, outcome: Outcome, value?: StoredValue): void {
    this.#executions.delete(executionId);
    if (value !== undefined) this.#results.set(executionId, value);
    this.#options.onEvent({ type: "executed", executionId, outcome });
  }

  #newContext(): ExecContext {
    const { logger, onEvent, onOutput, onStuck, ...options } = this.#options;
    const limits = { ...execLimits, ...options.limits };
    return {
      limits,
      sharedThread: options.sharedThread,
      memoryLimitBytes: options.isLimitSoft ? machineMemoryBytes() : options.memoryLimitBytes,
      slotBytes:
        options.memoryLimitBytes === undefined
          ? machineMemoryBytes() / availableParallelism()
          : options.memoryLimitBytes / options.nthreads,
      workerAddress: options.workerAddress ?? "",
      logger,
      cluster: options.cluster ?? (() => ({ address: "", security: undefined })),
      numberInCluster: (slot) => options.slotNumbers?.()[slot] ?? slot + 1,
      signal: options.signal ?? (() => null),
      cleansUp: options.onCleanUp ?? (() => {}),
      retireWorker: options.onRetire ?? (() => {}),
      emit: onEvent,
      end: ({ instruction }, outcome, value) => this.#end(instruction, outcome, value),
      fail: ({ instruction }, type, error) => this.#fail(instruction, type, error),
      output: onOutput ?? ((chunk) => void process.stderr.write(chunk)),
      reportStuck: (slot, executionId, message) => {
        logger?.error({ slot, executionId }, message);
        onStuck?.({ slot, executionId, message });
      },
    };
  }
}
