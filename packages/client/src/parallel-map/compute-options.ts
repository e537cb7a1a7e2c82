// What a computation may be told, what it gives for it, and whether it makes sense: everything that
// can be refused is refused before anything is written or sent.

import { inspect } from "node:util";
import type { Attributes } from "@acme/hdf5";
import { checkOptions } from "@acme/protocol";
import { spellingFor } from "@acme/runtime/text";
import { isPlainObject } from "@acme/runtime/values";
import type { Client } from "../client.js";
import { gracePeriods, isGracePeriod } from "../command/command.js";
import { type DeclaredFilesOptions, readDeclared } from "../command/declared-files.js";
import { isClient } from "../current-client.js";
import { ArgumentError } from "../errors.js";
import { mapLimits } from "../limits.js";
import { ofTasks, type TaskOptions } from "../task-options.js";
import {
  checkDims,
  type FileOutputKind,
  type ResultShape,
  resultDtype,
  resultLayout,
  type StorageRules,
} from "./calls/result-values.js";
import {
  clusterRules,
  type MapClusterOptions,
  type Rule,
  refuseContradictions,
  taskNeeds,
} from "./cluster-options.js";
import type { MapRules, RetryRules } from "./core/state.js";
import type { Coordinator } from "./detached/coordinator-facts.js";
import type { Inputs } from "./inputs.js";
import type { MapFailure } from "./map-errors.js";

/** How far a map is. */
export interface MapProgress {
  /** Calls that have ended, failed ones included. */
  readonly done: number;
  readonly failed: number;
  /** Of those that are done, the ones that were so from an earlier run. */
  readonly resumed: number;
  /** Infinity while the inputs have not told how many they are. */
  readonly total: number;
}

/** When and how a call that failed is made again. */
export interface RetryOptions {
  /** Attempts after the first. */
  readonly max: number;
  /** Milliseconds before the second attempt; default 500. */
  readonly backoffMs?: number | undefined;
  /** By how much that grows with each further one; default 2. */
  readonly backoffFactor?: number | undefined;
  /** Milliseconds that it grows to; default 60,000. */
  readonly backoffMaxMs?: number | undefined;
  /**
   * How much more memory the next attempt is given, if one died for want of it; default 2. It runs
   * on a worker that has that much, or on one of the largest.
   */
  readonly memoryFactor?: number | undefined;
}

