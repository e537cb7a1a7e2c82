// Defines the options of `compute()` (`ComputeMapOptions`), its result types, and `MapDefinition`, which bundles a
// function with its inputs and options. `storageRules` and `mapRules` validate the options before anything is written
// or sent, and derive the rules for storing results and for running calls.

import { inspect } from "node:util";
import { type DeclaredFilesOptions, readDeclared } from "@acme/calls";
import type { Source } from "@acme/changes";
import type { Client, TaskOptions } from "@acme/futures";
import { isClient } from "@acme/futures";
import type { Attributes } from "@acme/hdf5";
import { ArgumentError, checkOptions } from "@acme/protocol";
import {
  checkDims,
  type FileOutputKind,
  type ResultShape,
  resultDtype,
  resultLayout,
  type StorageRules,
} from "@acme/runs";
import { computeOptionNames, mapOptions, spellingFor } from "@acme/runtime/text";
import { isPlainObject } from "@acme/runtime/values";
import type { MapRules, RetryRules } from "../core/state.js";
import type { MapFailure } from "../errors/map-errors.js";
import type { Inputs } from "../inputs/inputs.js";
import type { MapLines } from "../python/served-lines.js";
import { type MapClusterOptions, rejectConflicts, taskResources } from "./cluster-options.js";
import type { Coordinator } from "./coordinator-info.js";
import { optionLimits } from "./limits.js";
import { getOptionCheck } from "./option-checks.js";
import type { ProgramState } from "./program-state.js";
import type { EarlierStage, Foreground } from "./stage-options.js";

/** Progress of a map, as passed to `onProgress`. */
export interface MapProgress {
  /** Number of finished calls, including failed ones. */
  readonly done: number;
  /** Number of failed calls. */
  readonly failed: number;
  /** Number of results reused from an earlier run. */
  readonly resumed: number;
  /** Total number of calls; Infinity until lazy inputs are exhausted. */
  readonly total: number;
}

/** Retry policy for failed calls. */
export interface RetryOptions {
  /** Maximum number of retries after the first attempt. */
  readonly max: number;
  /** Delay before the first retry, in milliseconds; default 500. */
  readonly backoffMs?: number | undefined;
  /** Factor by which the delay grows with each retry; default 2. */
  readonly backoffFactor?: number | undefined;
  /** Maximum delay in milliseconds; default 60,000. */
  readonly backoffMaxMs?: number | undefined;
  /**
   * Factor by which the memory requirement grows after an out-of-memory failure, up to the largest worker; default 2.
   */
  readonly memoryFactor?: number | undefined;
}

