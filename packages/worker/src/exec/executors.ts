// The executors of one worker: takes the core's instructions, spreads tasks over the slots, keeps results
// until the store wants them, and posts what happened. User code runs nowhere else. It must not
// know the core's state, the network or the store.
//
// The shell builds one `Executors`, queues each event for its next turn, hands `out.exec` to
// `apply` after every step (after `out.store`), and after a step that saw an `ok` outcome calls
// `takeResult(executionId)` once, for the store to keep or for nobody.
import { availableParallelism } from "node:os";
import {
  assert,
  assertNever,
  Pickled,
  type Serialized,
  type TaskKey,
  type WireKey,
} from "@acme/protocol";
import { type Logger, machineMemoryBytes } from "@acme/runtime";
import type { ExecutionId, FailedOutcome, Outcome, SlotNumber } from "../core/events.js";
import { ExecutionMap } from "../core/execution-map.js";
import type { ExecInstruction, ExecuteInstruction } from "../core/outbox.js";
import { type ExecLimits, execLimits } from "../limits.js";
import type { StoredValue } from "../store/spill-files.js";
import {
  type Execution,
  failedForPython,
  failedOutcome,
  type KnownTemplate,
  TaskRefusedError,
} from "./execution.js";
import type { ExecContext, ExecEvent } from "./executor.js";
import { type ClusterContact, type JobSignal, shareFrame } from "./messages.js";
import { Sampler } from "./profile/sampler.js";
import type { CallTree, SampleQuery } from "./profile/samples.js";
import { Slot, SpareProcess } from "./slot.js";
import { slotEnvironments } from "./start.js";

export interface ExecutorsOptions {
  /** One thread each. */
  readonly nthreads: number;
  /** The value of an input, as the store holds it; read while instructions are applied. */
  readonly inputs: (key: TaskKey) => StoredValue | undefined;
  /** Called for each event, also from within `apply`: queue it, do not step the core in it. */
  readonly onEvent: (event: ExecEvent) => void;
  /** Becomes the heap limit of every executor; undefined: node's own. */
  readonly memoryLimitBytes?: number | undefined;
  /** What tasks see as the address of their worker. */
  readonly workerAddress?: string | undefined;
  /** What a task gets that connects to the cluster that runs it; asked each time. */
  readonly cluster?: (() => ClusterContact) | undefined;
  /** The latest signal from outside; asked when a task with child processes ends. */
  readonly signal?: (() => JobSignal | null) | undefined;
  /** Called when a cancelled task needs this long to stop its programs. */
  readonly onCleanUp?: ((ms: number) => void) | undefined;
  /** GPUs that tasks may see, shared out among the slots; undefined: nothing is said about any. */
  readonly gpus?: readonly string[] | undefined;
  /** Called when an executor cannot be ended: the process should be restarted. */
  readonly onStuck?: ((stuck: StuckExecutor) => void) | undefined;
  /** Output of tasks; written to stderr of this process if omitted. */
  readonly onOutput?: ((chunk: Uint8Array, slot: SlotNumber) => void) | undefined;
  readonly logger?: Logger | undefined;
  readonly limits?: Partial<ExecLimits> | undefined;
}