/** Options of {@link ParallelMap.compute}; those of tasks go for each call. */
export interface ComputeMapOptions<O extends Output = Output, E extends OnError = OnError>
  extends Omit<TaskOptions, "retries">,
    DeclaredFilesOptions,
    MapClusterOptions {
  /**
   * What a failed call does to the others: `"throw"` (default) lets all end and throws then,
   * `"continue"` throws nothing and leaves its place empty, `"fail-fast"` cancels the others.
   */
  readonly onError?: E | undefined;
  /** Further attempts of a call that failed; default 0. */
  readonly retries?: number | RetryOptions | undefined;
  /** Milliseconds that one attempt of a call may take where it runs; default: any. */
  readonly timeLimitMs?: number | undefined;
  /**
   * Milliseconds between SIGTERM and SIGKILL however a program of `command()` is stopped, and that its
   * helpers may outlive it; default 5,000.
   */
  readonly gracePeriodMs?: number | undefined;
  /**
   * Calls that are read from the inputs and not yet taken from `run()`; default 10,000, on
   * large clusters 8 per slot.
   */
  readonly maxInFlight?: number | undefined;
  /** Calls that run at a time at most, such as the number of licences; default: as many as there are slots. */
  readonly parallelism?: number | undefined;
  /**
   * true (default): Ctrl-C, SIGTERM and SIGHUP end the map in good order and then the process, unless the
   * program listens for them itself. false: they are left alone.
   */
  readonly handleSignals?: boolean | undefined;
  /**
   * `"files"` (default): one HDF5 file per call and a container over them; `"single"`: one HDF5 file
   * that holds everything; `"serialized"`: one msgpack file per call, whatever it returned;
   * `"memory"`: the values; `"none"`: nothing is kept, the function saves what it finds by itself.
   */
  readonly output?: O | undefined;
  /** Folder for the files, relative to this process; default: a new `./ACME_<time>`. */
  readonly outputDir?: string | undefined;
  /**
   * Shape of all results together: `null` where calls are stacked, at most one `Infinity` where
   * results differ in length. The container then shows one array `result_0`. A result may also be one
   * flat array of as many elements, whose last dimension changes fastest.
   */
  readonly resultShape?: ResultShape | undefined;
  /**
   * numpy name of the element type of `result_0`. Default: that of the typed arrays that calls return;
   * with `resultShape` plain numbers are float64.
   */
  readonly resultDtype?: string | undefined;
  /**
   * Names for the dimensions of `resultShape`, in its order, as xarray shows them. Default: `call` where
   * calls are stacked, `dim_<i>` for the others.
   */
  readonly resultDims?: readonly string[] | undefined;
  /** Unit of `result_0`, such as `"mV"`; an attribute that plots and xarray know. */
  readonly units?: string | undefined;
  /**
   * Without `outputDir`: first remove run folders here, named `ACME_<time>`, in which nothing was
   * made for so many days; 0: all. Default: none is removed.
   */
  readonly cleanupThresholdDays?: number | undefined;
  /** How to go on with the run whose results are in `outputDir`, if there is one. */
  readonly resume?: ResumeOptions | undefined;
  /**
   * Default true: a result is on the disk before its call counts as done. False is faster, and a
   * loss of power may then cost results, which are computed again when the run is resumed.
   */
  readonly fsync?: boolean | undefined;
  /**
   * true: once the container holds all results, the files of the calls are removed, which takes a fraction
   * of the room; going on with the run works as ever. Default false: both are there.
   */
  readonly cleanupPayload?: boolean | undefined;
  /**
   * `"linked"`: the container refers to the files of the calls, which have to stay beside it, so results
   * are not stored twice. `"auto"` (default): it holds them itself, unless they are very large.
   */
  readonly container?: "auto" | "linked" | undefined;
  /** Attributes of the container, besides our own. */
  readonly attributes?: Attributes | undefined;
  /** Default: the current client, else a cluster of a registered kind, else this machine. */
  readonly client?: Client | undefined;
  /**
   * The interpreter for a function of `python()`, which each slot of our workers then starts: a path, a
   * command, or true for that of the active environment. Default: true, but with a `client` the calls go to
   * the Dask workers of its cluster.
   */
  readonly python?: string | true | undefined;
  /**
   * true: the cluster that the map used is ended with it, also one that was there; false: one that was
   * started for it stays, as the current client. `"auto"` (default): what was started is ended.
   */
  readonly stopClient?: "auto" | boolean | undefined;
  /**
   * Whole number below 2^32 from which the seed of each call is made, see `getTaskContext()`.
   * Default: a new one for each run, which is written down with its results.
   */
  readonly seed?: number | undefined;
  /**
   * false: only what is odd is printed; true: also what calls write with `console.log`, when they
   * have ended. Default: what is computed, a bar, and where results are.
   */
  readonly verbose?: boolean | undefined;
  /**
   * A log of the run: a path, or true for `ACME_<function>_<time>.log` beside the results, or in the
   * folder of this process where there are none; false: none. Default: true for results in files.
   */
  readonly logfile?: boolean | string | undefined;
  /** Called when calls have ended; once for several that ended together. */
  readonly onProgress?: ((progress: MapProgress) => void) | undefined;
  /** false: print nothing. Default: what is computed, a bar, and where results are, on stderr. */
  readonly progress?: boolean | undefined;
  /**
   * false: nothing is asked, also on a terminal. Default true: where jobs do not start in time, or
   * after a dry run, whoever sits there is asked; a question that nobody answers answers itself.
   */
  readonly interactive?: boolean | undefined;
  /**
   * Whom advice is for: `"program"` (default) tells what to write in a program, `"shell"` what to type
   * after `acme`.
   */
  readonly advice?: "program" | "shell" | undefined;
}