/** Options of {@link ParallelMap.compute}. Task options apply to each call. */
export interface ComputeMapOptions<O extends Output = Output, E extends OnError = OnError>
  extends Omit<TaskOptions, "retries">,
    DeclaredFilesOptions,
    MapClusterOptions {
  /**
   * What happens when a call fails. `"throw"` (default) finishes the other calls and then throws, `"continue"` leaves
   * the result empty without throwing, and `"fail-fast"` cancels the other calls.
   */
  readonly onError?: E | undefined;
  /** Number of times to retry a failed call, or a retry policy; default 0. */
  readonly retries?: number | RetryOptions | undefined;
  /**
   * Whether calls continue from their own files. A call whose job ends then starts again in another job, without
   * using `retries`, for as long as it makes progress; default false.
   */
  readonly checkpoints?: boolean | undefined;
  /** Time limit for each attempt of a call, in milliseconds of run time; default: none. */
  readonly timeLimitMs?: number | undefined;
  /** Milliseconds between SIGTERM and SIGKILL for a `command()` and its leftover child processes; default 5,000. */
  readonly gracePeriodMs?: number | undefined;
  /**
   * Maximum number of calls that have been read from the inputs but not yet consumed from `run()`. Default:
   * 10,000 or 8 per slot, whichever is larger.
   */
  readonly maxInFlight?: number | undefined;
  /** Maximum number of concurrent calls, for example to fit a licence limit; default: one per slot. */
  readonly parallelism?: number | undefined;
  /**
   * Whether Ctrl-C, SIGTERM and SIGHUP stop the map cleanly and then exit the process, unless the program has its own
   * handlers for them. Default true.
   */
  readonly handleSignals?: boolean | undefined;
  /**
   * How results are stored. `"files"` (default): one HDF5 file per call plus a container; `"packed"`: the same
   * container, with results and logs appended to a few files; `"single"`: one HDF5 file; `"serialized"`: one msgpack
   * file per call; `"memory"`: returned as values; `"none"`: discarded.
   */
  readonly output?: O | undefined;
  /** Run folder for the results, relative to the working directory; default: a new `./ACME_<time>`. */
  readonly outputDir?: string | undefined;
  /**
   * Shape of the array `result_0` into which all results are stacked. `null` marks the call axis, and at most one
   * `Infinity` a length that varies. A call may also return its result as a flat array in row-major order.
   */
  readonly resultShape?: ResultShape | undefined;
  /** NumPy dtype of `result_0`. Default: that of the returned typed arrays; with `resultShape`, numbers are float64. */
  readonly resultDtype?: string | undefined;
  /** Dimension names of `resultShape`, as shown by xarray. Default: `call` for the call axis, else `dim_<i>`. */
  readonly resultDims?: readonly string[] | undefined;
  /** Physical unit of `result_0`, such as `"mV"`, stored as an attribute. */
  readonly units?: string | undefined;
  /** Without `outputDir`, first deletes `ACME_<time>` folders unchanged for this many days (0: all). Default: none. */
  readonly cleanupThresholdDays?: number | undefined;
  /** How to resume an existing run in `outputDir`. */
  readonly resume?: ResumeOptions | undefined;
  /** Whether to flush each result to disk; default true. False is faster, but a power loss may lose results. */
  readonly fsync?: boolean | undefined;
  /** Whether to delete the per-call files once the container holds all results; default false. Resuming still works. */
  readonly cleanupPayload?: boolean | undefined;
  /**
   * Whether the container copies the results (`"auto"`, the default, unless they are very large) or only links to the
   * per-call files, which must then stay next to it (`"linked"`).
   */
  readonly container?: "auto" | "linked" | undefined;
  /** Additional HDF5 attributes to store in the container. */
  readonly attributes?: Attributes | undefined;
  /** Client to run on. Default: the current client, else a new cluster from a provider, else a local one. */
  readonly client?: Client | undefined;
  /**
   * Interpreter that the workers start for a `python()` function: a path, a command, or true for the active
   * environment. Default true; with a `client`, the calls go to its cluster's Dask workers instead.
   */
  readonly python?: string | true | undefined;
  /**
   * Number of calls of a `python()` function after which its process is replaced; with 1, no call sees the global
   * state of another. Default: no limit. A `command()` always has one process per call. Refused for JavaScript
   * functions and on Dask workers, whose processes a map cannot replace.
   */
  readonly callsPerProcess?: number | undefined;
  /**
   * Whether the processes of a `python()` function stay for the next map, which saves it the imports of installed
   * packages. That needs workers that outlive the map. By default they serve a map with the same code, with `true`
   * any map with this option, and with `false` none. The setting `map.reuse-processes` changes the default.
   */
  readonly reuseProcesses?: boolean | undefined;
  /**
   * Whether to shut down the cluster afterwards. `"auto"` (default): only if the map started it; true: always; false:
   * never, and a newly started cluster becomes the current client.
   */
  readonly stopClient?: "auto" | boolean | undefined;
  /** Base seed (an integer below 2^32) for the per-call seeds of `getTaskContext()`. Default: random, and recorded. */
  readonly seed?: number | undefined;
  /**
   * How much to print. False: only warnings. True: also the details of the log file, such as addresses, and
   * the calls' console output. Default: progress and a summary.
   */
  readonly verbose?: boolean | undefined;
  /**
   * Log file: a path, false, or true for `ACME_<function>_<time>.log`. Default: true if results are stored in files.
   */
  readonly logfile?: boolean | string | undefined;
  /** Called when calls finish; calls that finish together cause one invocation. */
  readonly onProgress?: ((progress: MapProgress) => void) | undefined;
  /**
   * Patterns of files to exclude from dependency tracking, such as `"cache/"` or `"*.log"`. They apply to
   * files that calls open and files in input folders, but never to code, arguments or `needs`. They are
   * stored with the run.
   */
  readonly ignore?: string | readonly string[] | undefined;
  /**
   * Whether programs and Python processes run with a preloaded library that records the files they open, so
   * that an update notices changes to them. Default: the setting `map.observe`, else true.
   */
  readonly observe?: boolean | undefined;
  /**
   * The runs that must have ended, with all their results, before this map starts. A map whose stored results depend
   * on a run in progress waits for it without this option.
   */
  readonly after?: EarlierStage | readonly EarlierStage[] | undefined;
  /** @internal Whether the map's batch jobs stay for the next map with this option, until `endKeptJobs`. */
  readonly keepsJobs?: boolean | undefined;
  /** @internal Present if the map's Python processes have lines to the user's program. */
  readonly lines?: MapLines | undefined;
  /** @internal Warnings from when `acme map` read the inputs. They are stored with the run. */
  readonly inputWarnings?: readonly string[] | undefined;
  /** @internal What `acme map` found ambiguous in the inputs. It stops any map that does not only resume. */
  readonly inputAmbiguities?: readonly string[] | undefined;
  /** @internal The tables and lists from which `acme map` read the inputs, as absolute paths. */
  readonly inputFiles?: readonly string[] | undefined;
  /** Whether to print status messages and a progress bar to stderr; default true. */
  readonly progress?: boolean | undefined;
  /** Whether to prompt on a terminal after a dry run or when jobs start late; default true. Prompts time out. */
  readonly interactive?: boolean | undefined;
  /**
   * Whether messages suggest API options (`"program"`, the default), the flags of `acme map` (`"shell"`) or of
   * `acme sbatch`, or Python's keywords.
   */
  readonly advice?: "program" | "shell" | "sbatch" | "python" | undefined;
}

