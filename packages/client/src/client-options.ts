// Options of a client and of its methods, as users write them, and the names that each may have. They
// take effect in client.ts and what it calls.
import type { Security } from "@acme/comm";
import { checkOptions, wrongArgument } from "@acme/protocol";
import type { ClientLogEntry } from "./core/index.js";
import type { Futures } from "./delayed.js";
import type { All } from "./known-options.js";
import { type CallLimits, ofLimits, ofTasks, type TaskOptions } from "./task-options.js";

export interface ConnectOptions {
  /** Certificates (PEM texts) to use instead of those that are found with the target. */
  readonly security?: Security | undefined;
  /**
   * true (default): large values go straight between this process and the workers; where a worker
   * cannot be reached, through the scheduler. false: always through the scheduler.
   */
  readonly directToWorkers?: boolean | undefined;
  /**
   * Milliseconds for finding the scheduler, connecting and registering; default 30 s. Where it is
   * given, a cluster that has no scheduler yet is waited for as long.
   */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** true: a cluster object that is connected to ends when this client is closed. */
  readonly closesCluster?: boolean | undefined;
  /**
   * Gets what is worth knowing, such as the events `"connection-lost"`, `"reconnected"` and
   * `"closed"` (the scheduler is gone for good). Default: warnings go to standard error.
   */
  readonly onLog?: ((entry: ClientLogEntry) => void) | undefined;
  /**
   * Milliseconds for which a scheduler that was lost is looked for, before the client closes and
   * what is pending is cancelled; default 5 minutes. `Infinity`: for ever.
   */
  readonly reconnectMs?: number | undefined;
  /**
   * Refuses calls with a TooManyPendingError while more than that many of this client are
   * unfinished; default: never.
   */
  readonly maxPending?: number | undefined;
  /**
   * true: collects garbage now and then to find futures that the program has dropped, which pauses it
   * briefly. false: their values stay until they are released, or V8 collects by itself. Default: the
   * setting `client.collect-garbage` (`ACME_CLIENT__COLLECT_GARBAGE`), else true.
   */
  readonly collectGarbage?: boolean | undefined;
}

export interface SubmitOptions extends TaskOptions, CallLimits {
  /** Key of the task. The same key names the same task, whatever it would compute. */
  readonly key?: string | undefined;
  /**
   * false (default): each call runs. true: the function gives the same for the same arguments, so
   * that equal calls share one task as long as one of their futures is there. An answer may then
   * be as old as the oldest of them.
   */
  readonly pure?: boolean | undefined;
}

export interface MapOptions<B extends readonly unknown[] = []> extends TaskOptions, CallLimits {
  /** A prefix for the keys, or one key per call. */
  readonly key?: string | readonly string[] | undefined;
  /** As for `submit`, call by call. */
  readonly pure?: boolean | undefined;
  /** Arguments that all calls share, after those of the lists. */
  readonly args?: Futures<B> | undefined;
}

export interface ComputeOptions extends TaskOptions, CallLimits {
  /** Keys of an explicit graph whose results are wanted; default: all. */
  readonly keys?: readonly string[] | undefined;
  /**
   * false (default): all calls run anew. true: tasks go by the keys that they have in the graph, so
   * that those of an earlier graph with the same keys are shared as long as their futures are there.
   */
  readonly pure?: boolean | undefined;
}

// Names of options are made into lists once: tasks may be submitted one by one, and be very many.

const connectNames = Object.keys({
  security: true,
  directToWorkers: true,
  timeoutMs: true,
  signal: true,
  closesCluster: true,
  onLog: true,
  reconnectMs: true,
  maxPending: true,
  collectGarbage: true,
} satisfies All<ConnectOptions>);

/** @throws ArgumentError */
export function checkConnectOptions(options: ConnectOptions): void {
  checkOptions(connectNames, options);
  // It would show only when the scheduler is lost, as a client that does not look for it.
  const reconnectMs = options.reconnectMs ?? 0;
  if (typeof reconnectMs !== "number" || Number.isNaN(reconnectMs)) {
    throw wrongArgument("the option reconnectMs", reconnectMs, "milliseconds, or Infinity");
  }
  const { collectGarbage = true } = options;
  if (typeof collectGarbage !== "boolean") {
    throw wrongArgument("the option collectGarbage", collectGarbage, "true or false");
  }
}

const ofSubmit = { key: true, pure: true, ...ofLimits, ...ofTasks } satisfies All<SubmitOptions>;
export const submitNames = Object.keys(ofSubmit);
export const mapNames = Object.keys({ args: true, ...ofSubmit } satisfies All<MapOptions>);
export const computeNames = Object.keys({
  keys: true,
  pure: true,
  ...ofLimits,
  ...ofTasks,
} satisfies All<ComputeOptions>);
