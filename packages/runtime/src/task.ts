// The task and the call that the current code runs in. Both hang on the global object under registered
// symbols, so that every copy and version of this package finds them: the keys must never change.
import { AsyncLocalStorage } from "node:async_hooks";

/** Where a cluster is, and the credentials that let its own tasks in. */
export interface ClusterAccess {
  readonly address: string;
  readonly security?: { readonly [pem in "ca" | "cert" | "key"]?: string | undefined } | undefined;
}

/** A task as its executor shows it. Members of an MPI team lack the optional parts. */
export interface RunningTask {
  readonly key: string;
  /** Empty if the worker has no address yet. */
  readonly workerAddress: string;
  /** The share of one slot in the memory of the worker. */
  readonly slotBytes?: number;
  /** The GPUs that are reserved for a task which has asked for some, as `CUDA_VISIBLE_DEVICES` names them. */
  readonly gpus?: readonly string[] | undefined;
  /** Aborts when the task is cancelled; soon after, the executor is killed. */
  readonly signal: AbortSignal;
  /** The same for code that never waits: true at once, in the middle of a loop. */
  readonly isCancelled: boolean;
  /** A task of a map says which call it is at, so that the dashboard can name one that hangs. */
  beginCall?(index: number): void;
  /** It has written so many bytes of results to files, and needs them no longer. */
  dropped?(bytes: number): void;
  /** The name of a signal to the whole job that may have cut the task's work short. */
  interruption?(): Promise<string | undefined> | string | undefined;
  /** Once it is cancelled: its executor is not killed for this long, so that its programs can stop. */
  cleansUp?(ms: number): void;
  /**
   * For a process that outlives the task: before the executor ends in good order, it calls `end` and
   * waits up to `ms` for the returned function to be called.
   *
   * @returns to be called when the process is gone, for whatever reason
   */
  beforeExecutorEnds?(end: () => unknown, ms: number): () => void;
  /** Ends such processes in all executors of the worker, and waits for them. No other task may be using one. */
  endKeptProcesses?(): Promise<void>;
  /** Leaves the slot to other tasks while this one goes on, for example to wait for them. */
  secede(): void;
  /**
   * Says that something is open, such as a client. If it still is when a task that has seceded ends,
   * the executor ends too instead of running other tasks.
   *
   * @returns to be called once, when it is closed
   */
  hold?(): () => void;
  cluster(): Promise<ClusterAccess>;
  /** Ends this run, by throwing; the scheduler picks a worker anew. */
  reschedule?(): never;
}

const taskKey = Symbol.for("acme.task");
const callKey = Symbol.for("acme.call");
const shared = globalThis as { [taskKey]?: RunningTask; [callKey]?: AsyncLocalStorage<unknown> };

/** Undefined outside of tasks. */
export const runningTask = (): RunningTask | undefined => shared[taskKey];

/** For executors: `get` answers {@link runningTask} in this thread from now on. */
export function provideRunningTask(get: () => RunningTask | undefined): void {
  Object.defineProperty(globalThis, taskKey, { get, configurable: true });
}

/** Holds the context of the call that runs, for each chain of promises. */
export function callStorage<Context>(): AsyncLocalStorage<Context> {
  shared[callKey] ??= new AsyncLocalStorage();
  return shared[callKey] as AsyncLocalStorage<Context>;
}

/** What a function has returned: a generator becomes a list, or a promise of one; other values stay. */
export function collectGenerator(value: unknown, isCancelled = () => false): unknown {
  if (typeof value !== "object" || value === null) return value;
  const tag = Object.prototype.toString.call(value);
  const items: unknown[] = [];
  const isEnough = (item: unknown) => items.push(item) > 0 && isCancelled();
  if (tag === "[object Generator]") {
    for (const item of value as Generator<unknown>) if (isEnough(item)) break;
    return items;
  }
  if (tag !== "[object AsyncGenerator]") return value;
  return (async () => {
    for await (const item of value as AsyncGenerator<unknown>) if (isEnough(item)) break;
    return items;
  })();
}