/** Options that apply only to {@link ParallelMap.compute}. */
export interface ComputeOnlyOptions {
  /** Whether to run the calls serially in this process, so that breakpoints work and errors are thrown unchanged. */
  readonly debug?: boolean | undefined;
  /** Whether to first run one random call locally, print its time and memory, and on a terminal ask to continue. */
  readonly dryRun?: boolean | undefined;
}

export type MapInFolder = MapDefinition & { readonly cwd: string };

/** The function, inputs and options from which a run is created. */
export interface MapDefinition {
  readonly fn: (...args: never[]) => unknown;
  /** The inputs as they were when the run was requested. */
  readonly inputs: Inputs;
  readonly options: ComputeMapOptions;
  /** The folder against which calls resolve relative paths; default: the working directory of this process. */
  readonly cwd?: string | undefined;
  /** The command line, variables and time zone of the calls; default: those of this process. */
  readonly program?: ProgramState | undefined;
  /** A message to print when the calls start. */
  readonly note?: string | undefined;
  /** Whether to call the function directly in this process, and rethrow its errors unchanged. */
  readonly isHere?: boolean;
  /** Estimates the bytes of memory that a worker needs, by running a few calls on this machine. */
  readonly estimateMemory?: () => Promise<number | undefined>;
  /** Whether the start time or dependency in the job options has been satisfied. The map's clusters set this flag. */
  readonly delayedStart?: { hasCome: boolean };
  /** Whether the job options were inherited from the run that is being resumed. */
  readonly keepsJobOptions?: boolean;
  /** The positions of the only calls that may be computed. By default, all may. */
  readonly only?: readonly number[] | undefined;
  /**
   * `view`: the run is only compared with the files on disk. `provisional` and `deferred`: the first and the second
   * step of a detached map that waits for earlier stages; see `detached/deferred.ts`.
   */
  readonly comparison?: "view" | "provisional" | "deferred" | undefined;
  /** In the second step, the files that those stages have written. */
  readonly stageOutputs?: ReadonlySet<string>;
  /** Set in a view if the interpreter is only a substitute for that of the run. */
  readonly hasOtherPython?: boolean;
  /** Set if opening the run waits for earlier stages. */
  readonly foreground?: Foreground | undefined;
  /** Set if this process coordinates a detached run. */
  readonly coordinator?: Coordinator | undefined;
  /** The modules of a Python function as they were when the map began. A run folder has its own copies. */
  readonly sources?: readonly Source[] | undefined;
  /** Called with the path of the container as soon as the container exists. */
  readonly onContainer?: (path: string | undefined) => void;
}

/** The storage rules, with messages about options that have no effect. */
export interface CheckedStorage extends StorageRules {
  readonly notes: readonly string[];
}

// Has the compiler check that the table of map options and `ComputeMapOptions` list the same names.
const optionNames = computeOptionNames() satisfies (keyof ComputeMapOptions)[];
mapOptions satisfies Record<keyof ComputeMapOptions, unknown>;

const arrayOptionNames = ["resultShape", "resultDtype", "resultDims", "units"] as const;

const fileOptionNames = [
  "container",
  "cleanupPayload",
  "attributes",
  "cleanupThresholdDays",
  "resume",
  "ignore",
  "fsync",
] as const;

/** The options that have no effect with each kind of output. They cause a warning, as in Python's ACME. */
const ignoredByOutput: Readonly<Record<Output, readonly (keyof ComputeMapOptions)[]>> = {
  files: [],
  packed: [],
  single: [],
  serialized: [...arrayOptionNames, "container", "cleanupPayload", "attributes"],
  memory: ["resultDims", "units", "outputDir", ...fileOptionNames],
  none: [...arrayOptionNames, ...fileOptionNames],
};