/** Options of {@link ParallelMap.compute} alone. */
export interface ComputeOnlyOptions {
  /**
   * true: the calls are made here, in this process, one after the other, on no cluster. Breakpoints
   * work, and the first error is thrown as the function threw it.
   */
  readonly debug?: boolean | undefined;
  /**
   * true: one call, picked at random, is made here first; what it took is printed, and on a terminal
   * you are asked whether to go on.
   */
  readonly dryRun?: boolean | undefined;
}

/** A function, its calls and what was asked for: what a run is made from. */
export interface MapPlan {
  readonly fn: (...args: never[]) => unknown;
  /** As they were when the run was asked for. */
  readonly inputs: Inputs;
  readonly options: ComputeMapOptions;
  /** Where calls read relative paths; default: the working directory of this process. */
  readonly cwd?: string | undefined;
  /** What to tell when the calls begin. */
  readonly note?: string | undefined;
  /** The calls are made in this process: by the function itself, and what one throws is thrown. */
  readonly isHere?: boolean;
  /** Bytes that a worker needs, by a few calls on this machine. */
  readonly estimateMemory?: () => Promise<number | undefined>;
  /** This process coordinates a detached run. */
  readonly coordinator?: Coordinator | undefined;
  /** Told the path of the container as soon as it is there. */
  readonly onContainer?: (path: string | undefined) => void;
}

/** The same, and what was asked for in vain. */
export interface CheckedStorage extends StorageRules {
  readonly notes: readonly string[];
}

const isBoolean = (value: unknown): boolean => typeof value === "boolean";
const isText = (value: unknown): boolean => typeof value === "string";
const isSeed = (value: unknown): boolean =>
  Number.isSafeInteger(value) && Number(value) >= 0 && Number(value) < mapLimits.seeds;

function isResume(value: unknown): boolean {
  const { update = false, plan = false, redo = [] } = (value ?? {}) as ResumeOptions;
  return (
    isBoolean(update) && isBoolean(plan) && Array.isArray(redo) && redo.every(Number.isSafeInteger)
  );
}

const trueOrFalse: Rule = [isBoolean, "true or false"];

/** Every option, with a rule where another value would mean something else than was meant. */
const rules: Readonly<Record<keyof ComputeMapOptions, Rule | true>> = {
  output: true,
  outputDir: [isText, "a path"],
  resultShape: true,
  resultDtype: true,
  resultDims: true,
  units: [isText, 'a text such as "mV"'],
  cleanupPayload: trueOrFalse,
  container: [(value) => value === "auto" || value === "linked", '"auto" or "linked"'],
  attributes: true,
  cleanupThresholdDays: true,
  resume: [
    isResume,
    "{ update, plan, acceptNewCode } as true or false, and redo as a list of whole numbers",
  ],
  needs: true,
  makes: true,
  fsync: true,
  client: true,
  ...clusterRules,
  python: [(value) => value === true || (isText(value) && value !== ""), "an interpreter, or true"],
  stopClient: [(value) => value === "auto" || isBoolean(value), '"auto", true or false'],
  seed: [isSeed, "below 2^32, from 0 on"],
  verbose: trueOrFalse,
  logfile: [(value) => isText(value) || isBoolean(value), "a path, true or false"],
  onProgress: true,
  progress: true,
  interactive: trueOrFalse,
  advice: [(value) => value === "program" || value === "shell", '"program" or "shell"'],
  onError: true,
  timeLimitMs: true,
  gracePeriodMs: [isGracePeriod, gracePeriods],
  maxInFlight: true,
  parallelism: true,
  handleSignals: true,
  ...ofTasks,
};

const names = Object.keys(rules) as (keyof ComputeMapOptions)[];

const ofArrays = ["resultShape", "resultDtype", "resultDims", "units"] as const;

const ofFiles = [
  "container",
  "cleanupPayload",
  "attributes",
  "cleanupThresholdDays",
  "resume",
  "fsync",
] as const;