/** A thread that does not end although it was terminated: only a new process helps. */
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
  readonly #templates = new Map<string, KnownTemplate>();
  readonly #results = new Map<ExecutionId, StoredValue>();
  readonly #touched = new Set<Slot>();
  readonly #sampler: Sampler;
  #nextTemplate = 1;

  constructor(options: ExecutorsOptions) {
    this.#options = options;
    const context = this.#newContext();
    this.#context = context;
    this.#spares = new SpareProcess(context);
    const executors = () => this.#slots.flatMap((slot) => slot.executors);
    this.#sampler = new Sampler(executors, context.limits, options.logger);
    const environments = [...slotEnvironments(options.gpus, options.nthreads)];
    this.#slots = environments.map((own, at) => new Slot(at, context, this.#spares, own));
  }

  /** Results that wait for the store. */
  get waitingResults(): number {
    return this.#results.size;
  }

  /**
   * Does what a step of the core asks for. Values of inputs are read during the call.
   *
   * @param instructions - `out.exec`, first to last; not kept
   */
  apply(instructions: readonly ExecInstruction[]): void {
    for (const instruction of instructions) this.#apply(instruction);
    for (const slot of this.#touched) slot.flush();
    this.#touched.clear();
  }

  /**
   * The encoded value of an execution whose outcome was `ok`; it is kept here no longer.
   *
   * @param executionId - number of the execution
   * @returns undefined if it was taken or dropped before
   */
  takeResult(executionId: ExecutionId): StoredValue | undefined {
    const value = this.#results.get(executionId);
    this.#results.delete(executionId);
    return value;
  }

  /** The call that each running task of a map is at. */
  calls(): Map<WireKey, number> {
    const executors = this.#slots.flatMap((slot) => slot.executors);
    return new Map(executors.flatMap((executor) => [...executor.calls()]));
  }

  /** Has all executors free memory that nobody uses, as soon as they get to it. */
  collectGarbage(): void {
    for (const slot of this.#slots) slot.collectGarbage();
  }

  /**
   * What functions of tasks computed while samples were taken, which begins with the first question and
   * ends some time after the last.
   */
  profile(query: SampleQuery): Promise<CallTree> {
    return this.#sampler.tree(query);
  }

  /** Gives back what has not started, cancels the rest, then ends all threads and processes. */
  async close(): Promise<void> {
    this.#spares.close();
    this.#sampler.end();
    await Promise.all(this.#slots.map((slot) => slot.close()));
  }

  #apply(instruction: ExecInstruction): void {
    switch (instruction.type) {
      case "learn":
        this.#learn(instruction.template, instruction.name, instruction.body);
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
          this.#slotOf(execution.instruction)[instruction.type](execution);
        return;
      }
      default:
        assertNever(instruction);
    }
  }

  #learn(id: string, name: string, body: Serialized): void {
    const { sharedFrameBytes } = this.#context.limits;
    const frames = body.frames.map((frame) =>
      frame.byteLength >= sharedFrameBytes ? shareFrame(frame) : frame,
    );
    this.#templates.set(id, { number: this.#nextTemplate++, name, frames });
  }

  #forget(id: string): void {
    const template = this.#templates.get(id);
    if (template === undefined) return;
    this.#templates.delete(id);
    for (const slot of this.#slots) {
      slot.forget(template.number);
      this.#touched.add(slot);
    }
  }

  #execute(instruction: ExecuteInstruction): void {
    const execution = this.#prepare(instruction);
    if (execution instanceof TaskRefusedError) {
      this.#fail(instruction, "error", execution);
      return;
    }
    this.#executions.set(instruction.executionId, execution);
    const slot = this.#slotOf(instruction);
    slot.add(execution);
    this.#touched.add(slot);
  }

  #prepare(instruction: ExecuteInstruction): Execution | TaskRefusedError {
    const { key, runSpec } = instruction;
    let template: KnownTemplate | null = null;
    let frames: readonly Uint8Array[];
    if ("template" in runSpec) {
      const known = this.#templates.get(runSpec.template);
      if (known === undefined) {
        return new TaskRefusedError(key, `its function ${runSpec.template} was never sent here`);
      }
      template = known;
      frames = runSpec.buffers ? [runSpec.items, ...runSpec.buffers.frames] : [runSpec.items];
    } else if (runSpec instanceof Pickled) {
      frames = [runSpec.headerBytes, ...runSpec.frames];
    } else return new TaskRefusedError(key, "its run spec is of a kind that is not known here");
    const inputs = instruction.dependencies.map((dependency) => {
      const value = this.#options.inputs(dependency);
      assert(value !== undefined, `input ${dependency} of ${key} is not in memory`);
      return value;
    });
    const gpus = this.#freeGpus(instruction);
    return { instruction, template, frames, inputs, gpus, cell: -1, cancelled: false };
  }

  /** The core starts no more tasks than the resource allows, so enough are free unless tasks share them. */
  #freeGpus({ gpus: count }: ExecuteInstruction): string[] | undefined {
    if (!count || !Number.isInteger(count)) return undefined;
    const taken = [...this.#executions.values()].flatMap(({ gpus }) => gpus ?? []);
    const free = this.#options.gpus?.filter((device) => !taken.includes(device)) ?? [];
    return free.length < count ? undefined : free.slice(0, count);
  }

  #slotOf(instruction: ExecuteInstruction): Slot {
    const slot = this.#slots[instruction.slot];
    assert(slot !== undefined, `there is no slot ${instruction.slot}`);
    return slot;
  }

  #fail(instruction: ExecuteInstruction, type: FailedOutcome["type"], error: Error): void {
    if ("template" in instruction.runSpec) this.#end(instruction, failedOutcome(type, error));
    else void failedForPython(type, error).then((outcome) => this.#end(instruction, outcome));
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
      memoryLimitBytes: options.memoryLimitBytes,
      slotBytes:
        options.memoryLimitBytes === undefined
          ? machineMemoryBytes() / availableParallelism()
          : options.memoryLimitBytes / options.nthreads,
      workerAddress: options.workerAddress ?? "",
      logger,
      cluster: options.cluster ?? (() => ({ address: "", security: undefined })),
      signal: options.signal ?? (() => null),
      cleansUp: options.onCleanUp ?? (() => {}),
      endKeptProcesses: () =>
        Promise.all(
          this.#slots.flatMap((slot) => slot.executors.map((one) => one.endKeptProcesses())),
        ),
      emit: onEvent,
      end: ({ instruction }, outcome, value) => this.#end(instruction, outcome, value),
      fail: ({ instruction }, type, error) => this.#fail(instruction, type, error),
      output: onOutput ?? ((chunk) => void process.stderr.write(chunk)),
      stuck: (slot, executionId, message) => {
        logger?.error({ slot, executionId }, message);
        onStuck?.({ slot, executionId, message });
      },
    };
  }
}