/** @throws ArgumentError for options that do not exist, or contradict each other */
export function storageRules(options: ComputeMapOptions): CheckedStorage {
  validateOptions(options);
  readDeclared(options);
  const { output = "files" } = options;
  if (!Object.hasOwn(ignoredByOutput, output)) {
    const outputs = Object.keys(ignoredByOutput).map((name) => `"${name}"`);
    throw new ArgumentError(`output "${output}" is unknown: give ${outputs.join(", ")}`);
  }
  const dtype = options.resultDtype === undefined ? null : resultDtype(options.resultDtype);
  const shape = options.resultShape;
  const layout = shape === undefined ? null : resultLayout(shape, dtype);
  if (options.resultDims !== undefined) checkDims(options.resultDims, shape);
  const kind = output === "memory" || output === "none" ? undefined : output;
  const ignoredNames = ignoredByOutput[output].filter((name) => options[name] !== undefined);
  const spell = spellingFor(options.advice);
  const notes = ignoredNames.map((name) => `${spell(name)} does nothing with output "${output}"`);
  if (options.units !== undefined && shape === undefined) {
    notes.push(`units does nothing without ${spell("resultShape")}`);
  }
  const isArray = output !== "serialized" && output !== "none";
  if (!isArray) return { layout: null, dtype: null, kind, notes };
  return { layout, dtype: layout?.dtype ?? dtype, kind, notes };
}

/**
 * Rejects unknown, invalid and conflicting options. Ignoring a misspelt option could send results to the
 * wrong place.
 */
