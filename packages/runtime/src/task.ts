// Lets code find out which task and which map call it is running in. An executor (the thread or process in which a
// worker runs tasks) calls `provideRunningTask`, and the task's code reads `runningTask`. `callStorage` holds the
// current call. `collectGenerator` turns a returned generator into an array.
//
// The task and the call are stored on the global object under registered symbols, so that every copy and version of
// this package finds them. The symbols' names must never change.
import { AsyncLocalStorage } from "node:async_hooks";

/** A cluster's address, and the credentials with which its tasks can connect. */
export interface ClusterAccess {
  readonly address: string;
  readonly security?: { readonly [pem in "ca" | "cert" | "key"]?: string | undefined } | undefined;
}

/** The part of a `Connection` that a task needs. */
export interface SchedulerChannel {
  readonly closed: Promise<unknown>;
  readonly writableLength: number;
  send(message: object): void;
  drained(): Promise<void>;
  onMessages(callback: (messages: unknown[]) => void): void;
  close(): Promise<unknown>;
}

/** A slot that runs in the thread of its map. It is the same object for all tasks of its executor. */
export interface SharedThreadSlot {
  /** Takes the place of `process.env`, for the processes that the slot starts. */
  readonly env: NodeJS.ProcessEnv;
  /** The processes that tasks have started and that still run. They count towards the worker's memory limit. */
  readonly pids: Set<number>;
  /** Aborts when the executor ends. The thread lives on, so the slot's files and pipes must be closed then. */
  readonly ended: AbortSignal;
}

/** The interface that an executor provides to a running task. Tasks run on MPI ranks lack the optional members. */
export interface RunningTask {
  readonly key: string;
  /** Empty if the worker has no address yet. */
  readonly workerAddress: string;
  /** Present if the task shares its thread with other slots, and so cannot use the thread's state. */
  readonly slot?: SharedThreadSlot | undefined;
  /** The worker's memory per slot. */
  readonly slotBytes?: number;
  /** The GPUs reserved for the task, if it requested any, named as by `listedGpus`. */
  readonly gpus?: readonly string[] | undefined;
  /** Aborts when the task is cancelled; soon after, the executor is killed. */
  readonly signal: AbortSignal;
  /** Whether the task is cancelled. Unlike `signal`, this updates even during a synchronous loop. */
  readonly isCancelled: boolean;
  /** Reports which call a map task is running, so that the dashboard can identify a call that hangs. */
  beginCall?(index: number): void;
  /** Sends binary data to the clients that have subscribed to a topic. It arrives before the task's outcome. */
  logEvent?(topic: string, frames: readonly Uint8Array[]): void;
  /** Reports that this many bytes of results have been written to files and are now garbage. */
  dropped?(bytes: number): void;
  /** The name of a signal to the whole job that may have cut the task's work short. */
  interruption?(): Promise<string | undefined> | string | undefined;
  /** Delays killing the executor by `ms` after cancellation, so that the task's programs can stop. */
  cleansUp?(ms: number): void;
  /**
   * Registers a process that outlives the task. Before a clean shutdown, the executor calls `end` and waits
   * up to `ms` for the process to exit.
   *
   * @param end - stops the process. `mayStay` means that only its map has ended, so it may keep running.
   *   Resolves once the process has exited, or has decided to keep running.
   * @returns a function to call when the process has exited, for any reason
   */
  beforeExecutorEnds?(end: (mayStay: boolean) => unknown, ms: number): () => void;
  /** Makes the worker start no further task, and exit when its running tasks have ended. */
  retireWorker?(): void;
  /** Frees the slot for other tasks while this task continues, for example to wait for them. */
  secede(): void;
  /**
   * Registers an open resource, such as a client. If it is still open when a seceded task finishes, the
   * executor exits instead of being reused.
   *
   * @returns a function to call once when the resource is closed
   */
  hold?(): () => void;
  cluster(): Promise<ClusterAccess>;
  /** A small number from 1 that no other slot of the cluster has. */
  slotNumber?(): Promise<number>;
  /** Opens a connection, which may outlive the task. */
  connectToScheduler?(): Promise<SchedulerChannel>;
  /** Aborts this run by throwing, so that the scheduler assigns the task again. */
  reschedule?(): never;
  /** Aborts this run by throwing, so that a new executor runs the task. This counts as no attempt or crash. */
  replaceExecutor?(reason: string): never;
}

