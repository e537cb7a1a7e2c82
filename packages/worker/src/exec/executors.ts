// The executors of one worker: takes the core's orders, spreads them over the slots, keeps results
// until the store wants them, and posts what happened. User code runs nowhere else. It must not
// know the core's state, the network or the store.
//
// The shell builds one `Executors`, queues each event for its next turn, hands `out.exec` to
// `apply` after every step (after `out.store`), and after a step that saw an `ok` outcome calls
// `takeResult(orderId)` once, for the store to keep or for nobody.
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
import type { FailedOutcome, OrderId, Outcome, SlotNumber } from "../core/events.js";
import { OrderMap } from "../core/order-map.js";
import type { ExecOrder, ExecuteOrder } from "../core/outbox.js";
import { type ExecLimits, execLimits } from "../limits.js";
import type { StoredValue } from "../store/spill-files.js";
import { CopiesAhead, type ExecContext, type ExecEvent } from "./executor.js";
import { type ClusterContact, type JobSignal, shareFrame } from "./messages.js";
import { Sampler } from "./profile/sampler.js";
import type { CallTree, SampleQuery } from "./profile/samples.js";
import {
  failedForPython,
  failedOutcome,
  type KnownTemplate,
  type Run,
  TaskRefusedError,
} from "./run.js";
import { Slot, SpareProcess } from "./slot.js";
import { slotEnvironments } from "./start.js";

export interface ExecutorsOptions {
  /** One thread each. */
  readonly nthreads: number;
  /** The value of an input, as the store holds it; read while orders are applied. */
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
  readonly orderId: OrderId | undefined;
  readonly message: string;
}

/** Runs tasks in worker threads and child processes, one at a time in each slot. */
export class Executors {
  readonly #options: ExecutorsOptions;
  readonly #context: ExecContext;
  readonly #spares: SpareProcess;
  readonly #slots: readonly Slot[];
  readonly #runs = new OrderMap<Run>();
  readonly #templates = new Map<string, KnownTemplate>();
  readonly #results = new Map<OrderId, StoredValue>();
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
   * Does what a step of the core ordered. Values of inputs are read during the call.
   *
   * @param orders - `out.exec`, first to last; not kept
   */
  apply(orders: readonly ExecOrder[]): void {
    for (const order of orders) this.#apply(order);
    for (const slot of this.#touched) slot.flush();
    this.#touched.clear();
  }

  /**
   * The encoded value of an order whose outcome was `ok`; it is kept here no longer.
   *
   * @param orderId - number of the order
   * @returns undefined if it was taken or dropped before
   */
  takeResult(orderId: OrderId): StoredValue | undefined {
    const value = this.#results.get(orderId);
    this.#results.delete(orderId);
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

  #apply(order: ExecOrder): void {
    switch (order.type) {
      case "learn":
        this.#learn(order.template, order.name, order.body);
        return;
      case "forget":
        this.#forget(order.template);
        return;
      case "execute":
        this.#execute(order);
        return;
      case "cancel":
      case "retract": {
        const run = this.#runs.get(order.orderId);
        if (run !== undefined) this.#slotOf(run.order)[order.type](run);
        return;
      }
      default:
        assertNever(order);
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

  #execute(order: ExecuteOrder): void {
    const run = this.#prepare(order);
    if (run instanceof TaskRefusedError) {
      this.#fail(order, "error", run);
      return;
    }
    this.#runs.set(order.orderId, run);
    const slot = this.#slotOf(order);
    slot.add(run);
    this.#touched.add(slot);
  }

  #prepare(order: ExecuteOrder): Run | TaskRefusedError {
    const { key, runSpec } = order;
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
    const inputs = order.dependencies.map((dependency) => {
      const value = this.#options.inputs(dependency);
      assert(value !== undefined, `input ${dependency} of ${key} is not in memory`);
      return value;
    });
    return { order, template, frames, inputs, cell: -1, cancelled: false };
  }

  #slotOf(order: ExecuteOrder): Slot {
    const slot = this.#slots[order.slot];
    assert(slot !== undefined, `there is no slot ${order.slot}`);
    return slot;
  }

  #fail(order: ExecuteOrder, type: FailedOutcome["type"], error: Error): void {
    if ("template" in order.runSpec) this.#end(order, failedOutcome(type, error));
    else void failedForPython(type, error).then((outcome) => this.#end(order, outcome));
  }

  #end({ orderId }: ExecuteOrder, outcome: Outcome, value?: StoredValue): void {
    this.#runs.delete(orderId);
    if (value !== undefined) this.#results.set(orderId, value);
    this.#options.onEvent({ type: "executed", orderId, outcome });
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
      copiesAhead: new CopiesAhead(limits),
      logger,
      cluster: options.cluster ?? (() => ({ address: "", security: undefined })),
      signal: options.signal ?? (() => null),
      cleansUp: options.onCleanUp ?? (() => {}),
      emit: onEvent,
      end: ({ order }, outcome, value) => this.#end(order, outcome, value),
      fail: ({ order }, type, error) => this.#fail(order, type, error),
      output: onOutput ?? ((chunk) => void process.stderr.write(chunk)),
      stuck: (slot, orderId, message) => {
        logger?.error({ slot, orderId }, message);
        onStuck?.({ slot, orderId, message });
      },
    };
  }
}