function validateOptions(options: ComputeMapOptions): void {
  checkOptions(optionNames, options);
  rejectConflicts(options);
  const { client } = options;
  if (client !== undefined && !isClient(client)) {
    throw new ArgumentError(
      "the option client is not a Client: give what `await Client.connect(…)` resolves with",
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
  if (options.container === "linked" && options.output === "packed") {
    throw new ArgumentError(
      (spell) =>
        `${spell('container: "linked"', "--container linked")} needs a file for each call, which ` +
        `${spell('output: "packed"', "--pack")} does not write: leave one out`,
    );
  }
  for (const name of optionNames) {
    const value = options[name];
    const check = getOptionCheck(name);
    if (value === undefined || check === undefined || check.isValid(value)) continue;
    throw new ArgumentError(
      (spell) => `the option ${spell(name)} is ${inspect(value)}: give ${check.expected}`,
    );
  }
}

/**
 * Returns the options, accepting a bare client as shorthand for `{ client }`.
 *
 * @throws ArgumentError if the argument is neither a client nor an options object
 */
export function normalizeOptions<O extends object>(optionsOrClient: O): O {
  if (isClient(optionsOrClient)) return { client: optionsOrClient } as unknown as O;
  if (!isPlainObject(optionsOrClient)) checkOptions(optionNames, optionsOrClient);
  return optionsOrClient;
}

/** Options for resuming or updating an existing run. */
export interface ResumeOptions {
  /** Whether to keep existing results although the function has changed. By default such a run is refused. */
  readonly acceptNewCode?: boolean | undefined;
  /** Whether to compute only new calls and those whose code or files changed. By default changes are refused. */
  readonly update?: boolean | undefined;
  /** Whether to only print what `update` would do, and resolve without results. */
  readonly plan?: boolean | undefined;
  /** The `taskId`s of calls to recompute even if they are up to date, or `"doubtful"` for all doubtful results. */
  readonly redo?: readonly number[] | "doubtful" | undefined;
  /**
   * Whether to keep the results that would otherwise stop the map, and to record today's state for them. With
   * `update`, those are the doubtful results, and without it the outdated ones too.
   */
  readonly acceptChanges?: boolean | undefined;
  /** @internal With `update` or `plan`: the inputs may differ, but other changes count as in a plain resume. */
  readonly isRepeat?: boolean | undefined;
  /** @internal Computes the doubtful results, because nobody is there to decide about them. */
  readonly isUnattended?: boolean | undefined;
}

/** How the results of a map are stored; see {@link ComputeMapOptions.output}. */
export type Output = "files" | "packed" | "single" | "serialized" | "memory" | "none";

/** How a map reacts to a failed call; see {@link ComputeMapOptions.onError}. */
export type OnError = "throw" | "continue" | "fail-fast";

/**
 * The result of `compute()`, depending on `output`: file paths by default, values for `"memory"`, the
 * container's path for `"packed"`, a list with that path for `"single"`, and nothing for `"none"`.
 */
export type Computed<R, O extends Output, E extends OnError = "throw"> = O extends "memory"
  ? (Awaited<R> | (E extends "continue" ? undefined : never))[]
  : O extends "none"
    ? undefined
    : O extends "single"
      ? string[]
      : O extends "packed"
        ? string
        : (string | (E extends "continue" ? null : never))[];

/** The final outcome of one call, as yielded by {@link ParallelMap.run}. */
export type CallResult<R, O extends Output> = CallDone<R, O> | CallFailed;

/** A successful call, with its value or the path of its result file. */
export type CallDone<R, O extends Output> = {
  /** The position of the call in the inputs. */
  readonly index: number;
  /** Distinguishes a successful call from a failed one. */
  readonly status: "done";
  /** Number of attempts in this run; 0 if the result was reused from an earlier run. */
  readonly attempts: number;
  /** Run time of the call in milliseconds, including writing its result file. Undefined for a reused result. */
  readonly durationMs: number | undefined;
} & (O extends "memory"
  ? { readonly value: Awaited<R> }
  : O extends "none"
    ? unknown
    : { readonly path: string });

/** A call whose last attempt failed. */
export interface CallFailed extends MapFailure {
  /** Distinguishes a failed call from a successful one. */
  readonly status: "failed";
}

/**
 * Returns the rules for failures, retries and concurrency, with defaults applied.
 *
 * @throws ArgumentError if a value is invalid
 */
export function mapRules(options: ComputeMapOptions): MapRules {
  const { onError = "throw", timeLimitMs } = options;
  if (onError !== "throw" && onError !== "continue" && onError !== "fail-fast") {
    throw new ArgumentError(
      (spell) =>
        `${spell("onError", "--on-error")} "${onError}" is unknown: give throw, continue or fail-fast`,
    );
  }
  for (const name of ["maxInFlight", "parallelism"] as const) {
    const count = options[name];
    if (count === undefined || (Number.isSafeInteger(count) && count > 0)) continue;
    throw new ArgumentError(`${name} is ${count}: give a whole number of at least 1`);
  }
  if (
    timeLimitMs !== undefined &&
    !(timeLimitMs > 0 && timeLimitMs <= optionLimits.timeLimitMaxMs)
  ) {
    const rangeMessage = (unit: string, ms: number) =>
      `${timeLimitMs / ms}: give ${unit} above 0, up to ${optionLimits.timeLimitMaxMs / ms}`;
    const text = rangeMessage("milliseconds", 1);
    throw new ArgumentError(
      (spell) => `${spell("timeLimitMs")} is ${spell(text, text, rangeMessage("seconds", 1000))}`,
    );
  }
  if (options.checkpoints && !writesFiles(options.output ?? "files")) {
    throw new ArgumentError(
      (spell) =>
        `${spell("checkpoints")} needs a run folder, in which starts are recorded: leave out ${spell("output")}`,
    );
  }
  return {
    onError,
    ...(options.checkpoints && { neverBatch: true }),
    maxInFlight: options.maxInFlight ?? null,
    parallelism: options.parallelism ?? null,
    retries: retryRules(options.retries ?? 0),
    memoryBytes: taskResources(options).memoryBytes ?? null,
  };
}

function retryRules(retries: number | RetryOptions): RetryRules {
  const options = typeof retries === "number" ? { max: retries } : retries;
  const rules: RetryRules = {
    max: options.max,
    backoffMs: options.backoffMs ?? optionLimits.backoffMs,
    backoffMaxMs: options.backoffMaxMs ?? optionLimits.backoffMaxMs,
    backoffFactor: options.backoffFactor ?? optionLimits.backoffFactor,
    memoryFactor: options.memoryFactor ?? optionLimits.memoryFactor,
  };
  const areRulesValid =
    Number.isSafeInteger(rules.max) &&
    rules.max >= 0 &&
    [rules.backoffMs, rules.backoffMaxMs].every((ms) => Number.isFinite(ms) && ms >= 0) &&
    [rules.backoffFactor, rules.memoryFactor].every((x) => Number.isFinite(x) && x >= 1);
  if (areRulesValid) return rules;
  throw new ArgumentError(
    "retries must be a whole number of at least 0, or { max, backoffMs, backoffMaxMs, backoffFactor, " +
      "memoryFactor }: max and times at least 0, factors at least 1",
  );
}

export const writesFiles = (output: Output): output is FileOutputKind =>
  output !== "memory" && output !== "none";