const taskKey = Symbol.for("acme.task");
const callKey = Symbol.for("acme.call");
const slotsKey = Symbol.for("acme.slots");
const globalSlots = globalThis as {
  [slotsKey]?: SlotStorages | undefined;
  [taskKey]?: RunningTask;
  [callKey]?: AsyncLocalStorage<unknown>;
};

/** The storages of the slots in this thread. They exist only while a slot does, since they slow down every promise. */
interface SlotStorages {
  readonly slots: AsyncLocalStorage<SlotContext>;
  readonly calls: AsyncLocalStorage<unknown>;
  slotCount: number;
}

/** The async context of a slot that shares its thread. Timers and sockets keep it after their task has ended. */
export class SlotContext implements SharedThreadSlot {
  readonly env: NodeJS.ProcessEnv;
  readonly pids: Set<number>;
  readonly #controller = new AbortController();
  readonly ended: AbortSignal = this.#controller.signal;
  readonly #storages: SlotStorages;
  getTask: () => RunningTask | undefined = () => undefined;

  constructor(env: NodeJS.ProcessEnv, pids: Set<number>) {
    this.env = env;
    this.pids = pids;
    globalSlots[slotsKey] ??= {
      slots: new AsyncLocalStorage(),
      calls: new AsyncLocalStorage(),
      slotCount: 0,
    };
    this.#storages = globalSlots[slotsKey];
    this.#storages.slotCount += 1;
  }

  run(action: () => void): void {
    const { slots, calls } = this.#storages;
    slots.run(this, () => calls.run(undefined, action));
  }

  end(): void {
    if (this.ended.aborted) return;
    this.run(() => this.#controller.abort());
    // A task that has not stopped must still be able to see that it is cancelled.
    if (this.getTask() !== undefined) return;
    this.#storages.slotCount -= 1;
    if (this.#storages.slotCount > 0) return;
    this.#storages.slots.disable();
    this.#storages.calls.disable();
    globalSlots[slotsKey] = undefined;
  }
}

const slotContext = (): SlotContext | undefined => globalSlots[slotsKey]?.slots.getStore();

/** Returns the slot to which the running code belongs, even between its tasks, if that slot shares its thread. */
export const sharedThreadSlot: () => SharedThreadSlot | undefined = slotContext;

/** Returns the current task, or undefined outside a task. */
export const runningTask = (): RunningTask | undefined =>
  slotContext()?.getTask() ?? globalSlots[taskKey];

/** Returns the environment variables of the current slot, which its child processes inherit. */
export const slotEnv = (): NodeJS.ProcessEnv => slotContext()?.env ?? process.env;

/** Returns a getter for state that each slot has once. Unless slots share it, the state is that of the thread. */
export function perSlot<T>(create: () => T): () => T {
  const states = new WeakMap<object, T>();
  return () => {
    const owner = slotContext() ?? states;
    if (!states.has(owner)) states.set(owner, create());
    return states.get(owner) as T;
  };
}

/** Called by executors to install the getter behind {@link runningTask} in this thread. */
export function provideRunningTask(get: () => RunningTask | undefined): void {
  Object.defineProperty(globalThis, taskKey, { get, configurable: true });
}

/** Returns the async-local storage for the context of the current map call. */
export function callStorage<Context>(): AsyncLocalStorage<Context> {
  const storages = globalSlots[slotsKey];
  if (storages?.slots.getStore() !== undefined) return storages.calls as AsyncLocalStorage<Context>;
  globalSlots[callKey] ??= new AsyncLocalStorage();
  return globalSlots[callKey] as AsyncLocalStorage<Context>;
}

/** Collects a generator into an array, or an async generator into a promise of one. Other values pass through. */
export function collectGenerator(value: unknown, isCancelled = () => false): unknown {
  if (typeof value !== "object" || value === null) return value;
  const tag = Object.prototype.toString.call(value);
  const items: unknown[] = [];
  const addAndCheckCancel = (item: unknown) => items.push(item) > 0 && isCancelled();
  if (tag === "[object Generator]") {
    for (const item of value as Generator<unknown>) if (addAndCheckCancel(item)) break;
    return items;
  }
  if (tag !== "[object AsyncGenerator]") return value;
  return (async () => {
    for await (const item of value as AsyncGenerator<unknown>) if (addAndCheckCancel(item)) break;
    return items;
  })();
}