/** Options that mean nothing with an output: what ACME warns of, we do. */
const uselessWith: Readonly<Record<Output, readonly (keyof ComputeMapOptions)[]>> = {
  files: [],
  single: [],
  serialized: [...ofArrays, "container", "cleanupPayload", "attributes"],
  memory: ["resultDims", "units", "outputDir", ...ofFiles],
  none: [...ofArrays, ...ofFiles],
};

/** @throws ArgumentError for options that do not exist, or contradict each other */
export function storageRules(options: ComputeMapOptions): CheckedStorage {
  refuseWrong(options);
  readDeclared(options);
  const { output = "files" } = options;
  if (!Object.hasOwn(uselessWith, output)) {
    const outputs = Object.keys(uselessWith).map((name) => `"${name}"`);
    throw new ArgumentError(`output "${output}" is unknown: give ${outputs.join(", ")}`);
  }
  const dtype = options.resultDtype === undefined ? null : resultDtype(options.resultDtype);
  const shape = options.resultShape;
  const layout = shape === undefined ? null : resultLayout(shape, dtype);
  if (options.resultDims !== undefined) checkDims(options.resultDims, shape);
  const kind = output === "memory" || output === "none" ? undefined : output;
  const useless = uselessWith[output].filter((name) => options[name] !== undefined);
  const spell = spellingFor(options.advice);
  const notes = useless.map((name) => `${spell(name)} does nothing with output "${output}"`);
  if (options.units !== undefined && shape === undefined) {
    notes.push(`units does nothing without ${spell("resultShape")}`);
  }
  const isArray = output !== "serialized" && output !== "none";
  if (!isArray) return { layout: null, dtype: null, kind, notes };
  return { layout, dtype: layout?.dtype ?? dtype, kind, notes };
}

/** A misspelt option would be ignored without a word, and results go where nobody looks. */
function refuseWrong(options: ComputeMapOptions): void {
  checkOptions(names, options);
  refuseContradictions(options);
  const { client } = options;
  if (client !== undefined && !isClient(client)) {
    throw new ArgumentError(
      "the option client is no Client: give what `await Client.connect(…)` resolves with",
    );
  }
  if (client !== undefined && options.local === true) {
    throw new ArgumentError(
      (spell) =>
        `${spell("local: true", "--local")} starts a cluster here, but another is given: leave one out`,
    );
  }
  if (options.container === "linked" && (options.cleanupPayload || options.output === "single")) {
    throw new ArgumentError(
      (spell) =>
        `${spell('container: "linked"', "--container linked")} needs the files of the calls, which ` +
        `${options.cleanupPayload ? spell("cleanupPayload") : 'output "single"'} removes: leave one out`,
    );
  }
  for (const name of names) {
    const [value, rule] = [options[name], rules[name]];
    if (value === undefined || rule === true || rule[0](value)) continue;
    throw new ArgumentError(
      (spell) => `the option ${spell(name)} is ${inspect(value)}: give ${rule[1]}`,
    );
  }
}

/** A client alone is plain enough. @throws ArgumentError for something else than options */
export function optionsOf<O extends object>(given: O): O {
  if (isClient(given)) return { client: given } as unknown as O;
  if (!isPlainObject(given)) checkOptions(names, given);
  return given;
}

/** What may be told about going on with a run. */
export interface ResumeOptions {
  /**
   * Keep the results of an earlier version of the function, and compute the rest with this one.
   * Default: a run with another version is refused.
   */
  readonly acceptNewCode?: boolean | undefined;
  /**
   * Bring the folder in line with this map: compute the calls that are new, or whose code or files have
   * changed, and keep the others. Default: any such difference is refused.
   */
  readonly update?: boolean | undefined;
  /** Print what `update` would do, change nothing, and resolve with no results. */
  readonly plan?: boolean | undefined;
  /** The `taskId`s of calls to compute again, although nothing has changed. */
  readonly redo?: readonly number[] | undefined;
}

