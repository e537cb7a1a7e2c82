// The option types of `Client` and its methods, and the lists of option names used to validate them.

import { checkOptions, wrongArgument } from "@acme/protocol";
import type { ConnectOptions } from "./clusters/target.js";
import type { Futures } from "./delayed.js";
import type { AllOptions } from "./known-options.js";
import {
  type CallLimits,
  limitOptionKeys,
  type TaskOptions,
  taskOptionKeys,
} from "./task-options.js";

/** Options of {@link Client.submit}. */
export interface SubmitOptions extends TaskOptions, CallLimits {
  /** Key that identifies the task. Calls with the same key share one task, even if their functions differ. */
  readonly key?: string | undefined;
  /** Whether identical calls share one task and its result for as long as a future of it exists. Default false. */
  readonly pure?: boolean | undefined;
}

/** Options of {@link Client.map}. */
export interface MapOptions<B extends readonly unknown[] = []> extends TaskOptions, CallLimits {
  /** A prefix for the keys, or one key per call. */
  readonly key?: string | readonly string[] | undefined;
  /** Whether identical calls share one task, as in {@link SubmitOptions.pure}. Default false. */
  readonly pure?: boolean | undefined;
  /** Extra arguments passed to every call, after those from the lists. */
  readonly args?: Futures<B> | undefined;
}

/** Options of {@link Client.compute}. */
export interface ComputeOptions extends TaskOptions, CallLimits {
  /** Keys of an explicit graph to compute; default: all. */
  readonly keys?: readonly string[] | undefined;
  /** Whether tasks keep their graph keys, and so reuse live results of earlier graphs. Default false. */
  readonly pure?: boolean | undefined;
}

// The name lists are built once, because a program may call `submit` very many times.
const connectOptionNames = Object.keys({
  security: true,
  directToWorkers: true,
  timeoutMs: true,
  signal: true,
  closesCluster: true,
  onLog: true,
  reconnectMs: true,
  maxPending: true,
  collectGarbage: true,
} satisfies AllOptions<ConnectOptions>);

/** @throws ArgumentError */
export function checkConnectOptions(options: ConnectOptions): void {
  checkOptions(connectOptionNames, options);
  // Check this now. Otherwise a bad value would go unnoticed until the client failed to reconnect.
  const reconnectMs = options.reconnectMs ?? 0;
  if (typeof reconnectMs !== "number" || Number.isNaN(reconnectMs)) {
    throw wrongArgument("the option reconnectMs", reconnectMs, "milliseconds, or Infinity");
  }
  const { collectGarbage = true } = options;
  if (typeof collectGarbage !== "boolean") {
    throw wrongArgument("the option collectGarbage", collectGarbage, "true or false");
  }
}

const submitOptionKeys = {
  key: true,
  pure: true,
  ...limitOptionKeys,
  ...taskOptionKeys,
} satisfies AllOptions<SubmitOptions>;
export const submitOptionNames = Object.keys(submitOptionKeys);
export const mapOptionNames = Object.keys({
  args: true,
  ...submitOptionKeys,
} satisfies AllOptions<MapOptions>);
export const computeOptionNames = Object.keys({
  keys: true,
  pure: true,
  ...limitOptionKeys,
  ...taskOptionKeys,
} satisfies AllOptions<ComputeOptions>);
