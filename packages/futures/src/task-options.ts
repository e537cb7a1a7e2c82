// Defines and validates the scheduling options of tasks, and converts them to their wire format.
import { inspect } from "node:util";
import type { ConstraintSpec } from "@acme/protocol";
import { ArgumentError } from "./errors.js";
import { getPacker, type Packer } from "./graph/packers.js";
import type { AnyFunction, BatchOptions } from "./graph/task-batch.js";
import type { AllOptions } from "./known-options.js";
import { teamPacker } from "./mpi/pack-for-team.js";

/** Scheduling options of tasks. Those that Dask also has mean the same. */
export interface TaskOptions {
  /** Number of times to retry a failed task; default 0. */
  readonly retries?: number | undefined;
  /** Scheduling priority: higher runs first; default 0. */
  readonly priority?: number | undefined;
  /** Addresses, names or hosts of the workers allowed to run the task; default (or empty): all. */
  readonly workers?: string | readonly string[] | undefined;
  /** Whether other workers may run the task if none of `workers` is available; default false. */
  readonly allowOtherWorkers?: boolean | undefined;
  /** Abstract worker resources that the task requires, such as `{ GPU: 1 }`. */
  readonly resources?: Readonly<Record<string, number>> | undefined;
  /** Number of worker slots (threads) that the task occupies; default 1. */
  readonly slots?: number | undefined;
  /**
   * Number of MPI processes that run each call together on an `MPICluster`. All get the same arguments and communicate
   * through `getTaskContext().comm`; rank 0 provides the result.
   */
  readonly ranks?: number | undefined;
  /** Whether the task runs in a worker thread (default) or a separate process. */
  readonly executor?: "thread" | "process" | undefined;
  /** Restricts the task to workers with at least this many milliseconds of lifetime left. */
  readonly maxDurationMs?: number | undefined;
  /** Restricts the task to workers with at least this many bytes of memory. */
  readonly memoryBytes?: number | undefined;
  /** Cancels the tasks when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** Limits on the total duration and the number of pending calls. */
export interface CallLimits {
  /** Milliseconds from submission, queueing included, until a task is stopped with CallTimeoutError; default: none. */
  readonly timeLimitMs?: number | undefined;
  /** Overrides the client's `maxPending` for this submission. */
  readonly maxPending?: number | undefined;
}

/** Names of the options that every way of calling functions has. */
export const taskOptionKeys = {
  retries: true,
  priority: true,
  workers: true,
  allowOtherWorkers: true,
  resources: true,
  slots: true,
  ranks: true,
  executor: true,
  maxDurationMs: true,
  memoryBytes: true,
  signal: true,
} satisfies AllOptions<TaskOptions>;

export const taskOptionNames = Object.keys(taskOptionKeys);

export const limitOptionKeys = {
  timeLimitMs: true,
  maxPending: true,
} satisfies AllOptions<CallLimits>;

/**
 * Validates task options and converts them to batch options.
 *
 * @throws ArgumentError for an invalid value
 */
export function batchOptions(options: TaskOptions): BatchOptions {
  validateTaskOptions(options);
  return {
    constraint: toConstraint(options),
    retries: options.retries ?? 0,
    userPriority: options.priority ?? 0,
  };
}

const isNonNegativeInteger = (value: unknown): boolean =>
  Number.isSafeInteger(value) && (value as number) >= 0;
const isNonNegativeNumber = (value: unknown): boolean =>
  Number.isFinite(value) && (value as number) >= 0;
const isString = (value: unknown): boolean => typeof value === "string";

/** The checks for each option. The scheduler would close the connection on an invalid value. */
const rules: readonly [keyof (TaskOptions & CallLimits), (value: unknown) => boolean, string][] = [
  ["retries", isNonNegativeInteger, "a whole number of at least 0"],
  ["priority", (value) => Number.isFinite(value), "a number"],
  ["workers", (value) => [value].flat().every(isString), "a string or a list of strings"],
  ["allowOtherWorkers", (value) => typeof value === "boolean", "true or false"],
  ["resources", isResourceMap, "an object of numbers of at least 0, such as { GPU: 1 }"],
  ["slots", (value) => isNonNegativeInteger(value) && value !== 0, "a whole number of at least 1"],
  ["ranks", (value) => isNonNegativeInteger(value) && value !== 0, "a whole number of at least 1"],
  ["executor", (value) => value === "thread" || value === "process", '"thread" or "process"'],
  ["maxDurationMs", isNonNegativeNumber, "a number of at least 0"],
  ["memoryBytes", isNonNegativeNumber, "a number of at least 0"],
  ["timeLimitMs", isNonNegativeNumber, "milliseconds, as a number of at least 0"],
];

function isResourceMap(value: unknown): boolean {
  return (
    typeof value === "object" && value !== null && Object.values(value).every(isNonNegativeNumber)
  );
}

function validateTaskOptions(options: TaskOptions & CallLimits): void {
  for (const [name, isValid, expected] of rules) {
    const value = options[name];
    if (value === undefined || isValid(value)) continue;
    throw new ArgumentError(`the option ${name} is ${inspect(value)}: give ${expected}`);
  }
}

function toConstraint(options: TaskOptions): ConstraintSpec | null {
  const { workers, ranks } = options;
  // An MPI worker offers one slot and one `MPI` resource per rank.
  const resources = ranks === undefined ? options.resources : { MPI: ranks, ...options.resources };
  const fields: [keyof ConstraintSpec, unknown][] = [
    ["workers", typeof workers === "string" ? [workers] : workers],
    ["allow_other_workers", options.allowOtherWorkers],
    ["resources", resources === undefined ? undefined : new Map(Object.entries(resources))],
    ["slots", options.slots ?? ranks],
    ["executor", options.executor],
    ["max_duration_ms", options.maxDurationMs],
    ["memory_bytes", options.memoryBytes],
  ];
  const definedFields = fields.filter(([, value]) => value !== undefined);
  return definedFields.length === 0 ? null : (Object.fromEntries(definedFields) as ConstraintSpec);
}

/** Returns the serializer for a function's calls: the MPI packer if `ranks` is set, or else the function's own. */
export const packerFor = (fn: AnyFunction, { ranks }: TaskOptions): Packer =>
  ranks === undefined ? getPacker(fn) : teamPacker(ranks);
