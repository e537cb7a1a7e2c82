// Options of a client and of its methods, as users write them, and the names that each may have. They
// take effect in client.ts and what it calls.

import { checkOptions, wrongArgument } from "@acme/protocol";
import type { Futures } from "./delayed.js";
import type { All } from "./known-options.js";
import type { ConnectOptions } from "./target.js";
import { type CallLimits, ofLimits, ofTasks, type TaskOptions } from "./task-options.js";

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