/**
 * Where results go: a file each with a container over them, one container that holds all, a
 * msgpack file each, back to the caller, or nowhere because the function keeps them itself.
 */
export type Output = "files" | "single" | "serialized" | "memory" | "none";

/** What `onError` may say. */
export type OnError = "throw" | "continue" | "fail-fast";

/**
 * What `compute` resolves with: paths, the values, or with `"none"` nothing; with `"continue"` some
 * may be missing. `"single"` gives one path, that of the container.
 */
export type Computed<R, O extends Output, E extends OnError = "throw"> = O extends "memory"
  ? (Awaited<R> | (E extends "continue" ? undefined : never))[]
  : O extends "none"
    ? undefined
    : O extends "single"
      ? string[]
      : (string | (E extends "continue" ? null : never))[];

/** The last word on one call of a map; see `ParallelMap.run`. */
export type CallResult<R, O extends Output> = CallDone<R, O> | CallFailed;

/** A call with a result: its value, or the path of its file. */
export type CallDone<R, O extends Output> = {
  readonly index: number;
  readonly status: "done";
  /** Attempts of this run; 0 if the result is that of an earlier one. */
  readonly attempts: number;
  /** Milliseconds that the call took where it ran, its file included; undefined if done before. */
  readonly durationMs: number | undefined;
} & (O extends "memory"
  ? { readonly value: Awaited<R> }
  : O extends "none"
    ? unknown
    : { readonly path: string });

/** A call without one, after its last attempt. */
export interface CallFailed extends MapFailure {
  readonly status: "failed";
}

/** @throws ArgumentError for values that mean nothing */
export function mapRules(options: ComputeMapOptions): MapRules {
  const { onError = "throw", timeLimitMs } = options;
  if (onError !== "throw" && onError !== "continue" && onError !== "fail-fast") {
    throw new ArgumentError(`onError "${onError}" is unknown: give throw, continue or fail-fast`);
  }
  for (const name of ["maxInFlight", "parallelism"] as const) {
    const count = options[name];
    if (count === undefined || (Number.isSafeInteger(count) && count > 0)) continue;
    throw new ArgumentError(`${name} is ${count}: give a whole number from 1 on`);
  }
  if (timeLimitMs !== undefined && !(timeLimitMs > 0 && timeLimitMs <= mapLimits.timeLimitMaxMs)) {
    throw new ArgumentError(
      (spell) =>
        `${spell("timeLimitMs")} is ${timeLimitMs}: give milliseconds above 0, up to ${mapLimits.timeLimitMaxMs}`,
    );
  }
  return {
    onError,
    maxInFlight: options.maxInFlight ?? null,
    parallelism: options.parallelism ?? null,
    retries: retryRules(options.retries ?? 0),
    memoryBytes: taskNeeds(options).memoryBytes ?? null,
  };
}

function retryRules(given: number | RetryOptions): RetryRules {
  const options = typeof given === "number" ? { max: given } : given;
  const rules: RetryRules = {
    max: options.max,
    backoffMs: options.backoffMs ?? mapLimits.backoffMs,
    backoffMaxMs: options.backoffMaxMs ?? mapLimits.backoffMaxMs,
    backoffFactor: options.backoffFactor ?? mapLimits.backoffFactor,
    memoryFactor: options.memoryFactor ?? mapLimits.memoryFactor,
  };
  const isRight =
    Number.isSafeInteger(rules.max) &&
    rules.max >= 0 &&
    [rules.backoffMs, rules.backoffMaxMs].every((ms) => Number.isFinite(ms) && ms >= 0) &&
    [rules.backoffFactor, rules.memoryFactor].every((x) => Number.isFinite(x) && x >= 1);
  if (isRight) return rules;
  throw new ArgumentError(
    "retries is a whole number from 0 on, or { max, backoffMs, backoffMaxMs, backoffFactor, " +
      "memoryFactor }: max as before, times from 0 on, factors from 1 on",
  );
}

export const leavesFiles = (output: Output): output is FileOutputKind =>
  output !== "memory" && output !== "none";
